"""Every role on every route by every method, generated from the table: a new route is in by itself.

`SCOPE_OF` says which scope each operation is to have, apart from the table that the node serves by:
a route that is not in it, or that lost its scope, fails here.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from itertools import cycle
from typing import Final

import pytest

from actors import limits
from actors.model.scopes import SCOPES
from jobd.api.routing.route import SSE, WEBSOCKET, Route
from jobd.node.http.app import route_table
from tests.unit.http.facade import Facade, facade
from tests.unit.memory.node import NOW_MS

pytestmark = pytest.mark.quick

METHODS: Final = ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE")
SCOPE_OF: Final = {
    "public": {
        "accept_invite",
        "create_session",
        "get_ca",
        "get_installer",
        "get_liveness",
        "get_readiness",
        "get_sign_in_choices",
        "meet_tunnel",
        "receive_webhook",
        "sign_in",
        "start_sign_in",
    },
    "read": {
        "create_login_link",
        "draw_run",
        "get_run_definition",
        "plan_rerun",
        "end_session",
        "explain_job",
        "compare_jobs",
        "get_queue",
        "fetch_batches",
        *("get_actor", "forward_actor"),
        "get_server",
        "list_servers",
        "get_artifact",
        "get_backfill",
        "get_broadcast",
        "get_cluster",
        "get_retention",
        "preview_retention",
        "get_group",
        "get_hook",
        "get_job",
        "get_job_archive",
        "get_job_file",
        "get_job_source",
        *("get_app", "get_deploy", "list_apps"),
        "get_map",
        "get_module",
        "get_node",
        "get_openapi",
        "get_app_status",
        "get_outcome",
        "get_output",
        "get_pipeline",
        "get_pipeline_source",
        "get_run",
        "get_schedule",
        "get_schedule_source",
        "get_series",
        "get_session",
        "get_status",
        "get_topic",
        "get_trigger",
        "get_trigger_source",
        "get_job_metrics",
        "get_usage",
        "get_value",
        "list_actors",
        "list_artifacts",
        "list_attempts",
        "list_broadcasts",
        "list_calls",
        "list_deliveries",
        "list_events",
        "list_gpus",
        "list_pools",
        "get_pool",
        "list_groups",
        "list_hooks",
        "list_job_events",
        "list_job_files",
        "list_jobs",
        "list_results",
        "get_dataset",
        "list_datasets",
        *("get_workspace", "list_workspaces"),
        "list_modules",
        "list_namespaces",
        "list_nodes",
        "list_pipeline_runs",
        "list_pipelines",
        "list_records",
        "list_run_events",
        "list_runs",
        "list_schedules",
        "list_topics",
        "list_definitions",
        "get_definition",
        "list_triggers",
        "list_upcoming",
        "list_values",
        "plan_definition",
        "plan_job",
        "preview_schedule",
        "read_logs",
        "stream_changes",
        "stream_broadcast",
        "stream_events",
        "stream_log_pages",
        "stream_logs",
        *("summarize_jobs", "get_job_overview"),
        "tail_topic",
        "validate_pipeline",
        "why_job",
        *("list_attention", "list_referrers"),
        "read_job_chunks",
        "read_result_chunks",
        "list_job_folders",
        "get_sole_copies",
        "why_run",
        "revoke_session",
    },
    "run": {
        "exec_in_job",
        "forward_port",
        "forward_server",
        *(f"{method}_at_server" for method in ("get", "post", "put", "patch", "delete")),
        *("get_live_file", "list_live_folder"),
        *("get_folder_archive", "list_folder_files", "open_job_folder", "read_folder_chunks"),
        *("begin_push", "offer_chunks", "push_chunks", "finish_push"),
        *("put_dataset", "delete_dataset", "read_dataset_chunks"),
        *("add_chunks", "put_file_times"),
        *("compare_workspace", "put_workspace"),
        "answer_gate",
        "backfill_schedule",
        "call_and_wait",
        "call_function",
        "call_with_file",
        "cancel_backfill",
        "retry_app_calls",
        "cancel_app_calls",
        "cancel_broadcast",
        "cancel_job",
        *("hold_job", "release_job", "start_job_next", "update_job"),
        "cancel_run",
        "mark_job_seen",
        "mark_run_seen",
        "commit_batch",
        "fire_schedule",
        "fire_trigger",
        "get_listing_chunk",
        "put_file_set",
        "send_file_set",
        "record_call",
        "rerun",
        "retry_job",
        "start_broadcast",
        "submit_batch",
        "submit_job",
        "trigger_pipeline",
        "upload_archive",
    },
    "write": {
        "delete_workspace",
        "delete_workspace_paths",
        "commit_offsets",
        "cordon_node",
        *("delete_app", "deploy_app", "put_app", "roll_back_app"),
        "delete_group",
        "delete_hook",
        *("delete_job", "keep_job", "unkeep_job"),
        "delete_run",
        "delete_module",
        "delete_pipeline",
        "delete_registration",
        "delete_schedule",
        "delete_topic",
        "delete_trigger",
        "delete_value",
        "drain_node",
        "emit_event",
        "join_group",
        "leave_group",
        "pause_gpus",
        "pause_schedule",
        "pause_trigger",
        "produce_batch",
        "produce_records",
        *("put_definition", "give_new_defaults"),
        "put_group",
        "put_hook",
        "put_module",
        "put_pipeline",
        "put_registration",
        "put_schedule",
        "put_topic",
        "put_trigger",
        "put_value",
        "redeliver",
        "redrive_group",
        "resume_gpus",
        "resume_schedule",
        "resume_trigger",
        "send_heartbeat",
        "send_hook_test",
        "skip_records",
        "uncordon_node",
    },
    "admin": {
        "add_member",
        "adopt_node",
        "release_cluster",
        "create_invite",
        "create_join_token",
        "create_node_invite",
        "create_token",
        "delete_client_key",
        "delete_provider",
        "delete_secret",
        "configure_node",
        "diagnose_node",
        "get_node_disk",
        "prune_node",
        "get_node_logs",
        "get_node_machine",
        "restart_node",
        "upgrade_node",
        "list_audit",
        "list_client_keys",
        "list_dependents",
        "list_invites",
        "list_join_tokens",
        "list_providers",
        "list_secrets",
        "list_tokens",
        "put_client_key",
        "put_provider",
        "put_secret",
        "remove_member",
        "set_retention",
        "replace_ca",
        "revoke_join_token",
        "revoke_token",
        "update_token",
        "run_query",
        "stage_backup",
        "get_backup",
        "read_backup",
        "delete_backup",
        "put_recovery_key",
        "verify_audit",
    },
}
# No scope, each scope alone, and each scope missing from the rest, with and without `admin`.
ROLES: Final = [
    set(),
    *({scope} for scope in SCOPES),
    *(set(SCOPES) - {"admin", scope} for scope in SCOPES),
    set(SCOPES),
]


@cache
def _routes_at(concrete: str) -> list[Route]:
    return [route for path, route in route_table() if _some(path) == concrete]


@cache
def _some(path: str) -> str:
    return re.sub(r"{\w+(:[^}]*)?}", "x1", path)


def _route_of(method: str, concrete: str) -> Route | None:
    """Return the route that serves this, found without the node's own router.

    HEAD is a GET, but of a stream; /jobs/plan is not a job with the id `plan`.
    """
    for route in _routes_at(concrete):
        if method == route.method or (method, route.method) == ("HEAD", "GET"):
            return None if method == "HEAD" and route.produces in (SSE, WEBSOCKET) else route
    return None


PATHS: Final = sorted({path for path, _ in route_table()})
CASES: Final = [
    pytest.param(path, method, id=f"{method} {path}")
    for path in PATHS
    for method in METHODS
    if _route_of(method, _some(path))
]


@pytest.fixture(scope="module")
def shared() -> Iterator[Facade]:
    with pytest.MonkeyPatch.context() as patch:
        for name in ("REFUSED_BURST", "REQUESTS_BURST", "INSTALLS_BURST"):
            patch.setattr(limits, name, 1_000_000)
        with facade() as one:
            yield one


@pytest.fixture(scope="module")
def tokens(shared: Facade) -> list[tuple[set[str], str]]:
    """A token for every set of scopes; the gateway would give one without any scope all of them."""
    return [(role, shared.do(shared.node.mint, *(role or {"none"}))) for role in ROLES]


@pytest.fixture(scope="module")
def invalid(shared: Facade) -> list[str | None]:
    """No token, and an expired, a revoked and an unknown token."""
    expired = shared.do(shared.node.mint, *SCOPES, expires_ms=NOW_MS - 1)
    revoked = shared.do(shared.node.mint, *SCOPES)
    shared.do(shared.node.revoke, revoked)
    return [None, expired, revoked, "jobd_nobody_00"]


def test_every_operation_has_the_scope_that_it_is_to_have() -> None:
    wanted = {operation: scope for scope, them in SCOPE_OF.items() for operation in them}
    assert {route.operation: route.scope for _, route in route_table()} == wanted


def test_what_only_reads_never_changes() -> None:
    """A read token can't cause a change: whatever changes is in another scope.

    A webhook has its trigger's scheme in the place of a scope. A reader may log in and out.
    """
    assert [
        r.operation for _, r in route_table() if r.changes and r.scope in ("read", "public")
    ] == [
        "receive_webhook",
        "accept_invite",
        "create_login_link",
        "create_session",
        "end_session",
        "revoke_session",
        "sign_in",
    ]


URL: Final = "https://example.com/"
JOB: Final = {"name": "x", "type": "command", "cmd": "id"}


@pytest.mark.parametrize(
    ("path", "body"),
    [
        ("/pipelines/x", {"name": "x", "jobs": {"a": {"type": "command", "cmd": "id"}}}),
        ("/schedules/x", JOB | {"trigger": {"every": "1s"}}),
        ("/hooks/x", {"on": "a", "job": JOB}),
        ("/hooks/x", {"on": "a", "pipeline": "x"}),
        ("/hooks/z", {"on": "a", "webhook": {"url": URL, "headers": {"x": {"secret": "s"}}}}),
        ("/triggers/y", {"event": "a", "pipeline": "x"}),
    ],
)
def test_who_only_writes_defines_nothing_that_runs_or_tells_secrets(
    shared: Facade, path: str, body: dict[str, object]
) -> None:
    """Or `write`, which emits events and puts values, would be a shell as `run` is."""
    secret = {"Content-Type": "application/octet-stream"}
    assert shared.api("PUT", "/secrets/s", b"hunter2", headers=secret).status == 200
    for scopes, status in ((("write",), 403), (("write", "run"), 200)):
        token = shared.do(shared.node.mint, *scopes)
        assert shared.api("PUT", path, body, token=token).status == status


@pytest.mark.slow
@pytest.mark.parametrize(("path", "method"), CASES)
def test_who_may(client, tokens, invalid, path: str, method: str) -> None:
    """401 without a valid token, and 403 without the scope."""
    concrete = _some(path)
    route = _route_of(method, concrete)
    is_public = route.scope == "public"
    for token in invalid:
        status = client.status(method, concrete, token)
        assert status in ((200, 400, 404, 503) if is_public else (401,))
    for role, token in tokens:
        needs_host = route.operation in ("delete_module", "give_new_defaults")
        lacks_host = needs_host and role.isdisjoint(("run", "host"))  # a stored run includes host
        if is_public or (route.scope in role and not lacks_host) or "admin" in role:
            if route.produces != SSE:  # of no job: an open stream has no status to wait for
                assert client.status(method, concrete, token) not in (401, 403, 405)
        else:
            assert client.status(method, concrete, token) == 403, role


@pytest.mark.slow
@pytest.mark.parametrize("path", PATHS)
def test_only_a_valid_token_learns_that_a_path_lacks_a_method(
    shared, client, invalid, path: str
) -> None:
    concrete = _some(path)
    for method, token in zip(METHODS, cycle(invalid)):
        if _route_of(method, concrete) is None:
            assert client.status(method, concrete, token) == 401, method
            assert client.status(method, concrete, shared.token) == 405, method
