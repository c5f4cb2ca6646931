"""The jobs of the peers: the same `true`, as a process of its own, and a number to reckon."""

from __future__ import annotations

import subprocess


def do_nothing() -> None:
    """Return at once."""


def fib(n: int) -> int:
    """Reckon the n-th Fibonacci number the slow way."""
    return n if n < 2 else fib(n - 1) + fib(n - 2)


def work(value: int) -> int:
    """Run `true`."""
    subprocess.run(["/usr/bin/true"], check=True)
    return value + 1
