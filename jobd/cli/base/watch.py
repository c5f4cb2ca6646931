"""`--watch`: refresh the output after every change, until Ctrl-C.

On a terminal, the table is redrawn on the alternate screen, and its last state is printed on exit.
In a pipe, each new or changed object is a line of JSON. The node's events trigger the refresh, so
an idle watch sends no requests. A narrow token can't read events, so its watch polls.
"""

from __future__ import annotations

import json
import shutil
import sys
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextvars import copy_context
from types import TracebackType
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click

from actors.errors import Forbidden, JobdError
from jobd.api.base.exchange import last_event_id
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.display import screen_width
from jobd.cli.base.drawing.fitting import shortened
from jobd.cli.base.output import note, print_lines, warning_line
from jobd.cli.base.shown import draw, shown
from jobd.client.endpoints import Ops
from jobd.client.lost_data import missing_history
from jobd.client.operation import Operation, as_it_is, json_body

if TYPE_CHECKING:
    from jobd.client.json_views import EventJson


T = TypeVar("T")
Body = TypeVar("Body", bound=Mapping[str, Any])
TICK_S: Final = 1.0  # ages grow while nothing happens
SETTLE_S: Final = 0.2  # what happens together is looked at once
_JOBS: Final = "jobd:job:*"
_PARTIAL: Final = warning_line(missing_history("job"))

watch_option = click.option(
    "-w", "--watch", "watching", is_flag=True, help="Keep the output up to date as things change."
)


class Screen:
    """A terminal's alternate screen, redrawn as a whole. With `stays`, it is printed on exit."""

    def __init__(self, *, stays: bool = True) -> None:
        self._stays = stays
        self._shown: list[str] = []
        self._size = (0, 0)

    def __enter__(self) -> Screen:
        draw(sys.stdout, "\x1b[?1049h\x1b[?25l")
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        draw(sys.stdout, "\x1b[?25h\x1b[?1049l")
        if self._stays:
            print_lines(self._shown)

    def draw(self, lines: list[str]) -> None:
        """Draw lines; what the terminal has no room for is counted instead."""
        self._shown = lines
        width, height = size = screen_width(), shutil.get_terminal_size().lines
        if len(lines) > height:
            below = len(lines) - height + 1
            lines = [*lines[: height - 1], f"… {below} more"]
        clear = "\x1b[2J" if size != self._size else ""
        self._size = size
        text = "\x1b[K\r\n".join(shown(shortened(line, width)) for line in lines)
        draw(sys.stdout, f"{clear}\x1b[H{text}\x1b[K\x1b[J")


def watch(
    client: Client,
    form: str,
    read: Operation[Body],
    *,
    lines: Callable[[Body], list[str]],
    subject: str | None = None,
    over: Callable[[Body], bool] = lambda body: False,
    types: str = _JOBS,
    polls: bool = False,
) -> None:
    """Show the result of a read, and again at each change, until it is `over`.

    `lines` makes the table; `subject` narrows the events to those about one thing. Set `polls`
    for measurements, which change without an event.
    """
    bodies = changes(client, read, subject=subject, types=types, polls=polls)
    if form in ("table", "wide") and sys.stdout.isatty():
        with Screen() as screen:
            for body in bodies:
                screen.draw([*([_PARTIAL] if body.get("partial") else []), *lines(body)])
                if over(body):
                    return
    told: dict[str, Any] = {}
    was_partial = False
    for body in bodies:
        if body.get("partial") and not was_partial:
            note(_PARTIAL)
        was_partial = bool(body.get("partial"))
        for item in body.get("items", [body]):
            key = item.get("id") or item.get("uuid", "")
            if told.get(key) != item:
                told[key] = item
                click.echo(json.dumps(item, ensure_ascii=False))
        if over(body):
            return


def once_per_change(read: Callable[[], T]) -> Callable[[Any], T]:
    """Repeat a further read only for a new body. A watch draws the same body every second."""
    last: tuple[Any, T] | None = None

    def read_for(body: Any) -> T:
        nonlocal last
        if last is None or last[0] is not body:
            last = body, read()
        return last[1]

    return read_for


def changes(
    client: Client,
    read: Operation[Body],
    *,
    subject: str | None = None,
    heard: Callable[[EventJson], None] = lambda event: None,
    types: str = _JOBS,
    polls: bool = False,
) -> Iterator[Body]:
    """Yield the result of a read: now, after each change, and the same object every TICK_S.

    `heard` is called with each event, in another thread. Raises ActorUnavailable when the nodes
    stay away.
    """
    answer = client.call(read.reading(as_it_is))
    after = last_event_id(answer.headers["X-JobD-Revision"])
    happened, failures = threading.Event(), list[JobdError]()

    def listen() -> None:
        events = Ops.stream_events(types=types, subject=subject)
        try:
            for name, _, data in client.stream(events, after, heartbeats=True):
                if name == "event":
                    heard(data)
                happened.set()
        except JobdError as failure:
            while isinstance(failure, Forbidden):
                happened.set()
                time.sleep(TICK_S)
            failures.append(failure)
            happened.set()

    threading.Thread(target=copy_context().run, args=(listen,), daemon=True).start()
    body: Body = json_body(answer)
    while True:
        yield body
        # No event announces the history's return.
        if happened.wait(TICK_S) or polls or body.get("partial"):
            time.sleep(SETTLE_S)
            happened.clear()
            if failures:
                raise failures[0]
            body = client.persist(read)
