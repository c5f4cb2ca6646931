"""What a token with `read`, `run` and `write`, but without `host`, can do with each operation.

A new operation of the scope `run` or `write` fails here until you have classified it.
"""

from __future__ import annotations

from contextlib import closing

import pytest
from msgspec.structs import replace

from actors.core.placement import PoolRoom
from actors.core.security.expired_tokens import has_ended
from actors.core.security.job_token import job_token
from actors.core.sso.rules import admit, still_admits
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.dataset import Dataset
from actors.model.file_set import FileSet
from actors.model.ids import make_id
from actors.model.invite import Invite
from actors.model.provider import Provider, Rule
from actors.model.scopes import in_effect, to_store
from actors.model.spec import JobSpec
from actors.model.token import RevokedToken, Token
from jobd.api.routing.principal import authenticate, is_valid
from jobd.api.routing.without_host import WITHOUT_HOST
from jobd.node.http.app import route_table
from tests.integration.node_process import Refused
from tests.unit.http.members import set_level
from tests.unit.limits.node import JOB, STEP, ControlledNode

SCRIPT = {"name": "script", "type": "js", "code": "export function tick() {}"}
BOX = {"name": "box", "type": "container", "image": "alpine"}
FUNCTION = {"name": "f", "type": "python", "code": "def f(): pass", "function": "f"}
APP = {"bases": [FUNCTION], "functions": {"f": {}}}
PIPELINE = {"name": "test", "jobs": {"a": STEP}}
SAVED = JOB | {"trigger": "manual"}
NIGHTLY = JOB | {"trigger": {"cron": "0 3 * * *"}}
WORKSPACE = make_id(1, 1)
WEBSOCKET = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13"}
WEBSOCKET["Sec-WebSocket-Key"] = "A" * 22 + "=="

# Each stores new work, and has the method, the path and the body of a request.
CONFINING = {
    "submit_job": ("POST", "/jobs", JOB),
    "submit_batch": ("POST", "/jobs/batch", {"jobs": [JOB]}),
    "start_broadcast": (
        "POST",
        "/broadcast?wait=0",
        JOB | {"reduce": {"strategy": "js", "code": "export default () => 1"}},
    ),
    "put_definition": ("PUT", "/definitions/test", SAVED),
    "put_schedule": ("PUT", "/schedules/test", NIGHTLY),
    "put_trigger": ("PUT", "/triggers/test", JOB | {"trigger": {"event": "go"}}),
    "put_hook": ("PUT", "/hooks/test", {"on": "go", "job": JOB}),
    "put_pipeline": ("PUT", "/pipelines/test", PIPELINE),
    "put_app": ("PUT", "/apps/test", APP),
    "deploy_app": ("PUT", "/apps/test/deploy", APP),
}
# Each is allowed only for confined work. Its request follows that of an operation above.
CHANGING = {
    **{name: (name, *CONFINING[name]) for name in CONFINING if name.startswith(("put", "deploy"))},
    "delete_schedule": ("put_schedule", "DELETE", "/schedules/test", None),
    "delete_trigger": ("put_trigger", "DELETE", "/triggers/test", None),
    "delete_hook": ("put_hook", "DELETE", "/hooks/test", None),
    "delete_pipeline": ("put_pipeline", "DELETE", "/pipelines/test", None),
    "delete_app": ("put_app", "DELETE", "/apps/test", None),
    "roll_back_app": ("put_app", "POST", "/apps/test/rollback", {"version": 1}),
    "fire_trigger": ("put_definition", "POST", "/triggers/test/fire", {"args": ["x"]}),
    "fire_schedule": ("put_schedule", "POST", "/schedules/test/fire", {"environment": {"A": "b"}}),
    "submit_job": ("submit_job", "POST", "/jobs?retry_of={id}", JOB),
    "retry_job": ("submit_job", "POST", "/jobs/{id}/retry", {"args": ["x"]}),
    "update_job": ("submit_job", "POST", "/jobs/{id}/update", {"node": "n1"}),
    "exec_in_job": ("submit_job", "GET", "/jobs/{id}/exec", None),
    "forward_port": ("submit_job", "GET", "/jobs/{id}/ports/80", None),
    "list_live_folder": ("submit_job", "GET", "/jobs/{id}/live/folder", None),
    "get_live_file": ("submit_job", "GET", "/jobs/{id}/live/file?path=a", None),
}
WITH_OWN_TESTS = {
    *("put_registration", "delete_registration", "put_module", "record_call"),
    *("put_workspace", "delete_workspace", "delete_workspace_paths"),
    *("put_dataset", "delete_dataset", "begin_push", "finish_push"),
}
ONLY_HOST = {"delete_module": "DELETE /modules/m", "give_new_defaults": "POST /new-defaults"}
# None of these chooses what runs: they start saved work, steer work, or read and write data.
OPEN = """
answer_gate backfill_schedule call_and_wait call_function call_with_file redeliver redrive_group
rerun retry_app_calls send_hook_test trigger_pipeline
delete_at_server forward_server get_at_server patch_at_server post_at_server put_at_server
cancel_app_calls cancel_backfill cancel_broadcast cancel_job cancel_run delete_job delete_run
hold_job keep_job mark_job_seen mark_run_seen release_job start_job_next unkeep_job
pause_schedule pause_trigger resume_schedule resume_trigger
cordon_node drain_node pause_gpus resume_gpus uncordon_node
compare_workspace get_folder_archive list_folder_files open_job_folder read_folder_chunks
add_chunks get_listing_chunk put_file_set put_file_times send_file_set upload_archive
offer_chunks push_chunks read_dataset_chunks
delete_value emit_event put_value
commit_batch commit_offsets delete_group delete_topic join_group leave_group produce_batch
produce_records put_group put_topic send_heartbeat skip_records
"""


@pytest.fixture
def node():
    with closing(ControlledNode()) as started:
        started.node.executors = ("command", "python", "js", "container", "isolated")
        set_level(started, 13)
        yield started


@pytest.fixture
def bob(node):
    return token(node, "bob")


def token(node, name, *more):
    scopes = ["read", "run", "write", *more]
    return node.call("POST", "/tokens", {"name": name, "scopes": scopes})["token"]


def principal(node, text):
    return node.do(authenticate, node.node.state, f"Bearer {text}", node.node.host.clock.now_ms())


def needs_host(node, method, path, body=None, **more):
    answer = node.api(method, path, body, **more)
    return answer.status == 403 and "--host" in answer.json["remedy"]


def marks(node, kinds=("spec", "template")):
    def read():
        return [e.record.confined for kind in kinds for _, e in node.node.state.scan(f"{kind}/")]

    return node.do(read)


def test_every_operation_is_classified():
    guarded = {route.operation for _, route in route_table() if route.scope in ("run", "write")}
    allowed = {*CONFINING, *CHANGING, *WITH_OWN_TESTS, *OPEN.split()}
    assert guarded == allowed | ONLY_HOST.keys()
    assert WITHOUT_HOST.keys() == allowed


@pytest.mark.parametrize("request_line", ONLY_HOST.values())
def test_an_operation_that_is_not_listed_needs_host(node, bob, request_line):
    assert needs_host(node, *request_line.split(), token=bob)


@pytest.mark.parametrize("operation", CONFINING)
def test_his_work_is_confined_even_if_an_admin_starts_it(node, bob, operation):
    node.call(*CONFINING[operation], token=bob)
    if operation == "put_pipeline":
        node.call("POST", "/pipelines/test/trigger", {})
    if operation == "put_app":
        node.call("POST", "/apps/test/functions/f", {})
    if operation == "put_definition":
        node.call("POST", "/triggers/test/fire", {"args": ["x"]})
    node.pass_time(1)
    assert set(marks(node)) == {True}


@pytest.mark.parametrize("is_his", [False, True])
@pytest.mark.parametrize("operation", CHANGING)
def test_he_changes_only_confined_work(node, bob, operation, is_his):
    first, method, path, body = CHANGING[operation]
    made = node.call(*CONFINING[first], token=bob if is_his else token(node, "ann", "host"))
    path = path.format(id=made.get("id"))
    headers = WEBSOCKET if operation in ("exec_in_job", "forward_port") else None
    if is_his:
        assert node.api(method, path, body, token=bob, headers=headers).status not in (403, 422)
    else:
        assert needs_host(node, method, path, body, token=bob, headers=headers)


@pytest.mark.parametrize("operation", [name for name in CHANGING if name.startswith("delete")])
def test_write_without_run_deletes_the_work_of_host_but_cannot_replace_it(node, operation):
    first, *deletion = CHANGING[operation]
    node.call(*CONFINING[first])
    cleaner = node.do(node.node.mint, "write")
    node.call(*deletion, token=cleaner)
    assert node.api(*CONFINING[first], token=cleaner).status == 403


def test_write_without_run_deletes_the_registrations_and_workspaces_of_host(node):
    cleaner, path = node.do(node.node.mint, "write"), f"/workspaces/{WORKSPACE}"
    script = node.call("POST", "/jobs", SCRIPT)["id"]
    node.call("PUT", "/registrations/a", {"function": "tick", "cron": "0 * * * *", "job": script})
    node.call("DELETE", "/registrations/a", token=cleaner)
    node.call("PUT", path, {})
    node.run(node.submit(workspace={"id": WORKSPACE}))
    pruned = node.api("POST", f"{path}/prune", {"paths": ["a"]}, token=cleaner)
    assert "has no files" in pruned.json["detail"]
    node.call("DELETE", path, token=cleaner)


def test_he_starts_retries_and_calls_the_work_of_host_as_it_is(node, bob):
    for operation in ("put_definition", "put_app"):
        node.call(*CONFINING[operation])
    job_id = node.call("POST", "/triggers/test/fire", {"input": 1}, token=bob)["id"]
    node.run(job_id, code=1)
    node.call("POST", f"/jobs/{job_id}/retry?latest=true", {"input": 2}, token=bob)
    node.call("POST", f"/jobs/{job_id}/retry", {}, token=bob)
    node.call("POST", "/apps/test/functions/f", {}, token=bob)
    node.call("POST", "/jobs", {"name": "f", "type": "python", "deployed": "test/f"}, token=bob)
    assert marks(node, ["spec"]) == [False] * 5


def test_he_cannot_replace_a_definition_by_another_kind_or_count_for_it(node, bob):
    node.call(*CONFINING["put_trigger"])
    assert needs_host(node, "PUT", "/definitions/test?replace=trigger/test", NIGHTLY, token=bob)
    assert needs_host(node, "POST", "/jobs?trigger=test", JOB, token=bob)


def test_no_repeat_of_his_job_lifts_its_confinement(node, bob):
    node.call(*CONFINING["put_definition"], token=bob)
    job_id = node.call("POST", "/triggers/test/fire", {"args": ["his"]}, token=bob)["id"]
    node.run(job_id, code=1)
    node.call(*CONFINING["put_definition"])
    assert marks(node, ["template"]) == [False]
    node.call("POST", f"/jobs/{job_id}/retry?latest=true", {}, token=bob)
    node.call("POST", f"/jobs?retry_of={job_id}", JOB)
    assert marks(node, ["spec"]) == [True] * 3


def test_host_takes_a_hook_over_by_applying_the_same_file(node, bob):
    hook = {"name": "test", "on": "go", "job": JOB}
    for sender, is_confined in ((bob, True), (node.token, False)):
        node.call("PUT", "/definitions/test?file=hook.yaml", hook, token=sender)
        assert marks(node) == [is_confined]


@pytest.mark.parametrize("is_his", [False, True])
def test_a_reader_previews_an_unchanged_definition_as_unchanged(node, bob, is_his):
    node.call("PUT", "/definitions/test?file=a", SAVED, token=bob if is_his else node.token)
    reader = node.do(node.node.mint, "read")
    plan = node.call("POST", "/definitions/test/plan?file=a", SAVED, token=reader)
    assert plan["result"] == "unchanged"


def test_a_registration_is_confined_if_its_script_or_its_sender_is(node, bob):
    his, hers = (node.call("POST", "/jobs", SCRIPT, token=t)["id"] for t in (bob, node.token))
    wish = {"function": "tick", "cron": "0 * * * *"}
    node.call("PUT", "/registrations/a", wish | {"job": his})
    node.call("PUT", "/registrations/b", wish | {"job": hers}, token=bob)
    node.call("PUT", "/registrations/c", wish | {"job": hers})
    assert marks(node, ["template"]) == [True, True, False]
    assert needs_host(node, "PUT", "/registrations/c", wish | {"job": his}, token=bob)
    assert needs_host(node, "DELETE", "/registrations/c", token=bob)
    node.call("DELETE", "/registrations/b", token=bob)


def test_he_stores_a_new_module_but_changes_none(node, bob):
    node.call("PUT", "/modules/m", {"code": "export default 1"}, token=bob)
    assert needs_host(node, "PUT", "/modules/m", {"code": "export default 2"}, token=bob)


@pytest.mark.parametrize("is_his", [False, True])
@pytest.mark.parametrize("user", ["definitions", "apps"])
def test_he_changes_no_dataset_that_the_work_of_host_uses(node, bob, user, is_his):
    job_id = node.submit()
    digest = "a" * 64
    held = {
        keys.dataset("model"): Dataset(digest, 1, 1, "n1", 1),
        keys.file_set(digest): FileSet(1, 1, ("n1",)),
    }
    node.do(node.node.commit, Txn((), tuple((key, encode(each)) for key, each in held.items())))
    files = {"files": [{"dataset": "model"}]}
    body = SAVED | files if user == "definitions" else APP | {"bases": [FUNCTION | files]}
    node.call("PUT", f"/{user}/test", body, token=bob if is_his else node.token)
    for method, path, body in (
        ("PUT", "", {"job": job_id}),
        ("POST", "/push", {}),
        ("POST", "/push/n1/finish", {"set": "b" * 64}),
        ("DELETE", "", None),
    ):
        assert needs_host(node, method, f"/datasets/model{path}", body, token=bob) != is_his


def test_the_child_of_his_durable_function_is_confined(node, bob):
    job_id = node.call("POST", "/jobs", FUNCTION | {"durable": True}, token=bob)["id"]
    own = node.do(job_token, node.node.state, node.do(node.node.start, job_id))
    call = {"attempt": 1, "number": 1, "digest": "a" * 16, "action": JOB}
    node.call("POST", f"/jobs/{job_id}/calls", call, token=own)
    assert marks(node) == [True, True]


@pytest.mark.parametrize("isolated", [False, True])
@pytest.mark.parametrize("has_run", [False, True])
def test_he_has_workspaces_of_his_own(node, bob, has_run, isolated):
    his, path = make_id(1, 2), f"/workspaces/{WORKSPACE}"
    for id_, sender in ((WORKSPACE, node.token), (his, bob)):
        node.call("PUT", f"/workspaces/{id_}", {}, token=sender)
        spec = JOB | {"workspace": {"id": id_}, "isolated": isolated}
        job_id = node.call("POST", "/jobs", spec, token=sender)["id"]
        if has_run:
            node.run(job_id)
    assert needs_host(node, "POST", "/jobs", JOB | {"workspace": {"id": WORKSPACE}}, token=bob)
    assert needs_host(node, "PUT", path, {}, token=bob)
    assert needs_host(node, "POST", f"{path}/prune", {"paths": ["a"]}, token=bob)
    assert needs_host(node, "DELETE", path, token=bob)
    node.call("POST", "/jobs", BOX | {"workspace": {"id": his}}, token=bob)
    with pytest.raises(Refused, match="only isolated runs"):
        node.submit(workspace={"id": his})
    node.submit(workspace={"id": his}, isolated=True)  # it may run his code, so it is confined
    node.submit(workspace={"id": WORKSPACE}, isolated=True)
    assert sorted(marks(node)) == [False] * 2 + [True] * 3


@pytest.mark.parametrize(
    "spec",
    [
        JOB | {"user": "root"},
        JOB | {"cwd": "/srv", "artifacts": ["admin.token"]},
        BOX | {"network": "host"},
        BOX | {"network": "databases"},
        BOX | {"devices": ["/dev/dri"]},
        BOX | {"volumes": ["/srv:/srv:z"]},
    ],
)
def test_privileges_are_refused_when_he_submits_or_saves(node, bob, spec):
    assert needs_host(node, "POST", "/jobs", spec, token=bob)
    saved = spec | {"trigger": "manual"}
    assert needs_host(node, "PUT", f"/definitions/{spec['name']}", saved, token=bob)
    step = {key: value for key, value in spec.items() if key != "name"}
    assert needs_host(node, "PUT", "/pipelines/test", PIPELINE | {"jobs": {"a": step}}, token=bob)


def test_kubernetes_needs_no_isolation_and_ray_needs_host(node, bob):
    node.node.executors = ("command",)
    node.node.pools = {
        kind: PoolRoom(kind=kind, slots=1, ahead=1) for kind in ("ray", "kubernetes")
    }
    node.call("POST", "/jobs", BOX | {"placement": {"pool": "kubernetes"}}, token=bob)
    with pytest.raises(Refused, match="need the scope host"):
        node.call("POST", "/jobs", JOB | {"placement": {"pool": "ray"}}, token=bob)
    assert needs_host(node, "POST", "/jobs", JOB, token=bob)


def test_a_job_inherits_host_but_never_admin(node, bob):
    found = []
    for sender in (node.token, bob):
        job_id = node.call("POST", "/jobs", FUNCTION, token=sender)["id"]
        own = node.do(job_token, node.node.state, node.do(node.node.start, job_id))
        found.append(set(principal(node, own).scopes) - {"read", "run", "write"})
    assert found == [{"host"}, set()]


@pytest.mark.parametrize("is_his", [False, True])
def test_saved_work_has_the_host_of_its_author_whoever_starts_it(node, bob, is_his):
    author, starter = (bob, node.token) if is_his else (node.token, bob)
    node.call("PUT", "/definitions/f", FUNCTION | {"trigger": "manual"}, token=author)
    job_id = node.call("POST", "/triggers/f/fire", {}, token=starter)["id"]
    own = node.do(job_token, node.node.state, node.do(node.node.start, job_id))
    node.call("POST", "/jobs", JOB, token=own)
    assert marks(node, ["spec"]) == [is_his] * 2


def test_host_is_nothing_without_run(node):
    with pytest.raises(Refused, match="nothing without run"):
        node.call("POST", "/tokens", {"name": "x", "scopes": ["read", "host"]})


def test_a_token_from_before_the_upgrade_has_host_until_an_admin_chooses(node):
    def listed(**more):
        items = node.call("GET", "/attention", **more)["items"]
        return " ".join(item["detail"] for item in items if item["kind"] == "token")

    set_level(node, 12)
    ann, old = token(node, "ann"), token(node, "old")
    assert not listed()
    set_level(node, 13)
    token(node, "new")
    assert "`jobctl token update ann old --no-host`" in listed()
    assert not listed(token=ann)
    connected = principal(node, old)
    assert connected.may("host")
    for text, has_host in ((ann, True), (old, False)):
        node.call("POST", f"/tokens/{text.split('_')[1]}/update", {"host": has_host})
        assert principal(node, text).may("host") == has_host
    assert not listed()
    assert not node.do(is_valid, node.node.state, connected, 0)
    scopes = {each["name"]: set(each["scopes"]) for each in node.call("GET", "/tokens")["items"]}
    assert scopes["old"] == scopes["new"] == scopes["ann"] - {"host"} == {"read", "run", "write"}


def test_a_sign_in_rule_from_before_the_upgrade_has_host(node):
    rule = Rule({"sub": ("me",)}, ("run",), ())
    provider = Provider(
        "https://id.example.org", "ci", for_people=False, rules=(rule,), ttl_ms=1000
    )
    node.do(node.node.commit, Txn((), ((keys.provider("ci"), encode(provider)),)))
    (item,) = node.call("GET", "/attention")["items"]
    assert "sign-in rules of ci" in item["detail"]
    made = admit("ci", provider, {"sub": "me"}, b"", 0)
    assert "host" in in_effect(made.scopes)
    confining = replace(provider, rules=(replace(rule, scopes=to_store(["run"])),))
    assert not still_admits(confining, made, made.identity)
    node.do(
        node.node.commit,
        Txn((), ((keys.provider("ci"), encode(confining)), (keys.token("t"), encode(made)))),
    )
    assert not node.do(has_ended, node.node.state, "t", 0)


@pytest.mark.parametrize(
    ("scopes", "words"), [(["admin", "run"], "includes it in admin"), (["read"], "lacks the scope")]
)
def test_host_changes_only_beside_run(node, scopes, words):
    made = node.call("POST", "/tokens", {"name": "x", "scopes": scopes})
    with pytest.raises(Refused, match=words):
        node.call("POST", f"/tokens/{made['id']}/update", {"host": False})


def test_a_token_that_is_gone_is_neither_valid_nor_updated(node):
    text = token(node, "ann", "host")
    connected = principal(node, text)
    node.do(node.node.revoke, text)
    assert not node.do(is_valid, node.node.state, connected, 0)
    assert node.api("POST", f"/tokens/{connected.token_id}/update", {"host": True}).status == 404


def test_an_expired_token_is_not_listed(node):
    node.do(node.node.mint, "run", expires_ms=1)
    assert node.call("GET", "/attention")["items"] == []


@pytest.mark.parametrize("chosen", [["run"], ["run", "host"]])
def test_an_older_node_never_reads_a_choice_about_host(chosen):
    """It would ignore the choice, and run the token's jobs without isolation."""
    scopes = to_store(chosen)
    records = (
        Token("t", b"", scopes, 0),
        RevokedToken("t", scopes, (), 0),
        Invite("t", scopes, b"", 0, 0),
        Provider("https://id", "ci", False, (Rule({}, scopes, ()),), 1),
        JobSpec(name="j", type="wasm", confined=True),
    )
    assert {encode(record)[0] for record in records} == {13}


def test_one_node_that_can_isolate_is_enough_even_if_it_is_away(node, bob):
    node.do(node.node.record_profile)
    node.node.executors = ("command",)
    node.call("POST", "/jobs", JOB, token=bob)
