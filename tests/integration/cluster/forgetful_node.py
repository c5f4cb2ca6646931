"""A node that keeps few commands for a lagging node: `python -m … start …`."""

from actors import limits
from jobd.__main__ import main

RETAINED_BYTES = 4 << 20

if __name__ == "__main__":
    limits.RETAINED_BYTES = RETAINED_BYTES
    main()
