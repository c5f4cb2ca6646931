"""Read a systemd timer and its service, from their files or from the output of `systemctl cat`."""

from __future__ import annotations

import re
from collections import defaultdict
from pathlib import Path
from typing import Final, NamedTuple

from jobd.cli.base.failure import INVALID_SPEC, Failure
from jobd.cli.base.given_input import read_argument
from jobd.cli.importers.source import read_text

Section = dict[str, list[str]]  # each setting has the values of all its lines

_HEADER: Final = re.compile(r"^# (/\S+\.(?:timer|service))$", re.MULTILINE)
_DROP_IN_HEADER: Final = re.compile(r"^# /\S+\.conf$", re.MULTILINE)
_MAIN_SECTION: Final = re.compile(r"^\[(?:Timer|Service)\]", re.MULTILINE)
_COMMENT: Final = re.compile(r"^[ \t]*[#;].*\n?", re.MULTILINE)
_TIMES: Final = re.compile(r"On(Calendar|\w+Sec)")


class Units(NamedTuple):
    """The merged sections of a timer and its service. `is_user` means `systemctl --user`."""

    name: str
    is_user: bool
    sections: defaultdict[str, Section]


def read_units(content: bytes, file: Path | None) -> Units:
    """Read a unit, and the other unit and the drop-ins beside its file. Raises Failure."""
    text = read_text(content)
    paths = [Path(path) for path in dict.fromkeys(_HEADER.findall(text))]
    if file and file.suffix in (".timer", ".service"):
        text += _drop_ins(file)
        sections = _sections(text)
        other = f"{file.stem}.{'timer' if file.suffix == '.service' else 'service'}"
        if not (sections["Timer"] and sections["Service"]):
            text += _unit_text(file.parent / sections["Timer"].get("Unit", [other])[-1])
        paths = [file.absolute()]
    elif len(_MAIN_SECTION.findall(text)) > 2 + len(_DROP_IN_HEADER.findall(text)):
        raise Failure(
            "the input has more than one timer or service",
            remedy="Import one pair at a time: `systemctl cat NAME.timer NAME.service`.",
            exit_code=INVALID_SPEC,
        )
    path = paths[0] if paths else file or Path()
    return Units(path.stem, path.parent.name == "user", _sections(text))


def _template_name(path: Path) -> str:
    return re.sub(r"@.*\.", "@.", path.name)


def _unit_text(path: Path) -> str:
    found = path if path.is_file() else path.with_name(_template_name(path))
    return _text(found) + _drop_ins(path) if found.is_file() else ""


def _drop_ins(path: Path) -> str:
    names = (_template_name(path), path.name)
    files = {
        each.name: each for name in names for each in path.with_name(f"{name}.d").glob("*.conf")
    }
    return "".join(_text(files[name]) for name in sorted(files))


def _text(path: Path) -> str:
    return "\n" + read_text(read_argument(f"@{path}"))


def _sections(text: str) -> defaultdict[str, Section]:
    sections: defaultdict[str, Section] = defaultdict(dict)
    section: Section = {}
    for line in _COMMENT.sub("", text).replace("\\\n", " ").split("\n"):
        key, equals, value = (part.strip() for part in line.partition("="))
        if key.startswith("["):
            section = sections[key.strip("[]")]
        elif value:
            section.setdefault(key, []).append(value)
        elif equals:  # an empty value resets a setting, or all the times of a timer
            for name in list(filter(_TIMES.fullmatch, section)) if _TIMES.fullmatch(key) else [key]:
                section.pop(name, None)
    return sections
