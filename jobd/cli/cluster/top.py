"""`jobctl top`: a live overview of the nodes and their jobs.

The node's events trigger each refresh. Without a terminal, the overview is printed once.
"""

from __future__ import annotations

import io
import os
import signal
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import click

from jobd.cli.base.client import Client
from jobd.cli.base.gpu_text import GPU_COLUMNS, use_lines
from jobd.cli.base.job_text import beyond_state, display_name, short_sentence
from jobd.cli.base.output import age, heard, table_lines
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.shown import one_line
from jobd.cli.base.watch import changes
from jobd.cli.cluster.node import node_state
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from rich.console import Console, RenderableType
    from rich.table import Table
    from rich.text import Text


WINDOW_S: Final = 60.0  # that rates are of
FAILURES: Final = 5
FRAME: Final = 11  # lines of the page that show no job
BAR: Final = 24
ID: Final = 26  # characters of an id, of which none is left out
WIDE: Final = 160  # columns where no terminal sets a width: nothing is cut
_QUEUED: Final = ("pending", "waiting", "scheduled")
_RATES: Final = ("submitted", "completed", "failed")


class _Page(NamedTuple):
    """What is shown, as the API gave it."""

    status: dict[str, Any]
    nodes: list[dict[str, Any]]
    gpus: list[dict[str, Any]]
    running: list[dict[str, Any]]
    failed: list[dict[str, Any]]
    seen_s: float


class _Rates:
    """Events a second over the last minute, or since there are any."""

    def __init__(self) -> None:
        self._began = time.monotonic()
        self._heard: deque[tuple[float, str]] = deque()

    def hear(self, event: dict[str, Any]) -> None:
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
    from rich.console import Console

    client = session.client
    if not sys.stdout.isatty():
        page = _look(client, client.call(Ops.get_status()))
        Console(width=WIDE).print(_draw(page, {}, len(page.running)))
        return
    with _leaving_by_key():
        screen = io.TextIOWrapper(sys.stdout.buffer, "utf-8")  # what rich controls
        _live(client, Console(file=screen))
        screen.detach()


def _live(client: Client, console: Console) -> None:
    from rich.live import Live

    rates = _Rates()
    page: _Page | None = None
    with Live(console=console, screen=True, auto_refresh=False) as live:
        for status in changes(client, Ops.get_status(), heard=rates.hear):
            if page is None or status is not page.status:
                page = _look(client, status)
            elif page.gpus:  # no event announces a measurement
                page = page._replace(gpus=client.persist(Ops.list_gpus())["items"])
            nodes = len(page.nodes) + 2 if len(page.nodes) > 1 else 0
            rows = console.size.height - FRAME - nodes - len(_gpus(page.gpus)) - len(page.failed)
            live.update(_draw(page, rates.now(), max(rows, 1)), refresh=True)


def _look(client: Client, status: dict[str, Any]) -> _Page:
    running = client.persist(Ops.list_jobs(state="running", limit=50))["items"]
    failed = client.persist(Ops.list_jobs(state="failed", limit=FAILURES))["items"]
    for job in running:
        if job["tasks"] > 1:
            job["task_states"] = client.persist(Ops.get_job(job["id"])).get("task_states")
    nodes = client.persist(Ops.list_nodes())["items"]
    gpus = client.persist(Ops.list_gpus())["items"]
    return _Page(status, nodes, gpus, running, failed, time.monotonic())


def _draw(page: _Page, rates: dict[str, float], rows: int) -> RenderableType:
    from rich.console import Group
    from rich.text import Text

    status = page.status
    jobs, up_s = status["jobs"], status["uptime_s"] + time.monotonic() - page.seen_s
    head = Text.assemble(
        (one_line(status["name"]), "bold"), f"  JobD {status['version']}  up {_span(up_s)}",
        ("  read-only: " + status["read_only"] if status.get("read_only") else "", "bold red"),
        ("  cut off from the others" if status.get("isolated_ms") else "", "bold red"),
    )  # fmt: skip
    up = [node for node in page.nodes if node["state"] == "up"]
    slots = Text("slots   ") + _slots(
        sum(node["slots_total"] for node in up), sum(node["slots_free"] for node in up)
    )
    queue = "queue   " + "   ".join(f"{jobs.get(state, 0)} {state}" for state in _QUEUED)
    rate = "rate    " + "   ".join(f"{rates[kind]:.1f}/s {kind}" for kind in rates)
    hidden = len(page.running) - rows
    parts: list[RenderableType] = [head, "", slots, Text(queue)]
    if rates:
        parts.append(Text(rate))
    if len(page.nodes) > 1:
        parts += ["", _nodes(page.nodes)]
    parts += _gpus(page.gpus)
    parts += ["", _running(page.running[:rows])]
    if hidden > 0:
        parts.append(Text(f"and {hidden} more", "bright_black"))
    if page.failed:
        parts += ["", _failed(page.failed)]
    if rates:
        parts += ["", Text("q leaves", "bright_black")]
    return Group(*parts)


def _slots(total: int, free: int) -> Text:
    """A bar of slots, with how many are in use."""
    from rich.text import Text

    busy = max(0, total - free)
    full = round(BAR * busy / max(total, 1))
    return Text.assemble(
        ("━" * full, "cyan"), ("━" * (BAR - full), "bright_black"), f"  {busy} of {total} in use"
    )


def _nodes(nodes: list[dict[str, Any]]) -> Table:
    table = _table("NODE", "STATE", "ROLE", "SLOTS", "HEARD")
    for node in nodes:
        shown = node_state(node)
        style = {"up": "", "lost": "red"}.get(shown, "yellow")
        slots = _slots(node["slots_total"], node["slots_free"])
        since = heard(node["heard_ms"])
        table.add_row(one_line(node["name"]), shown, node["role"], slots, since, style=style)
    return table


def _gpus(gpus: list[dict[str, Any]]) -> list[Text]:
    from rich.text import Text

    if not gpus:
        return []
    head, *rows = table_lines(GPU_COLUMNS, gpus)
    lines = [Text(one_line(line)) for line in (*rows, *use_lines(gpus))]
    return [Text(), Text(head, "bold"), *lines]


def _running(jobs: list[dict[str, Any]]) -> Table:
    table = _table("RUNNING", "FOR", "ATTEMPT", "TASKS", "ID", "STATUS")
    for job in jobs:
        states = job.get("task_states") or {}
        over = sum(count for state, count in states.items() if state not in ("running", *_QUEUED))
        tasks = f"{over} of {job['tasks']}" if job["tasks"] > 1 else ""
        attempt = str(job["attempt"] or "")  # a fan-out's tasks have each their own
        name, since = one_line(display_name(job)), age(job["started_at"])
        status = one_line(beyond_state(job))
        table.add_row(name, since, attempt, tasks, job["id"], status, style="cyan")
    return table


def _failed(jobs: list[dict[str, Any]]) -> Table:
    table = _table("FAILED", "AGO", "ID", "STATUS")
    for job in jobs:
        name, since = one_line(display_name(job)), age(job["finished_at"])
        table.add_row(name, since, job["id"], one_line(short_sentence(job)), style="red")
    return table


def _table(*titles: str) -> Table:
    from rich.table import Table

    table = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0), header_style="bold")
    for title in titles:
        table.add_column(title, no_wrap=True, min_width=ID if title == "ID" else None)
    return table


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
