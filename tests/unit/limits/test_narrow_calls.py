"""Deployed apps, the calls of a narrow token, and the files that it may pass to them."""

from __future__ import annotations

from contextlib import closing

import pytest

import jobd
from actors import limits
from actors.core.files.bundle import bundle
from actors.folders.packing import pack, walk
from jobd.client import Client
from tests.integration.node_process import Refused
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
