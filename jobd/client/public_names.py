"""The names that `jobd.client` exports."""

from __future__ import annotations

from typing import TYPE_CHECKING

from actors.core.history.query_result import QueryResult
from actors.core.topic.batch import Record
from actors.core.topic.json_form import Binary, RecordView
from actors.lazy_names import export_lazily
from actors.model.broadcast import NodeCounts
from actors.model.gpu import GpuUse
from actors.model.reports import (
    CardHolder,
    CardReport,
    Follower,
    GpusReport,
    OpenStep,
    PartitionReport,
    PendingCommand,
    ReplicaPeer,
    ReplicaReport,
    RunReport,
    SchedulerReport,
    SlotHolder,
    SlotReport,
)
from actors.model.unpinned import RunsOn, Unpinned
from actors.runtime.messages.actor_row import ActorRow
from jobd.api.base.message import ApiReply
from jobd.api.base.problem import Place, ProblemDetails
from jobd.api.views.access_views import (
    AuthorityView,
    ClientKeyPut,
    ClientKeyView,
    Dependents,
    InviteView,
    JoinTokenView,
    LoginLink,
    Minted,
    NewInvite,
    SecretPut,
    SecretView,
    SessionView,
    TokenView,
)
from jobd.api.views.app_status_views import (
    AppStatus,
    CancelledCalls,
    FunctionStatus,
    RetriedCalls,
    RetriedFunction,
)
from jobd.api.views.app_views import AppView
from jobd.api.views.audit_views import AuditView, VerdictView
from jobd.api.views.broadcast_views import BroadcastDetail, BroadcastView, NodeResult
from jobd.api.views.cluster_views import (
    ClusterView,
    ConsensusView,
    DoomedResult,
    DoomedResults,
    Member,
    QuorumView,
    RetentionView,
)
from jobd.api.views.comparison_views import ComparedJob, Comparison
from jobd.api.views.deploy_views import DeployView, VersionView
from jobd.api.views.diagnosis_views import Diagnosis, Finding, NodeLogLine
from jobd.api.views.disk_views import DiskItemView, DiskReport, DiskView
from jobd.api.views.event_views import Emitted, EventView
from jobd.api.views.file_views import DatasetView, FolderView, JobFileView, ResultView
from jobd.api.views.fire_views import CronPreview, PreviewedFire, UpcomingFire
from jobd.api.views.gpu_views import ForeignProcess, GpuHolder, GpuPause, GpuView
from jobd.api.views.group_views import (
    CursorMove,
    CursorView,
    GroupDetail,
    GroupMoved,
    GroupView,
    MemberView,
    Redriven,
)
from jobd.api.views.health_views import FailedWork, WorkHealth
from jobd.api.views.hook_views import (
    DeliveryView,
    HookDetail,
    HookPut,
    HookTested,
    HookView,
    Redelivered,
)
from jobd.api.views.job_views import (
    Accepted,
    ArtifactView,
    AttemptView,
    BatchItem,
    BatchView,
    CallView,
    CauseView,
    ChangesView,
    CheckpointCopyView,
    CheckpointView,
    DeletedView,
    ImageView,
    JobDetail,
    JobView,
    KeptView,
    LeftFilesView,
    Plan,
    QueuedJob,
    QueueView,
    Source,
    Usage,
    UsageSeries,
)
from jobd.api.views.kv_views import KvItem, Namespace
from jobd.api.views.log_views import LogLine
from jobd.api.views.machine_views import NodeChange, NodeMachine
from jobd.api.views.metric_views import (
    JobMetrics,
    JobProgress,
    MetricPoint,
    MetricSeries,
    MetricView,
)
from jobd.api.views.module_views import ModulePut, ModuleView
from jobd.api.views.node_views import (
    ActorView,
    Condition,
    DrainView,
    LastChange,
    MovedWorkspaceView,
    NodeStatus,
    NodeView,
    SoleCopies,
    SoleCopyView,
)
from jobd.api.views.pool_views import PoolDetail, PoolLargest, PoolProblem, PoolView, PoolWait
from jobd.api.views.run_views import (
    GraphStep,
    PipelineDetail,
    PipelinePut,
    PipelineRead,
    PipelineView,
    RunBegun,
    RunDetail,
    RunView,
    StepView,
    WaitingGate,
)
from jobd.api.views.schedule_views import (
    Backfilled,
    BackfillView,
    BackfillWork,
    Fired,
    FireView,
    ScheduleDetail,
    ScheduleView,
)
from jobd.api.views.story_views import AttemptOutcome, CauseLink, JobStory, RunStory, StepOutcome
from jobd.api.views.summary_views import (
    FailedItemView,
    JobGroup,
    JobResult,
    JobSummary,
    MapView,
    TimeStep,
)
from jobd.api.views.topic_views import PartitionView, Placed, TopicDetail, TopicSettings, TopicView
from jobd.api.views.trigger_views import (
    ServerView,
    SourceView,
    StreamView,
    TriggerDetail,
    TriggerPut,
    TriggerView,
    WebhookView,
)
from jobd.api.views.workspace_views import DeletedPathsView, WorkspacePathView, WorkspaceView
from jobd.client.actor_kinds import (
    GpusHandle,
    LogLines,
    PartitionHandle,
    ReplicaHandle,
    RunHandle,
    SchedulerHandle,
    SlotHandle,
)
from jobd.client.client import Client
from jobd.client.follow import Gap
from jobd.client.node_actor import NodeActor
from jobd.client.sections import Stored
from jobd.client.streams import Records
from jobd.files.outcomes import Downloaded, Pushed

if TYPE_CHECKING:
    from jobd.client.async_client import AsyncClient
    from jobd.client.batches import Delivery
    from jobd.client.consumer import AsyncConsumer, Consumer
    from jobd.client.prefetch import Consumed
    from jobd.client.producer import AsyncProducer, Producer

# These modules load asyncio, which the blocking client doesn't need.
export_lazily(
    __name__,
    {
        "async_client": "AsyncClient",
        "batches": "Delivery",
        "consumer": "AsyncConsumer Consumer",
        "prefetch": "Consumed",
        "producer": "AsyncProducer Producer",
    },
)

__all__ = [
    "Accepted",
    "ActorRow",
    "ActorView",
    "ApiReply",
    "AppStatus",
    "AppView",
    "ArtifactView",
    "AsyncClient",
    "AsyncConsumer",
    "AsyncProducer",
    "AttemptOutcome",
    "AttemptView",
    "AuditView",
    "AuthorityView",
    "BackfillView",
    "BackfillWork",
    "Backfilled",
    "BatchItem",
    "BatchView",
    "Binary",
    "BroadcastDetail",
    "BroadcastView",
    "CallView",
    "CancelledCalls",
    "CardHolder",
    "CardReport",
    "CauseLink",
    "CauseView",
    "ChangesView",
    "CheckpointCopyView",
    "CheckpointView",
    "Client",
    "ClientKeyPut",
    "ClientKeyView",
    "ClusterView",
    "ComparedJob",
    "Comparison",
    "Condition",
    "ConsensusView",
    "Consumed",
    "Consumer",
    "CronPreview",
    "CursorMove",
    "CursorView",
    "DatasetView",
    "DeletedPathsView",
    "DeletedView",
    "Delivery",
    "DeliveryView",
    "Dependents",
    "DeployView",
    "Diagnosis",
    "DiskItemView",
    "DiskReport",
    "DiskView",
    "DoomedResult",
    "DoomedResults",
    "Downloaded",
    "DrainView",
    "Emitted",
    "EventView",
    "FailedItemView",
    "FailedWork",
    "Finding",
    "FireView",
    "Fired",
    "FolderView",
    "Follower",
    "ForeignProcess",
    "FunctionStatus",
    "Gap",
    "GpuHolder",
    "GpuPause",
    "GpuUse",
    "GpuView",
    "GpusHandle",
    "GpusReport",
    "GraphStep",
    "GroupDetail",
    "GroupMoved",
    "GroupView",
    "HookDetail",
    "HookPut",
    "HookTested",
    "HookView",
    "ImageView",
    "InviteView",
    "JobDetail",
    "JobFileView",
    "JobGroup",
    "JobMetrics",
    "JobProgress",
    "JobResult",
    "JobStory",
    "JobSummary",
    "JobView",
    "JoinTokenView",
    "KeptView",
    "KvItem",
    "LastChange",
    "LeftFilesView",
    "LogLine",
    "LogLines",
    "LoginLink",
    "MapView",
    "Member",
    "MemberView",
    "MetricPoint",
    "MetricSeries",
    "MetricView",
    "Minted",
    "ModulePut",
    "ModuleView",
    "MovedWorkspaceView",
    "Namespace",
    "NewInvite",
    "NodeActor",
    "NodeChange",
    "NodeCounts",
    "NodeLogLine",
    "NodeMachine",
    "NodeResult",
    "NodeStatus",
    "NodeView",
    "OpenStep",
    "PartitionHandle",
    "PartitionReport",
    "PartitionView",
    "PendingCommand",
    "PipelineDetail",
    "PipelinePut",
    "PipelineRead",
    "PipelineView",
    "Place",
    "Placed",
    "Plan",
    "PoolDetail",
    "PoolLargest",
    "PoolProblem",
    "PoolView",
    "PoolWait",
    "PreviewedFire",
    "ProblemDetails",
    "Producer",
    "Pushed",
    "QueryResult",
    "QueueView",
    "QueuedJob",
    "QuorumView",
    "Record",
    "RecordView",
    "Records",
    "Redelivered",
    "Redriven",
    "ReplicaHandle",
    "ReplicaPeer",
    "ReplicaReport",
    "ResultView",
    "RetentionView",
    "RetriedCalls",
    "RetriedFunction",
    "RunBegun",
    "RunDetail",
    "RunHandle",
    "RunReport",
    "RunStory",
    "RunView",
    "RunsOn",
    "ScheduleDetail",
    "ScheduleView",
    "SchedulerHandle",
    "SchedulerReport",
    "SecretPut",
    "SecretView",
    "ServerView",
    "SessionView",
    "SlotHandle",
    "SlotHolder",
    "SlotReport",
    "SoleCopies",
    "SoleCopyView",
    "Source",
    "SourceView",
    "StepOutcome",
    "StepView",
    "Stored",
    "StreamView",
    "TimeStep",
    "TokenView",
    "TopicDetail",
    "TopicSettings",
    "TopicView",
    "TriggerDetail",
    "TriggerPut",
    "TriggerView",
    "Unpinned",
    "UpcomingFire",
    "Usage",
    "UsageSeries",
    "VerdictView",
    "VersionView",
    "WaitingGate",
    "WebhookView",
    "WorkHealth",
    "WorkspacePathView",
    "WorkspaceView",
]
