"""The base class of the blocking and asyncio clients, with all API methods except `submit`."""

from __future__ import annotations

from typing import Self, TypeVar

from jobd.client.access import AuditRecords, IdentityProviders
from jobd.client.actor_lookup import ActorVerbs
from jobd.client.apps import Apps
from jobd.client.broadcasts import Broadcasts
from jobd.client.datasets import Datasets
from jobd.client.groups import Groups
from jobd.client.hooks import Hooks, Triggers
from jobd.client.job_files import FileVerbs
from jobd.client.jobs import JobVerbs
from jobd.client.modules import StoredModules
from jobd.client.nodes import EventVerbs, NodeVerbs
from jobd.client.pipelines import Pipelines, Runs
from jobd.client.pools import Pools
from jobd.client.runner import Runner
from jobd.client.schedules import Schedules
from jobd.client.sections import KeyValues, Members, Secrets, Tokens
from jobd.client.streams import Streams
from jobd.client.workspaces import Workspaces

C = TypeVar("C")


class Api(JobVerbs[C], FileVerbs[C], EventVerbs[C], NodeVerbs[C], ActorVerbs[C]):
    """The methods and sections of a client. C is `Blocking` or `Awaited`."""

    kv: KeyValues[C] = KeyValues()
    datasets: Datasets[C] = Datasets()
    workspaces: Workspaces[C] = Workspaces()
    secrets: Secrets[C] = Secrets()
    broadcasts: Broadcasts[C] = Broadcasts()
    pipelines: Pipelines[C] = Pipelines()
    pools: Pools[C] = Pools()
    runs: Runs[C] = Runs()
    groups: Groups[C] = Groups()
    hooks: Hooks[C] = Hooks()
    triggers: Triggers[C] = Triggers()
    tokens: Tokens[C] = Tokens()
    members: Members[C] = Members()
    schedules: Schedules[C] = Schedules()
    streams: Streams[C] = Streams()
    apps: Apps[C] = Apps()
    modules: StoredModules[C] = StoredModules()
    sso: IdentityProviders[C] = IdentityProviders()
    audit: AuditRecords[C] = AuditRecords()

    _runner: Runner

    @property
    def _client(self) -> Self:
        return self

    @property
    def address(self) -> str:
        """The node that is in use."""
        return self._runner.nodes.current

    @property
    def token(self) -> str:
        """The credential."""
        return self._runner.nodes.token
