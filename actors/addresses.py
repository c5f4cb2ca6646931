"""The fixed addresses of a node's actors. Actors refer to each other only by address."""

from __future__ import annotations

from typing import Final

from actors.model.spec import pool_executor

AGENT: Final = "/agent"
API: Final = "/api"
BROADCASTS: Final = "/broadcasts"
CERTIFICATES: Final = "/certificates"
CONSUMERS: Final = "/consumers"
DETECTOR: Final = "/detector"
DEVICES: Final = "/devices"
DIALLER: Final = "/dialler"
DIRECTORY: Final = "/directory"
LOAD_SERIES: Final = "/load_series"
DISK_WATCH: Final = "/disk_watch"
AUDIT: Final = "/audit"
EVENT_BUS: Final = "/events"
EVICTOR: Final = "/evictor"
EXECUTION: Final = "/execution"
FILES: Final = "/files"
FILE_SETS: Final = "/file_sets"
TREES: Final = "/trees"
FOLDERS: Final = "/folders"
MOVES: Final = "/moves"
FORMATION: Final = "/formation"
GPUS: Final = "/gpus"
GROUP_LAGS: Final = "/group_lags"
GROUPS: Final = "/groups"
HISTORY: Final = "/history"
HOME: Final = "/home"
HEALTH: Final = "/health"
HOOKS: Final = "/hooks"
IMAGE: Final = "/image"
INCOMING: Final = "/incoming"
JOB_CALLS: Final = "/job_calls"
JOIN: Final = "/join"
CARRYOVER: Final = "/carryover"
KEEP_AWAKE: Final = "/keep_awake"
LEASES: Final = "/leases"
LOCAL_STOPS: Final = "/local_stops"
LOG: Final = "/log"
PARTITIONS: Final = "/partitions"
PEER_DOOR: Final = "/peer_door"
POOL_LEASES: Final = "/pool_leases"
REPLICA: Final = "/replica"
RUN_LOG: Final = "/run_log"
REGISTRATIONS: Final = "/registrations"
DEPLOYS: Final = "/deploys"
RESTART_WATCH: Final = "/restart_watch"
USAGE_SAMPLER: Final = "/usage_sampler"
OUTBOX_SENDER: Final = "/result_copier"
EXPIRY: Final = "/results"
RUNS: Final = "/runs"
SCHEDULER: Final = "/scheduler"
SCHEDULES: Final = "/schedules"
SEAL_KEYS: Final = "/seal_keys"
SERVERS: Final = "/servers"
SNAPSHOTS: Final = "/snapshots"
TOPIC_JOURNAL: Final = "/topic_journal"
TOPIC_READER: Final = "/topic_reader"
TOPIC_ROUTER: Final = "/topic_router"
TOPIC_UPKEEP: Final = "/topic_upkeep"
TOPIC_WRITER: Final = "/topic_writer"
TRIGGERS: Final = "/triggers"
TUNNELS: Final = "/tunnels"
WAKEUPS: Final = "/wakeups"
WANTED_NODES: Final = "/wanted_nodes"
WORKER_COUNTER: Final = "/worker_counter"


def partition(partition_id: str) -> str:
    """The entity of a partition, at each node that has a copy of it."""
    return f"/partition/{partition_id}"


def pipeline_run(run_id: str) -> str:
    """The entity that advances one run of a pipeline."""
    return f"/run/{run_id}"


def pool(name: str) -> str:
    """The link to the job supervisor of a pool."""
    return supervisor(pool_executor(name))


def slot(index: int) -> str:
    """The executor slot with this number."""
    return f"/slot/{index}"


def supervisor(executor: str) -> str:
    """The link to the job supervisor of an executor: a job type, or `pool/NAME`."""
    return f"/supervisor/{executor}"


def task_set(job_id: str) -> str:
    """The entity that advances one fanned-out job."""
    return f"/tasks/{job_id}"
