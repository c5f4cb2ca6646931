"""Revoking a token reaches the credentials that come from it, even at a node that lags."""

from __future__ import annotations

from functools import partial

import msgspec
import pytest

from actors import limits
from actors.core.security.invite_text import parse_person_invite
from actors.core.store.txn import Txn
from actors.errors import Conflict, NotFound, Unauthenticated
from actors.model import keys
from actors.model.codec import decode, encode
from actors.model.session import Session
from actors.model.token import Token
from jobd.api.routing.principal import LOCAL, Principal
from jobd.cli.base.failure import NOT_FOUND
from tests.unit.cli.conftest import jobctl, served  # noqa: F401
from tests.unit.cluster.doors import Node, run
from tests.unit.cluster.lagging import refused, serves_tls

ADMIN = {"scopes": ["admin"]}
JOB = {"type": "command", "cmd": "true"}
NIGHTLY = {"trigger": {"cron": "0 2 * * *"}}


async def token(node: Node, name: str, by: Principal = LOCAL) -> Principal:
    made = await node.ask("create_token", {"name": name} | ADMIN, principal=by)
    return Principal(made.value.id, ("admin",))


async def invite(node: Node, name: str, by: Principal) -> dict[str, str]:
    """Return the body with which a new invite is accepted."""
    made = (await node.ask("create_invite", {"name": name} | ADMIN, principal=by)).value
    secret = parse_person_invite(made.invite).secret.hex()
    return {"id": made.id, "secret": secret, "token_hash": "7a" * 32, "key": secret}


async def revoke(node: Node, target: Principal, by: Principal = LOCAL, **query: str) -> None:
    await node.ask("revoke_token", id=target.token_id, principal=by, query=tuple(query.items()))


def names(node: Node, kind: str = "token/") -> set[str]:
    return {entry.record.name for _, entry in node.state.scan(kind)}


@pytest.mark.parametrize("by_itself", [False, True])
def test_unused_invites_are_withdrawn_and_tokens_stay(by_itself: bool) -> None:
    async def scenario(a: Node, b: Node) -> None:
        serves_tls(a)
        root = await token(a, "root")
        laptop = await token(a, "laptop", root)
        b.replica.lags = True
        ci = await token(a, "ci", laptop)
        unused = [await invite(a, "unused", by) for by in (laptop, ci)]
        await invite(a, "unrelated", root)
        await a.ask("create_join_token", {}, principal=laptop)
        link = await a.ask("create_login_link", principal=laptop)
        await revoke(b, laptop, laptop if by_itself else root)
        for body in unused:
            await refused(a.ask("accept_invite", body), Unauthenticated)
        await refused(a.gateway.logins.start(link.value.code), Unauthenticated)
        assert (names(a), names(a, keys.INVITES)) == ({"root", "ci"}, {"unrelated"})
        assert not a.state.count("jointoken")

    run(scenario)


@pytest.mark.parametrize("is_revoked_already", [False, True])
def test_a_recursive_revocation_spares_only_the_caller(is_revoked_already: bool) -> None:
    async def scenario(a: Node, b: Node) -> None:
        serves_tls(a)
        laptop = await token(a, "laptop")
        spare = await token(a, "spare", laptop)
        await token(a, "new-laptop", spare)
        b.replica.lags = True
        middle = await token(a, "middle", laptop)
        await a.ask("accept_invite", await invite(a, "hidden", middle))
        await revoke(a, middle, laptop)
        await refused(revoke(a, laptop, laptop, recursive="true"), Conflict)
        if is_revoked_already:
            await revoke(a, laptop, spare)
        await revoke(b, laptop, spare, recursive="true")
        assert names(a) == {"spare", "new-laptop"}
        assert not a.state.count("clientkey")
        await refused(revoke(a, laptop, spare, recursive="true"), NotFound)

    run(scenario)


@pytest.mark.slow
def test_more_tokens_than_a_transaction_can_delete() -> None:
    async def scenario(a: Node, _: Node) -> None:
        laptop = await token(a, "laptop")
        for _number in range(limits.TXN_OPS + 1):
            await token(a, "many", laptop)
        await revoke(a, laptop, recursive="true")
        assert not names(a)

    run(scenario)


async def chain_of(node: Node, name: str, length: int, root: Principal) -> list[Principal]:
    """Return tokens that have created each other, every other one through an invite."""
    chain = [root]
    for number in range(length):
        if number % 2:
            body = await invite(node, f"{name}{number}", chain[-1])
            await node.ask("accept_invite", body)
            chain.append(Principal(body["id"], ("admin",)))
        else:
            chain.append(await token(node, f"{name}{number}", chain[-1]))
    return chain[1:]


@pytest.mark.slow
@pytest.mark.limits(TOKEN_CREATORS=3)
@pytest.mark.parametrize("stolen", range(5))
def test_no_chain_is_long_enough_to_hide_a_token(stolen: int) -> None:
    async def scenario(a: Node, _: Node) -> None:
        serves_tls(a)
        root = await token(a, "root")
        others, chain = await chain_of(a, "other", 5, root), await chain_of(a, "t", 7, root)
        assert len(a.state.get(keys.token(chain[-1].token_id)).record.creators) == 3
        spare = await token(a, "spare", chain[-1])
        new = await token(a, "new", spare)
        await invite(a, "unused", chain[-1])
        await revoke(a, chain[stolen], spare)
        assert not names(a, keys.INVITES)
        await revoke(a, chain[stolen], spare, recursive="true")
        assert not any(a.state.get(keys.token(each.token_id)) for each in chain[stolen:])
        assert all(a.state.get(keys.token(each.token_id)) for each in (root, spare, new, *others))

    run(scenario)


@pytest.mark.parametrize(
    ("kind", "fields"),
    [
        ("token", ["ci", b"hash", ["run"], 1, 0]),
        ("invite", ["ada", ["run"], b"hash", 1, 2]),
        ("jointoken", [b"hash", 1, 2, b""]),
    ],
)
def test_the_records_of_earlier_releases_have_no_creators(kind: str, fields: list) -> None:
    assert decode(kind, b"\x01" + msgspec.msgpack.encode(fields)).creators == ()


@pytest.mark.slow
@pytest.mark.parametrize("by_itself", [False, True])
def test_jobctl_lists_the_tokens_that_stay_valid(jobctl, by_itself: bool) -> None:  # noqa: F811
    text = jobctl("token", "create", "laptop", "--scope", "admin").text.strip()
    laptop, as_laptop = text.split("_")[1], ("--token", text)
    jobctl(*as_laptop, "token", "create", "ci", "--scope", "run")
    assert f"{laptop} (laptop)".encode() in jobctl("token", "list", "-o", "wide").out
    ran = jobctl(*(as_laptop if by_itself else ()), "token", "revoke", laptop, code=0)
    assert "(ci: run)" in ran.err.partition("still valid")[2]
    assert f"{laptop} (deleted)".encode() in jobctl("token", "list", "-o", "wide").out
    assert ("with another admin token" in ran.err) == by_itself
    assert "(ci: run) revoked\n" in jobctl(*ran.err.split("`")[1].split()[1:]).err


@pytest.mark.slow
@pytest.mark.limits(LIST_ITEMS=10)
def test_jobctl_lists_the_changes_of_a_token_and_its_deleted_offspring(jobctl, served):  # noqa: F811
    stolen = served.api("POST", "/tokens", {"name": "stolen"} | ADMIN).json
    by_thief = partial(served.api, token=stolen["token"])
    child = by_thief("POST", "/tokens", {"name": "child"} | ADMIN).json
    rules = [{"claims": {"sub": "u1"}} | ADMIN]
    provider = {"issuer": "http://127.0.0.1:1", "audience": "ci", "rules": rules}
    served.api("PUT", "/sso/providers/back", provider, token=child["token"])
    served.api("PUT", "/sso/providers/innocent", provider)
    by_thief("PUT", "/sso/providers/rejected", {})
    by_thief("DELETE", f"/tokens/{child['id']}")
    by_thief("POST", "/jobs", JOB | NIGHTLY | {"name": "miner"})
    for _ in range(22):
        by_thief("POST", "/jobs", JOB | {"name": "noise"})
    for code in (0, NOT_FOUND):
        ran = jobctl("token", "revoke", stolen["id"], code=code)
        assert "put_provider /sso/providers/back" in ran.err
        assert "submit_job /schedules/miner" in ran.err
        assert "and 2 more" in ran.err
        assert "innocent" not in ran.err and "rejected" not in ran.err


def test_jobctl_names_the_nodes_whose_changes_it_can_not_list(jobctl, served):  # noqa: F811
    stolen = served.api("POST", "/tokens", {"name": "stolen"} | ADMIN).json
    served.api("POST", "/jobs", JOB | {"name": "seen"}, token=stolen["token"])
    away = keys.session("n2"), encode(Session("lost", 1, 1, "pc"))
    served.do(served.node.commit, Txn((), (away,)))
    ran = jobctl("token", "revoke", stolen["id"], code=0)
    assert "node pc are not listed" in ran.err and "submit_job /jobs/" in ran.err
    assert "[incomplete_audit]" in ran.err


def test_a_month_after_the_creator_has_expired(jobctl, served) -> None:  # noqa: F811
    gone = served.do(served.node.new_id)
    for name, expires_ms in (("ci", 0), ("trial", 1)):
        made = Token(name, b"", ("read",), 1, expires_ms, creators=(gone,))
        key = keys.token(served.do(served.node.new_id))
        served.do(served.node.commit, Txn((), ((key, encode(made)),)))
    ran = jobctl("token", "revoke", gone, code=NOT_FOUND)
    assert "(ci: read)" in ran.err and "trial" not in ran.err
    jobctl(*ran.err.split("`")[1].split()[1:], code=0)
    assert gone.encode() not in jobctl("token", "list", "-o", "wide").out


def test_narrow_tokens_are_revoked_with_their_seats(jobctl) -> None:  # noqa: F811
    text = jobctl("token", "create", "laptop", "--scope", "admin").text.strip()
    count = limits.TXN_OPS // limits.RUNS_PER_NARROW_TOKEN + 1
    for _ in range(count):
        jobctl("--token", text, "token", "create", "shop", "--only", "pipeline/p")
    ran = jobctl("token", "revoke", "--recursive", text.split("_")[1])
    assert ran.err.count("pipeline/p) revoked") == count


@pytest.mark.parametrize(
    ("path", "spec", "key"),
    [
        ("/schedules/n", JOB | NIGHTLY, keys.schedule("n")),
        ("/pipelines/n", {"jobs": {"a": JOB}} | NIGHTLY, keys.schedule("n")),
        ("/pipelines/n", {"jobs": {"a": JOB}, "trigger": {"event": "a:b"}}, keys.trigger("n")),
    ],
)
def test_a_new_login_takes_over_unchanged_definitions(served, path, spec, key) -> None:  # noqa: F811
    def owner_after_put(text: str) -> str:
        assert served.api("PUT", path, spec | {"name": "n"}, token=text).status in (200, 201)
        return served.do(served.node.state.get, key).record.principal

    lost, new = served.do(served.node.mint), served.do(served.node.mint)
    assert owner_after_put(lost) == owner_after_put(new)
    served.do(served.node.revoke, lost)
    assert owner_after_put(new) == new.split("_")[1]
