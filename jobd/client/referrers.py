"""Find out which definitions still name an object that has been deleted."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from actors.core.text.amounts import first_few
from actors.errors import JobdError
from actors.model.notice import Notice
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow

if TYPE_CHECKING:
    from jobd.client.json_views import ReferrersJson


_NAMED: Final = 10


def still_needed(key: str) -> Flow[Notice | None]:
    """Return the warning for a deleted object such as `secret/api-key`."""
    try:
        found: ReferrersJson = yield Ops.list_referrers(to=key)
    except JobdError:
        return None
    if not (named := found["definitions"][:_NAMED]):
        return None
    listed = first_few(named, _NAMED, found["total"])
    remedy = "create it again, or change those definitions"
    return Notice("still_needed", f"{key} is still needed by {listed}", remedy)
