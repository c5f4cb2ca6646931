"""The methods of `client.hooks` and `client.triggers`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, TypeVar

from jobd.api.views.hook_views import (
    DeliveryPage,
    DeliveryView,
    HookDetail,
    HookPage,
    HookPut,
    HookTested,
    HookView,
    Redelivered,
)
from jobd.api.views.job_views import Source
from jobd.api.views.schedule_views import Fired
from jobd.api.views.trigger_views import (
    ServerPage,
    ServerView,
    TriggerDetail,
    TriggerPage,
    TriggerPut,
    TriggerView,
)
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow, Items, pages
from jobd.client.left_records import deleting
from jobd.client.operation import Operation, Spec
from jobd.client.sent_files import with_run_changes, with_spec
from jobd.client.verb import Section, listing, verb

C = TypeVar("C")


class Hooks(Section[C]):
    """Hooks send a webhook, or start a job or a run, when something happens."""

    @verb
    def put(self, name: str, hook: Spec, *, if_match: int | None = None) -> Flow[HookPut]:
        """Store a hook from a mapping, YAML or a path. Raises InvalidSpec, PreconditionFailed."""
        return with_spec(Ops.put_hook(name).only_if(if_match).into(HookPut), hook)

    @verb
    def get(self, name: str) -> Operation[HookDetail]:
        """Return a hook. Raises NotFound."""
        return Ops.get_hook(name).into(HookDetail)

    @verb
    def delete(self, name: str, *, if_match: int | None = None) -> Operation[None]:
        """Delete a hook with its deliveries. Raises NotFound, PreconditionFailed."""
        return Ops.delete_hook(name).only_if(if_match)

    @listing
    def list(self) -> Items[HookView]:
        """Yield the hooks by name."""
        return pages(Ops.list_hooks(), HookPage)

    @listing
    def deliveries(self, name: str) -> Items[DeliveryView]:
        """Yield the deliveries of a hook, sent or waiting. Raises NotFound."""
        return pages(Ops.list_deliveries(name), DeliveryPage)

    @verb
    def test(self, name: str) -> Operation[HookTested]:
        """Queue a test message. `deliveries` shows its result. Raises NotFound, Conflict."""
        return Ops.send_hook_test(name).into(HookTested)

    @verb
    def redeliver(self, name: str, id_: str) -> Operation[Redelivered]:
        """Send a delivery again, under the same id. Raises NotFound, Conflict."""
        return Ops.redeliver(name, id_).into(Redelivered)


class Triggers(Section[C]):
    """Triggers start a job or a run for each event or webhook, or when you ask."""

    @verb
    def put(self, name: str, trigger: Spec, *, if_match: int | None = None) -> Flow[TriggerPut]:
        """Store a trigger from a mapping, YAML text or a path. Raises InvalidSpec, Conflict."""
        return with_spec(Ops.put_trigger(name).only_if(if_match).into(TriggerPut), trigger)

    @verb
    def get(self, name: str) -> Operation[TriggerDetail]:
        """Return a trigger. Raises NotFound."""
        return Ops.get_trigger(name).into(TriggerDetail)

    @verb
    def delete(self, name: str, *, if_match: int | None = None) -> Flow[None]:
        """Delete a trigger along with its job template. Raises NotFound."""
        return deleting(Ops.delete_trigger, name, if_match)

    @verb
    def source(self, name: str) -> Operation[Source]:
        """Return a job's spec with its trigger as YAML, which `put` takes. Raises NotFound."""
        return Ops.get_trigger_source(name, with_trigger=True).into(Source)

    @verb
    def fire(
        self,
        name: str,
        given: Any = None,
        *,
        merge_input: bool = True,
        environment: Mapping[str, str] | None = None,
        args: Sequence[str] | None = None,
        tasks: int | None = None,
        files: Sequence[Any] = (),
    ) -> Flow[Fired]:
        """Run a saved job or a trigger's job now, with changes for this run. Raises NotFound."""
        fire = Ops.fire_trigger(name).into(Fired)
        changes = {"environment": environment, "args": args, "tasks": tasks}
        return with_run_changes(fire, files, input=given, merge_input=merge_input, **changes)

    @verb
    def pause(self, name: str) -> Operation[None]:
        """Stop a trigger from starting new jobs. Raises NotFound."""
        return Ops.pause_trigger(name)

    @verb
    def resume(self, name: str) -> Operation[None]:
        """Resume a trigger, with any paused partitions of its stream. Raises NotFound."""
        return Ops.resume_trigger(name)

    @verb
    def get_server(self, name: str) -> Operation[ServerView]:
        """Return a server's state, without starting it. Raises NotFound."""
        return Ops.get_server(name).into(ServerView)

    @listing
    def list_servers(self) -> Items[ServerView]:
        """Yield the servers by name."""
        return pages(Ops.list_servers(), ServerPage)

    @listing
    def list(self) -> Items[TriggerView]:
        """Yield the triggers by name."""
        return pages(Ops.list_triggers(), TriggerPage)
