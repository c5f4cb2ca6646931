"""`jobctl ui --public` prints a link for phones."""

from __future__ import annotations

import pytest

from jobd.tls.pinned import unverified_context
from tests.integration.access.conftest import invite_of, public_node, public_url
from tests.integration.access.https import fetch
from tests.unit.cli.qr_reader import read_qr_code


@pytest.fixture(scope="module")
def cloud(tmp_path_factory):
    node = public_node(tmp_path_factory.mktemp("links") / "cloud")
    local = node.environment["JOBD_CFG_HTTP__PUBLIC"]
    node.environment["JOBD_CFG_HTTP__ADVERTISE"] = f"{local},jobs.example:8443"
    try:
        yield node.start()
    finally:
        node.end()


@pytest.mark.parametrize("is_logged_in", [False, True])
def test_a_public_link_has_the_advertised_address(cloud, jobctl, is_logged_in):
    if is_logged_in:
        jobctl("login", invite_of(cloud))
    ran = jobctl(*() if is_logged_in else ("--data", str(cloud.data)), "ui", "--public")
    assert read_qr_code(ran.err) == ran.text.strip()
    assert f"also works with {public_url(cloud)}" in ran.err
    address, _, code = ran.text.strip().partition("/#login=")
    assert address == "https://jobs.example:8443"
    sessions, context = f"{public_url(cloud)}/api/v1/sessions", unverified_context()
    statuses = [fetch(sessions, body={"code": code}, context=context)[0] for _ in range(2)]
    assert statuses == [201, 401]
