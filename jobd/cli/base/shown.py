"""Escape control characters in untrusted text, so that a terminal shows them and never obeys them.

Control characters in a name, reason or event could retitle a window, or hide or overwrite lines.
All text that jobctl prints passes through `Text`, which escapes them as JSON does: `\u001b`. Bytes,
such as a job's log, pass unchanged. Since anyone could forge an escape sequence, jobctl encodes its
own colours as lone surrogates, which never occur in a response.
"""

from __future__ import annotations

import io
from typing import Final, TextIO

_END: Final = "\ud800"
_CODES: Final = {"bold": 1, "dim": 2, "red": 31, "green": 32, "yellow": 33, "cyan": 36}
_MARKS: Final = {colour: chr(ord(_END) + code) for colour, code in _CODES.items()}
_SEQUENCES: Final = {ord(_END) + code: f"\x1b[{code}m" for code in (0, *_CODES.values())}
_UNMARKED: Final = dict.fromkeys(_SEQUENCES)
_CONTROLS: Final = (
    *range(0x20),
    *range(0x7F, 0xA0),
    0x2028,  # this separator of lines, and that of paragraphs, end a line for some programs
    0x2029,
    *range(0x202A, 0x202F),  # these, and the next, write a line in another order
    *range(0x2066, 0x206A),
)
_ONE_LINE: Final = {each: f"\\u{each:04x}" for each in _CONTROLS}
_SHOWN: Final = {k: v for k, v in _ONE_LINE.items() if chr(k) not in "\n\t"} | _SEQUENCES


class Text(io.TextIOWrapper):
    """A stream of text that controls no terminal."""

    def write(self, text: str) -> int:
        """Write text, with its control characters written out."""
        return super().write(shown(text))


def draw(stream: TextIO, text: str) -> None:
    """Write what may control the terminal; others' text in it has passed `shown`."""
    stream.flush()
    stream.buffer.write(text.encode(stream.encoding, "replace"))
    stream.buffer.flush()


def shown(text: str) -> str:
    """Return text as a terminal gets it: marks as colours, control characters written out."""
    return text if text.isascii() and text.isprintable() else text.translate(_SHOWN)


def one_line(text: str) -> str:
    """Return text with its control characters written out, its line ends too."""
    return text if text.isprintable() else text.translate(_ONE_LINE)


def marked(text: str, colour: str) -> str:
    """Return text in a colour or style: red, green, yellow, cyan, bold or dim."""
    return f"{_MARKS[colour]}{text}{_END}"


def beginning(text: str, characters: int) -> str:
    """Return the first characters of a text, in their colours."""
    kept = []
    for character in text:
        if ord(character) in _SEQUENCES:
            kept.append(character)
        elif characters > 0:
            kept.append(character)
            characters -= 1
    return "".join(kept)


def unmarked(text: str) -> str:
    """Return text without its colours, as wide as it will be."""
    return text.translate(_UNMARKED)
