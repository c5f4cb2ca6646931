"""The logs of real Pods, under the kubelet's default rotation."""

import time
from itertools import pairwise

import pytest

from tests.environments.kubernetes.holder import (
    ADOPTED,
    KILL_SIDECAR,
    WITHOUT_SHELL,
    launch_of,
    touch,
)
from tests.environments.pools.scenarios import numbers
from tests.integration.node_process import until

pytestmark = pytest.mark.timeout(400)

PAUSE = "until [ -e /dev/shm/{} ]; do sleep 0.1; done"
PADDING = "x" * 1000
WIDEN = f"sed 's/$/{PADDING}/'"


def await_rotation(cluster, holder, key):
    until(lambda: list(cluster.directory.glob(f"pod-logs/*{holder.names.name_of(key)}*/*/0.log.*")))


def run_unseen(cluster, holder, line):
    """Run a line while the holder is away, and return the key after the holder's return."""
    key = holder.run(f"printf ready; {PAUSE.format('go')}; {line}", user="1000")
    holder.await_log(key, "ready")
    holder.close()
    touch(cluster, holder, key, "/dev/shm/go")
    ended = "jsonpath={.status.containerStatuses[0].state.terminated.exitCode}=0"
    cluster.kubectl("wait", holder.pod(key), "--for", ended, "--timeout=90s")
    assert holder.end_of(holder.open(known=[key]).attach(key, ADOPTED)).code == 0
    return key


def test_a_shell_line_keeps_its_bytes_while_the_holder_is_away(holder, cluster):
    key = run_unseen(cluster, holder, r"printf 'a\r\n' >/dev/stderr; rm /jobd/.log; echo $0")
    assert (holder.logs[key], holder.notes[key]) == (b"readya\r\n/bin/sh\n", [])
    assert cluster.kubectl("logs", holder.pod(key), "-c", "jobd") == "readya\n/bin/sh\n"


@pytest.mark.limits(KUBERNETES_LOG_BYTES=2**20)
def test_a_pod_drops_the_oldest_lines_and_the_log_counts_their_bytes(holder, cluster):
    key = run_unseen(cluster, holder, f"seq 20000 | {WIDEN}")
    lost, _, kept = holder.logs[key].replace(PADDING.encode(), b"").rpartition(b"?")
    assert lost.rstrip(b"?") == b"ready" and kept == b"\n" + numbers(int(kept.split()[0]), 20000)
    (note,) = holder.notes[key]
    assert note.startswith(f"{lost.count(b'?') + 2} bytes are missing here")
    used = cluster.kubectl("exec", holder.pod(key), "-c", "jobd", "--", "du", "-m", "/carried/log")
    assert int(used.split()[0]) <= 6


def test_an_images_entrypoint_still_runs_and_keeps_its_output(holder, hold, cluster):
    config = {"Entrypoint": ["/bin/sh", "-c", 'eval "$ENTRY"', "entry"], "User": "1000"}
    cluster.derive_image("entry:test", config)

    def run(last):
        line = "echo job; touch /dev/shm/go; " + PAUSE.format("done")
        helper = f"({PAUSE.format('go')}; echo helper; touch /dev/shm/done) &"
        return holder.run(
            "",
            container={"image": "entry:test", "entrypoint": None, "command": ("sh", "-c", line)},
            environment={"ENTRY": f"printf banner; {helper} {last}"},
        )

    expected = {
        run('exec "$@"'): b"bannerjob\nhelper\n",
        run('echo "<$("$@")>"'): b"bannerhelper\n<job>\n",
        run('exec "$@" >/dev/null'): b"bannerhelper\n",
        run("exit"): b"banner",
    }
    for key, log in expected.items():
        assert (holder.end_of(key).code, holder.logs[key], holder.notes[key]) == (0, log, [])
    holder.close()
    successor = hold(epoch=2, known=list(expected))
    for key, log in expected.items():
        successor.end_of(successor.attach(key, ADOPTED))
        assert (successor.logs[key], successor.notes[key]) == (log, [])


def test_a_pod_that_is_deleted_unseen_marks_the_end_of_its_log(holder, cluster):
    key = holder.run("echo ready; sleep 600")
    holder.await_log(key, "ready")
    holder.close()
    cluster.kubectl("delete", holder.pod(key), "--grace-period=1")
    assert holder.end_of(holder.open(known=[key]).attach(key, ADOPTED)).reason == "lost"
    assert ["the end of the log" in note for note in holder.notes[key]] == [True]


def test_a_job_does_not_wait_for_a_dead_sidecar(holder):
    key = holder.run(f"sleep 3; {KILL_SIDECAR}; sleep 600")
    assert "its sidecar was killed" in holder.end_of(key).detail
    assert ["the end of the log" in note for note in holder.notes[key]] == [True]


def test_the_kubelets_log_has_no_mark_after_rotations_that_lost_nothing(holder, cluster):
    line = f"seq 12000 | {WIDEN}; {PAUSE.format('go')}"
    expected = {
        holder.run(line, container=WITHOUT_SHELL): numbers(1, 12000),
        holder.run(f"{line}; echo 12001", container=WITHOUT_SHELL): numbers(1, 12001),
    }
    for key, log in expected.items():
        await_rotation(cluster, holder, key)
        touch(cluster, holder, key, "/dev/shm/go")
        assert holder.end_of(key).code == 0
        assert not holder.notes[key]
        assert holder.logs[key].replace(PADDING.encode(), b"") == log


def test_a_log_that_was_rotated_away_whole_is_marked(holder, hold, cluster):
    key = holder.run(f"sleep 5; seq 10500 | {WIDEN}; {PAUSE.format('go')}", container=WITHOUT_SHELL)
    await_rotation(cluster, holder, key)
    holder.close()
    touch(cluster, holder, key, "/dev/shm/go")
    successor = hold(epoch=2, known=[key])
    assert successor.end_of(successor.attach(key, ADOPTED)).code == 0
    assert ["rotated it away" in note for note in successor.notes[key]] == [True]


def test_every_gap_in_the_kubelets_log_is_marked(holder):
    line = "for i in $(seq 0 39); do seq $((i*100000+1)) $((i*100000+100000)); sleep 1; done"
    key = holder.run(line, container=WITHOUT_SHELL)
    assert until(lambda: holder.ends.get(key), 300).code == 0
    log, gaps = bytes(holder.logs[key]), holder.gaps[key]
    for start, end in zip([0, *gaps], [*gaps, len(log)], strict=True):
        lines = [int(each) for each in log[start:end].split()[1:-1]]
        assert [pair for pair in pairwise(lines) if pair[0] + 1 != pair[1]] == []
    assert log.endswith(b"\n4000000\n") or len(log) in gaps


def test_a_log_is_followed_through_rotations(holder, cluster):
    block = f"seq $((n * 200 + 1)) $((n * 200 + 200)) | {WIDEN}"
    key = holder.run(f"for n in $(seq 0 119); do {block}; sleep 0.2; done", container=WITHOUT_SHELL)
    assert holder.end_of(key).code == 0
    assert holder.logs[key].replace(PADDING.encode(), b"") == numbers(1, 24000)
    assert list(cluster.directory.glob(f"pod-logs/*{holder.names.name_of(key)}*/job/0.log.*"))


def test_a_rotation_that_nobody_saw_is_marked(holder, hold, cluster):
    lines = ["echo ready", PAUSE.format("go"), f"seq 12000 | {WIDEN}", PAUSE.format("end")]
    launch = launch_of("; ".join([*lines, "echo end"]), container=WITHOUT_SHELL)
    key = holder.attach("rotated", launch, may_start=True)
    holder.await_log(key, "ready")
    holder.close()
    time.sleep(12)
    touch(cluster, holder, key, "/dev/shm/go")
    await_rotation(cluster, holder, key)
    touch(cluster, holder, key, "/dev/shm/end")
    holder.open(known=[key]).attach(key, launch)
    assert holder.end_of(key).code == 0
    assert holder.logs[key].startswith(b"ready\n") and holder.logs[key].endswith(b"end\n")
    assert ["rotated the log" in note for note in holder.notes[key]] == [True]
    successor = hold(epoch=2, known=[key])
    successor.end_of(successor.attach(key, ADOPTED))
    assert ["rotated it away" in note for note in successor.notes[key]] == [True]


def test_a_program_that_never_started_has_no_mark(holder):
    key = holder.run("", container={"entrypoint": ("/missing",), "command": ()})
    assert (holder.end_of(key).code, holder.notes[key]) == (127, [])
