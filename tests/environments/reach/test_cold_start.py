"""Behind the manual's proxies, a server may load for longer than nginx waits by default."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import pytest

from tests.integration.node_process import running
from tests.integration.servers.servers import Server
from tests.support.reverse_proxies import PROXIES, reverse_proxy


@pytest.mark.timeout(300)
def test_the_first_request_outlasts_a_slow_start(tmp_path, tmp_path_factory):
    def status(root):
        headers = {"Authorization": f"Bearer {node.token}"}
        try:
            response = urlopen(Request(f"{root}/api/v1/servers/slow/echo", None, headers))
        except HTTPError as error:
            response = error
        with response:
            return response.status

    with running(tmp_path / "data") as node, ThreadPoolExecutor() as pool, ExitStack() as stack:
        server = Server(node, "slow").define(tmp_path / "loaded", serve={"ready": "/"})
        stack.callback(server.delete)
        sites = {
            name: stack.enter_context(reverse_proxy(name, node.url, tmp_path_factory.mktemp(name)))
            for name in PROXIES
        }
        statuses = pool.map(status, [f"{site}/jobd" for site in sites.values()])
        assert status(f"{sites['nginx']}/bare") == 504
        (tmp_path / "loaded").touch()
        assert list(statuses) == [200, 200]
