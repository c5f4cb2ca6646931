"""The numbers of named records in a cluster, which only their users delete."""

from __future__ import annotations

import pytest

from actors.core.security import invites
from actors.model.invite import Invite
from actors.model.token import hash_secret
from tests.unit.limits.node import JOB, STEP
from tests.unit.limits.reaching import reach, refused


@pytest.mark.limits(SECRETS=2)
def test_secrets(node) -> None:
    full = reach("SECRETS", lambda n: node.call("PUT", f"/secrets/s{n}", b"a secret value"))
    node.call("PUT", "/secrets/s1", b"another value")
    with full.remedy("delete the secrets"):
        node.call("DELETE", "/secrets/s0")


def nightly(name: str) -> dict:
    return {**JOB, "name": name, "trigger": {"cron": "0 3 * * *"}}


def one_step(name: str, **more) -> dict:
    return {"name": name, "jobs": {"a": STEP}, **more}


@pytest.mark.limits(KV_KEYS=2)
def test_keys_of_the_key_value_store(node) -> None:
    full = reach("KV_KEYS", lambda n: node.call("PUT", f"/kv/space{n}/key", b"value"))
    node.call("PUT", "/kv/space1/key", b"another value")
    with full.remedy("delete the keys"):
        node.call("DELETE", "/kv/space0/key")


@pytest.mark.limits(MODULES=2)
def test_modules(node) -> None:
    full = reach("MODULES", lambda n: node.call("PUT", f"/modules/m{n}.js", {"code": f"{n}"}))
    node.call("PUT", "/modules/m1.js", {"code": "'new'"})
    with full.remedy("delete the"):
        node.call("DELETE", "/modules/m0.js")


@pytest.mark.limits(SCHEDULES=2)
@pytest.mark.parametrize("of_pipeline", [False, True])
def test_schedules(node, of_pipeline) -> None:
    def put(n: int) -> None:
        if of_pipeline:
            node.call("PUT", f"/pipelines/s{n}", one_step(f"s{n}", schedule="0 3 * * *"))
        else:
            node.call("PUT", f"/schedules/s{n}", nightly(f"s{n}"))

    full = reach("SCHEDULES", put)
    put(1)
    with full.remedy("delete the schedules"):
        node.call("DELETE", "/pipelines/s0" if of_pipeline else "/schedules/s0")


@pytest.mark.limits(PIPELINES=2)
def test_pipelines(node) -> None:
    full = reach("PIPELINES", lambda n: node.call("PUT", f"/pipelines/p{n}", one_step(f"p{n}")))
    node.call("PUT", "/pipelines/p1", one_step("p1", labels={"a": "b"}))
    with full.remedy("delete the pipelines"):
        node.call("DELETE", "/pipelines/p0")


@pytest.mark.limits(TRIGGERS=2)
def test_triggers(node) -> None:
    def put(n: int) -> None:
        node.call("POST", "/jobs", {**JOB, "name": f"t{n}", "trigger": {"event": "a:b"}})

    full = reach("TRIGGERS", put)
    put(1)
    with full.remedy("delete the"):
        node.call("DELETE", "/triggers/t0")


@pytest.mark.limits(HOOKS=2)
def test_hooks(node) -> None:
    full = reach("HOOKS", lambda n: node.call("PUT", f"/hooks/h{n}", {"on": ["a:b"], "job": JOB}))
    node.call("PUT", "/hooks/h1", {"on": ["a:c"], "job": JOB})
    with full.remedy("delete the"):
        node.call("DELETE", "/hooks/h0")


@pytest.mark.limits(CLIENT_KEYS=2)
def test_client_keys(node) -> None:
    full = reach(
        "CLIENT_KEYS", lambda n: node.call("PUT", f"/cluster/keys/k{n}", {"key": f"{n + 1}" * 64})
    )
    with full.remedy("delete the"):
        node.call("DELETE", "/cluster/keys/k0")


def join_token(node) -> dict:
    return node.call("POST", "/cluster/join-tokens", {"ttl": "1h"})


@pytest.mark.limits(JOIN_TOKENS=2)
def test_join_tokens(node) -> None:
    full = reach("JOIN_TOKENS", lambda _: join_token(node))
    with full.remedy("revoke"):
        node.call("DELETE", f"/cluster/join-tokens/{full.made[0]['id']}")
    with refused("JOIN_TOKENS", lambda: join_token(node)).remedy("expires"):
        node.pass_time(3600)


def invite(node) -> str:
    """Store an invite directly, because the API makes none without a public address."""
    invite_id, now_ms = node.do(node.node.new_id), node.node.clock.now_ms()
    record = Invite("ada", ("read",), hash_secret("00"), now_ms, now_ms + 3_600_000)
    node.do(lambda: node.node.commit(invites.create(node.node.state, invite_id, record)))
    return invite_id


@pytest.mark.limits(INVITES=2)
def test_invites(node) -> None:
    full = reach("INVITES", lambda _: invite(node))
    with full.remedy("jobctl token revoke ID"):
        node.call("DELETE", f"/tokens/{full.made[0]}")
    with refused("INVITES", lambda: invite(node)).remedy(""):
        node.pass_time(3600)
