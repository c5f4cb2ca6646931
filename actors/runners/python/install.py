"""`python -m actors.runners.python.install PATH PYTHON [REQUIREMENT...]`: build an environment.

It runs in the node's interpreter. uv's progress goes to standard error, and if the installation
fails, the last line there is the reason.

The environment of a Python job gets the node's own `jobd` through links, and so does that of a
command whose project requires JobD. The distribution `jobd` on PyPI is another project, so uv is
told never to install it, not even for a package that requires it.
"""

from __future__ import annotations

import importlib.metadata
import importlib.util
import os
import shutil
import sys
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from shlex import quote
from typing import Final

from actors.backends.disks.syncfs import sync_file_system
from actors.core.python.distributions import name_of, own_metadata
from actors.core.python.install_settings import (
    INDEX_SETTINGS,
    InstallSettings,
    Table,
    settings_in,
    toml_text,
)
from actors.core.python.local_projects import projects_in
from actors.core.python.pylock import settings_of, without_hashes
from actors.core.python.variables import (
    BUILD_VARIANT,
    CALLER_PACKAGES,
    HASHES,
    INSTALLER_FILES,
    LOCAL_PROJECTS,
    PREFERRED_PYTHON,
    PREVIOUS_ENVIRONMENTS,
    PYLOCK,
    REQUIREMENTS,
    SETTINGS,
    WITH_CLIENT,
)
from actors.runners.python import READY
from actors.runners.python.environments import skipped
from actors.runners.python.environments.declared import install_with_declared, retry_declared
from actors.runners.python.environments.interpreters import python_version
from actors.runners.python.environments.resolution import (
    WITH_HASHES,
    Request,
    add_to_locked,
    install,
    install_locked,
    pins_of,
    resolve,
)
from actors.runners.python.environments.retention import installing, is_held, make_room, remove
from actors.runners.python.environments.source_builds import record_builds
from actors.runners.python.environments.uv import (
    UvError,
    configure_uv,
    run_uv,
    uv_program,
)
from actors.runners.python.environments.versions import installed_versions

_OWN: Final = ("jobd", "actors")
# The packages that `jobd.client` imports, and the distribution of each.
CLIENT_PACKAGES: Final = {
    "msgspec": "msgspec",
    "msgpack": "msgpack",
    "zmq": "pyzmq",
    "pykka": "pykka",
    "google_crc32c": "google-crc32c",
    "sortedcontainers": "sortedcontainers",
    "typing_extensions": "typing-extensions",
    "tzdata": "tzdata",
    "dulwich": "dulwich",
    "dotenv": "python-dotenv",
}
# The packages that calls to a warm class import. Other jobs don't see them, because many libraries
# behave differently if they can import these.
_CALLER: Final = (
    *("aiohappyeyeballs", "aiohttp", "aiosignal", "attr", "click"),
    *("frozenlist", "idna", "multidict", "propcache", "yarl"),
)
_CALLER_DISTRIBUTIONS: Final = ("aiohttp", "click")
# Without this program, a job would find the pip of another environment on its PATH.
_LATE_PIP: Final = """\
#!/bin/sh
python={python}
{uv} pip install --quiet --python "$python" pip && exec "$python" -m pip "$@"; exit 1
"""


def main(path: Path, python: str, requirements: list[str]) -> None:
    """Build or complete the environment. Raises SystemExit with the reason for a failure."""
    with ExitStack() as afterwards, installing(path):  # an installer may outlive its job supervisor
        configure_uv(path)
        if not ((path / READY).exists() and (path / "bin/python").exists()):
            # This comes last, so that the new environment can use the downloads of an expired one.
            afterwards.callback(_tidy, path.parent)
            _build_or_remove(path, python, requirements)
        elif LOCAL_PROJECTS in os.environ and not (path / skipped.SETTLED).exists():
            _complete(path, requirements)


def _tidy(folder: Path) -> None:
    with suppress(OSError):  # the job doesn't depend on it
        make_room(folder)


def _build_or_remove(path: Path, python: str, requirements: list[str]) -> None:
    try:
        shutil.rmtree(path, ignore_errors=True)
        _build(path, python, requirements)
    except UvError as error:
        raise SystemExit(error.reason(path)) from None
    finally:
        if not (path / READY).exists():
            remove(path)


def _build(path: Path, python: str, requirements: list[str]) -> None:
    files = {
        name: Path(file).read_bytes()
        for variable, name in INSTALLER_FILES.items()
        if (file := os.environ.get(variable))
    }
    is_command = LOCAL_PROJECTS in os.environ
    has_client = not is_command or bool(os.environ.get(WITH_CLIENT))
    is_own = _create(path, python, ">=3.11" if has_client else "")
    os.chdir(path)  # uv splits the paths in its options at spaces
    for name, data in files.items():
        Path(name).write_bytes(data)
    _configure_project(_settings().uv)
    if pylock := _text_of(PYLOCK):
        _install_lock(pylock, requirements)
    else:
        request = _listed(requirements)._replace(preferred=_previous_pins(path))
        install_with_declared(request, _settings())
    if is_command:
        _add_pip(path)
    if has_client:
        _add_client(path, is_own=is_own)
    _record(path)
    _finish(path)


def _complete(path: Path, requirements: list[str]) -> None:
    """Try the skipped steps again. Jobs have run without them, so a failure is only recorded."""
    os.chdir(path)
    request = _listed(requirements)
    if is_held(path):  # a running job must keep its packages
        request = request._replace(constraints=pins_of(installed_versions([path])))
    retry_declared(request, _settings())
    _record(path)
    if not (path / skipped.DEPENDENCIES).exists():
        _finish(path)


def _record(path: Path) -> None:
    projects = projects_in(os.environ.get(LOCAL_PROJECTS, "[]"))
    has_asked_build = any(project.declared_in for project in projects)
    record_builds(path, os.environ.get(BUILD_VARIANT, ""), has_asked_build=has_asked_build)


def _finish(path: Path) -> None:
    sync_file_system(path)  # or after a power loss, the marks could be there without the packages
    if not (path / skipped.DEPENDENCIES).exists():
        (path / skipped.SETTLED).touch()
    (path / READY).touch()


def _create(path: Path, python: str, floor: str) -> bool:
    """Create an empty environment, and return whether it has the node's own interpreter."""
    if preferred := os.environ.get(PREFERRED_PYTHON):
        try:
            _create_with_other(path, f"{preferred},{floor}", is_silent=True)
        except UvError as error:
            sys.stderr.write(f"The node can't get your Python: {error}\n")
        else:
            sys.stderr.write(f"Using Python {python_version(path)}, as you do\n")
            return False
    if python == sys.executable:
        run_uv("venv", "--no-project", "--python", python, str(path))
        return True
    try:
        _create_with_other(path, f"{python},{floor}")
    except UvError as error:
        raise SystemExit(  # the remedy comes first, because a long detail is cut off
            f"the job needs Python {python}; install it on the node and put it first on the "
            f"node's PATH, or let uv download it. uv failed: {error}"
        ) from None
    return False


def _create_with_other(path: Path, versions: str, *, is_silent: bool = False) -> None:
    run_uv("venv", "--no-project", "--python", versions.rstrip(","), str(path), is_silent=is_silent)
    _pin_interpreter(path / "bin/python")


def _pin_interpreter(link: Path) -> None:
    """Bypass a link such as /usr/bin/python3, which a system upgrade points at another version."""
    interpreter = link.resolve()
    link.unlink()
    link.symlink_to(interpreter)


def _text_of(variable: str) -> str:
    """Return the environment's copy of the file that a variable names, or ""."""
    if not os.environ.get(variable):
        return ""
    return Path(INSTALLER_FILES[variable]).read_text("utf-8", "replace")


def _settings() -> InstallSettings:
    return settings_in(_text_of(SETTINGS))


def _configure_project(table: Table) -> None:
    """Put settings where uv finds them, and combines them with those of the machine."""
    if table:
        Path("uv.toml").write_text(toml_text(table), "utf-8")
    else:
        Path("uv.toml").unlink(missing_ok=True)
    if table and (os.getenv("UV_CONFIG_FILE") or os.getenv("UV_NO_CONFIG") in ("1", "true")):
        Path(skipped.SETTINGS).touch()


def _install_lock(pylock: str, requirements: list[str]) -> None:
    if os.environ.get(HASHES) == "":  # --no-verify-hashes has no effect on this format
        Path(INSTALLER_FILES[PYLOCK]).write_text(without_hashes(pylock), "utf-8")
    settings = settings_of(pylock)
    install_locked(settings, _text_of(HASHES))
    add_to_locked(settings, requirements)


def _listed(requirements: list[str]) -> Request:
    request = Request(tuple(requirements), left_out=tuple(_settings().local_names))
    if os.environ.get(REQUIREMENTS):
        request = request.with_options(("--requirement", INSTALLER_FILES[REQUIREMENTS]))
    if hashes := _text_of(HASHES):
        request = request.with_options(WITH_HASHES)._replace(hashed=tuple(hashes.splitlines()))
    return request


def _previous_pins(path: Path) -> tuple[str, ...]:
    """Return the project's earlier versions. Those for another Python may lack wheels."""
    previous = map(path.with_name, os.environ.get(PREVIOUS_ENVIRONMENTS, "").split())
    alike = [other for other in previous if python_version(other) == python_version(path)]
    return pins_of(installed_versions(alike))


@contextmanager
def _with_only_indexes() -> Iterator[None]:
    """Keep a project's settings, such as `resolution = "lowest"`, from choosing JobD's tools."""
    table = _settings().uv
    merged = {**table, **table.get("pip", {})}
    _configure_project({key: value for key, value in merged.items() if key in INDEX_SETTINGS})
    try:
        yield
    finally:
        _configure_project(table)


def _add_pip(path: Path) -> None:
    """Add the tools that `python -m venv` would, without changing a package of the project."""
    (packages,) = path.glob("lib/*/site-packages")
    tools = {"pip": skipped.PIP}
    if python_version(path) in ("3.8", "3.9", "3.10", "3.11"):
        tools["setuptools<81"] = skipped.SETUPTOOLS  # later versions lack pkg_resources
    for tool, record in tools.items():
        if (packages / name_of(tool)).exists():
            continue
        try:
            with _with_only_indexes():
                install(tool, is_silent=True)
        except UvError:
            (path / record).touch()
    if (path / skipped.PIP).exists():
        script = _LATE_PIP.format(python=quote(f"{path}/bin/python"), uv=quote(uv_program()))
        for name in "pip", "pip3", f"pip{python_version(path)}":
            (path / "bin" / name).write_text(script, "utf-8")
            (path / "bin" / name).chmod(0o700)


def _add_client(path: Path, *, is_own: bool) -> None:
    """Add JobD and its client's packages. The node's compiled packages fit only its own Python."""
    (packages,) = path.glob("lib/*/site-packages")
    if is_own:
        (path / CALLER_PACKAGES).mkdir()
        _link(_CALLER, path / CALLER_PACKAGES)
    else:
        pins = pins_of(installed_versions([path]))
        with _with_only_indexes():
            resolve(Request(tuple(CLIENT_PACKAGES.values()), constraints=pins))
            with suppress(UvError):  # only a call to a warm class misses them, and names them
                install(f"--target={CALLER_PACKAGES}", *_CALLER_DISTRIBUTIONS, is_silent=True)
    _add_own(packages)


def _link(names: Iterable[str], packages: Path) -> None:
    for name in names:
        if (spec := importlib.util.find_spec(name)) and spec.origin:
            source = Path(spec.origin).parent if spec.parent else Path(spec.origin)
            if not (packages / source.name).exists():
                (packages / source.name).symlink_to(source)


def _add_own(packages: Path) -> None:
    """Link JobD and the packages of its client into an environment, unless it has its own."""
    _link((*_OWN, *CLIENT_PACKAGES), packages)
    for name, text in own_metadata(importlib.metadata.version("jobd-cluster")).items():
        (packages / name).parent.mkdir(exist_ok=True)
        (packages / name).write_text(text)


if __name__ == "__main__":
    try:
        main(Path(sys.argv[1]), sys.argv[2], sys.argv[3:])
    except OSError as error:
        sys.exit(f"the job's environment can't be created: {error}")
