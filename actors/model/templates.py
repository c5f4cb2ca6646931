"""Where a pipeline's steps have templates. `actors/core/dag/template.py` reads and fills them."""

from __future__ import annotations

import re
from typing import Final

CODE: Final = frozenset(("shell", "code", "modules"))  # keys of a job that are run as they are
HOLE: Final = re.compile(r"\$?\$\{([^}]*)(\}?)")  # its name, and its closing brace if it has one
