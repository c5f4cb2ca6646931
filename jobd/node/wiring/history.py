"""`python -m jobd.node.wiring.history`: the history process, which owns a node's DuckDB file.

The node starts this process, and the kernel kills it when the node exits.
"""

from __future__ import annotations

import argparse
import asyncio
import errno
import logging
import os
import resource
import signal
import sys
from functools import partial
from pathlib import Path
from typing import Final

from actors import limits
from actors.backends.history.file import HistoryFile
from actors.backends.history.records import HistoryReading
from actors.backends.history.sql import HistorySql
from actors.backends.history.store import HistoryStore
from actors.backends.machine.ending import end_with
from actors.backends.machine.process_title import set_title
from actors.errors import ReadOnly
from actors.garbage import collect_daily, share_arenas
from actors.history.store import (
    MESSAGES,
    NODE,
    QUERIES,
    READER,
    SOCKET,
    WRITER,
    HistoryReader,
    HistoryWriter,
    Queries,
)
from actors.runtime import LoopHost
from actors.runtime.codec.vocabulary import Vocabulary
from actors.runtime.link.link import Link
from jobd.node.telemetry.logs import configure

_log: Final = logging.getLogger(__name__)
_STACK_BYTES: Final = 8 << 20


def main() -> None:
    """Serve the history until the node says to end."""
    parser = argparse.ArgumentParser(prog="jobd: history", description=__doc__)
    parser.add_argument("--run", type=Path, required=True)
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--node", type=int, required=True)
    parser.add_argument("--number", type=int, required=True)
    parser.add_argument("--keep-days", type=int, required=True)
    parser.add_argument("--no-parquet", action="store_true")
    parser.add_argument("--log-level", default="info")
    parser.add_argument("--log-format", default="pretty")
    options = parser.parse_args()
    _limit_stacks()
    share_arenas()
    end_with(options.node)
    set_title("jobd: history", "jobd: history")
    configure(options.log_level, options.log_format)
    os.umask(0o077)
    most = limits.HISTORY_PROCESS_MIB << 20
    resource.setrlimit(resource.RLIMIT_DATA, (most, most))
    status = 0
    try:
        asyncio.run(_serve(options))
    except ReadOnly as error:
        _log.warning("%s", error.message)
        status = errno.ENOSPC
    logging.shutdown()
    os._exit(status)  # else DuckDB may print what it calls leaks into the node's own log


def _limit_stacks() -> None:
    """Start again with the usual `ulimit -s` if it is larger.

    Each thread's stack has that size, and counts towards the limit on memory. The C library reads
    the size only when a program starts.
    """
    soft, hard = resource.getrlimit(resource.RLIMIT_STACK)
    if soft > _STACK_BYTES:  # without a limit it is negative, and threads get small stacks
        resource.setrlimit(resource.RLIMIT_STACK, (_STACK_BYTES, hard))
        os.execv(sys.executable, sys.orig_argv)  # noqa: S606 - this same program


def _end(reason: str) -> None:
    """Exit at once, even if a query ignores interrupts. The node starts another process."""
    _log.error("%s, so the history process is exiting", reason)
    os.kill(os.getpid(), signal.SIGKILL)


async def _serve(options: argparse.Namespace) -> None:
    ended = asyncio.Event()
    loop = asyncio.get_running_loop()
    loop.add_signal_handler(signal.SIGTERM, ended.set)
    collect_daily(loop)
    host = LoopHost(on_fatal=lambda reason, error: ended.set())
    file = HistoryFile(options.data / "history", partial(_end, "DuckDB has had a fatal error"))
    hung = partial(_end, "a query kept running after its timeout")
    store = HistoryStore(file, keep_days=options.keep_days, parquet=not options.no_parquet)
    host.spawn(lambda: HistoryWriter(store), WRITER)
    host.spawn(lambda: HistoryReader(HistoryReading(file)), READER)
    host.spawn(lambda: Queries(HistorySql(file, hung=hung)), QUERIES)
    directory = os.open(options.run, os.O_PATH | os.O_DIRECTORY)
    link = Link(
        host,
        f"ipc:///proc/self/fd/{directory}/{SOCKET}",
        node=NODE,
        incarnation=options.number,
        vocabulary=Vocabulary(MESSAGES),
        child=True,
    )
    await ended.wait()
    await host.shutdown()
    link.close()


if __name__ == "__main__":
    main()
