"""Expired tokens stay listed for a while, but don't accumulate."""

import pytest

from actors import limits
from actors.model import keys
from tests.unit.cluster.doors import run


@pytest.mark.limits("EXPIRED_TOKEN_KEEP_S")
def test_creating_a_token_deletes_those_that_expired_long_ago():
    async def scenario(node, _):
        limit_ms = node.host.clock.now_ms() - limits.EXPIRED_TOKEN_KEEP_S * 1000
        tokens = [node.mint(expires_ms=ms) for ms in (0, limit_ms + 3_600_000, limit_ms)]
        await node.ask("create_token", {"name": "new", "scopes": ["read"]})
        stored = [node.state.get(keys.token(text.split("_")[1])) is not None for text in tokens]
        assert stored == [True, True, False]

    run(scenario)
