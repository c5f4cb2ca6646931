"""Run the attempt of a warm class: construct the class, and work through its calls until a stop."""

from __future__ import annotations

import faulthandler
import math
import os
import signal
import sys
import threading
import time
from contextlib import suppress
from queue import Empty, SimpleQueue
from typing import Final, NoReturn

import msgspec

from actors.core.python.call_lines import CallProblem, Greeting, Methods
from actors.runners.fork_server.failure import report_failure
from actors.runners.python.callers import Listener, MethodCall
from actors.runners.python.instance import Instance
from actors.system.thread_stacks import stack_of

_LOOK_S: Final = 0.5
_LAST_WORDS_S: Final = 2.0


def serve(cls: object, settings: str, secrets: list[str]) -> NoReturn:
    """Serve a class at the attempt's port, which opens once `__init__` has returned."""
    if not isinstance(cls, type):
        raise TypeError("with `methods`, `function` must name a class")
    methods = msgspec.json.decode(settings, type=Methods)
    instance = Instance(cls, secrets)
    listener = Listener(int(os.environ["JOBD_PORT"]), Greeting(os.environ["JOBD_JOB_ID"], methods))
    workers = _Workers(instance, listener, methods.call_timeout_ms / 1000)
    signal.signal(signal.SIGTERM, workers.ask_to_stop)
    os.register_at_fork(after_in_child=_die_of_sigterm)
    for task in (listener.serve_forever, workers.watch, *[workers.work] * (methods.threads - 1)):
        threading.Thread(target=task, daemon=True).start()
    workers.work()  # SQLite and PyTorch tie state to the thread that ran `__init__`


def _die_of_sigterm() -> None:
    signal.signal(signal.SIGTERM, signal.SIG_DFL)


class _Workers:
    def __init__(self, instance: Instance, listener: Listener, timeout_s: float) -> None:
        self._instance = instance
        self._listener = listener
        self._timeout_s = timeout_s
        self._running: dict[int, tuple[MethodCall, float]] = {}  # with its deadline, by thread
        self._stops: SimpleQueue[bool] = SimpleQueue()  # unlike an event, safe in a signal handler

    def work(self) -> NoReturn:
        thread = threading.get_ident()
        while True:
            call = self._listener.waiting.get()
            if call.caller.begin(call.number):
                self._running[thread] = call, time.monotonic() + self._timeout_s
                outcome = self._instance.call(call.method, call.arguments)
                del self._running[thread]
                call.caller.respond(call.number, outcome)

    def ask_to_stop(self, *_: object) -> None:
        _die_of_sigterm()
        self._stops.put(True)

    def watch(self) -> None:
        """End the process after a stop, or when a call is late. Python can't stop a thread."""
        while not self._is_stopping():
            # This timer fires if a call keeps the GIL, and so keeps this thread from running.
            faulthandler.dump_traceback_later(self._timeout_s + 10, exit=True, file=2)
            for thread, (call, deadline) in self._running.copy().items():
                if time.monotonic() >= deadline:
                    self._time_out(thread, call)
        self._listener.dismiss_all()
        self._listener.drain(math.inf)  # the job supervisor enforces the grace period
        os.kill(os.getpid(), signal.SIGTERM)

    def _is_stopping(self) -> bool:
        with suppress(Empty):
            return self._stops.get(timeout=_LOOK_S)
        return False

    def _time_out(self, thread: int, call: MethodCall) -> NoReturn:
        detail = f"{call.method} took longer than its call_timeout of {self._timeout_s:g} s"
        try:
            self._listener.dismiss_all()
            problem = CallProblem.of(500, "job_failed", detail, reason="timeout")
            call.caller.respond(call.number, problem)
            sys.stderr.write(f"{detail}:\n{stack_of(thread)}")
            report_failure(detail)
            self._listener.drain(_LAST_WORDS_S)
        finally:
            os._exit(1)
