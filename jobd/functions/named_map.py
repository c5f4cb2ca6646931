"""Run a deployed function for each item of an iterable, as a bounded window of calls by name.

Each item is a call of its own, so a narrow token chooses no more than it does with `submit`.
"""

from __future__ import annotations

import atexit
from collections.abc import Callable, Generator, Iterable, Sized
from contextlib import suppress
from itertools import islice
from typing import Any, Final

from actors.errors import AskTimeout, Conflict, JobdError, NotFound
from jobd.client.jobs import wait_for
from jobd.client.retry import REFUSALS, outlasting
from jobd.functions.call import Call
from jobd.functions.failure import JobFailed
from jobd.functions.progress import Progress

_WINDOW: Final = 32  # the other calls of a service wait behind these
_POLL_S: Final = 1.0


def map_calls(
    name: str,
    submit: Callable[[Any], Call[Any]],
    items: Iterable[Any],
    *,
    return_exceptions: bool,
    ordered: bool,
) -> Generator[Any, None, None]:
    """Yield the results, and cancel the calls that are left when the caller stops."""
    window: dict[int, Call[Any]] = {}
    unsent = enumerate(items)
    progress = Progress(name, len(items) if isinstance(items, Sized) else None)

    def cancel() -> None:
        with suppress(JobdError):  # without a node, don't hide the error that ended the map
            while window:  # those that wait first, or they would start
                with suppress(Conflict, NotFound):
                    window.popitem()[1].cancel()

    atexit.register(cancel)  # the caller may never close this generator
    try:
        while True:
            with outlasting(unless=REFUSALS):
                for index, item in islice(unsent, _WINDOW - len(window)):
                    window[index] = submit(item)
                if not window:
                    return
                progress.show(len(window))
                index = next(iter(window)) if ordered else _first_to_finish(window)
            try:
                result = window[index].result()
            except JobFailed as failed:
                result = failed.of_item(index)
                progress.failed += 1
            del window[index]
            progress.done += 1
            progress.erase()
            if isinstance(result, JobFailed) and not return_exceptions:
                raise result
            yield result
    finally:
        progress.erase()
        cancel()
        atexit.unregister(cancel)


def _first_to_finish(window: dict[int, Call[Any]]) -> int:
    earliest = next(iter(window.values()))
    while True:
        for index, call in window.items():
            if call.done():
                return index
        with suppress(AskTimeout):
            earliest._client.run(wait_for(earliest.id, "terminal", _POLL_S, repeats=True))
