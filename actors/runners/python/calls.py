"""Call a job's function with the job's input, and write the result as the job's output."""

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, Final

from actors.backends.reports.notice_lines import report
from actors.core.python import groups
from actors.core.python.durable import RECORDED_CALLS, repeat_warning, running
from actors.core.python.failures import DISCARDED_CHANGES
from actors.core.python.own_secrets import own_secrets
from actors.core.python.stop import stop
from actors.core.python.tags import TAG
from actors.core.python.variables import CONVERT, METHODS, SETUP, WORKER
from actors.runners.fork_server.failure import report_failure
from actors.runners.fork_server.note import with_note
from actors.runners.python.boundary import Boundary
from actors.runners.python.call_values import CallValues
from actors.runners.python.sent_files import SentFiles
from actors.runners.python.tracebacks import fail, masked_failure, reason_of
from actors.runners.python.unwinding import Unwinding

_NO_INPUT: Final = object()
_VARKEYWORDS: Final = 0x08  # inspect.CO_VARKEYWORDS


def write_output(path: str, text: bytes) -> None:
    """Replace whatever the function has written to its output file."""
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    with open(fd, "wb") as file:  # noqa: PTH123
        file.write(text)


def call_function(
    load: Callable[[], Any],
    secrets: Sequence[str],
    boundary: Boundary,
    files: SentFiles,
    deliver: Callable[[str, bytes], None] = write_output,
) -> int:
    """Run the job, and return its exit code. `secrets` are the variables that hold secrets."""
    began = time.monotonic()
    path = os.environ["JOBD_OUTPUT"]
    try:
        given = _read_input(values := CallValues())
        function = load()
        own_secrets[:] = _secret_values(secrets)
        if METHODS in os.environ:
            from actors.runners.python.serving import serve

            serve(function, os.environ.pop(METHODS), own_secrets)
        if CONVERT in os.environ:
            from actors.runners.python.converting import converting

            function = converting(function)
        if RECORDED_CALLS in os.environ:
            from actors.runners.python.durable import durably

            function = durably(function, own_secrets)
        with Unwinding(), boundary.loop:
            if type(given) is dict and groups.ITEMS in given:
                text = _call_each(function, given, boundary, values, began, own_secrets)
            else:
                text = values.text_of(
                    boundary.call(partial(_call, function, values.received(given)))
                )
        if user_actors := sys.modules.get("actors.user.process"):
            user_actors.deliver_calls()  # the job's token ends with this call
        values.sync()
        if running.attempt is not None and running.attempt.repeated:
            text = with_note(text, repeat_warning(running.attempt.repeated))
    except KeyboardInterrupt:
        raise
    except BaseException as error:
        if changes := files.check():
            report(changes)
        return 1 if stop.is_requested else fail(error, reason_of(error))
    if changes := files.check():
        if files.changed:
            to_discard = f"to discard them, add `ignore: [{DISCARDED_CHANGES}]`"
            report_failure(f"{changes.message}; {to_discard}", DISCARDED_CHANGES)
            return 1
        report(changes)  # no data is lost with a file that the call has removed
    deliver(path, text.encode())
    return 0


def _secret_values(names: Sequence[str]) -> list[str]:
    """Return the values of these variables, and the secret part of the job's API token."""
    return [os.environ[name] for name in names] + os.environ.get("JOBD_TOKEN", "").split("_")[2:]


def _read_input(values: CallValues) -> Any:
    if "JOBD_INPUT" not in os.environ:
        return _NO_INPUT
    with open(os.environ["JOBD_INPUT"], "rb", buffering=0) as file:  # noqa: PTH123
        text = file.readall()
    if TAG.encode() in text:
        values.expect_tags()
    if "JOBD_STREAM_TOKEN" in os.environ:  # a batch of records, one on each line
        return [json.loads(line) for line in text.splitlines()]
    return json.loads(text)


def _call(function: Callable[..., Any], given: Any) -> Any:
    """Pass an object's keys as named arguments, and any other input as the only argument."""
    if given is _NO_INPUT:
        return function()
    if type(given) is not dict or _takes_whole(function, given):
        return function(given)
    if _refuses_names(function, given):
        from actors.core.python.signatures import signature_of

        bound = signature_of(function).bind(**given)
        return function(*bound.args, **bound.kwargs)
    return function(**given)


def _refuses_names(function: Any, given: dict[str, Any]) -> bool:
    """Return whether one of a function's wrappers needs the input's values by position."""
    if not hasattr(function, "__wrapped__"):
        return False
    if hasattr(function, "dispatch") and hasattr(function, "registry"):  # functools.singledispatch
        return True
    code = getattr(function, "__code__", None)
    if code is None or code.co_flags & _VARKEYWORDS:
        return _refuses_names(function.__wrapped__, given)
    last = code.co_argcount + code.co_kwonlyargcount
    return not given.keys() <= set(code.co_varnames[code.co_posonlyargcount : last])


def _takes_whole(function: Any, given: dict[str, Any]) -> bool:
    """Return whether a function has one parameter, which is required but not named in the input."""
    while hasattr(function, "__wrapped__"):
        function = function.__wrapped__
    code = getattr(function, "__code__", None)
    if code is None or code.co_argcount != 1 or code.co_flags & _VARKEYWORDS:
        return False
    return code.co_varnames[0] not in given and not function.__defaults__


def _call_each(
    function: Callable[..., Any],
    group: dict[str, Any],
    boundary: Boundary,
    tags: CallValues,
    began: float,
    secrets: list[str],
) -> str:
    """Call a function for the items of a group, and return the output (`core/python/groups.py`)."""
    values: list[str] = []
    errors: dict[int, list[str]] = {}
    first = group.get(groups.FIRST, 0)  # a client of release 0.2.0 doesn't send it
    size, first_at, stop_at = 0, 0.0, began + group[groups.SECONDS]
    load_s = time.monotonic() - began
    shares_state = WORKER in os.environ or SETUP in os.environ
    for item in group[groups.ITEMS]:
        try:
            text = tags.text_of(boundary.call(partial(function, tags.received(item))))
        except BaseException as error:
            if group[groups.RAISES] or stop.is_requested or isinstance(error, KeyboardInterrupt):
                raise
            text, errors[len(values)] = "null", masked_failure(error, secrets)
            size += sum(map(len, errors[len(values)]))
            print(f"Item {first + len(values)} failed:", file=sys.stderr)  # noqa: T201
            print(errors[len(values)][-1], end="", file=sys.stderr)  # noqa: T201
        values.append(text)
        size += len(text) + 1
        now = time.monotonic()
        first_at = first_at or now
        if stop.is_requested or now >= stop_at or size + tags.result_bytes >= groups.RESULT_BYTES:
            break
        if boundary.is_spoiled and shares_state:
            break
    measured = [first_at - began, time.monotonic() - first_at, size + tags.result_bytes]
    rest = json.dumps({groups.ERRORS: errors, groups.MEASURED: measured, groups.LOAD: load_s})
    told = groups.summary(
        len(values), [first + i for i in errors], len(group[groups.ITEMS]) - len(values)
    )
    return f'{{"{groups.SUMMARY}":"{told}","{groups.VALUES}":[{",".join(values)}],{rest[1:]}'
