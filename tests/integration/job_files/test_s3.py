"""Jobs read `files` from a real S3-compatible server, and write `artifacts` to it."""

import hashlib
import json
import random
import re
from contextlib import closing

import pytest

from actors.backends.s3 import S3Objects
from actors.core.text.object_url import ObjectUrl
from actors.errors import Cancelled
from tests.integration.job_files.conftest import artifacts, succeeded
from tests.integration.job_files.seaweed import BUCKET, KEYS, WRITER_KEYS, running_s3
from tests.integration.node_process import running, until
from tests.support.jobctl import InProcess, answering

pytestmark = pytest.mark.timeout(300)

WEIGHTS = random.Random(1).randbytes(20_000_000)  # three parts


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running_s3(tmp_path_factory.mktemp("s3")) as started:
        yield started


@pytest.fixture(scope="module")
def s3_node(tmp_path_factory, server):
    environment = {"JOBD_CFG_EXECUTION__S3__ENDPOINT": server[0]}
    with running(tmp_path_factory.mktemp("node") / "data", environment=environment) as started:
        yield started


@pytest.fixture
def node(s3_node):
    use_keys(s3_node, KEYS)
    return s3_node


@pytest.fixture
def s3(server):
    return server[1]


def use_keys(node, keys):
    for name, value in zip(("s3-access-key", "s3-secret-key"), keys, strict=True):
        raw = {"Content-Type": "application/octet-stream"}
        node.call("PUT", f"/secrets/{name}", f"{value}\n".encode(), raw)


def objects(s3, folder):
    listed = s3.list_objects_v2(Bucket=BUCKET, Prefix=folder).get("Contents", ())
    keys = [each["Key"] for each in listed if not each["Key"].endswith("/")]
    return {
        key.removeprefix(folder): s3.get_object(Bucket=BUCKET, Key=key)["Body"].read()
        for key in keys
    }


def upload(path, folder):
    return [{"path": path, "to": f"s3://{BUCKET}/{folder}"}]


def failed(node, job_id, reason):
    job = node.ended(job_id)
    assert (job["state"], job["reason"]) == ("failed", reason), job
    return job["detail"]


def test_a_model_goes_from_the_bucket_through_two_jobs_and_back(node, s3):
    s3.put_object(Bucket=BUCKET, Key="base/weights.bin", Body=WEIGHTS)
    base = {"url": f"s3://{BUCKET}/base/weights.bin", "sha256": hashlib.sha256(WEIGHTS).hexdigest()}
    train = node.submit(
        shell="mkdir -p model/sub && mv weights.bin model && ln -s weights.bin model/link && "
        "echo x > 'model/sub/ä b+%20?.txt' && touch model/empty notes",
        files=[base],
        artifacts=[*upload("model/", "run-7/"), "notes"],
    )
    model = {"weights.bin": WEIGHTS, "sub/ä b+%20?.txt": b"x\n", "empty": b""}
    assert node.ended(train)["notices"][0]["text"] == "symbolic links were not uploaded: model/link"
    assert objects(s3, "run-7/") == model, "they are there as soon as the job has finished"
    assert set(artifacts(node, succeeded(node, train))) == {"notes", *(f"model/{p}" for p in model)}

    folder = {"url": f"s3://{BUCKET}/run-7/"}
    test = node.submit(shell="true", files=[folder, folder | {"target": "m"}], artifacts=["."])
    assert artifacts(node, succeeded(node, test)) == {
        f"{top}/{path}": data for top in ("run-7", "m") for path, data in model.items()
    }


@pytest.mark.thorough
def test_an_object_without_a_digest_is_downloaded_for_each_job(node, s3):
    for version in (b"old", b"new"):
        s3.put_object(Bucket=BUCKET, Key="latest", Body=version)
        job = node.submit(shell="true", files=[{"url": f"s3://{BUCKET}/latest"}], artifacts=["."])
        assert artifacts(node, succeeded(node, job)) == {"latest": version}


@pytest.mark.thorough
def test_each_task_of_a_fan_out_has_its_own_folder(node, s3):
    job = node.submit(shell="echo $JOBD_TASK_INDEX > n", tasks=2, artifacts=upload("n", "tasks/"))
    succeeded(node, job)
    assert objects(s3, "tasks/") == {"0/n": b"0\n", "1/n": b"1\n"}


@pytest.mark.thorough
def test_each_run_can_have_a_folder_with_its_date_and_its_job(node, s3):
    to = upload("n", "nights/$JOBD_DATE/job-${JOBD_JOB_ID}/")
    spec = {"shell": "printf $JOBD_DATE/job-$JOBD_JOB_ID/n > n", "artifacts": to}
    succeeded(node, node.submit(**spec))
    succeeded(node, node.submit(**spec, environment={"JOBD_DATE": "2020-02-03"}))
    found = objects(s3, "nights/")
    assert len(found) == 2
    assert list(found) == [data.decode() for data in found.values()]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("script", "is_uploaded"), [("touch n", True), ("true", False), ("touch n; false", False)]
)
def test_a_runs_last_line_says_where_its_artifacts_went(
    node, s3, tmp_path, monkeypatch, capfdbinary, script, is_uploaded
):
    to = upload("n", "lines/$JOBD_DATE/$JOBD_JOB_ID/")
    spec = {"name": "lines", "type": "command", "shell": script, "artifacts": to}
    (tmp_path / "job.json").write_text(json.dumps(spec))
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    monkeypatch.setenv("NO_COLOR", "1")
    with answering():
        said = InProcess(capfdbinary)("run", "-f", tmp_path / "job.json").err
    assert ("Uploaded to" in said) == is_uploaded, said
    if is_uploaded:
        assert objects(s3, re.search(rf"s3://{BUCKET}/(\S+/)", said)[1]) == {"n": b""}, said


def test_a_failed_attempt_replaces_no_object(node, s3):
    s3.put_object(Bucket=BUCKET, Key="best/model", Body=b"good")
    job = node.submit(shell="echo bad > model; exit 1", artifacts=upload("model", "best/"))
    assert node.ended(job)["state"] == "failed"
    assert objects(s3, "best/") == {"model": b"good"}
    assert artifacts(node, job) == {"model": b"bad\n"}


@pytest.mark.parametrize(
    ("source", "said"),
    [
        ({"url": f"s3://{BUCKET}/missing"}, "NoSuchKey"),
        ({"url": f"s3://{BUCKET}/missing/"}, f"there are no objects in s3://{BUCKET}/missing/"),
        ({"url": f"s3://{BUCKET}/ready", "sha256": "0" * 64}, "but the spec says 0000"),
    ],
)
def test_a_file_that_cannot_be_had_fails_the_job(node, source, said):
    assert said in failed(node, node.submit(shell="true", files=[source]), "files")


def test_wrong_credentials_fail_a_job_before_it_runs(node, tmp_path):
    spec = {"shell": f"touch {tmp_path}/ran", "artifacts": upload("a", "never/")}
    use_keys(node, (KEYS[0], "a-wrong-secret"))
    assert "SignatureDoesNotMatch" in failed(node, node.submit(**spec), "files")
    node.call("DELETE", "/secrets/s3-secret-key")
    assert "jobctl secret put s3-secret-key" in failed(node, node.submit(**spec), "files")
    assert not (tmp_path / "ran").exists()


def test_credentials_that_may_only_write_are_enough_for_an_upload(node, s3):
    use_keys(node, WRITER_KEYS)
    succeeded(node, node.submit(shell="echo 1 > a", artifacts=upload("a", "drop/")))
    assert objects(s3, "drop/") == {"a": b"1\n"}


def test_a_failed_upload_fails_the_job_but_keeps_its_artifacts(node, tmp_path):
    shell = f"echo started; until test -e {tmp_path}/go; do sleep 0.05; done; echo 1 > a"
    job = node.submit(shell=shell, artifacts=upload("a", "late/"), retry={"max_attempts": 3})
    until(lambda: node.logs(job))
    use_keys(node, (KEYS[0], "a-wrong-secret"))
    (tmp_path / "go").touch()
    assert "were kept, but could not be uploaded" in failed(node, job, "artifacts")
    assert len(node.call("GET", f"/jobs/{job}/attempts")["items"]) == 1
    assert artifacts(node, job) == {"a": b"1\n"}


def test_an_interrupted_upload_leaves_no_parts(server, s3):
    def pieces():
        yield WEIGHTS
        assert s3.list_multipart_uploads(Bucket=BUCKET)["Uploads"]
        raise Cancelled("stop")

    with closing(S3Objects(server[0], "us-east-1", *KEYS)) as store, pytest.raises(Cancelled):
        store.write(ObjectUrl(BUCKET, "half/model"), 2 * len(WEIGHTS), pieces())
    assert not s3.list_multipart_uploads(Bucket=BUCKET).get("Uploads")
    assert objects(s3, "half/") == {}


@pytest.mark.thorough
def test_a_job_with_nothing_for_its_bucket_fails_and_uploads_nothing(node, s3):
    wanted = [*upload("model/", "night/"), *upload("log", "night/")]
    job = node.ended(node.submit(shell="mkdir model; touch log", artifacts=wanted))
    assert (job["state"], job["reason"]) == ("failed", "artifacts")
    assert objects(s3, "night/") == {}
