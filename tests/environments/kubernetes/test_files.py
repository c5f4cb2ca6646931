"""What a sidecar can read of its job's container, and what that costs a quick job."""

import tarfile

import msgspec
import pytest
from msgspec.structs import replace

from actors.core.files.work_port import ARCHIVE, ENTRIES
from actors.core.supervisor.launch import FolderTerms, Work
from actors.runners.job_supervisor.pools.kubernetes.script import TOP
from actors.runners.job_supervisor.pools.kubernetes.sidecar import Sidecars
from tests.environments.kubernetes.holder import launch_of
from tests.environments.pools.pool_node import POOL, pool_node
from tests.integration.job_files.conftest import artifacts, kept_files
from tests.support.jobctl import Laptop

pytestmark = pytest.mark.timeout(400)

KEY = "job/0/1"
AS_ANOTHER_USER = (
    "echo app:x:1000:1000::/: >>/etc/passwd; mkdir -m 777 /data; "
    'exec start-stop-daemon -S -c app -n none -a /bin/env -- "$@"'
)
WITHOUT_SETUID = {"name": "jobd", "securityContext": {"capabilities": {"drop": ["SETUID"]}}}
LOCKED_OUT = {"spec": {"containers": [WITHOUT_SETUID]}}


@pytest.fixture(scope="module")
def changes_user(cluster):
    """Return the container for a line, in an image whose entrypoint changes the user."""
    cluster.derive_image("changes:test", {"Entrypoint": ["sh", "-c", AS_ANOTHER_USER, "sh"]})
    return lambda line: {"image": "changes:test", "entrypoint": None, "command": ("sh", "-c", line)}


@pytest.fixture
def locked_out(hold):
    """Return a holder whose sidecars may not follow a change of user."""
    holder = hold(pod_template=LOCKED_OUT)
    holder.await_problem("")
    return holder


def with_artifact(directory, pattern):
    (directory / ENTRIES).write_bytes(msgspec.msgpack.encode([]))
    fields = {"chunks": "", "has_volume": True, "first_folder": "", "artifacts": (pattern,)}
    return Work(directory=str(directory), **fields)


def run(holder, line, costly_after_ms=0, **fields):
    launch = launch_of(line, **fields)
    pool = replace(launch.pool, folder_terms=FolderTerms(costly_after_ms))
    return holder.end_of(holder.attach(KEY, replace(launch, pool=pool), may_start=True))


def kept(holder):
    top = holder.directory(KEY) / "work"
    return {str(each.relative_to(top)) for each in top.rglob("*") if each.is_file()}


def test_a_volume_of_the_image_and_a_file_with_an_old_time_are_kept(holder, cluster):
    cluster.derive_image("volume:test", {"Volumes": {"/data": {}}})
    line = "echo >/data/model; sleep 2; touch -t 200001010000 /unpacked; echo >/dev/shm/scratch"
    assert run(holder, line, container={"image": "volume:test"}).code == 0
    assert kept(holder) == {"jobd-container/data/model", "jobd-container/unpacked"}


def test_a_change_of_user_costs_no_files(holder, changes_user, tmp_path):
    line = "umask 077; echo | tee /data/other /data/out >/jobd/work/model"
    work = with_artifact(tmp_path, "/data/out")
    assert run(holder, "", container=changes_user(line), work=work).code == 0, holder.ends
    with tarfile.open(tmp_path / ARCHIVE) as artifacts:
        assert [(each.name, each.size) for each in artifacts] == [("./out", 1)]
    assert kept(holder) == {"model", "jobd-container/data/other"}
    assert holder.notes[KEY] == []


def test_a_job_that_has_left_root_cannot_write_the_sidecars_files(holder, changes_user):
    line = f'for top in /proc/*/root{TOP}; do [ -w "$top" ] && echo open || ls "$top/user"; done'
    run(holder, "", container=changes_user(f"sleep 2; {line}"))
    assert b"/carried/user\n" in holder.logs[KEY] and b"open" not in holder.logs[KEY]


def test_a_closed_container_costs_only_the_files_outside_the_folder(locked_out, changes_user):
    line = "echo | tee /data/lost >/jobd/work/model && sleep 5"
    end = run(locked_out, "", container=changes_user(line), ignore=("files_left_in_pool",))
    assert end.code == 0, locked_out.logs
    assert kept(locked_out) == {"model"}
    assert "hasn't reached any files outside /jobd/work" in locked_out.notes[KEY][0]


@pytest.mark.parametrize(
    ("artifact", "costly_after_ms"),
    [("/data/out", 60_000), ("", 0), ("", 8000)],
    ids=["artifacts", "costly at once", "costly later"],
)
def test_a_job_is_stopped_if_its_files_are_out_of_reach(
    locked_out, changes_user, artifact, costly_after_ms, tmp_path
):
    fields = {"work": with_artifact(tmp_path, artifact)} if artifact else {}
    container = changes_user("echo >/jobd/work/model; sleep 30")
    end = run(locked_out, "", costly_after_ms, container=container, **fields)
    assert (end.obstacle, "outside /jobd/work would be lost" in end.detail) == ("artifacts", True)
    assert artifact or kept(locked_out) == {"model"}


@pytest.mark.parametrize("seconds", [1, 3])
def test_a_closed_job_that_ends_before_its_stop_names_its_loss(locked_out, changes_user, seconds):
    end = run(locked_out, "", container=changes_user(f"echo >/data/lost; sleep {seconds}"))
    assert "outside /jobd/work" in f"{end.detail} {locked_out.notes[KEY]}"


def test_a_costly_job_that_ends_at_once_is_not_taken_for_closed(holder):
    end = run(holder, "", container={"entrypoint": ("true",), "command": None})
    assert (end.code, holder.notes[KEY]) == (0, [])


def test_a_stopped_job_returns_its_folder_and_is_not_retried(cluster, changes_user, tmp_path):
    section = cluster.section(pod_template=LOCKED_OUT)
    line = "cd /jobd/work; echo | tee model other; trap 'exit 0' TERM; sleep 300 & wait"
    flags = ["--pool", POOL, "--image", changes_user(line)["image"], "--retries", "1"]
    with pool_node(tmp_path / "data", cluster, kubernetes=section) as node:
        done = Laptop(node, tmp_path)("run", *flags, "--get", "model", "--", "sh", "-c", line)
        (job,) = node.call("GET", "/jobs")["items"]
        assert (job["state"], job["reason"], job["attempt"]) == ("failed", "artifacts", 1)
        assert "outside /jobd/work would be lost" in done.err
        assert "model" in artifacts(node, job["id"]) and "other" in kept_files(node, job["id"])
        assert done.err.count("shell: exec PROGRAM") == 1


def test_a_quick_job_may_have_a_closed_container(locked_out, changes_user):
    end = run(locked_out, "", 60_000, container=changes_user("sleep 15"))
    assert (end.code, locked_out.notes[KEY]) == (0, [])


def test_a_quick_job_costs_no_search_for_other_files(holder, tmp_path, monkeypatch):
    calls, original = [], Sidecars.run

    def counted(self, pod, arguments, **options):
        calls.append(arguments[0])
        return original(self, pod, arguments, **options)

    monkeypatch.setattr(Sidecars, "run", counted)
    work = with_artifact(tmp_path, "out")
    assert run(holder, "echo | tee out other", 60_000, work=work).code == 0
    assert calls == ["result", "list", "pack"]
