"""Makes a data directory with a node of a release, and notes what its API answers about it.

    python -m tests.integration.storage.released_data VERSION

`released/VERSION.tar.xz` gets the data directory, with each kind of record that the release stores,
the answers, a folder of specs that was applied, and the local folder of a workspace. The node was
killed while a job ran, and its job supervisor after that job had ended. A call of a deployed app
was queued behind that job.
"""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import time
from functools import partial
from pathlib import Path
from typing import Any, Final

from actors.backends.spool.spool import read_exit
from actors.model import keys
from tests.environments.upgrade.releases import checkout_of
from tests.integration.access.conftest import invite_of, public_node
from tests.integration.hooks.receiver import receiving
from tests.integration.job_files.conftest import succeeded, upload
from tests.integration.node_process import NodeProcess, until
from tests.integration.servers.servers import Server

RELEASED: Final = Path(__file__).with_name("released")
ALLOWED: Final = "JOBD_CFG_HOOKS__ALLOWED_NETWORKS"
_BYTES: Final = {"Content-Type": "application/octet-stream"}
_PIPELINE: Final = """
name: report
inputs:
  properties:
    day: {type: string, default: today}
jobs:
  fetch:
    type: command
    shell: echo "rows of $DAY"; echo '{"rows":[3,4]}' > $JOBD_OUTPUT
    environment: {DAY: "${inputs.day}"}
  double:
    type: command
    shell: echo $((ROW * 2)) > $JOBD_OUTPUT
    environment: {ROW: "${item}"}
    map: {over: "${steps.fetch.output.rows}"}
  approval: {gate: {timeout: 365d}, needs: [double]}
  publish: {type: command, cmd: "true", needs: [approval]}
"""
_REGISTERING: Final = """
import { twice } from "./twice.js";

jobd.register({ name: "yearly", function: "note", cron: "0 0 29 2 *", context: { n: 1 } });
jobd.register({ name: "on-refund", function: "note", events: ["refund:*"], ttl: "365d" });
jobd.register({
  name: "summing",
  function: "sum",
  stream: { topic: "orders", startFrom: "earliest", batchSize: 100, batchTimeout: 10 },
});

export const run = () => twice(21);
export const note = (ctx) => twice(ctx.input.event.data.n);
export const sum = (ctx) => ctx.input.events.map((event) => event.offset);
"""
_SUMMING: Final = """
def run():
    print("summing")
    return sum(map(int, open("data/rows.txt")))
"""
# Its children have the kinds of arguments and options that a replay must recognize.
_DURABLE: Final = """
import os
from dataclasses import dataclass
from datetime import date

import jobd

@dataclass
class Order:
    day: date
    sizes: tuple[int, ...]

@jobd.job(retry={"max_attempts": 2}, environment={"UNIT": "g"})
def weigh(order: Order, extra: dict[str, float]) -> str:
    return f"{sum(order.sizes) + extra['box']} {os.environ['UNIT']}"

@jobd.job(durable=True)
def ship(size: int) -> list[str]:
    order = Order(date(2026, 1, 2), (size, 1))
    heavy = weigh.options(environment={"UNIT": "kg"}, timeout="1h")
    calls = [weigh.submit(order, {"box": 0.5}), heavy.submit(order, extra={"box": 1.5})]
    weights = [call.result() for call in calls]
    jobd.sleep("SLEEP")
    return [*weights, weigh.submit(order, {"box": 2.5}).result()]

if __name__ == "__main__":
    print(ship.submit(3).id)
"""
_APP: Final = """
import os

import jobd

app = jobd.App("shop", environment={"CURRENCY": "EUR"})

@app.job
def total(prices: list[int]) -> str:
    return f"{sum(prices)} {os.environ['CURRENCY']}"

if __name__ == "__main__":
    app.schedule("total", total.spec([3, 4]), cron="0 0 29 2 *")
    app.deploy()
"""
# The first attempt saves a step, and the next attempt returns that step.
_SAVING: Final = """
if test -e "$JOBD_CHECKPOINT/step"; then exec cp "$JOBD_CHECKPOINT/step" "$JOBD_OUTPUT"; fi
echo 40 > "$JOBD_CHECKPOINT/step"; echo saved
"""
_RESUMABLE: Final = """
if test -e epoch; then exec cat epoch rate > "$JOBD_OUTPUT"; fi
printf 4 > epoch; echo saved; exec sleep 600
"""
_TURN: Final = {"key": "turn", "max": 1}
_DEPLOYED: Final = f"""
import jobd

app = jobd.App("texts", deployed=True)

@app.job(concurrency={_TURN})
def measure(texts: list[str]) -> list[int]:
    return [len(text) for text in texts]
"""
_VERSIONED: Final = """
import jobd

app = jobd.App("prices", deployed=True)

@app.job
def price() -> int:
    return PRICE
"""
_MAPPING: Final = """
import jobd

@jobd.job
def square(n: int) -> int:
    return n * n

if __name__ == "__main__":
    print(list(square.map([7])))
"""
_CALLING: Final = """
import jobd

@jobd.job
def inner() -> int:
    return 1

@jobd.job
def outer() -> int:
    return inner.submit().result() + 1

if __name__ == "__main__":
    print(outer.submit().result())
"""
_BIRDS: Final = {"labels": "crow\n", "rate": "1\n", "draft": "", "train.sh": "echo $1 > model\n"}
_SENDING: Final = "type: command, shell: sh run.sh, files: [run.sh]"
_SPECS: Final = {
    "run.sh": "echo 5 > $JOBD_OUTPUT",
    "job.yaml": f"{{name: once, {_SENDING}}}",
    "schedule.yaml": f"{{name: leap, {_SENDING}, checkpoint: {{}}, trigger: {{cron: 0 0 29 2 *}}}}",
    "trigger.yaml": f"{{name: on-return, {_SENDING}, trigger: {{event: 'return:*'}}}}",
    "pipeline.yaml": f"{{name: build, jobs: {{first: {{{_SENDING}}}}}}}",
    "hook.yaml": "{name: pager, on: 'never:*', webhook: {url: 'https://pager.invalid'}}",
}
CACHED: Final = {
    "name": "cached",
    "shell": "sort words/fruit > sorted; od -An -N6 -tu8 /dev/urandom > $JOBD_OUTPUT",
    "files": [{"dataset": "words", "target": "words"}],
    "artifacts": ["sorted"],
    "cache": "7d",
}
DOCKERFILE: Final = "FROM busybox:test\nCMD echo built\n"
VOLUME: Final = ".cache/jobd-volume-tally"  # in the home of the node's user, so no archive has it
WEIGHTS: Final = bytes(range(251)) * 10_000  # several chunks, which compress well in the archive
_ORDERS: Final = [
    {"partition": 0, "key": "anna", "data": {"id": 1669859068457630241}, "headers": {"a": "b"}},
    {"partition": 0, "text": "poison"},
    {"partition": 0, "base64": "AP8="},
    {"partition": 1, "key": "ben", "data": [1, 2]},
]


def _questions(ids: dict[str, str]) -> list[str]:
    """Return the paths that are asked about what was made."""
    return [
        *(f"/jobs/{ids[name]}" for name in ("done", "failed", "large", "fan", "future", "pinned")),
        *(f"/jobs/{ids[name]}/logs" for name in ("done", "failed")),
        *(f"/jobs/{ids[name]}/output" for name in ("done", "large")),
        f"/jobs/{ids['done']}/events",
        f"/runs/{ids['approved']}",
        f"/runs/{ids['waiting']}",
        "/pipelines/report",
        "/schedules/nightly",
        "/triggers/on-order",
        "/triggers/on-push",
        "/hooks/tell",
        "/hooks/tell/deliveries",
        "/kv/settings",
        "/kv/settings/color",
        "/secrets",
        "/tokens",
        "/events?types=order:*",
        *(f"/jobs/{ids[name]}" for name in ("script", "container")),
        f"/jobs/{ids['script']}/output",
        f"/broadcast/{ids['broadcast']}",
        "/modules",
        "/modules/setup.js",
        "/schedules/yearly",
        *(f"/triggers/{name}" for name in ("on-refund", "summing", "picky")),
        "/streams",
        *(f"/streams/{topic}" for topic in ("orders", "prices")),
        *(f"/streams/orders/partitions/{partition}/records" for partition in (0, 1)),
        "/streams/prices/partitions/0/records",
        f"/streams/{ids['dead_letters']}/partitions/0/records",
        *(f"/streams/orders/groups/{group}" for group in ("billing", "summing", "picky")),
        *(f"/jobs/{ids['trained']}{part}" for part in ("", "/results", "/files")),
        *(f"/jobs/{ids['function']}{part}" for part in ("", "/output", "/logs")),
        "/pipelines/evaluate",
        "/cluster/ca",
        "/invites",
        "/datasets/words",
        *(f"/jobs/{ids['cached']}{part}" for part in ("", "/output")),
        "/triggers/site",
        "/servers/site",
        *(f"/jobs/{ids[name]}" for name in ("held", "crashed")),
        *(f"/jobs/{ids[name]}/folder/files?checkpoint=true" for name in ("held", "crashed")),
        *(f"/jobs/{ids['kept']}{part}" for part in ("/folders", "/folder/files")),
        "/hooks/phone",
        "/schedules/shop-total",
        *(f"/jobs/{ids[name]}" for name in ("resumable", "uncollected")),
        *(f"/jobs/{ids[name]}/folder/files" for name in ("resumable", "uncollected")),
        "/apps/texts",
        "/schedules/leap",
        "/triggers/on-return",
        "/pipelines/build",
        "/hooks/pager",
        "/triggers/greet",
        *(f"/jobs/{ids['for_good']}{part}" for part in ("", "/files")),
        "/apps/prices",
        f"/runs/{ids['unpaid']}",
    ]


def _questions_about_definitions(ids: dict[str, str]) -> list[str]:
    return [
        *(f"/schedules/{name}" for name in ("backup", "resting")),
        *(f"/triggers/{name}" for name in ("tally", "image", "broken")),
        *(f"/jobs/{ids['group']}{part}" for part in ("", "/output")),
    ]


def _questions_about_notices(ids: dict[str, str]) -> list[str]:
    return [
        *(f"/jobs/{ids[name]}" for name in ("warned", "silenced", "callee", "first_run")),
        f"/runs/{ids['warned_run']}",
        f"/workspaces/{ids['workspace']}",
    ]


def _command(name: str, **spec: Any) -> dict[str, Any]:
    return {"name": name, "type": "command", **spec}


def _waits(node: NodeProcess, run: str) -> bool:
    return "waiting" in json.dumps(node.call("GET", f"/runs/{run}")["steps"])


def _fill(node: NodeProcess, receiver: str) -> dict[str, str]:
    """Store one of each kind; return the ids."""
    call = node.call
    call("PUT", "/kv/settings/color", b'"blue"', _BYTES)
    call("PUT", "/secrets/password", b"swordfish", _BYTES)
    call("POST", "/tokens", {"name": "reader", "scopes": ["read"]})
    large = """printf '"%0100000d"' 7 > $JOBD_OUTPUT"""
    ids = {
        "done": node.submit(name="done", shell='echo one; echo two >&2; echo "{}" > $JOBD_OUTPUT'),
        "failed": node.submit(
            name="failed", shell="echo no; exit 3", retry={"max_attempts": 2, "delay": "1ms"}
        ),
        "large": node.submit(name="large", shell=large),
        "fan": node.submit(name="fan", cmd="true", tasks=3),
        "future": node.submit(name="future", cmd="true", trigger={"delay": "365d"}),
        "pinned": node.submit(name="pinned", cmd="true", placement={"labels": {"gpu": "yes"}}),
    }
    every_night = {"cron": "0 3 * * *", "timezone": "Europe/Berlin", "catchup": {"mode": "none"}}
    call("PUT", "/schedules/nightly", _command("nightly", cmd="true", trigger=every_night))
    node.submit(name="on-order", shell="cat $JOBD_INPUT", trigger={"event": "order:*"})
    webhook = {"path": "push", "auth": {"scheme": "bearer", "secret": "password"}}
    call("PUT", "/triggers/on-push", {"webhook": webhook, "emit": "pushed"})
    call("PUT", "/hooks/tell", {"on": "order:*", "webhook": {"url": receiver}})
    call("POST", "/events", {"type": "order:placed", "data": {"n": 7}})
    call("PUT", "/pipelines/report", _PIPELINE.encode(), {"Content-Type": "application/yaml"})
    for name in ("approved", "waiting"):
        run = ids[name] = call("POST", "/pipelines/report/trigger", {"inputs": {"day": name}})[
            "run_id"
        ]
        until(partial(_waits, node, run))
    call("POST", f"/runs/{ids['approved']}/gates/approval", {"approve": True})
    call("GET", f"/runs/{ids['approved']}?wait=60s")
    for name in ("done", "failed", "large", "fan"):
        node.ended(ids[name])
    started = until(lambda: call("GET", "/jobs?name=on-order")["items"])
    ids["ordered"] = started[0]["id"]
    node.ended(ids["ordered"])
    until(lambda: "delivered" in json.dumps(call("GET", "/hooks/tell/deliveries")))
    return ids | _fill_streams(node) | _fill_scripts(node) | _fill_files(node) | _fill_tls(node)


def _has_caught_up(node: NodeProcess, group: str) -> bool:
    groups = node.call("GET", "/streams/orders/groups")["items"]
    return any(each["name"] == group and each["lag_records"] == 0 for each in groups)


def _fill_streams(node: NodeProcess) -> dict[str, str]:
    """Store topics, a group that is halfway through one, and a trigger with a dead letter."""
    call = node.call
    call("PUT", "/streams/orders", {"partitions": 2, "retention": "365d"})
    call("POST", "/streams/orders/records", {"records": _ORDERS})
    call("PUT", "/streams/prices", {"partitions": 1, "compact": True})
    prices = [{"key": "tea", "data": 3}, {"key": "jam", "tombstone": True}]
    call("POST", "/streams/prices/records", {"records": prices})
    member = "/streams/orders/groups/billing/members/first"
    generation = call("PUT", member, {"start_from": "earliest"})["generation"]
    offsets = [{"partition": 0, "offset": 2}]
    call("POST", f"{member}/commit", {"generation": generation, "offsets": offsets})
    call("DELETE", member)
    stream = {"topic": "orders", "start_from": "earliest", "batch_timeout": "10ms"}
    picky = _command("picky", shell="! grep poison $JOBD_INPUT", trigger={"stream": stream})
    call("POST", "/jobs", picky | {"retry": {"max_attempts": 1}})
    until(partial(_has_caught_up, node, "picky"))
    names = {topic["name"] for topic in call("GET", "/streams")["items"]}
    (dead_letters,) = names - {"orders", "prices"}
    return {"dead_letters": dead_letters}


def _fill_scripts(node: NodeProcess) -> dict[str, str]:
    """Store a module, its three kinds of registrations, a broadcast and a waiting container."""
    call = node.call
    imported = {"twice.js": "export const twice = (n) => 2 * n;"}
    call("PUT", "/modules/setup.js", {"code": _REGISTERING, "modules": imported})
    script = node.submit(name="script", type="js", module="setup.js")
    assert node.ended(script)["state"] == "succeeded"
    until(partial(_has_caught_up, node, "summing"))
    counting = _command("count", shell="echo 1 > $JOBD_OUTPUT", reduce={"strategy": "sum"})
    counting["broadcast"] = {"allow_partial_failure": True}  # a node may be cordoned
    broadcast = call("POST", "/broadcast", counting)["group_id"]
    until(lambda: call("GET", f"/broadcast/{broadcast}")["state"] == "succeeded")
    container = node.submit(type="container", image="alpine:3", trigger={"delay": "365d"})
    return {"script": script, "broadcast": broadcast, "container": container}


def _fill_files(node: NodeProcess) -> dict[str, str]:
    """Store artifacts, a Python job with files, and a pipeline that keeps both."""
    sent = upload(node, {"data/rows.txt": b"3\n4\n", "weights": WEIGHTS})
    training = "mkdir -p model/empty; mv weights model; ln -s weights model/latest"
    kept = {"paths": ["model/"], "keep": "365d"}
    trained = succeeded(node, node.submit(shell=training, files=[sent], artifacts=kept))
    summing = {"type": "python", "code": _SUMMING, "function": "run"}
    function = succeeded(node, node.submit(name="function", files=[sent], **summing))
    node.call(
        "PUT",
        "/pipelines/evaluate",
        {"name": "evaluate", "files": [sent], "jobs": {"sum": summing}},
    )
    return {"trained": trained, "function": function}


def _fill_tls(node: NodeProcess) -> dict[str, str]:
    """Store an invite, which contains the fingerprint of the certificate authority."""
    return {"invite": invite_of(node, "read", ttl="7d")}


def _run_client(node: NodeProcess, *command: str | Path, inside: str = "") -> str:
    environment = os.environ | {"JOBD_DATA": str(node.data)}
    folder = node.data.with_name("laptop") / inside
    return subprocess.check_output(command, cwd=folder, env=environment, text=True).strip()


def _fill_with_clients(
    node: NodeProcess, programs: Path, holder: str, sleep: str
) -> dict[str, str]:
    """Store a dataset, a cached result, a server and a durable function that sleeps."""
    laptop = node.data.with_name("laptop")
    (laptop / "words").mkdir(parents=True)
    (laptop / "words/fruit").write_text("pear\napple\n")
    _run_client(node, programs / "jobctl", "dataset", "push", "words", "words", "--node", holder)
    cached = succeeded(node, node.submit(**CACHED))
    serving = "exec python3 -m http.server --bind 127.0.0.1 $JOBD_PORT"
    Server(node, "site").define(shell=serving, files=[upload(node, {"page": b"hello"})])
    (laptop / "shipping.py").write_text(_DURABLE.replace("SLEEP", sleep))
    durable = _run_client(node, programs / "python", "shipping.py")
    until(lambda: len(node.call("GET", f"/jobs/{durable}/calls")["items"]) == 3)
    until(lambda: node.job(durable)["state"] != "running")
    return {"cached": cached, "durable": durable}


def _hold(node: NodeProcess, programs: Path, job: str) -> None:
    until(lambda: node.logs(job))
    _run_client(node, programs / "jobctl", "job", "hold", job)
    until(lambda: node.job(job)["state"] != "running")


def _fill_folders(node: NodeProcess, programs: Path) -> dict[str, str]:
    """Store the checkpoints of a held job and of a failed job, and a kept folder."""
    held = node.submit(name="held", shell=f"{_SAVING}exec sleep 600", checkpoint={})
    _hold(node, programs, held)
    crashed = node.submit(name="crashed", shell=f"{_SAVING}exit 1", checkpoint={})
    kept = node.submit(name="kept", shell="echo half > notes; exit 1")
    assert [node.ended(job)["state"] for job in (crashed, kept)] == ["failed"] * 2
    return {"held": held, "crashed": crashed, "kept": kept}


def _add_app_and_alert(node: NodeProcess, programs: Path, receiver: str) -> None:
    (node.data.with_name("laptop") / "billing.py").write_text(_APP)
    _run_client(node, programs / "python", "billing.py")
    url = receiver.replace("http", "json")
    _run_client(node, programs / "jobctl", "alert", "add", "phone", url)


def fill(
    node: NodeProcess, programs: Path, receiver: str, *, holder: str, sleep: str
) -> dict[str, str]:
    """Store work with a release's programs, and return its ids.

    The node `holder` gets the dataset, and the durable function sleeps for the duration `sleep`.
    """
    ids = _fill(node, receiver) | _fill_with_clients(node, programs, holder, sleep)
    ids |= _fill_folders(node, programs)
    _add_app_and_alert(node, programs, receiver)
    return ids


def _fill_newer_kinds(node: NodeProcess, programs: Path) -> dict[str, str]:
    """Store the work that `fill` leaves out, because it also runs with 0.4.0."""
    rate = upload(node, {"rate": b"2"})
    resumable = node.submit(shell=_RESUMABLE, files=[rate], checkpoint={"folder": True})
    _hold(node, programs, resumable)
    uncollected = succeeded(node, node.submit(shell="echo whole > notes", checkpoint={}))
    laptop = node.data.with_name("laptop")
    (laptop / "texts.py").write_text(_DEPLOYED)
    _run_client(node, programs / "jobctl", "app", "deploy", "texts:app")
    (laptop / "specs").mkdir()
    for name, text in _SPECS.items():
        (laptop / "specs" / name).write_text(text)
    _run_client(node, programs / "jobctl", "apply", "-f", "specs", "--set", "specs")
    until(lambda: node.call("GET", "/jobs?name=once&state=succeeded")["items"])
    return {"resumable": resumable, "uncollected": uncollected}


def _fill_saved_work(node: NodeProcess, programs: Path) -> dict[str, str]:
    """Store a saved job, a kept job, two versions of an app, and a step that waits for an event."""
    greeting = {"shell": "echo $COUNT > $JOBD_OUTPUT", "environment": {"COUNT": "3"}}
    node.call("POST", "/jobs", _command("greet", trigger="manual", **greeting))
    brief = {"paths": ["model"], "keep": "1m"}
    for_good = succeeded(node, node.submit(shell="echo best > model", artifacts=brief))
    node.call("POST", f"/jobs/{for_good}/keep", {})
    for price in ("5", "60"):
        (node.data.with_name("laptop") / "prices.py").write_text(_VERSIONED.replace("PRICE", price))
        _run_client(node, programs / "jobctl", "app", "deploy", "prices:app")
    steps = {"paid": {"trigger": {"event": "invoice:paid"}}}
    node.call("PUT", "/pipelines/invoice", {"name": "invoice", "jobs": steps})
    unpaid = node.call("POST", "/pipelines/invoice/trigger", {})["run_id"]
    until(partial(_waits, node, unpaid))
    return {"for_good": for_good, "unpaid": unpaid}


def _last_result(node: NodeProcess, path: str) -> str | None:
    return (node.call("GET", path)["health"] or {}).get("last_result")


def _fill_definitions(node: NodeProcess, programs: Path) -> dict[str, str]:
    """Store a usual node, a pause, a failure, a volume, a build, a `job/NAME` token and a map."""
    call, laptop, never = node.call, node.data.with_name("laptop"), {"cron": "0 0 29 2 *"}
    call("POST", "/jobs", _command("backup", cmd="true", cwd="/tmp", trigger=never))
    succeeded(node, call("POST", "/schedules/backup/fire", {})["id"])
    call("POST", "/jobs", _command("resting", cmd="true", trigger=never))
    call("POST", "/schedules/resting/pause")
    call("POST", "/jobs", _command("broken", cmd="false", trigger="manual"))
    node.ended(call("POST", "/triggers/broken/fire", {})["id"])
    until(lambda: _last_result(node, "/triggers/broken") == "failed")
    counting = {"shell": "echo >> state/lines; wc -l < state/lines > $JOBD_OUTPUT"}
    call("POST", "/jobs", _command("tally", trigger="manual", volumes=["tally:state"], **counting))
    succeeded(node, call("POST", "/triggers/tally/fire", {})["id"])
    until(lambda: _last_result(node, "/triggers/tally") and _last_result(node, "/schedules/backup"))
    shutil.rmtree(Path.home() / VOLUME)
    token = call("POST", "/tokens", {"name": "counter", "only": ["job/tally"]})["token"]
    (laptop / "image").mkdir()
    (laptop / "image/Dockerfile").write_text(DOCKERFILE)
    saving = ("job", "create", "image", "--set", "trigger=manual", "--build", "image")
    _run_client(node, programs / "jobctl", *saving)
    (laptop / "squares.py").write_text(_MAPPING)
    _run_client(node, programs / "python", "squares.py")
    (group,) = call("GET", "/jobs?name=square")["items"]
    return {"token": token, "group": group["id"]}


def _fill_notices(node: NodeProcess, programs: Path) -> dict[str, str]:
    """Store notices of a job and a run, `ignore`, a call with its submitter, and a raised age."""
    unmatched = {"cmd": "true", "artifacts": ["absent"]}
    warned = node.ended(node.submit(**unmatched))["id"]
    silenced = succeeded(node, node.submit(ignore=["unmatched_artifacts"], **unmatched))
    steps = {"only": {"type": "command", **unmatched}}
    node.call("PUT", "/pipelines/warned", {"name": "warned", "jobs": steps})
    run = node.call("POST", "/pipelines/warned/trigger", {})["run_id"]
    node.call("GET", f"/runs/{run}?wait=60s")
    (node.data.with_name("laptop") / "calling.py").write_text(_CALLING)
    _run_client(node, programs / "python", "calling.py")
    (callee,) = node.call("GET", "/jobs?name=inner")["items"]
    node.call("POST", "/cluster/retention", {"logs": "90d"})
    return {"warned": warned, "silenced": silenced, "warned_run": run, "callee": callee["id"]}


def _fill_workspace(node: NodeProcess, programs: Path) -> dict[str, str]:
    """Store a workspace whose second run has rewritten the model that the first run downloaded."""
    birds = node.data.with_name("laptop") / "birds"
    birds.mkdir()
    for name, text in _BIRDS.items():
        (birds / name).write_text(text)
    run = (programs / "jobctl", "run", "--workspace", ".")
    first = ("--name", "first", "--get", "model", "--", "sh", "train.sh", "first")
    _run_client(node, *run, *first, inside="birds")
    _run_client(node, *run, "--", "sh", "train.sh", "second", inside="birds")
    (workspace,) = node.call("GET", "/workspaces")["items"]
    (job,) = node.call("GET", "/jobs?name=first")["items"]
    return {"workspace": workspace["id"], "first_run": job["id"]}


def _fill_optional_results(node: NodeProcess) -> dict[str, str]:
    """Store a kept job, and a saved job and a delayed job whose artifacts match nothing."""
    unmatched = {"cmd": "true", "artifacts": ["absent"]}
    node.call("PUT", "/definitions/optional", _command("optional", trigger="manual", **unmatched))
    kept = succeeded(node, node.submit(shell="echo best > model", artifacts=["model"]))
    node.call("POST", f"/jobs/{kept}/keep", {})
    return {"kept_job": kept, "optional": node.submit(trigger={"delayed": "4m"}, **unmatched)}


def _exact_times(place: Path) -> dict[str, int]:
    """An archive rounds the times by which both sides of a workspace recognize unchanged files."""
    files = (*place.glob("birds/**/*"), *place.glob("data/work/workspace-*/**/*"))
    return {str(file.relative_to(place)): file.lstat().st_mtime_ns for file in files}


def main(name: str) -> None:
    """Write the archive of a release."""
    with tempfile.TemporaryDirectory() as place:
        node = public_node(Path(place) / "data")
        programs = checkout_of(name) / ".venv" / "bin"
        node.use_python(programs / "python")
        node.environment[ALLOWED] = "127.0.0.1/32"
        try:
            node.start()
            with receiving() as receiver:
                ids = fill(node, programs, receiver.url, holder="data", sleep="4m")
                ids |= _fill_newer_kinds(node, programs) | _fill_saved_work(node, programs)
                ids |= _fill_definitions(node, programs)
                ids |= _fill_notices(node, programs) | _fill_workspace(node, programs)
                ids |= _fill_optional_results(node)
            questions = _questions(ids) + _questions_about_definitions(ids)
            questions += _questions_about_notices(ids)
            answers = {path: node.call("GET", path) for path in questions}
            go = Path(place) / "go"
            wait = f"until test -e {go}; do sleep 0.1; done; echo end"
            ids["left"] = node.submit(name="left", shell=wait, concurrency=_TURN)
            until(lambda: node.job(ids["left"])["state"] == "running")
            call = node.call("POST", "/apps/texts/functions/measure", {"args": [["a text"]]})
            ids["call"] = call["id"]
            assert node.job(call["id"])["attempt"] == 0
            supervisor = node.supervisor_pid()
            assert supervisor is not None
            node.kill()
            go.touch()
            until(lambda: read_exit(node.data / "spool", keys.attempt(ids["left"], 0, 1)))
            os.kill(supervisor, signal.SIGKILL)
        finally:
            node.end()
        noted = {"made_ms": time.time_ns() // 1_000_000, "ids": ids, "answers": answers}
        birds = Path(place, "laptop/birds").rename(Path(place, "birds"))
        noted["times"] = _exact_times(Path(place))
        file = Path(place) / "noted.json"
        file.write_text(json.dumps(noted))
        RELEASED.mkdir(exist_ok=True)
        with tarfile.open(RELEASED / f"{name}.tar.xz", "w:xz") as archive:
            archive.add(file, file.name)
            archive.add(node.data, "data", filter=_but_run)
            archive.add(Path(place, "laptop/specs"), "specs", filter=_but_run)
            archive.add(birds, birds.name, filter=_but_run)


def _but_run(file: tarfile.TarInfo) -> tarfile.TarInfo | None:
    """Leave out what belongs to the processes that ran, and to this machine's Python."""
    file.uid = file.gid = 0
    file.uname = file.gname = ""
    return None if file.name in ("data/run", "data/python/environments") else file


if __name__ == "__main__":
    main(sys.argv[1])
