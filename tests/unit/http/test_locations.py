"""A server's redirect leads to the same server, wherever a proxy serves the node."""

from urllib.parse import urljoin

import pytest
from aiohttp.test_utils import make_mocked_request

from jobd.node.http.locations import location_in_server

ROOT = "/api/v1/servers/web"


@pytest.mark.parametrize("announced", ["", "/jobd/", "//other.invalid", "https://other.invalid"])
def test_a_redirect_stays_below_the_path(announced):
    base = f"https://site.invalid/jobd{ROOT}"
    for asked in ("/", "/a", "/a/", "/a/b%2Fc/d?e=/f"):
        request = make_mocked_request("GET", ROOT + asked, {"X-Forwarded-Prefix": announced})
        for path in ("/", "/x/?y=/z", "/a:b"):
            assert urljoin(base + asked, location_in_server(request, ROOT, path)) == base + path
