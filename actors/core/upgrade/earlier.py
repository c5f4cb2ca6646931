"""The permanent readers of what only earlier releases have stored.

Old records are never rewritten. A revision is a fencing token and an ETag, and the history and
backups hold the same records. `actors/model/added_keys.py` reads the specs with earlier defaults.
"""

from __future__ import annotations

import re
from typing import Any, Final

from actors.model.end_cause import EndCause

# The wording of the releases up to 0.4.0, by reason. The first match counts.
_RELEASED: Final[dict[str, dict[EndCause, str]]] = {
    "evicted": {
        "hold": "it was put on hold",
        "shutdown": "its machine is shutting down",
        "gpu_lost": r"GPU \S+ is lost",
        "gpu_pause": r"GPU \S+ is yielding: paused until",
        "gpu_reclaimed": r"GPU \S+ is ",
        "preemption": "",
    },
    "drained": {"drain": ""},
    "node_lost": {
        "restore": "the cluster was restored from a backup",
        "isolation": "its node was cut off",
        "node_lost": r"^(node .* was lost|no node holds pool|$)",
        "vanished": "",
    },
    "spawn": {"no_checkpoint": "there is no checkpoint to resume"},
    "cancelled": {"next_run": "the next one starts"},
}


def released_cause(reason: str, detail: str) -> EndCause:
    """Derive the cause that an earlier release didn't store."""
    wordings = _RELEASED.get(reason, {}).items()
    return next((cause for cause, words in wordings if re.search(words, detail)), "")


def place_stored(mapping: dict[str, Any], written: dict[str, Any]) -> None:
    """Resolve a stored definition's relative `cwd` from `/`, as earlier releases did.

    New definitions can't have a relative `cwd`, and one that results from a template is rejected.
    """
    cwd = mapping.get("cwd")
    if cwd and cwd == written["cwd"] and not cwd.startswith("/"):
        mapping["cwd"] = f"/{cwd}"
