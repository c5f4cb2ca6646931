"""The keys that job types share if their jobs run as processes."""

from __future__ import annotations

from typing import Final

from actors.core.spec.kinds import BOOLEAN, SIZE, Field, choice, durations, integer, record, text
from actors.model.spec import Limits

_SIGNALS: Final = (
    "TERM",
    "INT",
    "HUP",
    "QUIT",
    "KILL",
    "USR1",
    "USR2",
    "ABRT",
    "ALRM",
    "CONT",
    "PIPE",
    "WINCH",
)
SHELL_LINE: Final = text(r"(?s:.*\S.*)", "a shell line", lines=True)
_LIMITS: Final = {
    "nofile": Field("nofile", integer(3, 2**20), "open files"),
    "fsize": Field("fsize_bytes", SIZE, "largest file that the job may write"),
    "nproc": Field("nproc", integer(1, 2**22), "maximum number of processes of the job's user"),
}
_ULIMITS: Final = {
    name: f"only a container job can set {name}, in `ulimits`" for name in ("memlock", "stack")
}
CHECKPOINT: Final = {
    "folder": Field(
        "folder",
        BOOLEAN,
        "whether every attempt and every resume continues in the same working directory",
        "false",
    ),
    **durations(
        "wait",
        "wait_ms",
        "how long the next attempt waits for the node that has the checkpoint",
        default="10m",
    ),
    **durations(
        "copy_every",
        "copy_every_ms",
        "how often the checkpoint of a running job is copied off its machine",
        least_ms=1000,
        default="15m in a pool",
    ),
}
USER: Final = r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,31}\$?"
PROCESS: Final[dict[str, Field]] = {
    "stdin": Field(
        "stdin",
        choice("null", "input"),
        "`input` passes the job's input as JSON on standard input",
        "null; for a stream, input",
    ),
    "output_format": Field(
        "output_format",
        choice("json", "text"),
        "`text` turns the content of `$JOBD_OUTPUT` into a string",
        "json",
    ),
    "interactive": Field(
        "interactive",
        BOOLEAN,
        "the command waits for `jobctl job exec JOB`, and uses that client's input and output",
        "false",
    ),
    "kill_signal": Field(
        "kill_signal",
        choice(*_SIGNALS, prefix="SIG"),
        "the signal that asks the job's processes to stop",
        "TERM",
    ),
    **durations(
        "kill_grace",
        "kill_grace_ms",
        "time between the kill signal and KILL",
        least_ms=0,
        default="10s, or 1m with `checkpoint`",
    ),
    "limits": Field(
        "limits",
        record(_LIMITS, Limits, elsewhere=_ULIMITS),
        "resource limits of the job's processes (setrlimit)",
    ),
}
