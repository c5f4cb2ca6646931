"""Find the schema that a record needs: that of the newest field that the record uses."""

from __future__ import annotations

from collections.abc import Callable
from operator import attrgetter
from typing import Any, Final

from actors.model.added_keys import DEFAULTS_SCHEMA, missing_codes
from actors.model.app import APP_SCHEMA, VERSIONS_SCHEMA, App
from actors.model.broadcast import Broadcast
from actors.model.cache import CachedResult
from actors.model.call import CallRecord
from actors.model.certificate import LOCAL_SCHEMA, Authority, NodeCertificate
from actors.model.checkpoint import (
    CUSTODY_SCHEMA,
    FOLDERS_SCHEMA,
    MOVES_SCHEMA,
    PARTIAL_SCHEMA,
    Custody,
)
from actors.model.content import Content
from actors.model.dataset import Dataset
from actors.model.deploy import IMPORTS_SCHEMA, Deploy
from actors.model.file_set import TIMES_SCHEMA, FileSet, FileTimes
from actors.model.health import (
    DAYS_SCHEMA,
    HEALTH_SCHEMA,
    SEEN_SCHEMA,
    SEPARATE_SCHEMA,
    SKIPPED_SCHEMA,
    HealthRecord,
    SeenJobs,
)
from actors.model.hook import Delivery, HookRecord
from actors.model.invite import Invite
from actors.model.job import (
    IGNORED_JSON_SCHEMA,
    STARTED_OVER_SCHEMA,
    SUBMITTER_SCHEMA,
    Attempt,
    FreshStart,
    Job,
    Output,
    Permit,
    Task,
)
from actors.model.job_files import ArtifactRecord
from actors.model.keeping import (
    KEEPING_SCHEMA,
    NEW_FILES_SCHEMA,
    OUTPUTS_SCHEMA,
    PROMISES_SCHEMA,
    Deletion,
    Keep,
    Uptime,
)
from actors.model.leftovers import CACHES_SCHEMA, UNSAVED_SCHEMA
from actors.model.login import Login
from actors.model.module import Module
from actors.model.node import SETTINGS_SCHEMA, WINDOWS_DRIVE_SCHEMA, NodeRecord
from actors.model.notice import NOTICES_SCHEMA, StoredNotice
from actors.model.origin import ORIGIN_SCHEMA
from actors.model.pipeline import Definition, Pipeline
from actors.model.pool import PoolLease
from actors.model.provider import Provider
from actors.model.receipt import Receipt
from actors.model.registration import Registration
from actors.model.restore import RESTORE_SCHEMA, Restore
from actors.model.retention import RAISED_SCHEMA, RetentionPolicy
from actors.model.run import RUN_WARNINGS_SCHEMA, WAIT_SCHEMA, WARNINGS_SCHEMA, Run, Step
from actors.model.schedule import Schedule
from actors.model.session import FORMER_SCHEMA, Session
from actors.model.spec import JobSpec
from actors.model.spec_needs import schema_of_spec
from actors.model.token import REVOKED_SCHEMA, RevokedToken, Token
from actors.model.topic import Cursor, Grant, Group, Topic
from actors.model.trigger import EDIT_SCHEMA, INHERITED_DATE_SCHEMA, MANUAL_SCHEMA, TriggerRecord
from actors.model.unprocessed import UNPROCESSED_SCHEMA
from actors.model.used_image import USED_IMAGE_SCHEMA
from actors.model.usual_node import HOLDING_SCHEMA, SAVING_SCHEMA, USUAL_SCHEMA, UsualNode
from actors.model.worker_starts import WORKER_STARTS_SCHEMA, WorkerStarts
from actors.model.workspace import WORKSPACE_SCHEMA, Workspace

_SHARED_FIELDS_OF_7: Final = ("place_ms", "reservation", "displaced_by", "unsaved", "metrics")
_TASK_FIELDS_OF_7: Final = attrgetter(*_SHARED_FIELDS_OF_7)
_JOB_FIELDS_OF_8: Final = attrgetter(
    "stop_cause", "fresh_start", "callers", "cache_lookup", "caller"
)
_JOB_FIELDS_OF_7: Final = attrgetter(
    "is_awaited",
    "child_inputs",
    *_SHARED_FIELDS_OF_7,
    "front_ms",
    "is_held",
    "released_ms",
    "timeout_ms",
    "resumes",
    "commits",
    "undone_n",
)
_CAUSE: Final = attrgetter("cause")
_IMAGE: Final = attrgetter("image")
_LACKS_STATE: Final = attrgetter("lacks_state")


def _has_shared_fields_of_8(record: Job | Task) -> bool:
    return bool(record.last) and (record.left is not None or any(map(_CAUSE, record.last)))


def _has_codes(warnings: tuple[StoredNotice, ...]) -> bool:
    return not all(isinstance(warning, str) for warning in warnings)


def _has_notices(record: Job | Task) -> bool:
    if record.left is not None and _has_codes(record.left.warnings):
        return True
    return bool(record.last and record.last[-1].notices)


def _has_image(record: Job | Task) -> bool:
    return bool(record.last) and any(map(_IMAGE, record.last))


def _has_losses_of_9(record: Job | Task, start: FreshStart | None = None) -> bool:
    if start is not None and (start.is_after_pool or start.copy_age_ms or start.busy):
        return True
    return bool(record.last) and any(map(_LACKS_STATE, record.last))


def _has_caches(record: Job | Task) -> bool:
    return record.left is not None and bool(record.left.caches)


def _is_unsaved(record: Job | Task) -> bool:
    return record.left is not None and record.left.unsaved is not None


def _of_app(app: App) -> int:
    if app.earlier or app.origin or app.restores or app.last_number:
        return VERSIONS_SCHEMA
    return APP_SCHEMA


def _of_attempt(attempt: Attempt) -> int:
    if attempt.can_set_timeout:
        return 7
    if attempt.port:
        return 6
    if attempt.pool:
        return 5
    if attempt.gpus:
        return 3
    return 1


def _of_cached_result(result: CachedResult) -> int:
    if result.output and result.output.ignores_json:
        return IGNORED_JSON_SCHEMA
    if result.child_inputs or (result.artifacts and result.artifacts.has_result):
        return 7
    return 6


def _of_custody(custody: Custody) -> int:
    if custody.folders:
        return FOLDERS_SCHEMA
    if any(copy.busy for copy in custody.copies.kept):
        return PARTIAL_SCHEMA
    if custody == Custody(custody.owner, custody.inherited, custody.freed):
        return CUSTODY_SCHEMA
    return MOVES_SCHEMA


def _of_steps(head: Definition) -> int:
    if head.needs_schema_6:
        return 6
    if head.has_newer_steps:
        return 5
    if head.is_packed:
        return 2
    return 1


def _of_definition(head: Definition) -> int:
    schema = max(head.schema, _of_steps(head))
    if head.origin:
        return max(schema, ORIGIN_SCHEMA)
    return schema


def _of_delivery(delivery: Delivery) -> int:
    if delivery.claimed_until_ms or delivery.reached or delivery.is_unconfirmed:
        return HEALTH_SCHEMA
    return 1


def _of_deploy(deploy: Deploy) -> int:
    if deploy.saver:
        return SAVING_SCHEMA
    if deploy.ignored_warnings or any(not isinstance(each, str) for each in deploy.warnings):
        return NOTICES_SCHEMA
    if deploy.missing_imports or deploy.found_imports:
        return IMPORTS_SCHEMA
    return VERSIONS_SCHEMA


def _of_group(group: Group) -> int:
    if group.unprocessed:
        return UNPROCESSED_SCHEMA
    seats = [member.seat for member in group.members if member.seat]
    if any(seat.rejoin_ms for seat in seats):
        return 6
    if seats:
        return 5
    return 4


def _of_health(health: HealthRecord) -> int:
    if health.failed_days or (health.skipped and health.skipped.ends):
        return DAYS_SCHEMA
    if health.records or health.told_of_records:
        return UNPROCESSED_SCHEMA
    if health.skipped:
        return SKIPPED_SCHEMA
    if health.move or health.told_of_move:
        return USUAL_SCHEMA
    if health.separate or health.failed_events:
        return SEPARATE_SCHEMA
    return HEALTH_SCHEMA


def _of_hook(hook: HookRecord) -> int:
    if hook.earlier:
        return EDIT_SCHEMA
    if hook.failed_events:
        return SEPARATE_SCHEMA
    if hook.alert:
        return HEALTH_SCHEMA
    return 1


def _of_job(job: Job) -> int:
    if _has_caches(job):
        return CACHES_SCHEMA
    if job.stays_with:
        return HOLDING_SCHEMA
    if job.started_over:
        return STARTED_OVER_SCHEMA
    if job.submitter:
        return SUBMITTER_SCHEMA
    if job.workspace:
        return WORKSPACE_SCHEMA
    if _has_notices(job):
        return NOTICES_SCHEMA
    if job.move_warning:
        return USUAL_SCHEMA
    if _has_image(job):
        return USED_IMAGE_SCHEMA
    if _is_unsaved(job):
        return UNSAVED_SCHEMA
    if job.unused_gpu or job.date or _has_losses_of_9(job, job.fresh_start):
        return 9
    if any(_JOB_FIELDS_OF_8(job)) or _has_shared_fields_of_8(job):
        return 8
    if any(_JOB_FIELDS_OF_7(job)):
        return 7
    if job.parent or job.awaits:
        return 6
    return 1


def _of_deletion(deletion: Deletion) -> int:
    if deletion.is_for_new_files:
        return NEW_FILES_SCHEMA
    if deletion.kind == "output":
        return OUTPUTS_SCHEMA
    return PROMISES_SCHEMA if deletion.was_promised else KEEPING_SCHEMA


def _of_artifacts(record: ArtifactRecord) -> int:
    if record.is_output:
        return OUTPUTS_SCHEMA
    if record.is_costly:
        return KEEPING_SCHEMA
    if record.has_result:
        return 7
    return 5


def _of_node(node: NodeRecord) -> int:
    if node.profile and (node.profile.machine or node.profile.has_no_vote):
        return SAVING_SCHEMA
    if node.profile and node.profile.is_on_windows_drive:
        return WINDOWS_DRIVE_SCHEMA
    if node.settings:
        return SETTINGS_SCHEMA
    if node.profile and node.profile.devices:
        return 7
    if node.gpus_paused_until_ms or node.profile or node.kafka:
        return 5
    return 1


def _of_output(output: Output) -> int:
    return IGNORED_JSON_SCHEMA if output.ignores_json else 1


def _of_pipeline(pipeline: Pipeline) -> int:
    if pipeline.description:
        return 7
    if pipeline.source:
        return 3
    return 1


def _of_run(run: Run) -> int:
    if run.notices is not None or _has_codes(run.warnings):
        return NOTICES_SCHEMA
    if run.node:
        return USUAL_SCHEMA
    if run.warnings:
        return RUN_WARNINGS_SCHEMA
    if run.after:
        return WAIT_SCHEMA
    if run.stop_cause or run.timeout_ms:
        return 8
    if run.commits or run.date or run.resumes or run.latest:
        return 7
    if run.caller or run.datasets or run.no_cache:
        return 6
    if run.inputs_digest or run.outputs_digest:
        return 2
    return 1


def _of_schedule(schedule: Schedule) -> int:
    if any(backfill.input is not None for backfill in schedule.backfills):
        return 8
    return 1


def _of_session(session: Session) -> int:
    if session.former:
        return max(FORMER_SCHEMA, _of_node(session.former.record))
    return 1


def _of_step(step: Step) -> int:
    if step.warnings and _has_codes(step.warnings):
        return NOTICES_SCHEMA
    if step.wait:
        return WAIT_SCHEMA
    if step.warnings:
        return WARNINGS_SCHEMA
    if step.retries:
        return 8
    return 1


def _of_task(task: Task) -> int:
    if _has_caches(task):
        return CACHES_SCHEMA
    if _has_notices(task):
        return NOTICES_SCHEMA
    if _has_image(task):
        return USED_IMAGE_SCHEMA
    if _is_unsaved(task):
        return UNSAVED_SCHEMA
    if _has_losses_of_9(task):
        return 9
    if _has_shared_fields_of_8(task):
        return 8
    if any(_TASK_FIELDS_OF_7(task)):
        return 7
    return 1


def _of_usual_node(usual: UsualNode) -> int:
    if usual.holds_all or usual.fitted or usual.has_run or usual.was_cordoned or usual.children:
        return HOLDING_SCHEMA
    return SAVING_SCHEMA if usual.waits_for_worker or usual.doubt else USUAL_SCHEMA


def _of_token(token: Token) -> int:
    if token.identity and token.identity.needs_trust:
        return 7
    if token.only or token.identity:
        return 6
    return 1


def _of_trigger(trigger: TriggerRecord) -> int:
    if trigger.earlier:
        return EDIT_SCHEMA
    if trigger.is_newer:
        return MANUAL_SCHEMA
    if trigger.events and trigger.events.inherit_date:
        return INHERITED_DATE_SCHEMA
    if trigger.failed_events:
        return SEPARATE_SCHEMA
    if trigger.serve:
        return trigger.serve.schema
    if trigger.stream:
        return 4
    return 1


# The records of all other types need only the first schema.
NEEDS: Final[dict[type, Callable[[Any], int]]] = {
    App: _of_app,
    Attempt: _of_attempt,
    Authority: lambda authority: 7 if authority.recovery else 5,
    Broadcast: lambda _: 3,
    CachedResult: _of_cached_result,
    CallRecord: lambda call: 7 if call.options or call.outcome else 6,
    Content: lambda _: 2,
    Cursor: lambda cursor: 5 if cursor.metadata else 4,
    Custody: _of_custody,
    Dataset: lambda _: 6,
    Definition: _of_definition,
    Deletion: _of_deletion,
    Delivery: _of_delivery,
    Deploy: _of_deploy,
    FileSet: lambda _: 5,
    FileTimes: lambda _: TIMES_SCHEMA,
    Grant: lambda _: 4,
    Group: _of_group,
    HealthRecord: _of_health,
    HookRecord: _of_hook,
    Job: _of_job,
    ArtifactRecord: _of_artifacts,
    Invite: lambda invite: 6 if invite.only else 5,
    JobSpec: lambda spec: DEFAULTS_SCHEMA if missing_codes(spec) else schema_of_spec(spec),
    Keep: lambda _: KEEPING_SCHEMA,
    Login: lambda _: 3,
    Module: lambda module: 5 if module.set else 3,
    NodeRecord: _of_node,
    NodeCertificate: lambda record: LOCAL_SCHEMA if record.request.local else 5,
    Receipt: lambda _: 3,
    Registration: lambda _: 3,
    Permit: lambda permit: 6 if permit.per_ms else 1,
    Output: _of_output,
    Pipeline: _of_pipeline,
    PoolLease: lambda _: 5,
    Provider: lambda provider: provider.schema,
    Restore: lambda _: RESTORE_SCHEMA,
    RetentionPolicy: lambda policy: RAISED_SCHEMA if policy.raised else 6,
    RevokedToken: lambda _: REVOKED_SCHEMA,
    Run: _of_run,
    Schedule: _of_schedule,
    SeenJobs: lambda _: SEEN_SCHEMA,
    Session: _of_session,
    Step: _of_step,
    Task: _of_task,
    Token: _of_token,
    Topic: lambda _: 4,
    TriggerRecord: _of_trigger,
    Uptime: lambda _: KEEPING_SCHEMA,
    UsualNode: _of_usual_node,
    WorkerStarts: lambda _: WORKER_STARTS_SCHEMA,
    Workspace: lambda _: WORKSPACE_SCHEMA,
}
