"""A command gets its `files` and leaves its `artifacts`, over plain HTTP."""

from __future__ import annotations

import json
import os

import pytest

from actors.core.files.bundle import unbundle
from actors.core.files.listing import read_listing
from tests.integration.job_files.conftest import (
    artifacts,
    fetch,
    kept_files,
    succeeded,
    upload,
    work_directories,
)
from tests.integration.job_files.contents import LARGE
from tests.integration.node_process import Refused, until
from tests.support.parts import need, open_to_others

pytestmark = pytest.mark.shares_node


@pytest.fixture(scope="module")
def trained(node):
    """A job that has copied its data into a model, among other files."""
    script = b"#!/bin/sh\nmkdir -p model/empty; cp data/in.bin model/w.bin; echo 1 > a.csv; : > no"
    code = upload(node, {"train.sh": script})
    data = upload(node, {"in.bin": LARGE}) | {"target": "data"}
    spec = {"cmd": "./train.sh", "files": [code, data], "artifacts": ["model/", "*.csv", "*.png"]}
    return succeeded(node, node.submit(**spec, ignore=["unmatched_artifacts"]))


def test_a_command_runs_among_its_files_and_leaves_only_its_artifacts(node, trained):
    assert artifacts(node, trained) == {"a.csv": b"1\n", "model/w.bin": LARGE}
    assert artifacts(node, trained, "path=model/") == {"model/w.bin": LARGE}
    (result,) = node.call("GET", f"/jobs/{trained}/results")["items"]
    assert (result["files"], result["size_bytes"]) == (2, len(LARGE) + 2)
    assert result["unmatched"] == ["*.png"]
    assert node.job(trained)["notices"][0]["text"] == "no artifact matches *.png"
    assert kept_files(node, trained, "path=no") == {"no": b""}


def test_the_list_of_files_has_pages(node, trained):
    first = node.call("GET", f"/jobs/{trained}/files?limit=3")
    rest = node.call("GET", f"/jobs/{trained}/files?limit=3&cursor={first['next_cursor']}")
    assert [(each["path"], each["type"]) for each in first["items"] + rest["items"]] == [
        ("a.csv", "file"),
        ("model", "folder"),
        ("model/empty", "folder"),
        ("model/w.bin", "file"),
    ]
    assert rest["next_cursor"] is None


def test_one_file_is_an_attachment_that_can_be_resumed(node, trained):
    status, headers, body = fetch(node, f"/jobs/{trained}/files/model/w.bin?offset=1500000")
    assert status == 200, body
    assert body == LARGE[1_500_000:]
    assert headers["Content-Type"] == "application/octet-stream"
    assert (headers.get_content_disposition(), headers.get_filename()) == ("attachment", "w.bin")
    for wrong, expected in (("model", 404), ("no", 404), ("a.csv?offset=3", 400)):
        assert fetch(node, f"/jobs/{trained}/files/{wrong}")[0] == expected


def test_any_name_survives_the_header_of_a_download(node):
    shell = """printf x > "$(printf 'é"\\rX: 1')" """
    job_id = succeeded(node, node.submit(shell=shell, artifacts=["."]))
    status, headers, body = fetch(node, f"/jobs/{job_id}/files/%C3%A9%22%0DX:%201")
    assert (status, body, headers["X"]) == (200, b"x", None)
    assert "filename*=UTF-8''%C3%A9%22%0DX%3A%201" in headers["Content-Disposition"]


def test_chunks_are_served_only_through_the_job_that_left_them(node, trained):
    def ask(*digests):
        return fetch(node, f"/jobs/{trained}/chunks", json.dumps({"digests": digests}).encode())

    (result,) = node.call("GET", f"/jobs/{trained}/results")["items"]
    entries = read_listing(result["set"], lambda digest: unbundle(ask(digest)[2])[0][1])
    wanted, data = list(entries[-1].chunks), b""
    while wanted:
        chunks = unbundle(ask(*wanted)[2])
        data += b"".join(chunk for _, chunk in chunks)
        del wanted[: len(chunks)]
    assert data == LARGE
    assert ask(upload(node, {"private": b"x"})["set"])[0] == 404


def test_only_the_listing_of_an_upload_is_served_by_its_digest(node, trained):
    digest = upload(node, {"private": b"x"})["set"]
    listing = f"/filesets/{digest}/listing"
    (entry,) = read_listing(digest, lambda chunk: fetch(node, f"{listing}/{chunk}")[2])
    assert fetch(node, f"{listing}/{entry.chunks[0]}")[0] == 404
    (result,) = node.call("GET", f"/jobs/{trained}/results")["items"]
    assert fetch(node, f"/filesets/{result['set']}/listing/{result['set']}")[0] == 404


def test_a_job_can_take_the_artifacts_of_another(node, trained):
    files = [
        {"job": trained, "artifact": "model", "target": "base"},
        {"job": trained, "artifact": "a.csv", "target": "tables/"},
    ]
    job_id = succeeded(node, node.submit(cmd="true", files=files, artifacts=["."]))
    assert artifacts(node, job_id) == {"base/w.bin": LARGE, "tables/a.csv": b"1\n"}
    job = node.ended(node.submit(cmd="true", files=[{"job": trained, "artifact": "typo"}]))
    assert (job["state"], job["reason"]) == ("failed", "files")
    assert "contain no typo" in job["detail"]


def test_each_attempt_gets_a_new_copy_and_the_last_one_leaves_the_result(node):
    job_id = node.submit(
        shell="echo $JOBD_ATTEMPT >> count; exit 3",
        files=[upload(node, {"count": b"0\n"})],
        artifacts=["count"],
        retry={"max_attempts": 2, "delay": "0s"},
    )
    job = node.ended(job_id)
    assert (job["state"], job["reason"]) == ("failed", "exit")
    assert artifacts(node, job_id) == {"count": b"0\n2\n"}


def test_a_cancelled_job_leaves_its_artifacts(node):
    job_id = node.submit(shell="echo half > model; echo up; sleep 600", artifacts=["model"])
    until(lambda: node.logs(job_id))
    assert fetch(node, f"/jobs/{job_id}/archive")[0] == 404
    node.call("POST", f"/jobs/{job_id}/cancel", {})
    assert node.ended(job_id)["state"] == "cancelled"
    assert artifacts(node, job_id) == {"model": b"half\n"}


def test_collecting_follows_no_link_and_skips_special_files(node, tmp_path):
    (tmp_path / "private").write_text("x")
    shell = f"ln -s {tmp_path} out; ln -s {tmp_path}/private p; mkfifo fifo; : > f; ln -s f near"
    job_id = node.submit(shell=shell, artifacts=["*", "out/private"])
    assert node.ended(job_id)["detail"].startswith("no artifact matches out/private;")
    listed = node.call("GET", f"/jobs/{job_id}/files")["items"]
    assert [(each["path"], each["target"]) for each in listed] == [("f", ""), ("near", "f")]
    (result,) = node.call("GET", f"/jobs/{job_id}/results")["items"]
    assert sorted(each.partition(":")[0] for each in result["skipped"]) == ["fifo", "out", "p"]


def test_a_command_with_cwd_leaves_artifacts_from_there(node, tmp_path):
    job_id = succeeded(node, node.submit(shell="echo 1 > a", cwd=str(tmp_path), artifacts=["a"]))
    assert artifacts(node, job_id) == {"a": b"1\n"}
    until(lambda: not work_directories(node, job_id))
    assert (tmp_path / "a").exists()


def test_artifacts_that_cannot_be_kept_fail_the_job_and_stay_on_the_node(node):
    shell = "echo weights > model; truncate -s 300G sparse"
    job = node.ended(node.submit(shell=shell, artifacts=["."], retry={"max_attempts": 3}))
    assert (job["state"], job["reason"]) == ("failed", "artifacts")
    succeeded(node, node.submit(shell=": >a", artifacts=["."]))  # the slots have moved on
    (directory,) = work_directories(node, job["id"])
    assert "FILE_SET_BYTES" in job["detail"]
    assert f"jobctl job download {job['id']}" in job["detail"]
    assert kept_files(node, job["id"], "path=model") == {"model": b"weights\n"}
    (directory / "files" / "sparse").unlink()


def test_each_task_has_its_own_result_and_a_later_job_gets_them_in_numbered_folders(node):
    many = node.submit(shell="echo $JOBD_TASK_INDEX > part", tasks=2, artifacts=["part"])
    assert artifacts(node, succeeded(node, many), "task=1") == {"part": b"1\n"}
    files = [{"job": many, "target": "parts"}, {"job": many, "task": 1}]
    job_id = succeeded(node, node.submit(cmd="true", files=files, artifacts=["."]))
    expected = {"part": b"1\n", "parts/0/part": b"0\n", "parts/1/part": b"1\n"}
    assert artifacts(node, job_id) == expected


def test_a_job_that_runs_again_has_its_files(node, trained):
    again = node.call("POST", f"/jobs/{trained}/retry")["id"]
    assert artifacts(node, succeeded(node, again)) == artifacts(node, trained)


def test_a_result_expires(node):
    job_id = node.submit(shell=": > a", artifacts={"paths": ["a"], "keep": "1ms"})
    succeeded(node, job_id)
    until(lambda: not node.call("GET", f"/jobs/{job_id}/results")["items"])


@pytest.mark.parametrize(
    ("files", "status", "said"),
    [
        (["./src"], 422, "./src is a path on your machine"),
        ([{"set": "0" * 64}], 404, "there is no file set"),
        ([{"step": "train"}], 422, "only a step of a pipeline"),
        ([{"job": "0" * 26}], 422, "has no artifacts"),
    ],
)
def test_a_node_refuses_files_that_it_does_not_have(node, files, status, said):
    for trigger in ({}, {"cron": "0 0 1 1 *"}, {"event": {"type": "never"}}):
        with pytest.raises(Refused) as refused:
            node.submit(cmd="true", files=files, trigger=trigger)
        assert refused.value.status == status
        assert said in json.dumps(refused.value.body)


def test_the_files_of_another_users_job_are_that_users(node):
    need("root", os.geteuid() == 0, "root")
    open_to_others(node.data.parent)
    files = [upload(node, {"d/a": b"1"})]
    shell = "echo 2 >> d/a; : > d/b; chmod 500 d"
    job_id = succeeded(node, node.submit(shell=shell, user="nobody", files=files, artifacts=["d"]))
    assert artifacts(node, job_id) == {"d/a": b"12\n", "d/b": b""}
