"""Give up on an absent node early enough for a view to handle the error."""

from __future__ import annotations

import time
from contextlib import AbstractContextManager
from typing import Final

_WAIT_S: Final = 15.0  # the last try may take 10 s more, and gunicorn kills a worker after 30 s


def briefly() -> AbstractContextManager[None]:
    """Limit the retries of the requests in a block. A job's own client still outlasts an outage."""
    from jobd.client.retry import outlasting  # workers need no client

    return outlasting(deadline_s=time.monotonic() + _WAIT_S)
