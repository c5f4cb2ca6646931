"""Login links, browser sessions, invites and client keys: who gets in, and for how long."""

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core.security import client_keys, invites, logins
from actors.errors import Busy, Conflict, NotFound, Unauthenticated
from actors.model.client_key import ClientKey
from actors.model.invite import Invite
from actors.model.join_token import JoinToken
from actors.model.login import Login
from actors.model.token import Token, hash_secret
from tests.unit.tables import Fails, cases, outcome, stored, written

NOW, HOUR, WEEK = 1_800_000_000_000, 3_600_000, limits.SESSION_IDLE_S * 1000
TOKEN = Token("ann", b"hash", ("read",), 0)
LINK = Login("t", hash_secret("code"), NOW + 1, is_link=True)
SESSION = replace(LINK, is_link=False)
INVITE = Invite("ann", ("read",), hash_secret("code"), NOW, NOW + 1, creators=("boss",))
EXPIRED_INVITE = replace(INVITE, expires_ms=NOW)
DEAD_LINK = Fails(Unauthenticated, "unknown, used or expired")


@cases(
    {
        "a link in its last moment": (LINK, TOKEN, "code", True),
        "an unknown link": (None, TOKEN, "code", False),
        "a wrong code": (LINK, TOKEN, "guess", False),
        "a link that has just expired": (replace(LINK, expires_ms=NOW), TOKEN, "code", False),
        "a link of a revoked token": (LINK, None, "code", False),
        "a link of an expired token": (LINK, replace(TOKEN, expires_ms=NOW), "code", False),
        "a session is no link": (SESSION, TOKEN, "code", False),
    }
)
def test_a_link_starts_one_session(link, token, code, works):
    state = stored({"login/l": link, "token/t": token})
    decided = outcome(logins.start_session, state, "l", code, "secret", NOW)
    if works:
        session = Login("t", hash_secret("secret"), NOW + WEEK, is_link=False)
        assert written(state, decided) == {"login/l": session}
        decided = outcome(logins.start_session, state, "l", code, "another", NOW)
    assert decided == DEAD_LINK


@cases(
    {
        "renewed less than an hour ago": (
            replace(SESSION, expires_ms=NOW + WEEK - HOUR + 1),
            False,
        ),
        "renewed an hour ago": (replace(SESSION, expires_ms=NOW + WEEK - HOUR), True),
        "logged out meanwhile": (None, False),
    }
)
def test_use_renews_a_session_once_an_hour(session, is_renewed):
    state = stored({"login/l": session})
    renewed = {"login/l": replace(SESSION, expires_ms=NOW + WEEK)} if is_renewed else {}
    assert written(state, logins.renew_session(state, "l", NOW)) == renewed


@pytest.mark.limits(LOGINS_PER_TOKEN=2)
def test_a_new_link_displaces_dead_logins_and_the_oldest_of_its_own_token():
    others = {
        "login/a-old": replace(SESSION, expires_ms=NOW + 2),
        "login/b-recent": replace(SESSION, expires_ms=NOW + 3),
        "login/dead": replace(SESSION, parent="u", expires_ms=NOW),
        "login/foreign": replace(SESSION, parent="u"),
    }
    state = stored({"token/t": TOKEN, "token/u": TOKEN} | others)
    changes = written(state, logins.add_link(state, "new", LINK, NOW))
    assert changes == {"login/new": LINK, "login/a-old": None, "login/dead": None}


@pytest.mark.limits(INVITES=1)
def test_only_unused_invites_count_for_the_limit():
    state = stored({"invite/old": EXPIRED_INVITE})
    changes = written(state, invites.create(state, "new", INVITE))
    assert changes == {"invite/old": None, "invite/new": INVITE}
    assert outcome(invites.create, state, "more", INVITE) == Fails(Busy, "unused invites")


@cases(
    {
        "none": ({}, False),
        "a person's": ({"invite/i": INVITE, "invite/old": EXPIRED_INVITE}, True),
        "a node's": ({"jointoken/j": JoinToken(b"", 0, NOW + 1)}, True),
        "one that has just expired": ({"invite/i": EXPIRED_INVITE}, False),
    }
)
def test_whether_an_invite_is_unused(records, expected):
    assert invites.has_unused(stored(records), NOW) is expected


def accept(state, secret="code", token_hash=b"hash"):
    return outcome(
        invites.accept, state, "i", secret, token_hash=token_hash, client_key=b"key", now_ms=NOW
    )


@cases(
    {
        "withdrawn": ({}, "code", Fails(Unauthenticated, "withdrawn")),
        "a wrong secret": ({"invite/i": INVITE}, "guess", Fails(Unauthenticated, "withdrawn")),
        "just expired": ({"invite/i": EXPIRED_INVITE}, "code", Fails(Unauthenticated, "expired")),
        "used by somebody else": (
            {"token/i": replace(TOKEN, secret_hash=b"other")},
            "code",
            Fails(Unauthenticated, "revoke i"),
        ),
        "repeated after a lost response": ({"token/i": TOKEN}, "code", None),
    }
)
def test_an_invite_that_gives_no_new_token(records, secret, expected):
    assert accept(stored(records), secret) == expected


@cases({"a new key": (None,), "a key that an operator has added": (ClientKey(b"key", NOW),)})
def test_an_invite_becomes_a_token_and_a_client_key(key):
    state = stored({"invite/i": INVITE, "clientkey/i": key})
    changes = written(state, accept(state))
    assert changes["invite/i"] is None
    assert changes["token/i"] == Token("ann", b"hash", ("read",), NOW, creators=("boss",))
    assert state.get("clientkey/i").record == ClientKey(b"key", NOW)


@pytest.mark.limits(CLIENT_KEYS=2)
def test_a_client_key_has_one_name_and_can_be_replaced_at_the_limit():
    state = stored({"clientkey/a": ClientKey(b"1", 0)})

    def put(name, key):
        return outcome(client_keys.put, state, name, key, now_ms=NOW)

    assert put("a", b"1") is None
    assert put("b", b"1") == Fails(Conflict, "client a already uses")
    assert written(state, put("b", b"2")) == {"clientkey/b": ClientKey(b"2", NOW)}
    assert put("c", b"3") == Fails(Busy, "limit of 2")
    assert written(state, put("a", b"3")) == {"clientkey/a": ClientKey(b"3", NOW)}
    assert written(state, client_keys.delete(state, "a", now_ms=NOW)) == {"clientkey/a": None}
    assert outcome(client_keys.delete, state, "a", now_ms=NOW) == Fails(NotFound)
