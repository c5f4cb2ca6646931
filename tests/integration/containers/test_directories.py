"""Containers whose code is in their image: their artifacts, their kept files and their resumes."""

from __future__ import annotations

import msgspec
import pytest
from msgspec.structs import astuple, replace

from actors.backends.job_folders.sent_files import SENT, commit, read_sent
from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.jobs import IMAGE, lines, submit
from tests.integration.containers.kills import kill_node_and_supervisor
from tests.integration.job_files.conftest import (
    artifacts,
    kept_files,
    succeeded,
    upload,
    work_directories,
)
from tests.integration.node_process import until
from tests.support.jobctl import Laptop

pytestmark = pytest.mark.sampled

reads_images = pytest.mark.skipif(ENGINE == "containerd", reason="CRI can't read a container")
RESUMABLE = {"checkpoint": {"folder": True}}


@pytest.fixture(scope="module")
def node(unprivileged_node):
    headers = {"Content-Type": "application/octet-stream"}
    unprivileged_node.call("PUT", "/secrets/pem", b"swordfish", headers)
    return unprivileged_node


@pytest.fixture(scope="module")
def build(engine, tmp_path_factory):
    def build(tag, script):
        """Build an image whose own command runs $LINE. All of its files have one time."""
        folder = tmp_path_factory.mktemp("image")
        (folder / "Dockerfile").write_text(
            f'FROM {IMAGE}\nWORKDIR /app\nCMD ["sh", "run.sh"]\n'
            f"""RUN echo 'eval "$LINE"' >run.sh; {script}; find . | xargs touch -t 202001010000"""
        )
        engine.build(tag, folder)

    build("app", "mkdir model; echo image | tee model/base old.csv; ln -s /run /link")
    return build


def own_command(node, line, image="app", **keys):
    return submit(node, image=image, environment={"LINE": line}, **keys)


def log_of(node, job_id):
    return "".join(record["text"] for record in node.logs(job_id))


@reads_images
@pytest.mark.parametrize("keys", [{}, RESUMABLE])
def test_written_files_are_found_in_cwd_and_in_the_directory_of_the_image(node, build, keys):
    earlier = upload(node, {"w": b"last run"}) | {"target": "model"}
    beside = upload(node, {"sent.csv": b""}) | {"target": "/srv"}
    line = "echo new >/app/model/w; cp -p /app/old.csv copy.csv"
    job_id = own_command(
        node,
        line,
        command=["sh", "/app/run.sh"],
        cwd="/srv",
        files=[earlier, beside],
        artifacts=["model/", "*.csv", "run.sh"],
        ignore=["unmatched_artifacts"],
        **keys,
    )
    assert artifacts(node, succeeded(node, job_id)) == {"model/w": b"new\n", "copy.csv": b"image\n"}
    assert node.job(job_id)["notices"][-1]["text"] == "no artifact matches run.sh"


@reads_images
@pytest.mark.parametrize("keys", [{}, RESUMABLE])
def test_secrets_are_readable_and_never_collected(node, build, keys):
    files = [{"secret": "pem"}, {"secret": "pem", "target": "/run/secrets/"}]
    line = "cmp pem /jobd/work/pem && wc -c <pem | tee /run/secrets/size p; ln -s pem plink"
    paths = ["p*", "/link/secrets", "/run", "/link"]
    job_id = succeeded(node, own_command(node, line, files=files, artifacts=paths, **keys))
    found = artifacts(node, job_id)
    assert {found[path] for path in ("p", "secrets/size", "run/secrets/size")} == {b"9\n"}
    assert b"swordfish" not in found.values()
    assert not [path for path in found if path.endswith("pem")]


@pytest.mark.thorough
@reads_images
def test_a_volume_is_searched_and_gets_no_sent_files(node, build):
    files = [upload(node, {"w": b"sent"}) | {"target": "out"}]
    keys = {"volumes": ["results:/app/out"], "artifacts": ["out"]}
    job_id = succeeded(node, own_command(node, "echo 1 >>out/w", files=files, **keys))
    assert "volumes hide these sent files: /app/out, /app/out/w" in log_of(node, job_id)
    assert "[hidden_sent_files]" in log_of(node, job_id)
    job_id = succeeded(node, own_command(node, "echo 2 >>out/w", **keys, **RESUMABLE))
    assert artifacts(node, job_id) == {"out/w": b"1\n2\n"}


@reads_images
def test_a_failure_keeps_the_written_files_although_the_supervisor_was_replaced(node, build):
    line = "echo up; sleep 1; mkdir -p a/b; echo 1 | tee a/b/c /jobd/work/model/w; exit 3"
    job_id = own_command(node, line, files=[upload(node, {"in": b""})], artifacts=["model"])
    until(lambda: "up" in log_of(node, job_id))
    kill_node_and_supervisor(node)
    assert node.ended(job_id)["exit_code"] == 3
    assert artifacts(node, job_id) == {"model/base": b"image\n", "model/w": b"1\n"}
    assert kept_files(node, job_id) == {"a/b/c": b"1\n", "model/w": b"1\n"}


@reads_images
def test_the_container_stays_if_its_artifacts_cannot_be_copied(node, engine, build, tmp_path):
    job_id = own_command(node, "echo 1 >w; echo up; sleep 600", artifacts=["w"], user="1234")
    until(lambda: "up" in log_of(node, job_id))
    (directory,) = work_directories(node, job_id)
    (directory / "artifacts.tar.part").symlink_to("/dev/full")
    (name,) = [name for name in engine.containers() if job_id in name]
    engine.docker("kill", name)
    assert "docker cp" in node.ended(job_id)["detail"]
    Laptop(node, tmp_path)("job", "download", job_id, code=0)
    assert (tmp_path / "w").read_text() == "1\n"
    node.call("DELETE", f"/jobs/{job_id}")
    until(lambda: name not in engine.containers())


@pytest.mark.thorough
@reads_images
def test_a_relative_volume_from_a_laptop_returns_its_results(node, tmp_path):
    (tmp_path / "in").write_text("1")
    flags = ("-v", ".:/work", "--cwd", "/work", "--get", "result", "--get", "/*.log")
    line = "cp in result; cp in /top.log"
    Laptop(node, tmp_path)("run", "--image", IMAGE, *flags, line, code=0)
    assert (tmp_path / "result").read_text() == (tmp_path / "top.log").read_text() == "1"


@pytest.mark.thorough
def test_a_path_that_cannot_be_collected_is_named_before_the_work(node):
    line = "echo working; mkdir /out; touch /dev/shm/w /out/w; echo 1 >/jobd/work/x"
    job_id = submit(node, line, artifacts=["/dev/shm/w", "/out", "/jobd/work/x"])
    assert node.ended(job_id)["reason"] == "artifacts"
    before = log_of(node, job_id).partition("working")[0]
    assert "can't collect /dev/shm/w" in before
    assert "[uncollectable_artifact]" in before
    assert ("can't collect /out" in before) != ("out/w" in artifacts(node, job_id))
    assert artifacts(node, job_id)["x"] == b"1\n"


@reads_images
class TestResume:
    @pytest.fixture
    def resume(self, node, build, tmp_path):
        """Run a first job, and return the function that resumes the latest job."""
        build("fix", "mkdir -m 700 lib; echo 1 | tee lib/code lib/gone own sent deleted kind")
        line = "echo job >own; rm deleted; ln -s /tmp away; false"
        jobs = [node.ended(own_command(node, line, "fix", **RESUMABLE))]
        (self.folder,) = node.data.glob(f"work/{jobs[0]['id']}.*.*0")
        build(
            "fix",
            "mkdir -m 700 lib kind away; echo 2 | tee lib/code own sent kind/new away/x; "
            "echo 1 >deleted; ln own twin",
        )

        def resume(*flags):
            files = "find . -type f ! -name run.sh ! -path './.*' | sort"
            line = f"LINE=pwd; grep . $({files}); false"
            Laptop(node, tmp_path)("run", "--resume", jobs[-1]["id"], "-e", line, *flags, code=1)
            jobs.append(node.call("GET", "/jobs?limit=1")["items"][0])
            if jobs[-1]["reason"] == "files":
                return {}, jobs[-1]["detail"]
            start, *found = lines(node, jobs[-1])
            assert start == "/app"
            return dict(line[2:].split(":") for line in found), log_of(node, jobs[-1]["id"])

        return resume

    def test_new_files_arrive_unless_they_were_sent(self, resume, tmp_path):
        (tmp_path / "sent").write_text("laptop")
        files, log = resume("--send", ".")
        expected = dict.fromkeys(("lib/code", "kind/new", "twin", "own", "away/x"), "2")
        assert files == expected | {"sent": "laptop"}
        assert "set aside the node's away, own," in log and log.count("warning") == 1
        (aside,) = self.folder.glob("files/.jobd-replaced/*/own")
        assert aside.read_text() == "job\n"
        times = [(self.folder / "files" / path).stat().st_mtime for path in ("run.sh", "lib/code")]
        assert times[0] < times[1], "or Python would use its old bytecode"

        (tmp_path / "sent").rename(tmp_path / "other")
        assert resume("--send", ".")[0] == expected | {"sent": "2", "other": "laptop"}

    @pytest.mark.thorough
    def test_a_result_that_may_be_an_old_download_stops_the_resume(self, resume):
        files, detail = resume("--get", "/app/own")
        assert not files and "another version of own than" in detail
        assert (self.folder / "files/lib/code").read_text() == "1\n"
        (self.folder / "files/own").write_text("2\n")  # as if the image had a new download
        assert resume()[0]["lib/code"] == "2"
        assert not list(self.folder.glob("files/.jobd-replaced/*/own"))

    @pytest.mark.thorough
    def test_an_interrupted_update_is_repeated(self, resume):
        sent = read_sent(self.folder)
        unfinished = replace(sent.image, id="", arriving=frozenset({"lib/code"}))
        commit(self.folder, replace(sent, image=unfinished))
        (self.folder / "files/lib/code").write_text("")
        assert resume()[0]["lib/code"] == "2"

    def test_all_files_of_an_earlier_release_count_as_written(self, resume):
        old_fields = astuple(read_sent(self.folder))[:5]
        (self.folder / SENT).write_bytes(msgspec.msgpack.encode(old_fields))
        files, detail = resume()
        assert not files and "another version of lib/code, own, sent than" in detail
