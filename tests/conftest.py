"""Settings that hold for every test."""

from __future__ import annotations

import gc
import os
import resource
import signal
import tempfile
from pathlib import Path
from unittest import mock

import pytest

from actors.runners.javascript.stack import engine_stack_bytes
from jobd.notices import log_notice, reporting_to
from jobd.system.user_folders import cache_folder
from tests.support.forking import commands
from tests.unit.limits.lowering import lowered

pytest_plugins = [
    "tests.support.quick_stage",
    "tests.support.costliest_files",
    "tests.support.final_failures",
]

os.environ["DOCKER_HOST"] = "unix:///none"  # a test that wants an engine starts its own
for _name in ("CONDA_PREFIX", "VIRTUAL_ENV"):  # they would choose the Python of each project
    os.environ.pop(_name, None)
# These folders keep large installations in your cache from one run to the next.
_INSTALLING = {"bench", "environments"}
_FORKING = {"pools", "ui", "upgrade"}  # among the environments; an `Installation` is never forked

# A shell starts background commands with these signals ignored, and so does nohup. The processes
# that tests start would inherit that, whereas a handler is reset to the default for them.
for _number in (signal.SIGINT, signal.SIGQUIT, signal.SIGHUP):
    if signal.getsignal(_number) == signal.SIG_IGN:
        signal.signal(_number, lambda *_: None)

gc.set_threshold(50_000, 20, 20)  # simulations allocate many objects and keep them for a run


def pytest_configure(config):
    config.addinivalue_line("markers", "shares_node: its `node` also serves other modules")
    config.addinivalue_line("markers", "real_starts: no forks; see tests/support/forking")
    config.addinivalue_line("markers", "limits: reaches these limits; see tests/unit/limits")


def pytest_collection_finish():
    gc.freeze()  # the collected tests and their modules stay to the end
    # A fixed order of sets is only for the tests: nodes and clients must agree whatever theirs is.
    os.environ.pop("PYTHONHASHSEED", None)


def pytest_unconfigure():
    gc.unfreeze()  # or DuckDB reports its frozen objects as leaks when the process exits


@pytest.fixture(scope="module", autouse=True)
def restored_environment():
    """Keep the variables, the umask and the stack limit of one module from reaching the next."""
    umask = os.umask(0o022)  # commands that tests call in this process make it stricter
    stack = resource.getrlimit(resource.RLIMIT_STACK)  # starting a JavaScript worker raises it
    with mock.patch.dict(os.environ):
        yield
    os.umask(umask)
    resource.setrlimit(resource.RLIMIT_STACK, stack)
    engine_stack_bytes.cache_clear()


@pytest.fixture(scope="session", autouse=True)
def fork_servers():
    with commands.fork_servers():
        yield


@pytest.fixture(scope="module", autouse=True)
def real_starts(request):
    """Start new interpreters for a module with this mark, and in the tests of installations."""
    top, stage = request.path.parts[-3:-1]
    is_installed = top == "environments" and stage not in _FORKING
    is_real = is_installed or request.node.get_closest_marker("real_starts")
    with mock.patch.object(commands, "sockets", None if is_real else commands.sockets):
        yield


@pytest.fixture(scope="session")
def own_cache(tmp_path_factory):
    """A cache folder that shares only the installers' downloads with yours."""
    own, yours = tmp_path_factory.mktemp("cache"), cache_folder(os.environ).parent
    for installer in ("pip", "uv"):
        if (yours / installer).is_dir():
            (own / installer).symlink_to(yours / installer)
    return own


@pytest.fixture(scope="module", autouse=True)
def separate_cache(request, restored_environment, own_cache):
    """Keep the clients' notes about sent and received files from displacing your own."""
    if request.path.relative_to(Path(__file__).parent).parts[0] not in _INSTALLING:
        os.environ["XDG_CACHE_HOME"] = str(own_cache)


@pytest.fixture(autouse=True)
def fresh_notices():
    """Let each test see the notices that the library logs only once."""
    with reporting_to(log_notice):
        yield


@pytest.fixture(autouse=True)
def lowered_limits(request):
    """Lower the limits that the test's `limits` marks give values for."""
    marks = request.node.iter_markers("limits")
    with lowered(**{name: value for mark in marks for name, value in mark.kwargs.items()}):
        yield


@pytest.fixture
def top():
    """A folder that any user can reach, unlike `tmp_path`."""
    # A job supervisor outlives its node, and may still be creating its files.
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as name:
        Path(name).chmod(0o755)
        yield Path(name).resolve()
