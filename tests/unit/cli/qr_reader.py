"""Read a QR code from a terminal's text, with a library other than the one that wrote it."""

from __future__ import annotations

import subprocess
import sys

SCALE = 4
LIT = ("█▀", "█▄")  # the glyphs that cover the upper and the lower half of their cell
# In one process with DuckDB, the library prints pages of warnings about leaks at exit.
READ = """
import sys, zxingcpp
pixels = memoryview(sys.stdin.buffer.read()).cast("B", list(map(int, sys.argv[1:])))
[code] = zxingcpp.read_barcodes(pixels, try_invert=False)
sys.stdout.write(code.text)
"""


def read_qr_code(text: str) -> str:
    """Return the content of the code, as it looks with light glyphs on a dark background."""
    lines = [line for line in text.splitlines() if line.startswith("█")]
    rows = [
        bytes(255 * (glyph in lit) for glyph in line for _ in range(SCALE))
        for line in lines
        for lit in LIT
    ]
    command = [sys.executable, "-c", READ, str(len(rows) * SCALE), str(len(rows[0]))]
    return subprocess.check_output(command, input=b"".join(row * SCALE for row in rows)).decode()
