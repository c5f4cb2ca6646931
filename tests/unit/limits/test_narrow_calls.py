"""Deployed apps, the calls of a narrow token, and the files that it may pass to them."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection
from urllib.parse import urlencode

import pytest

import jobd
from actors import limits
from actors.core.files.bundle import bundle
from actors.core.files.listing import digest_of
from actors.core.files.times import encode_times
from actors.folders.packing import pack
from actors.folders.walking import walk
from jobd.client import Client
from tests.integration.node_process import Refused, until
from tests.unit.access.narrow import Shop
from tests.unit.limits.reaching import reach, refused


class Site(Shop):
    def packed(self, *contents: bytes):
        folder = self.folder / self.do(self.node.new_id)
        folder.mkdir()
        for i, data in enumerate(contents):
            (folder / str(i)).write_bytes(data)
        return pack(walk(folder))

    def upload(
        self, *contents: bytes, token: str = "", rounds: int = 9
    ) -> tuple[str, list[list[str]]]:
        """Return the set's digest, and the chunks that the node asked for in each round."""
        packed, asked, token = self.packed(*contents), [], token or self.narrow
        path = f"/filesets/{packed.summary.digest}"
        while (missing := self.call("PUT", path, token=token)["missing"]) and len(asked) < rounds:
            asked.append(missing)
            chunks = bundle((digest, packed.read_unverified(digest)) for digest in missing)
            self.call("POST", f"{path}/chunks", chunks, token=token)
        return packed.summary.digest, asked

    def call_with(self, digest: str, token: str = "", **body: str) -> str:
        body |= {"files": digest}
        return self.call("POST", "/apps/site/functions/site", body, token=token or self.narrow)[
            "id"
        ]

    def send(self, *contents: bytes) -> str:
        return self.call_with(self.upload(*contents)[0])

    def cancel(self, job_id: str) -> None:
        self.call("POST", f"/jobs/{job_id}/cancel", {}, token=self.narrow)


@pytest.fixture
def site(tmp_path):
    with closing(Site()) as node:
        node.folder, node.narrow = tmp_path, node.mint("app/site")
        yield node


def refusal(request, *args, **more) -> tuple[int, str]:
    with pytest.raises(Refused) as caught:
        request(*args, **more)
    return caught.value.body["status"], caught.value.body["detail"]


@pytest.mark.limits("APP_FUNCTIONS", APPS=2)
def test_apps_and_their_functions(site) -> None:
    def deploy(name: str, count: int = 1) -> None:
        base = {"name": "f", "type": "python", "code": "pass", "function": "f"}
        functions = {f"f{i}": {} for i in range(count)}
        site.call("PUT", f"/apps/{name}", {"bases": [base], "functions": functions})

    refused("APP_FUNCTIONS", lambda: deploy("site", limits.APP_FUNCTIONS + 1))
    with reach("APPS", lambda n: deploy(f"a{n}"), after=1).remedy("Delete the apps"):
        site.call("DELETE", "/apps/a0")


def test_a_refused_call_says_what_to_change(site) -> None:
    def refused_call(text):
        body, path = {"kwargs": {"texts": [text]}}, "/apps/site/call/site?wait=0"
        return site.api("POST", path, body, token=site.narrow)

    schema = {"properties": {"texts": {"items": {"type": "string"}}}}
    function = {"name": "f", "type": "python", "code": "1", "function": "f", "input_schema": schema}
    site.call("PUT", "/apps/site", {"bases": [function], "functions": {"site": {}}})
    assert "$.texts[0]: 3 is not of type 'string'" in refused_call(3).json["detail"]
    assert "half of a character" in refused_call("\N{GRINNING FACE}\ud83d").json["detail"]
    assert refused_call("\N{GRINNING FACE}\\ud83d").status == 202
    assert "/call/{function}/{parameter}" in refused_call("a" * limits.BODY_BYTES).json["remedy"]


@pytest.mark.limits(CALLS_PER_NARROW_TOKEN=3)
def test_unfinished_calls(site) -> None:
    full = reach("CALLS_PER_NARROW_TOKEN", lambda _: site.call_by_name(site.narrow))
    site.call_by_name(site.mint("app/site"))
    with full.remedy("cancel them"):
        site.cancel(full.made[0])


@pytest.mark.slow
def test_a_digest_gives_no_access_to_the_files_of_others(site) -> None:
    digest, asked = site.upload(b"payroll", token=site.token)
    unknown = (404, f"there is no file set {digest}")
    assert refusal(site.call_with, digest) == unknown
    assert site.upload(b"payroll", rounds=2)[1] == asked[:2]  # it knows the whole listing
    assert refusal(site.call_with, digest) == unknown
    borrowing = site.upload(b"payroll", b"", rounds=2)[0]  # a new set with the same chunk
    assert site.call("PUT", f"/filesets/{borrowing}", token=site.narrow)["missing"] == asked[2]
    assert refusal(site.call_with, borrowing)[0] == 404
    assert site.upload(b"payroll")[1] == asked[2:]
    site.call_with(digest)
    assert site.upload(b"payroll")[1] == []
    assert refusal(site.call_with, digest, site.mint("app/site")) == unknown
    assert refusal(site.upload, b"a", token=site.mint("pipeline/embed"))[0] == 403


def test_only_the_chunks_that_were_asked_for_are_stored(site) -> None:
    digest, other = site.upload(b"a", rounds=0)[0], site.packed(b"b")
    chunks = bundle(other.listing.items())
    for each in digest, other.summary.digest:
        assert (
            refusal(site.call, "POST", f"/filesets/{each}/chunks", chunks, token=site.narrow)[0]
            == 409
        )


@pytest.mark.slow
@pytest.mark.limits(NARROW_UPLOAD_BYTES=25_000)
def test_the_bytes_of_unfinished_calls(site) -> None:
    assert refusal(site.send, bytes(25_000))[0] == 413
    full = reach("NARROW_UPLOAD_BYTES", lambda n: site.send(bytes([n]) * 10_000), after=2)
    site.upload(bytes(20_000), token=site.mint("app/site"))
    site.pass_time(2 * limits.NARROW_UPLOAD_S)
    with full.remedy("finish"):
        site.run(full.made[0])


@pytest.mark.slow
@pytest.mark.limits(NARROW_UPLOAD_FILES=3)
def test_the_files_of_finished_calls_do_not_count(site) -> None:
    for n in range(5):
        site.run(site.send(bytes([n]), b"b"))
    assert refusal(site.send, b"a", b"b", b"c", b"d")[0] == 413
    full = reach("NARROW_UPLOAD_FILES", lambda n: site.send(bytes([n])))
    with full.remedy("cancel"):
        site.cancel(full.made[0])


@pytest.mark.slow
@pytest.mark.limits("NARROW_UPLOAD_S", NARROW_UPLOAD_FILES=2)
def test_uploads_without_a_call(site) -> None:
    site.run(site.call_with(site.upload(b"a")[0], idempotency_key="k"))
    unused, begun = site.upload(b"b")[0], site.upload(b"c", rounds=1)[0]
    site.call_with(begun, idempotency_key="k")  # a repeat, which must not free its share
    full = refused("NARROW_UPLOAD_FILES", lambda: site.upload(b"d"))
    with full.remedy("Wait"):
        site.pass_time(limits.NARROW_UPLOAD_S)
    assert refusal(site.call_with, unused)[0] == 404


@pytest.mark.slow
def test_the_library_uploads_again_if_the_node_has_forgotten(site) -> None:
    uploads = site.node.files.narrow

    def forget_once(*args: str) -> None:
        del uploads.check_own
        uploads._uploads.clear()
        uploads.check_own(*args)

    uploads.check_own = forget_once
    with Client(site.url, token=site.narrow) as client:
        call = jobd.get_function("site", "site").options(client=client).submit(data=bytes(2**21))
    assert site.stored("job") == [call.id]


def send_file(site, data: bytes, query: str = "", **more) -> str:
    path = f"/apps/site/call/site/photo?wait=0&{query}"
    return site.call("POST", path, data, **{"token": site.narrow} | more)["id"]


@pytest.mark.slow
@pytest.mark.limits(NARROW_UPLOAD_BYTES=25_000)
def test_a_file_in_the_request_counts_like_an_upload(site) -> None:
    assert refusal(send_file, site, bytes(25_001))[0] == 413
    full = reach("NARROW_UPLOAD_BYTES", lambda n: send_file(site, bytes([n]) * 10_000), after=2)
    with full.remedy("finish"):
        site.run(full.made[0])


@pytest.mark.slow
def test_a_call_with_a_file_chooses_nothing_new(site) -> None:
    for options, status in ({"priority": 90}, 403), ({"labels": {"a": "b"}}, 403), ({"a": 1}, 400):
        assert refusal(send_file, site, b"a", urlencode({"call": json.dumps(options)}))[0] == status
        path = "/apps/site/call/site?wait=0"
        assert refusal(site.call, "POST", path, options, token=site.narrow)[0] == status
    others = json.dumps({"files": site.upload(b"payroll", token=site.token)[0]})
    for query in {"call": others}, {"filename": "a/b"}, {"filename": ".."}:
        assert refusal(send_file, site, b"a", urlencode(query))[0] == 400
    assert site.stored("job") == []
    keyed = {"Content-Type": "application/octet-stream", "Idempotency-Key": "k"}
    assert send_file(site, b"a", headers=keyed) == send_file(site, b"a", headers=keyed)
    assert refusal(send_file, site, b"b", headers=keyed)[0] == 422


@pytest.mark.slow
@pytest.mark.limits(CALL_UPLOADS=1)
def test_files_that_arrive_at_once(site) -> None:
    with closing(HTTPConnection("127.0.0.1", site.port)) as slow:
        headers = {"Authorization": f"Bearer {site.token}", "Content-Length": "9"}
        headers["Content-Type"] = "application/octet-stream"
        slow.request("POST", "/api/v1/apps/site/call/site/photo", headers=headers)
        until(lambda: site.node.files._arguments)
        with refused("CALL_UPLOADS", lambda: send_file(site, b"a")).remedy("try again"):
            slow.close()


@pytest.mark.slow
def test_a_waiting_request_gets_no_result_after_its_token_is_revoked(site) -> None:
    with ThreadPoolExecutor(1) as thread:
        waiting = thread.submit(site.call, "POST", "/apps/site/call/site", {}, token=site.narrow)
        (job_id,) = until(lambda: site.stored("job"))
        site.call("DELETE", f"/tokens/{site.narrow.split('_')[1]}")
        site.run(job_id)
        assert refusal(waiting.result)[0] == 401


@pytest.mark.slow
@pytest.mark.limits(KEPT_BYTES=20_000)
def test_a_failed_call_leads_to_its_retry_and_never_outlives_it(site) -> None:
    site.run(failed := send_file(site, b"a"), code=1)
    site.run(retry := site.call("POST", f"/jobs/{failed}/retry")["id"])
    outcome = site.call("GET", f"/jobs/{failed}/outcome", token=site.narrow)
    assert (outcome["state"], outcome["retried_by"], "error" in outcome) == ("failed", retry, True)
    with Client(site.url, token=site.narrow) as client:
        assert jobd.Call(failed, client).latest().id == retry
    site.run(unretried := send_file(site, b"b"), code=1)
    for _ in range(20):
        site.run(send_file(site, b"c"))
    site.pass_time(3600)
    assert {failed, retry, unretried} & set(site.stored("job")) == {unretried}


def test_a_first_request_with_chunks_proves_only_those_chunks(site) -> None:
    """A token must not get at a stored file by naming its digest."""
    site.upload(b"his", b"mine", token=site.token)
    packed = site.packed(b"his", b"mine")
    path = f"/filesets/{packed.summary.digest}/send"
    chunks = [*packed.listing.items(), (digest_of(b"mine"), b"mine")]
    state = site.call("POST", path, bundle(chunks), token=site.narrow)
    assert (state["state"], state["missing"]) == ("incomplete", [digest_of(b"his")])
    times = encode_times([1, 2])
    rest = bundle((digest_of(data), data) for data in (b"his", times))
    state = site.call("POST", f"{path}?times={digest_of(times)}", rest, token=site.narrow)
    assert state["state"] == "stored"
    assert site.call("PUT", path.removesuffix("/send"))["times"] == ""
