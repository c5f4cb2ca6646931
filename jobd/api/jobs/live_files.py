"""Handlers that read the working directory of a running job.

They run a short script in the job, as `jobctl job exec` would. The script sees the files as the job
does, also in a container, and no link can lead it to a file that the job couldn't read. Secrets in
the files aren't masked, so reading them needs the scope `run`, and is audited.
"""

from __future__ import annotations

import asyncio
import re
from typing import Annotated, Any, Final, Literal

from msgspec import Meta

from actors import limits
from actors.core.files.patterns import names_of
from actors.core.tunnel import Shell
from actors.errors import Conflict, NotFound, TooLarge, Unavailable
from jobd.api.jobs.job_files import BYTES
from jobd.api.jobs.tunnels import TunnelQuery, shell_in_job
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.views.file_views import JobFileView, LiveFolderView
from jobd.tunnel.command_output import collect_output

# Each script gets a path and the most bytes to print.
_MISSING: Final = 44
_ENTER_CHECKPOINT: Final = (
    f'[ -d "$JOBD_CHECKPOINT" ] && cd "$JOBD_CHECKPOINT" || exit {_MISSING}\n'
)
_READ: Final = f'[ -f "$1" ] || exit {_MISSING}; exec head -c "$2" "$1"'
# A link is listed twice: as a link, and then as its target if that exists. BSD's stat has no -c.
_LIST: Final = f"""
[ -d "$1" ] || exit {_MISSING}
cd "$1" && find . -prune >/dev/null && stat . >/dev/null || exit
if stat -c %s . >/dev/null 2>&1; then format='-c%A %s %n/'; else format='-f%Sp %z %N/'; fi
{{
    find . ! -name . -prune -type l -exec stat "$format" {{}} +
    find . ! -name . -prune -exec stat -L "$format" {{}} +
}} | head -c "$2"
"""
_ENTRY: Final = re.compile(r"^([-dl])..(.)\S{6} (\d{1,18}) \./([^/]{1,255})/$", re.MULTILINE)
_TYPES: Final[dict[str, Literal["file", "folder", "link"]]] = {
    "-": "file",
    "d": "folder",
    "l": "link",
}

ROUTES: Final = Routes()


class LivePathQuery(TunnelQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`path` is relative to the job's working directory, or else to its `checkpoint`."""

    path: Annotated[str, Meta(max_length=limits.FILE_PATH_BYTES)] = ""
    checkpoint: bool = False


class LiveFileQuery(LivePathQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """With `head`, you get at most that many bytes from the start of the file."""

    head: Annotated[int, Meta(ge=1)] | None = None


@ROUTES.add(
    "GET",
    "/jobs/{id}/live/folder",
    "run",
    "List a folder of a running job",
    returns=LiveFolderView,
    command="path",
    errors=("conflict", "node_unreachable", "read_only"),
)
async def list_live_folder(call: Call[LivePathQuery, None]) -> Reply:
    """List one folder in the working directory of a running job.

    This works wherever you can run a command in the job. A link appears as its target.
    """
    printed = await _run(call, _LIST, "folder", limits.LIVE_LISTING_BYTES + 1)
    folder = names_of(call.query.path)
    entries = {
        name: JobFileView(
            path="/".join([*folder, name]),
            type=_TYPES[kind],
            size_bytes=int(size) if kind == "-" else 0,
            executable=kind == "-" and permission == "x",
            target="",
        )
        for kind, permission, size, name in _ENTRY.findall(printed.decode(errors="replace"))
    }
    is_cut = len(printed) > limits.LIVE_LISTING_BYTES
    return Reply(LiveFolderView([entries[name] for name in sorted(entries)], is_cut))


@ROUTES.add(
    "GET",
    "/jobs/{id}/live/file",
    "run",
    "Download a file of a running job",
    returns=bytes,
    produces=BYTES,
    command="path",
    errors=("conflict", "node_unreachable", "read_only", "too_large"),
)
async def get_live_file(call: Call[LiveFileQuery, None]) -> Reply:
    """Download the current contents of a small file in the working directory of a running job."""
    too_many = limits.LIVE_FILE_BYTES + 1
    data = await _run(call, _READ, "file", min(call.query.head or too_many, too_many))
    if len(data) == too_many:
        raise TooLarge(
            f"{call.query.path} has more than {limits.LIVE_FILE_BYTES} bytes (LIVE_FILE_BYTES)",
            remedy="Get it with `jobctl job download JOB PATH`.",
        )
    return Reply(data, headers={"Content-Disposition": "attachment"})


async def _run(call: Call[Any, None], script: str, noun: str, limit_bytes: int) -> bytes:
    path = call.query.path
    place = "checkpoint" if call.query.checkpoint else "working directory"
    script = _ENTER_CHECKPOINT * call.query.checkpoint + script
    missing = NotFound(f"the {place} of job {call.path('id')} has no {noun} {path!r}")
    if "\0" in path or ".." in names_of(path):
        raise missing
    command = Shell(("sh", "-c", script, "sh", f"./{path}", str(limit_bytes)), None)
    try:
        async with asyncio.timeout(limits.LIVE_READ_S), await shell_in_job(call, command) as shell:
            output = await collect_output(shell, limit_bytes)
    except TimeoutError:
        raise Unavailable(
            f"the job didn't send the {noun} within {limits.LIVE_READ_S} s (LIVE_READ_S)",
            remedy="Try again, or use `jobctl job exec`.",
        ) from None
    if output.code == _MISSING:
        raise missing
    if output.code:
        raise Conflict(
            f"the job can't read the {noun}: {output.complaint or f'exit code {output.code}'}",
            remedy="Check the permissions, and that the job can run sh, find, stat and head.",
        )
    return output.stdout
