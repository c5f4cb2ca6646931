"""Store identity providers for the API, and exchange their ID tokens for API tokens."""

from __future__ import annotations

import asyncio
import logging
import secrets
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from importlib.util import find_spec
from typing import Any, Final, NamedTuple
from weakref import WeakValueDictionary

from msgspec.structs import replace

from actors import limits
from actors.core.records.names import check_known
from actors.core.security import sign_ins
from actors.core.security.sealing import Vault
from actors.core.sso import rules
from actors.core.sso.claims import check_claims, claims_for_log, with_userinfo
from actors.core.sso.code_flow import CodeFlow
from actors.core.sso.port import ProviderPort, ProviderPorts
from actors.core.sso.rule_checks import rule_warnings
from actors.core.store.txn import Txn, at, with_checks
from actors.core.store.view import View
from actors.errors import Busy, Forbidden, InvalidInput, NotFound, Unauthenticated, Unavailable
from actors.model import keys
from actors.model.codec import encode
from actors.model.extras import SSO
from actors.model.provider import Provider
from actors.model.token import Token, format_token, hash_secret
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.writer import deletion

_log: Final = logging.getLogger(__name__)


class Chosen(NamedTuple):
    """The provider of a sign-in, as it was when the request arrived."""

    name: str
    provider: Provider
    port: ProviderPort


class Admitted(NamedTuple):
    """The token of a sign-in."""

    id: str
    text: str
    token: Token


def missing_extra() -> Unavailable | None:
    """Return the error for a node that can't check ID tokens."""
    if find_spec(SSO.package) is not None:
        return None
    return Unavailable("single sign-on needs the extra sso on this node", remedy=SSO.remedy)


class SingleSignOn:
    """Manages providers, and signs people and CI systems in."""

    def __init__(self, repeats: Repeats, vault: Vault, ports: ProviderPorts) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._now_ms = repeats.clock.now_ms
        self._new_id = repeats.new_id
        self._vault = vault
        self._ports = ports
        self._turns = WeakValueDictionary[tuple[str, str], asyncio.Semaphore]()

    # -- providers

    async def put(self, name: str, provider: Provider) -> list[str]:
        """Store a provider, and end the sign-ins that lose their rule. Raises InvalidSpec, Busy.

        Returns the names of the sign-ins for which it can't tell.
        """
        state, key = self._state, keys.provider(name)
        old = state.get(key)
        before = old.record if old else replace(provider, rules=())

        def decide() -> Txn:
            if state.get(key) is None and state.count("provider") >= limits.SSO_PROVIDERS:
                raise Busy(
                    f"the limit of {limits.SSO_PROVIDERS} identity providers has been reached",
                    remedy="Delete a provider with `jobctl sso delete`.",
                )
            named = [(provider.secret, ("$.client_secret", 0, 0))] if provider.secret else []
            checks = check_known(state, "secret", named)
            return Txn(checks, ((key, encode(provider)),), now_ms=self._now_ms())

        await self._writer.write(decide, frees=True)
        await self._sweep(sign_ins.end_unruled)
        return sign_ins.in_doubt(state, name, before, provider, self._now_ms())

    async def delete(self, name: str) -> None:
        """Delete a provider, and end its sign-ins. Raises NotFound."""
        key, shown = keys.provider(name), f"identity provider {name}"
        await self._sweep(sign_ins.end_unruled)  # an earlier try may have been interrupted
        await self._writer.write(
            lambda: deletion(self._state, key, shown, None, self._now_ms()), frees=True
        )
        await self._sweep(sign_ins.end_unruled)

    def names(self, *, for_people: bool) -> list[str]:
        """Return the names of the providers for people, or of those for CI systems."""
        entries = self._state.scan(keys.PROVIDERS)
        return [keys.last(key) for key, entry in entries if entry.record.for_people == for_people]

    def choose(self, name: str, *, for_people: bool) -> Chosen:
        """Return the named or the only provider. Raises NotFound, InvalidInput, Unavailable."""
        names = [each for each in self.names(for_people=for_people) if name in ("", each)]
        if len(names) > 1:
            raise InvalidInput(
                f"there are several identity providers: {', '.join(names)}",
                remedy="Choose one with --provider, or with `provider` in the request.",
            )
        entry = self._state.get(keys.provider(names[0])) if names else None
        if entry is None:
            shown = f"identity provider {name}".strip()
            raise NotFound(
                f"there is no {shown} for {'people' if for_people else 'CI systems'}",
                remedy="An administrator can add one with `jobctl sso put`.",
            )
        if error := missing_extra():
            raise error
        return Chosen(names[0], entry.record, self._ports(entry.record.issuer, entry.record.ca))

    # -- sign-ins

    @asynccontextmanager
    async def turn(self, chosen: Chosen, remote: str) -> AsyncIterator[None]:
        """Queue the requests of one address, so that they can't crowd out others. Raises Busy."""
        unused = asyncio.Semaphore(limits.SSO_PER_ADDRESS)
        turns = self._turns.setdefault((chosen.name, remote), unused)
        try:
            async with asyncio.timeout(limits.SSO_REQUEST_S):
                await turns.acquire()
        except TimeoutError:
            raise Busy(
                "too many sign-ins from this address are waiting (SSO_PER_ADDRESS)",
                remedy="Try again in a moment. Behind a proxy, set http.trusted_proxies.",
            ) from None
        try:
            yield
        finally:
            turns.release()

    async def start(self, chosen: Chosen, redirect_uri: str) -> tuple[CodeFlow, str]:
        """Return a new flow, and the URL to open in a browser. Nothing is stored."""
        flow = CodeFlow(f"{self._now_ms()}.{secrets.token_hex(32)}", redirect_uri)
        return flow, flow.url(chosen.provider, await chosen.port.discover())

    async def with_code(
        self, chosen: Chosen, flow: CodeFlow, code: str, *, issuer: str, key: bytes
    ) -> Admitted:
        """Finish a person's sign-in. `issuer` is the `iss` of the redirect, if any (RFC 9207)."""
        provider, token_id, secret = chosen.provider, flow.token_id(self._now_ms()), ""
        discovery = await chosen.port.discover()
        needs_issuer = discovery.authorization_response_iss_parameter_supported
        if (issuer or needs_issuer) and issuer != discovery.issuer:
            raise Unauthenticated(
                f"the redirect doesn't name {discovery.issuer} as its issuer",
                remedy="Sign in again. If you paste the address, copy all of it.",
            )
        if provider.secret:
            await asyncio.to_thread(self._vault.prepare)
            secret = self._vault.open(provider.secret).strip()
        tokens = await chosen.port.redeem(flow.form(provider, code), secret, provider.client_auth)
        claims = await self._claims(chosen, tokens.id_token, flow.nonce)
        has_userinfo = discovery.userinfo_endpoint and tokens.access_token
        if has_userinfo and rules.needs_userinfo(provider, claims):
            try:
                claims = with_userinfo(claims, await chosen.port.userinfo(tokens.access_token))
            except Unavailable as outage:
                if not rules.is_rule_certain(provider, claims):
                    raise
                _log.warning("sign-in continues without userinfo: %s", outage.message)
        return await self._admit(chosen, claims, token_id, key)

    async def with_id_token(self, chosen: Chosen, id_token: str, *, key: bytes) -> Admitted:
        """Sign a CI system in."""
        claims = await self._claims(chosen, id_token, nonce="")
        return await self._admit(chosen, claims, self._new_id(), key)

    async def _claims(self, chosen: Chosen, id_token: str, nonce: str) -> dict[str, Any]:
        _, provider, port = chosen
        claims = await port.verify(id_token)
        issuer, now_ms = (await port.discover()).issuer, self._now_ms()
        check_claims(self._state, provider, claims, issuer=issuer, nonce=nonce, now_ms=now_ms)
        return claims

    async def _admit(
        self, chosen: Chosen, claims: dict[str, Any], token_id: str, key: bytes
    ) -> Admitted:
        (name, provider, _), state = chosen, self._state
        secret, now_ms = secrets.token_hex(32), self._now_ms()
        try:
            token = rules.admit(name, provider, claims, hash_secret(secret), now_ms)
        except Forbidden as refusal:
            _log.warning(
                "sign-in rejected: %s; claims: %s", refusal.message, claims_for_log(claims)
            )
            raise
        for warning in rule_warnings(provider):
            _log.warning("%s signs in at a provider with an unsafe rule: %s", token.name, warning)

        def decide() -> Txn:
            entry = state.get(keys.provider(name))
            if entry is None or entry.record != provider:
                raise Unauthenticated("the provider has just changed", remedy="Sign in again.")
            txn = sign_ins.add(state, token_id, token, key)
            return with_checks(txn, (at(keys.provider(name), entry.revision),))

        await self._sweep(sign_ins.free_keys)
        await self._writer.write(decide, frees=True)  # an admin must get in to free a full disk
        return Admitted(token_id, format_token(token_id, secret), token)

    async def _sweep(self, step: Callable[[View, int], Txn | None]) -> None:
        while step(self._state, self._now_ms()):
            await self._writer.write(lambda: step(self._state, self._now_ms()), frees=True)
