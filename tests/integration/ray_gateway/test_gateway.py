"""The gateway runs each attempt once, for its rightful holder, and leaves no process behind."""

from __future__ import annotations

import hashlib
import json
import os
import random
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tarfile
from contextlib import closing, suppress

import msgspec
import pytest

from actors.backends.job_folders.sent_files import SentFiles, commit, stamps_in
from actors.core.files.listing import FileEntry
from actors.core.files.work_port import ARCHIVE, ENTRIES
from actors.core.python import groups
from actors.core.python.variables import CONVERT
from actors.core.supervisor.launch import InPool, Launch, Python, SecretValues, Work
from actors.core.supervisor.supervisor_protocol import CTRL_C, NOT_STARTED
from actors.runners.job_supervisor.pools import copying
from actors.runners.job_supervisor.pools.pooled import Stop
from actors.runners.job_supervisor.pools.port import HAS_LAST_STATE
from actors.runners.job_supervisor.pools.ray.locator import new_identity
from actors.runners.ray_gateway import CERTIFICATE, wire
from actors.runners.ray_gateway.wire import Channel, pinning
from tests.integration.node_process import until
from tests.integration.ray_gateway.conftest import Gateway, shell
from tests.integration.supervisor.node import is_alive, wait_gone
from tests.support.parts import need
from tests.support.small_disk import shrink_disk

DAEMON = "setsid sh -c 'echo $$; exec sleep 600' &"  # it leaves the job's group and session
TELLS_TOKEN = 'printf "$RAY_ADDRESS ${#RAY_AUTH_TOKEN} $RAY_AUTH_TOKEN f00"'


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("launch", "end", "log"),
    [
        (shell("cat; exit 3", input_json=b"[1]", stdin_input=True), {"code": 3}, b"[1]"),
        (shell("(sleep 0.1; echo late) &"), {"code": 0, "unfinished": ""}, b"late\n"),
        (shell("sleep 600 &"), {"code": 0, "unfinished": "sleep"}, b""),
        (shell("setsid sleep 600 >/dev/null 2>&1 &"), {"code": 0, "unfinished": ""}, b""),
        (shell("kill -USR1 $$"), {"reason": "signal", "detail": "ended by SIGUSR1"}, b""),
        (shell("umask; ulimit -n", umask=0o27, nofile=50), {}, b"0027\n50\n"),
        (shell("echo $HF_HOME $HF_TOKEN"), {}, b"/models\n"),
        (shell("echo $RAY_ADDRESS $RAY_AUTH_TOKEN"), {}, b"\n"),
        (shell(TELLS_TOKEN, environment={"RAY_ADDRESS": "auto"}), {}, b"head:6379 32 *** f00"),
        (shell(TELLS_TOKEN, environment={"RAY_ADDRESS": "other:1"}), {}, b"other:1 0  f00"),
        (shell("sleep 600", timeout_ms=50), {"reason": "timeout", "signal": 15}, b""),
        (shell("sleep 600", idle_timeout_ms=50), {"reason": "idle_timeout"}, b""),
        (shell("true", nofile=2**40), {"reason": "spawn"}, b""),
        (shell("true", cwd="/nowhere"), {"reason": "spawn"}, b""),
        (Launch(argv=("no-such-program",)), {"reason": "spawn"}, b""),
    ],
)
def test_an_attempt_ends_as_a_command_does(holder, launch, end, log):
    key = holder.attach(launch)
    assert holder.end_of(key)._asdict().items() >= end.items()
    assert holder.logs[key] == log
    assert holder.is_timed.get(key) or end == {"reason": "spawn"}


def test_rays_token_is_masked_in_an_exception(holder):
    code = "import jobd, os\n@jobd.job\ndef f(): raise ValueError(os.environ['RAY_AUTH_TOKEN'])"
    python = Python(module="job.py", code=code, function="f")
    key = holder.attach(Launch(argv=(), python=python, environment={"RAY_ADDRESS": "auto"}))
    assert holder.end_of(key).detail == "ValueError: ***"


def test_an_output_stays_recognisable_as_too_large_or_no_file(holder):
    large = holder.attach(shell("seq 1000 > $JOBD_OUTPUT", output_bytes=100))
    holder.end_of(large)
    folder = holder.attach(shell("mkdir $JOBD_OUTPUT"))
    holder.end_of(folder)
    assert (holder.spool(large) / "output").stat().st_size == 101
    assert (holder.spool(folder) / "output").is_dir()


def leaving(holder, directory, script):
    """Run a script that leaves `out`, and return the error of copying its artifacts."""
    (directory / ENTRIES).write_bytes(msgspec.msgpack.encode([]))
    work = Work(
        directory=str(directory), chunks="", has_volume=True, first_folder="", artifacts=("out",)
    )
    end = holder.end_of(holder.attach(shell(script, work=work)))
    assert (end.code, holder.problems) == (0, [])
    return end.artifacts_error


def test_artifacts_do_not_fill_the_disk_of_the_node(holder, tmp_path, monkeypatch):
    seen = shrink_disk(monkeypatch, tmp_path, 4_000_000)
    assert "min_free" in leaving(holder, tmp_path, "head -c 5000000 /dev/zero > out")
    assert max(seen) < 3_800_000
    assert [path.name for path in tmp_path.iterdir()] == [ENTRIES]


@pytest.mark.limits(POOL_COPY_TRIES=3)
@pytest.mark.parametrize("breaks", [2, 3])
def test_a_copy_that_keeps_breaking_is_given_up(holder, tmp_path, monkeypatch, breaks):
    pieces, left = Channel.pieces, iter(range(breaks, 0, -1))

    async def breaking(channel):
        async for piece in pieces(channel):
            yield piece
            if next(left, 0):
                channel.abort()
                raise ConnectionResetError("cut by a proxy")

    monkeypatch.setattr(Channel, "pieces", breaking)
    monkeypatch.setattr(copying, "_FIRST_PAUSE_S", 0)
    error = leaving(holder, tmp_path, "touch out")
    if breaks == 3:
        assert "broke 3 times (POOL_COPY_TRIES)" in error and "cut by a proxy" in error
    else:
        assert (error, (tmp_path / ARCHIVE).exists()) == ("", True)


@pytest.mark.limits(POOL_COPY_TRIES=2)
def test_files_whose_copy_keeps_breaking_fail_their_attempt(holder, tmp_path, monkeypatch):
    async def breaking(*_):
        raise ConnectionResetError("cut by a proxy")

    monkeypatch.setattr(Channel, "send", breaking)
    (tmp_path / ENTRIES).write_bytes(msgspec.msgpack.encode([FileEntry("jobd/work/b", "file")]))
    work = Work(directory=str(tmp_path), chunks="", has_volume=True, first_folder="")
    end = holder.end_of(holder.attach(shell("true", work=work)))
    assert (end.reason, end.obstacle) == ("spawn", "files")
    assert "broke 2 times (POOL_COPY_TRIES)" in end.detail and "cut by a proxy" in end.detail


def test_a_failed_transfer_is_reported_with_its_cause(holder, tmp_path, monkeypatch):
    async def failing(_):
        raise ConnectionResetError("cut by a firewall")
        yield

    monkeypatch.setattr(Channel, "pieces", failing)
    holder.attach(shell("head -c 500000 /dev/zero > $JOBD_OUTPUT"))
    assert "cut by a firewall" in until(lambda: holder.problems)[0][1]


@pytest.mark.thorough
def test_a_deep_tree_is_packed_and_deleted(gateway, holder, tmp_path):
    assert leaving(holder, tmp_path, f"mkdir -p out{'/d' * 1100}") == ""
    until(lambda: not list(gateway.directory.glob("jobd-*")))


WRITES = (
    "mkdir -p .venv ckpt; echo >.venv/lib; echo >a.pyc; echo >>edited; echo saved >ckpt/last; "
    "ln -s ckpt/last best; echo >>key; mkdir .hub; touch .hub/CACHEDIR.TAG .hub/blob; "
)
WRITTEN = ["best", "ckpt/last", "edited"]


def writing(holder, directory, ending, artifacts=(), **in_pool):
    sent = [FileEntry(f"jobd/work/{name}", "file") for name in ("code", "edited")]
    (directory / ENTRIES).write_bytes(msgspec.msgpack.encode(sent))
    fields = {"chunks": "", "has_volume": True, "first_folder": "", "artifacts": artifacts}
    work, pool = Work(directory=str(directory), **fields), InPool(secret_paths=("key",), **in_pool)
    secrets = SecretValues(in_files=("swordfish",))
    return holder.attach(shell(WRITES + ending, work=work, pool=pool, secrets=secrets))


def returned_files(holder, key):
    top = holder.spool(key) / "work"
    return sorted(str(each.relative_to(top)) for each in top.rglob("*") if not each.is_dir())


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("ending", "artifacts", "costly_after_ms", "returned"),
    [
        ("touch out", ("out",), 0, WRITTEN),
        ("exit 0", (), 0, WRITTEN),
        ("exit 0", (), 600_000, []),
        ("touch out; exit 1", ("out",), 0, [*WRITTEN, "out"]),
        ("kill $PPID; sleep 600", ("out",), 0, WRITTEN),
        ("exit 0", ("out",), 600_000, WRITTEN),
    ],
)
def test_costly_work_returns_what_it_wrote(
    holder, tmp_path, ending, artifacts, costly_after_ms, returned
):
    key = writing(holder, tmp_path, ending, artifacts, folder_terms=(costly_after_ms, 0))
    assert holder.end_of(key).has_folder_terms
    assert (returned_files(holder, key), holder.warnings) == (returned, {})


def test_artifacts_have_no_secret_file_and_follow_no_link_out_of_the_folder(holder, tmp_path):
    script = "ln -s /etc outside; mkdir -p deep/er empty; echo >deep/er/out"
    holder.end_of(writing(holder, tmp_path, script, ("k*", "outside/*", "**/out", "empty")))
    with tarfile.open(tmp_path / ARCHIVE) as archive:
        assert sorted(archive.getnames()) == ["deep/er/out", "empty"]


def test_a_low_disk_takes_the_artifacts_and_the_small_files(holder, tmp_path, monkeypatch):
    shrink_disk(monkeypatch, tmp_path, 10_000_000)
    script = "head -c 6000000 /dev/zero | tee large >out"
    key = writing(holder, tmp_path, script, ("out",), folder_terms=(0, 0))
    assert not holder.end_of(key).artifacts_error
    assert (tmp_path / ARCHIVE).stat().st_size > 6_000_000
    assert returned_files(holder, key) == WRITTEN
    assert holder.warnings[key].startswith("the job's folder lacks large: the disk")
    monkeypatch.undo()
    holder.end_of(again := writing(holder, tmp_path, script, ("out",), folder_terms=(0, 0)))
    assert returned_files(holder, again) == [*WRITTEN, "large"]


def test_a_killed_keeper_leaves_the_last_regular_copy(holder, tmp_path):
    script = f"until [ -e {tmp_path}/gate ]; do sleep 0.1; done; echo >late; kill -KILL $PPID"
    key = writing(holder, tmp_path, script, folder_terms=(0, 0), copy_every_ms=200)
    until(lambda: returned_files(holder, key) == WRITTEN)
    (tmp_path / "gate").touch()
    assert not holder.end_of(key).has_folder_terms
    assert returned_files(holder, key) == WRITTEN


def run_python_job(holder):
    code = "import jobd, os\n@jobd.job\ndef f(x): raise ValueError(os.environ['KEY'])"
    launch = Launch(
        argv=(),
        python=Python(module="job.py", code=code, function="f"),
        input_json=json.dumps(
            {groups.ITEMS: [1], groups.RAISES: False, groups.SECONDS: 60}
        ).encode(),
        secrets=SecretValues({"KEY": "swordfish"}),
    )
    key = holder.attach(launch)
    assert holder.end_of(key).code == 0, holder.logs[key]
    assert "ValueError: ***" in (holder.spool(key) / "output").read_text()


def test_a_python_job_runs_from_the_upload(holder):
    run_python_job(holder)


def run_annotated_function(holder, directory):
    """The node's msgspec doesn't fit, so the worker installs another."""
    pip = [directory / "python/bin/python", "-m", "pip"]
    subprocess.run([*pip, "download", "--quiet", "--dest", directory, "msgspec"], check=True)
    (directory / ".config/pip").mkdir(parents=True)
    (directory / ".config/pip/pip.conf").write_text(f"[global]\nno-index=1\nfind-links={directory}")
    code = (
        "import jobd\nasync def f() -> tuple[int, jobd.File]:\n"
        " jobd.sleep('1ms'); open('m', 'wb').write(bytes(50000)); return 1, jobd.File('m')"
    )
    launch = Launch(
        argv=(),
        python=Python(module="job.py", code=code, function="f"),
        environment={CONVERT: "1", "UV_OFFLINE": "1", "UV_FIND_LINKS": str(directory)},
        pool=InPool(results=str(directory / "result")),
    )
    key = holder.attach(launch)
    assert holder.end_of(key).code == 0, holder.logs[key]
    assert (directory / "result" / ARCHIVE).stat().st_size > 50000


@pytest.mark.timeout(600)
def test_the_upload_needs_nothing_but_the_oldest_python_of_ray(tmp_path):
    need("conda", bool(shutil.which("micromamba")), "micromamba installs Python 3.10")
    create = ["micromamba", "create", "--quiet", "--yes", "--prefix", tmp_path / "python"]
    channel = ["--override-channels", "--channel", "conda-forge"]
    subprocess.run([*create, *channel, "python=3.10"], check=True)
    gateway = Gateway(tmp_path, python=str(tmp_path / "python/bin/python"))
    try:
        holder = gateway.hold()
        run_python_job(holder)
        run_annotated_function(holder, tmp_path)
        code = "import jobd\n@jobd.job\ndef f(): f.submit()"
        parent = Launch(argv=(), python=Python(module="job.py", code=code, function="f"))
        assert "can't submit jobs" in holder.end_of(holder.attach(parent)).detail
        (tmp_path / ENTRIES).write_bytes(msgspec.msgpack.encode([FileEntry("jobd/work/a", "file")]))
        work = Work(
            directory=str(tmp_path), chunks="", has_volume=True, first_folder="", artifacts=("a",)
        )
        slow = shell("trap '' TERM; sleep 600", timeout_ms=100, kill_grace_ms=100, work=work)
        assert holder.end_of(holder.attach(slow)).reason == "timeout"
        with tarfile.open(tmp_path / ARCHIVE) as archive:
            assert archive.getnames() == ["a"]
    finally:
        gateway.end()


def waiting(directory):
    """Return a command that waits for the file `go`."""
    return f"until [ -e {directory}/go ]; do sleep 0.05; done"


@pytest.mark.limits("RAY_SILENT_S")
def test_an_attempt_outlasts_a_silent_gateway(gateway, monkeypatch, tmp_path):
    monkeypatch.setattr(wire, "PING_S", 0.01)
    holder = gateway.hold()
    key = holder.attach(launch := shell(f"echo ran; {waiting(tmp_path)}; exit 5"))
    holder.line_of(key)
    gateway.process.send_signal(signal.SIGSTOP)
    try:
        with monkeypatch.context() as impatient:
            impatient.setattr(wire, "RAY_SILENT_S", 0.05)
            until(lambda: any("no answer within 0.05 s" in why for _, why in holder.problems))
        assert {problem for problem, _ in holder.problems} == {"unreachable"}
        holder.is_connected = False
    finally:
        gateway.process.send_signal(signal.SIGCONT)
    until(lambda: holder.is_connected)
    assert key in holder.keys
    holder.attach(launch, key, position=len(holder.logs[key]))
    (tmp_path / "go").touch()
    assert (holder.end_of(key).code, holder.logs[key]) == (5, b"ran\n")


def test_a_new_holder_gets_the_whole_attempt_and_fences_the_old_one(gateway, tmp_path):
    launch = shell(f"echo ran | tee -a {tmp_path}/runs; {waiting(tmp_path)}; exit 5")
    old = gateway.hold()
    key = old.attach(launch)
    old.line_of(key)
    new = gateway.hold()
    until(lambda: old.problems and old.problems[-1][0] == "fenced")
    old.pool.kill(key, "too late", 0)
    assert key in new.keys
    new.attach(launch, key)
    (tmp_path / "go").touch()
    assert (new.end_of(key).reason, new.end_of(key).code) == ("exit", 5)
    assert new.logs[key] == (tmp_path / "runs").read_bytes() == b"ran\n"


@pytest.mark.parametrize("fields", [{"may_start": False}, {"instance": "an earlier gateway"}])
def test_an_unknown_attempt_that_may_have_run_is_lost(holder, fields):
    end = holder.end_of(holder.attach(shell("true"), **fields))
    assert (end.reason, end.obstacle) == ("lost", "")


def test_an_attempt_whose_tasks_never_claim_it_has_not_started(holder):
    end = holder.end_of(holder.attach(shell("true", cpu_milli=13_000)))  # such tasks are lost
    assert (end.reason, end.obstacle) == ("lost", NOT_STARTED)


def test_a_lost_attempt_that_has_received_its_files_may_have_run(holder, tmp_path):
    (tmp_path / ENTRIES).write_bytes(msgspec.msgpack.encode([FileEntry("jobd/work/c", "file")]))
    work = Work(directory=str(tmp_path), chunks="", has_volume=True, first_folder="")
    end = holder.end_of(holder.attach(shell("kill -9 $PPID", work=work)))
    assert (end.reason, end.obstacle) == ("lost", "")


def test_a_waiting_attempt_keeps_the_reason_of_its_kill(holder):
    key = holder.attach(shell("true", pool=InPool(gpus=1), memory_bytes=2**31))
    until(lambda: "Ray node has 1 CPU, 1 GPU and 2.0 GiB of memory" in holder.waits.get(key, ""))
    fitting = holder.attach(shell("true", pool=InPool(gpus=1)))
    until(lambda: "a Ray worker with 1 CPU and 1 GPU free" in holder.waits.get(fitting, ""))
    holder.pool.kill(key, "not needed", 10)
    assert (holder.end_of(key).reason, holder.end_of(key).kill_reason) == ("killed", "not needed")


def test_ctrl_c_reaches_a_program_that_handles_only_int(holder):
    script = "import time\ntry: print('up', flush=True); time.sleep(600)\nfinally: print('saved')"
    key = holder.attach(shell(f'{sys.executable} -c "{script}" 2>/dev/null; echo next line'))
    holder.line_of(key)
    holder.pool.kill(key, Stop("killed", CTRL_C, 0).text, 600)
    assert (holder.end_of(key).reason, holder.logs[key]) == ("killed", b"up\nsaved\n")


def test_no_process_or_file_outlives_its_attempt(gateway, holder, tmp_path):
    key = holder.attach(shell(f"{DAEMON} mkdir -m 0 shut; {waiting(tmp_path)}"))
    daemon = int(holder.line_of(key))
    (tmp_path / "go").touch()
    holder.end_of(key)
    assert not is_alive(daemon)
    key = holder.attach(shell(f"{DAEMON} wait"))
    daemon = int(holder.line_of(key))
    holder.pool.forget(key)
    wait_gone(daemon)
    until(lambda: not list(gateway.directory.glob("jobd-*")))


def test_a_new_holder_gets_the_checkpoint_of_an_attempt_that_has_not_saved_yet(gateway, tmp_path):
    (tmp_path / "old").mkdir()
    (tmp_path / "old/model").write_text("step 7\n")
    old = gateway.hold()
    script = f"cat $JOBD_CHECKPOINT/model; {waiting(tmp_path)}; kill -9 $PPID"
    key = old.attach(shell(script, checkpoint=f"{tmp_path}/old"))
    assert old.line_of(key) == b"step 7"
    new, adopted = gateway.hold(), InPool(is_adopted=True, continues=True)
    new.attach(shell(script, checkpoint=f"{tmp_path}/new", pool=adopted), key, may_start=False)
    (tmp_path / "go").touch()
    assert new.end_of(key).reason == "lost"
    assert (tmp_path / "new/model").read_text() == "step 7\n"


def resumable(top, script, data, sent_s, **pool):
    """Return the launch of a job whose folder has the sent file `data`, and a save."""
    (top / "checkpoint").mkdir(parents=True)
    (top / "files").mkdir()
    for name, content in (("data", data), ("code", b"code\n")):
        (top / "files" / name).write_bytes(content)
        os.utime(top / "files" / name, (sent_s, sent_s))
    stamps = stamps_in(top / "files", lambda name: f"{name} {hash(data)}", lambda: None)
    commit(top, SentFiles(dict(stamps)))
    (top / "files/cost").write_text(f"{top.name}\n")
    places = {"checkpoint": f"{top}/checkpoint", "folder": f"{top}/files"}
    return shell(script, **places, pool=InPool(**pool))


@pytest.mark.parametrize("continues", [False, True])
def test_resumable_jobs_share_their_sent_files(holder, tmp_path, monkeypatch, continues):
    traffic, data = count_traffic(monkeypatch), random.Random(continues).randbytes(1_000_001)
    script = (
        "echo $(sha256sum <data) $(stat -c %Y data) $(cat cost); echo saved >>cost; "
        f"cp -p code old; echo edit >code; touch -r old code; {waiting(tmp_path)}"
    )
    tops = {sent_s: tmp_path / str(sent_s) for sent_s in (1000, 2000, 3000)}
    keys = {
        sent_s: holder.attach(resumable(top, script, data, sent_s, continues=continues))
        for sent_s, top in tops.items()
    }
    for sent_s, key in keys.items():
        seen = f"{hashlib.sha256(data).hexdigest()} - {sent_s} {sent_s}"
        assert holder.line_of(key).decode() == seen
    (tmp_path / "go").touch()
    for sent_s, key in keys.items():
        assert holder.end_of(key).artifacts_error == ""
        kept = [(tops[sent_s] / "files" / name).read_bytes() for name in ("data", "code", "cost")]
        assert kept == [data, b"edit\n", b"%d\nsaved\n" % sent_s]
        assert (holder.spool(key) / HAS_LAST_STATE).exists()
    assert len(data) < sum(traffic) < 1.2 * len(data)


def count_traffic(monkeypatch):
    """Return a list that gets the size of each frame's data to or from a holder."""
    sizes, post, receive = [], Channel.post, Channel.receive

    def posting(channel, op, data=b"", **fields):
        sizes.append(len(data))
        post(channel, op, data, **fields)

    async def receiving(channel):
        message, data = await receive(channel)
        sizes.append(len(data))
        return message, data

    monkeypatch.setattr(Channel, "post", posting)
    monkeypatch.setattr(Channel, "receive", receiving)
    return sizes


def test_a_new_holder_gets_the_shared_files_with_the_last_save(gateway, tmp_path):
    script = f"echo ready; {waiting(tmp_path)}; echo saved >>cost"
    old = gateway.hold()
    old.line_of(key := old.attach(resumable(tmp_path / "old", script, b"adopted", 1000)))
    new = gateway.hold()
    launch = resumable(tmp_path / "new", script, b"adopted", 2000, is_adopted=True)
    new.attach(launch, key, may_start=False)
    (tmp_path / "go").touch()
    assert new.end_of(key).artifacts_error == ""
    kept = {path.name: path.read_bytes() for path in (tmp_path / "new/files").iterdir()}
    assert kept == {"data": b"adopted", "code": b"code\n", "cost": b"old\nsaved\n"}


def test_a_keeper_passes_on_sigterm(holder):
    key = holder.attach(
        shell("trap 'sleep 0.2; echo saved; exit' TERM; sleep 600 & kill $PPID; wait")
    )
    assert holder.end_of(key)[:2] == ("lost", "its Ray worker was stopped")
    assert holder.logs[key] == b"saved\n"


def test_the_task_ends_the_job_of_a_dead_keeper(holder, tmp_path):
    key = holder.attach(shell(f"{DAEMON} {waiting(tmp_path)}; kill -9 $PPID; wait"))
    daemon = int(holder.line_of(key))
    (tmp_path / "go").touch()
    assert holder.end_of(key)[:2] == ("lost", "its keeper process on the Ray worker died")
    assert holder.end_of(key).obstacle == ""
    assert not is_alive(daemon)


def test_a_broken_connection_can_be_aborted_with_debians_python(tmp_path, capfd):
    python = shutil.which("python3", path="/usr/bin") or sys.executable  # 3.11.2 on Debian 12
    gateway = Gateway(tmp_path, python=python)
    try:
        holder = gateway.hold()
        assert holder.end_of(holder.attach(shell("kill -9 $PPID"))).reason == "lost"
        gateway.process.send_signal(signal.SIGINT)  # at its exit, it logs the errors of its tasks
        gateway.process.wait(60)
    finally:
        gateway.end()
    assert "AttributeError" not in capfd.readouterr().err


def test_a_stranger_and_an_impostor_are_refused(gateway):
    ((problem, detail),) = gateway.hold(password="guessed").problems
    assert (problem, "refuses this cluster's password" in detail) == ("unusable", True)
    other = pinning(new_identity("cluster", "salt")[CERTIFICATE])
    assert "certificate verify failed" in gateway.hold(tls=other).problems[0][1]


def test_malformed_connections_disturb_nobody(gateway, holder):
    key, draw = holder.attach(shell("true", pool=InPool(gpus=1))), random.Random(1)
    values = [None, 2**70, "", [], {}, "\ud800", key, "hold", "claim", "put", "get"]
    frames = [b"\xff" * 8, struct.pack(">II", 4000, 0) + b"[" * 4000, draw.randbytes(100)]
    for op in ("hold", "claim", "put", "get") * 4:
        fields = {name: draw.choice(values) for name in ("key", "ticket", "password", "epoch")}
        text = json.dumps({"op": op, **fields}).encode()
        frames.append(struct.pack(">II", len(text), 0) + text)
    text = json.dumps({"op": "claim", "key": key, "ticket": "0" * 32}).encode()
    for frame in (*frames, struct.pack(">II", len(text), 0) + text):
        plain = socket.create_connection(("127.0.0.1", gateway.found.port), 60)
        with closing(gateway.found.tls.wrap_socket(plain)) as connection, suppress(ConnectionError):
            connection.sendall(frame)
            answer = connection.recv(4096)
            assert not answer or b'"refused"' in answer
    holder.pool.kill(key, "", 0)
    assert (holder.end_of(key).reason, holder.problems) == ("killed", [])


def test_jobs_end_with_their_gateway_and_its_successor_knows_which_never_ran(tmp_path):
    gateway = Gateway(tmp_path)
    try:
        holder = gateway.hold()
        waiting = holder.attach(shell("true", pool=InPool(gpus=1)))
        daemon = int(holder.line_of(running := holder.attach(shell(f"{DAEMON} wait"))))
        gateway.process.kill()
        wait_gone(daemon)
        assert until(lambda: holder.problems)[0][0] == "unreachable"
        gateway.end()
        holder = (gateway := Gateway(tmp_path)).hold()
        for key, obstacle in ((waiting, NOT_STARTED), (running, "")):
            end = holder.end_of(holder.attach(shell("true"), key, may_start=False))
            assert (end.reason, end.obstacle) == ("lost", obstacle)
    finally:
        gateway.end()


def test_a_gateway_of_another_release_is_replaced_once_it_is_empty(tmp_path):
    gateway = Gateway(tmp_path)
    try:
        earlier = gateway.hold()
        key = earlier.attach(shell("true"), may_start=False)
        earlier.end_of(key)
        upgraded = gateway.hold(is_current=False)
        assert upgraded.is_connected
        upgraded.pool.forget(key)
        upgraded.pool._ask("", upgraded.pool._pool._link.channel.abort)
        assert b"another release" in gateway.process.communicate(timeout=60)[0]
    finally:
        gateway.end()


@pytest.mark.limits("RAY_GATEWAY_IDLE_S")
def test_an_unused_gateway_exits(tmp_path):
    gateway = Gateway(tmp_path, RAY_GATEWAY_IDLE_S=0.05)
    assert b"no JobD node has used it" in gateway.process.communicate(timeout=60)[0]


@pytest.mark.limits("RAY_GATEWAY_KEEP_S")
def test_a_gateway_finishes_its_attempts_before_it_gives_up_their_results(tmp_path):
    gateway = Gateway(tmp_path, RAY_GATEWAY_KEEP_S=0, _LOOK_S=0.05)
    try:
        holder = gateway.hold()
        holder.line_of(holder.attach(shell(f"echo; sleep 0.5; touch {tmp_path}/done")))
        gateway.close_holders()
        assert b"no JobD node has used it" in gateway.process.communicate(timeout=60)[0]
        assert (tmp_path / "done").exists()
    finally:
        gateway.end()
