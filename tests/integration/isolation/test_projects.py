"""An isolated command has its project's environment, and sees no other job's packages."""

from __future__ import annotations

from tests.integration.gpu.downloads import REACH
from tests.support.jobctl import Jobctl

_SETUP = """\
from setuptools import setup
setup(name="shop", py_modules=["shop"], install_requires=["six"],
      entry_points={"console_scripts": ["fit=shop:main"]})
"""


def test_an_isolated_command_runs_its_entry_point_and_installs_more(node, tmp_path):
    (tmp_path / "setup.py").write_text(_SETUP)
    (tmp_path / "shop.py").write_text("import six\ndef main(): print(six.__file__)")
    flags = ["--isolated", "--project", ".", *(f"--env={k}={v}" for k, v in REACH.items())]
    jobctl = Jobctl(node.data, tmp_path)
    first = jobctl("run", *flags, "fit", code=0)
    assert "/python/environments/isolated/" in first.text
    again = jobctl("run", *flags, "uv pip install -q idna && python -c 'import idna'; fit", code=0)
    assert (again.text, "Buil" in again.err) == (first.text, False)
