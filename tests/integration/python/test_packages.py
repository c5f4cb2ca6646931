"""Popular packages behave the same with and without the fork server, and IPython reloads jobs."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from tests.integration.gpu.downloads import REACH
from tests.integration.python.jobs import output_of

pytestmark = pytest.mark.timeout(400)

_PINS = {
    "faker": "37.12.0",
    "httpx": "0.29.0",
    "ipython": "9.19.1",
    "joblib": "1.6.0",
    "numpy": "2.4.6",
    "pandas": "3.1.2",
    "pillow": "13.0.0",
    "pydantic": "2.14.4",
    "pyyaml": "6.0.5",
    "requests": "2.34.2",
    "rich": "15.0.0",
    "scikit-learn": "1.9.1",
    "sympy": "1.14.0",
    "tqdm": "4.70.2",
}
_DEPENDENCIES = [f"{name}=={version}" for name, version in _PINS.items()]
# The imports, an expression that is the same in all jobs, and one that differs between any two.
_PROGRAMS = [
    ("numpy, numpy.random", "numpy.linalg.det(numpy.eye(200) * 1.01)", "numpy.random.rand()"),
    ("pandas", "pandas.Series([1, 2]).to_json()", "list(pandas.Series(range(999)).sample(9))"),
    ("sympy", "str(sympy.factorint(360))", "sympy.randprime(10**20, 10**21)"),
    ("faker", "faker.Faker().locales", "faker.Faker().uuid4()"),
    (
        "httpx, requests",
        "str(httpx.URL('http://a/b c')), requests.utils.default_user_agent()",
        "httpx.Request('POST', 'http://a', files={'a': b''}).headers['content-type']",
    ),
    (
        "joblib, tqdm",
        "joblib.Parallel(2)(joblib.delayed(double)(n) for n in tqdm.tqdm(range(3)))",
        "joblib._multiprocessing_helpers.name",
    ),
    (
        "sklearn.utils",
        "sklearn.utils.shuffle([1, 2, 3], random_state=0)",
        "sklearn.utils.shuffle(list(range(30)))",
    ),
    (
        "rich.style, pydantic, yaml, PIL.Image",
        "yaml.dump(pydantic.TypeAdapter(int).validate_json('1')), PIL.Image.new('L', (1, 2)).size",
        "rich.style.Style(link='a').link_id",
    ),
]
_STATE = (Path(__file__).parent / "import_state.py").read_text()
# These get their order from the addresses of objects, which all forks share like the hash seed.
_ORDERED_BY_ADDRESS = "pandas.core.computation."


def _call(node, code, preload="", **variables):
    environment = REACH | {"JOBD_PRELOAD": preload, **variables}
    return output_of(node, code, dependencies=_DEPENDENCIES, environment=environment)


@pytest.mark.sampled
@pytest.mark.parametrize(("imports", "same", "own"), _PROGRAMS, ids=[row[0] for row in _PROGRAMS])
def test_a_package_gives_the_results_of_a_new_interpreter(node, imports, same, own):
    code = f"import {imports}\ndef double(n): return 2 * n\ndef run(): return ({same}), {own}"
    results = [_call(node, code, preload) for preload in ("none", "", "")]
    assert [result[0] for result in results] == [results[0][0]] * 3
    assert len({str(result[1]) for result in results}) == 3


def _standard_library():
    """Return the modules of the standard library that a server would import."""
    code = """if True:
        import sys, warnings
        from actors.runners.python import preloading
        warnings.simplefilter("ignore")
        for name in filter(preloading._is_listed, sorted(sys.stdlib_module_names)):
            if preloading.is_installed(name):
                try:
                    preloading.preload(f"import {name}", ())
                    print(name)
                except (ImportError, preloading.NotShareable):
                    pass
    """
    return ", ".join(subprocess.check_output([sys.executable, "-c", code], text=True).split())


@pytest.mark.thorough
@pytest.mark.parametrize("imports", ["numpy.random, pandas, jobd.client", _standard_library])
def test_the_server_shares_no_value_that_differs_between_new_interpreters(node, imports):
    imports = imports() if callable(imports) else imports
    code = (
        f"import {imports}\n{_STATE}\nimport os\n"
        "def run():\n"
        "    os.environ.clear()\n"
        "    return state(), 'mmap' in open(f'/proc/{os.getppid()}/maps').read()"
    )

    def varying(preload, is_preloaded):
        one, other = (_call(node, code, preload, PYTHONHASHSEED="1") for _ in range(2))
        assert one[1] == is_preloaded and len(one[0]) > 10_000
        return {path for path, value in one[0].items() if other[0].get(path, value) != value}

    expected = varying("none", is_preloaded=False)
    assert {"random._inst.state", "logging._startTime"} <= expected
    shared = expected - varying("", is_preloaded=True)
    assert [path for path in shared if not path.startswith(_ORDERED_BY_ADDRESS)] == []


@pytest.mark.thorough
def test_autoreload_updates_local_calls_and_jobs_together(node):
    code = '''
        import os, pathlib
        from IPython.core.interactiveshell import InteractiveShell

        HELPER = """if True:
            import jobd
            def plain(): return {!r}
            @jobd.job
            def g(): return {!r} + plain()
        """
        CALLS = "seen.append([g(), g.submit().result(), named.submit().result()])"

        def run():
            shell = InteractiveShell.instance(user_ns={"seen": []})
            def edit(time, *words):
                lines = HELPER.format(*words).splitlines()[1:]
                pathlib.Path("helper.py").write_text("\\n".join(map(str.strip, lines)))
                os.utime("helper.py", (time, time))
            def cell(text):
                shell.run_cell(text).raise_error()
            edit(1000, "a", "1")
            cell("%load_ext autoreload\\n%autoreload 2")
            cell("from helper import g\\nnamed = g.options(name='other')")
            cell(CALLS)
            for time, words in enumerate(["a2", "b2", "c3"], 2000):
                edit(time, *words)
                cell(CALLS)
            cell("%autoreload 0")
            edit(3000, "d", "4")
            cell(CALLS)
            return shell.user_ns["seen"]
    '''
    seen = _call(node, code, IPYTHONDIR="ipython")
    assert seen == [[result] * 3 for result in ("1a", "2a", "2b", "3c", "3c")]


@pytest.mark.thorough
def test_the_scalars_of_numpy_count_as_numbers(node):
    code = "import numpy as np\ndef run(): return np.int64(1), np.float32(0.5), np.bool_(True)"
    assert repr(_call(node, code)) == "[1, 0.5, True]"
