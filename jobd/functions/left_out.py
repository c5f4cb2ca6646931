"""Name the files that an app has on this machine, but that its deploy leaves behind."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.core.python.variables import OWN_PACKAGE
from actors.errors import InvalidInput, TooLarge
from actors.folders.walking import is_folder
from jobd.client.sent_again import absolute
from jobd.files.choosing.ignore import IGNORED, JOBDIGNORE, IgnoreRules, data_folders
from jobd.files.choosing.selection import select_folder
from jobd.files.env_files import read_env_file
from jobd.files.projects.project import code_folder
from jobd.files.sizes import some_of
from jobd.functions.definition import Definition
from jobd.functions.env_file import has_env_file

_OF_TOOLS: Final = re.compile(r"(.*/)?(\.[^/]*|__pycache__|node_modules|[^/]*\.(pyc|egg-info))/?")
_NO_DATA: Final = re.compile(r".*\.pyi?|(.*/)?(py\.typed|README[^/]*|LICENSE[^/]*)")
_START_OF_PATH: Final = re.compile(r"""["'](?:\./)?(\w[\w .-]{0,99})["'/]""")


def left_out_of(definitions: Sequence[Definition]) -> Iterator[str]:
    """Yield a sentence for each kind of file that these functions and classes won't get."""
    named = {path for definition in definitions for path in _named_sources(definition)}
    specs = [definition.keys() for definition in definitions]
    projects = {Path(spec["project"]) for spec in specs if "project" in spec}
    modules = {(each.root, each.keys()["module"]): each for each in definitions if _is_bare(each)}
    packages = {root / path.partition("/")[0] for root, path in modules if "/" in path}

    if ignored := _ignored({*map(code_folder, projects), *packages}, named):
        yield (
            f"these ignored files are left out: {some_of(ignored)}. To send those that the app "
            f"needs, add lines such as `!{min(ignored)}` to {JOBDIGNORE}."
        )
    data = {
        path
        for definition in modules.values()
        for path in _data_beside(definition)
        if not _overlaps(definition.root / path, named)
    }
    if data:
        sources = json.dumps(sorted({path.partition("/")[0] for path in data}), ensure_ascii=False)
        yield (
            f"only modules are sent, so these files are left out: {some_of(data)}. To send them, "
            f"give the app `files={sources}`."
        )
    if env_file := _unread_env_file(definitions, projects, packages, named):
        yield (
            f"{env_file} is left out, so your functions won't get its variables. To send them, "
            f'give the app `env_file="{env_file}"`, but keep passwords in secrets.'
        )


def _is_bare(definition: Definition) -> bool:
    """Return whether a function has neither a project nor a folder on its node."""
    return {"project", "cwd"}.isdisjoint(definition.keys())


def _named_sources(definition: Definition) -> Iterator[Path]:
    for entry in definition.keys().get("files") or ():
        is_local = isinstance(entry, Mapping) and "source" in entry
        if is_local and not str(entry.get("target")).startswith(f"{OWN_PACKAGE}/"):
            yield absolute(entry["source"])


def _overlaps(path: Path, named: set[Path]) -> bool:
    path = absolute(path)
    return any(path.is_relative_to(source) or source.is_relative_to(path) for source in named)


def _ignored(folders: set[Path], named: set[Path]) -> list[str]:
    paths = []
    for folder in folders:
        with suppress(InvalidInput, TooLarge):  # `_data_beside` names such a package
            for path in select_folder(folder).left_out.get(IGNORED, ()):
                is_named = any(source.is_relative_to(absolute(folder / path)) for source in named)
                if not (is_named or _OF_TOOLS.fullmatch(path) or _is_no_part(folder / path)):
                    paths.append(path)
    return paths


def _is_no_part(path: Path) -> bool:
    return path in data_folders or (path / "pyvenv.cfg").exists()


def _data_beside(definition: Definition) -> list[str]:
    """Return the data in a module's package, and the files around it that its code mentions."""
    root, (package, slash, _) = definition.root, definition.keys()["module"].partition("/")
    mentioned = set(_START_OF_PATH.findall(definition.code)) - {package}
    paths = [name for name in mentioned if (root / name).exists()]
    if slash:
        try:
            found = select_folder(root / package).found
            paths += [f"{package}/{each.path}" for each in found if not is_folder(each.stat)]
        except (InvalidInput, TooLarge):  # it has too much data to list
            paths.append(f"{package}/")
    return [path for path in paths if not (_NO_DATA.fullmatch(path) or _OF_TOOLS.fullmatch(path))]


def _unread_env_file(
    definitions: Sequence[Definition], projects: set[Path], packages: set[Path], named: set[Path]
) -> str:
    """Return the path of a `.env` that stays behind, as `env_file` takes it, or else ""."""
    if not definitions or any(has_env_file(definition.keys()) for definition in definitions):
        return ""
    root, sent_folders = definitions[0].root, {*map(code_folder, projects), *named}
    for folder in (*sorted(projects), root, *sorted(packages), Path.cwd()):
        file = absolute(folder / ".env")
        if not file.is_file() or file in named or _has_all_variables(definitions, file):
            continue
        if folder not in sent_folders or IgnoreRules(folder).leaves_out(Path(".env")):
            return Path(os.path.relpath(file, root)).as_posix()
    return ""


def _has_all_variables(definitions: Sequence[Definition], file: Path) -> bool:
    """Return whether the app sets each variable of an env file itself, for example to a secret."""
    given = {name for each in definitions for name in each.keys().get("environment") or ()}
    with suppress(InvalidInput):
        return read_env_file(file).keys() <= given
    return False
