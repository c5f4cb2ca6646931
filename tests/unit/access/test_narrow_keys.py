"""A narrow token has its own idempotency keys, and its successor takes them over."""

from __future__ import annotations

from contextlib import closing

import pytest

from tests.integration.node_process import Refused
from tests.unit.access.narrow import Shop

_CALL = "/apps/site/functions/site"
_HEADER = {"Idempotency-Key": "order-17"}


@pytest.fixture
def shop():
    with closing(Shop()) as node:
        yield node


@pytest.mark.slow
@pytest.mark.parametrize(
    ("path", "body", "headers"),
    [
        (_CALL, {"idempotency_key": "order-17"}, {}),
        (_CALL, {}, _HEADER),
        ("/pipelines/embed/trigger", {"inputs": {"text": "a"}}, _HEADER),
    ],
)
def test_only_a_successor_shares_the_keys_of_a_token(shop, path, body, headers):
    def start(token: str) -> str:
        answer = shop.ask("POST", f"/api/v1{path}", body, headers=headers, token=token)
        assert answer.status < 300, answer.body
        return answer.headers["Location"]

    first, second, third, other = (shop.mint("app/site", "pipeline/embed") for _ in range(4))
    made = start(first)
    for old, new in (first, second), (second, third):
        shop.call("DELETE", f"/tokens/{old.split('_')[1]}?replace_with={new.split('_')[1]}")
        assert start(new) == made
    assert start(other) != made


def test_the_key_of_a_decorator_does_not_reveal_the_call_of_another_token(shop):
    base = {"name": "f", "type": "python", "code": "pass", "function": "f"}
    app = {"bases": [base | {"idempotency": {"key": "once"}}], "functions": {"site": {}}}
    shop.call("PUT", "/apps/site", app)
    first, other = shop.mint("app/site"), shop.mint("app/site")
    made = shop.call("POST", _CALL, {}, token=first)["id"]
    assert shop.call("POST", _CALL, {}, token=first)["id"] == made
    with pytest.raises(Refused) as caught:
        shop.call("POST", _CALL, {}, token=other)
    assert caught.value.body["status"] == 409
    assert made not in str(caught.value.body)
