"""A running cluster is upgraded from the previous release only. Each refusal prints the same steps.

Clients load this module too, so it loads no records.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from actors.errors import Conflict

PREVIOUS: Final = "0.9.0"  # the release whose schema is `FLOOR`
PREVIOUS_COMMIT: Final = "7ab6a8a3"


def is_before_previous(version: str) -> bool:
    """Return whether a version is too old. The oldest nodes leave theirs out of their records."""
    return _numbers(version) < _numbers(PREVIOUS)


def _numbers(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)]


def steps(names: Sequence[str] = ()) -> str:
    """Return the way to a new release for nodes from before the previous release."""
    name = names[0] if len(names) == 1 else "NODE"
    return (
        f"upgrade each older node to {PREVIOUS} with `jobctl node upgrade {name} "
        f"jobd-{PREVIOUS}.zip` (`scripts/release` builds it after "
        f"`git checkout {PREVIOUS_COMMIT}`), and then to the new release; or stop all nodes, and "
        "upgrade each one on its machine"
    )


def refusal(names: Sequence[str] = ()) -> Conflict:
    """Return the error for an upgrade that would leave out the previous release on these nodes."""
    nodes = ", ".join(names) or "this node"
    return Conflict(
        f"a running cluster can't skip JobD {PREVIOUS}, and {nodes} "
        f"{'run' if len(names) > 1 else 'runs'} an earlier release",
        remedy=steps(names),
    )
