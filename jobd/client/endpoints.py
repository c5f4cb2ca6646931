"""The API's operations as every client calls them: the library, functions, `jobctl` and MCP.

    Ops.get_job(job_id)                     # its value is the response's JSON, with every field
    Ops.get_job(job_id).into(JobDetail)     # its value is a typed view

The route table itself would load the whole node. `tests/unit/client/test_endpoints.py` compares it
with this table, and with the arguments of every call. The types of the JSON are generated from the
route table into `json_views.pyi`, so only a type checker reads them.
"""

from __future__ import annotations

import json
import os
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, Generic, Literal, TypeAlias, TypeVar

from actors import limits
from jobd.api.base.exchange import CLIENT_VERSION, PATH_PARAMETER, VERSION_HEADER, ClientRequest
from jobd.client.job_context import headers_of
from jobd.client.operation import Operation, json_body, mint_key, query_pairs
from jobd.system.machine import MACHINE_HEADER, this_machine

if TYPE_CHECKING:
    from jobd.client.json_views import Results
else:
    Results = object

T_co = TypeVar("T_co", covariant=True)
_YAML: Final = "application/yaml"  # which includes JSON
_BYTES: Final = "application/octet-stream"

Repetition: TypeAlias = Literal[
    "read",  # it only reads, and never sees an older state than the client has already seen
    "safe",  # sending it twice has the same effect as sending it once
    "keyed",  # it gets an idempotency key, by which the node recognizes a repeat
    "once",  # it is repeated only if the first request is known to have had no effect
]


class Endpoint(Generic[T_co]):
    """An operation's method and path. `takes_s` is the extra time that the node may need."""

    def __init__(
        self,
        route: str,
        repetition: Repetition,
        media_type: str = "application/json",
        *,
        takes_s: float = 0.0,
        probes_node: bool = False,
        saves: bool = False,
    ) -> None:
        self.method, _, self.path = route.partition(" ")
        self.repetition = repetition
        self.media_type = media_type
        self.takes_s = takes_s
        self.probes_node = probes_node
        self.saves = saves  # it may save a definition, so it states the machine that it comes from

    def __set_name__(self, owner: type, name: str) -> None:
        self.name = name

    @cached_property
    def parameters(self) -> tuple[str, ...]:
        """The names of the parameters in the path."""
        return tuple(name for name, _ in PATH_PARAMETER.findall(self.path))

    def __call__(self, /, *path: str | int, body: Any = b"", **query: Any) -> Operation[T_co]:
        """Return a call with these parameters of the path and the query. A dict is sent as JSON."""
        if isinstance(body, dict) and self.media_type != _BYTES:
            body = json.dumps(body).encode()
        params = dict(zip(self.parameters, map(str, path), strict=True))
        operation: Operation[T_co] = Operation(
            self.request(self.name, params, query, body),
            json_body,
            "once" if self.repetition == "once" else "safe",
            self.takes_s,
            is_read=self.repetition == "read",
            probes_node=self.probes_node,
        )
        return operation.with_key(mint_key()) if self.repetition == "keyed" else operation

    def request(
        self, name: str, params: dict[str, str], query: dict[str, Any], body: bytes
    ) -> ClientRequest:
        """Return a request to this route. Raises TypeError if the body is not bytes."""
        if not isinstance(body, bytes):
            raise TypeError(f"a value must be bytes, not {type(body).__name__}: encode it first")
        route = self.method, self.path, self.media_type
        headers = headers_of(os.environ)
        headers[VERSION_HEADER] = CLIENT_VERSION
        if self.saves:
            headers[MACHINE_HEADER] = this_machine()
        return ClientRequest(name, params, query_pairs(query), headers, body, *route)


def endpoint_named(name: str) -> Endpoint[Any]:
    """Return an operation's endpoint. That of an unknown name has no path, so it needs ZeroMQ."""
    found = getattr(Ops, name, None)
    return found if isinstance(found, Endpoint) else Endpoint("", "once")


class Ops(Results):
    """The endpoints, by the operation ids of `openapi.json`."""

    submit_job = Endpoint("POST /jobs", "keyed", _YAML, saves=True)
    submit_batch = Endpoint("POST /jobs/batch", "keyed")
    list_jobs = Endpoint("GET /jobs", "read")
    get_job = Endpoint("GET /jobs/{id}", "read")
    delete_job = Endpoint("DELETE /jobs/{id}", "once", takes_s=15.0)
    compare_jobs = Endpoint("GET /jobs/compare", "read")
    get_queue = Endpoint("GET /queue", "read")
    start_job_next = Endpoint("POST /jobs/{id}/next", "safe")
    hold_job = Endpoint("POST /jobs/{id}/hold", "safe")
    mark_job_seen = Endpoint("POST /jobs/{id}/seen", "safe")
    mark_run_seen = Endpoint("POST /runs/{id}/seen", "safe")
    release_job = Endpoint("POST /jobs/{id}/release", "safe")
    update_job = Endpoint("POST /jobs/{id}/update", "safe")
    keep_job = Endpoint("POST /jobs/{id}/keep", "safe")
    unkeep_job = Endpoint("DELETE /jobs/{id}/keep", "safe")
    cancel_job = Endpoint("POST /jobs/{id}/cancel", "safe")
    retry_job = Endpoint("POST /jobs/{id}/retry", "keyed")
    plan_job = Endpoint("POST /jobs/plan", "safe", _YAML)
    list_attempts = Endpoint("GET /jobs/{id}/attempts", "read")
    explain_job = Endpoint("GET /jobs/{id}/explain", "read")
    get_output = Endpoint("GET /jobs/{id}/output", "read")
    list_artifacts = Endpoint("GET /jobs/{id}/artifacts", "read")
    get_artifact = Endpoint("GET /jobs/{id}/artifacts/{name}", "read")

    list_results = Endpoint("GET /jobs/{id}/results", "read")
    list_job_files = Endpoint("GET /jobs/{id}/files", "read")
    get_job_file = Endpoint("GET /jobs/{id}/files/{path:.+}", "read")
    get_job_archive = Endpoint("GET /jobs/{id}/archive", "read")
    read_result_chunks = Endpoint("POST /jobs/{id}/results/chunks", "read", takes_s=5.0)
    read_job_chunks = Endpoint("POST /jobs/{id}/chunks", "read")
    list_job_folders = Endpoint("GET /jobs/{id}/folders", "read")
    open_job_folder = Endpoint("GET /jobs/{id}/folder", "read")
    list_folder_files = Endpoint("GET /jobs/{id}/folder/files", "read")
    get_folder_archive = Endpoint("GET /jobs/{id}/folder/archive", "read")
    read_folder_chunks = Endpoint("POST /jobs/{id}/folder/chunks", "read")
    list_live_folder = Endpoint("GET /jobs/{id}/live/folder", "read")
    get_live_file = Endpoint("GET /jobs/{id}/live/file", "read")

    read_logs = Endpoint("GET /jobs/{id}/logs", "read")
    stream_log_pages = Endpoint("GET /jobs/{id}/logs/pages", "safe")
    stream_logs = Endpoint("GET /jobs/{id}/logs/stream", "safe")
    summarize_jobs = Endpoint("GET /jobs/summary", "read")
    get_job_overview = Endpoint("GET /jobs/overview", "read")
    get_job_metrics = Endpoint("GET /jobs/{id}/metrics", "read")
    get_usage = Endpoint("GET /jobs/{id}/usage", "read")
    forward_port = Endpoint("GET /jobs/{id}/ports/{port}", "safe")
    forward_actor = Endpoint("GET /jobs/{id}/actor", "safe")
    exec_in_job = Endpoint("GET /jobs/{id}/exec", "safe")
    record_call = Endpoint("POST /jobs/{id}/calls", "safe")
    list_calls = Endpoint("GET /jobs/{id}/calls", "read")
    get_map = Endpoint("GET /maps/{id}", "read")
    why_job = Endpoint("GET /jobs/{id}/why", "read")
    why_run = Endpoint("GET /runs/{id}/why", "read")

    put_pipeline = Endpoint("PUT /pipelines/{name}", "safe", _YAML, saves=True)
    validate_pipeline = Endpoint("POST /pipelines/validate", "safe", _YAML)
    list_pipelines = Endpoint("GET /pipelines", "read")
    get_pipeline = Endpoint("GET /pipelines/{name}", "read")
    delete_pipeline = Endpoint("DELETE /pipelines/{name}", "once")
    trigger_pipeline = Endpoint("POST /pipelines/{name}/trigger", "keyed")
    list_runs = Endpoint("GET /runs", "read")
    list_pipeline_runs = Endpoint("GET /pipelines/{name}/runs", "read")
    get_run = Endpoint("GET /runs/{id}", "read")
    delete_run = Endpoint("DELETE /runs/{id}", "once", takes_s=60.0)
    draw_run = Endpoint("GET /runs/{id}/graph.svg", "read")
    list_run_events = Endpoint("GET /runs/{id}/events", "read")
    cancel_run = Endpoint("POST /runs/{id}/cancel", "once")
    rerun = Endpoint("POST /runs/{id}/rerun", "keyed")
    plan_rerun = Endpoint("GET /runs/{id}/rerun", "read")
    get_run_definition = Endpoint("GET /runs/{id}/definition", "read")
    answer_gate = Endpoint("POST /runs/{id}/gates/{step}", "once")

    start_broadcast = Endpoint("POST /broadcast", "keyed", _YAML)
    list_broadcasts = Endpoint("GET /broadcast", "read")
    get_broadcast = Endpoint("GET /broadcast/{id}", "read")
    stream_broadcast = Endpoint("GET /broadcast/{id}/stream", "safe")
    cancel_broadcast = Endpoint("POST /broadcast/{id}/cancel", "safe")

    list_events = Endpoint("GET /events", "read")
    emit_event = Endpoint("POST /events", "keyed")
    stream_events = Endpoint("GET /events/stream", "safe")
    list_job_events = Endpoint("GET /jobs/{id}/events", "read")

    list_topics = Endpoint("GET /streams", "read")
    get_topic = Endpoint("GET /streams/{topic}", "read")
    put_topic = Endpoint("PUT /streams/{topic}", "safe")
    delete_topic = Endpoint("DELETE /streams/{topic}", "once")
    produce_records = Endpoint("POST /streams/{topic}/records", "keyed")
    list_records = Endpoint("GET /streams/{topic}/partitions/{partition}/records", "read")
    produce_batch = Endpoint("POST /streams/{topic}/batches", "keyed", _BYTES)
    fetch_batches = Endpoint("GET /streams/{topic}/batches", "read")
    tail_topic = Endpoint("GET /streams/{topic}/tail", "safe")
    stream_changes = Endpoint("GET /changes", "safe")
    list_groups = Endpoint("GET /streams/{topic}/groups", "read")
    get_group = Endpoint("GET /streams/{topic}/groups/{group}", "read")
    put_group = Endpoint("PUT /streams/{topic}/groups/{group}", "once")
    delete_group = Endpoint("DELETE /streams/{topic}/groups/{group}", "once")
    skip_records = Endpoint("POST /streams/{topic}/groups/{group}/skip", "once")
    join_group = Endpoint("PUT /streams/{topic}/groups/{group}/members/{member}", "safe")
    send_heartbeat = Endpoint(
        "POST /streams/{topic}/groups/{group}/members/{member}/heartbeat", "read"
    )
    commit_offsets = Endpoint(
        "POST /streams/{topic}/groups/{group}/members/{member}/commit", "safe"
    )
    leave_group = Endpoint("DELETE /streams/{topic}/groups/{group}/members/{member}", "safe")

    list_definitions = Endpoint("GET /definitions", "read")
    get_definition = Endpoint("GET /definitions/{name}", "read")
    list_triggers = Endpoint("GET /triggers", "read")
    get_trigger = Endpoint("GET /triggers/{name}", "read")
    put_trigger = Endpoint("PUT /triggers/{name}", "once", _YAML, saves=True)
    delete_trigger = Endpoint("DELETE /triggers/{name}", "once")
    list_servers = Endpoint("GET /servers", "read")
    get_server = Endpoint("GET /servers/{name}", "read")
    forward_server = Endpoint("GET /triggers/{name}/tunnel", "safe")
    fire_trigger = Endpoint("POST /triggers/{name}/fire", "keyed")
    pause_trigger = Endpoint("POST /triggers/{name}/pause", "safe")
    resume_trigger = Endpoint("POST /triggers/{name}/resume", "safe")
    commit_batch = Endpoint("POST /jobs/{id}/commit", "once")
    redrive_group = Endpoint("POST /streams/{topic}/groups/{group}/redrive", "once")
    list_hooks = Endpoint("GET /hooks", "read")
    get_hook = Endpoint("GET /hooks/{name}", "read")
    put_hook = Endpoint("PUT /hooks/{name}", "once", _YAML, saves=True)
    delete_hook = Endpoint("DELETE /hooks/{name}", "once")
    list_deliveries = Endpoint("GET /hooks/{name}/deliveries", "read")
    send_hook_test = Endpoint("POST /hooks/{name}/test", "once")
    redeliver = Endpoint("POST /hooks/{name}/deliveries/{delivery}/redeliver", "once")
    receive_webhook = Endpoint("POST /webhooks/{path}", "once")

    list_namespaces = Endpoint("GET /kv", "read")
    list_values = Endpoint("GET /kv/{namespace}", "read")
    get_value = Endpoint("GET /kv/{namespace}/{key:.+}", "read")
    put_value = Endpoint("PUT /kv/{namespace}/{key:.+}", "once", _BYTES)
    delete_value = Endpoint("DELETE /kv/{namespace}/{key:.+}", "once")
    list_apps = Endpoint("GET /apps", "read")
    get_app = Endpoint("GET /apps/{name}", "read")
    put_app = Endpoint("PUT /apps/{name}", "safe", saves=True)
    deploy_app = Endpoint("PUT /apps/{name}/deploy", "safe", saves=True)
    get_deploy = Endpoint("GET /apps/{name}/deploy", "read")
    roll_back_app = Endpoint("POST /apps/{name}/rollback", "safe", saves=True)
    delete_app = Endpoint("DELETE /apps/{name}", "once")
    call_function = Endpoint("POST /apps/{name}/functions/{function}", "keyed")
    call_and_wait = Endpoint("POST /apps/{name}/call/{function}", "keyed")
    call_with_file = Endpoint("POST /apps/{name}/call/{function}/{parameter}", "keyed", _BYTES)
    get_app_status = Endpoint("GET /apps/{name}/status", "read")
    cancel_app_calls = Endpoint("POST /apps/{name}/cancel", "once", takes_s=120)
    retry_app_calls = Endpoint("POST /apps/{name}/retry", "once", takes_s=120)
    get_outcome = Endpoint("GET /jobs/{id}/outcome", "read")

    list_modules = Endpoint("GET /modules", "read")
    get_module = Endpoint("GET /modules/{module}", "read")
    put_module = Endpoint("PUT /modules/{module}", "once")
    delete_module = Endpoint("DELETE /modules/{module}", "once")

    upload_archive = Endpoint("POST /filesets", "safe", _BYTES)
    put_file_set = Endpoint("PUT /filesets/{digest}", "safe", takes_s=5.0)
    send_file_set = Endpoint("POST /filesets/{digest}/send", "safe", _BYTES, takes_s=5.0)
    put_file_times = Endpoint("PUT /filesets/{digest}/times", "safe", _BYTES)
    add_chunks = Endpoint("POST /filesets/{digest}/chunks", "safe", _BYTES)
    get_listing_chunk = Endpoint("GET /filesets/{digest}/listing/{chunk}", "read")
    list_workspaces = Endpoint("GET /workspaces", "read")
    get_workspace = Endpoint("GET /workspaces/{id}", "read")
    put_workspace = Endpoint("PUT /workspaces/{id}", "safe")
    delete_workspace = Endpoint("DELETE /workspaces/{id}", "once", takes_s=30.0)
    compare_workspace = Endpoint("POST /workspaces/{id}/compare", "read")
    delete_workspace_paths = Endpoint(
        "POST /workspaces/{id}/prune", "once", takes_s=limits.DISK_REQUEST_S
    )
    list_datasets = Endpoint("GET /datasets", "read")
    get_dataset = Endpoint("GET /datasets/{name}", "read")
    put_dataset = Endpoint("PUT /datasets/{name}", "safe")
    delete_dataset = Endpoint("DELETE /datasets/{name}", "once")
    read_dataset_chunks = Endpoint("POST /datasets/{name}/chunks", "read")
    begin_push = Endpoint("POST /datasets/{name}/push", "safe", takes_s=60.0)
    offer_chunks = Endpoint("POST /datasets/{name}/push/{node}/offer", "safe", takes_s=60.0)
    push_chunks = Endpoint("POST /datasets/{name}/push/{node}/chunks", "safe", _BYTES, takes_s=60.0)
    finish_push = Endpoint("POST /datasets/{name}/push/{node}/finish", "safe", takes_s=60.0)

    put_registration = Endpoint("PUT /registrations/{name}", "safe")
    delete_registration = Endpoint("DELETE /registrations/{name}", "once")
    list_upcoming = Endpoint("GET /schedules/upcoming", "read")
    preview_schedule = Endpoint("GET /schedules/{name}/preview", "read")
    list_schedules = Endpoint("GET /schedules", "read")
    get_schedule = Endpoint("GET /schedules/{name}", "read")
    put_definition = Endpoint("PUT /definitions/{name}", "safe", _YAML, saves=True)
    give_new_defaults = Endpoint("POST /new-defaults", "safe")
    plan_definition = Endpoint("POST /definitions/{name}/plan", "read", _YAML, saves=True)
    put_schedule = Endpoint("PUT /schedules/{name}", "safe", _YAML, saves=True)
    delete_schedule = Endpoint("DELETE /schedules/{name}", "once")
    pause_schedule = Endpoint("POST /schedules/{name}/pause", "safe")
    resume_schedule = Endpoint("POST /schedules/{name}/resume", "safe")
    fire_schedule = Endpoint("POST /schedules/{name}/fire", "keyed")
    backfill_schedule = Endpoint("POST /schedules/{name}/backfill", "keyed")
    get_backfill = Endpoint("GET /backfills/{id}", "read")
    cancel_backfill = Endpoint("POST /backfills/{id}/cancel", "once")
    get_job_source = Endpoint("GET /jobs/{id}/source", "read")
    get_schedule_source = Endpoint("GET /schedules/{name}/source", "read")
    get_trigger_source = Endpoint("GET /triggers/{name}/source", "read")
    get_pipeline_source = Endpoint("GET /pipelines/{name}/source", "read")

    list_tokens = Endpoint("GET /tokens", "read")
    create_token = Endpoint("POST /tokens", "keyed")
    list_dependents = Endpoint("GET /tokens/{id}/dependents", "read")
    update_token = Endpoint("POST /tokens/{id}/update", "safe")
    revoke_token = Endpoint("DELETE /tokens/{id}", "once")
    list_invites = Endpoint("GET /invites", "read")
    create_invite = Endpoint("POST /invites", "keyed")
    create_node_invite = Endpoint("POST /invites/nodes", "keyed")
    accept_invite = Endpoint("POST /invites/accept", "once")
    create_login_link = Endpoint("POST /sessions/links", "once")
    create_session = Endpoint("POST /sessions", "once")
    get_session = Endpoint("GET /sessions/self", "read")
    end_session = Endpoint("DELETE /sessions/self", "once")
    revoke_session = Endpoint("DELETE /sessions/{id}", "once")
    get_sign_in_choices = Endpoint("GET /sso", "safe")
    start_sign_in = Endpoint("GET /sso/start", "safe")
    sign_in = Endpoint("POST /sso/token", "once")
    list_providers = Endpoint("GET /sso/providers", "read")
    put_provider = Endpoint("PUT /sso/providers/{name}", "once")
    delete_provider = Endpoint("DELETE /sso/providers/{name}", "once")
    list_secrets = Endpoint("GET /secrets", "read")
    put_secret = Endpoint("PUT /secrets/{name}", "once", _BYTES, takes_s=15.0)
    delete_secret = Endpoint("DELETE /secrets/{name}", "once")

    run_query = Endpoint("POST /query", "safe")
    list_audit = Endpoint("GET /audit", "read")
    verify_audit = Endpoint("GET /audit/verify", "read")

    get_cluster = Endpoint("GET /cluster", "safe")
    add_member = Endpoint("POST /cluster/members", "once")
    remove_member = Endpoint("DELETE /cluster/members/{id}", "once")
    list_nodes = Endpoint("GET /nodes", "read")
    get_node = Endpoint("GET /nodes/{id}", "read")
    get_sole_copies = Endpoint("GET /nodes/{id}/sole-copies", "read")
    drain_node = Endpoint("POST /nodes/{id}/drain", "safe")
    adopt_node = Endpoint("POST /nodes/{id}/adopt", "safe")
    release_cluster = Endpoint("POST /cluster/release", "safe")
    cordon_node = Endpoint("POST /nodes/{id}/cordon", "safe")
    uncordon_node = Endpoint("POST /nodes/{id}/uncordon", "safe")
    get_retention = Endpoint("GET /cluster/retention", "read")
    preview_retention = Endpoint("GET /cluster/retention/preview", "read")
    set_retention = Endpoint("POST /cluster/retention", "safe")
    get_node_logs = Endpoint("GET /nodes/{id}/logs", "read")
    diagnose_node = Endpoint("GET /nodes/{id}/doctor", "safe", takes_s=limits.DOCTOR_S)
    get_node_disk = Endpoint("GET /nodes/{id}/disk", "safe", takes_s=limits.DISK_REQUEST_S)
    prune_node = Endpoint("POST /nodes/{id}/prune", "once", takes_s=limits.DISK_REQUEST_S)
    get_node_machine = Endpoint("GET /nodes/{id}/machine", "read")
    upgrade_node = Endpoint("POST /nodes/{id}/upgrade", "keyed")
    configure_node = Endpoint("POST /nodes/{id}/config", "keyed")
    restart_node = Endpoint("POST /nodes/{id}/restart", "keyed")
    list_gpus = Endpoint("GET /gpus", "read")
    pause_gpus = Endpoint("POST /nodes/{id}/gpus/pause", "safe")
    resume_gpus = Endpoint("POST /nodes/{id}/gpus/resume", "safe")
    list_pools = Endpoint("GET /pools", "read")
    get_pool = Endpoint("GET /pools/{name}", "read")
    get_series = Endpoint("GET /series", "read")
    list_join_tokens = Endpoint("GET /cluster/join-tokens", "read")
    create_join_token = Endpoint("POST /cluster/join-tokens", "keyed")
    revoke_join_token = Endpoint("DELETE /cluster/join-tokens/{id}", "once")
    get_ca = Endpoint("GET /cluster/ca", "safe")
    replace_ca = Endpoint("POST /cluster/ca/replace", "once")
    list_client_keys = Endpoint("GET /cluster/keys", "read")
    put_client_key = Endpoint("PUT /cluster/keys/{name}", "safe")
    delete_client_key = Endpoint("DELETE /cluster/keys/{name}", "once")
    list_actors = Endpoint("GET /actors", "read")
    get_actor = Endpoint("GET /actors/{address:.+}", "read", probes_node=True)
    stage_backup = Endpoint("POST /backups", "once")
    get_backup = Endpoint("GET /backups/{id}", "safe")
    read_backup = Endpoint("GET /backups/{id}/bytes", "safe")
    delete_backup = Endpoint("DELETE /backups/{id}", "safe")
    put_recovery_key = Endpoint("PUT /cluster/ca/recovery", "safe")
    list_attention = Endpoint("GET /attention", "read")
    list_referrers = Endpoint("GET /references", "read")
    get_status = Endpoint("GET /status", "safe")
