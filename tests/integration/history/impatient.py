"""A node whose store lets ended jobs and runs go after a second: `python -m … start …`."""

from __future__ import annotations

from actors import limits
from jobd.__main__ import main

if __name__ == "__main__":
    limits.TERMINAL_KEEP_S = limits.FINISHED_KEEP_S = 1  # type: ignore[misc]
    main()
