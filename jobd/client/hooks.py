"""The methods of `client.hooks` and `client.triggers`."""

from __future__ import annotations

from typing import TypeVar

from jobd.api.views.hook_views import (
    DeliveryPage,
    DeliveryView,
    HookDetail,
    HookPage,
    HookPut,
    HookView,
    Redelivered,
)
from jobd.api.views.trigger_views import TriggerDetail, TriggerPage, TriggerPut, TriggerView
from jobd.client.flow import Flow, Items, pages
from jobd.client.operation import Operation, Spec, condition, nothing, operation, read, reads_as
from jobd.client.sent_files import sent_document
from jobd.client.verb import Section, listing, verb

C = TypeVar("C")


class Hooks(Section[C]):
    """Hooks send a webhook, or start a job or a run, when something happens."""

    @verb
    def put(self, name: str, hook: Spec, *, if_match: int | None = None) -> Flow[HookPut]:
        """Store a hook from a mapping, YAML or a path. Raises InvalidSpec, PreconditionFailed."""
        body = yield from sent_document(hook)
        answer: HookPut = yield operation(
            "put_hook",
            reads_as(HookPut),
            params={"name": name},
            body=body,
            headers=condition(if_match),
            again="once",
        )
        return answer

    @verb
    def get(self, name: str) -> Operation[HookDetail]:
        """Return a hook. Raises NotFound."""
        return read("get_hook", reads_as(HookDetail), params={"name": name})

    @verb
    def delete(self, name: str, *, if_match: int | None = None) -> Operation[None]:
        """Delete a hook with its deliveries. Raises NotFound, PreconditionFailed."""
        params, headers = {"name": name}, condition(if_match)
        return operation("delete_hook", nothing, params=params, headers=headers, again="once")

    @listing
    def list(self) -> Items[HookView]:
        """Yield the hooks by name."""
        return pages("list_hooks", HookPage)

    @listing
    def deliveries(self, name: str) -> Items[DeliveryView]:
        """Yield the deliveries of a hook, sent or waiting. Raises NotFound."""
        return pages("list_deliveries", DeliveryPage, params={"name": name})

    @verb
    def redeliver(self, name: str, id_: str) -> Operation[Redelivered]:
        """Send a delivery again, under the same id. Raises NotFound, Conflict."""
        params = {"name": name, "delivery": id_}
        return operation("redeliver", reads_as(Redelivered), params=params, again="once")


class Triggers(Section[C]):
    """Triggers start a job or a run for each event or webhook."""

    @verb
    def put(self, name: str, trigger: Spec, *, if_match: int | None = None) -> Flow[TriggerPut]:
        """Store a trigger from a mapping, YAML text or a path. Raises InvalidSpec, Conflict."""
        body = yield from sent_document(trigger)
        answer: TriggerPut = yield operation(
            "put_trigger",
            reads_as(TriggerPut),
            params={"name": name},
            body=body,
            headers=condition(if_match),
            again="once",
        )
        return answer

    @verb
    def get(self, name: str) -> Operation[TriggerDetail]:
        """Return a trigger. Raises NotFound."""
        return read("get_trigger", reads_as(TriggerDetail), params={"name": name})

    @verb
    def delete(self, name: str, *, if_match: int | None = None) -> Operation[None]:
        """Delete a trigger along with its job template. Raises NotFound."""
        params, headers = {"name": name}, condition(if_match)
        return operation("delete_trigger", nothing, params=params, headers=headers, again="once")

    @listing
    def list(self) -> Items[TriggerView]:
        """Yield the triggers by name."""
        return pages("list_triggers", TriggerPage)
