"""Pick out of a `requirements.txt` what JobD has to know, and leave all other lines to uv.

Local folders are sent as files, named packages become `dependencies`, and indexes become variables
that a job can replace. All functions raise InvalidInput.
"""

from __future__ import annotations

import codecs
import logging
import re
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple
from urllib.parse import unquote, urlsplit

from actors.core.python.distributions import OWN_DISTRIBUTIONS, name_of
from actors.errors import InvalidInput
from jobd.files.package_indexes import Indexes

_log: Final = logging.getLogger("jobd.client")
_CONSTRAINT: Final = ("-c", "--constraint")
_FOLDER_OPTIONS: Final = ("", "-e", "--editable")
_NAMED_FILE: Final = re.compile(r"([\w.-]+)\s*(\[[^\]]*\])?\s*@\s*(file:[^\s;]+)")
_OPTION: Final = re.compile(r"(--[\w-]+|-\w)?[\s=]*(.*)")
_HASH: Final = re.compile(r"\s+--hash[=\s]\S+")
_NAMED: Final = re.compile(r"\w[\w.-]*+(?<!\.whl)(?<!\.zip)(?<!\.gz)\s*(\[.*?\])?\s*($|[(<>=!~;@])")
_URL: Final = re.compile(r"(?!file:)[\w+]{2,}:")
_PATH: Final = re.compile(r"(?:file:(?://)?)?([^;]*?)(?:#egg=[\w.-]+)?(\[[^\]]*\])?\s*(?:;|$)")
_NAME_IN_PLACE: Final = re.compile(r"(?<=[#&]egg=)[\w.-]+|[\w-]+?(?=-\d[^/]*\.(?:whl|tar\.gz))")


class Packages(NamedTuple):
    """Requirements, the folders of local projects, and the indexes that have the packages."""

    requirements: tuple[str, ...]
    folders: tuple[Path, ...] = ()
    indexes: Indexes = Indexes()
    hashes: str = ""  # the requirements that have hashes, in the format of `requirements.txt`
    constraints: str = ""  # in the same format
    other_lines: str = ""  # likewise
    has_prereleases: bool = False  # uv ignores `--pre` in a file
    pylock: str = ""  # the files of the requirements, in the format of `pylock.toml`
    overrides: tuple[str, ...] = ()
    extras: Mapping[Path, Sequence[str]] = {}  # of each of the `folders`
    implied: tuple[Path, ...] = ()  # those of the `folders` that no line names
    has_jobd: bool = False  # it is required, but not among the `requirements`
    is_locked: bool = False


def read_text(file: Path) -> str:
    """Return the text of a file in UTF-8 or UTF-16."""
    try:
        data = file.read_bytes()
        is_wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))  # from PowerShell
        return data.decode("utf-16" if is_wide else "utf-8-sig")
    except (OSError, UnicodeDecodeError) as error:
        raise InvalidInput(f"{file} can't be read: {error}") from None


def read_toml(file: Path) -> dict[str, Any]:
    """Return the tables of a file."""
    try:
        return tomllib.loads(read_text(file))
    except tomllib.TOMLDecodeError as error:
        raise InvalidInput(f"{file} is not TOML: {error}") from None


def listed_packages(file: Path) -> Packages:
    """Return the packages of a `requirements.txt`, and those that its local projects require."""
    return _with_required(packages_in(read_text(file), file))


def with_own_packages(folder: Path, extras: Sequence[str]) -> Packages:
    """Return the packages of a project's `requirements.txt`, if it has one, and of the project."""
    file = folder / "requirements.txt"
    packages = packages_in(read_text(file) if file.is_file() else "", file)
    chosen = {**packages.extras, folder: [*packages.extras.get(folder, ()), *map(name_of, extras)]}
    implied = () if folder in packages.folders else (folder,)
    return _with_required(packages._replace(folders=tuple(chosen), extras=chosen, implied=implied))


def _with_required(packages: Packages) -> Packages:
    """Add the requirements of the local projects, except for packages that are listed anyway."""
    local = {name_of(_about(folder).get("name", "")) for folder in packages.folders}
    known = {*map(name_of, packages.requirements), *local, *OWN_DISTRIBUTIONS}
    required = [each for item in packages.extras.items() for each in _required(*item)]
    added = dict.fromkeys(each for each in required if name_of(each) not in known)
    return packages._replace(
        other_lines="\n".join((*packages.other_lines.splitlines(), *added)),
        has_jobd=packages.has_jobd or any(name_of(e) in OWN_DISTRIBUTIONS for e in required),
    )


def packages_in(text: str, file: Path) -> Packages:
    """Return the packages that a file's text lists."""
    requirements, extra, links, hashed, constraints, others = [], [], [], [], [], []
    folders: dict[Path, list[str]] = {}
    default, has_prereleases, has_jobd = "", False, False
    for option, line in _lines(text, (file,)):
        value = _as_folder(_HASH.sub("", line), file) if option in _FOLDER_OPTIONS else line
        if option in ("-i", "--index-url"):
            default = value
        elif option == "--extra-index-url":
            extra.append(value)
        elif option in ("-f", "--find-links"):
            links.append(value)
        elif option == "--pre":
            has_prereleases = True
        elif option == "-c":
            constraints.append(line)
        elif option not in _FOLDER_OPTIONS:
            others.append(f"{option} {line}".strip())
        elif _name_in(value) in OWN_DISTRIBUTIONS:
            has_jobd = True  # the node supplies it
        elif _NAMED.match(value) and (not option or "@" in value):
            requirements.append(value)
            if value != line:
                hashed.append(line)
        elif _URL.match(value):
            others.append(line)  # without -e, which uv allows only for folders
        else:
            folder, chosen = _local_project(value, file)
            if name_of(_about(folder).get("name", "")) in OWN_DISTRIBUTIONS:
                has_jobd = True
            else:
                folders.setdefault(folder, []).extend(chosen)
    indexes = Indexes(tuple(extra), default, tuple(links))
    hashes, limits, rest = map("\n".join, (hashed, constraints, others))
    found = Packages(tuple(requirements), tuple(folders), indexes, hashes, limits, rest)
    return found._replace(has_prereleases=has_prereleases, extras=folders, has_jobd=has_jobd)


def _lines(text: str, files: tuple[Path, ...], plain: str = "") -> Iterator[tuple[str, str]]:
    """Yield the option and the value of each line. `files` is the chain of includes.

    A line without an option gets `plain`, which is `-c` in a file of constraints.
    """
    for line in re.sub(r"\\\r?\n", " ", text).splitlines():
        option, value = _OPTION.findall(re.sub(r"(^|\s)#.*", "", line).strip())[0]
        kind = "-c" if option in _CONSTRAINT else ""
        if option not in ("-r", "--requirement", *_CONSTRAINT):
            if option or value:
                yield option or plain, value
        elif re.match(r"https?://[^/@]+/", value):  # the node downloads it
            yield (kind, f"-c {value}") if kind else (option, value)
        elif (included := (files[-1].parent / value).resolve()) not in files:
            yield from _lines(read_text(included), (*files, included), kind)


def _name_in(requirement: str) -> str:
    """Return the name of a package, as far as its line shows it."""
    if _NAMED.match(requirement):
        return name_of(requirement)
    found = _NAME_IN_PLACE.search(requirement)
    return name_of(found[0]) if found else ""


def _as_folder(requirement: str, file: Path) -> str:
    """Return `NAME @ file:…`, which `pip freeze` writes, as a line that names the folder."""
    found = _NAMED_FILE.match(requirement)
    if found is None or name_of(requirement) in OWN_DISTRIBUTIONS:
        return requirement
    name, extras, url = found.groups("")
    if Path(path := _path_in(urlsplit(url).path)).is_dir():
        return f"file:{urlsplit(url).path}{extras}"
    _log.warning(
        "%s takes %s from %s, which is no folder here, so it isn't sent. Unless your nodes have "
        "that path, list the package by its name and version.",
        *(file.name, name, path),
    )
    return requirement


def _path_in(url_path: str) -> str:
    return re.sub(r"^/(?=[A-Za-z]:)", "", unquote(url_path))  # a drive of Windows


def _local_project(requirement: str, file: Path) -> tuple[Path, list[str]]:
    """Return the folder that a line names, and its extras."""
    path, extras = _PATH.findall(requirement)[0]
    folder = file.parent / (_path_in(path) if requirement.startswith("file:") else path)
    if not folder.is_dir():
        raise InvalidInput(
            f"a node can't install `{requirement}` from {file}, because that is no local folder",
            remedy="Use a package from an index, a URL, or the folder of a project.",
        )
    return folder.resolve(), _extras_of(extras)


def _extras_of(requirement: str) -> list[str]:
    listed = re.match(r"[\w.\s-]*\[(.*?)\]", requirement)
    return [name_of(each) for each in listed[1].split(",") if each.strip()] if listed else []


def tables_of(folder: Path) -> dict[str, Any]:
    """Return the tables of a folder's `pyproject.toml`, which may be missing."""
    file = folder / "pyproject.toml"
    return read_toml(file) if file.is_file() else {}


def _about(folder: Path) -> dict[str, Any]:
    return dict(tables_of(folder).get("project", {}))


def file_to_build(folder: Path) -> str:
    """Return the file from which only uv can tell a project's dependencies, or ""."""
    tables = tables_of(folder)
    about, tools = tables.get("project"), tables.get("tool", {})
    if about is not None:
        is_dynamic = {"dependencies", "optional-dependencies"} & set(about.get("dynamic", ()))
        return "pyproject.toml" if is_dynamic or tools.get("uv", {}).get("sources") else ""
    if tools.get("poetry", {}).get("package-mode") is False:
        return ""  # Poetry refuses to build it
    if (folder / "setup.py").is_file():
        return "setup.py"
    return "pyproject.toml" if "build-system" in tables else ""


def _required(folder: Path, extras: Sequence[str]) -> Iterator[str]:
    """Yield the requirements that a project's `pyproject.toml` lists."""
    about = _about(folder)
    optional = {name_of(key): each for key, each in about.get("optional-dependencies", {}).items()}
    yield from about.get("dependencies", ())
    for extra in (pending := list(dict.fromkeys(extras))):
        if extra not in optional and not file_to_build(folder):
            _log.warning(
                "the job doesn't get the extra %s of %s, because no pyproject.toml lists its "
                "packages; add them to requirements.txt",
                *(extra, folder),
            )
        for each in optional.get(extra, ()):
            if name_of(each) == name_of(about.get("name", "")):  # it includes other extras
                pending += [inner for inner in _extras_of(each) if inner not in pending]
            yield each
