"""An isolated job's token starts and reads its children, and nothing else."""

from __future__ import annotations

import subprocess
import sys

import pytest

from jobd.api.routing.own_work import OWN_WORK
from jobd.api.table import ROUTES, operations
from jobd.client import Client
from tests.integration.node_process import NodeProcess, Refused, until
from tests.integration.python.jobs import log_of, submit_code
from tests.support.jobctl import Laptop

_APP = """\
import os, time, numpy, jobd
app = jobd.App("walled", isolated=True)

@app.job
def double(values):
    return values * 2

@app.job(isolated=False)
def trusted(): ...

@app.job
def slowly(value):
    time.sleep(0.6)
    return value * 2

@app.job
def sees(path):
    return os.path.exists(path)

@app.job
def parent(path):
    large = numpy.arange(400_000)
    results = [double.submit(large).result() for _ in range(2)]
    assert all((each == large * 2).all() for each in results)
    return [list(slowly.map([1, 2])), sees.submit(path).result()]

@app.job(durable=True)
def workflow():
    return double.submit(double.submit(1).result()).result()

@app.job
def climber():
    try:
        trusted.submit()
    except Exception as error:
        return str(error)

@app.server
class Model:
    def twice(self, value):
        return 2 * value

@app.server(isolated=False)
class Vault(Model): ...

@app.job
def ask(server):
    try:
        return jobd.get_server(server).twice(2)
    except Exception as error:
        return str(error)

if __name__ == "__main__":
    import sys
    print(parent.submit(sys.argv[1]).result(), workflow.submit().result())
"""


@pytest.fixture(scope="module")
def parent(node):
    """Return the id of a running isolated job, and a client with its token."""
    code = "import os, time\nprint(os.environ['JOBD_TOKEN'][::-1])\ntime.sleep(600)"
    job_id = submit_code(node, code, isolated=True, environment={"KEY": {"secret": "own"}})
    client = NodeProcess(node.data)
    client.url = node.url
    client.token = until(lambda: node.job(job_id)["attempt"] and log_of(node, job_id)).strip()[::-1]
    yield job_id, client
    node.call("POST", f"/jobs/{job_id}/cancel")
    node.ended(job_id)


def test_a_child_is_isolated_and_may_have_its_parents_secret(node, parent):
    _, client = parent
    line = f"test ! -e {node.data}/admin.token && echo ${{#X}} >$JOBD_OUTPUT"
    child = client.submit(shell=line, isolated=False, environment={"X": {"secret": "own"}})
    assert client.ended(child)["state"] == "succeeded"
    assert client.call("GET", f"/jobs/{child}/output") == len("own-value")
    assert node.job(child)["spec"]["isolated"] is True


@pytest.mark.parametrize(
    "keys",
    [
        {"environment": {"X": {"secret": "other"}}},
        {"files": [{"secret": "other"}]},
        {"files": [{"dataset": "rows"}]},
        {"files": [{"git": "https://127.0.0.1:1/private.git"}]},
        {"files": [{"url": "s3://bucket/key"}]},
        {"artifacts": [{"path": "out", "to": "s3://bucket/"}]},
        {"cwd": "/"},
        {"user": "root"},
        {"placement": {"pool": "ray"}},
        {"priority": 100},
        {"preempt": True},
        {"concurrency": {"key": "train", "max": 1, "on_limit": "cancel_running"}},
        {"trigger": {"every": "1h"}},
        {"type": "container", "image": "alpine", "cmd": None},
        {"type": "js", "code": "export function run() {}", "cmd": None},
    ],
    ids=str,
)
def test_a_child_gets_nothing_that_its_parent_lacks(parent, keys):
    job_id, client = parent
    spec = {"name": "child", "type": "command", "cmd": "true"} | keys
    spec = {key: value for key, value in spec.items() if value is not None}
    call = {"attempt": 1, "number": 1, "digest": "d", "action": spec}
    ways = {"/jobs": spec, "/jobs/batch": {"jobs": [spec]}, f"/jobs/{job_id}/calls": call}
    for path, body in list(ways.items())[: 1 if "trigger" in keys else None]:
        with pytest.raises(Refused, match=r"403.*an isolated job"):
            client.call("POST", path, body)


def test_it_downloads_a_childs_artifacts(node, parent, tmp_path):
    child = parent[1].submit(shell="echo a >a", artifacts=["a"])
    with Client(node.url, token=parent[1].token) as client:
        client.wait(child)
        client.download_files(child, to=tmp_path)
    assert (tmp_path / "a").read_text() == "a\n"


def test_other_jobs_do_not_exist_for_it(node, parent):
    job_id, client = parent
    other = node.ended(node.submit(shell="echo a >a", artifacts=["a"], isolated=True))["id"]
    for method, path in (("GET", ""), ("GET", "/logs"), ("GET", "/files"), ("POST", "/cancel")):
        with pytest.raises(Refused, match="404"):
            client.call(method, f"/jobs/{other}{path}")
    with pytest.raises(Refused, match="the artifacts of job"):
        client.submit(cmd="true", files=[{"job": other}])
    spec = {"name": "child", "type": "command", "cmd": "true"}
    with pytest.raises(Refused, match="403"):
        client.call("POST", f"/jobs?resume={other}", spec)
    child = client.call("POST", "/jobs", spec, {"JobD-Job": other})["id"]
    assert node.job(child)["cause"]["id"] == job_id


def test_its_idempotency_keys_are_not_those_of_other_jobs(node, parent):
    keys = {"cmd": "true", "idempotency": {"key": "nightly"}}
    assert parent[1].submit(**keys) != node.submit(**keys)
    request = (
        "POST",
        "/jobs",
        {"name": "a", "type": "command", "cmd": "true"},
        {"Idempotency-Key": "k"},
    )
    assert parent[1].call(*request)["id"] != node.call(*request)["id"]


def test_every_other_route_is_forbidden(parent):
    routes = operations()
    assert OWN_WORK.keys() <= {route.operation for route in ROUTES}
    for route in routes.values():
        if route.scope != "public" and route.operation not in OWN_WORK:
            with pytest.raises(Refused, match="403"):
                parent[1].call(route.method, route.path_with(dict.fromkeys(route.parameters, "x")))


def test_its_token_cannot_be_turned_into_that_of_an_ordinary_job(node, parent):
    client = NodeProcess(node.data)
    client.url, client.token = node.url, parent[1].token.replace("isolated.", "job.")
    with pytest.raises(Refused, match="401"):
        client.call("GET", "/jobs")


def test_functions_call_each_other_with_code_and_by_name(node, parent, tmp_path):
    (tmp_path / "walled.py").write_text(_APP)
    token, jobctl = str(node.data / "admin.token"), Laptop(node, tmp_path)
    environment = {"JOBD_DATA": str(node.data)}
    command = [sys.executable, "walled.py", token]
    printed = subprocess.check_output(command, cwd=tmp_path, env=environment, text=True)
    assert printed == "[[2, 4], False] 4\n"

    deployed = jobctl("app", "deploy", "walled:app")
    assert deployed.code == 0, deployed.err
    checks = node.call("GET", "/jobs?name=walled-deploy")["items"]
    assert {"isolated" in node.job(each["id"])["spec"] for each in checks} == {False, True}

    def result(function, *args):
        job_id = node.call("POST", f"/apps/walled/functions/{function}", {"args": args})["id"]
        assert node.ended(job_id)["state"] == "succeeded", log_of(node, job_id)
        return node.call("GET", f"/jobs/{job_id}/output")

    assert result("parent", token) == [[2, 4], False]
    assert result("workflow") == 4
    assert "can't call trusted, which isn't isolated" in result("climber")

    foreign = "import jobd\napp = jobd.App('other', isolated=True)\n@app.server\nclass Model: ..."
    (tmp_path / "other.py").write_text(foreign)
    jobctl("app", "deploy", "other:app")
    assert result("ask", "walled-model") == 4
    for server in "walled-vault", "other-model", "missing":
        assert "only the isolated classes of its own app" in result("ask", server)
    code = "import jobd\njobd.get_server('walled-model').twice(1)"
    forged = submit_code(parent[1], code, labels={"jobd.app": "walled"})
    assert node.ended(forged)["state"] == "failed"
    assert "only the isolated classes" in log_of(node, forged)
