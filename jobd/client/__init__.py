"""The client library: a cluster's API from Python, over ZeroMQ.

    from jobd.client import Client

    with Client() as client:
        job = client.submit({"name": "hello", "type": "command", "shell": "echo hello"}, wait=True)

`Client` blocks in the caller's thread, and `AsyncClient` has the same methods for asyncio. The
types of their results are exported here for your annotations. Their errors are in `actors.errors`.
"""

from __future__ import annotations

from actors.core.broadcast.members import NodeCounts
from actors.core.history.history_port import QueryResult
from actors.core.topic.batch import Record
from actors.core.topic.json_form import Binary, RecordView
from actors.runtime.engine.cell import ActorRow
from jobd.api.access.invites import NewInvite
from jobd.api.access.secrets import SecretPut, SecretView
from jobd.api.access.tokens import Minted, TokenView
from jobd.api.base.message import ApiReply
from jobd.api.base.problem import Place, ProblemDetails
from jobd.api.broadcasts.broadcast_views import BroadcastDetail, BroadcastView, NodeResult
from jobd.api.cluster.client_keys import ClientKeyPut, ClientKeyView
from jobd.api.cluster.gpus import ForeignProcess, GpuHolder, GpuPause, GpuView
from jobd.api.cluster.join_tokens import JoinTokenView
from jobd.api.cluster.retention import RetentionView
from jobd.api.files.datasets import DatasetView
from jobd.api.gateway.results import NodeStatus
from jobd.api.jobs.calls import CallView
from jobd.api.jobs.job_files import JobFileView, ResultView
from jobd.api.jobs.job_folders import FolderView
from jobd.api.jobs.job_logs import LogLine
from jobd.api.jobs.job_plan import Plan
from jobd.api.jobs.jobs import Accepted, BatchItem
from jobd.api.jobs.pools import PoolDetail, PoolLargest, PoolProblem, PoolView, PoolWait
from jobd.api.kv import KvItem
from jobd.api.overview.causes import CauseLink
from jobd.api.overview.why import AttemptOutcome, JobStory, RunStory, StepOutcome
from jobd.api.pipelines.pipelines import GraphStep, PipelinePut, PipelineRead, RunBegun
from jobd.api.schedules.schedule_preview import UpcomingFire
from jobd.api.schedules.schedule_views import BackfillView, FireView, ScheduleDetail, ScheduleView
from jobd.api.schedules.schedules import Backfilled, Fired
from jobd.api.streams.group_views import (
    CursorMove,
    CursorView,
    GroupDetail,
    GroupMoved,
    GroupView,
    MemberView,
)
from jobd.api.streams.topic_records import Placed
from jobd.api.streams.topics import PartitionView, TopicDetail, TopicSettings, TopicView
from jobd.api.triggers.events import Emitted, EventView
from jobd.api.triggers.hooks import DeliveryView, HookDetail, HookPut, HookView, Redelivered
from jobd.api.triggers.triggers import (
    SourceView,
    StreamView,
    TriggerDetail,
    TriggerPut,
    TriggerView,
    WebhookView,
)
from jobd.api.views.cluster_views import ClusterView, ConsensusView, Member, QuorumView
from jobd.api.views.diagnosis_views import Diagnosis, Finding, NodeLogLine
from jobd.api.views.disk_views import DiskItemView, DiskReport, DiskView
from jobd.api.views.fire_views import CronPreview, PreviewedFire
from jobd.api.views.job_views import (
    ArtifactView,
    AttemptView,
    BatchView,
    CauseView,
    JobDetail,
    JobView,
)
from jobd.api.views.machine_views import NodeChange, NodeMachine
from jobd.api.views.node_views import ActorView, Condition, DrainView, LastChange, NodeView
from jobd.api.views.run_views import (
    PipelineDetail,
    PipelineView,
    RunDetail,
    RunView,
    StepView,
    WaitingGate,
)
from jobd.client.async_client import AsyncClient
from jobd.client.batches import Delivery
from jobd.client.client import Client
from jobd.client.consumer import AsyncConsumer, Consumer
from jobd.client.follow import Gap
from jobd.client.prefetch import Consumed
from jobd.client.producer import AsyncProducer, Producer
from jobd.client.sections import Stored
from jobd.client.streams import Records
from jobd.files.dataset_push import Pushed
from jobd.files.download import Downloaded

__all__ = [
    "Accepted",
    "ActorRow",
    "ActorView",
    "ApiReply",
    "ArtifactView",
    "AsyncClient",
    "AsyncConsumer",
    "AsyncProducer",
    "AttemptOutcome",
    "AttemptView",
    "BackfillView",
    "Backfilled",
    "BatchItem",
    "BatchView",
    "Binary",
    "BroadcastDetail",
    "BroadcastView",
    "CallView",
    "CauseLink",
    "CauseView",
    "Client",
    "ClientKeyPut",
    "ClientKeyView",
    "ClusterView",
    "Condition",
    "ConsensusView",
    "Consumed",
    "Consumer",
    "CronPreview",
    "CursorMove",
    "CursorView",
    "DatasetView",
    "Delivery",
    "DeliveryView",
    "Diagnosis",
    "DiskItemView",
    "DiskReport",
    "DiskView",
    "Downloaded",
    "DrainView",
    "Emitted",
    "EventView",
    "Finding",
    "FireView",
    "Fired",
    "FolderView",
    "ForeignProcess",
    "Gap",
    "GpuHolder",
    "GpuPause",
    "GpuView",
    "GraphStep",
    "GroupDetail",
    "GroupMoved",
    "GroupView",
    "HookDetail",
    "HookPut",
    "HookView",
    "JobDetail",
    "JobFileView",
    "JobStory",
    "JobView",
    "JoinTokenView",
    "KvItem",
    "LastChange",
    "LogLine",
    "Member",
    "MemberView",
    "Minted",
    "NewInvite",
    "NodeChange",
    "NodeCounts",
    "NodeLogLine",
    "NodeMachine",
    "NodeResult",
    "NodeStatus",
    "NodeView",
    "PartitionView",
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
    "QuorumView",
    "Record",
    "RecordView",
    "Records",
    "Redelivered",
    "ResultView",
    "RetentionView",
    "RunBegun",
    "RunDetail",
    "RunStory",
    "RunView",
    "ScheduleDetail",
    "ScheduleView",
    "SecretPut",
    "SecretView",
    "SourceView",
    "StepOutcome",
    "StepView",
    "Stored",
    "StreamView",
    "TokenView",
    "TopicDetail",
    "TopicSettings",
    "TopicView",
    "TriggerDetail",
    "TriggerPut",
    "TriggerView",
    "UpcomingFire",
    "WaitingGate",
    "WebhookView",
]
