"""What becomes of a sign-in's work and runs after the sign-in has expired."""

import asyncio

import pytest

from actors import limits
from actors.core.security import sign_ins
from actors.core.security.job_token import job_token
from actors.core.sso import rules
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.errors import NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.invite import Invite
from actors.model.join_token import JoinToken
from actors.model.token import format_token, hash_secret
from jobd.api.routing.principal import authenticate, ended_credential, is_valid
from tests.unit.cluster.doors import Node
from tests.unit.memory.node import LoneNode

DAY_MS = 86_400_000
JOB = {"name": "s", "type": "command", "shell": "true"}
PIPELINE = {"name": "p", "jobs": {"a": {"type": "command", "shell": "true"}}}


class Cluster(LoneNode):
    ask = Node.ask

    async def allow(self, **permissions):
        rule = {"claims": {"sub": ["dev", "ops"]}, **permissions}
        body = {"issuer": "http://127.0.0.1:1", "audience": "ci", "rules": [rule]}
        await self.ask("put_provider", body, name="ci")

    def sign_in(self, subject="dev"):
        provider, token_id = self.state.get(keys.provider("ci")).record, self.new_id()
        token = rules.admit("ci", provider, {"sub": subject}, hash_secret("s"), self.clock.time_ms)
        self.commit(sign_ins.add(self.state, token_id, token, b""))
        return self.principal(format_token(token_id, "s"))

    def principal(self, token):
        return authenticate(self.state, f"Bearer {token}", self.clock.time_ms)


def play(scenario):
    async def act():
        node = Cluster()
        try:
            await node.allow(scopes=["admin"])
            await scenario(node)
        finally:
            await node.host.shutdown()

    asyncio.run(act())


def test_a_job_outlasts_its_sign_in_but_not_its_rule_or_a_revocation():
    @play
    async def _(node):
        person = node.sign_in()
        spec = {"name": "f", "type": "python", "code": "pass", "function": "f", "durable": True}
        job_id = (await node.ask("submit_job", spec, principal=person)).value.id
        token = job_token(node.state, node.start(job_id))
        job = node.principal(token)

        def access():
            return {bool(node.principal(token)), is_valid(node.state, job, node.clock.time_ms)}

        sleep = {"attempt": 1, "number": 1, "digest": "", "action": 90 * DAY_MS}
        await node.ask("record_call", sleep, principal=job, id=job_id)
        node.clock.time_ms += 90 * DAY_MS
        assert access() == {True}
        assert (await node.ask("get_session", principal=job)).value.expires_at is None
        assert not node.principal(format_token(person.token_id, "s"))
        assert not is_valid(node.state, person, node.clock.time_ms)
        await node.allow(scopes=["read"])
        assert access() == {False}
        assert "acts as the token" in ended_credential(node.state, f"Bearer {token}").message
        assert not ended_credential(node.state, f"Bearer {token}0"), "a guess learns no name"
        await node.ask("delete_provider", name="ci")
        assert access() == {False}
        await node.allow(scopes=["read", "run", "write"])
        assert access() == {True}
        await node.ask("revoke_token", id=person.token_id)
        assert access() == {False}


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "most"), [(8, 8), (300, 13)])
def test_a_year_of_sign_ins_keeps_the_recent_ones_and_those_with_work(monkeypatch, limit, most):
    @play
    async def _(node):
        monkeypatch.setattr(limits, "SSO_TOKENS_PER_NAME", limit)
        needed = []
        for operation, body, name in (
            ("submit_job", JOB, "j"),
            ("put_schedule", JOB | {"trigger": {"cron": "0 2 * * *"}}, "s"),
            ("put_pipeline", PIPELINE, "p"),
            ("put_trigger", {"event": "order:paid", "pipeline": "p"}, "t"),
            ("put_hook", {"name": "h", "on": "jobd:job:failed", "pipeline": "p"}, "h"),
        ):
            needed.append(node.sign_in())
            await node.ask(operation, body, principal=needed[-1], name=name)
        needed.append(node.sign_in())
        await node.ask("trigger_pipeline", {}, principal=needed[-1], name="p")
        for _ in range(73):
            node.clock.time_ms += 5 * DAY_MS
            made = await node.ask("submit_job", JOB, principal=node.sign_in())
            node.run(made.value.id)
        assert all(node.state.get(keys.token(each.token_id)) for each in needed)
        assert node.state.count("token") == most


@pytest.mark.parametrize("key", [keys.invite("i"), keys.join_token("i")])
def test_an_unused_invite_can_still_be_revoked_with_its_sign_in(key):
    @play
    async def _(node):
        admin = node.sign_in().token_id
        fields = {"secret_hash": b"", "created_ms": 0, "expires_ms": 2**60, "creators": (admin,)}
        made = Invite("i", (), **fields) if key == keys.invite("i") else JoinToken(**fields)
        node.commit(Txn((), ((key, encode(made)),)))
        node.clock.time_ms += 90 * DAY_MS
        node.sign_in()
        assert admin in [token.id for token in (await node.ask("list_tokens")).value.items]
        await node.ask("revoke_token", id=admin)
        assert node.state.get(key) is None


def test_a_narrow_sign_in_sees_the_earlier_runs_of_its_account():
    @play
    async def _(node):
        await node.ask("put_pipeline", PIPELINE, name="p")
        await node.allow(only=["pipeline/p"])
        begun = await node.ask("trigger_pipeline", {}, principal=node.sign_in(), name="p")
        run_id = begun.value.run_id
        node.clock.time_ms += DAY_MS
        await node.ask("get_run", principal=node.sign_in(), id=run_id)
        for subject, grant in (("ops", "pipeline/p"), ("dev", "pipeline/other")):
            await node.allow(only=[grant])
            with pytest.raises(NotFound):
                await node.ask("get_run", principal=node.sign_in(subject), id=run_id)


def test_a_narrow_rule_causes_warnings_while_nobody_is_signed_in():
    @play
    async def _(node):
        await node.allow(only=["pipeline/p"])
        risky = {"a": {"type": "command", "cmd": "${inputs.tool}"}}
        spec = PIPELINE | {"inputs": {"type": "object", "properties": {"tool": {}}}, "jobs": risky}
        stored = await node.ask("put_pipeline", spec, name="p")
        assert [warning.path for warning in stored.value.warnings] == ["$.jobs.a.cmd"]


def test_a_sign_in_does_not_read_the_queue(monkeypatch):
    @play
    async def _(node):
        person = node.sign_in()
        job = keys.job((await node.ask("submit_job", JOB, principal=person)).value.id)
        node.clock.time_ms += 90 * DAY_MS
        read = []
        for name in ("get", "peek"):
            real = getattr(State, name)
            monkeypatch.setattr(State, name, lambda s, k, real=real: read.append(k) or real(s, k))
        node.sign_in()
        assert job not in read
        assert node.state.get(keys.token(person.token_id))
