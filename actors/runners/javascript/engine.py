"""The port to a JavaScript engine: a context in which one job's code runs.

Only strings and numbers pass between Python and JavaScript, and a job can't reach any Python
function. The host's JavaScript leaves messages in an outbox, and provides functions for Python to
call.

Reading the outbox runs no JavaScript, so Python can do it even while the job's code is interrupted.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import NamedTuple, Protocol


class ScriptError(Exception):
    """What a script threw. `name` is the error's class, empty for a value that is not an error."""

    def __init__(self, name: str, message: str, stack: str = "") -> None:
        super().__init__(f"{name}: {message}" if name else message)
        self.name = name
        self.message = message
        self.stack = stack  # lines `    at function (module:line:column)`


class Module(NamedTuple):
    """A module under its own name, by which stack traces show it."""

    name: str  # one that ends in `.json` is JSON, any other JavaScript
    source: str


class Function(Protocol):
    """A function of the host's own code."""

    def __call__(self, *texts: str) -> None:
        """Call it. Raises ScriptError when it throws."""


# Returns what a specifier means in the module of that name: load(base, specifier). Raises
# ScriptError when there is no such module.
Load = Callable[[str, str], Module]

# A function that the host's code can call without waiting. It must not raise. A worker has to
# install each one before it is confined.
Calculation = Callable[[float, float], float]

# A value for the host's code. A mapping of names to the sources of functions becomes a shelf, from
# which a function is loaded only on demand: `shelf.look_up(shelf.key)` sets `shelf.found` to the
# function called `shelf.name`, if there is one. If that fails, it returns 0 and sets the error.
Given = str | Calculation | Mapping[str, str]


class Context(Protocol):
    """A global object with all that belongs to it. Used by one thread."""

    def evaluate(self, source: str, name: str) -> None:
        """Run a classic script. Raises ScriptError."""

    def begin(self, code: Module, then: Function) -> None:
        """Run a module, or a classic script if it neither imports nor exports; both may await.

        `then` gets a promise of its end and, for a module, its exports. Raises ScriptError.
        """

    def install(self, source: str, name: str, *values: Given) -> list[Function]:
        """Run the host's own code, a function of the outbox and values that returns functions.

        The outbox is an array of texts without a prototype, so no script can listen at it.
        """

    def run_jobs(self, most: int) -> bool:
        """Run up to `most` callbacks of promises, and return whether more may be pending.

        Raises ScriptError for an interruption, which a script can't catch.
        """

    def take_outbox(self) -> list[str]:
        """Return the texts of the outbox, and empty it. One that no memory is left for is empty.

        This runs no script, so it may be called while one is interrupted.
        """

    def report_rejections(self, report: Function) -> bool:
        """Report each promise that was rejected without a handler, or has got one only since then.

        `report` gets the promise, its reason, and whether it has a handler. Return whether there
        was any such promise. Raises ScriptError if `report` throws.
        """

    def close(self) -> None:
        """Free everything."""
