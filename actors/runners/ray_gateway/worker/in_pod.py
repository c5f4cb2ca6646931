"""In a Pod's init container: prepare the job's environment, and write the script that enters it."""

from __future__ import annotations

import asyncio
import json
import os
import sys
from contextlib import ExitStack, suppress
from pathlib import Path
from shlex import join, quote

from actors.core.python.variables import ARGUMENT_FILES, ARGUMENTS
from actors.folders.state_archive import WORK
from actors.runners.ray_gateway import ROOT
from actors.runners.ray_gateway.worker.preparation import CannotStart, Preparation


async def _run(argv: list[str], variables: dict[str, str]) -> tuple[int | None, bytes]:
    pipe, both = asyncio.subprocess.PIPE, asyncio.subprocess.STDOUT
    process = await asyncio.create_subprocess_exec(*argv, env=variables, stdout=pipe, stderr=both)
    output = b""
    while process.stdout and (data := await process.stdout.read(4096)):
        os.write(2, data)
        output = output[-4096:] + data
    return await process.wait(), output


async def _prepare(home: Path) -> None:
    variables, notes = dict(os.environ), bytearray()
    with suppress(FileNotFoundError):  # the job's files must not include a call's arguments
        moved = (home.parent / WORK / ARGUMENT_FILES).rename(home / ARGUMENT_FILES)
        variables[ARGUMENTS] = str(moved)

    async def say(line: bytes) -> None:
        notes.extend(line)

    program = json.loads((home / "program.json").read_bytes())
    argv = await Preparation(program, variables, home, Path.cwd(), ExitStack(), _run, say).command()
    changed = [name for name in variables if variables[name] != os.environ.get(name)]
    lines = [f"export {name}={quote(variables[name])}" for name in ("PATH", *changed)]
    lines += [f"printf %s {quote(notes.decode())}", f"set -- {join(argv)}"]
    (home / "start").write_text("\n".join(lines), "utf-8")


if __name__ == "__main__":
    try:
        asyncio.run(_prepare(ROOT.parent))
    except CannotStart as error:
        Path("/dev/termination-log").write_text(error.args[0], "utf-8")
        sys.exit(1)
