"""The check of a deploy fails only for imports on which a call would really fail."""

import importlib
import sys
import textwrap

import pytest

from actors import limits
from actors.runners.python.import_check import check_imports
from actors.runners.python.module_search import is_missing

LIBRARIES = {
    "site-packages/plain/__init__.py": "",
    "site-packages/plain/part.py": "",
    "site-packages/space/cloud/storage/__init__.py": "",
    "site-packages/loud/__init__.py": "raise SystemExit('this must not run')",
    "site-packages/loud/inner/deep.py": "",
    "kiosk/__init__.py": "from .tools import load",
    "kiosk/tools.py": "def load():\n  import absent",
    "kiosk/lazy.py": "import absent",
}
FAILING = {
    "direct": "def f():\n  import absent",
    "a submodule": "def f():\n  from plain.absent import x",
    "a namespace": "def f():\n  from space.cloud import storage, absent",
    "a cached helper": """
        import functools
        @functools.cache
        def g():
            import absent
        def f(): g().x()
    """,
    "another module": "from . import tools\ndef f(): tools.load()",
    "a passed-on name": "from kiosk import load as g\ndef f(): return [g() for _ in 'a']",
    "a lazy module": "def f():\n  from . import lazy",
    "an unsent module": "def f():\n  from .absent import x",
    "a constructor": """
        class M:
            def __init__(self): self._g()
            def _g(self):
                import absent
        def f(): M()
    """,
    "an inner function": "def f():\n  def g():\n    import absent\n  g()",
    "a first load": "m = None\ndef f():\n  global m\n  if m is None:\n    import absent\n    m = 1",
    "after a loop": "def f():\n  for a in 'a':\n    if a: continue\n  import absent",
    "before an or": "def g():\n  import absent\ndef f(): return g() or 1",
    "after another function's return": "def f():\n  def g(): return\n  import absent",
    "another error": "def f():\n  try:\n    import absent\n  except OSError: pass",
    "a logged error": """
        def f():
            try:
                import absent
            except Exception:
                print('pip install')
                raise
    """,
}
CONDITIONAL = {
    "a branch": "def f(other=False):\n  if other:\n    import absent",
    "a default": "def f(m=1):\n  if m is None:\n    import absent\n    m = 2",
    "an early return": "def f(bucket=''):\n  if not bucket: return\n  import absent",
    "a return in a loop": "def f():\n  for a in 'a':\n    if a: return\n  import absent",
    "a continue": "def f():\n  for a in 'a':\n    if a: continue\n    import absent",
    "a break": "def f():\n  while True:\n    if f: break\n    import absent",
    "an and": "def g():\n  import absent\ndef f(flag=False): flag and g()",
    "an or": "def g():\n  import absent\ndef f(flag=True): return flag or g()",
}
DOUBTFUL = CONDITIONAL | {
    "an unused helper": "def g():\n  import absent\ndef f(g=print): g()",
    "a guarded call": "def g():\n  import absent\ndef f():\n  try: g()\n  except ImportError: pass",
}
FINE = {
    "present": "def f():\n  import os.path, plain.part\n  from space.cloud import storage",
    "optional": "def f():\n  try:\n    import absent\n  except ImportError:\n    import json",
    "a fallback": "def f():\n  try:\n    import json\n  except ImportError:\n    import absent",
    "suppressed": """
        import contextlib
        def f():
            with contextlib.suppress(ImportError):
                import absent
    """,
    "for types": "import typing\ndef f():\n  if typing.TYPE_CHECKING:\n    import absent",
    "another system": "import sys\ndef f():\n  if sys.platform != 'vms': return\n  import absent",
    "recursion": "def f(n=0): return n and f(n - 1)",
}


@pytest.fixture
def load(tmp_path, monkeypatch):
    def load(source, files=()):
        for name, text in (LIBRARIES | dict(files) | {"kiosk/tasks.py": source}).items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(textwrap.dedent(text))
        monkeypatch.syspath_prepend(tmp_path / "site-packages")
        monkeypatch.syspath_prepend(tmp_path)
        return importlib.import_module("kiosk.tasks").f

    yield load
    for name in list(sys.modules):
        if name.partition(".")[0] in ("kiosk", "plain", "space"):
            del sys.modules[name]


@pytest.mark.parametrize("case", FAILING)
def test_a_check_fails_as_the_call_does(load, tmp_path, case):
    function = load(FAILING[case])
    with pytest.raises(ImportError, match=r"f needs \S*absent \(kiosk/\w+\.py, line \d\).*--now"):
        check_imports(["kiosk.tasks.f"], tmp_path)
    with pytest.raises(ImportError):
        function()


@pytest.mark.parametrize("case", DOUBTFUL | FINE)
def test_a_check_passes_as_the_call_does(load, tmp_path, case):
    function = load((DOUBTFUL | FINE)[case], {"kiosk/__init__.py": ""})
    report = check_imports(["kiosk.tasks.f"], tmp_path)
    assert [name for name, _ in report["missing"]] == (["absent"] if case in DOUBTFUL else [])
    own = [("f", "absent")] if case in CONDITIONAL else []
    assert [found[:2] for found in report["conditional"]] == own
    function()


@pytest.mark.parametrize(
    "line",
    [
        "sys.path.insert(0, 'vendor')",
        "from sys import path; path.append('vendor')",
        "import os; os.system('uv pip install absent')",
        "command = [sys.executable, '-m', 'pip', 'install', 'absent']",
    ],
)
def test_code_that_adds_packages_gets_only_a_warning(load, tmp_path, line):
    load(f"import sys\ndef f():\n  {line}\n  import absent")
    assert "f needs absent" in check_imports(["kiosk.tasks.f"], tmp_path)["warning"]


def test_the_methods_of_a_warm_class_count_as_functions(load, tmp_path):
    load("class f:\n  async def embed(self):\n    import absent")
    with pytest.raises(ImportError, match="absent"):
        check_imports(["kiosk.tasks.f"], tmp_path)


def test_a_lookup_runs_no_package(load):
    load("f = 1")
    assert not is_missing("loud.inner.deep") and is_missing("loud.inner.absent")


@pytest.mark.limits("APP_CHECK_IMPORTS")
def test_a_report_is_bounded(load, tmp_path):
    modules = ", ".join(f"absent{n}" for n in range(limits.APP_CHECK_IMPORTS + 1))
    load(f"def f(): ...\ndef g():\n  import {modules}")
    assert len(check_imports(["kiosk.tasks.f"], tmp_path)["missing"]) == limits.APP_CHECK_IMPORTS
