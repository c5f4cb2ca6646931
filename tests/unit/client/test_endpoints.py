"""The clients' table of operations, and every call of it, agree with the node's route table."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import msgspec
import pytest

import jobd
from actors.errors import InvalidInput, NotFound
from jobd.api.routing.query import ReadQuery
from jobd.api.routing.route import ANY_TYPE, PROXIED, SSE, WEBSOCKET
from jobd.api.table import ROUTES
from jobd.client.endpoints import Endpoint, Ops, endpoint_named

SOURCE = Path(jobd.__file__).parent
ENDPOINTS = {name: each for name, each in vars(Ops).items() if isinstance(each, Endpoint)}
# A server defines the requests below its own path, and only nodes meet in a tunnel.
FOR_CLIENTS = {
    route.operation: route
    for route in ROUTES
    if route.produces != PROXIED and route.operation != "meet_tunnel"
}
# Operations that no command or method names. `jobctl api` and `Client.api` can call any of them.
WITHOUT_CLIENT = {
    "for curl": "get_folder_archive get_job_archive get_job_file upload_archive receive_webhook",
    "for browsers": "create_session end_session get_series get_sign_in_choices stream_changes",
    "for the UI's viewer": "get_live_file",
    "for handles of actors": "forward_actor",
    "for other languages": "call_and_wait call_with_file get_outcome",
    "for `jobd.get_function`": "call_function",
    "for jobs": "put_registration delete_registration record_call",
    "the steps of a push": "begin_push offer_chunks push_chunks finish_push",
}
ONLY_IN_LIBRARY = {
    "shared transfers": "add_chunks put_file_set get_listing_chunk open_job_folder "
    "put_dataset put_file_times read_dataset_chunks read_folder_chunks read_job_chunks "
    "read_result_chunks send_file_set",
    "for the Python in which jobctl deploys": "deploy_app put_app",
    "shared with jobctl": "compare_workspace get_deploy put_workspace roll_back_app "
    "stream_log_pages",
    "`apply` covers them": "put_pipeline put_schedule put_trigger",
    "binary records": "fetch_batches produce_batch",
    "made for the UI": "get_map summarize_jobs",
}
ONLY_IN_JOBCTL = {
    "tunnels": "exec_in_job forward_port forward_server list_live_folder",
    "for people": "list_attention mark_job_seen mark_run_seen",
    "for screens": "get_definition get_job_overview",
    "for `apply`": "plan_definition put_definition",
    "upgrades": "give_new_defaults",
    "logging in": "accept_invite sign_in start_sign_in",
    "backups": "delete_backup get_backup put_recovery_key read_backup stage_backup",
    "other methods cover them": "list_pipeline_runs list_records stream_broadcast",
}


@pytest.fixture(scope="module")
def calls() -> list[ast.Call]:
    """All calls in the modules that use the table."""
    texts = (path.read_text() for path in SOURCE.rglob("*.py"))
    nodes = (node for text in texts if "Ops." in text for node in ast.walk(ast.parse(text)))
    return [node for node in nodes if isinstance(node, ast.Call)]


def test_each_route_has_an_endpoint_with_its_method_and_path() -> None:
    assert {name: (each.method, each.path) for name, each in ENDPOINTS.items()} == {
        name: (route.method, route.path) for name, route in FOR_CLIENTS.items()
    }


def test_each_endpoint_sends_only_what_its_route_accepts() -> None:
    for name, endpoint in ENDPOINTS.items():
        route = FOR_CLIENTS[name]
        assert {endpoint.media_type, ANY_TYPE} & set(route.accepts), name
        assert (endpoint.repetition == "keyed") == route.repeatable, name
        assert endpoint.repetition != "read" or issubclass(route.query, ReadQuery), name
        assert endpoint.repetition != "once" or route.changes, name


def test_a_read_of_the_store_sees_the_earlier_writes_of_its_client() -> None:
    assert {
        name
        for name, route in FOR_CLIENTS.items()
        if issubclass(route.query, ReadQuery)
        and route.produces not in (SSE, WEBSOCKET)
        and ENDPOINTS[name].repetition != "read"
    } == {
        *("get_status", "get_cluster", "diagnose_node", "get_node_disk"),  # what this node knows
        *("plan_job", "run_query", "validate_pipeline"),
    }


@pytest.mark.slow
def test_each_call_has_the_parameters_of_its_route(calls) -> None:
    found = [(m[1], c) for c in calls if (m := re.fullmatch(r"Ops\.(\w+)", ast.unparse(c.func)))]
    assert len(found) > 100
    for name, call in found:
        route = FOR_CLIENTS[name]
        known = {field.encode_name for field in msgspec.structs.fields(route.query)}
        known |= {None} if route.body is None else {None, "body"}
        assert {keyword.arg for keyword in call.keywords} <= known, ast.unparse(call)
        if not any(isinstance(argument, ast.Starred) for argument in call.args):
            assert len(call.args) == len(route.parameters), ast.unparse(call)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("folder", "lacks"), [("cli", ONLY_IN_LIBRARY), ("client", ONLY_IN_JOBCTL)]
)
def test_both_clients_offer_each_operation_or_have_a_reason(folder, lacks) -> None:
    text = "".join(path.read_text() for path in (SOURCE / folder).rglob("*.py"))
    excused = " ".join((WITHOUT_CLIENT | lacks).values()).split()
    assert ENDPOINTS.keys() - set(re.findall(r"\bOps\.(\w+)", text)) == set(excused)


@pytest.mark.slow
def test_each_response_is_decoded_as_the_type_that_its_route_returns(calls) -> None:
    forms = r"Ops\.(\w+)\(.*\.into(?:_items)?\((\w+)\)", r"pages\(Ops\.(\w+)\(.*\), (\w+).*"
    texts = map(ast.unparse, calls)
    found = {match.groups() for text in texts for f in forms if (match := re.fullmatch(f, text))}
    found.remove(("list_records", "Page"))  # jobctl prints the records without decoding them
    assert len(found) > 100
    assert found == {(name, FOR_CLIENTS[name].returns.__name__) for name, _ in found}


def test_a_parameter_stays_in_its_part_of_the_url() -> None:
    assert Ops.get_pool("a/b?c", job="d&e").request.target == "/api/v1/pools/a%2Fb%3Fc?job=d%26e"
    assert Ops.get_value("a b", "c/d#").request.target == "/api/v1/kv/a%20b/c/d%23"


def test_a_query_repeats_lists_and_omits_none() -> None:
    listed = Ops.list_jobs(state=("a", "b"), name="", q=None, fold_maps=True, limit=1)
    query = listed.with_query(limit=2).request.target.partition("?")[2]
    assert query == "state=a&state=b&name=&fold_maps=true&limit=2"


def test_a_conditional_change_is_not_repeated() -> None:
    put = Ops.put_pipeline("a")
    assert put.only_if(None).again == "safe"
    assert put.only_if(0).again == put.only_if(is_new=True).again == "once"


def test_each_submission_has_its_own_key_unless_the_caller_chooses_one() -> None:
    assert Ops.submit_job().with_key(None).key not in ("", Ops.submit_job().key)
    assert Ops.submit_job().with_key("a").request.headers["Idempotency-Key"] == "a"
    with pytest.raises(InvalidInput, match="empty"):
        Ops.submit_job().with_key("")


def test_an_unknown_operation_has_no_url() -> None:
    request = endpoint_named("newer").request("newer", {}, {}, b"")
    with pytest.raises(NotFound, match="newer"):
        _ = request.target
