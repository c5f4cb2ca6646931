"""Projects with several modules, and scripts that `jobctl` sends."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

_TASKS = """\
import jobd
from .rates import TAX

@jobd.job(files=["."])
def gross(net: int) -> int:
    return net + TAX
"""
_BLOCK = "# /// script\n# dependencies = ['greeting']\n# ///\n"
_PADDING = "# This comment makes the module too large for a spec.\n" * 1000


@pytest.fixture
def run(node, tmp_path):
    """Return a function that runs Python with some arguments, after writing some files."""

    def run(files, *arguments, cwd="."):
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)
        variables = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "JOBD_DATA": str(node.data)}
        command = [sys.executable, *arguments]
        return subprocess.run(
            command, cwd=tmp_path / cwd, env=variables, capture_output=True, text=True, check=False
        )

    return run


def test_a_function_in_a_package_brings_its_project_from_any_directory(run):
    files = {
        "project/shop/__init__.py": "from shop.tasks import gross",
        "project/shop/rates.py": "TAX = 5",
        "project/shop/tasks.py": _TASKS,
        "project/main.py": "from shop import gross as g\nprint(g.submit(1).result(), *g.map([2]))",
    }
    done = run(files, "project/main.py")
    assert done.stdout == "6 7\n", done.stderr


def test_a_large_module_travels_as_a_file(run):
    code = "import jobd\n@jobd.job\ndef one(): return 1\nprint(one.submit().result())\n"
    done = run({"large.py": _PADDING + code}, "large.py")
    assert done.stdout == "1\n", done.stderr


@pytest.mark.parametrize("padding", ["", _PADDING], ids=["small", "large"])
def test_jobctl_runs_a_script_with_its_block_its_arguments_and_its_files(run, index, padding):
    script = "import sys, greeting, beside\nprint(beside.WORD, sys.argv)\nsys.exit(3)\n"
    files = {"tools/a.py": _BLOCK + padding + script, "tools/beside.py": "WORD = 'hello'"}
    options = [f"--env={name}={value}" for name, value in index.items()]
    command = ["run", "-t", "python", *options, "--send", "tools", "./tools/a.py", "--flag"]
    done = run(files, "-m", "jobd.cli", *command)
    assert (done.returncode, done.stdout) == (3, "hello ['tools/a.py', '--flag']\n"), done.stderr


def test_jobctl_says_that_a_script_is_missing(run):
    done = run({}, "-m", "jobd.cli", "run", "-t", "python", "missing.py")
    assert done.returncode == 64 and "there is no file missing.py" in done.stderr
