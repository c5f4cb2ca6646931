"""Two nodes in memory that trust a scripted identity provider: `team` for people, and `ci`."""

from functools import wraps

from actors.backends.fetch.identity_provider import IdentityProvider
from jobd.api.routing.principal import authenticate
from tests.support.identity_providers import RULES, ScriptedProvider
from tests.unit.cluster.doors import run


def with_provider(scenario):
    @wraps(scenario)
    async def prepared(a, b):
        with ScriptedProvider() as idp:
            for node in (a, b):
                node.identity_providers[idp.issuer] = IdentityProvider(idp.issuer, "")
            await put(a, idp)
            await put(a, idp, "team", audience="", client_id="jobd")
            await scenario(a, b, idp)

    return prepared


def play(scenario):
    run(with_provider(scenario))


def principal(node, made):
    return authenticate(node.state, f"Bearer {made.token}", node.host.clock.now_ms())


async def put(node, idp, name="ci", **fields):
    body = {"issuer": idp.issuer, "audience": "ci", "rules": RULES} | fields
    return await node.ask("put_provider", body, name=name)


async def redirect(node, idp, **claims):
    """Start a person's sign-in, and return the request that finishes it."""
    started = (await node.ask("start_sign_in", query=(("redirect_uri", "back"),))).value
    code = idp.authorize(started.url, **claims)
    return {"redirect": {"uri": "back", "code": code, "verifier": started.verifier}}
