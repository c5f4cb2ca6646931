"""`python -m actors.runners.python.environments.thin PATH CACHED`: build a command's environment.

A thin environment imports the cached environment's packages, but has its own copies of their
programs. So those programs see the job's project, and the job's `pip install` changes only this
attempt. If the build fails, the last line of standard error is the reason.

Every attempt waits for this program, so it imports little, and runs uv only for a project whose
installed files it can't copy from an earlier attempt.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
import shutil
import sys
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.core.python.local_projects import BUILD_FILES, LocalProject, projects_in
from actors.core.python.variables import BUILD_RECORD, BUILD_VARIANT, LOCAL_PROJECTS, PROJECT_FOLDER
from actors.folders.uv_program import find_uv

_SCRIPT_BYTES: Final = 2**20
_VERSIONED: Final = (
    "__init__.py",
    "__about__.py",
    "*version*.py",
    "version.txt",
    "VERSION",
)  # a build may read them
_VERSION_LINE: Final = re.compile(rb"(?im)^(?:_*version_*\b.*|v?\d+\.\d+\S*)$")
_THIN: Final = "\0thin\0"  # stands for this environment in the kept files of a project
_PROJECT: Final = "\0project\0"
# This reads the cached packages' own `.pth` files. The prefix is for programs that search
# `site.getsitepackages()`, such as NVIDIA's loader of libraries.
_STARTUP: Final = """import site
def add():
    site.addsitedir({packages!a})
    site.PREFIXES = [*dict.fromkeys([*site.PREFIXES, {prefix!a}])]
"""


def main(thin: Path, cached: Path) -> None:
    """Build the environment in an empty or missing folder. Raises OSError."""
    (cached_packages,) = cached.glob("lib/*/site-packages")
    packages = thin / cached_packages.relative_to(cached)
    packages.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(cached / "pyvenv.cfg", thin / "pyvenv.cfg")
    (thin / BUILD_RECORD).symlink_to(cached / BUILD_RECORD)
    if (cached / "lib64").is_symlink():
        (thin / "lib64").symlink_to("lib")
    _add_data(thin, cached)
    _add_programs(thin, cached)
    _add_cached_packages(packages, cached_packages, cached)
    folders = []
    for project in projects_in(os.environ[LOCAL_PROJECTS]):
        folder = Path(os.environ[PROJECT_FOLDER], project.path).resolve()
        folders += [each for each in (folder / "src", folder) if each.is_dir()]
        if project.is_package:
            _add_package(project, folder, thin, cached)
    (packages / "zz-jobd-projects.pth").write_bytes(b"".join(bytes(e) + b"\n" for e in folders))


def _add_cached_packages(packages: Path, cached_packages: Path, cached: Path) -> None:
    """Put the cached packages on the path, ahead of the folders in later `.pth` files.

    From 3.15 on, Python adds all plain paths before it runs any code, and prefers a `.start` file
    to an `import` line.
    """
    startup = _STARTUP.format(packages=str(cached_packages), prefix=str(cached))
    (packages / "_jobd_packages.py").write_text(startup, "ascii")
    lines = bytes(cached_packages) + b"\nimport _jobd_packages; _jobd_packages.add()\n"
    (packages / "0-jobd-packages.pth").write_bytes(lines)
    (packages / "0-jobd-packages.start").write_text("_jobd_packages:add\n", "ascii")


def _add_data(thin: Path, cached: Path) -> None:
    """Add the files that wheels have installed below `sys.prefix`, as Jupyter and MKL do."""
    for name in ("etc", "share"):  # programs may edit these
        if (cached / name).is_dir():
            shutil.copytree(cached / name, thin / name, symlinks=True)
    for name in ("include", "lib", "libexec", "opt"):  # an installer replaces a link to a file
        if (cached / name).is_dir():
            shutil.copytree(
                cached / name,
                thin / name,
                ignore=lambda *_: ["site-packages"],
                copy_function=os.symlink,
                dirs_exist_ok=True,
            )


def _add_programs(thin: Path, cached: Path) -> None:
    (thin / "bin").mkdir()
    installed_at = _installed_at(cached)
    for program in (cached / "bin").iterdir():
        copy = thin / "bin" / program.name
        if program.is_symlink():
            copy.symlink_to(program.readlink())
        elif installed_at in (script := _script_in(program)):
            copy.write_bytes(script.replace(installed_at, bytes(thin)))
            shutil.copymode(program, copy)
        else:
            copy.symlink_to(program)
    if not (thin / "bin/uv").exists() and (uv := find_uv()):
        (thin / "bin/uv").symlink_to(uv)


def _installed_at(cached: Path) -> bytes:
    """Return the path that an environment's scripts name. The data directory may have moved."""
    found = re.search(rb"(?m)^VIRTUAL_ENV='(/[^']*)'$", _script_in(cached / "bin/activate"))
    return found[1] if found else bytes(cached)


def _script_in(program: Path) -> bytes:
    """Return the text of a script, or nothing for any other file."""
    if not program.is_file() or program.stat().st_size > _SCRIPT_BYTES:
        return b""
    text = program.read_bytes()
    return b"" if b"\0" in text else text


def _add_package(project: LocalProject, folder: Path, thin: Path, cached: Path) -> None:
    """Install a project in place. It needs a new build only for other metadata or variables."""
    inputs = [(folder / name).read_bytes() for name in BUILD_FILES if (folder / name).is_file()]
    for file in (
        e for top in ("", "*/", "src/*/") for n in _VERSIONED for e in folder.glob(top + n)
    ):
        with suppress(OSError):
            inputs += _VERSION_LINE.findall(file.read_bytes())
    variant = os.environ.get(BUILD_VARIANT, "")
    name = hashlib.sha256(repr((project, sorted(inputs), variant)).encode()).hexdigest()
    kept = cached / "editables" / name
    try:
        files: dict[str, str] = json.loads(kept.read_bytes())
    except (OSError, ValueError):
        files = _build(folder, thin, cached)
        with suppress(OSError):  # then the next attempt builds it again
            if files:
                kept.parent.mkdir(exist_ok=True)
                kept.write_text(json.dumps(files), "ascii")
        return
    for path, text in files.items():
        (file := thin / path).parent.mkdir(parents=True, exist_ok=True)
        file.unlink(missing_ok=True)
        file.touch(0o700 if path.startswith("bin/") else 0o600)
        file.write_text(text.replace(_THIN, str(thin)).replace(_PROJECT, str(folder)), "utf-8")


def _build(folder: Path, thin: Path, cached: Path) -> dict[str, str]:
    """Install a project, and return its installed files if copies of them can replace a build."""
    import csv

    from actors.backends.reports.notice_lines import report
    from actors.model.notice import Notice
    from actors.runners.python.environments.local_builds import install_local
    from actors.runners.python.environments.uv import UvError, configure_uv

    configure_uv(cached)
    os.chdir(cached)  # as for its own installation, whose constraints are there
    before = set(thin.glob("lib/*/site-packages/*.dist-info"))
    try:
        has_written = install_local(thin, folder, ("--no-deps", "--no-sources", "-e", str(folder)))
    except UvError as error:
        if next(folder.rglob("*.so"), None):  # the job would import the result of an earlier build
            raise SystemExit(error.reason(thin)) from None
        text = (
            "the project's own package can't be built, so the job can import its modules, but "
            "lacks its entry points and compiled extensions"
        )
        remedy = "to see why, run `uv run --isolated --no-project --with-editable . true` in it"
        report(Notice("project_not_built", text, remedy))
        return {}
    added = set(thin.glob("lib/*/site-packages/*.dist-info")) - before
    if has_written or len(added) != 1:
        return {}
    (about,) = added
    with (about / "RECORD").open(encoding="utf-8", newline="") as record:
        paths = [Path(os.path.normpath(about.parent / row[0])) for row in csv.reader(record)]
    if not all(_only_points_to_code(path, about) for path in paths):
        return {}
    with suppress(UnicodeDecodeError):
        return {
            str(path.relative_to(thin)): path.read_text("utf-8")
            .replace(str(thin), _THIN)
            .replace(str(folder), _PROJECT)
            for path in paths
        }
    return {}


def _only_points_to_code(path: Path, about: Path) -> bool:
    """Return False for an installed copy of a project's file, which an edit would outdate."""
    if path.parent == about.parent:
        return path.suffix == ".pth" or "editable" in path.name
    with suppress(FileNotFoundError):
        lines = (about / "entry_points.txt").read_text("utf-8").splitlines()
        if path.parent.name == "bin":
            return path.name in (line.partition("=")[0].strip() for line in lines)
    return path.is_relative_to(about)


if __name__ == "__main__":
    try:
        main(Path(sys.argv[1]), Path(sys.argv[2]))
    except OSError as error:
        sys.exit(f"the job's environment can't be created: {error}")
