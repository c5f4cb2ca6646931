"""With real nodes: backups stay on their machine when another joins, and other work spreads."""

import json
import os
import pty
import re
import subprocess

import pytest

from tests.cluster.backups import RUNS, Archive, Backups, Certbot
from tests.cluster.cluster import running
from tests.integration.node_process import until
from tests.integration.screens.pseudo_terminal import on_terminal
from tests.support.jobctl import ELSEWHERE, Jobctl

BOTH = ["db", "www"]
BLOG = """\
import os, time, jobd
app = jobd.App("blog", deployed=True, PLACEMENT)

@app.job
def thumbnail(n: int) -> str:
    time.sleep(0.2)
    return os.environ["JOBD_NODE"]

@app.job
def album() -> list[str]:
    return list(thumbnail.map(range(8)))

@app.job(resources={"memory": MOST})
def encode() -> int:
    return 1

@app.job(resources={"memory": MOST})
def film() -> int:
    return encode.submit().result()
"""
REPORT = """\
import os, time, jobd
app = jobd.App("report")

@app.job
def page(n: int) -> str:
    time.sleep(0.2)
    return os.environ["JOBD_NODE"]

@app.job(resources={"memory": MOST})
def chart() -> int:
    return 1

def pages() -> list[str]:
    return list(page.map(range(8)))

def charts() -> int:
    return chart.submit().result()
"""
DRAINED = """\
import os, time, jobd
app = jobd.App("blog", deployed=True)

@app.job
def render(n: int) -> str:
    return os.environ["JOBD_NODE"]

@app.job
def report(gate: str) -> list[str]:
    while not os.path.exists(gate):
        time.sleep(0.05)
    return [render.submit(0).result(), *render.map(range(6))]
"""
# More parents than slots, so their children need lent slots.
CRAWL = """\
export async function run() {
  const child = { name: "page", type: "js", code: "export const run = () => 'localhost'" }
  const ids = await Promise.all([1, 2, 3].map(() => jobd.jobs.submit(child)))
  return (await Promise.all(ids.map((id) => jobd.jobs.wait(id)))).map((job) => job.node)
}
"""


@pytest.fixture(scope="module")
def backups(tmp_path_factory):
    """The definitions have succeeded on n1, and then the PC has joined."""
    folder = tmp_path_factory.mktemp("backups")
    with running([folder / "n1"], "--slots=2") as cluster:
        backups = Backups(cluster.nodes[0], folder)
        assert backups.save() == []
        backups.run()
        with cluster.worker("pc", "--slots=2"):
            yield backups


def jobctl(backups, *words):
    environment = os.environ | {"JOBD_DATA": str(backups.node.data)}
    return Jobctl(environment, backups.folder)(*words, code=0).text


def succeeded(node, name, count):
    path = f"/jobs?name={name}&state=succeeded&limit=200"
    until(lambda: len(node.call("GET", path)["items"]) == count, 120)
    return node.call("GET", path)["items"]


def test_backups_stay_on_their_node(backups):
    assert backups.run(RUNS) == {"n1"}
    until(lambda: backups.health("usual_node") == ["n1", "n1"])
    assert "n1" in jobctl(backups, "get", "schedule/www").partition("usual_node")[2].splitlines()[0]
    for name in BOTH:
        assert re.search(
            f"Place +{name} runs only on node n1",
            on_terminal(backups.node, f"get {name}", NO_COLOR="1").text,
        )


def test_saving_says_where_work_runs(backups):
    assert backups.save() == []
    for message in backups.places:
        assert "runs only on node n1" in message
        assert "`placement: {spread: true}`" in message


def test_sandboxed_event_jobs_use_all_nodes(backups):
    node, code = backups.node, "export const run = () => 'https://example.org/a'"
    spec = {"name": "any", "type": "js", "code": code, "trigger": {"event": "tick"}}
    assert not node.call("POST", "/jobs", spec).get("warnings")
    for _ in range(100):
        node.call("POST", "/events", {"type": "tick"})
    assert len({job["node"] for job in succeeded(node, "any", 100)}) == 2


def test_the_items_of_a_map_use_all_nodes(backups):
    step = {"type": "command", "shell": "sleep 0.2", "map": {"over": [*range(12)]}}
    node = backups.node
    assert not node.call("PUT", "/pipelines/map", {"name": "map", "jobs": {"a": step}})["warnings"]
    run = node.call("POST", "/pipelines/map/trigger", {})["run_id"]
    until(lambda: node.call("GET", f"/runs/{run}")["state"] == "succeeded")
    assert len({job["node"] for job in node.call("GET", f"/jobs?run={run}")["items"]}) == 2


@pytest.mark.thorough
def test_a_backup_waits_for_its_node_until_any_node_is_allowed(backups):
    jobctl(backups, "node", "cordon", "n1")
    jobctl(backups, "start", "www")
    assert "waiting for its node n1" in jobctl(backups, "job", "why", "www").lower()
    jobctl(backups, "job", "cancel", "www")
    assert backups.save(placement={"spread": True}) == []
    assert backups.run() == {"pc"}
    jobctl(backups, "node", "uncordon", "n1")


@pytest.mark.thorough
def test_a_command_stays_on_its_lone_node_and_saving_chooses_a_node_of_this_machine(tmp_path):
    with running([tmp_path / "n1"], "--slots=2") as cluster:
        certbot = Certbot(cluster.nodes[0])
        with cluster.worker("pc", "--slots=2") as pc:
            assert certbot.run() == {"n1"}
            line = "job", "create", "www", "--every", "24h", "ls /srv"
            (admin := tmp_path / "pc/admin.token").write_text(cluster.token)
            said = Jobctl(admin.parent)(*line, code=0).err
            assert "runs only on node pc" in said and "warning" not in said
            pc.call("POST", "/schedules/www/fire", {})
            (job,) = succeeded(pc, "www", 1)
            assert job["node"] == pc.call("GET", "/status")["node"]


@pytest.mark.thorough
def test_a_drain_lets_a_job_finish_with_the_calls_that_it_awaits(tmp_path):
    with running([tmp_path / "n1"], "--slots=1") as cluster:
        node, project = cluster.nodes[0], tmp_path / "blog"
        project.mkdir()
        jobctl = Jobctl(os.environ | {"JOBD_DATA": str(node.data)}, project)
        (project / "blog.py").write_text(DRAINED)
        jobctl("app", "deploy", "blog", code=0)
        with cluster.worker("pc", "--slots=2"):
            gate = {"kwargs": {"gate": str(tmp_path / "gate")}}
            report = node.call("POST", "/apps/blog/functions/report", gate)["id"]
            until(lambda: node.call("GET", f"/jobs/{report}")["state"] == "running")
            jobctl("node", "drain", "n1", code=0)
            other = node.call("POST", "/apps/blog/functions/render", {"kwargs": {"n": 0}})["id"]
            (tmp_path / "gate").touch()
            assert node.ended(report)["state"] == "succeeded"
            assert node.call("GET", f"/jobs/{report}/output") == ["n1"] * 7
            assert node.call("GET", f"/jobs/{other}")["state"] == "pending"


@pytest.mark.thorough
def test_a_removal_names_the_work_that_waits_for_the_node_until_it_is_moved(tmp_path):
    with running([tmp_path / "n1"]) as cluster:
        node, create = cluster.nodes[0], ("job", "create", "www", "--every", "24h")
        jobctl = Jobctl(os.environ | {"JOBD_DATA": str(node.data)}, tmp_path)
        with cluster.worker("pc"):
            jobctl(*create, "--node", "pc", "ls /", code=0)
            assert "runs only on node pc" in jobctl(*create, "ls /", code=0).err
        until(lambda: [e["state"] for e in node.call("GET", "/nodes")["items"]].count("up") == 1)
        told = "work runs only on the removed node pc, until you pin it to another: www"
        assert told in jobctl("cluster", "remove", "pc", "--yes", code=0).err
        node.call("POST", "/schedules/www/fire", {})
        assert told in jobctl("status").text
        assert "its node pc, which has been removed" in jobctl("job", "why", "www", code=0).text
        jobctl(*create, "--node", "n1", "ls /", code=0)
        succeeded(node, "www", 1)
        assert told not in jobctl("status").text


@pytest.mark.thorough
def test_a_laptop_is_asked_which_node_a_path_means(tmp_path):
    with running([tmp_path / "n1"]) as cluster, cluster.worker("pc"):
        (tmp_path / "a.yaml").write_text("{name: www, shell: du /srv, trigger: manual}")
        keyboard, terminal = pty.openpty()
        os.write(keyboard, b"nas\npc\n")
        environment = os.environ | {"JOBD_DATA": str(cluster.nodes[0].data)}
        streams = {"stdin": terminal, "stdout": terminal, "stderr": terminal}
        line = [*ELSEWHERE, "apply", "-f", "a.yaml"]
        subprocess.run(line, cwd=tmp_path, env=environment, check=True, timeout=60, **streams)
        screen = os.read(keyboard, 10_000).decode()
        for descriptor in (keyboard, terminal):
            os.close(descriptor)
        assert screen.count("Which node (n1, pc; Enter to cancel)?") == 2
        assert "www runs only on node pc" in screen


@pytest.mark.thorough
def test_a_consumer_that_names_its_machine_stays_on_one_node_unless_it_may_spread(tmp_path):
    with running([tmp_path / "n1"], "--slots=2") as cluster:
        archive = Archive(cluster.nodes[0], tmp_path)
        with cluster.worker("pc", "--slots=2"):
            assert archive.feed() == {"n1"}
            assert cluster.nodes[0].call("GET", "/triggers/archive")["health"]["usual_node"] == "n1"
            spreading = Archive(cluster.nodes[0], tmp_path, placement={"spread": True})
            assert spreading.feed() == {"n1", "pc"}


@pytest.mark.thorough
def test_the_calls_of_an_app_stay_on_its_lone_node_until_its_deploy_spreads_them(tmp_path):
    with running([tmp_path / "n1"], "--slots=2") as cluster:
        node, project = cluster.nodes[0], tmp_path / "blog"
        project.mkdir()
        jobctl = Jobctl(os.environ | {"JOBD_DATA": str(node.data)}, project)
        most = node.call("GET", "/nodes")["items"][0]["memory_bytes_total"] * 3 // 5

        def deploy(placement=""):
            code = BLOG.replace("PLACEMENT", placement).replace("MOST", f'"{most >> 20}MiB"')
            (project / "blog.py").write_text(code)
            return jobctl("app", "deploy", "blog", code=0).err

        def call(function, **arguments):
            return node.call("POST", f"/apps/blog/functions/{function}", {"kwargs": arguments})[
                "id"
            ]

        def nodes_of_thumbnails():
            album, calls = call("album"), [call("thumbnail", n=n) for n in range(16)]
            assert {node.ended(id_)["state"] for id_ in (album, *calls)} == {"succeeded"}
            outputs = [node.call("GET", f"/jobs/{id_}/output") for id_ in (album, *calls)]
            return {*outputs[0], *outputs[1:]}

        deploy()
        with cluster.worker("pc", "--slots=2"):
            assert nodes_of_thumbnails() == {"n1"}
            # The idle PC doesn't hide that this wait can never end.
            assert "can never start" in node.ended(call("film"))["detail"]
            (line,) = re.findall(r"only on node n1. To allow any node, add `(.+?)`", deploy())
            assert "blog: runs on any node" in deploy(line)
            assert nodes_of_thumbnails() == {"n1", "pc"}
            assert "blog runs on any node" in jobctl("app", "rollback", "blog", code=0).err


@pytest.mark.thorough
def test_the_children_of_saved_jobs_stay_on_their_lone_node_until_those_jobs_spread(tmp_path):
    with running([tmp_path / "n1"], "--slots=2") as cluster:
        node, project = cluster.nodes[0], tmp_path / "report"
        project.mkdir()
        jobctl = Jobctl(os.environ | {"JOBD_DATA": str(node.data)}, project)
        (n1,) = node.call("GET", "/nodes")["items"]
        most = f"{n1['memory_bytes_total'] * 3 // 5 >> 20}MiB"
        (project / "report.py").write_text(REPORT.replace("MOST", f'"{most}"'))

        def save(name, **keys):
            (project / "job.json").write_text(
                json.dumps({"name": name, "trigger": "manual"} | keys)
            )
            jobctl("apply", "-f", "job.json", code=0)

        def start(name):
            return node.call("POST", f"/triggers/{name}/fire", {})["id"]

        def nodes_of_children(*parents):
            for job in map(node.ended, parents):
                assert job["state"] == "succeeded", job["detail"]
            return {each for id_ in parents for each in node.call("GET", f"/jobs/{id_}/output")}

        report = {"type": "python", "module": "report.py", "files": ["report.py"]}
        save("pages", **report, function="pages")
        save("charts", **report, function="charts", resources={"memory": most})
        save("crawl", type="js", code=CRAWL)
        with cluster.worker("pc", "--slots=2"):
            assert nodes_of_children(start("pages")) == {"n1"}
            assert nodes_of_children(*(start("crawl") for _ in range(12))) == {n1["id"]}
            assert "can never start" in node.ended(start("charts"))["detail"]
            save("pages", **report, function="pages", placement={"spread": True})
            assert nodes_of_children(start("pages")) == {"n1", "pc"}
