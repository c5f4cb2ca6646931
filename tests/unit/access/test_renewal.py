"""When a node orders a public certificate, and which settings allow that."""

import pytest

from actors import limits
from actors.errors import ConfigError
from jobd.service.acme import await_certificate
from jobd.service.layout import user_layout
from jobd.service.plan import make_plan
from jobd.service.settings import config_file
from jobd.tls.acme import LETS_ENCRYPT
from jobd.tls.acme.folder import AcmeFolder
from jobd.tls.acme.renewal import AcmeOrder, OrderFailure, Renewal, Validity

ORDER = AcmeOrder("https://ca.test/dir", ("jobs.example.test",))
DAY = 86400
HELD = Validity(ORDER.names, 0, 90 * DAY)


@pytest.mark.parametrize("crashes", [False, True])
def test_the_pauses_grow_across_restarts(tmp_path, crashes):
    folder, now, pauses = AcmeFolder(tmp_path), 0, []
    for _ in range(9):
        begun = folder.renewal(ORDER).begun(now)
        folder.save(begun if crashes else begun.ended(OrderFailure("closed", "Open"), now))
        pauses.append(folder.renewal(ORDER).wait_s(Validity(), now) / 60)
        now += pauses[-1] * 60
    assert pauses == [5, 10, 20, 40, 80, 160, 320, 360, 360]
    assert folder.renewal(ORDER).hurried().wait_s(Validity(), now - 60) == 0


def test_a_certificate_is_kept_until_it_is_old_or_the_settings_change(tmp_path):
    folder = AcmeFolder(tmp_path)
    folder.save(Renewal(ORDER).begun(0).ended(None, 0))
    assert folder.renewal(ORDER).hurried().wait_s(HELD, DAY) == 59 * DAY
    for other in (
        AcmeOrder("https://b.test", ORDER.names),
        AcmeOrder(ORDER.directory, ("b.test",)),
    ):
        assert folder.renewal(other).wait_s(HELD, DAY) == 0


def test_neither_a_wrong_clock_nor_an_authority_stops_the_tries_for_good():
    assert Renewal(ORDER).begun(1000 * DAY).wait_s(Validity(), DAY) == 0
    limited = Renewal(ORDER).ended(OrderFailure("limit", "Wait", wait_s=1000 * DAY), 0)
    assert limited.wait_s(Validity(), 0) == limits.ACME_RATE_LIMIT_S


def test_a_repeated_installation_keeps_the_authority(tmp_path):
    layout, chosen = user_layout({"HOME": str(tmp_path)}), []
    for acme in (None, "", ORDER.directory, "", None):
        config_file(layout, *ORDER.names, joins=False, is_free=bool, acme=acme).write()
        chosen.append(layout.load_config().http.tls.acme)
    assert chosen == ["", LETS_ENCRYPT, *[ORDER.directory] * 3]


@pytest.mark.parametrize(
    ("public", "acme", "cause"),
    [
        *((host, ORDER.directory, "domain name") for host in ("", "cloud", "192.0.2.1", "[::1]")),
        ("pc.local", ORDER.directory, "public domain name"),
        ("jobs.example.test", "me@example.test", "not an https URL"),
        ("jobs.example.test", ORDER.directory, "needs a system service"),
    ],
)
def test_a_hopeless_plan_is_rejected(tmp_path, public, acme, cause):
    with pytest.raises(ConfigError, match=cause):
        make_plan(user_layout({"HOME": str(tmp_path)}), None, public, joins=False, acme=acme)


def test_the_owner_is_warned_about_ca_pem_even_if_the_first_order_fails(tmp_path):
    AcmeFolder(tmp_path).save(Renewal(ORDER).ended(OrderFailure("closed", "Open"), 1))
    said = []
    await_certificate(tmp_path, Renewal(ORDER), said.append)
    assert any("ca.pem" in line and ORDER.names[0] in line for line in said)
