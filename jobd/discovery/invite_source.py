"""Read an invite from a command's argument, from a file or from standard input."""

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import BinaryIO

from actors import limits
from actors.core.security.invite_text import PREFIX, is_invite
from actors.core.text.decoding import decoded
from actors.errors import InvalidInput


def read_invite(argument: str) -> str:
    """Return the text of the invite that an argument is or names. Raises InvalidInput."""
    if is_invite(argument) and not _is_file(argument):
        return argument
    try:
        if argument == "-":
            content = _typed() if sys.stdin.isatty() else _start_of(sys.stdin.buffer)
        else:
            with Path(argument).open("rb") as file:
                content = _start_of(file)
    except (OSError, ValueError) as error:
        # The argument isn't shown: it may be the end of an invite, with its secret.
        why = getattr(error, "strerror", None) or "invalid name"
        raise InvalidInput(
            f"the invite is neither a text that begins with {PREFIX} nor a readable file ({why})",
            remedy="Give the whole invite, the name of a file that contains it, or `-` for stdin.",
        ) from None
    return decoded(content, "replace")  # the text around the invite may have any encoding


def may_block(argument: str) -> bool:
    """Return whether an argument names stdin, a pipe or a device, which may wait for a writer."""
    return argument == "-" or (os.access(argument, os.F_OK) and not _is_file(argument))


def _is_file(name: str) -> bool:
    try:
        return Path(name).is_file()
    except OSError:  # the name is too long
        return False


def _start_of(file: BinaryIO) -> bytes:
    return file.read(limits.INVITE_FILE_BYTES)


def _typed() -> bytes:
    sys.stderr.write("Paste the invite, then enter an empty line: ")
    sys.stderr.flush()
    return b"".join(iter(lambda: sys.stdin.buffer.readline().strip(), b""))
