"""`jobctl top`: a live overview of the nodes and their jobs.

The node's events trigger each refresh. Without a terminal, the overview is printed once.
"""

from __future__ import annotations

import os
import shutil
import signal
import sys
import threading
import time
from collections import Counter, deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Final, NamedTuple, TypeVar

import click

from actors.limits import LIST_ITEMS
from jobd.cli.base.client import Client
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.display import coloured, is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.lists import list_lines
from jobd.cli.base.drawing.words import bold, dim
from jobd.cli.base.gpu_text import GPU_COLUMNS, GPU_LAYOUT, use_lines
from jobd.cli.base.job_text import beyond_state, cause_text, display_name, short_sentence
from jobd.cli.base.output import age, aligned, heard, item_lines, print_lines
from jobd.cli.base.screen_reads import JobTitles
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.shown import one_line
from jobd.cli.base.watch import Screen, changes
from jobd.cli.cluster.node_screen import NODES, node_state
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import (
        EventJson,
        GpuJson,
        JobJson,
        NodeJson,
        NodeStatusJson,
    )


WINDOW_S: Final = 60.0  # that rates are of
FAILURES: Final = 5
FRAME: Final = 11  # lines of the page that show no job
BAR: Final = 24
ID: Final = 26  # the width of this column in a pipe, even without a job
_QUEUED: Final = ("pending", "waiting", "scheduled")
_RATES: Final = ("submitted", "completed", "failed")
T = TypeVar("T")
_JOBS: Final[Layout[JobJson]] = Layout(
    cells={"ID": cells.short_id(), "STATUS": cause_text},
    drop=("ATTEMPT", "TASKS"),
    shorten=("RUNNING", "FAILED", "STATUS"),
    empty="No jobs are running.",
)


class _Page(NamedTuple):
    """What is shown, as the API gave it."""

    status: NodeStatusJson
    nodes: list[NodeJson]
    gpus: list[GpuJson]
    running: list[JobJson]
    task_states: dict[str, dict[str, int]]  # of the running fan-outs, by their ids
    failed: list[JobJson]
    seen_s: float
    in_pools: int = 0  # the jobs that wait in a pool


class _Rates:
    """Events a second over the last minute, or since there are any."""

    def __init__(self) -> None:
        self._began = time.monotonic()
        self._heard: deque[tuple[float, str]] = deque()

    def hear(self, event: EventJson) -> None:
        """Count an event; called by the thread that listens."""
        self._heard.append((time.monotonic(), event["type"].rpartition(":")[2]))

    def now(self) -> dict[str, float]:
        """Return the rate of each kind of event."""
        now = time.monotonic()
        while self._heard and self._heard[0][0] < now - WINDOW_S:
            self._heard.popleft()
        kinds = [kind for _, kind in tuple(self._heard)]
        over_s = max(1.0, min(WINDOW_S, now - self._began))
        return {kind: kinds.count(kind) / over_s for kind in _RATES}


@click.command()
@pass_session
def top(session: Session) -> None:
    """Show a live view of nodes, slots, the queue and jobs.

    Press `q` to quit.
    """
    client = session.client
    if not is_screen():
        page = _look(client, client.call(Ops.get_status()))
        print_lines(_draw(page, {}, len(page.running), display_name))
        return
    with _leaving_by_key(), Screen(stays=False) as screen:
        _live(client, screen)


def _live(client: Client, screen: Screen) -> None:
    rates, titles = _Rates(), JobTitles(client)
    page: _Page | None = None
    for status in changes(client, Ops.get_status(), heard=rates.hear):
        if page is None or status is not page.status:
            page = _look(client, status)
        elif page.gpus:  # no event announces a measurement
            page = page._replace(gpus=client.persist(Ops.list_gpus())["items"])
        nodes = len(page.nodes) + 2 if len(page.nodes) > 1 else 0
        used = FRAME + nodes + len(_gpus(page.gpus)) + len(page.failed)
        rows = shutil.get_terminal_size().lines - used
        screen.draw(_draw(page, rates.now(), max(rows, 1), titles.of))


def _look(client: Client, status: NodeStatusJson) -> _Page:
    running = client.persist(Ops.list_jobs(state="running", limit=50))["items"]
    in_pools = 0
    if any(job.get("pool_wait") for job in running):  # those jobs are newer than the started ones
        handed = client.persist(Ops.list_jobs(state="running", limit=LIST_ITEMS))["items"]
        running = [job for job in handed if not job["pool_wait"]]
        in_pools = len(handed) - len(running)
    failed = client.persist(Ops.list_jobs(state="failed", limit=FAILURES))["items"]
    task_states = {
        job["id"]: client.persist(Ops.get_job(job["id"]))["task_states"]
        for job in running
        if job["tasks"] > 1
    }
    nodes = client.persist(Ops.list_nodes())["items"]
    gpus = client.persist(Ops.list_gpus())["items"]
    return _Page(status, nodes, gpus, running, task_states, failed, time.monotonic(), in_pools)


def _draw(
    page: _Page, rates: dict[str, float], rows: int, title: Callable[[JobJson], str]
) -> list[str]:
    up = [node for node in page.nodes if node["state"] == "up"]
    slots = _slots(sum(node["slots_total"] for node in up), sum(node["slots_free"] for node in up))
    counts = Counter(page.status["jobs"]) + Counter(waiting=page.in_pools)
    queue = "   ".join(f"{counts[state]} {state}" for state in _QUEUED)
    lines = [_heading(page), "", f"slots   {slots}", f"queue   {queue}"]
    if rates:
        lines.append("rate    " + "   ".join(f"{rates[kind]:.1f}/s {kind}" for kind in rates))
    if len(page.nodes) > 1:
        lines += ["", *_nodes(page.nodes)]
    lines += [*_gpus(page.gpus), "", *_running(page.running[:rows], page.task_states, title)]
    if len(page.running) > rows:
        lines.append(dim(f"and {len(page.running) - rows} more"))
    if page.failed:
        lines += ["", *_failed(page.failed, title)]
    if rates:
        lines += ["", dim("q leaves")]
    return lines


def _heading(page: _Page) -> str:
    status = page.status
    up_s = status["uptime_s"] + time.monotonic() - page.seen_s
    parts = [bold(status["name"]), f"JobD {status['version']}", f"up {_span(up_s)}"]
    if status.get("read_only"):
        parts.append(coloured(f"read-only: {status['read_only']}", "red"))
    if status.get("isolated_ms"):
        parts.append(coloured("cut off from the others", "red"))
    return "  ".join(parts)


def _slots(total: int, free: int) -> str:
    """A bar of slots, with how many are in use."""
    busy = max(0, total - free)
    full = round(BAR * busy / max(total, 1))
    return f"{coloured('━' * full, 'cyan')}{dim('━' * (BAR - full))}  {busy} of {total} in use"


def _nodes(nodes: list[NodeJson]) -> list[str]:
    columns: list[Column[NodeJson]] = [
        ("NODE", cells.text("name")),
        ("STATE", node_state),
        ("ROLE", cells.text("role")),
        ("SLOTS", lambda node: _slots(node["slots_total"], node["slots_free"])),
        ("HEARD", lambda node: heard(node["heard_ms"])),
    ]
    return _table(columns, nodes, Layout(cells=NODES.cells, drop=("ROLE", "HEARD", "SLOTS")))


def _gpus(gpus: list[GpuJson]) -> list[str]:
    if not gpus:
        return []
    return ["", *item_lines("table", GPU_COLUMNS, gpus, GPU_LAYOUT), *use_lines(gpus)]


def _running(
    jobs: list[JobJson], task_states: dict[str, dict[str, int]], title: Callable[[JobJson], str]
) -> list[str]:
    columns: list[Column[JobJson]] = [
        ("RUNNING", lambda job: coloured(title(job), "cyan")),
        ("FOR", lambda job: age(job["started_at"])),
        ("ATTEMPT", cells.text("attempt")),  # a fan-out's tasks have each their own
        ("TASKS", lambda job: _finished_tasks(job, task_states.get(job["id"], {}))),
        ("ID", cells.text("id")),
        ("STATUS", beyond_state),
    ]
    return _table(columns, jobs, _JOBS)


def _finished_tasks(job: JobJson, states: dict[str, int]) -> str:
    over = sum(count for state, count in states.items() if state not in ("running", *_QUEUED))
    return f"{over} of {job['tasks']}" if job["tasks"] > 1 else ""


def _failed(jobs: list[JobJson], title: Callable[[JobJson], str]) -> list[str]:
    columns: list[Column[JobJson]] = [
        ("FAILED", lambda job: coloured(title(job), "red")),
        ("AGO", lambda job: age(job["finished_at"])),
        ("ID", cells.text("id")),
        ("STATUS", short_sentence),
    ]
    return _table(columns, jobs, _JOBS)


def _table(columns: list[Column[T]], items: list[T], layout: Layout[T]) -> list[str]:
    """Unlike other tables, these leave an empty cell blank in a pipe."""
    if is_screen():
        return list_lines(layout, items, columns)
    titles = [title.ljust(ID) if title == "ID" else title for title, _ in columns]
    return aligned(
        [titles, *([one_line(cell(item) or "") for _, cell in columns] for item in items)]
    )


def _span(seconds: float) -> str:
    minutes, hours = int(seconds) // 60, int(seconds) // 3600
    if hours >= 48:
        return f"{hours // 24}d"
    return f"{hours}h {minutes % 60}m" if hours else f"{minutes}m {int(seconds) % 60}s"


@contextmanager
def _leaving_by_key() -> Iterator[None]:
    """Have `q` leave as Ctrl-C does; neither is a failure here."""
    with suppress(KeyboardInterrupt), _unbuffered_keys() as read_key:

        def read() -> None:
            while key := read_key():
                if key in b"qQ\x03":  # Windows hands Ctrl-C to the reader of keys
                    _interrupt()

        if sys.stdin.isatty():
            threading.Thread(target=read, daemon=True).start()
        yield


def _interrupt() -> None:
    if sys.platform == "win32":  # where `os.kill` would end the process at once
        signal.raise_signal(signal.SIGINT)
    else:
        os.kill(os.getpid(), signal.SIGINT)


@contextmanager
def _unbuffered_keys() -> Iterator[Callable[[], bytes]]:
    """Provide a function that returns each key as it is pressed, without waiting for Enter."""
    if sys.platform == "win32":
        import msvcrt

        yield msvcrt.getch
        return
    import termios
    import tty

    before = termios.tcgetattr(sys.stdin) if sys.stdin.isatty() else None
    if before is not None:
        tty.setcbreak(sys.stdin)
    try:
        yield lambda: os.read(sys.stdin.fileno(), 1)
    finally:
        if before is not None:
            termios.tcsetattr(sys.stdin, termios.TCSADRAIN, before)
