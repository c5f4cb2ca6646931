"""A Python job behaves as the same code would in a new interpreter."""

from __future__ import annotations

import os
import tempfile
from pathlib import Path

import pytest

from actors.core.spec.job import job_from_mapping
from actors.errors import InvalidSpec
from tests.integration.node_process import running, until
from tests.integration.python.jobs import log_of, output_of, run_code, submit_code
from tests.support.parts import need

pytestmark = [pytest.mark.shares_node, pytest.mark.sampled]


@pytest.mark.parametrize("library", ["captures", "six"])  # a listed library imports the first
def test_jobs_share_nothing_that_a_library_captures_at_import(node, index, library):
    code = f"import sys, {library}\ndef run(): return sys.modules['captures'].VALUES"
    one, other = (output_of(node, code, dependencies=["six"], environment=index) for _ in range(2))
    assert [a for a, b in zip(one, other, strict=True) if a == b] == []


def test_jobs_share_no_library_that_the_interpreter_imports_at_startup(node, index):
    code = "import early, os\ndef run(): return early.PID == os.getpid()"
    assert output_of(node, code, dependencies=["early"], environment=index)


def test_the_standard_library_has_the_state_of_each_job(node):
    code = """
        import logging, os, threading, time, multiprocessing.process
        def run():
            record = logging.makeLogRecord({})
            assert threading.current_thread().native_id == os.getpid()
            assert multiprocessing.process.ORIGINAL_DIR == os.getcwd()
            key = multiprocessing.current_process().authkey.hex()
            return key, record.created - record.relativeCreated / 1000, time.time()
    """
    (key, _, ended), (other_key, began, _) = output_of(node, code), output_of(node, code)
    assert key != other_key and began > ended


@pytest.mark.parametrize(
    ("expression", "environment"),
    [
        ("'a'.__hash__()", {"JOBD_PRELOAD": "none"}),
        ("'a'.__hash__()", {"PYTHONHASHSEED": "random"}),
        ("hash('a')", {}),
    ],
)
def test_a_job_can_have_a_new_interpreter_with_its_own_hash_seed(node, expression, environment):
    code = f"import os\ndef run(n): return {expression}, n, len(os.listdir('/proc/self/fd')) - 1"
    one, other = (output_of(node, code, environment=environment, input=7) for _ in range(2))
    assert one[0] != other[0] and one[1:] == [7, 3]


def test_a_new_interpreter_starts_although_its_user_has_used_up_the_memory_for_pipes():
    need("root", os.geteuid() == 0, "only root becomes another user")
    hoard = """
        import contextlib, fcntl, os, time
        for size in (2**20, 2**17):
            with contextlib.suppress(OSError):
                for _ in range(400):
                    fcntl.fcntl(os.pipe()[0], fcntl.F_SETPIPE_SZ, size)
        print("full")
        time.sleep(600)
    """
    code = f"def run(): return len({'ö' * 15_000!r})"
    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o711)
        with running(Path(folder) / "data", "--slots=2") as node:
            if "can't enter the folder" in (
                detail := run_code(node, "pass", user="daemon")["detail"]
            ):
                pytest.skip(detail)
            hoarder = submit_code(node, hoard, user="daemon")
            try:
                assert until(lambda: log_of(node, hoarder)).startswith("full")
                keys = {"environment": {"JOBD_PRELOAD": "none"}, "limits": {"fsize": "1KiB"}}
                assert output_of(node, code, user="daemon", **keys) == 15_000
            finally:
                node.call("POST", f"/jobs/{hoarder}/cancel")
                node.ended(hoarder)


@pytest.mark.parametrize("value", [False, 0, "None", "scikit-learn", "torch,"])
def test_a_wrong_choice_of_preloading_is_refused(value):
    spec = {"name": "a", "type": "python", "code": "pass", "environment": {"JOBD_PRELOAD": value}}
    with pytest.raises(InvalidSpec, match="expected `none` or the import names"):
        job_from_mapping(spec, now_ms=0)


def test_a_relative_pythonpath_begins_at_the_job_s_directory(node, tmp_path):
    (tmp_path / "src").mkdir()
    (tmp_path / "src" / "secrets.py").write_text("VALUE = 1")
    code = "import secrets\ndef run(): return secrets.VALUE"
    assert output_of(node, code, cwd=str(tmp_path), environment={"PYTHONPATH": "src"}) == 1
    keys = {"environment": {"PYTHONPATH": str(tmp_path / "src")}}
    assert output_of(node, code, **keys) == 1
    (tmp_path / "src" / "secrets.py").write_text("VALUE = 22")
    assert output_of(node, code, **keys) == 22


@pytest.mark.parametrize(
    ("module", "method", "has_cwd"),
    [
        ("tasks.py", "forkserver", False),
        ("shop/tasks.py", "spawn", False),
        ("shop/__init__.py", "spawn", True),
        ("__main__.py", "spawn", True),
    ],
)
def test_a_function_can_spawn_workers(node, tmp_path, module, method, has_cwd):
    code = f"""
        import concurrent.futures, multiprocessing, jobd
        def double(n): return 2 * n
        @jobd.job
        def run():
            context = multiprocessing.get_context("{method}")
            with concurrent.futures.ProcessPoolExecutor(1, context) as pool:
                return pool.submit(double, 21).result()
        run.submit()  # ends the import in the workers too
        raise SystemExit("submitted again")
    """
    assert output_of(node, code, module=module, **{"cwd": str(tmp_path)} if has_cwd else {}) == 42
    assert list(tmp_path.iterdir()) == []


def test_a_second_import_of_a_job_s_module_also_ends_at_its_first_submission(node):
    code = """
        import importlib, sys, jobd
        @jobd.job
        def run(): return importlib.reload(sys.modules[__name__]).__name__
        run.spec()
        raise SystemExit("the import went on")
    """
    assert output_of(node, code, module="shop/tasks.py") == "shop.tasks"


@pytest.mark.parametrize("convert", [False, True])
def test_the_server_imports_msgspec_only_for_jobs_that_convert(node, convert):
    code = "import os\ndef run(): return 'msgspec' in open(f'/proc/{os.getppid()}/maps').read()"
    assert output_of(node, code, convert=convert) is convert


@pytest.mark.parametrize("code", ["{}", "def run(): {}"])
def test_a_module_can_read_its_own_file(node, code):
    code = code.format("print(open(__file__).read())")
    assert log_of(node, run_code(node, code, module="shop/own.py")["id"]) == f"{code}\n"


@pytest.mark.parametrize("code", ["{}", "def run(): {}"])
def test_a_job_s_own_modules_hide_those_that_the_server_has_imported(node, tmp_path, code):
    for name in ("json", "signal"):
        (tmp_path / f"{name}.py").write_text("OWN = 1")
    code = code.format("import json, signal; print(json.OWN + signal.OWN)")
    job = run_code(node, code, cwd=str(tmp_path))
    assert (job["state"], log_of(node, job["id"])) == ("succeeded", "2\n")


def test_a_folder_of_data_does_not_unload_a_library_of_its_name(node, tmp_path):
    (tmp_path / "logging").mkdir()
    code = "import asyncio, logging\ndef run(): return asyncio.log.logging is logging"
    assert output_of(node, code, cwd=str(tmp_path))


def test_a_function_s_module_has_a_spec(node):
    code = """
        import importlib.util, os, pkgutil
        def run():
            spec = importlib.util.find_spec(__name__)
            assert b"pkgutil" in pkgutil.get_data(__name__, "own.py")
            return spec.name, spec.parent, os.path.relpath(spec.origin)
    """
    assert output_of(node, code, module="shop/own.py") == ["shop.own", "shop", "shop/own.py"]


@pytest.mark.parametrize("layers", [["*given"], ["x, y"], ["*given", "*given, **named"]])
def test_a_decorator_that_takes_no_names_gets_the_arguments_in_order(node, layers):
    wrap = "run = (lambda f: functools.wraps(f)(lambda {0}: f({0})))(run)\n".format
    code = "import functools\ndef run(a, b): return a - b\n" + "".join(map(wrap, layers))
    assert output_of(node, code, input={"b": 1, "a": 3}) == 2


def test_a_generic_function_gets_the_argument_on_which_it_dispatches(node):
    code = """
        import functools
        @functools.singledispatch
        def run(a, b): return a - b
        run.register(str, lambda text, times: text * times)
    """
    assert [output_of(node, code, input={"b": 2, "a": a}) for a in (3, "x")] == [1, "xx"]
