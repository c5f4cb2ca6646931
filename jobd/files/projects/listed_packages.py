"""Pick out of a `requirements.txt` what JobD has to know, and leave all other lines to uv.

Local folders are sent as files, named packages become `dependencies`, and indexes become variables
that a job can replace. All functions raise InvalidInput.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple
from urllib.parse import unquote, urlsplit

from actors.core.python.distributions import OWN_DISTRIBUTIONS, name_of
from actors.core.python.install_settings import InstallSettings
from actors.errors import InvalidInput
from actors.model.notice import Notice
from jobd.files.projects.package_indexes import Indexes
from jobd.files.projects.project_files import project_name, read_text
from jobd.notices import report_once

_CONSTRAINT: Final = ("-c", "--constraint")
_FOLDER_OPTIONS: Final = ("", "-e", "--editable")
_NAMED_FILE: Final = re.compile(r"([\w.-]+)\s*(\[[^\]]*\])?\s*@\s*(file:[^\s;]+)")
_OPTION: Final = re.compile(r"(--[\w-]+|-\w)?[\s=]*(.*)")
_HASH: Final = re.compile(r"\s+--hash[=\s]\S+")
_BUILD_OPTION: Final = re.compile(
    r"""\s+(?:-C\s*|--config-settings?[=\s]+)((?:"[^"]*"|'[^']*'|\S)+)"""
)
_NAMED: Final = re.compile(r"\w[\w.-]*+(?<!\.whl)(?<!\.zip)(?<!\.gz)\s*(\[.*?\])?\s*($|[(<>=!~;@])")
_PLAIN: Final = re.compile(r"[A-Za-z0-9]+([._-][A-Za-z0-9]+)*([=<>]=[0-9]+(\.[0-9]+)*)?")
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
    settings: InstallSettings = InstallSettings()


def packages_in(text: str, file: Path) -> Packages:
    """Return the packages that a file's text lists."""
    requirements, extra, links, hashed, constraints, others = [], [], [], [], [], []
    folders: dict[Path, list[str]] = {}
    default, has_prereleases, has_jobd = "", False, False
    builds: dict[str, dict[str, Any]] = {}
    for option, written, source in _lines(text, (file,)):
        line = _take_build_options(written, builds) if not option else written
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
            _check_requirement(value, source)
            requirements.append(value)
            if value != line:
                hashed.append(line)
        elif _URL.match(value):
            others.append(line)  # without -e, which uv allows only for folders
        else:
            folder, chosen = _local_project(value, file)
            if project_name(folder) in OWN_DISTRIBUTIONS:
                has_jobd = True
            else:
                folders.setdefault(folder, []).extend(chosen)
    indexes = Indexes(tuple(extra), default, tuple(links))
    hashes, limits, rest = map("\n".join, (hashed, constraints, others))
    found = Packages(tuple(requirements), tuple(folders), indexes, hashes, limits, rest)
    if builds:
        found = found._replace(settings=InstallSettings({"config-settings-package": builds}))
    return found._replace(has_prereleases=has_prereleases, extras=folders, has_jobd=has_jobd)


def _check_requirement(requirement: str, file: Path) -> None:
    """Refuse a requirement that the node would refuse, because the node can't name its file."""
    # The parser is slow to import, so skip the lines that uv has written and the obvious ones.
    if file.suffix == ".lock":
        return
    if _PLAIN.fullmatch(requirement) and name_of(requirement) != "jobd":
        return
    from actors.core.spec.requirements import checked_dependencies

    try:
        checked_dependencies((requirement,))
    except ValueError as error:
        raise InvalidInput(f"{file}: {error}") from None


def _take_build_options(line: str, builds: dict[str, dict[str, Any]]) -> str:
    """Move pip's `-C KEY=VALUE` from a requirement to `builds`, where uv expects such settings."""
    requirement = _BUILD_OPTION.sub("", line)
    if requirement == line or not (name := _name_in(_HASH.sub("", requirement))):
        return line
    values: dict[str, list[str]] = {}
    for option in _BUILD_OPTION.findall(line):
        key, _, value = re.sub(r"""(["'])(.*?)\1""", r"\2", option).partition("=")
        values.setdefault(key, []).append(value)
    builds[name] = {key: given if len(given) > 1 else given[0] for key, given in values.items()}
    return requirement


def _lines(text: str, files: tuple[Path, ...], plain: str = "") -> Iterator[tuple[str, str, Path]]:
    """Yield the option, the value and the file of each line. `files` is the chain of includes.

    A line without an option gets `plain`, which is `-c` in a file of constraints.
    """
    file = files[-1]
    for line in re.sub(r"\\\r?\n", " ", text).splitlines():
        option, value = _OPTION.findall(re.sub(r"(^|\s)#.*", "", line).strip())[0]
        kind = "-c" if option in _CONSTRAINT else ""
        if option not in ("-r", "--requirement", *_CONSTRAINT):
            if option or value:
                yield option or plain, value, file
        elif re.match(r"https?://[^/@]+/", value):  # the node downloads it
            yield (kind, f"-c {value}", file) if kind else (option, value, file)
        elif (included := (file.parent / value).resolve()) not in files:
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
    text = f"{file.name} takes {name} from {path}, which is no folder here, so it isn't sent"
    remedy = "Unless your nodes have that path, list the package by its name and version"
    report_once(Notice("local_source_not_followed", text, remedy))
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
    return folder.resolve(), extras_of(extras)


def extras_of(requirement: str) -> list[str]:
    """Return the extras that a requirement asks for."""
    listed = re.match(r"[\w.\s-]*\[(.*?)\]", requirement)
    return [name_of(each) for each in listed[1].split(",") if each.strip()] if listed else []
