"""Find the schema that a record needs: `FLOOR`, unless it uses something of this release."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from actors.model.added_keys import DEFAULTS_SCHEMA, missing_keys
from actors.model.cache import UNDATED_SCHEMA
from actors.model.deploy import Deploy
from actors.model.health import NEWEST_ARTIFACTS_SCHEMA, HealthRecord
from actors.model.invite import Invite
from actors.model.job import Job
from actors.model.job_files import CHANGES_SCHEMA
from actors.model.level import FLOOR
from actors.model.pipeline import Definition, PipelineSpec
from actors.model.provider import Provider
from actors.model.saved_place import PLACE_SCHEMA, SavedPlace
from actors.model.scopes import HOST_SCHEMA, schema_of_scopes
from actors.model.spec import JobSpec
from actors.model.token import RevokedToken
from actors.model.volume import VOLUME_SCHEMA, VolumeNodes
from actors.model.workspace import CONTAINER_SCHEMA


def schema_of_spec(spec: JobSpec) -> int:
    """Return the schema that a spec's keys need, whichever defaults it has."""
    if spec.confined:
        return HOST_SCHEMA
    if spec.workspace is not None and (spec.type == "container" or spec.placement.pool):
        return CONTAINER_SCHEMA
    if spec.cache is not None and not spec.cache.date:
        return UNDATED_SCHEMA
    return CHANGES_SCHEMA if spec.artifacts and spec.artifacts.changes else FLOOR


def schema_of_pipeline(spec: PipelineSpec) -> int:
    """Return the schema that a pipeline's keys need, so that any node can start its steps.

    A step is stored as it was written, and the node that starts it parses it. So a key counts as
    soon as it is named, even if its value is the default or a template.
    """
    if spec.confined:
        return HOST_SCHEMA
    caches = (step.job.get("cache") for step in spec.steps)
    if any(isinstance(each, dict) and "date" in each for each in caches):
        return UNDATED_SCHEMA
    written = (step.job.get("artifacts") for step in spec.steps)
    names_changes = any(isinstance(each, dict) and "changes" in each for each in written)
    return CHANGES_SCHEMA if names_changes else FLOOR


def _schema_of_deploy(deploy: Deploy) -> int:
    saver = deploy.saver
    return PLACE_SCHEMA if saver and (saver.is_answer or saver.signs) else FLOOR


def _schema_of_provider(provider: Provider) -> int:
    return schema_of_scopes([scope for rule in provider.rules for scope in rule.scopes], FLOOR)


# The records of all other types need `FLOOR`.
NEEDS: Final[dict[type, Callable[[Any], int]]] = {
    Definition: lambda head: max(head.schema, FLOOR),
    Deploy: _schema_of_deploy,
    Job: lambda job: PLACE_SCHEMA if job.work_node else FLOOR,
    Invite: lambda invite: schema_of_scopes(invite.scopes, FLOOR),
    Provider: _schema_of_provider,
    RevokedToken: lambda token: schema_of_scopes(token.scopes, FLOOR),
    SavedPlace: lambda _: PLACE_SCHEMA,
    VolumeNodes: lambda _: VOLUME_SCHEMA,
    HealthRecord: lambda health: NEWEST_ARTIFACTS_SCHEMA if health.artifacts_ms else FLOOR,
    JobSpec: lambda spec: DEFAULTS_SCHEMA if missing_keys(spec) else schema_of_spec(spec),
}
