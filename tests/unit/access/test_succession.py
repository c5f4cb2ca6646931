"""A revoked token's work goes on under a successor, and gains nothing by that."""

from __future__ import annotations

import asyncio
import hashlib

import msgspec
import pytest

from actors import limits
from actors.core.security.job_token import job_token
from actors.errors import Conflict, Forbidden, NotFound, Unauthenticated
from actors.model import keys
from actors.model.codec import RECORD_TYPES
from actors.model.scopes import JOB_SCOPES
from actors.model.token import hash_secret
from jobd.api.routing.principal import Principal, authenticate, is_valid
from tests.unit.cli.conftest import jobctl, served  # noqa: F401
from tests.unit.cluster.doors import Node, run
from tests.unit.cluster.lagging import refused
from tests.unit.memory.node import LoneNode

DAY_MS = 86_400_000
JOB = {"name": "s", "type": "command", "shell": "true"}
PIPELINE = {"name": "p", "jobs": {"a": {"type": "command", "shell": "true"}}}
FUNCTION = {"name": "f", "type": "python", "code": "pass", "function": "f"}
APP = {"bases": [FUNCTION], "functions": {"f": {}}}
NIGHTLY = JOB | {"trigger": {"cron": "0 2 * * *"}}


class Site(LoneNode):
    ask = Node.ask

    def principal(self, token):
        return authenticate(self.state, f"Bearer {token}", self.clock.time_ms)

    async def token(self, *scopes, **more):
        self.executors = ("command", "isolated")
        made = await self.ask("create_token", {"name": "t", "scopes": scopes} | more)
        self.text = made.value.token
        return self.principal(self.text)

    async def retire(self, token, successor=None, **query):
        query |= {"replace_with": successor.token_id} if successor else {}
        await self.ask("revoke_token", id=token.token_id, query=tuple(query.items()))

    async def submit_as(self, principal, spec=JOB):
        return (await self.ask("submit_job", spec, principal=principal)).value.id

    async def call_as(self, principal):
        made = await self.ask("call_function", {}, principal=principal, name="a", function="f")
        return made.value.id

    async def dependents(self, token):
        page = (await self.ask("list_dependents", id=token.token_id)).value
        return {each.kind: each.names for each in page.items}

    def token_of(self, job_id):
        return job_token(self.state, self.start(job_id))


def play(scenario):
    async def act():
        node = Site()
        try:
            await scenario(node)
        finally:
            await node.host.shutdown()

    asyncio.run(act())


def test_attempts_outlast_two_replacements_and_gain_no_scope():
    @play
    async def _(node):
        old = await node.token("read", "run")
        old_text, workflow = node.text, await node.submit_as(old, FUNCTION | {"durable": True})
        running = node.token_of(workflow)
        job, waiting = node.principal(running), await node.submit_as(old)
        middle, new = await node.token("admin"), await node.token("admin", ttl="9d")
        await node.retire(old, middle)
        later = node.token_of(waiting)
        await node.retire(middle, new)
        assert not node.principal(old_text) and not is_valid(node.state, old, node.clock.time_ms)
        await refused(node.submit_as(old), Unauthenticated)
        assert job_token(node.state, job.attempt) == running
        assert node.principal(running) == job and is_valid(node.state, job, node.clock.time_ms)
        child = node.token_of(await node.submit_as(job))
        assert {node.principal(each).scopes for each in (later, child)} == {("read", "run")}
        assert (await node.ask("get_session", principal=job)).value.expires_at is not None
        sleep = {"attempt": 1, "number": 1, "digest": "", "action": 10 * DAY_MS}
        await refused(node.ask("record_call", sleep, principal=job, id=workflow), Conflict)
        await node.ask("record_call", sleep | {"action": DAY_MS}, principal=job, id=workflow)
        node.clock.time_ms += 10 * DAY_MS
        assert not any(map(node.principal, (running, later, child)))


def test_the_old_secret_does_not_lead_to_the_tokens_of_later_attempts():
    @play
    async def _(node):
        old = await node.token("run")
        key = hash_secret(node.text.rpartition("_")[2])
        first, second = await node.submit_as(old), await node.submit_as(old)

        def is_derived(attempt):
            entry = node.state.get(attempt)
            about = f"{attempt} {entry.revision} {entry.record.supervisor}".encode()
            secret = hashlib.blake2b(about, key=key, digest_size=32, person=b"jobd-job-token")
            return job_token(node.state, attempt).endswith(secret.hexdigest())

        attempts = [node.start(first)]
        await node.retire(old, await node.token("run"))
        attempts.append(node.start(second))
        tokens = [job_token(node.state, each) for each in attempts]
        await node.retire(old, await node.token("run"))  # another successor disturbs neither
        assert list(map(is_derived, attempts)) == [True, False]
        assert all(map(node.principal, tokens))


@pytest.mark.parametrize("how", ["plain", "after_handover", "successor", "recursive"])
def test_a_plain_revocation_ends_access_and_a_handover_can_follow(how):
    @play
    async def _(node):
        root = await node.token("admin")
        made = await node.ask("create_token", {"name": "t", "scopes": ["run"]}, principal=root)
        old = node.principal(made.value.token)
        running, waiting = node.token_of(await node.submit_as(old)), await node.submit_as(old)
        job = node.principal(running)
        if how in ("after_handover", "successor"):
            await node.retire(old, root)
        if how == "recursive":
            await node.retire(root, recursive="true")
        else:
            await node.retire(root if how == "successor" else old)
        assert not node.principal(running)
        await refused(node.submit_as(job), Unauthenticated)
        await node.retire(old, await node.token("run"))
        assert node.principal(node.token_of(waiting)).scopes == ("run",)
        assert bool(node.principal(running)) == (how == "successor")


def test_a_write_of_an_attempt_survives_a_replacement_that_its_node_has_not_seen():
    async def scenario(a, b):
        old, new = [
            (await a.ask("create_token", {"name": "t", "scopes": ["run", "host"]})).value.id
            for _ in "ab"
        ]
        owner = Principal(old, ("run", "host"))
        job_id = (await a.ask("submit_job", JOB, principal=owner)).value.id
        a.open_session()
        job = Principal.of_attempt(a.state, a.start(job_id), old, owner.scopes)
        b.replica.lags = True
        await a.ask("revoke_token", id=old, query=(("replace_with", new),))
        await b.ask("submit_job", JOB, principal=job)
        b.replica.lags = True
        await a.ask("revoke_token", id=new)
        await refused(b.ask("submit_job", JOB, principal=job), Unauthenticated)

    run(scenario)


def test_an_unfit_successor_changes_nothing():
    @play
    async def _(node):
        old, expired = await node.token("admin"), await node.token("admin", ttl="1s")
        site = await node.token(only=["app/a", "app/b"])
        node.clock.time_ms += 1000
        for token, successor in (
            (old, old),
            (old, expired),
            (old, Principal("unknown", ())),
            (old, site),
            (old, await node.token("read", "run")),
            (site, await node.token(only=["app/a"])),
        ):
            await refused(node.retire(token, successor), Conflict)
        fit = await node.token("read", "run", "write")
        await refused(node.retire(old, fit, recursive="true"), Conflict)
        await refused(node.retire(Principal("unknown", ()), fit), NotFound)
        assert not node.state.count("revoked")
        await node.retire(expired, fit)


def test_an_app_and_its_calls_survive_the_replacement_of_both_tokens():
    @play
    async def _(node):
        deployer, site = await node.token("admin"), await node.token(only=["app/a"])
        await node.ask("put_app", APP, principal=deployer, name="a")
        queued, other = await node.call_as(site), await node.call_as(site)
        new_site, stranger = await node.token(only=["app/a"]), await node.token(only=["app/a"])
        await node.retire(deployer, await node.token("admin"))
        await node.retire(site, new_site)
        await node.ask("get_job", principal=new_site, id=other)
        await refused(node.ask("cancel_job", {}, principal=stranger, id=other), NotFound)
        await node.ask("cancel_job", {}, principal=new_site, id=other)
        await refused(node.ask("list_jobs", principal=new_site), Forbidden)
        for job_id in queued, await node.call_as(new_site):
            assert node.principal(node.token_of(job_id)).scopes == (*JOB_SCOPES, "host")


def test_the_idempotency_keys_of_a_narrow_token_pass_only_to_its_successor():
    @play
    async def _(node):
        async def call(token):
            body = {"idempotency_key": "order-17"}
            made = await node.ask("call_function", body, principal=token, name="a", function="f")
            return made.value.id

        await node.ask("put_app", APP, principal=await node.token("admin"), name="a")
        old, new, stranger = [await node.token(only=["app/a"]) for _ in range(3)]
        first = await call(old)
        await node.retire(old, new)
        assert await call(new) == first
        assert await call(stranger) != first


def _names_token(info):
    if isinstance(info, msgspec.inspect.StructType):
        return any(f.name in ("principal", "caller") or _names_token(f.type) for f in info.fields)
    parts = (getattr(info, name, None) for name in ("item_type", "value_type"))
    return any(map(_names_token, (*getattr(info, "types", ()), *filter(None, parts))))


def test_every_kind_of_record_that_names_a_token_is_listed_and_keeps_the_handover():
    @play
    async def _(node):
        old, idle = await node.token("admin"), await node.token("admin")
        for operation, body, name in (
            ("put_app", APP, "a"),
            ("deploy_app", APP, "a"),
            ("put_schedule", NIGHTLY, "s"),
            ("put_pipeline", PIPELINE, "p"),
            ("put_trigger", {"event": "order:paid", "pipeline": "p"}, "t"),
            ("put_hook", {"name": "h", "on": "jobd:job:failed", "pipeline": "p"}, "h"),
            ("trigger_pipeline", {}, "p"),
        ):
            await node.ask(operation, body, principal=old, name=name)
        await node.ask("start_broadcast", JOB, principal=old, query=(("wait", "0"),))
        unfinished, finished = await node.submit_as(old), await node.submit_as(old)
        node.run(finished)
        found = await node.dependents(old)
        kinds = {
            k
            for k, record in RECORD_TYPES.items()
            if _names_token(msgspec.inspect.type_info(record))
        }
        kinds.remove("wait")  # a step's record for an event, which acts as nobody
        assert set(found) == kinds, "add the new kind to `dependents`, and create one here"
        assert unfinished in found["job"] and finished not in found["job"]
        middle, new = await node.token("admin"), await node.token("admin")
        for token, successor in (old, middle), (idle, middle), (middle, new):
            await node.retire(token, successor)
        node.clock.time_ms += limits.EXPIRED_TOKEN_KEEP_S * 1000
        await node.token("read")
        assert set(await node.dependents(new)) == kinds
        kept = {keys.last(key) for key, _ in node.state.scan(keys.REVOKED_TOKENS)}
        assert kept == {old.token_id, middle.token_id}


@pytest.mark.slow
def test_jobctl_names_the_work_and_hands_it_over(jobctl, served):  # noqa: F811
    old, new = (served.api("POST", "/tokens", {"name": n, "scopes": ["admin"]}).json for n in "ab")
    served.api("PUT", "/schedules/s", NIGHTLY, token=old["token"])
    for _ in range(22):
        served.api("POST", "/jobs", JOB, token=old["token"])
    plain = jobctl("--token", old["token"], "token", "revoke", old["id"])
    assert "depend on that token:\n  schedule/s\n  job/" in plain.err and "and 2 more" in plain.err
    ran = jobctl(*plain.err.split("`")[1].split()[1:-1], new["id"])
    assert ran.code == 0 and f"token/{new['id']} has taken over" in ran.err
    assert "schedule/s" in ran.err and "stolen" not in ran.err
