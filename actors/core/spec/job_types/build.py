"""The key `build` of a container job, in the form of Docker Compose.

The parser accepts a folder of the client's machine, so that a spec can be validated as its author
wrote it. A node refuses a build without a `set` (`actors/core/job/files/file_sets.py`).
"""

from __future__ import annotations

from typing import Any, Final

from actors.core.spec.job_types.job_type import Values
from actors.core.spec.kinds import (
    BOOLEAN,
    DIGEST,
    LINE,
    LINES,
    PLAINS,
    Field,
    Kind,
    either,
    list_of,
    map_of,
    record,
    text,
)
from actors.core.spec.problems import Path, Problems
from actors.model.build import DOCKERFILE

_ARG_NAME: Final = text(r"[^\s=]+", "the name of a build argument")
_ARG_LIST: Final = list_of(LINES)
_JOB_SECRETS: Final = (
    "give the secret to the job, as in `environment: {TOKEN: {secret: NAME}}`, and mount it with "
    "`RUN --mount=type=secret,id=TOKEN`"
)
_HINTS: Final = {
    "secrets": _JOB_SECRETS,
    "ssh": f"a build gets no SSH agent; {_JOB_SECRETS}",
    "network": "a build always uses the default network of the container engine",
    "pull": "to update the base images, give the job `pull: always`",
    "tags": "JobD names the image after its inputs",
}


def _read_arg_list(value: Any, path: Path, problems: Problems) -> dict[str, str]:
    args = {}
    for index, entry in enumerate(_ARG_LIST.read(value, path, problems) or ()):
        if entry is None:
            continue
        name, equals, given = entry.partition("=")
        if not equals:
            problems.add((*path, index), f"a build inherits no variables, so write {name}=VALUE")
        elif _ARG_NAME.read(name, (*path, index), problems):
            args[name] = given
    return args


_ARGS: Final = either(
    "a mapping, or a list of NAME=VALUE",
    {dict: map_of(_ARG_NAME, either("text", PLAINS)), list: Kind(_ARG_LIST.schema, _read_arg_list)},
)
_KEYS: Final = {
    "context": Field("context", LINE, "a folder on your machine, which the client sends", "."),
    "dockerfile": Field("dockerfile", LINE, "the Dockerfile's path from that folder", DOCKERFILE),
    "args": Field("args", _ARGS, "values for the Dockerfile's `ARG` instructions", "{}"),
    "target": Field(
        "target", text(r"\w[\w.-]*", "the name of a stage"), "the stage to build", "the last stage"
    ),
    "no_cache": Field("no_cache", BOOLEAN, "run every step again, once for the job", "false"),
    "set": Field("set", DIGEST, "the digest of a file set that was uploaded, as the context"),
}


def _read_folder(value: Any, path: Path, problems: Problems) -> dict[str, str] | None:
    folder = LINE.read(value, path, problems)
    return None if folder is None else {"context": folder}


BUILD: Final = either(
    "a folder, or {context, dockerfile, args, target, no_cache}",
    {str: Kind(LINE.schema, _read_folder), dict: record(_KEYS, dict, elsewhere=_HINTS)},
)


def check_build(own: Values, problems: Problems) -> None:
    """Refuse the keys of a container that contradict its `build`."""
    if "build" not in own:
        return
    if "image" in own:
        problems.add(("image",), "JobD names a built image itself; remove either image or build")
    if own.get("pull") == "never":
        problems.add(("pull",), "a build pulls the base images that it lacks; remove `pull: never`")
