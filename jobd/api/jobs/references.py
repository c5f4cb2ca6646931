"""The references of definitions: the warnings on saving, and the handler for /references."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from actors import limits
from actors.core.health.references import Reference, missing, references_of
from actors.core.records.names import missing_reference
from actors.core.store.view import View
from actors.core.trigger.health_subject import subject_of
from actors.model import keys
from actors.model.spec_warning import SpecWarning
from jobd.api.gateway.referrers import referrers_of
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ReadQuery
from jobd.api.views.health_views import Referrers

_COMPARED: Final = 10  # finding the closest name is slow

ROUTES: Final = Routes()


class ReferenceQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`to` is a dataset, a module, a definition or a secret, such as `secret/api-key`."""

    to: str = ""


def reference_warnings(view: View, references: Iterable[Reference]) -> list[SpecWarning]:
    """Return a warning for each name that leads nowhere. Only admins may see similar secrets."""
    return [
        SpecWarning(
            each.path,
            missing_reference(
                view, each.kind, each.name, suggests=i < _COMPARED and each.kind != "secret"
            ),
        )
        for i, each in enumerate(missing(view, references))
    ]


def definition_warnings(view: View, key: str) -> list[SpecWarning]:
    """Return the warnings about the references and the placement of a stored definition."""
    return reference_warnings(view, references_of(view, key))


@ROUTES.add(
    "GET", "/references", "read", "List the definitions that name an object", returns=Referrers
)
async def list_referrers(call: Call[ReferenceQuery, None]) -> Reply:
    """List the definitions that name an object, whether or not that object exists.

    A filter on the `name` of a job's event names `job/NAME`, and the definition with that name.
    """
    view, wanted, found = call.gateway.view, call.query.to, dict[str, None]()
    for key in await referrers_of(view, wanted):
        pipeline = keys.pipeline(keys.last(key))  # its own schedule or trigger has its name
        found[pipeline if subject_of(view, key) == pipeline else key] = None
    found.pop(wanted, None)
    return Reply(Referrers(list(found)[: limits.LIST_ITEMS], len(found)))
