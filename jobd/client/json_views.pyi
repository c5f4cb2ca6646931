# Generated from the views and the routes of jobd/api by scripts/docs: change it there.
"""The JSON of each view, for type checkers. Import these names only under TYPE_CHECKING.

A field with a default is not required, because the view may omit it or an older node may lack it.
"""
# fmt: off
# ruff: noqa: E501

from typing import Any, Generic, Literal, NotRequired, TypedDict, TypeVar

from jobd.client.endpoints import Endpoint

_T = TypeVar("_T")

class ItemsJson(TypedDict, Generic[_T]):
    items: list[_T]

class PageJson(ItemsJson[_T]):
    next_cursor: str | None

class AcceptedJson(TypedDict):
    id: str
    idempotency_key: str
    defined: NotRequired[str]
    warnings: NotRequired[list[PlaceJson]]
    runs_on: NotRequired[RunsOnJson | None]

ActorJson = TypedDict("ActorJson", {
    "address": str,
    "parent": str | None,
    "class": str,
    "state": str,
    "mailbox": int,
    "handled": int,
    "rate": float,
    "handler_s": float,
    "restarts": int,
    "last_error": str | None,
    "node": NotRequired[str | None],
    "node_name": NotRequired[str | None],
    "report": NotRequired[SchedulerReportJson | SlotReportJson | RunReportJson | PartitionReportJson | ReplicaReportJson | GpusReportJson | None],
    "summary": NotRequired[str | None],
    "details": NotRequired[dict[str, list[str]]],
    "stuck": NotRequired[bool],
})

class ActorPageJson(PageJson[ActorJson]): ...

class AppJson(TypedDict):
    name: str
    version: int
    revision: int
    deployed_at: str
    principal: str
    checked: bool
    functions: list[str]
    warning: NotRequired[str | None]
    health: NotRequired[WorkHealthJson | None]
    versions: NotRequired[list[VersionJson]]
    deploy: NotRequired[DeployJson | None]
    runs_on: NotRequired[RunsOnJson | None]

class AppPageJson(PageJson[AppJson]): ...

class AppStatusJson(TypedDict):
    functions: list[FunctionStatusJson]
    calls: list[JobJson]
    classes: list[ServerJson]
    schedules: list[ScheduleJson]
    deployers: dict[str, str]

class AppliedFromJson(TypedDict):
    set: str
    file: str

class ArtifactJson(TypedDict):
    name: str
    task: int
    size_bytes: int
    digest: str

class ArtifactPageJson(PageJson[ArtifactJson]): ...

class AssignmentJson(TypedDict):
    generation: int
    partitions: list[ShareJson]
    giving_up: list[int]
    topic_id: str

class AttemptJson(TypedDict):
    task: int
    attempt: int
    outcome: Literal["cancelled", "failed", "lost", "preempted", "running", "succeeded", "superseded"]
    reason: str
    detail: str
    node: str
    started_at: str
    ended_at: str | None
    exit_code: int | None
    signal: int | None
    cpu_ms: int
    max_rss_bytes: int
    fence: int | None
    image: NotRequired[ImageJson | None]

class AttemptOutcomeJson(AttemptJson):
    last_line: NotRequired[str | None]
    unread: NotRequired[str]

class AttemptPageJson(PageJson[AttemptJson]): ...

class AttentionItemJson(TypedDict):
    kind: str
    id: str
    name: str
    level: str
    problem: str
    detail: str
    since: str | None
    work: str | None
    failures: int

class AttentionListJson(TypedDict):
    items: list[AttentionItemJson]
    total: int
    partial: bool

class AuditJson(TypedDict):
    n: int
    time: str
    actor: str
    name: str
    door: str
    remote: str
    operation: str
    subject: str
    decision: str
    outcome: str
    request: str
    args: str
    count: int
    prev: str
    created: NotRequired[str]

class AuditPageJson(PageJson[AuditJson]): ...

class AuthorityJson(TypedDict):
    certificate: str
    fingerprint: str

class BackfillJson(TypedDict):
    id: str
    first: str
    last: str
    done_until: str
    at_once: bool
    fires: int
    remaining: NotRequired[int | None]

class BackfillWorkJson(TypedDict):
    id: str
    schedule: str
    remaining: int
    unfinished: int

class BackfilledJson(TypedDict):
    id: str
    idempotency_key: str
    runs: NotRequired[int | None]
    paused: NotRequired[bool]

class BackupListingJson(TypedDict):
    id: str
    origin: dict[str, Any]
    files: dict[str, int]

class BatchItemJson(TypedDict):
    id: NotRequired[str]
    idempotency_key: NotRequired[str]
    problem: NotRequired[ProblemDetailsJson | None]
    warnings: NotRequired[list[PlaceJson]]

class BatchJson(TypedDict):
    topic: str
    group: str
    partition: int
    offset: int
    end: int

class BatchReplyJson(TypedDict):
    items: list[BatchItemJson]

class BegunChangeJson(TypedDict):
    change: NodeChangeJson | None

class BinaryJson(TypedDict):
    base64: str

class BroadcastDetailJson(BroadcastProgressJson):
    result: Any
    conflicts: list[str]
    reducer_job: str | None
    ok: list[NodeResultJson]
    failed: list[NodeResultJson]
    missing: list[NodeResultJson]
    pending: list[NodeResultJson]
    warnings: NotRequired[list[str]]
    notices: NotRequired[list[NoticeJson]]
    spec_warnings: NotRequired[list[PlaceJson]]

class BroadcastJson(TypedDict):
    group_id: str
    name: str
    type: str
    state: Literal["cancelled", "failed", "reducing", "running", "succeeded"]
    reason: str
    detail: str
    strategy: Literal["avg", "collect", "concat", "js", "max", "merge", "min", "sql", "sum"]
    counts: NodeCountsJson
    created_at: str
    ended_at: str | None

class BroadcastPageJson(PageJson[BroadcastJson]): ...

class BroadcastProgressJson(BroadcastJson):
    partial_result: Any
    withheld: NotRequired[bool]
    is_empty: NotRequired[bool]

class CallJson(TypedDict):
    number: int
    name: str
    digest: str
    state: NotRequired[Literal["cancelled", "expired", "failed", "pending", "running", "scheduled", "succeeded", "waiting"] | None]
    job: NotRequired[str | None]
    wake_at: NotRequired[str | None]
    output_bytes: NotRequired[int]
    output_json: NotRequired[str | None]
    options: NotRequired[dict[str, str]]
    warnings: NotRequired[list[PlaceJson]]
    withheld: NotRequired[bool]

class CallOutcomeJson(TypedDict):
    id: str
    state: Literal["cancelled", "expired", "failed", "pending", "running", "scheduled", "succeeded", "waiting"]
    retried_by: NotRequired[str | None]
    error: NotRequired[str | None]
    result: NotRequired[Any]
    warning: NotRequired[str | None]

class CallPageJson(PageJson[CallJson]): ...

class CancelledCallsJson(TypedDict):
    unfinished: int
    cancelled: int

class CardHolderJson(TypedDict):
    job: str
    task: int
    attempt: int
    memory_bytes: int
    idle_worker: bool
    use: GpuUseJson | None

class CardReportJson(TypedDict):
    uuid: str
    index: int
    name: str
    state: Literal["cordoned", "lost", "ok", "yielding"]
    reason: str
    holders: list[CardHolderJson]
    holders_total: int
    load_percent: NotRequired[int | None]
    used_bytes: NotRequired[int | None]
    temperature_c: NotRequired[int | None]

class CauseJson(TypedDict):
    kind: Literal["backfill", "broadcast", "event", "hook", "job", "request", "retry", "run", "schedule", "stream", "webhook"]
    id: str
    depth: int

class CauseLinkJson(TypedDict):
    kind: Literal["backfill", "broadcast", "event", "job", "request", "retry", "run", "schedule", "step", "webhook"]
    id: NotRequired[str]
    name: NotRequired[str]
    state: NotRequired[str]
    reason: NotRequired[str]
    detail: NotRequired[str]
    subject: NotRequired[str]
    through: NotRequired[str]
    at: NotRequired[str | None]
    by: NotRequired[str]
    by_name: NotRequired[str]
    lost: NotRequired[bool]
    topic: NotRequired[str]

class ChangesJson(TypedDict):
    input: list[str]
    whole_input: bool
    environment: list[str]
    args: bool
    tasks: bool
    files: list[str]

class CheckpointCopyJson(TypedDict):
    taken_at: str
    nodes: list[str]
    busy: NotRequired[str]

class CheckpointJson(TypedDict):
    node: str
    tasks: list[int]

class ClientKeyJson(TypedDict):
    name: str
    key: str
    created_at: str
    revision: int

class ClientKeyPageJson(PageJson[ClientKeyJson]): ...

class ClientKeyPutJson(TypedDict):
    name: str
    revision: int

class ClusterJson(TypedDict):
    mode: Literal["cluster", "solo"]
    cluster: str
    epoch: int
    node: str
    leader: str
    quorum: int
    quorums: QuorumJson
    reachable: bool
    isolated_ms: int
    level: int
    consensus: ConsensusJson
    members: list[MemberJson]
    warning: str
    restore: NotRequired[RestoreJson | None]
    revision: int

class ComparedFilesJson(TypedDict):
    files: dict[str, HeldFileJson]

class ComparedJobJson(TypedDict):
    id: str
    name: str
    task: NotRequired[int | None]
    item: NotRequired[int | None]
    state: Literal["cancelled", "expired", "failed", "pending", "running", "scheduled", "succeeded", "waiting"]
    duration_ms: NotRequired[int | None]
    parameters: dict[str, str]
    results: dict[str, int | float | str]
    mark: NotRequired[Literal["", "best", "highest", "lowest"]]
    pool_wait: NotRequired[str | None]

class ComparisonJson(TypedDict):
    items: list[ComparedJobJson]
    parameters: list[str]
    results: list[str]
    warnings: list[str]
    main_metrics: NotRequired[list[str]]
    best: NotRequired[str | None]
    marked_by: NotRequired[str | None]
    notices: NotRequired[list[NoticeJson]]
    truncated: NotRequired[bool]

class ConditionJson(TypedDict):
    type: str
    message: str

class ConsensusJson(TypedDict):
    role: str
    executed: int
    fast: int
    slow: int
    recovered: int
    stable_lag: int
    unstable_ms: int

class CronPreviewJson(TypedDict):
    expressions: list[str]
    timezone: str
    upcoming: list[PreviewedFireJson]

class CursorJson(TypedDict):
    partition: int
    offset: int
    start: int | None
    end: int | None
    lag_records: int | None
    lag_seconds: float | None
    expired: int
    member: str | None
    job: str | None
    paused: str | None
    updated_at: str | None

class CursorMoveJson(TypedDict):
    partition: int
    before: int | None
    after: int

class DamageJson(TypedDict):
    node: str
    start: int
    end: int

class DatasetJson(TypedDict):
    name: str
    set: str
    files: int
    size_bytes: int
    nodes: list[str]
    lost: bool
    updated_at: str
    missing_tasks: NotRequired[int]

class DatasetPageJson(PageJson[DatasetJson]): ...

class DefinitionDetailJson(DefinitionJson):
    spec: dict[str, Any] | None
    input: Any
    input_schema: dict[str, Any] | None
    runs_on: NotRequired[RunsOnJson | None]

class DefinitionJson(TypedDict):
    name: str
    kind: Literal["pipeline", "schedule", "trigger"]
    description: str
    starts: str | None
    runs: str
    started_by: str
    paused: bool
    next_at: str | None
    results: list[DefinitionResultJson]
    health: WorkHealthJson | None
    owner: DefinitionOwnerJson | None
    created_at: str | None
    schedule: ScheduleJson | None
    trigger: TriggerJson | None

class DefinitionOwnerJson(TypedDict):
    kind: str
    name: str
    file: NotRequired[str]

class DefinitionPageJson(PageJson[DefinitionJson]): ...

class DefinitionPutJson(TypedDict):
    id: str
    result: Literal["created", "unchanged", "updated"]
    replaced: list[str]
    paused: bool
    was_paused: bool
    before: dict[str, Any] | None
    after: dict[str, Any]
    applied_from: AppliedFromJson | None
    revision: NotRequired[int]
    warnings: NotRequired[list[PlaceJson]]
    runs_on: NotRequired[RunsOnJson | None]

class DefinitionResultJson(TypedDict):
    id: str
    state: str
    at: str

class DeletedJson(TypedDict):
    kind: Literal["artifacts", "checkpoint", "folder", "logs"]
    at: str
    reason: str
    detail: str

class DeletedPathsJson(TypedDict):
    paths: list[WorkspacePathJson]
    size_bytes: int
    uncollected_job: str | None

class DeliveryJson(TypedDict):
    id: str
    webhook_id: str
    event_type: str
    state: Literal["delivered", "failed", "pending"]
    attempts: int
    status: int | None
    detail: str
    took_ms: int | None
    created_at: str
    due_at: str | None
    last_at: str | None

class DeliveryPageJson(PageJson[DeliveryJson]): ...

class DependentsJson(TypedDict):
    kind: str
    count: int
    names: list[str]

class DependentsPageJson(PageJson[DependentsJson]): ...

class DeployJson(TypedDict):
    version: VersionJson
    state: Literal["cancelled", "checking", "done", "failed", "storing", "waiting"]
    since: str
    unchecked: NotRequired[list[str]]
    job: NotRequired[str | None]
    problem: NotRequired[str | None]
    warnings: NotRequired[list[str]]
    discarded: NotRequired[int | None]
    notices: NotRequired[list[NoticeJson]]
    runs_on: NotRequired[list[RunsOnJson]]

class DiagnosisJson(TypedDict):
    findings: list[FindingJson]

class DiskItemJson(TypedDict):
    kind: str
    name: str
    size_bytes: int
    used_at: str | None
    spare: bool
    in_use_by: str | None
    job_name: NotRequired[str | None]
    how_to_free: NotRequired[str | None]
    is_kept: NotRequired[bool]
    display_name: NotRequired[str | None]
    largest_paths: NotRequired[list[WorkspacePathJson]]
    are_in_checkpoint: NotRequired[bool]

class DiskJson(TypedDict):
    name: str
    total_bytes: int
    free_bytes: int
    low_bytes: int
    floor_bytes: int
    lacks_inodes: bool

class DiskReportJson(TypedDict):
    disks: list[DiskJson]
    items: list[DiskItemJson]
    omitted: int
    problems: list[str]

class DoomedResultJson(TypedDict):
    job: str
    name: str
    kind: str
    size_bytes: int | None

class DoomedResultsJson(TypedDict):
    items: list[DoomedResultJson]
    total: int

class DrainJson(TypedDict):
    mode: Literal["finish", "requeue"]
    deadline: str | None
    running: int

class EmittedJson(TypedDict):
    id: str

class EventJson(TypedDict):
    id: str
    type: str
    time: str
    subject: str
    data: dict[str, Any]
    trace: str
    cause: NotRequired[CauseJson | None]

class EventPageJson(PageJson[EventJson]):
    gap: bool
    partial: NotRequired[bool | None]

class EventSourceJson(TypedDict):
    types: list[str]
    filter: dict[str, Any]

class FailedItemJson(TypedDict):
    index: int
    job: str

class FailedWorkJson(TypedDict):
    work: str | None
    input: str | None
    problem: str
    at: str

class FileSetJson(TypedDict):
    set: str
    state: Literal["copying", "incomplete", "stored"]
    files: NotRequired[int]
    size_bytes: NotRequired[int]
    missing: NotRequired[list[str]]
    missing_bytes: NotRequired[int]
    copied_bytes: NotRequired[int]
    skipped: NotRequired[list[SkippedFileJson]]
    times: NotRequired[str | None]
    added_bytes: NotRequired[int]

class FindingJson(TypedDict):
    check: str
    status: Literal["ok", "problem", "warning"]
    message: str
    remedy: NotRequired[str]

class FireJson(TypedDict):
    nominal: str
    until: str | None
    at: str
    outcome: Literal["fired", "missed", "skipped_overlap"]
    reason: str
    count: int
    started: str | None
    detail: str
    result: NotRequired[str | None]

class FiredJson(TypedDict):
    id: str
    idempotency_key: str
    date: NotRequired[str]
    inputs_summary: NotRequired[str]
    warnings: NotRequired[list[PlaceJson]]

class FolderJson(TypedDict):
    task: int
    attempt: int
    node: str
    expires_at: str
    was_lost: bool
    terms: NotRequired[str]

class FolderPageJson(PageJson[FolderJson]):
    unreachable: NotRequired[list[str]]

class FolderSetJson(TypedDict):
    attempt: int
    set: str | None
    read_bytes: int
    skipped: list[str]

class FollowerJson(TypedDict):
    node: str
    end: int | None
    in_sync: bool
    silent_s: float
    disk_full: bool

class ForeignProcessJson(TypedDict):
    pid: int
    name: str
    memory_bytes: int | None

class FunctionStatusJson(TypedDict):
    name: str
    waiting: NotRequired[int]
    running: NotRequired[int]
    failed: NotRequired[int]
    first_waiting: NotRequired[JobJson | None]
    last_failed: NotRequired[JobJson | None]
    worker_starts: NotRequired[int]
    worker_reason: NotRequired[str | None]

class GpuHolderJson(TypedDict):
    job: str
    name: str
    task: int
    attempt: int
    memory_bytes: int
    exclusive: bool
    use: NotRequired[GpuUseJson | None]
    display_name: NotRequired[str]
    idle_worker: NotRequired[bool]
    restarts: NotRequired[bool]

class GpuJson(TypedDict):
    node: str
    node_name: str
    uuid: str
    index: int
    name: str
    mig: str
    compute: str
    driver: str
    memory_bytes: int
    free_bytes: int
    reserved_bytes: int
    foreign_bytes: int
    unreturned_bytes: int
    state: Literal["cordoned", "lost", "ok", "yielding"]
    reason: str
    since: str | None
    jobs: list[GpuHolderJson]
    foreign: list[ForeignProcessJson]
    verdict: NotRequired[str]
    paused: NotRequired[bool]
    paused_until: NotRequired[str | None]
    load_percent: NotRequired[int | None]
    used_bytes: NotRequired[int | None]
    temperature_c: NotRequired[int | None]

class GpuPageJson(PageJson[GpuJson]): ...

class GpuPauseJson(TypedDict):
    node: str
    node_name: str
    paused: bool
    paused_until: str | None
    running: int
    recorded: NotRequired[bool]

class GpuSeriesJson(TypedDict):
    node: str
    uuid: str
    memory_bytes: int
    reserved_bytes: list[int | None]
    foreign_bytes: list[int | None]

class GpuUseJson(TypedDict):
    uuid: str
    load_percent: int | None
    used_bytes: int | None
    peak_bytes: int
    temperature_c: int | None
    whole_card_load: bool
    whole_card_memory: bool

class GpusReportJson(TypedDict):
    kind: Literal["gpus"]
    cards: list[CardReportJson]
    cards_total: int
    age_s: float | None

class GraphStepJson(TypedDict):
    name: str
    kind: Literal["gate", "job", "pipeline"]
    needs: list[str]
    is_final: bool

class GroupDetailJson(GroupJson):
    members: list[GroupMemberJson]
    partitions: list[CursorJson]
    dead_letters: NotRequired[int]

class GroupJson(TypedDict):
    name: str
    topic: str
    kind: Literal["clients", "jobs"]
    state: str
    generation: int
    member_count: int
    lag_records: int | None
    lag_seconds: float | None
    expired: int
    expired_at: str | None
    created_at: str
    trigger: str | None

class GroupMemberJson(TypedDict):
    id: str
    node: str
    timeout_ms: int
    partitions: list[int]
    giving_up: list[int]
    waiting_for: list[int]

class GroupMovedJson(TypedDict):
    dry_run: bool
    created: bool
    partitions: list[CursorMoveJson]

class GroupPageJson(PageJson[GroupJson]): ...

class HeldFileJson(TypedDict):
    there: Literal["missing", "sent", "written"]
    stamp: str
    differs: NotRequired[bool | None]
    deleted_ms: NotRequired[int]
    received: NotRequired[str]
    settled: NotRequired[str]

class HookDetailJson(HookJson):
    spec: dict[str, Any]
    warnings: NotRequired[list[PlaceJson]]
    runs_on: NotRequired[RunsOnJson | None]

class HookJson(TypedDict):
    name: str
    event: EventSourceJson
    url: str | None
    format: str | None
    starts: str | None
    disabled: str | None
    pending: int
    fires: int
    refused: int
    last: str | None
    last_at: str | None
    created_at: str
    updated_at: str
    revision: int
    failure: NotRequired[str | None]
    waits: NotRequired[str | None]
    health: NotRequired[WorkHealthJson | None]

class HookPageJson(PageJson[HookJson]): ...

class HookPutJson(TypedDict):
    name: str
    revision: int
    warnings: NotRequired[list[PlaceJson]]
    runs_on: NotRequired[RunsOnJson | None]

class HookTestedJson(TypedDict):
    deliveries: list[str]

class ImageJson(TypedDict):
    digest: str
    created_at: str | None
    warning: str | None

class InviteJson(TypedDict):
    id: str
    name: str
    scopes: list[str]
    created_at: str
    expires_at: str
    only: NotRequired[list[str]]
    created_by: NotRequired[list[str]]

class InvitePageJson(PageJson[InviteJson]): ...

class JobDetailJson(JobJson):
    spec: dict[str, Any]
    task_states: dict[str, int]
    addresses: NotRequired[list[str]]
    failed_task: NotRequired[int | None]
    outdated: NotRequired[bool]
    date: NotRequired[str | None]
    definition: NotRequired[str | None]
    changes: NotRequired[ChangesJson | None]
    checkpoints: NotRequired[list[CheckpointJson]]
    resumed_by: NotRequired[str | None]
    left_files: NotRequired[list[LeftFilesJson]]
    file_warnings: NotRequired[list[str]]
    skipped_caches: NotRequired[list[SkippedCacheJson]]
    kept: NotRequired[list[KeptJson]]
    deleted: NotRequired[list[DeletedJson]]
    output_kept: NotRequired[KeptJson | None]
    output_deleted: NotRequired[DeletedJson | None]
    result_limits: NotRequired[list[str]]
    copies: NotRequired[list[CheckpointCopyJson]]
    copy_problem: NotRequired[str | None]
    output_json: NotRequired[str | None]
    commits: NotRequired[dict[str, str]]
    cancelled_locally: NotRequired[bool]
    retried_by: NotRequired[str | None]
    output_has_bytes: NotRequired[bool]
    has_saved: NotRequired[bool]
    image: NotRequired[ImageJson | None]

class JobFileJson(TypedDict):
    path: str
    type: Literal["file", "folder", "link"]
    size_bytes: int
    executable: bool
    target: str

class JobFilePageJson(PageJson[JobFileJson]): ...

class JobGroupJson(TypedDict):
    key: str
    total: int
    states: dict[str, int]
    p50_ms: int | None
    p95_ms: int | None
    last: list[JobResultJson]

class JobJson(TypedDict):
    id: str
    name: str
    type: str
    state: Literal["cancelled", "expired", "failed", "pending", "running", "scheduled", "succeeded", "waiting"]
    reason: str
    detail: str
    priority: int
    labels: dict[str, str]
    tasks: int
    attempt: int
    submitted_at: str
    since: str
    started_at: str | None
    finished_at: str | None
    due_at: str | None
    node: str | None
    exit_code: int | None
    signal: int | None
    cancel_requested: bool
    retry_of: str | None
    cause: CauseJson | None
    run: str | None
    step: str | None
    revision: int
    command: NotRequired[str]
    broadcast: NotRequired[str | None]
    batch: NotRequired[BatchJson | None]
    pool: NotRequired[str | None]
    pool_wait: NotRequired[str | None]
    archived: NotRequired[bool]
    held: NotRequired[bool]
    timeout: NotRequired[str | None]
    warning: NotRequired[str | None]
    progress: NotRequired[JobProgressJson | None]
    metrics: NotRequired[dict[str, MetricJson]]
    display_name: NotRequired[str]
    sentence: NotRequired[str]
    origin: NotRequired[OriginJson | None]
    notices: NotRequired[list[NoticeJson]]
    is_kept: NotRequired[bool]
    withheld: NotRequired[bool]
    awaits_start: NotRequired[bool]
    gpu_wait: NotRequired[str | None]

class JobMetricsJson(TypedDict):
    progress: JobProgressJson | None
    series: list[MetricSeriesJson]
    truncated: bool
    unreachable: list[int]

class JobOverviewJson(TypedDict):
    items: list[JobRowJson]
    more: int
    more_unfinished: int
    is_counted: bool
    partial: bool

class JobPageJson(PageJson[JobJson]):
    partial: NotRequired[bool]

class JobProgressJson(TypedDict):
    done: float
    total: float | None
    remaining_s: float | None
    label: str

class JobResultJson(TypedDict):
    id: str
    state: Literal["cancelled", "expired", "failed", "pending", "running", "scheduled", "succeeded", "waiting"]
    submitted_at: str
    finished_at: str
    duration_ms: int | None

class JobRowJson(JobJson):
    definition: str | None
    jobs: int
    warned: int
    last_warned: str | None
    runs: NotRequired[int]
    last_run: NotRequired[RunJson | None]

class JobStoryJson(TypedDict):
    trace_id: str
    chain: list[CauseLinkJson]
    attempts: list[AttemptOutcomeJson]
    left_out: int

class JobSummaryJson(TypedDict):
    total: int
    states: dict[str, int]
    groups: list[JobGroupJson]
    more: bool
    steps: list[TimeStepJson]
    partial: bool

class JoinTokenJson(TypedDict):
    id: str
    created_at: str
    expires_at: str
    created_by: NotRequired[list[str]]

class JoinTokenPageJson(PageJson[JoinTokenJson]): ...

class KeptJson(TypedDict):
    kind: Literal["artifacts", "checkpoint", "folder", "logs", "record"]
    nodes: list[str]
    until: str | None
    stays_longer: bool
    caches: NotRequired[list[str]]
    is_newest: NotRequired[bool]
    terms: NotRequired[str]

class KvItemJson(TypedDict):
    key: str
    revision: int
    size_bytes: int
    value: NotRequired[str]

class KvPageJson(PageJson[KvItemJson]): ...

class LastChangeJson(TypedDict):
    id: str
    kind: str
    state: str
    at: str

class LeftFilesJson(TypedDict):
    task: int
    attempt: int
    node: str
    place: Literal["checkpoint", "folder"]
    paths: list[str]
    files: int
    size_bytes: int
    expires_at: str | None
    stays_longer: NotRequired[bool]

class LiveFolderJson(TypedDict):
    entries: list[JobFileJson]
    truncated: bool

class LogLineJson(TypedDict):
    seq: int
    time: str
    stream: str
    task: int
    attempt: int
    text: NotRequired[str | None]
    base64: NotRequired[str | None]
    partial: NotRequired[bool]
    truncated: NotRequired[bool]
    number: NotRequired[int | None]
    progress: NotRequired[bool]

class LogPageJson(TypedDict):
    items: list[LogLineJson]
    next_from: int
    end: bool
    gaps: list[list[int]]
    attempt: NotRequired[int]
    next_before: NotRequired[int | None]
    expired: NotRequired[bool]
    task: NotRequired[int]

class LoggedInJson(TypedDict):
    token_id: str
    name: str
    scopes: list[str]
    urls: list[str]
    addresses: list[str]
    only: NotRequired[list[str]]

class LoginLinkJson(TypedDict):
    path: str
    code: str | None
    expires_at: str | None
    public_urls: NotRequired[list[str]]

class MapJson(TypedDict):
    id: str
    name: str
    jobs: dict[str, int]
    total: int | None
    succeeded: int
    failed: int
    failed_items: list[FailedItemJson]
    submitted_at: str
    finished_at: str | None
    partial: bool

class MemberJson(TypedDict):
    id: str
    name: str
    role: Literal["voter", "worker"]
    state: Literal["left", "lost", "starting", "up"]
    alive: bool
    address: str
    version: str
    heard_ms: int | None
    executed: int
    lag: int

class MetricJson(TypedDict):
    last: float | Literal["-Infinity", "Infinity", "NaN"]
    best: float | None
    min: float | None
    max: float | None

class MetricPointJson(TypedDict):
    time: str
    attempt: int
    step: float | None
    value: float | Literal["-Infinity", "Infinity", "NaN"]
    job: str
    number: int
    epoch: NotRequired[float | None]

class MetricSeriesJson(MetricJson):
    name: str
    points: list[MetricPointJson]

class MintedJson(TypedDict):
    id: str
    token: str | None
    warnings: NotRequired[list[str]]
    notices: NotRequired[list[NoticeJson]]

class MissingChunksJson(TypedDict):
    missing: list[str]

class ModuleCodeJson(TypedDict):
    code: str
    modules: NotRequired[dict[str, str]]
    set: NotRequired[str]

class ModuleJson(TypedDict):
    name: str
    revision: int
    size_bytes: int
    updated_at: str

class ModulePageJson(PageJson[ModuleJson]): ...

class ModulePutJson(TypedDict):
    name: str
    revision: int

class MovedWorkspaceJson(TypedDict):
    id: str
    description: str
    size_bytes: int | None
    node: str
    problem: str | None

class NamespaceJson(TypedDict):
    name: str
    keys: int

class NamespacePageJson(PageJson[NamespaceJson]): ...

class NewInviteJson(TypedDict):
    id: str
    invite: str | None
    expires_at: str | None
    warnings: NotRequired[list[str]]
    install_line: NotRequired[str | None]
    notices: NotRequired[list[NoticeJson]]

class NewSessionJson(SessionJson):
    token: str

class NodeChangeJson(TypedDict):
    id: str
    kind: Literal["config", "restart", "upgrade"]
    state: Literal["done", "failed", "preparing", "rolled_back", "trial"]
    step: NotRequired[str]
    reason: NotRequired[str]

class NodeCountsJson(TypedDict):
    total: int
    needed: int
    ok: int
    failed: int
    missing: int
    pending: int

class NodeJson(TypedDict):
    id: str
    name: str
    version: str
    role: Literal["voter", "worker"]
    incarnation: int
    state: Literal["left", "lost", "starting", "up"]
    since: str | None
    uptime_s: float | None
    heard_ms: int | None
    labels: dict[str, str]
    executors: list[str]
    slots_total: int
    slots_free: int
    cpu_milli_total: int
    cpu_milli_free: int
    memory_bytes_total: int
    memory_bytes_free: int
    cordoned: bool
    drain: DrainJson | None
    executed: int
    conditions: list[ConditionJson]
    addresses: dict[str, str]
    remote_upgrades: NotRequired[bool]
    last_change: NotRequired[LastChangeJson | None]
    warning: NotRequired[str | None]

class NodeLogJson(TypedDict):
    items: list[NodeLogLineJson]

class NodeLogLineJson(TypedDict):
    seq: int
    time: str
    level: str
    logger: str
    message: str

class NodeMachineJson(TypedDict):
    node: str
    name: str
    version: str
    digest: str
    extras: list[str]
    settings: dict[str, str]
    refusal: str
    last_change: NodeChangeJson | None
    waits_for: str
    commands: NotRequired[str]

class NodePageJson(PageJson[NodeJson]): ...

class NodeResultJson(TypedDict):
    node: str
    name: str
    job: str | None
    state: Literal["failed", "missing", "ok", "pending", "running"]
    reason: str
    detail: str
    output: NotRequired[Any]
    output_omitted: NotRequired[bool]
    withheld: NotRequired[bool]
    last_line: NotRequired[str]

class NodeStatusJson(TypedDict):
    node: str
    name: str
    version: str
    uptime_s: float
    revision: int
    slots_total: int
    slots_free: int
    jobs: dict[str, int]
    storage: dict[str, Any]
    read_only: NotRequired[str | None]
    role: NotRequired[str]
    epoch: NotRequired[int]
    nodes_alive: NotRequired[int]
    isolated_ms: NotRequired[int]
    zone_data: NotRequired[str]
    zone_data_of_others: NotRequired[dict[str, str]]
    damaged_partitions: NotRequired[list[str]]
    hold: NotRequired[str]

class NoticeJson(TypedDict):
    code: str
    text: str
    remedy: NotRequired[str]
    ignored: NotRequired[bool]
    where: NotRequired[list[str]]
    count: NotRequired[int]

class OpenStepJson(TypedDict):
    name: str
    state: str
    job: NotRequired[str | None]
    items: NotRequired[int]

class OriginJson(TypedDict):
    folder: str
    commit: str | None
    has_edits: bool
    submitted_in: NotRequired[str | None]

class PartitionJson(TypedDict):
    partition: int
    owner: str
    copies: list[str]
    available: bool
    in_sync: NotRequired[list[str]]
    start: NotRequired[int | None]
    end: NotRequired[int | None]
    records: NotRequired[int | None]
    size_bytes: NotRequired[int | None]
    damaged: NotRequired[list[DamageJson]]
    replica_ends: NotRequired[dict[str, int]]

class PartitionReportJson(TypedDict):
    kind: Literal["partition"]
    topic: str
    partition: int
    role: Literal["follower", "none", "owner"]
    owner: str
    epoch: int
    start: int
    end: int
    acknowledged: int
    followers: list[FollowerJson]
    followers_total: int

class PendingCommandJson(TypedDict):
    id: str
    coordinator: str
    phase: Literal["accepting", "announced", "committed", "proposed", "received", "recovering"]
    ballot: int
    acknowledged_by: list[str]
    age_s: float

class PipelineDetailJson(PipelineJson):
    spec: dict[str, Any]

class PipelineJson(TypedDict):
    name: str
    revision: int
    steps: int
    labels: dict[str, str]
    definition: str
    created_at: str | None
    updated_at: str
    updated_by: str
    warnings: list[str]
    health: NotRequired[WorkHealthJson | None]
    description: NotRequired[str]
    paused: NotRequired[bool]

class PipelinePageJson(PageJson[PipelineJson]): ...

class PipelinePutJson(TypedDict):
    name: str
    revision: int
    steps: int
    warnings: list[PlaceJson]
    runs_on: NotRequired[RunsOnJson | None]

class PipelineReadJson(TypedDict):
    spec: dict[str, Any]
    steps: int
    warnings: list[PlaceJson]
    differs: bool
    graph: NotRequired[list[GraphStepJson]]
    cron: NotRequired[CronPreviewJson | None]

class PlaceJson(TypedDict):
    path: str
    line: int
    column: int
    message: str
    code: NotRequired[str]
    text: NotRequired[str]
    remedy: NotRequired[str]
    ignored: NotRequired[bool]

class PlacedBatchJson(TypedDict):
    partition: int
    offset: int
    end: int

class PlacedJson(TypedDict):
    partition: int
    offset: int

class PlacedRecordsJson(TypedDict):
    items: list[PlacedJson]

class PlanJson(TypedDict):
    spec: dict[str, Any]
    state: str
    due_at: str | None
    fits: bool
    reasons: list[dict[str, Any]]
    nodes: list[dict[str, Any]]
    cron: NotRequired[CronPreviewJson | None]
    warnings: NotRequired[list[PlaceJson]]
    applied_job: NotRequired[str | None]

class PlannedStepJson(TypedDict):
    name: str
    kept: bool
    reason: str
    changed: bool

class PoolDetailJson(PoolJson):
    waits: list[PoolWaitJson]

class PoolJson(TypedDict):
    name: str
    kind: NotRequired[str | None]
    version: NotRequired[str]
    holder: str | None
    holder_name: str
    slots: NotRequired[int]
    ahead: NotRequired[int]
    running: NotRequired[int]
    waiting: NotRequired[int]
    queued: int
    unfit: int
    largest: NotRequired[PoolLargestJson]
    problem: PoolProblemJson | None

class PoolLargestJson(TypedDict):
    cpu: NotRequired[float | None]
    memory_bytes: NotRequired[int | None]
    gpu: NotRequired[int | None]

class PoolPageJson(PageJson[PoolJson]): ...

class PoolProblemJson(TypedDict):
    code: str
    message: str

class PoolWaitJson(TypedDict):
    job: str
    task: int
    attempt: int
    message: str

class PreviewJson(TypedDict):
    items: list[PreviewedFireJson]

class PreviewedFireJson(TypedDict):
    nominal: str
    local: str
    note: str

class ProblemDetailsJson(TypedDict):
    type: str
    title: str
    status: int
    detail: NotRequired[str]
    instance: NotRequired[str]
    remedy: NotRequired[str]
    message: NotRequired[str]
    errors: NotRequired[list[PlaceJson]]
    accepted: NotRequired[bool | Literal["unknown"] | None]
    idempotency_key: NotRequired[str]
    job_id: NotRequired[str]
    revision: NotRequired[int]
    nodes: NotRequired[list[str]]

class ProviderBodyJson(TypedDict):
    issuer: str
    rules: list[RuleBodyJson]
    client_id: NotRequired[str]
    client_secret: NotRequired[SecretNameJson | None]
    audience: NotRequired[str]
    ttl: NotRequired[str | None]
    ca: NotRequired[str]
    request_scopes: NotRequired[list[str] | None]
    client_auth: NotRequired[Literal["basic", "basic_unencoded", "post"] | None]
    name_claim: NotRequired[str]
    trust_email: NotRequired[bool]

class ProviderJson(TypedDict):
    name: str
    spec: ProviderBodyJson
    warnings: NotRequired[list[str]]
    notices: NotRequired[list[NoticeJson]]

class ProviderPageJson(PageJson[ProviderJson]): ...

class PushBegunJson(TypedDict):
    node: str
    node_name: str
    replaces: str

class PushStateJson(TypedDict):
    state: Literal["checking", "incomplete", "stored"]

class QueryResultJson(TypedDict):
    columns: list[str]
    types: list[str]
    rows: list[list[Any]]
    truncated: bool
    behind: NotRequired[bool]

class QueueJson(TypedDict):
    items: list[QueuedJobJson]
    total: int

class QueuedJobJson(JobJson):
    standing: Literal["held", "queued", "running", "waiting"]
    position: int | None
    obstacle: NotRequired[str | None]

class QuorumJson(TypedDict):
    voters: int
    tolerates: int
    fast: int
    slow: int
    recovery: int
    stability: int
    tolerates_now: NotRequired[int | None]

class RecordJson(TypedDict):
    partition: int
    offset: int
    timestamp: int
    key: str | BinaryJson | None
    data: NotRequired[Any]
    text: NotRequired[str]
    base64: NotRequired[str]
    tombstone: NotRequired[bool]
    headers: dict[str, str | BinaryJson | list[str | BinaryJson | None] | None]

class RecordPageJson(TypedDict):
    items: list[RecordJson]
    next_offset: int
    start: int
    end: int
    gap: NotRequired[bool]

class RedeliveredJson(TypedDict):
    id: str

class RedrivenJson(TypedDict):
    dead_letters: str
    records: int

class ReferrersJson(TypedDict):
    definitions: list[str]
    total: int

class RegisteredJson(TypedDict):
    name: str
    finished: bool
    warnings: NotRequired[list[str]]
    notices: NotRequired[list[NoticeJson]]
    runs_on: NotRequired[RunsOnJson | None]

class ReplicaPeerJson(TypedDict):
    node: str
    linked: bool
    executed: int | None

class ReplicaReportJson(TypedDict):
    kind: Literal["replica"]
    role: str
    epoch: int
    executed: int
    waiting: int
    pending: list[PendingCommandJson]
    pending_total: int
    peers: list[ReplicaPeerJson]
    peers_total: int
    ignored: list[str]
    ignored_total: int

class RerunPlanJson(TypedDict):
    steps: list[PlannedStepJson]
    notes: list[str]

class RestoreJson(TypedDict):
    hold: str
    ahead: dict[str, list[str]]
    refused: list[str]

class ResultJson(TypedDict):
    task: int
    attempt: int
    set: str
    files: int
    size_bytes: int
    unmatched: list[str]
    skipped: list[str]
    node: str
    created_at: str
    expires_at: str

class ResultPageJson(PageJson[ResultJson]): ...

class RetentionJson(TypedDict):
    finished_ms: int
    logs_ms: int
    artifacts_ms: int
    budget_bytes: int
    used_bytes: int
    raised_at: NotRequired[dict[str, str]]

class RetriedCallsJson(TypedDict):
    failed: int
    retries: list[str]
    problem: NotRequired[ProblemDetailsJson | None]
    functions: NotRequired[list[RetriedFunctionJson]]
    left_to_parents: NotRequired[int]
    failed_parents: NotRequired[list[str]]

class RetriedFunctionJson(TypedDict):
    name: str
    calls: int
    repeated_children: dict[str, int]

class RuleBodyJson(TypedDict):
    claims: NotRequired[dict[str, str | int | bool | list[str | int]]]
    scopes: NotRequired[list[Literal["admin", "host", "read", "run", "write"]]]
    only: NotRequired[list[str]]

class RunBegunJson(TypedDict):
    run_id: str
    idempotency_key: str
    lost_artifacts: NotRequired[list[str]]
    unused_checkpoints: NotRequired[list[str]]
    outdated: NotRequired[bool]
    date: NotRequired[str]
    inputs_summary: NotRequired[str]

class RunDefinitionJson(TypedDict):
    spec: dict[str, Any]

class RunDetailJson(RunJson):
    inputs: dict[str, Any]
    outputs: dict[str, Any] | None
    definition: str
    pipeline_revision: int
    graph: list[StepJson]
    checkpoints: NotRequired[list[str]]
    outdated: NotRequired[bool]
    commits: NotRequired[dict[str, str]]
    keeping_start: NotRequired[str]
    warnings: NotRequired[list[str]]
    notices: NotRequired[list[NoticeJson]]

class RunJson(TypedDict):
    id: str
    pipeline: str
    state: Literal["cancelled", "failed", "pending", "running", "succeeded", "succeeded_with_warnings"]
    reason: str
    detail: str
    created_at: str
    started_at: str | None
    finished_at: str | None
    stop_requested: bool
    steps: dict[str, int]
    labels: dict[str, str]
    parent_run: str | None
    rerun_from: str | None
    of_run: str | None
    of_step: str | None
    cause: dict[str, Any] | None
    revision: int
    inputs_summary: NotRequired[str]
    date: NotRequired[str | None]
    gates: NotRequired[list[WaitingGateJson]]
    caller: NotRequired[str | None]
    archived: NotRequired[bool]
    withheld: NotRequired[bool]

class RunPageJson(PageJson[RunJson]):
    partial: NotRequired[bool]

class RunReportJson(TypedDict):
    kind: Literal["run"]
    run: str
    owner: str
    rank: int | None
    steps: list[OpenStepJson]
    steps_total: int
    undecided: Literal["advance", "hand_over"] | None
    undecided_s: float

class RunStoryJson(TypedDict):
    trace_id: str
    chain: list[CauseLinkJson]
    steps: list[StepOutcomeJson]
    notices: NotRequired[list[NoticeJson]]

class RunsOnJson(TypedDict):
    text: str
    message: str
    usual_node: NotRequired[str | None]
    unpinned: NotRequired[UnpinnedJson | None]

class ScheduleDetailJson(ScheduleJson):
    recurrence: dict[str, Any]
    spec: dict[str, Any] | None
    recent: list[FireJson]
    backfills: list[BackfillJson]
    reasons: list[dict[str, str]]
    warnings: NotRequired[list[PlaceJson]]
    registered_by: NotRequired[str | None]
    runs_on: NotRequired[RunsOnJson | None]

class ScheduleJson(TypedDict):
    name: str
    starts: Literal["job", "pipeline"]
    state: Literal["active", "finished", "paused"]
    cron: list[str]
    every_ms: int
    at: str | None
    timezone: str
    next_at: str | None
    due_at: str | None
    last: FireJson | None
    fires: int
    missed: int
    skipped: int
    running: list[str]
    queued: int
    created_at: str
    revision: int
    last_missed_at: NotRequired[str | None]
    health: NotRequired[WorkHealthJson | None]

class SchedulePageJson(PageJson[ScheduleJson]): ...

class SchedulerReportJson(TypedDict):
    kind: Literal["scheduler"]
    idle_reason: Literal["cluster_hold", "cordoned", "cut_off", "no_fit", "no_slot", "no_work", "not_ready", "shutting_down", "unrecorded_cancel"] | None
    conditions: list[str]
    queued: int
    holders: list[SlotHolderJson]
    holders_total: int
    claims: list[SlotHolderJson]
    claims_total: int
    skipped: list[str]
    skipped_total: int

class SecretJson(TypedDict):
    name: str
    revision: int
    updated_at: str
    exposed: NotRequired[bool]

class SecretNameJson(TypedDict):
    secret: str

class SecretPageJson(PageJson[SecretJson]): ...

class SecretPutJson(TypedDict):
    name: str
    revision: int

class SeriesJson(TypedDict):
    step_s: int
    times: list[int]
    slots_total: list[int]
    slots_used: list[int]
    queued: list[int]
    gpus: list[GpuSeriesJson]

class ServerJson(TypedDict):
    name: str
    type: str
    state: Literal["away", "failed", "paused", "ready", "starting", "stopped", "stopping", "waiting"]
    job: str | None
    node: str | None
    detail: str | None
    port: int | None
    ready: str
    idle_ms: int
    wait_ms: int
    start_timeout_ms: int
    yield_after_ms: NotRequired[int]

class ServerPageJson(PageJson[ServerJson]): ...

class SessionJson(TypedDict):
    id: str | None
    name: str
    token_id: str
    scopes: list[str]
    expires_at: str | None
    only: NotRequired[list[str]]

class ShareJson(TypedDict):
    partition: int
    offset: int
    since: int

class SignInChoicesJson(TypedDict):
    providers: list[str]

class SignInStartJson(TypedDict):
    url: str
    state: str
    verifier: str

class SignedInJson(LoggedInJson):
    token: str
    expires_at: str

class SkippedCacheJson(TypedDict):
    task: int
    path: str
    size_bytes: int

class SkippedFileJson(TypedDict):
    path: str
    reason: str

class SlotHolderJson(TypedDict):
    slot: int
    job: str
    task: int
    attempt: int

class SlotReportJson(TypedDict):
    kind: Literal["slot"]
    phase: Literal["archiving", "collecting", "connecting", "cut_off", "free", "preparing", "reading", "recording", "releasing", "running", "starting", "stopping"]
    phase_s: float
    job: NotRequired[str | None]
    task: NotRequired[int]
    attempt: NotRequired[int]
    problem: NotRequired[str]

class SoleCopiesJson(TypedDict):
    data: list[SoleCopyJson]
    omitted: int
    evacuating: bool
    progress: int | None
    stranded: NotRequired[dict[str, str]]
    moved: NotRequired[list[MovedWorkspaceJson]]

class SoleCopyJson(TypedDict):
    kind: str
    name: str | None
    description: str
    size_bytes: int | None
    copying: bool
    problem: str | None
    moves: NotRequired[bool]

class SourceJson(TypedDict):
    source: str
    revision: int

class StagedBackupJson(TypedDict):
    path: str
    revision: int
    id: NotRequired[str]
    lacks: NotRequired[str]

class StepJson(TypedDict):
    name: str
    state: Literal["cancelled", "failed", "omitted", "pending", "running", "skipped", "succeeded", "waiting"]
    kind: Literal["gate", "job", "pipeline"]
    needs: list[str]
    is_final: bool
    reason: str
    detail: str
    job: str | None
    run: str | None
    started_at: str | None
    finished_at: str | None
    due_at: str | None
    items: dict[str, int] | None
    continued: bool
    reused: str | None
    answered_by: str | None
    answered_by_name: NotRequired[str]
    description: NotRequired[str]
    warnings: NotRequired[list[str]]
    waits_for: NotRequired[str]

class StepOutcomeJson(StepJson):
    last_line: NotRequired[str | None]
    unread: NotRequired[str]

class StreamJson(TypedDict):
    topic: str
    group: str
    batch_size: int
    batch_timeout_ms: int
    concurrency: int
    on_failure: str
    dead_letters: str
    paused: bool
    paused_partitions: dict[str, str]
    waits: str | None

class TimeStepJson(TypedDict):
    at: str
    states: dict[str, int]

class TokenJson(TypedDict):
    id: str
    name: str
    scopes: list[str]
    created_at: str
    expires_at: str | None
    revision: int
    only: NotRequired[list[str]]
    created_by: NotRequired[list[str]]
    subject: NotRequired[str]
    replaced_namesakes: NotRequired[list[str]]

class TokenPageJson(PageJson[TokenJson]): ...

class TopicDetailJson(TopicJson):
    partitions: list[PartitionJson]

class TopicJson(TopicSettingsJson):
    records: int
    size_bytes: int
    unavailable: int
    lagging: NotRequired[int]
    damaged: NotRequired[int]

class TopicPageJson(PageJson[TopicJson]): ...

class TopicSettingsJson(TypedDict):
    name: str
    id: str
    revision: int
    created_at: str
    partition_count: int
    retention_ms: int | None
    retention_bytes: int | None
    compact: bool
    allow_loops: bool

class TriggerDetailJson(TriggerJson):
    spec: dict[str, Any] | None
    registered_by: NotRequired[str | None]
    finished: NotRequired[bool]
    warnings: NotRequired[list[PlaceJson]]

class TriggerJson(TypedDict):
    name: str
    kind: Literal["event", "webhook"]
    event: EventSourceJson | None
    webhook: WebhookJson | None
    starts: str | None
    emits: str | None
    fires: int
    refused: int
    refusal: str | None
    refused_at: str | None
    last: str | None
    last_at: str | None
    after: str | None
    created_at: str
    updated_at: str
    revision: int
    stream: NotRequired[StreamJson | None]
    serve: NotRequired[ServerJson | None]
    waits: NotRequired[str | None]
    health: NotRequired[WorkHealthJson | None]
    manual: NotRequired[bool]
    paused: NotRequired[bool]
    skipped: NotRequired[int]

class TriggerPageJson(PageJson[TriggerJson]): ...

class TriggerPutJson(TypedDict):
    name: str
    revision: int
    warnings: NotRequired[list[PlaceJson]]
    runs_on: NotRequired[RunsOnJson | None]

class UnpinnedJson(TypedDict):
    problem: str
    kind: str
    node: str
    is_example: bool
    is_spread: NotRequired[bool]

class UpcomingFireJson(TypedDict):
    schedule: str
    nominal: str
    due_at: str
    count: NotRequired[int]
    last: NotRequired[str | None]

class UpcomingJson(TypedDict):
    items: list[UpcomingFireJson]
    more: NotRequired[bool]

class UsageJson(TypedDict):
    attempt: int
    cpu_ms: NotRequired[int | None]
    memory_bytes: NotRequired[int | None]
    gpus: NotRequired[list[GpuUseJson]]
    series: NotRequired[list[UsageSeriesJson]]
    image: NotRequired[ImageJson | None]

class UsageSeriesJson(TypedDict):
    resource: Literal["cpu_cores", "gpu_load_percent", "gpu_memory_bytes", "memory_bytes"]
    gpu: str | None
    times: list[float]
    values: list[float]

class VerdictJson(TypedDict):
    whole: bool
    problem: str
    records: int
    first: int
    head: str

class VersionJson(TypedDict):
    version: int
    digest: str
    deployed_at: str
    principal: str
    checked: bool
    commit: NotRequired[str | None]
    has_edits: NotRequired[bool]
    restores: NotRequired[int | None]
    rolled_back: NotRequired[bool]

class WaitingGateJson(TypedDict):
    step: str
    description: str

class WebhookJson(TypedDict):
    path: str
    scheme: str
    secrets: list[str]
    wait_ms: int
    filter: dict[str, Any]

class WebhookReplyJson(TypedDict):
    result: Literal["emitted", "ignored", "started"]
    trigger: str
    job_id: NotRequired[str | None]
    run_id: NotRequired[str | None]
    event_id: NotRequired[str | None]
    state: NotRequired[str | None]
    reason: NotRequired[str | None]
    output: NotRequired[Any]
    error: NotRequired[str | None]

class WorkHealthJson(TypedDict):
    state: str
    problem: str | None
    work: str | None
    since: str | None
    last_result: str | None
    last_result_at: str | None
    last_success_at: str | None
    failures: int
    failed_work: NotRequired[list[FailedWorkJson]]
    usual_node: NotRequired[str | None]
    moved: NotRequired[str | None]
    skipped_days: NotRequired[str | None]
    failed_days: NotRequired[str | None]

class WorkspaceJson(TypedDict):
    id: str
    folder: str
    node: str | None
    lost: bool
    away: bool
    size_bytes: int
    isolated: bool
    last_job: str | None
    runs: list[str]
    used_at: str

class WorkspacePageJson(PageJson[WorkspaceJson]): ...

class WorkspacePathJson(TypedDict):
    path: str
    size_bytes: int

class Results:
    accept_invite: Endpoint[LoggedInJson]
    add_chunks: Endpoint[None]
    add_member: Endpoint[ClusterJson]
    adopt_node: Endpoint[NodeJson]
    answer_gate: Endpoint[RunDetailJson]
    backfill_schedule: Endpoint[BackfilledJson]
    begin_push: Endpoint[PushBegunJson]
    call_and_wait: Endpoint[CallOutcomeJson]
    call_function: Endpoint[AcceptedJson]
    call_with_file: Endpoint[CallOutcomeJson]
    cancel_app_calls: Endpoint[CancelledCallsJson]
    cancel_backfill: Endpoint[BackfillWorkJson]
    cancel_broadcast: Endpoint[BroadcastDetailJson]
    cancel_job: Endpoint[JobDetailJson]
    cancel_run: Endpoint[RunDetailJson]
    commit_batch: Endpoint[None]
    commit_offsets: Endpoint[None]
    compare_jobs: Endpoint[ComparisonJson]
    compare_workspace: Endpoint[ComparedFilesJson]
    configure_node: Endpoint[BegunChangeJson]
    cordon_node: Endpoint[NodeJson]
    create_invite: Endpoint[NewInviteJson]
    create_join_token: Endpoint[MintedJson]
    create_login_link: Endpoint[LoginLinkJson]
    create_node_invite: Endpoint[NewInviteJson]
    create_session: Endpoint[NewSessionJson]
    create_token: Endpoint[MintedJson]
    delete_app: Endpoint[None]
    delete_backup: Endpoint[None]
    delete_client_key: Endpoint[None]
    delete_dataset: Endpoint[None]
    delete_group: Endpoint[None]
    delete_hook: Endpoint[None]
    delete_job: Endpoint[None]
    delete_module: Endpoint[None]
    delete_pipeline: Endpoint[None]
    delete_provider: Endpoint[None]
    delete_registration: Endpoint[None]
    delete_run: Endpoint[None]
    delete_schedule: Endpoint[None]
    delete_secret: Endpoint[None]
    delete_topic: Endpoint[None]
    delete_trigger: Endpoint[None]
    delete_value: Endpoint[None]
    delete_workspace: Endpoint[None]
    delete_workspace_paths: Endpoint[DeletedPathsJson]
    deploy_app: Endpoint[DeployJson]
    diagnose_node: Endpoint[DiagnosisJson]
    drain_node: Endpoint[NodeJson]
    draw_run: Endpoint[Any]
    emit_event: Endpoint[EmittedJson]
    end_session: Endpoint[None]
    exec_in_job: Endpoint[Any]
    explain_job: Endpoint[dict[str, Any]]
    fetch_batches: Endpoint[Any]
    finish_push: Endpoint[PushStateJson]
    fire_schedule: Endpoint[FiredJson]
    fire_trigger: Endpoint[FiredJson]
    forward_actor: Endpoint[Any]
    forward_port: Endpoint[Any]
    forward_server: Endpoint[Any]
    get_actor: Endpoint[ActorJson]
    get_app: Endpoint[AppJson]
    get_app_status: Endpoint[AppStatusJson]
    get_artifact: Endpoint[Any]
    get_backfill: Endpoint[BackfillWorkJson]
    get_backup: Endpoint[BackupListingJson]
    get_broadcast: Endpoint[BroadcastDetailJson]
    get_ca: Endpoint[AuthorityJson]
    get_cluster: Endpoint[ClusterJson]
    get_dataset: Endpoint[DatasetJson]
    get_definition: Endpoint[DefinitionDetailJson]
    get_deploy: Endpoint[DeployJson]
    get_folder_archive: Endpoint[Any]
    get_group: Endpoint[GroupDetailJson]
    get_hook: Endpoint[HookDetailJson]
    get_job: Endpoint[JobDetailJson]
    get_job_archive: Endpoint[Any]
    get_job_file: Endpoint[Any]
    get_job_metrics: Endpoint[JobMetricsJson]
    get_job_overview: Endpoint[JobOverviewJson]
    get_job_source: Endpoint[SourceJson]
    get_listing_chunk: Endpoint[Any]
    get_live_file: Endpoint[Any]
    get_map: Endpoint[MapJson]
    get_module: Endpoint[ModuleCodeJson]
    get_node: Endpoint[NodeJson]
    get_node_disk: Endpoint[DiskReportJson]
    get_node_logs: Endpoint[NodeLogJson]
    get_node_machine: Endpoint[NodeMachineJson]
    get_outcome: Endpoint[CallOutcomeJson]
    get_output: Endpoint[Any]
    get_pipeline: Endpoint[PipelineDetailJson]
    get_pipeline_source: Endpoint[SourceJson]
    get_pool: Endpoint[PoolDetailJson]
    get_queue: Endpoint[QueueJson]
    get_retention: Endpoint[RetentionJson]
    get_run: Endpoint[RunDetailJson]
    get_run_definition: Endpoint[RunDefinitionJson]
    get_schedule: Endpoint[ScheduleDetailJson]
    get_schedule_source: Endpoint[SourceJson]
    get_series: Endpoint[SeriesJson]
    get_server: Endpoint[ServerJson]
    get_session: Endpoint[SessionJson]
    get_sign_in_choices: Endpoint[SignInChoicesJson]
    get_sole_copies: Endpoint[SoleCopiesJson]
    get_status: Endpoint[NodeStatusJson]
    get_topic: Endpoint[TopicDetailJson]
    get_trigger: Endpoint[TriggerDetailJson]
    get_trigger_source: Endpoint[SourceJson]
    get_usage: Endpoint[UsageJson]
    get_value: Endpoint[Any]
    get_workspace: Endpoint[WorkspaceJson]
    give_new_defaults: Endpoint[None]
    hold_job: Endpoint[JobDetailJson]
    join_group: Endpoint[AssignmentJson]
    keep_job: Endpoint[None]
    leave_group: Endpoint[None]
    list_actors: Endpoint[ActorPageJson]
    list_apps: Endpoint[AppPageJson]
    list_artifacts: Endpoint[ArtifactPageJson]
    list_attempts: Endpoint[AttemptPageJson]
    list_attention: Endpoint[AttentionListJson]
    list_audit: Endpoint[AuditPageJson]
    list_broadcasts: Endpoint[BroadcastPageJson]
    list_calls: Endpoint[CallPageJson]
    list_client_keys: Endpoint[ClientKeyPageJson]
    list_datasets: Endpoint[DatasetPageJson]
    list_definitions: Endpoint[DefinitionPageJson]
    list_deliveries: Endpoint[DeliveryPageJson]
    list_dependents: Endpoint[DependentsPageJson]
    list_events: Endpoint[EventPageJson]
    list_folder_files: Endpoint[JobFilePageJson]
    list_gpus: Endpoint[GpuPageJson]
    list_groups: Endpoint[GroupPageJson]
    list_hooks: Endpoint[HookPageJson]
    list_invites: Endpoint[InvitePageJson]
    list_job_events: Endpoint[EventPageJson]
    list_job_files: Endpoint[JobFilePageJson]
    list_job_folders: Endpoint[FolderPageJson]
    list_jobs: Endpoint[JobPageJson]
    list_join_tokens: Endpoint[JoinTokenPageJson]
    list_live_folder: Endpoint[LiveFolderJson]
    list_modules: Endpoint[ModulePageJson]
    list_namespaces: Endpoint[NamespacePageJson]
    list_nodes: Endpoint[NodePageJson]
    list_pipeline_runs: Endpoint[RunPageJson]
    list_pipelines: Endpoint[PipelinePageJson]
    list_pools: Endpoint[PoolPageJson]
    list_providers: Endpoint[ProviderPageJson]
    list_records: Endpoint[RecordPageJson]
    list_referrers: Endpoint[ReferrersJson]
    list_results: Endpoint[ResultPageJson]
    list_run_events: Endpoint[EventPageJson]
    list_runs: Endpoint[RunPageJson]
    list_schedules: Endpoint[SchedulePageJson]
    list_secrets: Endpoint[SecretPageJson]
    list_servers: Endpoint[ServerPageJson]
    list_tokens: Endpoint[TokenPageJson]
    list_topics: Endpoint[TopicPageJson]
    list_triggers: Endpoint[TriggerPageJson]
    list_upcoming: Endpoint[UpcomingJson]
    list_values: Endpoint[KvPageJson]
    list_workspaces: Endpoint[WorkspacePageJson]
    mark_job_seen: Endpoint[None]
    mark_run_seen: Endpoint[None]
    offer_chunks: Endpoint[MissingChunksJson]
    open_job_folder: Endpoint[FolderSetJson]
    pause_gpus: Endpoint[GpuPauseJson]
    pause_schedule: Endpoint[ScheduleDetailJson]
    pause_trigger: Endpoint[None]
    plan_definition: Endpoint[DefinitionPutJson]
    plan_job: Endpoint[PlanJson]
    plan_rerun: Endpoint[RerunPlanJson]
    preview_retention: Endpoint[DoomedResultsJson]
    preview_schedule: Endpoint[PreviewJson]
    produce_batch: Endpoint[PlacedBatchJson]
    produce_records: Endpoint[PlacedRecordsJson]
    prune_node: Endpoint[DiskReportJson]
    push_chunks: Endpoint[None]
    put_app: Endpoint[AppJson]
    put_client_key: Endpoint[ClientKeyPutJson]
    put_dataset: Endpoint[DatasetJson]
    put_definition: Endpoint[DefinitionPutJson]
    put_file_set: Endpoint[FileSetJson]
    put_file_times: Endpoint[None]
    put_group: Endpoint[GroupMovedJson]
    put_hook: Endpoint[HookPutJson]
    put_module: Endpoint[ModulePutJson]
    put_pipeline: Endpoint[PipelinePutJson]
    put_provider: Endpoint[ProviderJson]
    put_recovery_key: Endpoint[None]
    put_registration: Endpoint[RegisteredJson]
    put_schedule: Endpoint[ScheduleDetailJson]
    put_secret: Endpoint[SecretPutJson]
    put_topic: Endpoint[TopicSettingsJson]
    put_trigger: Endpoint[TriggerPutJson]
    put_value: Endpoint[KvItemJson]
    put_workspace: Endpoint[None]
    read_backup: Endpoint[Any]
    read_dataset_chunks: Endpoint[Any]
    read_folder_chunks: Endpoint[Any]
    read_job_chunks: Endpoint[Any]
    read_logs: Endpoint[LogPageJson]
    read_result_chunks: Endpoint[Any]
    receive_webhook: Endpoint[WebhookReplyJson]
    record_call: Endpoint[CallJson]
    redeliver: Endpoint[RedeliveredJson]
    redrive_group: Endpoint[RedrivenJson]
    release_cluster: Endpoint[None]
    release_job: Endpoint[JobDetailJson]
    remove_member: Endpoint[None]
    replace_ca: Endpoint[AuthorityJson]
    rerun: Endpoint[RunBegunJson]
    restart_node: Endpoint[BegunChangeJson]
    resume_gpus: Endpoint[GpuPauseJson]
    resume_schedule: Endpoint[ScheduleDetailJson]
    resume_trigger: Endpoint[None]
    retry_app_calls: Endpoint[RetriedCallsJson]
    retry_job: Endpoint[AcceptedJson]
    revoke_join_token: Endpoint[None]
    revoke_session: Endpoint[None]
    revoke_token: Endpoint[None]
    roll_back_app: Endpoint[DeployJson]
    run_query: Endpoint[QueryResultJson]
    send_file_set: Endpoint[FileSetJson]
    send_heartbeat: Endpoint[AssignmentJson]
    send_hook_test: Endpoint[HookTestedJson]
    set_retention: Endpoint[None]
    sign_in: Endpoint[SignedInJson]
    skip_records: Endpoint[GroupMovedJson]
    stage_backup: Endpoint[StagedBackupJson]
    start_broadcast: Endpoint[BroadcastDetailJson]
    start_job_next: Endpoint[JobDetailJson]
    start_sign_in: Endpoint[SignInStartJson]
    stream_broadcast: Endpoint[Any]
    stream_changes: Endpoint[Any]
    stream_events: Endpoint[Any]
    stream_log_pages: Endpoint[Any]
    stream_logs: Endpoint[Any]
    submit_batch: Endpoint[BatchReplyJson]
    submit_job: Endpoint[AcceptedJson]
    summarize_jobs: Endpoint[JobSummaryJson]
    tail_topic: Endpoint[Any]
    trigger_pipeline: Endpoint[RunBegunJson]
    uncordon_node: Endpoint[NodeJson]
    unkeep_job: Endpoint[None]
    update_job: Endpoint[JobDetailJson]
    update_token: Endpoint[None]
    upgrade_node: Endpoint[BegunChangeJson]
    upload_archive: Endpoint[FileSetJson]
    validate_pipeline: Endpoint[PipelineReadJson]
    verify_audit: Endpoint[VerdictJson]
    why_job: Endpoint[JobStoryJson]
    why_run: Endpoint[RunStoryJson]
