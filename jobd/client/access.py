"""The methods of `client.audit` and `client.sso`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypeVar

from jobd.api.views.audit_views import AuditPageView, AuditView, VerdictView
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow, Items, all_items, pages
from jobd.client.json_value import json_of
from jobd.client.operation import Operation
from jobd.client.verb import Section, listing, verb

C = TypeVar("C")


class AuditRecords(Section[C]):
    """The audit trail records every change and every denied request."""

    @listing
    def list(self, /, *, limit: int | None = None, **filters: Any) -> Items[AuditView]:
        """Yield the records of one node, newest first. Each node has its own trail.

        The `filters` are actor, operation, decision, since, and the id of another `node`.
        """
        return pages(Ops.list_audit(**filters), AuditPageView, limit=limit)

    @verb
    def verify(self, head: str | None = None) -> Operation[VerdictView]:
        """Check that the connected node's trail is intact. Pass the `head` of an earlier check."""
        return Ops.verify_audit(head=head).into(VerdictView)


class IdentityProviders(Section[C]):
    """The providers of single sign-on. Each is a dict with `name`, `spec` and `warnings`."""

    @verb
    def put(self, name: str, spec: Mapping[str, Any]) -> Operation[dict[str, Any]]:
        """Create or replace a provider. Sign-ins that its rules no longer allow end."""
        asked: Operation[Any] = Ops.put_provider(name, body=json_of(spec))
        return asked

    @verb
    def list(self) -> Flow[list[dict[str, Any]]]:
        """Return the providers."""
        listed: Operation[Any] = Ops.list_providers()
        return all_items(listed)

    @verb
    def delete(self, name: str) -> Operation[None]:
        """Delete a provider, and end all of its sign-ins. Raises NotFound."""
        return Ops.delete_provider(name)
