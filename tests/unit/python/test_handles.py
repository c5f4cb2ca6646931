"""An imported function and `get_function` take the same options and values."""

from __future__ import annotations

import asyncio
from contextlib import closing
from dataclasses import dataclass
from datetime import date

import pydantic
import pytest

import jobd
from actors.errors import NotFound
from jobd.client import Client
from tests.unit.access.narrow import Shop

app = jobd.App("site", deployed=True)


class Guest(pydantic.BaseModel):
    name: str
    since: date


@dataclass
class Room:
    beds: set[int]


@app.job
def site(guests: list[Guest], rooms: dict[int, Room], key: bytes = b"") -> str:
    return f"{guests[0].since.year} {sorted(rooms[7].beds)} {key.hex()}"


@app.job
def zeros(count: int) -> bytes:
    return bytes(6 // count)


ARGUMENTS = {
    "guests": [Guest(name="Ann", since=date(2020, 1, 2))],
    "rooms": {7: Room({2, 1})},
}
HANDLES = [site, jobd.get_function("site", "site")]


@pytest.fixture(scope="module")
def shop():
    with closing(Shop()) as node, Client(node.url, token=node.mint("app/site")) as client:
        node.client = client
        yield node


@pytest.mark.slow
def test_both_handles_send_the_same_call_in_both_spellings(shop):
    short = {"delay": "1h", "idempotency_key": "${a}"}
    nested = {"trigger": {"delay": "1h"}, "idempotency": {"key": "$${a}"}, "detached": True}
    ids, inputs = set(), []
    for handle in HANDLES:
        handle = handle.options(client=shop.client)
        ids |= {handle.options(**each).submit(**ARGUMENTS).id for each in (short, nested)}
        inputs.append(shop.client.get_job(handle.submit(**ARGUMENTS)).spec["input"])
    assert [handle.call(each).state() for each in ids] == ["scheduled"]
    assert inputs[0] == inputs[1]


@pytest.mark.parametrize("handle", HANDLES)
@pytest.mark.parametrize(
    "options", [{"timeout": "1s"}, {"trigger": {"every": "1h"}}, {"idempotency": {"key": "${a}"}}]
)
def test_both_handles_refuse_the_options_of_the_app(handle, options):
    with pytest.raises(TypeError, match="a call can't choose"):
        handle.options(**options).submit(**ARGUMENTS)
    with pytest.raises(TypeError, match="a call can't choose"):
        handle.options(**options).map([])


@pytest.mark.slow
@pytest.mark.parametrize("handle", HANDLES)
def test_a_map_by_name_is_bounded_and_cancels_the_rest(shop, handle, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(jobd.Call, "result", interrupt)
    monkeypatch.setattr(site._function, "__defaults__", ({}, b""))
    function = {"name": "f", "type": "python", "code": "pass", "function": "f"}
    body = {"bases": [function], "functions": {"site": {"parameters": ["guests"]}}}
    shop.call("PUT", "/apps/site", body)
    before = set(shop.stored("job"))
    with pytest.raises(KeyboardInterrupt):
        list(handle.options(client=shop.client).map([[]] * 1000))
    states = [shop.client.get_job(each).state for each in set(shop.stored("job")) - before]
    assert states == ["cancelled"] * 32


def test_the_items_of_a_map_cannot_share_a_key():
    with pytest.raises(TypeError, match="share its key"):
        HANDLES[1].options(idempotency_key="k").map([1, 2])


@pytest.mark.slow
@pytest.mark.parametrize("handle", HANDLES)
def test_inline_serves_both_handles(handle):
    async def awaited():
        return await (await handle.submit_async(**ARGUMENTS))

    with jobd.testing.inline():
        call = handle.options(delay="1h", idempotency_key="k").submit(**ARGUMENTS, key=b"\xff")
        assert (handle.call(call.id).result(), call.state()) == ("2020 [1, 2] ff", "succeeded")
        assert asyncio.run(awaited()) == "2020 [1, 2] "


def test_inline_converts_a_result_as_a_cluster_does():
    with jobd.testing.inline():
        assert jobd.get_function("site", "zeros").submit(2).result() == "AAAA"
        results = jobd.get_function("site", "zeros", returns=bytes).map(
            [2, 0], return_exceptions=True
        )
        assert (next(results), next(results).index) == (bytes(3), 1)
        with pytest.raises(jobd.NotJson, match="doesn't fit list"):
            jobd.get_function("site", "zeros", returns=list[int]).submit(2).result()
        with pytest.raises(NotFound, match="no imported app"):
            jobd.get_function("other", "zeros").submit(2)


@pytest.mark.slow
@pytest.mark.parametrize("handle", [zeros, jobd.get_function("site", "zeros")])
def test_a_map_runs_the_deployed_version_for_any_token(shop, handle, caplog, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(jobd.Call, "result", interrupt)
    function = {"name": "f", "type": "python", "code": "deployed = 1", "function": "f"}
    body = {"bases": [function], "functions": {"zeros": {"parameters": ["count"]}}}
    shop.call("PUT", "/apps/site", body)
    before = set(shop.stored("job"))
    with Client(shop.url, token=shop.token) as admin:
        with pytest.raises(KeyboardInterrupt):
            list(handle.options(client=admin).map([1]))
        (job_id,) = set(shop.stored("job")) - before
        assert admin.get_job(job_id).spec["app_call"]["function"] == "zeros"
    assert not caplog.text


def test_a_refused_option_is_followed_by_those_of_a_call():
    with pytest.raises(TypeError, match="countdown; a call takes only delay, "):
        jobd.get_function("shop", "send").options(countdown=2)
