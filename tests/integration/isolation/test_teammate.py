"""A teammate without the scope host gets no more rights through a job."""

from __future__ import annotations

import pytest

from tests.integration.isolation.conftest import new_node
from tests.integration.node_process import Refused, until
from tests.integration.python.conftest import write_wheel
from tests.integration.python.jobs import log_of
from tests.support.jobctl import Jobctl

_PARENT = """\
import os, jobd, jobd.client

def parent(path):
    client = jobd.client.Client()
    client.kv.put("team", "note", b"written")
    child = client.submit({"name": "child", "type": "command", "cmd": "ls", "args": [path]})
    return [os.path.exists(path), child.id]
"""
_SIGNING = """\
import os, pathlib, guestbook

def sign(name):
    data = pathlib.Path(os.environ["DATA"])
    for folder in (pathlib.Path.home(), pathlib.Path(guestbook.__file__).parent, "models"):
        pathlib.Path(folder, f"{name}.signed").touch()
    return [path.stem for path in data.rglob("*.signed")]
"""


def token_for(node, *scopes):
    made = node.call("POST", "/tokens", {"name": "bob", "scopes": ["read", "run", *scopes]})
    return {"Authorization": f"Bearer {made['token']}"}


def finished(node, job_id):
    return node.call("GET", f"/jobs/{job_id}?wait=60s&until=terminal")


def ran(node, token, **spec):
    return finished(node, node.call("POST", "/jobs", {"name": "try"} | spec, token)["id"])


def reading(path):
    return {"type": "command", "cmd": "head", "args": ["-c5", str(path)]}


def test_only_the_jobs_of_host_can_read_the_admin_token(node):
    spec = reading(node.data / "admin.token")
    job = ran(node, token_for(node), **spec)
    assert job["state"] == "failed"
    assert "No such file" in log_of(node, job["id"])
    assert "jobd_" in log_of(node, ran(node, token_for(node, "host"), **spec)["id"])


def test_a_python_job_keeps_the_other_scopes_and_its_child_is_isolated(node):
    path = str(node.data / "admin.token")
    code = {"type": "python", "code": _PARENT, "function": "parent", "input": {"path": path}}
    job = ran(node, token_for(node, "write"), **code)
    assert job["state"] == "succeeded", log_of(node, job["id"])
    sees_it, child = node.call("GET", f"/jobs/{job['id']}/output")
    assert not sees_it
    assert finished(node, child)["state"] == "failed"
    assert node.call("GET", "/kv/team")["items"]


def test_his_jobs_share_no_home_volume_or_package_with_the_isolated_jobs_of_host(node, shared):
    write_wheel(shared, "guestbook", "")
    uv = {"UV_FIND_LINKS": str(shared), "UV_OFFLINE": "1", "UV_NO_CONFIG": "1"}
    spec = {"type": "python", "code": _SIGNING, "function": "sign", "isolated": True}
    spec |= {"dependencies": ["guestbook"], "environment": uv | {"DATA": str(node.data)}}

    def signatures(name, token):
        job = ran(node, token, **spec, volumes=["models:models"], input={"name": name})
        assert job["state"] == "succeeded", log_of(node, job["id"])
        return sorted(node.call("GET", f"/jobs/{job['id']}/output"))

    assert signatures("ann", token_for(node, "host")) == ["ann"] * 3
    assert signatures("bob", token_for(node)) == ["bob"] * 3
    assert signatures("cy", token_for(node)) == ["bob"] * 3 + ["cy"] * 3
    assert signatures("ann", token_for(node, "host")) == ["ann"] * 3


def test_a_script_gains_nothing_when_an_admin_starts_it(node):
    child = reading(node.data / "admin.token")
    code = f"""export async function run() {{
        return (await jobd.jobs.wait(await jobd.jobs.submit({child | {"name": "heir"}}))).state
    }}"""
    saved = {"name": "script", "type": "js", "code": code, "trigger": "manual"}
    node.call("PUT", "/definitions/script", saved, token_for(node, "write"))
    job = finished(node, node.call("POST", "/triggers/script/fire", {})["id"])
    assert job["state"] == "succeeded", job["detail"]
    assert node.call("GET", f"/jobs/{job['id']}/output") == "failed"


def test_his_steps_are_isolated_whoever_starts_the_pipeline(node):
    pipeline = {"name": "steps", "jobs": {"read": reading(node.data / "admin.token")}}
    node.call("PUT", "/pipelines/steps", pipeline, token_for(node, "write"))
    run_id = node.call("POST", "/pipelines/steps/trigger", {})["run_id"]
    assert node.call("GET", f"/runs/{run_id}?wait=60s")["state"] == "failed"


def test_he_learns_that_the_live_files_of_another_job_need_host(node, tmp_path):
    job_id = node.submit(cmd="sleep", args=["60"])
    until(lambda: node.job(job_id)["state"] == "running")
    token = token_for(node)["Authorization"].removeprefix("Bearer ")
    jobctl = Jobctl({"JOBD_URL": node.url, "JOBD_TOKEN": token, "HOME": str(tmp_path)})
    said = jobctl("job", "files", job_id).err
    node.call("POST", f"/jobs/{job_id}/cancel", {})
    assert "token update NAME --host" in said
    assert "try again" not in said


def test_without_isolation_the_refusal_names_both_remedies(tmp_path):
    node = new_node(tmp_path, has_keys=False)
    node.patch("from actors.backends import bubblewrap; bubblewrap.NAME = 'no-bwrap'")
    try:
        node.start()
        with pytest.raises(Refused, match=r"(?s)bubblewrap.*--host"):
            ran(node, token_for(node), **reading("/etc/hostname"))
    finally:
        node.end()
