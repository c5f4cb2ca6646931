"""The read-eval-print loop. It runs interactively on a terminal, or runs a program from a pipe.

1. `await` works at the top level, on the prompt's own event loop. Tasks that a line leaves on that
   loop continue whenever a later line awaits.
2. A JobD error is shown as its cause and remedy, and any other error as a traceback. In a piped
   program, an error ends the program with exit code 1.
3. Ctrl-C interrupts the current line and returns to the prompt. Ctrl-D exits.
"""

from __future__ import annotations

import ast
import asyncio
import atexit
import code
import inspect
import linecache
import os
import select
import sys
import types
from typing import Any, Final

from actors.errors import JobdError
from jobd import __version__
from jobd.cli.base.shown import shown
from jobd.client import AsyncClient, Client
from jobd.repl.namespace import display, namespace
from jobd.repl.sharing import share_named_actors
from jobd.system.user_folders import state_folder

_PROGRAM: Final = "<stdin>"
_END_OF_INPUT: Final = "Ctrl-Z and Enter" if sys.platform == "win32" else "Ctrl-D"
_PASTE_S: Final = 0.02  # within which the next line of pasted text arrives
_HISTORY_LINES: Final = 5_000


def run(address: str | None, token: str | None) -> int:
    """Run the prompt, or what comes through a pipe; return the exit code.

    Raises ActorUnavailable when no node answers, Unauthenticated when it refuses the token.
    """
    with Client(address, token=token) as client, asyncio.Runner() as runner:
        status = client.status()
        aclient = AsyncClient._beside(client)
        names = _as_main_module(namespace(client, aclient))
        share_named_actors(client)
        try:
            if not sys.stdin.isatty():
                return _run_program(names, runner)
            free = f"{status.slots_free} of {status.slots_total} slots free"
            banner = (
                f"JobD {__version__} at {client.address}: node {status.name}, {free}.\nType "
                f"help() for help, or press {_END_OF_INPUT} to exit."
            )
            _prepare_terminal(names)
            _Prompt(names, runner).interact(banner, exitmsg="")
            return 0
        finally:
            runner.run(aclient.close())


def _as_main_module(names: dict[str, Any]) -> dict[str, Any]:
    """Return the globals of a new `__main__`, where values and errors look for their classes."""
    main = sys.modules["__main__"] = types.ModuleType("__main__")
    vars(main).update(names)
    return vars(main)


def _keep(source: str, name: str) -> None:
    """Keep an input for tracebacks, and for sending its classes and functions to actors."""
    linecache.cache[name] = (len(source), None, [f"{line}\n" for line in source.split("\n")], name)


class _Prompt(code.InteractiveConsole):
    def __init__(self, names: dict[str, Any], runner: asyncio.Runner) -> None:
        super().__init__(names)
        self.compile.compiler.flags |= ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
        self._runner = runner
        self._inputs = 0
        self._blank_lines = 0  # of pasted text, which may be inside a block or after it

    def push(self, line: str, *more: Any, **named: Any) -> bool:
        """Take a line, and return whether more are needed. Only a typed blank line ends a block."""
        if self.buffer and not line.strip() and _has_more_input():
            self._blank_lines += 1
            return True
        blank_lines, self._blank_lines = self._blank_lines, 0
        if self.buffer and line[:1].isspace() and line.strip():
            self.buffer += [""] * blank_lines
        else:
            for _ in range(blank_lines):
                super().push("")
        return super().push(line, *more, **named)

    def runsource(self, source: str, filename: str = "", symbol: str = "single") -> bool:
        """Run an input if it is complete, and return whether it needs more lines."""
        name = f"<input-{self._inputs + 1}>"
        _keep(source, name)
        is_incomplete = super().runsource(source, name, symbol)
        self._inputs += not is_incomplete
        return is_incomplete

    def runcode(self, compiled: types.CodeType) -> None:
        """Run a line."""
        try:
            _execute(compiled, self.locals, self._runner)
        except SystemExit:
            raise
        except KeyboardInterrupt:
            self.write("\nKeyboardInterrupt\n")
        except JobdError as error:
            self.write(_explained(error))
        except BaseException:
            self.showtraceback()


def _run_program(names: dict[str, Any], runner: asyncio.Runner) -> int:
    try:
        source = sys.stdin.read()
        _keep(source, _PROGRAM)
        program = compile(source, _PROGRAM, "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
        _execute(program, names, runner)
        sys.stdout.flush()
    except JobdError as error:
        sys.stderr.write(_explained(error))
        return 1
    except Exception as error:
        if isinstance(error, BrokenPipeError) and _is_unread():
            os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())  # for what is left
            return 0
        traceback = error.__traceback__
        while traceback is not None and traceback.tb_frame.f_code.co_filename != _PROGRAM:
            traceback = traceback.tb_next  # the program's own frames, none of ours
        sys.excepthook(type(error), error.with_traceback(traceback), traceback)
        return 1
    return 0


def _has_more_input() -> bool:
    if sys.platform == "win32":
        import msvcrt

        return msvcrt.kbhit()
    return bool(select.select([sys.stdin], [], [], _PASTE_S)[0])


def _is_unread() -> bool:
    """Return whether the reader of stdout, such as `head`, has closed it."""
    if sys.platform == "win32":
        return False
    poll = select.poll()
    poll.register(sys.stdout, 0)  # an error is told all the same
    return bool(poll.poll(0))


def _execute(compiled: types.CodeType, names: dict[str, Any], runner: asyncio.Runner) -> None:
    value = types.FunctionType(compiled, names)()
    if inspect.iscoroutine(value):
        runner.run(value)


def _explained(error: JobdError) -> str:
    remedy = f"  {error.remedy}\n" if error.remedy else ""
    return shown(f"{type(error).__name__}: {error.message}\n{remedy}")


def _prepare_terminal(names: dict[str, Any]) -> None:
    """Show records readably; complete and remember lines where there is readline."""
    sys.displayhook = display
    try:
        import readline

        from jobd.repl.completer import DELIMITERS, Completer
    except ImportError:
        return
    readline.set_completer(Completer(names).complete)
    readline.set_completer_delims(DELIMITERS)
    is_libedit = "libedit" in (readline.__doc__ or "")  # as on macOS
    readline.parse_and_bind("bind ^I rl_complete" if is_libedit else "tab: complete")
    history = state_folder(os.environ) / "repl_history"
    try:
        history.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
        history.touch(mode=0o600)
        readline.read_history_file(history)
    except OSError:
        return
    readline.set_history_length(_HISTORY_LINES)
    atexit.register(readline.write_history_file, history)
