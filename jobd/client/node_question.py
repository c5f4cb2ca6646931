"""Ask a person at a terminal which node saved work belongs to, if the cluster can't tell."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import TypeVar

from actors.errors import NodeNeeded
from jobd.client.operation import Operation
from jobd.system.machine import NODE_HEADER

T = TypeVar("T")

_answers: dict[str, str] = {}  # by question, because a plan asks the same as its saving


def with_node_answered(call: Callable[[Operation[T]], T], saving: Operation[T]) -> T:
    """Perform an operation, and repeat it with your answer. Without one, raise NodeNeeded."""
    try:
        return call(saving)
    except NodeNeeded as question:
        answer = _answers.get(question.message) or _prompt(question)
        if not answer:
            raise
        _answers[question.message] = answer
    return call(saving.with_headers({NODE_HEADER: answer}))


def _prompt(question: NodeNeeded) -> str:
    if not all(stream is not None and stream.isatty() for stream in (sys.stdin, sys.stderr)):
        return ""
    sys.stderr.write(f"{question.message}.\n")
    while True:
        sys.stderr.write(f"Which node ({', '.join(question.nodes)}; Enter to cancel)? ")
        sys.stderr.flush()
        answer = sys.stdin.readline().strip()
        if not answer or answer in question.nodes:
            return answer
