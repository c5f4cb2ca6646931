"""Projects with several modules, and scripts that `jobctl` sends."""

from __future__ import annotations

import hashlib
import os
import subprocess
import sys

import pytest

from tests.integration.gpu.downloads import REACH
from tests.integration.python.conftest import write_wheel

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
            command,
            cwd=tmp_path / cwd,
            env=variables | REACH | {"UV_PYTHON_DOWNLOADS": "never"},
            capture_output=True,
            text=True,
            check=False,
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


@pytest.mark.thorough
@pytest.mark.parametrize("size", [1, 2], ids=["as shared code", "as a file"])
def test_a_large_module_travels(run, size):
    code = "import jobd\n@jobd.job\ndef one(): return 1\nprint(one.submit().result())\n"
    done = run({"large.py": _PADDING * size + code}, "large.py")
    assert done.stdout == "1\n", done.stderr


@pytest.mark.sampled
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


@pytest.mark.sampled
@pytest.mark.parametrize("padding", ["", _PADDING], ids=["small", "large"])
def test_a_function_brings_its_own_package(run, padding):
    nested = "@jobd.job\ndef outer(): return gross.submit(1).result()\n"
    files = {
        "shop/__init__.py": "",
        "shop/rates.py": "TAX = 5",
        "shop/tasks.py": padding + _TASKS.replace('(files=["."])', "") + nested,
    }
    done = run(files, "-c", "from shop.tasks import outer; print(outer.submit().result())")
    assert done.stdout == "6\n", done.stderr


@pytest.mark.thorough
def test_a_function_that_does_not_need_its_package_runs_as_it_does_without(run):
    tasks = """import jobd, pathlib
def unused(): import shop
@jobd.job(files=["rate"])
def read(): return (pathlib.Path(__file__).resolve().parents[1] / "rate").read_text()
"""
    exits = "import os, sys\nif 'JOBD_JOB_ID' in os.environ: sys.exit('no settings')"
    files = {"shop/__init__.py": exits, "shop/tasks.py": tasks, "rate": "5"}
    done = run(files, "-c", "from shop.tasks import read; print(read.submit().result())")
    assert done.stdout == "5\n", done.stderr


@pytest.mark.thorough
def test_a_missing_data_file_of_the_package_has_a_remedy(run):
    files = {
        "shop/__init__.py": "",
        "shop/rates.py": "TAX = open(__file__ + '.txt').read()",
        "shop/rates.py.txt": "5",
        "shop/tasks.py": _TASKS.replace('(files=["."])', ""),
    }
    done = run(files, "-c", "from shop.tasks import gross; gross.submit(1).result()")
    assert "list the package in `files`" in done.stderr


@pytest.mark.thorough
def test_an_installed_package_is_preferred_to_the_package_that_came_along(run, index):
    tasks = "import jobd, greeting\n@jobd.job\ndef is_ours(): return hasattr(greeting, 'OURS')\n"
    main = f"""from greeting.tasks import is_ours
for keys in {{}}, dict(dependencies=["greeting"], environment={index}), dict(files=[]):
    print(is_ours.options(**keys).submit().result())"""
    done = run({"greeting/__init__.py": "OURS = 1", "greeting/tasks.py": tasks}, "-c", main)
    assert done.stdout == "True\nFalse\nFalse\n", done.stderr


def test_a_package_with_another_hash_is_not_installed(run, index, tmp_path):
    write_wheel(tmp_path, "one", "")
    right = hashlib.sha256(next(tmp_path.glob("*.whl")).read_bytes()).hexdigest()
    main = f"""import jobd
@jobd.job(project=True, environment={index | {"UV_FIND_LINKS": str(tmp_path)}})
def name(): return __import__("one").__name__
print(name.submit().result())"""

    def run_with(digest):
        pin = f"one[extra]==1.0 ; os_name != 'x' \\\n --hash=sha256:{digest}"
        return run({"app/requirements.txt": pin, "app/main.py": main}, "app/main.py")

    assert (done := run_with(right)).stdout == "one\n", done.stderr
    assert "Hash mismatch" in run_with("0" * 64).stderr


_SHOP = {
    "pyproject.toml": """
[project]
name = "shop"
version = "1.2"
requires-python = ">=3.11"
dependencies = ["fastapi", "httpx", "numpy", "tabulate"]
""",
    "src/shop/__init__.py": "",
    "src/shop/models.py": """
from decimal import Decimal
from pydantic import BaseModel

TAX = 1

class Order(BaseModel):
    net: Decimal

class Invoice(BaseModel):
    gross: Decimal
    versions: list[str]
""",
    "src/shop/tasks.py": """
from importlib.metadata import version
import jobd
from .models import TAX, Invoice, Order

@jobd.job(project=True)
def tax() -> int:
    import numpy
    return numpy.int32(TAX)

@jobd.job(project=True, cache="1h")
def bill(order: Order) -> Invoice:
    gross = order.net + tax.submit().result()
    return Invoice(gross=gross, versions=[version("shop"), version("tabulate")])
""",
    "src/shop/web.py": """
from fastapi import FastAPI
from fastapi.testclient import TestClient
from .models import Invoice, Order
from .tasks import bill

app = FastAPI()

@app.post("/orders")
async def order(order: Order) -> str:
    return (await bill.submit_async(order)).id

@app.get("/invoices/{id}")
async def invoice(id: str) -> Invoice:
    return await bill.call(id)

browser = TestClient(app)
id = browser.post("/orders", json={"net": "1.10"}).json()
print(browser.get(f"/invoices/{id}").text, bill.call(id).done())
""",
    "job.yaml": "{name: tax, type: python, project: ., module: src/shop/tasks.py, function: tax}",
    "scripts/report.py": "import shop.models, tabulate\nprint(tabulate.__version__)",
}


@pytest.mark.thorough
@pytest.mark.timeout(300)
def test_a_web_application_runs_its_locked_project_without_listing_anything(run, node, tmp_path):
    def output(files, *arguments, cwd="."):
        done = run(files, *arguments, cwd=cwd)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def environments():
        return set(node.data.glob("python/environments/*/*/ready"))

    before = environments()
    sync = ["sync", "--python", sys.executable, "--no-install-package=numpy"]
    output(_SHOP, "-m", "uv", *sync, "--upgrade-package=tabulate==0.8.10")
    (packages,) = tmp_path.glob(".venv/lib/*/site-packages")
    web = ["-B", "-c", f"import sys; sys.path.insert(1, '{packages}'); import shop.web"]
    assert output({}, *web, cwd="src") == '{"gross":"2.10","versions":["1.2","0.8.10"]} True\n'

    edited = {"src/shop/models.py": _SHOP["src/shop/models.py"].replace("TAX = 1", "TAX = 2")}
    assert '"3.10"' in output(edited, *web, cwd="src")
    output({}, "-m", "jobd.cli", "job", "create", "-f", "job.yaml", "--follow")
    script = ["-m", "jobd.cli", "run", "-t", "python", "--project", ".", "scripts/report.py"]
    assert output({}, *script) == "0.8.10\n"
    (ready,) = environments() - before
    assert "--hash=sha256:" in ready.with_name("hashes.txt").read_text()

    stale = run({"pyproject.toml": _SHOP["pyproject.toml"].replace('"httpx", ', "")}, *script)
    assert "doesn't match pyproject.toml" in stale.stderr and "Run `uv lock`" in stale.stderr
