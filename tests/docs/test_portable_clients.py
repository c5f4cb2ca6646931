"""jobctl, the client library and the REPL use nothing that Windows or macOS lacks.

The check reads the source, so it also covers branches that no test runs. It follows every import
from the entry points. Code may use a Unix feature after it has looked at `sys.platform`, or after a
call to `require_linux`. `scripts/test windows` runs the clients under Wine.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
ENTRY_POINTS = ("jobd/cli", "jobd/client", "jobd/functions", "jobd/repl", "actors/user")

MODULES = {"curses", "fcntl", "grp", "pty", "pwd", "resource", "syslog", "termios", "tty"}
NAMES = {
    "os": """
        chown fchmod fchown fdatasync fork fwalk getegid geteuid getgid getgroups getloadavg getpgid
        getuid killpg lchown lockf memfd_create mkfifo nice pathconf pidfd_open pipe2 posix_fadvise
        posix_fallocate posix_spawn pread pwrite register_at_fork sched_getaffinity sendfile setsid
        statvfs sync sysconf tcgetpgrp uname wait4 copy_file_range O_CLOEXEC O_DIRECTORY O_NOFOLLOW
        O_NONBLOCK O_PATH O_TMPFILE WNOHANG
    """,
    "select": "epoll poll",
    "signal": """
        alarm pause pthread_kill pthread_sigmask setitimer SIGALRM SIGCHLD SIGCONT SIGHUP SIGKILL
        SIGPIPE SIGQUIT SIGSTOP SIGTSTP SIGUSR1 SIGUSR2 SIGWINCH
    """,
    "socket": "AF_UNIX MSG_DONTWAIT SO_PEERCRED SO_REUSEPORT TCP_KEEPIDLE TCP_USER_TIMEOUT",
    "time": "clock_gettime tzset",
}
UNIX_ONLY = MODULES | {f"{m}.{name}" for m, names in NAMES.items() for name in names.split()}


def portable_nodes(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the nodes below this node that can run on any platform."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.If | ast.IfExp):
            test = ast.unparse(child.test)
            if "sys.platform" in test or test == "TYPE_CHECKING":
                leaves = isinstance(child, ast.If) and isinstance(
                    child.body[-1], ast.Return | ast.Raise
                )
                if leaves:
                    return
                continue
        match child:
            case ast.Expr(ast.Call(ast.Name("require_linux"))):
                return
        yield child
        yield from portable_nodes(child)


def reachable_nodes(module: ast.Module) -> list[ast.AST]:
    """Return a module's portable nodes, without private functions that only guarded code calls."""
    functions = [each for each in module.body if isinstance(each, ast.FunctionDef)]
    private = {each.name: each for each in functions if each.name.startswith("_")}
    module.body = [each for each in module.body if each not in private.values()]
    nodes = list(portable_nodes(module))
    for node in nodes:
        if isinstance(node, ast.Name) and node.id in private:
            nodes += portable_nodes(private.pop(node.id))
    return nodes


def names_in(source: str) -> Iterator[tuple[int, str]]:
    """Yield the line and dotted name of each import, and of each attribute of a plain name."""
    for node in reachable_nodes(ast.parse(source)):
        if isinstance(node, ast.Import):
            yield from ((node.lineno, alias.name) for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield node.lineno, node.module or ""
            yield from ((node.lineno, f"{node.module}.{alias.name}") for alias in node.names)
        elif isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name):
            yield node.lineno, f"{node.value.id}.{node.attr}"


@cache
def files_of(module: str) -> list[Path]:
    """Return the files of this repository that run when a module is imported."""
    if not module.startswith(("actors", "jobd")):
        return []
    path = ROOT.joinpath(*module.split("."))
    own = filter(Path.is_file, (path / "__init__.py", path.with_suffix(".py")))
    return [*files_of(module.rpartition(".")[0]), *own]


@pytest.mark.slow
def test_the_clients_use_nothing_that_only_unix_has():
    imported_by = {file: "" for each in ENTRY_POINTS for file in (ROOT / each).rglob("*.py")}
    for on_a_node in ("job.py", "porter.py"):
        del imported_by[ROOT / "actors/user/host" / on_a_node]
    imported_by[ROOT / "jobd/__main__.py"] = ""
    queue, problems = list(imported_by), []
    for file in queue:
        relative = file.relative_to(ROOT)
        for line, name in names_in(file.read_text("utf-8")):
            place = f"{relative}:{line}"
            if name in UNIX_ONLY:
                problems.append(f"{place} uses {name}{imported_by[file]}")
            for found in [each for each in files_of(name) if each not in imported_by]:
                imported_by[found] = f", imported by {place}{imported_by[file]}"
                queue.append(found)
    assert ROOT / "jobd/discovery/this_machine.py" in imported_by
    assert not problems, "\n".join(problems)


@pytest.mark.parametrize(
    ("source", "found"),
    [
        ("import fcntl", {"fcntl"}),
        ("def _f(): os.fork()\ndef _g(): os.sync()\n_f()\nrequire_linux('g')\n_g()", {"os.fork"}),
        ("from signal import SIGHUP", {"signal.SIGHUP"}),
        ("def f():\n  return os.getuid()", {"os.getuid"}),
        ("if sys.platform != 'win32':\n  import pwd\nos.fork()", {"os.fork"}),
        ("def f():\n  if sys.platform == 'win32':\n    return\n  os.fork()", set()),
        ("def f():\n  os.sync()\n  require_linux('f')\n  os.fork()", {"os.sync"}),
    ],
)
def test_the_check_finds_what_no_guard_protects(source, found):
    assert {name for _, name in names_in(source)} & UNIX_ONLY == found
