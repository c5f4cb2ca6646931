"""Saved state follows its job between two workers that nobody can dial."""

import re
import shlex
import shutil
import time
from functools import partial

import pytest

from actors.core.files.listing import digest_of
from actors.limits import FILE_CHUNK_BYTES
from jobd.api.base.stamp import stamp
from tests.cluster.cluster import running
from tests.cluster.files import hidden_worker
from tests.docs.pages import ROOT
from tests.integration.node_process import Refused, until
from tests.support.jobctl import Jobctl

# Like many training scripts, it continues from the save with the latest time.
TRAIN = """
set -e
cat texts/a
if [ -e LATEST ]; then
    sha256sum -c sums; echo "from $(ls -t saves | head -1)"; touch "saves/$(ls saves | wc -l)"; exit
fi
mkdir saves; head -c 9000000 /dev/urandom > saves/m; touch -d 2020-01-01 saves/a saves/z
ln -s "$PWD/saves/m" LATEST; sha256sum LATEST > sums
echo saved; sleep 600
"""
SLOW_UPLINK = {"JOBD_CFG_NODE__COPY_ARTIFACTS_UP_TO": "2MiB"}
HOURLY = {"JOBD_CFG_NODE__LABELS": "cost=hourly"}


class Home:
    def __init__(self, cluster, pc, rented, folder):
        self.cloud, self.pc, self.rented, self.folder = cluster.nodes[0], pc, rented, folder
        self.cluster, self.jobctl = cluster, Jobctl(self.cloud.data, folder)

    def id_of(self, name):
        nodes = {each["name"]: each["id"] for each in self.cloud.call("GET", "/nodes")["items"]}
        return nodes[name]

    def tell(self, name, verb, **body):
        self.cloud.call("POST", f"/nodes/{self.id_of(name)}/{verb}", body or None)

    def start_on_rented(self, script, **spec):
        self.tell("pc", "cordon")
        self.tell("rented", "uncordon")
        job = self.cloud.submit(shell=script, **spec)
        until(lambda: self.cloud.job(job)["state"] != "pending")
        until(lambda: "saved" in self.log(job))
        self.tell("pc", "uncordon")
        return job

    def remove(self, node):
        if node.runs:
            node.lose_power()
        nodes = partial(self.cloud.call, "GET", "/nodes")
        until(lambda: (node.name, "lost") in {(e["name"], e["state"]) for e in nodes()["items"]})
        return self.jobctl("cluster", "remove", node.name, code=0).both

    def log(self, job):
        return [line for record in self.cloud.logs(job) for line in record["text"].splitlines()]


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    with (
        running([tmp_path_factory.mktemp("moves") / "n1"]) as cluster,
        hidden_worker(cluster, "pc", SLOW_UPLINK) as pc,
        hidden_worker(cluster, "rented", SLOW_UPLINK | HOURLY) as rented,
    ):
        made = Home(cluster, pc, rented, tmp_path_factory.mktemp("project"))
        made.tell(made.cloud.name, "cordon")
        (made.folder / "a").write_text("words\n")
        for node in ("pc", "rented"):
            made.jobctl("dataset", "push", "texts", ".", "--node", node, code=0)
        yield made


def test_a_training_follows_a_drain_and_a_resume(home):
    spec = {"checkpoint": {"folder": True, "wait": "12h"}, "files": [{"dataset": "texts"}]}
    job = home.start_on_rented(TRAIN, **spec)
    home.tell("rented", "drain", mode="requeue")
    ended = home.cloud.ended(job)
    assert (ended["state"], ended["warning"]) == ("succeeded", None), ended
    assert "from m" in home.log(job)
    for link in ("LATEST", "texts"):
        assert (
            next(home.pc.data.glob(f"work/*/files/{link}")).resolve().is_relative_to(home.pc.data)
        )
    home.tell("rented", "uncordon")
    assert "from 3" in home.jobctl("run", "--resume", job, "--node", "rented", code=0).both
    assert any(home.rented.data.glob("work/*/files/saves/4"))


def test_a_workspace_waits_through_a_drain_and_moves_when_asked(home, tmp_path):
    jobctl = Jobctl(home.cloud.data, tmp_path)

    def run(script, *flags):
        return jobctl("run", "--workspace", ".", *flags, "--", "sh", "-c", script, code=0)

    run("echo rented >seen", "--node", "rented")
    home.tell("pc", "uncordon")
    assert "workspace_path_changed" in run("echo pc >>seen", "--node", "pc").err
    assert not any(home.rented.data.glob("work/workspace-*"))
    home.tell("pc", "drain", mode="requeue")
    job = run("cat seen texts/a", "-d", "--dataset", "texts").text.strip()
    until(lambda: "which has the job's workspace" in jobctl("job", "why", job).text)
    jobctl("node", "drain", "pc", "--evacuate", code=0)
    assert home.cloud.ended(job)["state"] == "succeeded"
    assert {"rented", "pc", "words"} <= set(home.log(job))
    home.tell("pc", "uncordon")
    jobctl("workspace", "delete", ".", "--all", code=0)
    assert not any(any(node.data.glob("work/workspace-*")) for node in (home.pc, home.rented))


@pytest.mark.thorough
def test_an_evacuation_says_that_the_new_node_cannot_run_a_workspaces_jobs(home, tmp_path):
    jobctl = Jobctl(home.cloud.data, tmp_path)
    home.tell("rented", "uncordon")
    hourly = "--set", "placement.labels={cost: hourly}"
    jobctl("run", "--workspace", ".", *hourly, "--", "touch", "model", code=0)
    told = jobctl("node", "drain", "rented", "--evacuate", code=0).err
    assert re.search(r"moved the workspace .* to node \w+\n.*needs label cost=hourly", told)
    home.tell("rented", "uncordon")
    jobctl("run", "--workspace", ".", *hourly, "--node", "rented", "--", "cat", "model", code=0)
    jobctl("workspace", "delete", ".", "--all", code=0)


@pytest.mark.thorough
def test_a_queued_run_fails_if_the_first_run_has_chosen_a_node_where_it_never_fits(home, tmp_path):
    run = partial(Jobctl(home.cloud.data, tmp_path), "run", "-d", "--workspace", ".", code=0)
    for name in ("pc", "rented"):
        home.tell(name, "cordon")
    run("--", "touch", "model")
    unfit = run("--set", "placement.labels={cost: hourly}", "--", "true").text.strip()
    later = run("--", "test", "-e", "model").text.strip()
    home.tell("pc", "uncordon")
    until(lambda: any(home.pc.data.glob("work/workspace-*/files/model")))
    home.tell("rented", "uncordon")
    detail = home.cloud.ended(unfit)["detail"]
    assert "node pc, which can never run this job" in detail and "--node" in detail
    assert home.cloud.ended(later)["state"] == "succeeded"
    assert not any(home.rented.data.glob("work/workspace-*/files"))
    Jobctl(home.cloud.data, tmp_path)("workspace", "delete", ".", "--all", code=0)


@pytest.mark.sampled
@pytest.mark.parametrize("restarts", [False, True])
def test_a_given_up_run_exits_before_the_next_run_enters_its_workspace(home, tmp_path, restarts):
    run = partial(Jobctl(home.cloud.data, tmp_path), "run", "-d", "--workspace", ".", code=0)
    slow = "trap 'sleep 2; echo first >>order; exit' TERM; echo saved; sleep 600 & wait"
    at_once = "--set", "node_lost={wait: 1ms, then: fail}", "--set", "checkpoint.wait=1ms"
    first = run("--node", "rented", *at_once, "--", "sh", "-c", slow).text.strip()
    second = run("--", "sh", "-c", "echo second >>order; cat order").text.strip()
    until(lambda: home.cloud.job(first)["state"] == "running" and "saved" in home.log(first))
    home.rented.freeze()
    try:
        assert home.cloud.ended(first)["state"] == "failed"
        assert home.cloud.job(second)["held"]
        home.cloud.call("POST", f"/jobs/{second}/release")
        if restarts:
            home.rented.kill()
            home.rented.launch()
    finally:
        home.rented.thaw()
    assert home.cloud.ended(second)["state"] == "succeeded"
    assert home.log(second)[-2:] == ["first", "second"]
    Jobctl(home.cloud.data, tmp_path)("workspace", "delete", ".", "--all", code=0)


def test_no_path_is_deleted_under_a_given_up_run_that_is_still_saving(home, tmp_path):
    jobctl = Jobctl(home.cloud.data, tmp_path)
    saves = f"until test -e {tmp_path}/go; do sleep 0.1; done; cp old copy; exit"
    slow = f"trap '{saves}' TERM; touch old; echo saved; sleep 600 & wait"
    at_once = "--set", "node_lost={wait: 1ms, then: fail}", "--set", "checkpoint.wait=1ms"
    flags = "-d", "--workspace", ".", "--node", "rented", "--set", "kill_grace=2m", *at_once
    job = jobctl("run", *flags, "--", "sh", "-c", slow, code=0).text.strip()
    until(lambda: home.cloud.job(job)["state"] == "running" and "saved" in home.log(job))
    home.rented.freeze()
    try:
        assert home.cloud.ended(job)["state"] == "failed"
    finally:
        home.rented.thaw()
    [workspace] = [
        each for each in home.cloud.call("GET", "/workspaces")["items"] if each["last_job"] == job
    ]

    def outcome():
        try:
            return home.cloud.call(
                "POST", f"/workspaces/{workspace['id']}/prune", {"paths": ["old"]}
            )
        except Refused as refusal:
            return refusal.body["detail"]

    try:
        until(lambda: "an earlier attempt may still be using" in outcome())
        home.rented.kill()
        home.rented.start()  # now no slot knows of the attempt
        until(lambda: "an earlier attempt may still be using" in outcome())
    finally:
        (tmp_path / "go").touch()
    until(lambda: isinstance(outcome(), dict))
    assert any(home.rented.data.glob("work/workspace-*/files/copy"))
    jobctl("workspace", "delete", ".", "--all", code=0)


@pytest.mark.thorough
def test_a_move_shows_its_progress(home):
    save = "head -c 256M /dev/urandom > m; echo saved; sleep 600"
    job = home.start_on_rented(f"cd $JOBD_CHECKPOINT; rm m && exit; {save}", checkpoint={})
    home.tell("rented", "drain", mode="requeue")
    until(lambda: "MiB of 256.0 MiB" in str(home.cloud.call("GET", f"/jobs/{job}/explain")))
    assert home.cloud.ended(job)["state"] == "succeeded"


@pytest.mark.thorough
def test_state_that_cannot_move_stays_and_the_job_says_why(home):
    script = "cd $JOBD_CHECKPOINT; rm huge && exit; truncate -s 300G huge; echo saved; sleep 600"
    job = home.start_on_rented(script, checkpoint={"wait": "1s"})
    home.tell("rented", "drain", mode="requeue")
    warning = until(lambda: home.cloud.job(job)["warning"])
    assert "can't move from node rented" in warning and "FILE_SET_BYTES" in warning
    home.tell("rented", "uncordon")
    assert home.cloud.ended(job)["state"] == "succeeded"


@pytest.mark.thorough
def test_a_move_outlasts_a_hold_and_a_crash(home):
    script = "cd $JOBD_CHECKPOINT; test -e step && exit; touch step; echo saved; false"
    home.cloud.ended(old := home.start_on_rented(script, checkpoint={}))
    home.tell("rented", "drain", mode="requeue")
    home.rented.freeze()
    try:
        job = home.cloud.call("POST", f"/jobs/{old}/retry?resume=true")["id"]
        until(lambda: "fetching its saved state" in home.cloud.job(job)["sentence"])
        told = home.jobctl("job", "why", job, code=0).both
        assert "node pc is fetching the job's saved state" in told
        home.pc.kill()
        home.pc.launch()
        home.cloud.call("POST", f"/jobs/{job}/hold")
        until(lambda: home.cloud.job(job)["state"] != "running")
    finally:
        home.rented.thaw()
    home.cloud.call("POST", f"/jobs/{job}/release")
    assert home.cloud.ended(job)["state"] == "succeeded"


def test_a_job_survives_its_machine_and_a_damaged_copy(home):
    script = """test -e step && { echo "from $(cat step)"; test -s train.log || exit 4; exit 3; }
    head -c 999999 /dev/zero > weights
    echo first-save > step; while sleep 0.1; do echo loss >> train.log; done"""
    cloud, checkpoint = home.cloud, {"folder": True, "copy_every": "1s"}
    for name in ("pc", "rented"):
        home.tell(name, "cordon")
    with hidden_worker(home.cluster, "spot") as spot:
        job = cloud.submit(shell=script, checkpoint=checkpoint, idempotent=True)
        until(lambda: any(not each["busy"] for each in cloud.job(job)["copies"]))
        next(spot.data.glob("work/*/files/step")).write_text("second-save")
        saved_at = stamp(time.time_ns() // 10**6)
        until(
            lambda: any(
                e["taken_at"] > saved_at and not e["busy"] for e in cloud.job(job)["copies"]
            )
        )
        assert "s old, on n1" in home.jobctl("job", "get", job, code=0).both
        spot.lose_power()
        until(lambda: cloud.job(job)["state"] == "pending")
        assert "the saved state of" in home.remove(spot)
    home.tell("pc", "uncordon")
    ended = cloud.ended(job)
    assert "started from the last copy" in ended["warning"]
    assert [notice["code"] for notice in ended["notices"]] == ["fresh_start"]
    assert ended["exit_code"] == 3 and "from second-save" in home.log(job)

    job = home.jobctl("job", "retry", job, "--resume", "--older-copy", code=0).both.split()[0]
    assert cloud.ended(job)["exit_code"] == 3 and "from first-save" in home.log(job)
    assert not cloud.job(job)["notices"]

    digest = digest_of(bytes(999999))
    (cloud.data / "files/chunks" / digest[:2] / digest).write_bytes(b"x" * 999999)
    job = home.jobctl("job", "retry", job, "--resume", "--older-copy", code=0).both.split()[0]
    assert "is damaged" in cloud.ended(job)["detail"]
    assert "from first-save" in home.jobctl("run", "--resume", job, code=3).both


def test_a_batch_keeps_its_results_and_its_log_when_its_machine_vanishes(home):
    script = """test -d out && { echo "found $(ls out | wc -l) $(cat db)"; exit; }
    mkdir out; echo quiet > db; echo first words; until test -e go; do sleep 0.1; done
    for i in $(seq 9999); do echo $i > db; echo {} > out/$i.json; sleep 0.1; done"""
    cloud, checkpoint = home.cloud, {"folder": True, "copy_every": "1s"}
    for name in ("pc", "rented"):
        home.tell(name, "cordon")
    with hidden_worker(home.cluster, "batch") as spot:
        job = cloud.submit(shell=script, checkpoint=checkpoint, idempotent=True)
        until(lambda: any(not each["busy"] for each in cloud.job(job)["copies"]))
        next(spot.data.glob("work/*/files/db")).with_name("go").touch()
        until(lambda: "and" in cloud.job(job)["copies"][0]["busy"])
        saved_at = stamp(time.time_ns() // 10**6 + 1000)
        until(lambda: cloud.job(job)["copies"][0]["taken_at"] > saved_at)
        assert [bool(each["busy"]) for each in cloud.job(job)["copies"]] == [True, False]
        assert "(partial; busy: db, out/" in home.jobctl("job", "get", job, code=0).both
        spot.lose_power()
        until(lambda: cloud.job(job)["state"] == "pending")
        assert "since its last copy" in home.remove(spot)
    home.tell("pc", "uncordon")
    assert "lacks the latest version of db, out/" in cloud.ended(job)["warning"]
    _, results, db = home.log(job)[-1].split()
    assert int(results) > 0 and db == "quiet"
    assert "first words" in home.jobctl("job", "logs", job, "--attempt", "1", code=0).both


def test_copies_stay_until_large_artifacts_have_left_the_machine(home):
    script = "echo > step; echo saved; until test -e end; do sleep 0.1; done; seq 500000 > model"
    spec = {"checkpoint": {"folder": True, "copy_every": "1s"}, "artifacts": ["model"]}
    job = home.start_on_rented(script, **spec)
    until(lambda: home.cloud.job(job)["copies"])
    next(home.rented.data.glob(f"work/{job}*/files/step")).with_name("end").touch()
    assert home.cloud.ended(job)["state"] == "succeeded"
    until(lambda: not home.cloud.job(job)["copies"])
    digest = digest_of(
        next(home.rented.data.glob(f"work/{job}*/files/model")).read_bytes()[:FILE_CHUNK_BYTES]
    )
    assert (home.cloud.data / "files/chunks" / digest[:2] / digest).exists()


def test_the_training_of_the_guide_leaves_the_rented_machine_and_returns(home):
    section = (ROOT / "docs/operations/cluster.md").read_text().split("## Train on a rented")[1]
    program, start, leave = re.findall(r"(?s)```\w+\n(.*?)```", section)[:3]
    (home.folder / "train.py").write_text(program)
    for name in ("pc", "rented"):
        home.tell(name, "uncordon")
    home.jobctl(*shlex.split(start.replace("\\\n", ""))[1:], code=0)
    job = home.cloud.call("GET", "/jobs?name=train")["items"][0]["id"]
    until(lambda: home.cloud.job(job)["state"] == "running" and "step 1" in home.log(job))
    assert "no node nowhere" in home.jobctl("job", "update", job, "--node", "nowhere").both
    assert "nowhere" in home.jobctl("job", "update", job, "--pool", "nowhere").err
    drain, update = (shlex.split(line)[1:] for line in leave.splitlines())
    assert f"jobctl job update {job} --node pc" in home.jobctl(*drain).both
    home.jobctl(*update, code=0)
    home.tell("rented", "uncordon")
    for attempt in (2, 3):
        until(lambda n=attempt: home.cloud.job(job)["attempt"] == n and home.log(job))
        assert home.log(job)[0] != "step 1"
        home.jobctl("job", "update", job, "--node", "rented", code=0)  # while it runs
    home.jobctl("job", "cancel", job, code=0)
    home.cloud.ended(job)
    home.jobctl("job", "delete", job, code=0)


def test_an_evacuation_takes_the_state_that_a_job_has_continued_without(home):
    script = "echo $JOBD_ATTEMPT | tee -a step; echo saved; sleep 600"
    job = home.start_on_rented(script, checkpoint={"folder": True, "wait": "1s"})
    home.cloud.call("POST", f"/jobs/{job}/hold")
    until(lambda: home.cloud.job(job)["state"] != "running")
    home.rented.stop()
    home.cloud.call("POST", f"/jobs/{job}/release")
    until(lambda: "2" in home.log(job))
    home.rented.start()
    home.tell(home.cloud.name, "drain", mode="finish")

    def steps(node, path):
        return {each.read_text() for each in node.data.glob(f"work/{job}.*/{path}/step")}

    told = home.jobctl("node", "drain", "rented", "--wait", code=0).both
    assert "the earlier saved state of" in told
    assert "Only node" not in home.jobctl("node", "drain", "rented", "--evacuate", code=0).both
    assert (steps(home.pc, "files"), steps(home.pc, "abandoned-*/files")) == ({"2\n"}, {"1\n"})
    assert "; the earlier state is on node pc" in home.cloud.job(job)["warning"]

    shutil.rmtree(next(home.rented.data.glob(f"work/{job}.*")))
    home.cloud.call("POST", f"/jobs/{job}/cancel")
    home.tell("rented", "uncordon")
    assert "Only node" not in home.jobctl("node", "drain", "pc", "--evacuate", code=0).both
    for path in ("files", "abandoned-*/files"):
        assert steps(home.rented, path) == steps(home.pc, path)
    home.cloud.call("DELETE", f"/jobs/{job}")


@pytest.mark.thorough
def test_an_evacuated_machine_can_be_returned(home):
    script = """test -e $JOBD_CHECKPOINT/step && exit; touch $JOBD_CHECKPOINT/step
    seq 900000 > model; echo forgotten > notes; echo saved"""
    home.cloud.ended(job := home.start_on_rented(script, checkpoint={}, artifacts=["model"]))
    home.cloud.ended(cached := home.start_on_rented("echo saved | tee a", artifacts=["a"]))
    until(lambda: len(home.cloud.job(cached)["kept"][0]["nodes"]) == 2)
    held = home.start_on_rented("echo saved | tee step; sleep 600", checkpoint={"folder": True})
    home.cloud.call("POST", f"/jobs/{held}/hold")
    listed = home.jobctl("node", "drain", "rented", "--wait", code=0).both
    assert all(e in listed for e in ("the artifacts of", "the saved state of", "attempt 1 of"))
    for name in ("pc", home.cloud.name):
        home.tell(name, "drain", mode="finish")
    told = home.jobctl("node", "drain", "rented", "--evacuate", code=1).both
    assert "all other nodes are away" in told
    home.tell("pc", "uncordon")
    assert "Only node" not in home.jobctl("node", "drain", "rented", "--evacuate", code=0).both
    (original,) = home.cloud.call("GET", f"/jobs/{cached}/results")["items"]
    assert original["node"] == home.id_of("pc")

    assert "Only node" not in home.remove(home.rented)
    for asked in (job, f"{job} --folder notes", f"{held} --folder"):
        home.jobctl("job", "download", *asked.split(), "--to", "got", code=0)
    assert {each.name for each in (home.folder / "got").iterdir()} == {"model", "notes", "step"}
    assert "saved\n" not in home.jobctl("run", "--resume", job, code=0).both

    assert "the dataset texts" in home.remove(home.pc)
    told = home.jobctl("job", "download", job, "--to", "lost", code=66).both
    assert "a node that was removed" in told
