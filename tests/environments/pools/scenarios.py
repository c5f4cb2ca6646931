"""The behaviour that every pool must have. A test module subclasses these, and provides `node`."""

from __future__ import annotations

import json
import re

from actors.backends.reports.copy_report import read_report
from jobd.api.base.stamp import stamp
from tests.environments.pools.pool_node import POOL
from tests.integration.job_files.conftest import artifacts, fetch, kept_files, succeeded, upload
from tests.integration.job_files.sent_times import READS_TIMES, SENT_TIMES, send_with_times
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

FOREVER = "while :; do sleep 0.1; done 2>/dev/null"  # a shell reports the death of its `sleep`
# It saves slowly on its stop signal, and its third attempt reports what it has found.
TRAIN = f"""#!/bin/sh
trap 'sleep 1; echo $JOBD_ATTEMPT | tee -a out/saves >> "$JOBD_CHECKPOINT/saves"; exit' USR1
if mkdir out; then
    mkdir old; echo > old/run; chmod +x old/run
    touch -d @1500000000 old/run old; ln -s old/run best
fi
[ "$JOBD_ATTEMPT" = 3 ] || {{ echo "ready $JOBD_ATTEMPT"; {FOREVER}; }}
./best && stat -L -c %Y best old | cat - "$JOBD_CHECKPOINT/saves" > out/found
""".encode()


def numbers(first, last):
    return "".join(f"{number}\n" for number in range(first, last + 1)).encode()


def last_number(node, job):
    """Return how far a job has counted, without reading its whole log."""
    lines = node.call("GET", f"/jobs/{job}/logs?stream=stdout&tail=2")["items"]
    return max(map(int, "".join(each["text"] for each in lines).split()), default=0)


def is_copied(node, job, save):
    """Return whether a job's last copy is that of its folder, whose model is `save`."""
    model = next(node.data.glob(f"work/{job}*/files/model"), None)
    if model is None or model.read_text() != save:
        return False
    report, copies = read_report(model.parents[1] / "checkpoint"), node.job(job)["copies"]
    return bool(report and copies) and copies[0]["taken_at"] == stamp(report.at_ms)


class Jobs:
    """What a job can do in a pool."""

    def test_a_job_has_its_input_secret_log_and_output(self, node):
        node.put_secret("db", "swordfish-42")
        job = node.run(
            'printf "key %s\\033[K-42\\n" "${KEY%-42}"; '
            'echo ${#KEY}; echo oops >&2; cat "$JOBD_INPUT" > "$JOBD_OUTPUT"',
            input={"n": [1, 2]},
            environment={"KEY": {"secret": "db"}},
        )
        succeeded(node, job)
        assert node.call("GET", f"/jobs/{job}/output") == {"n": [1, 2]}
        if node.engine.has_two_streams:
            assert (node.written(job), node.written(job, "stderr")) == (b"key ***\n12\n", b"oops\n")
        else:
            assert sorted(node.written(job).splitlines()) == [b"12", b"key ***", b"oops"]

    def test_a_secret_file_is_masked_and_is_no_artifact(self, node):
        node.put_secret("key", "swordfish-43")
        files = [{"secret": "key", "target": "keys/api"}]
        script = "cat keys/api; wc -c < keys/api > keys/size"
        for job in [
            node.run(script, files=files, artifacts=["."], **keys)
            for keys in ({}, {"checkpoint": {}}, {"checkpoint": {"folder": True}})
        ]:
            assert node.written(succeeded(node, job)).strip() == b"***"
            assert artifacts(node, job) == {"keys/size": b"12\n"}
        assert not list(node.data.glob("work/**/api"))

    def test_the_artifacts_of_a_held_attempt_are_kept(self, node):
        script = (
            'mkdir -p out; touch out/$JOBD_ATTEMPT; mkdir "$JOBD_CHECKPOINT/one" || exit 0; '
            f"echo ready; {FOREVER}"
        )
        node.await_line(job := node.run(script, checkpoint={}, artifacts=["out"]), b"ready")
        node.call("POST", f"/jobs/{job}/hold", {})
        until(lambda: node.job(job)["state"] == "pending")
        node.call("POST", f"/jobs/{job}/release", {})
        assert artifacts(node, succeeded(node, job)).keys() == {"out/1", "out/2"}

    def test_each_way_to_end_is_reported(self, node):
        tidy = f"trap 'sleep 1; echo tidy; exit 7' TERM; echo ready; {FOREVER}"
        failing, slow = node.run("exit 3"), node.run(FOREVER, timeout="1s", kill_grace="1s")
        polite = node.run(tidy, kill_grace="60s")
        stubborn = node.run(f"trap '' TERM; echo ready; {FOREVER}", kill_grace="1s")
        for job in (polite, stubborn):
            node.await_line(job, b"ready")
            node.call("POST", f"/jobs/{job}/cancel", {})
        assert (node.ended(failing)["reason"], node.job(failing)["exit_code"]) == ("exit", 3)
        assert (node.ended(slow)["state"], node.job(slow)["reason"]) == ("failed", "timeout")
        assert (node.ended(polite)["state"], node.job(polite)["exit_code"]) == ("cancelled", 7)
        assert b"tidy\n" in node.written(polite)
        assert (node.ended(stubborn)["state"], node.job(stubborn)["signal"]) == ("cancelled", 9)

    def test_files_artifacts_and_a_large_output_travel(self, node):
        data = bytes(range(256)) * 4000
        files = upload(node, {"in/data": data, "go.sh": b"#!/bin/sh\nmkdir out; cp in/data out\n"})
        output = '(echo "[0"; seq 100000 | sed "s/^/,/"; echo "]") > "$JOBD_OUTPUT"'
        job = node.run(f"./go.sh; touch other; {output}", files=[files], artifacts=["out"])
        succeeded(node, job)
        assert artifacts(node, job) == {"out/data": data}
        assert json.loads(fetch(node, f"/jobs/{job}/output")[2]) == list(range(100001))

    def test_costly_work_keeps_an_unnamed_file(self, node):
        files = [upload(node, {"code": b""})]
        script = "echo weights >model.pt; mkdir hub; echo tag >hub/CACHEDIR.TAG"
        resumable, plain, cheap = [
            node.run(script, files=files, **keys)
            for keys in (
                {"checkpoint": {"folder": True}},
                {"checkpoint": {}, "artifacts": ["code"], "ignore": ["unwritten_artifacts"]},
                {},
            )
        ]
        assert kept_files(node, succeeded(node, resumable))["model.pt"] == b"weights\n"
        assert kept_files(node, succeeded(node, plain)) == {"model.pt": b"weights\n"}
        (cache,) = node.job(plain)["skipped_caches"]
        assert (cache["path"].removeprefix("/jobd/work/"), cache["size_bytes"]) == ("hub", 4)
        for job in (resumable, plain, cheap):
            assert "files_left_in_pool" not in str(node.job(succeeded(node, job))["notices"])

    def test_sent_files_keep_their_times(self, node, tmp_path):
        sent = send_with_times(node, tmp_path, apart_s=0.05)
        jobs = [
            node.run(READS_TIMES, **sent | keys) for keys in ({}, {"checkpoint": {"folder": True}})
        ]
        assert [artifacts(node, succeeded(node, job)) for job in jobs] == [SENT_TIMES] * 2

    def test_a_scheduled_pipeline_passes_outputs_and_retries(self, node):
        def step(script, **keys):
            return node.engine.spec(script) | {"placement": {"pool": POOL}} | keys

        flaky = '[ "$JOBD_ATTEMPT" = 2 ] && cat "$JOBD_INPUT" > "$JOBD_OUTPUT"'
        retry = {"max_attempts": 2, "delay": "10ms"}
        pipeline = {
            "name": "pooled",
            "schedule": {"cron": "0 3 1 1 *"},
            "jobs": {
                "first": {"type": "command", "shell": 'echo "[4, 2]" > "$JOBD_OUTPUT"'},
                "second": step(flaky, input_from={"job": "first"}, retry=retry),
            },
            "outputs": {"copy": "${steps.second.output}"},
        }
        node.call("PUT", "/pipelines/pooled", pipeline)
        (schedule,) = node.call("GET", "/schedules")["items"]
        node.call("POST", f"/schedules/{schedule['name']}/fire", {})
        (listed,) = until(lambda: node.call("GET", "/runs")["items"])
        until(lambda: node.call("GET", f"/runs/{listed['id']}")["finished_at"], 240)
        run = node.call("GET", f"/runs/{listed['id']}")
        assert (run["state"], run["outputs"]) == ("succeeded", {"copy": [4, 2]})
        second = node.job(run["graph"][1]["job"])
        assert (second["pool"], second["attempt"]) == (POOL, 2)

    def test_a_request_that_nothing_fits_says_so_and_expires(self, node):
        waiting = node.run("true", resources={"gpu": 64})
        expiring = node.run("true", resources={"gpu": 64}, schedule_timeout="2s")
        until(lambda: "gpu" in node.why(waiting).lower())
        node.call("POST", f"/jobs/{waiting}/cancel", {})
        assert node.ended(waiting)["state"] == "cancelled"
        assert node.ended(expiring)["reason"] == "schedule_timeout"
        assert {waiting, expiring}.isdisjoint(job for job, _ in node.starts())
        for job in waiting, expiring:
            assert node.job(job)["started_at"] is None
            assert not re.search(r"(?m)^Started(?! by)", Jobctl(node.data)("get", job).text)


class Faults:
    """What a job survives."""

    def test_a_job_runs_once_with_its_whole_log_through_kills(self, node):
        gate = node.engine.shared / "gate"
        job = node.run(
            f"n=0; until [ -e {gate} ]; do seq $((n + 1)) $((n + 50)); n=$((n + 50)); sleep 0.05; "
            'done; echo $n > "$JOBD_OUTPUT"'
        )

        def restart_all():
            node.kill()
            node.kill_supervisor()
            node.start()

        node.await_line(job, b"1\n")
        for fault in (node.kill_supervisor, lambda: until(node.cut_link), restart_all):
            fault()
            seen = last_number(node, job)
            until(lambda seen=seen: last_number(node, job) > seen + 500, 120)
        gate.touch()
        succeeded(node, job)
        assert node.written(job) == numbers(1, node.call("GET", f"/jobs/{job}/output"))
        assert node.starts().count((job, 1)) == len(node.attempts(job)) == 1

    def test_a_resumable_job_saves_at_a_hold_and_an_eviction_and_continues(self, node):
        node.put_secret("key", "swordfish-44")
        job = node.run(
            "./train.sh; echo finished",
            files=[upload(node, {"train.sh": TRAIN}), {"secret": "key"}],
            artifacts=["out"],
            checkpoint={"folder": True},
            kill_signal="USR1",
            **node.engine.on_worker(),
        )
        node.await_line(job, b"ready 1")
        node.call("POST", f"/jobs/{job}/hold", {})
        until(lambda: node.job(job)["state"] == "pending")
        assert (node.checkpoint(job) / "saves").read_text() == "1\n"
        node.call("POST", f"/jobs/{job}/release", {})
        node.await_line(job, b"ready 2")
        node.engine.evict()
        found = b"1500000000\n1500000000\n1\n2\n"
        assert artifacts(node, succeeded(node, job)) == {"out/saves": b"1\n2\n", "out/found": found}
        written = {path for each in node.job(job)["left_files"] for path in each["paths"]}
        assert written == {"saves", "best", "old/run"}
        assert not list(node.data.glob("work/**/key"))

    def test_a_job_whose_machine_vanishes_continues_from_a_whole_copy(self, node):
        script = (
            '[ "$JOBD_ATTEMPT" = 1 ] || exec cat model; echo whole > model; '
            f"until [ -e {node.engine.shared}/save ]; do echo step >> train.log; sleep 0.1; done; "
            "echo saving; while :; do echo half >> model; sleep 0.1; done"
        )
        checkpoint = {"folder": True, "copy_every": "3s"}
        job = node.run(
            script, checkpoint=checkpoint, artifacts=["model"], **node.engine.on_worker()
        )
        until(lambda: list(node.data.glob(f"work/{job}*/files/model")), 180)
        (node.engine.shared / "save").touch()
        node.await_line(job, b"saving")
        node.engine.vanish()
        assert artifacts(node, succeeded(node, job)) == {"model": b"whole\n"}

    def test_a_resume_can_choose_the_older_of_two_copies(self, node):
        node.put_secret("key", "swordfish-45")
        script = (
            "[ ! -e model ] || exec cp model found; echo first > model; "
            f"until [ -e {node.engine.shared}/again ]; do sleep 0.1; done; "
            f"echo second > model; {FOREVER}"
        )
        checkpoint, files = {"folder": True, "copy_every": "1s"}, [{"secret": "key"}]
        optional = {"ignore": ["unmatched_artifacts"]}  # a secret file is no artifact
        job = node.run(
            script, checkpoint=checkpoint, files=files, artifacts=["found", "key"], **optional
        )
        assert "no save has been copied yet" in node.job(job)["copy_problem"]
        for save in ("first\n", "second\n"):
            until(lambda save=save: is_copied(node, job, save), 180)
            (node.engine.shared / "again").touch()
        node.call("POST", f"/jobs/{job}/cancel", {})
        assert len(node.ended(job)["copies"]) == 2 and node.job(job)["started_at"]
        resumed = node.call("POST", f"/jobs/{job}/retry?resume=true&older_copy=true")["id"]
        assert artifacts(node, succeeded(node, resumed)) == {"found": b"first\n"}
        assert not node.job(resumed)["copies"] and not list(node.data.glob("work/**/key"))

    def test_a_lost_worker_is_a_lost_node(self, node):
        job = node.run(f"echo ready; {FOREVER}", node_lost="fail", **node.engine.on_worker())
        node.await_line(job, b"ready")
        node.engine.lose_worker(is_replaced=False)
        assert (node.ended(job)["state"], node.job(job)["reason"]) == ("failed", "node_lost")


class Leftovers:
    """This comes last, after all jobs of the module."""

    def test_nothing_is_left_behind(self, node):
        assert node.call("GET", "/jobs?state=running")["items"] == []
        until(lambda: not list(node.data.glob("pools/*/spool/[!.]*")))
        assert node.engine.leftovers(node) == []
