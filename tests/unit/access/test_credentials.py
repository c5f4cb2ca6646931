"""Whom a credential stands for, when it ends, and who takes over the work behind it."""

import asyncio

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core.security import expired_tokens, sign_ins, succession, token_chains
from actors.core.security.job_token import job_token
from actors.core.store.txn import Txn, exists
from actors.errors import Busy, Conflict, Forbidden, NotFound, Unauthenticated
from actors.model import keys
from actors.model.client_key import ClientKey
from actors.model.idempotency import IdempotencyKey
from actors.model.ids import make_id
from actors.model.invite import Invite
from actors.model.job import Attempt, Job
from actors.model.login import Login
from actors.model.provider import Provider, Rule
from actors.model.scopes import JOB_SCOPES
from actors.model.token import (
    Identity,
    RevokedToken,
    Token,
    hash_secret,
)
from jobd.api.routing import principal as principals
from jobd.api.routing.principal import LOCAL, LOCAL_JOB, NO_TOKEN, RECOVERY, Principal
from jobd.api.routing.validity import Validity
from tests.unit.tables import Fails, cases, outcome, store, stored, written

NOW, KEPT = 1_800_000_000_000, limits.EXPIRED_TOKEN_KEEP_S * 1000
ID, JOB = make_id(NOW, 1), make_id(NOW, 2)
KEY, ATTEMPT = keys.token(ID), keys.attempt(JOB, 0, 1)
TOKEN = Token("ann", hash_secret("s"), ("read", "run"), NOW - 5)
EXPIRED = replace(TOKEN, expires_ms=NOW)
ANN = Identity("team", "https://id", "ann", {"groups": "dev"})
SIGN_IN = replace(TOKEN, name="team:ann", expires_ms=NOW + 1, identity=ANN)
OLD_SIGN_IN = replace(SIGN_IN, expires_ms=NOW)
RULE = Rule({"groups": ("dev",)}, ("read", "run"), ())
TEAM = Provider("https://id", "jobd", True, (RULE,), 1000)
SESSION = Login(ID, hash_secret("s"), NOW + 1, is_link=False)
WORK = {
    keys.job(JOB): Job(
        state="running", since_ms=0, name="j", type="command", submitted_ms=0, principal=ID
    ),
    ATTEMPT: Attempt("n", 0, "s1", 0),
}
PERSON = Principal(ID, ("host", *TOKEN.scopes))  # as for a token from before that scope
BROWSER, ITS_JOB = replace(PERSON, session="l"), Principal(ID, TOKEN.scopes, attempt=ATTEMPT)


def revoked(successor="", revoked_ms=NOW):
    return RevokedToken("ann", TOKEN.scopes, (), revoked_ms, successor, b"key", TOKEN.secret_hash)


HANDED_OVER = {KEY: None, keys.revoked_token(ID): revoked("heir"), "token/heir": TOKEN}


def site(changes):
    return stored({KEY: TOKEN, "login/l": SESSION, "provider/team": TEAM} | WORK, changes)


BEARER, OF_JOB = f"Bearer jobd_{ID}_s", f"Bearer {job_token(site({}), ATTEMPT)}"
OF_ISOLATED = f"Bearer {job_token(site({}), ATTEMPT, is_isolated=True)}"


@cases(
    {
        "a token": ({}, BEARER, PERSON),
        "any case and extra spaces": ({}, f"bearer  jobd_{ID}_s ", PERSON),
        "no header": ({}, None, None),
        "another scheme": ({}, f"Basic jobd_{ID}_s", None),
        "a wrong secret": ({}, f"{BEARER}x", None),
        "an expired token": ({KEY: EXPIRED}, BEARER, None),
        "a session": ({}, "Bearer jobd_l_s", BROWSER),
        "a link is no session": (
            {"login/l": replace(SESSION, is_link=True)},
            "Bearer jobd_l_s",
            None,
        ),
        "an unknown id": ({}, "Bearer jobd_x_s", None),
        "a job": ({}, OF_JOB, ITS_JOB),
        "a job never gets admin": (
            {KEY: replace(TOKEN, scopes=("admin",))},
            OF_JOB,
            replace(ITS_JOB, scopes=JOB_SCOPES),
        ),
        "an isolated job has no scopes": ({}, OF_ISOLATED, replace(ITS_JOB, scopes=())),
        "an isolated job poses as another": ({}, OF_ISOLATED.replace("isolated", "job"), None),
        "a job with a wrong secret": ({}, f"{OF_JOB}0", None),
        "a job whose attempt has ended": ({ATTEMPT: None}, OF_JOB, None),
        "a job that was deleted": ({keys.job(JOB): None}, OF_JOB, None),
        "a job of a revoked token": ({KEY: None}, OF_JOB, None),
        "a job of an expired token": ({KEY: EXPIRED}, OF_JOB, None),
        "a job outlasts its sign-in": ({KEY: OLD_SIGN_IN}, OF_JOB, ITS_JOB),
        "a job ends with its provider": ({KEY: SIGN_IN, "provider/team": None}, OF_JOB, None),
        "a job survives a handover": (HANDED_OVER, OF_JOB, ITS_JOB),
    }
)
def test_whom_a_header_stands_for(changes, header, expected):
    assert principals.authenticate(site(changes), header, NOW) == expected


@cases(
    {
        "a job of an expired token": (
            {KEY: EXPIRED},
            OF_JOB,
            Fails(Unauthenticated, "ann, which has"),
        ),
        "a job that got no token": (
            {},
            f"Bearer {NO_TOKEN}",
            Fails(Unauthenticated, "was revoked"),
        ),
        "an old sign-in": ({KEY: OLD_SIGN_IN}, BEARER, Fails(Unauthenticated, "login --sso")),
        "a guess learns no name": ({KEY: OLD_SIGN_IN}, f"{BEARER}x", None),
        "an ordinary token": ({KEY: EXPIRED}, BEARER, None),
        "no header": ({}, None, None),
    }
)
def test_only_the_holder_learns_why_a_credential_has_ended(changes, header, expected):
    assert principals.ended_credential(site(changes), header) == expected


@cases(
    {
        "an unknown id": ({}, "Bearer jobd_x_s", True),
        "a link may have become a session": (
            {"login/l": replace(SESSION, is_link=True)},
            "Bearer jobd_l_x",
            True,
        ),
        "a known session": ({}, "Bearer jobd_l_x", False),
        "a known token": ({}, f"{BEARER}x", False),
        "no token at all": ({}, "Bearer x", False),
    }
)
def test_whether_another_node_may_know_a_rejected_token(changes, header, expected):
    assert principals.may_be_new(site(changes), header) is expected


@cases(
    {
        "a token": ({}, PERSON, [KEY]),
        "without authentication": ({}, LOCAL, []),
        "the recovery key": ({}, RECOVERY, []),
        "a session": ({}, BROWSER, [KEY, "login/l"]),
        "a job": ({}, ITS_JOB, [KEY, ATTEMPT]),
        "a job of an old sign-in": ({KEY: OLD_SIGN_IN}, ITS_JOB, [KEY, ATTEMPT]),
        "a job after a handover": (HANDED_OVER, ITS_JOB, ["token/heir", ATTEMPT]),
        "a job without authentication": ({}, replace(LOCAL_JOB, attempt=ATTEMPT), [ATTEMPT]),
        "a person after a handover": (HANDED_OVER, PERSON, None),
        "an expired token": ({KEY: EXPIRED}, PERSON, None),
        "an old sign-in": ({KEY: OLD_SIGN_IN}, PERSON, None),
        "a session after logging out": ({"login/l": None}, BROWSER, None),
        "an idle session": ({"login/l": replace(SESSION, expires_ms=NOW)}, BROWSER, None),
        "a job whose attempt has ended": ({ATTEMPT: None}, ITS_JOB, None),
        "a job of an expired token": ({KEY: EXPIRED}, ITS_JOB, None),
        "a job of an unknown token": ({}, replace(ITS_JOB, token_id="gone"), None),
    }
)
def test_a_change_commits_only_while_its_credentials_exist(changes, principal, needed):
    guarded = outcome(Validity(site(changes), principal, lambda: NOW).guard, Txn((), ()))
    ended = Fails(Unauthenticated, "no longer valid")
    assert guarded == (ended if needed is None else Txn(tuple(map(exists, needed)), ()))


def test_a_transfer_is_cancelled_when_its_token_is_revoked(monkeypatch):
    monkeypatch.setattr("jobd.api.routing.validity._LOOK_S", 0.001)
    state = site({})
    validity = Validity(state, PERSON, lambda: NOW)

    async def revoked_meanwhile():
        store(state, {KEY: None})
        await asyncio.sleep(30)

    async def timing_out():
        raise TimeoutError

    async def transfers():
        assert await validity.during(asyncio.sleep(0.005, "done")) == "done"
        with pytest.raises(TimeoutError):
            await validity.during(timing_out())
        with pytest.raises(Unauthenticated):
            await validity.during(revoked_meanwhile())

    asyncio.run(transfers())


@cases(
    {
        "a person": (PERSON, False, False),
        "a job": (ITS_JOB, False, False),
        "a narrow token": (Principal(ID, ()), True, False),
        "an isolated job": (Principal(ID, (), attempt=ATTEMPT), False, True),
    }
)
def test_a_connection_keeps_the_kind_of_its_principal(principal, is_narrow, is_isolated):
    assert Principal.of_claims(ID, sorted(principal.claims)) == principal
    assert (principal.is_narrow, principal.is_isolated) == (is_narrow, is_isolated)


@cases({"run": ("run", None), "admin": ("admin", None), "write": ("write", Fails(Forbidden))})
def test_defining_work_needs_the_scope_run(scope, expected):
    assert outcome(Principal(ID, (scope,)).check_defines) == expected


@cases(
    {
        "the same token": (SIGN_IN, "own", True),
        "its predecessor": (TOKEN, ID, True),
        "the same account in another group": (
            replace(SIGN_IN, identity=replace(ANN, matched={})),
            "other",
            True,
        ),
        "the same account with more grants": (
            replace(SIGN_IN, only=("app/a", "app/b")),
            "narrow",
            True,
        ),
        "the same account with fewer grants": (SIGN_IN, "narrow", False),
        "another account": (replace(SIGN_IN, identity=replace(ANN, subject="bob")), "other", False),
        "an ordinary token": (TOKEN, "other", False),
        "the work of an ordinary token": (SIGN_IN, "plain", False),
        "the work of a deleted token": (SIGN_IN, "gone", False),
        "a deleted token": (None, "other", False),
    }
)
def test_whose_work_a_token_sees_as_its_own(own, other_id, expected):
    state = stored(
        {
            "token/own": own,
            "token/other": OLD_SIGN_IN,
            "token/narrow": replace(OLD_SIGN_IN, only=("app/a",)),
            "token/plain": TOKEN,
            keys.revoked_token(ID): revoked("own"),
        }
    )
    assert sign_ins.continues(state, "own", other_id) is expected


def of_bob(token):
    return replace(token, name="team:bob")


@pytest.mark.limits(SSO_TOKENS_PER_NAME=2, SSO_TOKENS=3)
@cases(
    {
        "room to spare": ({"a": OLD_SIGN_IN, "b": of_bob(OLD_SIGN_IN)}, []),
        "one expired long ago": ({"a": replace(SIGN_IN, expires_ms=NOW - KEPT)}, ["token/a"]),
        "a person's own make room": (
            {"a": EXPIRED, "b": OLD_SIGN_IN, "c": OLD_SIGN_IN},
            ["token/b"],
        ),
        "the oldest of the cluster makes room": (
            {"a": EXPIRED, "b": of_bob(OLD_SIGN_IN), "c": of_bob(SIGN_IN), "d": OLD_SIGN_IN},
            ["token/b"],
        ),
        "one with a running job stays": ({ID: OLD_SIGN_IN, "b": OLD_SIGN_IN}, ["token/b"]),
        "a person has too many": ({"a": SIGN_IN, "b": SIGN_IN}, Fails(Busy, "for team:ann")),
        "the cluster has too many": (
            dict.fromkeys("abc", of_bob(SIGN_IN)),
            Fails(Busy, "this cluster"),
        ),
        "a code works once": ({"new": OLD_SIGN_IN}, Fails(Unauthenticated, "already been used")),
    }
)
def test_which_tokens_a_sign_in_displaces(tokens, expected):
    state = stored(WORK | {keys.token(name): token for name, token in tokens.items()})
    decided = outcome(sign_ins.add, state, "new", replace(SIGN_IN, created_ms=NOW), b"")
    if isinstance(decided, Txn):
        decided = [key for key, record in written(state, decided).items() if record is None]
    assert decided == expected


def test_only_the_client_keys_of_expired_sign_ins_are_freed():
    tokens = {
        "token/a": OLD_SIGN_IN,
        "token/b": SIGN_IN,
        "token/c": EXPIRED,
        "token/d": OLD_SIGN_IN,
    }
    state = stored(tokens | {f"clientkey/{name}": ClientKey(name.encode(), 0) for name in "abc"})
    assert written(state, sign_ins.free_keys(state, NOW)) == {"clientkey/a": None}
    assert sign_ins.free_keys(state, NOW) is None


@cases(
    {
        "its rule is unchanged": (SIGN_IN, TEAM, None),
        "its rule gives less": (
            SIGN_IN,
            replace(TEAM, rules=(replace(RULE, scopes=("read",)),)),
            NOW - 5,
        ),
        "its provider is deleted": (SIGN_IN, None, NOW - 5),
        "it comes from a clock that is ahead": (replace(SIGN_IN, created_ms=NOW + 1), None, NOW),
        "it has expired anyway": (OLD_SIGN_IN, None, None),
    }
)
def test_a_sign_in_expires_with_its_rule(token, provider, expires_ms):
    state = stored({KEY: token, "provider/team": provider})
    txn = sign_ins.end_unruled(state, NOW)
    assert written(state, txn) == (
        {KEY: replace(token, expires_ms=expires_ms)} if expires_ms else {}
    )
    assert txn is None or txn.checks == ((KEY, 1),)


def test_several_sign_ins_expire_together():
    state = stored({"token/a": SIGN_IN, "token/b": SIGN_IN})
    assert list(written(state, sign_ins.end_unruled(state, NOW))) == ["token/a", "token/b"]


@cases(
    {
        "a valid sign-in": ({KEY: SIGN_IN}, True),
        "an old sign-in with a job": ({KEY: OLD_SIGN_IN} | WORK, True),
        "an old sign-in without work": ({KEY: OLD_SIGN_IN}, False),
        "of another provider": (
            {KEY: replace(SIGN_IN, identity=replace(ANN, provider="ci"))},
            False,
        ),
        "the new rule gives it enough": ({KEY: replace(SIGN_IN, scopes=("read",))}, False),
    }
)
def test_which_sign_ins_a_new_first_rule_may_demote(records, is_in_doubt):
    after = replace(TEAM, rules=(Rule({"groups": ("interns",)}, ("read",), ()), RULE))
    names = sign_ins.in_doubt(stored(records), "team", TEAM, after, NOW)
    assert names == (["team:ann"] if is_in_doubt else [])


LONG_GONE = {keys.revoked_token(ID): revoked(revoked_ms=NOW - KEPT)}


@cases(
    {
        "revoked long ago": (LONG_GONE, [keys.revoked_token(ID)]),
        "revoked a moment later": (
            {keys.revoked_token(ID): revoked(revoked_ms=NOW - KEPT + 1)},
            [],
        ),
        "its job is running": (LONG_GONE | WORK, []),
        "it is another token's successor": (LONG_GONE | {"revoked/a": revoked(ID)}, []),
        "it has invited somebody": (
            LONG_GONE | {"invite/i": Invite("n", (), b"", 0, 1, (), (ID,))},
            [],
        ),
        "an expired token takes its key along": (
            {KEY: replace(TOKEN, expires_ms=1), keys.client_key(ID): ClientKey(b"k", 0)} | WORK,
            [KEY, keys.client_key(ID)],
        ),
    }
)
def test_which_remains_of_tokens_are_deleted(records, deleted):
    assert expired_tokens.deletions(stored(records), NOW) == [(key, None) for key in deleted]


@cases(
    {
        "a successor that is unknown": (ID, None, Fails(Conflict, "still valid")),
        "a successor that has expired": (ID, EXPIRED, Fails(Conflict, "still valid")),
        "its own successor": ("heir", TOKEN, Fails(Conflict, "another token")),
        "a successor with fewer scopes": (
            ID,
            replace(TOKEN, scopes=("read",)),
            Fails(Conflict, "lacks run"),
        ),
        "an unknown token": ("gone", TOKEN, Fails(NotFound)),
    }
)
def test_a_handover_that_is_refused(token_id, heir, expected):
    state = stored({KEY: TOKEN, "token/heir": heir})
    assert outcome(succession.hand_over, state, token_id, "heir", b"key", NOW) == expected


def test_a_second_handover_keeps_the_tokens_of_running_attempts():
    state = stored({KEY: TOKEN} | WORK, HANDED_OVER)
    later = keys.attempt(JOB, 1, 1)
    store(state, {later: WORK[ATTEMPT], "token/third": TOKEN})
    tokens = [job_token(state, attempt) for attempt in (ATTEMPT, later)]
    for successor in ("third", "heir"):
        written(state, succession.hand_over(state, ID, successor, b"new", NOW))
        assert [job_token(state, attempt) for attempt in (ATTEMPT, later)] == tokens
    keys_at = [succession.attempt_key(state, ID, began) for began in (1, 2, 3)]
    assert keys_at == [TOKEN.secret_hash, b"key", b"key"]


@cases({"a known token": (TOKEN, 1), "an unknown token": (None, 0)})
def test_a_revocation_leaves_a_record(token, records):
    assert len(succession.remains(stored({KEY: token}), ID, NOW)) == records


NARROW = replace(TOKEN, scopes=(), only=("app/a",))


@cases(
    {
        "a narrow token inherits a key": (NARROW, "heir", NOW + 1, ID),
        "not after the key has expired": (NARROW, "heir", NOW, "heir"),
        "not from another token's predecessor": (NARROW, "other", NOW + 1, "heir"),
        "a token with scopes inherits none": (TOKEN, "heir", NOW + 1, "heir"),
    }
)
def test_whose_idempotency_key_a_request_repeats(heir, successor, expires_ms, owner):
    state = stored(
        {
            "token/heir": heir,
            keys.revoked_token(ID): revoked(successor),
            keys.idempotency(ID, "k"): IdempotencyKey("made", "body", expires_ms),
        }
    )
    assert succession.key_owner(state, "heir", lambda id_: keys.idempotency(id_, "k"), NOW) == owner


def test_a_token_comes_from_all_its_creators_however_often_it_was_rotated():
    chain, creators, stranger = (), [], make_id(NOW, 12345 << 40)
    for number in range(1, limits.TOKEN_CREATORS + 4):
        fresh = make_id(NOW + number, number << 40 | number)
        token_id = token_chains.marked(fresh, chain)
        assert (token_id == fresh) == (number < limits.TOKEN_CREATORS)
        assert not token_chains.comes_from(chain, stranger)
        assert token_chains.comes_from(chain, token_id) == (number > limits.TOKEN_CREATORS)
        creators.append(token_id)
        chain = token_chains.extended(chain, token_id)
        assert all(token_chains.comes_from(chain, creator) for creator in creators)
    assert len(chain) == limits.TOKEN_CREATORS
