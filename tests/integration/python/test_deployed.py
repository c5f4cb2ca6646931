"""An app is deployed once, and a service with a narrow token calls it by name."""

from __future__ import annotations

import asyncio
import os
import re
import subprocess
import sys
from base64 import b64decode
from pathlib import Path
from urllib.parse import urlencode

import numpy
import pytest

import jobd
from actors.errors import Forbidden, InvalidInput, NotFound
from jobd.client import Client
from jobd.client.endpoints import Ops
from tests.integration.node_process import Refused, until
from tests.support.forking.commands import forked
from tests.support.jobctl import MODULE, Jobctl

_BINARY = "application/octet-stream"
_TASKS = """\
import pathlib, time, jobd
app = jobd.App("store", project=True, environment={{"PASSWORD": "hidden"}})

@app.job
def price(item: str, times: int = 1):
    return [item * times, pathlib.Path("price.txt").read_text(), {version}]

@app.job
def size(data: bytes) -> int:
    return len(data)

@app.job
def zeros(count: int) -> bytes:
    return bytes(count)

@app.job
def describe(scan: jobd.File, note: str = ""):
    return [note, scan.path.name, scan.path.stat().st_size]

@app.job
def echo(value):
    return value

@app.job
def relay(gate: str):
    while not pathlib.Path(gate).exists():
        time.sleep(0.05)
    return [{version}, price.submit("a").result()[-1]]

@app.job(durable=True)
def workflow(gate: str):
    return [{version}, relay.submit(gate).result()[0]]

@app.job(resources={{"gpu": 1}})
def embed(text): ...

@app.job
def broken():
    return len(1)

app.schedule("nightly", price.spec("b"), cron="0 3 * * *")
app.schedule("slow", price.options(timeout="9m").spec("c"), cron="0 4 * * *")
{more}
"""


@pytest.fixture
def deploy(node, tmp_path):
    files = {"requirements.txt": "", "price.txt": "5", ".gitignore": "*.mo", "es.mo": ""}
    for name, text in files.items():
        (tmp_path / name).write_text(text)

    def deploy(version, more="", code=0, flags=()):
        (tmp_path / "store.py").write_text(_TASKS.format(version=version, more=more))
        env = os.environ | {"JOBD_DATA": str(node.data), "PYTHONDONTWRITEBYTECODE": "1"}
        return Jobctl(env, tmp_path, MODULE)("app", "deploy", "store:app", *flags, code=code).err

    yield deploy
    for name in "nightly", "slow":
        node.call("DELETE", f"/schedules/store-{name}")
    node.call("DELETE", "/apps/store")


@pytest.fixture
def admin(node):
    with Client(node.url, token=node.token) as client:
        yield client


def narrow(admin, node, grant="app/store"):
    return Client(node.url, token=admin.tokens.create("site", only=[grant]).token)


def function(client, name, **options):
    return jobd.get_function("store", name).options(client=client, **options)


def test_a_deploy_reaches_the_work_that_exists_unless_it_is_broken(deploy, admin, node, tmp_path):
    said = deploy(1)
    assert "version 1 is current" in said and "ignored files are left out: es.mo" in said
    assert "unchecked" in said and not admin.apps.get("store").checked  # no node has a GPU
    site, gate = narrow(admin, node), tmp_path.parent / f"{tmp_path.name}-gate"
    assert function(site, "price").submit("a", times=2).result(60) == ["aa", "5", 1]
    held = function(site, "price", delay="1ms").submit("a")
    held.result(60)
    jobd.Call(slow := admin.schedules.fire("store-slow").id, admin).result(60)
    queued = function(site, "price", delay="5s").submit("a")
    admin.hold(queued.id)
    relay, workflow = (function(site, name).submit(str(gate)) for name in ("relay", "workflow"))
    until(lambda: admin.get_job(relay).state == "running" and admin.get_job(workflow).attempt)

    assert "no_such_module" in deploy(
        2, "if 'JOBD_JOB_ID' in __import__('os').environ: import no_such_module", 1
    )
    assert "'typo'" in deploy(2, "app.job(around='store:typo')(broken.__wrapped__)", 1)
    assert "functions.f.cache: expected" in deploy(2, "@app.job(cache=True)\ndef f(): ...", 1)
    assert "no known node can run embed" in deploy(2)
    assert admin.apps.get("store").version == 1
    deploy(2, flags=["--now"])
    gate.touch()
    admin.release(queued.id)
    assert queued.result(60)[-1] == 2
    assert relay.result(60) == [1, 2], "a call to the own app gets the new version"
    assert workflow.result(60) == [1, 1], "a durable function and its children keep theirs"
    assert admin.get_job(queued).spec["app_call"]["version"] == admin.apps.get("store").version > 2
    assert admin.schedules.get("store-nightly").spec["app_call"]["function"] == "price"
    assert jobd.Call(admin.schedules.fire("store-nightly").id, admin).result(60) == ["b", "5", 2]
    assert jobd.Call(slow := admin.retry(slow), admin).result(60) == ["c", "5", 2]
    assert admin.get_job(slow).spec["timeout_ms"] == 540_000
    with pytest.raises(Forbidden, match="belongs to a schedule"):
        function(site, "price.store_slow").submit("a")
    assert jobd.Call(admin.retry(held.id), site).result(60)[-1] == 2


def test_a_narrow_token_reaches_only_its_own_calls(deploy, admin, node, tmp_path):
    deploy(1)
    site, other = narrow(admin, node), narrow(admin, node)
    later = function(site, "price", delay="1h", idempotency_key="a").submit("a")
    assert function(site, "price", idempotency_key="a").submit("b").id == later.id
    assert function(other, "price", idempotency_key="a").submit("b").result(60)[0] == "b"
    assert function(site, "price").call(later.id).done() is False
    for request in other.get_job, other.cancel:
        with pytest.raises(NotFound):
            request(later.id)
    assert "hidden" not in repr([site.get_job(later), site.cancel(later)])
    assert admin.get_job(later).state == "cancelled"
    for options in {"priority": 90}, {"labels": {"a": "b"}}:
        with pytest.raises(Forbidden):
            function(site, "price", **options).submit("a")
    with pytest.raises(Forbidden):
        function(narrow(admin, node, "app/other"), "price").submit("a")
    with pytest.raises(NotFound, match="did you mean"):
        function(site, "prize").submit("a")
    for args, kwargs in ((1,), {}), ((), {}), (("a", 1, 2), {}), (("a",), {"item": "b"}):
        with pytest.raises(InvalidInput):
            function(site, "price").submit(*args, **kwargs)
    with pytest.raises(jobd.NotJson, match="can't see the function's annotations"):
        function(site, "price").submit(object())
    with pytest.raises(InvalidInput, match="no queue"):
        function(site, "price", queue="fast").submit("a")
    with pytest.raises(InvalidInput):
        site.run(Ops.call_function("store", "embed", body={"kwargs": {"jobd.items": []}}))

    with pytest.raises(jobd.JobFailed, match="TypeError"):
        function(site, "broken").submit().result(60)
    until(lambda: admin.apps.get("store").health)

    async def sizes():
        small = await function(site, "size").submit_async(b"\xff")
        return await small, await (await function(site, "size").submit_async(b"a" * 2**21))

    assert asyncio.run(sizes()) == (1, 2**21)
    (tmp_path / "scan.bin").write_bytes(data := os.urandom(2**21))
    value = {"bytes": data, "text": "a" * 2**21, "file": jobd.File(tmp_path / "scan.bin")}
    echoed = function(site, "echo").submit(value).result(60)
    assert echoed | {"file": Path(echoed["file"]).read_bytes()} == value | {"file": data}
    array = numpy.arange(2**18)
    assert (function(site, "echo").submit(array).result(60) == array).all()


def test_a_result_has_one_form_at_any_size(deploy, admin, node, caplog):
    deploy(1)
    site, sizes = narrow(admin, node), [3, 300_000, 3_000_000]
    typed = jobd.get_function("store", "zeros", returns=bytes).options(client=site)
    assert list(typed.map(sizes)) == list(map(bytes, sizes))
    assert sorted(function(site, "size").map([b"ab", b""], ordered=False)) == [0, 2]
    assert "base64" not in caplog.text
    assert list(function(site, "zeros").map([3, 3])) == ["AAAA"] * 2
    assert caplog.text.count("[bytes_as_base64]") == 1

    def post(path, body, type_="application/json"):
        headers = {"Authorization": f"Bearer {site.token}", "Content-Type": type_}
        return node.call("POST", f"/apps/store/call/{path}", body, headers)

    for size in sizes:
        assert b64decode(post("zeros", {"args": [size]})["result"]) == bytes(size)
        assert post("price", {"args": ["a", size]})["result"][0] == "a" * size
        assert post("size/data", bytes(size), _BINARY)["result"] == size
    for type_ in "image/png", "text/plain;charset=UTF-8", "application/json":
        assert post("size/data", b"abc", type_)["result"] == 3
    made = function(site, "echo").submit(float("inf")).id
    outcome = node.call("GET", f"/jobs/{made}/outcome?wait=60s")
    assert outcome == {"id": made, "state": "succeeded", "result": "Infinity"}
    made = function(site, "echo").submit(numpy.array(["a"])).id
    assert "tolist()" in node.call("GET", f"/jobs/{made}/outcome?wait=60s")["warning"]
    assert post("echo", {"args": [None]})["result"] is None
    query = urlencode({"filename": "é 1.png", "call": '{"kwargs": {"note": "hi"}}'})
    assert post(f"describe/scan?{query}", b"", _BINARY)["result"] == ["hi", "é 1.png", 0]
    for parameter in "note", "typo":
        with pytest.raises(Refused, match=f"400.*parameter {parameter}"):
            post(f"describe/{parameter}", b"a", _BINARY)
    assert "TypeError" in post("broken", {})["error"]
    waiting = post("embed?wait=10ms", {"args": ["a"]})
    assert (waiting.keys(), waiting["state"]) == ({"id", "state"}, "pending")
    site.cancel(waiting["id"])


_SETTINGS = """\
import os
SECRET_KEY = os.environ.get("KEY", "made up")
INSTALLED_APPS = ["orders"]
OPTIONS = {"deployed": True, "queues": {"mail": {"timeout": "1m"}}}
QUEUES = ["default", "mail"]
TASKS = {"default": {"BACKEND": "jobd.django.Backend", "QUEUES": QUEUES, "OPTIONS": OPTIONS}}
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}}
"""
_DJANGO_TASKS = """\
from django.tasks import task

@task
def double(number):
    return 2 * number

@task
def delegate():
    return double.enqueue(4).id

def export():
    import forgotten
"""
_SITE = """\
import django, jobd
django.setup()
from django.db import transaction
from orders.tasks import *
with transaction.atomic():
    result = double.using(queue_name="mail", priority=10).enqueue(2)
assert jobd.Call(result.id).result(60) == 4
result.refresh()
assert (result.return_value, result.args, result.task.queue_name) == (4, [2], "mail")
jobd.Call(child := delegate.enqueue().id).result(60)
plain = jobd.get_function("mall", "orders.tasks.double")
assert plain.submit(3).result(60) == plain.submit(number=3).result(60) == 6
plain._options["context"] = {"task": "os.getpid"}
assert plain.submit(3).result(60) == 6
large = double.enqueue("a" * 2_000_000)
assert len(jobd.Call(large.id).result(60)) == 4_000_000
assert "too large" in repr(double.get_result(large.id).args)
print(result.id, jobd.Call(child).result(), double.enqueue(amount=1).id, double.enqueue(1, 2).id)
"""


@pytest.mark.thorough
def test_a_django_site_needs_only_a_narrow_token(admin, node, tmp_path):
    files = {"requirements.txt": "", "mall/__init__.py": "", "mall/settings.py": _SETTINGS}
    files |= {"orders/__init__.py": "", "orders/tasks.py": _DJANGO_TASKS}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)

    def run(token, *argv, **variables):
        env = os.environ | {"JOBD_URL": node.url, "JOBD_TOKEN": token, "KEY": "real"} | variables
        argv = forked([sys.executable, *argv], env)
        ran = subprocess.run(
            argv, cwd=tmp_path, env=env, capture_output=True, text=True, check=False
        )
        assert ran.returncode == 0, ran.stderr
        return ran

    said = run(node.token, "-m", "jobd.cli", "app", "deploy", "mall.settings").stderr
    assert "[other_secret_key]" in said and admin.apps.get("mall").checked
    assert "no environment of the app has forgotten (orders/tasks.py" in said
    site = narrow(admin, node, "app/mall").token
    first, child, renamed, extra = run(
        site, "-c", _SITE, DJANGO_SETTINGS_MODULE="mall.settings"
    ).stdout.split()
    job = admin.get_job(first)
    assert (job.name, job.priority, job.spec["timeout_ms"]) == ("mall-double", 55, 60_000)
    assert any("[other_secret_key]" in getattr(line, "text", "") for line in admin.logs(first))
    assert admin.wait(child).spec["app_call"]["function"] == "orders.tasks.double"

    for job_id in renamed, extra:
        assert "TypeError" in admin.wait(job_id).detail, "a committed task is never refused"
    tasks = tmp_path / "orders/tasks.py"
    tasks.write_text(tasks.read_text().replace("number", "amount"))
    assert "key in the backend's `environment`" in " ".join(said.split())
    admin.secrets.put("site-key", b"real")
    with (tmp_path / "mall/settings.py").open("a") as settings:
        settings.write('OPTIONS["environment"] = {"KEY": {"secret": "site-key"}}')
    said = run(node.token, "-m", "jobd.cli", "app", "deploy", "mall.settings").stderr
    assert re.findall(r"\[(\w+)\]", said) == ["missing_import"]
    assert jobd.Call(admin.retry(renamed), admin).result(60) == 2
    misfit = admin.wait(admin.retry(extra))
    assert (
        misfit.reason == "version"
        and "version 1" in misfit.detail
        and "fit version 2" in misfit.detail
    )
