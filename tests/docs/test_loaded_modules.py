"""What core, model and the command line really load, which import contracts can't see.

A contract follows imports by name inside this repository; a library that starts a thread pool or
pulls in a socket is seen only by running. `scripts/bench cli` measures the start-up times that
these tests protect.
"""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from importlib import import_module

import pytest

from jobd.cli.commands import ENTRY_POINTS
from tests.integration.node_process import running

pytestmark = pytest.mark.slow

OUTSIDE = {"aiohttp", "docker", "duckdb", "pykka", "sqlite3", "uvloop", "zmq"}
IMPURE = OUTSIDE | {"asyncio", "multiprocessing", "random", "selectors", "socket", "subprocess"}
HEAVY = OUTSIDE | {"asyncio", "hypothesis", "jsonschema", "mcp", "prometheus_client", "yaml"}
FOR_FILES = {"actors.folders", "shutil", "subprocess", "tarfile", "tempfile", "tomllib"}

JOBCTL = "from jobd.cli.__main__ import main; main()"
SUBMIT = """
from jobd.client import Client
with Client() as client:
    assert client.submit({"name": "a", "type": "command", "cmd": "true"}, wait=True).exit_code == 0
"""
LOAD = """
import importlib, pkgutil, sys
before = set(sys.modules)
for name in sys.argv[1:]:
    package = importlib.import_module(name)
    for found in pkgutil.walk_packages(getattr(package, "__path__", []), name + "."):
        importlib.import_module(found.name)
print(*sorted({name.partition(".")[0] for name in set(sys.modules) - before}))
"""


def loaded(*names: str) -> set[str]:
    """Return the top-level packages that a fresh interpreter loads for modules and all below."""
    command = [sys.executable, "-c", LOAD, *names]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return set(done.stdout.split())


@pytest.mark.parametrize("name", ["actors.errors", "actors.limits", "actors.model", "actors.core"])
def test_decisions_load_nothing_of_the_outside(name: str) -> None:
    modules = loaded(name)
    assert "actors" in modules
    assert not modules & IMPURE


def test_the_command_line_loads_nothing_heavy() -> None:
    commands = sorted({place.partition(":")[0] for place in ENTRY_POINTS.values()})
    modules = loaded("jobd.cli.__main__", *commands)
    assert "jobd" in modules
    assert not modules & HEAVY


def loaded_by(program: str, *arguments: str, **environment: str) -> set[str]:
    """Return the modules that a program has loaded when it exits."""
    report = "import atexit, sys; atexit.register(lambda: print(*sys.modules, file=sys.stderr))"
    command = [sys.executable, "-c", f"{report}\n{program}", *arguments]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr
    return set(done.stderr.split())


def below(package: str, modules: set[str]) -> set[str]:
    """Return the names of a package's children that are among the modules."""
    return {name.rpartition(".")[2] for name in modules if name.rpartition(".")[0] == package}


@pytest.fixture(scope="module")
def data(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with running(tmp_path_factory.mktemp("loaded") / "data") as node:
        yield str(node.data)


def test_the_help_loads_no_api_client() -> None:
    modules = loaded_by(JOBCTL, "--help")
    assert not modules & (HEAVY | {"http", "json", "msgspec", "socket"})
    assert below("actors", modules) == {"errors"}
    assert below("jobd.cli.base", modules) == {
        "context_name",
        "failure",
        "shown",
        "status_line",
        "stdio",
    }


def test_running_a_command_loads_nothing_for_files_or_other_commands(data: str) -> None:
    modules = loaded_by(JOBCTL, "run", "--", "true", JOBD_DATA=data)
    assert not modules & (HEAVY | FOR_FILES | {"hashlib", "jobd.api.views", "logging", "msgspec"})
    assert below("actors.core", modules) == {"supervisor", "text"}
    assert below("jobd.cli.base.drawing", modules) == {"display", "layout", "words"}
    assert not modules & {"encodings.idna", "jobd.cli.jobs.job_batch", "jobd.cli.jobs.job_exec"}
    assert not below("jobd.cli.base", modules) & {"job_lookup", "namesakes"}
    assert "module_files" not in below("jobd.cli.specs", modules)
    assert not below("jobd.cli", modules) & {"access", "cluster", "pipelines", "triggers"}


def test_a_blocking_client_runs_a_job_without_loading_decisions_or_actors(data: str) -> None:
    modules = loaded_by(SUBMIT, JOBD_DATA=data)
    assert modules & (HEAVY | FOR_FILES) == {"zmq"}
    assert below("actors.core", modules) == {"history", "text", "topic"}  # for result types
    assert below("actors.core.history", modules) == {"query_result"}
    assert below("actors.runtime", modules) == {"codec", "messages", "transport"}
    assert below("jobd.api", modules) == {"base", "views"}


def test_the_whole_client_library_loads_no_part_of_a_node() -> None:
    modules = loaded_by(LOAD, "jobd.client")
    assert modules & HEAVY == {"asyncio", "zmq"}
    assert not modules & {"actors.core.job", "actors.core.spec", "actors.store", "jobd.node"}


def test_calls_maps_and_deploys_load_no_decisions_about_jobs() -> None:
    modules = loaded_by("import jobd.deploy_command, jobd.functions.call, jobd.functions.mapping")
    assert "actors.core.job" not in modules


@pytest.mark.parametrize("name", ["actors.runtime", "jobd.client"])
def test_a_package_with_lazy_names_has_all_that_it_exports(name: str) -> None:
    package = import_module(name)
    assert set(package.__all__) <= set(dir(package))
    assert [each for each in package.__all__ if not hasattr(package, each)] == []
    assert not hasattr(package, "NoSuchName")


def test_the_history_process_loads_no_more_than_it_needs() -> None:
    code = "import jobd.node.wiring.history, sys; print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert not {"actors.core.spec", "jobd.node.config"} & set(done.stdout.split())
    modules = {name.partition(".")[0] for name in done.stdout.split()}
    assert {"duckdb", "zmq", "pykka"} <= modules
    heavy = {"aiohttp", "cryptography", "docker", "numpy", "pandas", "prometheus_client", "yaml"}
    assert not modules & heavy


def test_a_node_starts_without_the_code_that_it_seldom_needs() -> None:
    modules = loaded_by("import jobd.__main__, jobd.node.boot")
    assert "jobd.node.wiring.diagnostics" in modules
    assert not modules & {"difflib", "jobd.node.doctor.examination", "jobd.release.installer.uv"}
