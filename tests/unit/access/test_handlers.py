"""What the routes for tokens, invites, sessions and providers accept, and what they warn about."""

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core.security.dependents import dependents_of
from actors.core.store.txn import Txn
from actors.errors import Forbidden, InvalidInput, JobdError, NotFound
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.invite import Invite
from actors.model.job import Attempt, Job
from actors.model.level import Level
from actors.model.login import Login
from actors.model.provider import Provider, Rule
from actors.model.secret import SealKey, Secret
from actors.model.spec import JobSpec
from actors.model.target import Target
from actors.model.token import Identity, RevokedToken, Token
from actors.model.trigger import EventSource, ServeSource, TriggerRecord
from jobd.api.access.invites import ttl_ms_of
from jobd.api.access.permissions import grant_notices, permissions_of
from jobd.api.base.stamp import stamp
from jobd.api.routing.principal import Principal
from tests.unit.cluster.doors import run
from tests.unit.memory.node import NOW_MS, StillClock
from tests.unit.tables import Fails, Says, cases, outcome, stored

TEN_YEARS = f"{limits.DURATION_MS // 1000}s"
TOO_LONG = f"{limits.DURATION_MS // 1000 + 1}s"
TRIGGER = TriggerRecord(principal="t", created_ms=0, updated_ms=0, target=Target("job", "x"))
TOKEN = Token("ann", b"", ("read",), 0)
ATTEMPT = keys.attempt("j", 0, 1)
PERSON = Principal("t", ("read",))
PEOPLE = {
    "issuer": "https://id.example.org",
    "client_id": "jobd",
    "rules": [{"claims": {"sub": "a"}, "scopes": ["read"]}],
}
CI = PEOPLE | {"client_id": "", "audience": "jobd"}
SECRET = {"client_secret": {"secret": "s"}}


def asked(operation, body=b"", records=None, **request):
    """Return the value or the error with which a node that has these records responds."""
    seen = []

    async def scenario(node, _):
        node.host.clock.now_ms = StillClock().now_ms
        ops = tuple((key, encode(record)) for key, record in (records or {}).items())
        node.commit(Txn((), ops))
        try:
            seen.append((await node.ask(operation, body, **request)).value)
        except JobdError as error:
            seen.append(error)

    run(scenario)
    return seen[0]


@pytest.mark.limits(TOKEN_GRANTS=2)
@cases(
    {
        "repeats don't count": ([], ["job/b", "app/a", "job/b"], ((), ("app/a", "job/b"))),
        "too many grants": ([], ["app/a", "app/b", "app/c"], Fails(InvalidInput, "TOKEN_GRANTS")),
        "a pattern": ([], ["app/*"], Fails(InvalidInput, "exact name")),
        "both": (["read"], ["app/a"], Fails(InvalidInput, "either")),
        "neither": ([], [], Fails(InvalidInput, "either")),
    }
)
def test_the_permissions_of_a_new_token(scopes, only, expected):
    assert outcome(permissions_of, stored({}), scopes, only) == expected


@cases(
    {
        "a saved job": ("job/x", TRIGGER, None),
        "no saved job": ("job/x", None, "there is no saved job x"),
        "a server": ("trigger/x", replace(TRIGGER, serve=ServeSource()), None),
        "no trigger": ("trigger/x", None, "no trigger x"),
        "a saved job as a trigger": ("trigger/x", TRIGGER, "grant job/x instead"),
        "a trigger for events": (
            "trigger/x",
            replace(TRIGGER, events=EventSource(("a",))),
            "not a server",
        ),
    }
)
def test_a_grant_that_allows_nothing_gets_a_warning(grant, trigger, words):
    view = stored({"trigger/x": trigger, "template/x": JobSpec(name="x", type="command")})
    messages = [each.notice.message for each in grant_notices(view, (grant,))]
    assert messages == ([Says(words)] if words else [])


@cases(
    {
        "the longest": (TEN_YEARS, limits.DURATION_MS),
        "longer": (TOO_LONG, Fails(InvalidInput)),
        "zero": ("0s", Fails(InvalidInput)),
    }
)
def test_how_long_an_invite_lasts(text, expected):
    assert outcome(ttl_ms_of, text) == expected


def test_a_token_lasts_at_most_ten_years():
    body = {"name": "a", "scopes": ["read"]}
    assert asked("create_token", body | {"ttl": TEN_YEARS}).token
    assert asked("create_token", body | {"ttl": TOO_LONG}) == Fails(InvalidInput, "ten years")


@cases(
    {
        "an invite's name": (
            "create_invite",
            {"name": "A b", "scopes": ["read"]},
            "",
            "valid name",
        ),
        "a provider's name": ("put_provider", PEOPLE, "A b", "valid name"),
        "an issuer without TLS": (
            "put_provider",
            PEOPLE | {"issuer": "http://id.example.org"},
            "p",
            "https",
        ),
        "an issuer with a query": (
            "put_provider",
            PEOPLE | {"issuer": "https://id.example.org/?a"},
            "p",
            "query",
        ),
        "the discovery document": (
            "put_provider",
            PEOPLE | {"issuer": "https://id.example.org/.well-known/a"},
            "p",
            "well-known",
        ),
        "a secret for CI": ("put_provider", CI | SECRET, "p", "only a client has a secret"),
        "a way to send no secret": (
            "put_provider",
            PEOPLE | {"client_auth": "post"},
            "p",
            "needs a `client_secret`",
        ),
        "a sign-in without proof": ("sign_in", {}, "", "either `id_token` or `redirect`"),
    }
)
def test_an_invalid_request(operation, body, name, words):
    assert asked(operation, body, name=name) == Fails(InvalidInput, words)


@cases(
    {
        "a person's lasts a working day": (PEOPLE | SECRET, "12h"),
        "however its client authenticates": (PEOPLE | SECRET | {"client_auth": "post"}, "12h"),
        "a workflow's lasts an hour": (CI, "1h"),
        "a chosen time": (CI | {"ttl": "5m"}, "5m"),
    }
)
def test_how_long_a_sign_in_lasts(body, ttl):
    records = {keys.LEVEL: Level(SCHEMA), "secret/s": Secret(1, b"", b"", 0)}
    assert asked("put_provider", body, records, name="p").spec.ttl == ttl


def test_only_unexpired_invites_are_listed():
    records = {f"invite/{ms}": Invite("n", (), b"", 0, NOW_MS + ms) for ms in (0, 1)}
    assert [each.id for each in asked("list_invites", records=records).items] == ["1"]


def test_a_secret_is_exposed_if_a_forgotten_node_had_its_key():
    wrap = SealKey(b"", b"", b"", b"")
    records = {keys.seal_key(1, "gone"): wrap, keys.seal_key(2, "n1"): wrap}
    records |= {"secret/a": Secret(1, b"", b"", 0), "secret/b": Secret(2, b"", b"", 0)}
    assert [each.exposed for each in asked("list_secrets", records=records).items] == [True, False]


@cases(
    {
        "a job creates a link": (
            "create_login_link",
            replace(PERSON, attempt=ATTEMPT),
            "t",
            Fails(Forbidden),
        ),
        "a job ends a session": (
            "revoke_session",
            replace(PERSON, attempt=ATTEMPT),
            "t",
            Fails(Forbidden),
        ),
        "a token ends another's session": ("revoke_session", PERSON, "other", Fails(NotFound)),
        "a token ends its own session": ("revoke_session", PERSON, "t", None),
    }
)
def test_who_manages_sessions(operation, principal, parent, expected):
    records = {
        "token/t": TOKEN,
        "login/l": Login(parent, b"", 1, False),
        ATTEMPT: Attempt("n", 0, "", 0),
    }
    assert asked(operation, records=records, principal=principal, id="l") == expected


EXPIRING = replace(TOKEN, expires_ms=NOW_MS + 9000)
SIGN_IN = replace(EXPIRING, identity=Identity("p", "https://id", "a", {}))


@cases(
    {
        "a token that never expires": (TOKEN, PERSON, None, None),
        "a session ends before its token": (EXPIRING, replace(PERSON, session="l"), "l", 5000),
        "a sign-in": (SIGN_IN, PERSON, None, 9000),
        "a job ends with its token": (EXPIRING, replace(PERSON, attempt=ATTEMPT), None, 9000),
        "a job outlasts its sign-in": (SIGN_IN, replace(PERSON, attempt=ATTEMPT), None, None),
    }
)
def test_when_the_caller_expires(token, principal, session, after_ms):
    records = {
        "token/t": token,
        "login/l": Login("t", b"", NOW_MS + 5000, False),
        "provider/p": Provider("https://id", "", True, (Rule({}, ("read",), ()),), 1),
        ATTEMPT: Attempt("n", 0, "", 0),
    }
    shown = asked("get_session", records=records, principal=principal)
    assert (shown.id, shown.expires_at) == (session, after_ms and stamp(NOW_MS + after_ms))


def test_a_token_answers_for_the_work_that_it_has_taken_over():
    def job(principal, state="running"):
        return Job(state=state, since_ms=0, name="j", type="", submitted_ms=0, principal=principal)

    state = stored(
        {
            "token/t": TOKEN,
            "revoked/old": RevokedToken("old", (), (), 0, "t"),
            "trigger/x": TRIGGER,
            "job/inherited": job("old"),
            "job/foreign": job("other"),
            "job/finished": job("t", "succeeded"),
        }
    )
    assert dependents_of(state, "t") == {"trigger": ["x"], "job": ["inherited"]}
