"""A job runs the function that a local call runs, or the submission is refused."""

from __future__ import annotations

import importlib
import runpy
import sys
from pathlib import Path
from textwrap import dedent

import pytest

_WRAPPER = """
import functools, jobd
def times(factor):
    def decorate(function):
        @functools.wraps(function)
        def inner(): return function() * factor
        return inner
    return decorate
def base(): return 1
"""


@pytest.fixture
def write(tmp_path, monkeypatch):
    """Return a function that writes the module `helper`."""
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)

    def write(code):
        (tmp_path / "helper.py").write_text(code)
        return str(tmp_path / "helper.py")

    yield write
    sys.modules.pop("helper", None)


@pytest.mark.parametrize(
    "code",
    [
        "jobd.job(times(10)(base)).spec()",
        "first = jobd.job(base)\ndef base(): return 2\nfirst.spec()",
        "other = jobd.job(times(2)(base))\nbase = jobd.job(times(3)(base))\nother.spec()",
        "inner = jobd.job(base)\nbase = times(10)(inner)\ninner.spec()",
        "jobd.job(base).spec()\ndef base(): return 2\njobd.job(base).spec()",
        "if __name__ == '__main__':\n    base = jobd.job(times(10)(base))\n    base.spec()",
        "if __name__ == '__main__':\n    def base(): return 2\n    jobd.job(base).spec()",
    ],
)
def test_a_function_is_refused_if_its_job_would_find_another_under_its_name(write, code):
    with pytest.raises(TypeError, match="base can't be a job, because a job would run another"):
        runpy.run_path(write(_WRAPPER + code), run_name="__main__")


@pytest.mark.parametrize(
    "code",
    [
        "sent = jobd.job(base)",
        "sent = base = jobd.job(times(10)(base))",
        "base = jobd.job(base)\nsent = jobd.job(base, priority=1).options(priority=2)",
        """
        class Proxy:
            def __init__(self, target): self.target = target
            def __getattr__(self, name): return getattr(self.target, name)
            def __call__(self): return self.target()
        sent = base = Proxy(jobd.job(base))
        """,
    ],
)
def test_a_function_is_sent_if_its_name_leads_to_it(write, code):
    write(_WRAPPER + dedent(code))
    assert importlib.import_module("helper").sent.spec()["function"] == "base"


def test_a_program_may_decorate_a_function_in_its_main_block(write):
    block = "base = jobd.job(priority=1)(base).options(priority=2)\n    spec = base.spec()"
    path = write(f"{_WRAPPER}if __name__ == '__main__':\n    {block}")
    assert runpy.run_path(path, run_name="__main__")["spec"]["priority"] == 2


def test_all_ways_to_call_a_function_change_when_its_module_is_reloaded(write):
    code = "import jobd\n@jobd.job(priority={0})\ndef g(): return {0}\n".format
    write(code(1))
    helper = importlib.import_module("helper")
    g, named = helper.g, helper.g.options(name="other")

    def versions():
        specs = [each.spec() for each in (g, named, g.options(timeout="1m"))]
        assert named.spec()["name"] == "other"
        assert [spec["code"] for spec in specs] == [code(spec["priority"]) for spec in specs]
        return {g(), named(), *(spec["priority"] for spec in specs)}

    write(code(2))
    assert versions() == {1}
    importlib.reload(helper)
    assert versions() == {2}
    importlib.reload(helper)
    assert versions() == {2}
    write("raise KeyError")
    with pytest.raises(KeyError):
        importlib.reload(helper)
    assert helper.g() == 2 and helper.g.spec()["code"] == code(2)


@pytest.mark.parametrize("encoding", ["utf-8", "latin-1"])
def test_a_large_module_is_sent_as_it_was_imported(write, encoding):
    code = f"# coding: {encoding}\nimport jobd\n@jobd.job\ndef g(): return 'ö'\n{'#' * 50_000}\n"
    (path := Path(write(""))).write_text(code, encoding)
    g = importlib.import_module("helper").g

    def sent(function):
        (entry,) = function.spec()["files"]
        assert entry["target"] == "helper.py"
        return Path(entry["source"])

    assert sent(g) == path
    write("edited = True")
    assert sent(g).read_text(encoding) == code
    sent(g).unlink()
    path.unlink()
    assert sent(g.options(priority=1)).read_text(encoding) == code
