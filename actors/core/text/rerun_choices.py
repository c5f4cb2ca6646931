"""Word the question that a rerun raises if it would reuse steps after a `finally`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

MAY_BE_UNDONE: Final = "a step of `finally` has run, and may have undone what earlier steps did"


def rerun_choices(
    run_id: str, keeping_start: str, flags: Sequence[str] = ()
) -> list[tuple[str, str]]:
    """Return the purpose and the command of each choice."""
    anew = [flag for flag in flags if flag != "--resume"]
    return [
        ("To repeat every step", " ".join(["jobctl retry", run_id, "--from start", *anew])),
        (
            "To reuse the successful steps",
            " ".join(["jobctl retry", run_id, "--from", keeping_start, *flags]),
        ),
    ]
