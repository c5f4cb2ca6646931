"""Find the sign that a job depends on its machine: a path there, or a loopback address."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import Any, Final

from actors.core.spec.shebang import shown_script
from actors.core.supervisor.volume import is_relative, volumes_of
from actors.model.spec import JobSpec, Placement

_SHOWN_CHARS: Final = 60
_ON_THE_HOST: Final = ("command", "python")
_NO_PLACEMENT: Final = Placement()
_LOOPBACK: Final = re.compile(
    r"""
    (?:(?<![\w-])|(?<=-h)) localhost (?![\w.-])
    | (?:(?<![\w.-])|(?<=-h)) 127(?:\.\d{1,3}){3} (?![\w.-])
    | (?<![\w:]) ::1 (?![\w:])
    """,
    re.VERBOSE,
)
_ENGINE_HOST: Final = re.compile(r"host\.(?:docker|containers)\.internal")
_COMMENT: Final = re.compile(r"^[ \t]*(?:#|// ).*", re.MULTILINE)
_BEFORE_LOCAL_PATH: Final = re.compile(
    r"""
    (?: (?<![\w.-]) (?:file|unix|local): (?://)? | sqlite:/// | [?&]host=
      # the addresses of socat
      | (?<![\w.-]) (?:unix-(?:connect|client|listen|sendto|recv|recvfrom)|g?open|create|pipe):
    ) (?=/)
    """,
    re.VERBOSE | re.IGNORECASE,
)
_NO_PATH: Final = re.compile(
    r"""
    ://(?:(?!&&)[^\s'";|>])*                                # the rest of a URL
    | \b(?:awk|sed|grep)(?:\ -(?!f\ )\S{1,9}){0,9}
      \ (?:'[^']*'|"[^"]*")(?:\ -e\ '[^']*')*               # patterns, such as '/error/d'
    | -[dF]\ ?/(?!\w)                                       # a delimiter
    | </\w+>                                                # a closing tag
    """,
    re.VERBOSE,
)
_PATH: Final = re.compile(
    r"""
    (?:^|:-|[\s=<>|;&(\[,@`])(?:-[A-Za-z])?['"]?            # the start of a word or of a value
    (
        (?:/(?=[\w.$*{])|~[\w-]*/|\$HOME\b|\$\{HOME\})
        (?:\{[\w.,]*\}|[^\s'"`;|&<>(),}])*
        | [/~](?=$|\ ?[\n;|&>]|\ -|\ [\w@.]+:)              # a whole word, unlike an operator
    )
    """,
    re.VERBOSE,
)
# Elsewhere, `/` and `~` may be operators, but the arguments of these programs are files.
_FILE_ARGUMENTS: Final = re.compile(
    r"\b(?:borg|cd|cp|df|du|duplicity|find|kopia|ls|rclone|restic|rsync|tar|zip)( [^\n;|&]*)"
)
_ROOT_OR_HOME: Final = re.compile(r""" ['"]?(/|~[\w-]*)['"]?(?![^\s)])""")
# In code, `/` also begins routes and the second halves of paths, so a path needs a further sign.
_PATH_IN_CODE: Final = re.compile(
    r"""
    (?<![+\w)\]}])(?<!\+\ )[fr]?['"]
    (
        /(?:backups?|etc|mnt|opt|root|srv|Users|var|Volumes)(?:/[^\s'"]*)?(?=['"\s])
        | (?:/data/|/(?:home|media)/\w+/|~/(?!\.cache\b))[^\s'"]*
    )
    | \b(?:chdir|copy\w*|glob|listdir|makedirs|move|open|Path|read_csv|remove|rmtree|scandir|walk)
      \(\s*[fr]?['"](/(?!(?:dev|proc|sys|tmp|usr)\b)\w[^\s'"]*)
    | (Path\.home\(\))(?!\s*/\s*['"]\.cache\b)
    """,
    re.VERBOSE,
)
_ON_EVERY_MACHINE: Final = re.compile(r"/(?:dev|proc/self|(?:usr/)?s?bin)(?:/|$)")


def is_unplaced(spec: JobSpec) -> bool:
    """Return whether a job leaves the choice of its node to JobD."""
    return spec.placement == _NO_PLACEMENT


def is_enclosed(job: dict[str, Any]) -> bool:
    """Return whether a job runs in a sandbox or a container that has nothing of its node."""
    if job["type"] in _ON_THE_HOST and job.get("isolated") is not True:
        return False
    volumes = job.get("volumes")
    sources = [str(volume.get("source", "/")) for volume in volumes_of(job)]
    has_volume = isinstance(volumes, str) or any("${{" in s or not is_relative(s) for s in sources)
    has_network = job.get("network") not in (None, "", "bridge", "none")
    has_host = "host-gateway" in str(job.get("extra_hosts"))
    return not (has_volume or has_network or has_host or job.get("devices"))


def is_fan_out(job: Mapping[str, Any]) -> bool:
    """Return whether the keys of a job or a step ask for several tasks or items."""
    return "map" in job or job.get("tasks", 1) != 1


def as_written(spec: JobSpec) -> dict[str, Any]:
    """Return those keys of a job that can have a sign, as a step has them."""
    command = shown_script(spec.argv) or spec.argv
    common = {"type": spec.type, "cwd": spec.cwd, "cmd": command, "environment": spec.environment}
    return spec.backend | common | {"isolated": spec.isolated}


def sign_of(spec: JobSpec) -> str:
    """Return the first path or address of its machine that a job names, or ""."""
    return sign_in(as_written(spec), is_server=spec.server is not None)


def sign_in(job: dict[str, Any], *, is_server: bool = False) -> str:
    """Like `sign_of`, for a job as it was written."""
    sign = next(filter(None, _paths(job)), "")
    if not sign and not is_server:  # a server names the address on which it listens itself
        sign = next(filter(None, _addresses(job)), "")
    return sign[:_SHOWN_CHARS]


def _paths(job: dict[str, Any]) -> Iterator[str]:
    folders = [volume.get("source") for volume in volumes_of(job)]
    sees_host = job["type"] in _ON_THE_HOST
    if sees_host:
        folders.append(job.get("cwd"))
    for folder in map(str, folders):
        if folder.startswith(("/", "~")) and not _ON_EVERY_MACHINE.match(folder):
            yield folder
    if sees_host:
        yield from map(_path_in, _texts(job))
        yield _path_in_code(str(job.get("code")))


def _addresses(job: dict[str, Any]) -> Iterator[str]:
    has_own_network = job["type"] == "container" and job.get("network") != "host"
    pattern = _ENGINE_HOST if has_own_network else _LOOPBACK
    for text in _texts(job):
        yield _address_in(text, pattern)
    for key in ("code", "modules"):
        yield _address_in(str(job.get(key)), pattern)


def _texts(job: Mapping[str, Any]) -> Iterator[str]:
    """Yield a job's command, and the values of its variables."""
    for key in ("shell", "cmd", "entrypoint", "command", "args"):
        words = job.get(key) or ()
        yield from map(str, words if isinstance(words, list | tuple) else [words])
    variables = job.get("environment")
    for name, value in variables.items() if isinstance(variables, dict) else ():
        is_general = name.upper() in ("PATH", "NO_PROXY") or name.startswith("JOBD_")
        if isinstance(value, str) and not is_general:
            yield value


@lru_cache(maxsize=256)
def _path_in(text: str) -> str:
    return next(paths_in(text), "")


def paths_in(text: str) -> Iterator[str]:
    """Yield the paths of its machine that a script or an argument names."""
    text = _BEFORE_LOCAL_PATH.sub(" ", _COMMENT.sub("", text))
    text = _NO_PATH.sub("", text).replace("\\\n", " ")
    paths: list[str] = _PATH.findall(text)
    for arguments in _FILE_ARGUMENTS.findall(text):
        paths += _ROOT_OR_HOME.findall(arguments)
    return (path for path in paths if not _ON_EVERY_MACHINE.match(path))


@lru_cache(maxsize=256)
def _path_in_code(text: str) -> str:
    found = _PATH_IN_CODE.search(_COMMENT.sub("", text))
    return found[found.lastindex or 0] if found else ""


@lru_cache(maxsize=256)
def _address_in(text: str, pattern: re.Pattern[str]) -> str:
    found = pattern.search(_COMMENT.sub("", text))
    return found[0] if found else ""
