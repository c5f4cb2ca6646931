"""A download over HTTP ends when its token does."""

import http.client
import time
from contextlib import closing

import pytest

SIZE = 40_000_000  # far more than the buffers of a socket hold


@pytest.fixture(scope="module")
def job_id(node):
    script = f'head -c {SIZE} /dev/zero | tee large > "$JOBD_OUTPUT"'
    job_id = node.submit(shell=script, artifacts=["large"])
    node.ended(job_id)
    return job_id


@pytest.mark.parametrize("path", ["archive", "files/large", "artifacts/output"])
def test_a_download_ends_when_its_token_is_revoked(node, job_id, path):
    made = node.call("POST", "/tokens", {"name": "guest", "scopes": ["read"]})
    with closing(http.client.HTTPConnection(node.url.removeprefix("http://"), timeout=60)) as link:
        headers = {"Authorization": f"Bearer {made['token']}"}
        link.request("GET", f"/api/v1/jobs/{job_id}/{path}", headers=headers)
        response = link.getresponse()
        assert response.status == 200
        node.call("DELETE", f"/tokens/{made['id']}")
        while response.read(200_000) and response.length > SIZE * 0.6:
            time.sleep(0.02)  # a slow reader
        assert response.length > SIZE * 0.6
    assert "Traceback" not in node.log()
