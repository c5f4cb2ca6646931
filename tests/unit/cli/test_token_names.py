"""`token` commands take a name, and change nothing if that name could mean another token."""

from __future__ import annotations

import pytest

from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.ids import make_id
from actors.model.invite import Invite
from jobd.client import Client
from tests.unit.http.members import set_level

pytestmark = pytest.mark.slow


def create(jobctl, name, scope="read"):
    return jobctl("token", "create", name, "--scope", scope, code=0).text.strip()


def id_of(token):
    return token.split("_")[1]


def works(jobctl, token):
    return jobctl("--token", token, "token", "list").code == 0


@pytest.fixture
def site(jobctl):
    return create(jobctl, "site", "admin")


def test_a_name_revokes_its_token_and_the_advice_has_the_id(jobctl, site):
    child = jobctl("--token", site, "token", "create", "child", "--scope", "admin").text.strip()
    advice = f"jobctl token revoke --recursive {id_of(site)}"
    assert advice in jobctl("token", "revoke", "site", code=0).err
    assert not works(jobctl, site) and works(jobctl, child)
    assert "jobctl token list" in jobctl("token", "revoke", "site", code=66).err
    jobctl(*advice.split()[1:], code=0)
    assert not works(jobctl, child)


def test_namesakes_stay_until_you_give_an_id(jobctl, site):
    twin, other = create(jobctl, "site", "admin"), create(jobctl, "other", "admin")
    for words in (("site",), ("site", "--recursive"), ("other", "--replace-with", "site")):
        refused = jobctl("token", "revoke", *words)
        assert refused.code and id_of(site) in refused.err and id_of(twin) in refused.err
    assert all(works(jobctl, each) for each in (site, twin, other))


def test_repeating_a_replacement_spares_the_successor(jobctl, site):
    new = create(jobctl, "site", "admin")
    jobctl("token", "revoke", id_of(site), "--replace-with", id_of(new), code=0)
    refused = jobctl("token", "revoke", "site")
    assert refused.code and id_of(site) in refused.err and id_of(new) in refused.err
    assert works(jobctl, new)


def test_a_successor_of_another_name_keeps_its_name(jobctl, site):
    new = create(jobctl, "shop", "admin")
    jobctl("token", "revoke", "site", "--replace-with", "shop", code=0)
    assert works(jobctl, new) and not works(jobctl, site)
    jobctl("token", "revoke", "shop", code=0)
    assert not works(jobctl, new)


def test_an_invite_has_a_name_too(served, jobctl, site):
    guest, namesake = (make_id(1, n) for n in (1, 2))
    for invite_id, name in ((guest, "guest"), (namesake, "site")):
        invite = Invite(name, ("read",), b"", 0, 2**42)
        served.do(served.node.commit, Txn((), ((keys.invite(invite_id), encode(invite)),)))
    assert namesake in jobctl("token", "revoke", "site").err and works(jobctl, site)
    jobctl("token", "revoke", "guest", code=0)
    left = jobctl("invite", "--list").text
    assert guest not in left and namesake in left


def test_the_library_takes_a_name(served, jobctl, site):
    with Client(served.url, token=served.token) as client:
        client.tokens.revoke("site")
    assert not works(jobctl, site)


def test_update_gives_host_to_named_tokens_and_takes_it_away(served, jobctl):
    set_level(served, SCHEMA)
    for name in ("ann", "bob"):
        create(jobctl, name, "run")
    jobctl("token", "update", "ann", "bob", "--host", code=0)
    jobctl("token", "update", "bob", "--no-host", code=0)
    listed = served.api("GET", "/tokens").json["items"]
    assert [each["name"] for each in listed if "host" in each["scopes"]] == ["ann"]
    assert "--no-host" in jobctl("token", "update", "bob", code=64).err
