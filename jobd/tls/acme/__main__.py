"""The process that orders one certificate. `ordering.py` starts it, and describes its output."""

from __future__ import annotations

import sys
from contextlib import suppress
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import msgspec
from acme import challenges, client, crypto_util, errors, messages
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from josepy.jwa import ES256
from josepy.jwk import JWK, JWKEC

from actors import limits
from actors.folders.system_authorities import system_authorities
from jobd.system.atomic_file import write_atomically
from jobd.tls.acme.failures import explain_failure
from jobd.tls.acme.folder import AcmeFolder
from jobd.tls.acme.renewal import AcmeOrder


class _Session:
    """A conversation with the authority. `response` is the latest, which errors don't include."""

    def __init__(self, folder: AcmeFolder) -> None:
        self._folder = folder
        self.response: Any = None

    def obtain(self, order: AcmeOrder) -> None:
        account_key, key = _account_key(self._folder.account_key), _new_key()
        authority = self._log_in(order.directory, account_key)
        placed = authority.new_order(crypto_util.make_csr(key, list(order.names)))
        for authorization in placed.authorizations:
            if authorization.body.status == messages.STATUS_PENDING:  # a recent proof still counts
                challenge = _http_challenge(authorization)
                response, content = challenge.response_and_validation(account_key)
                _tell_node((challenge.chall.path, content))
                input()
                authority.answer_challenge(challenge, response)
        deadline = datetime.now() + timedelta(seconds=limits.ACME_ORDER_S)  # noqa: DTZ005 - as acme
        chain = authority.poll_and_finalize(placed, deadline).fullchain_pem
        write_atomically(self._folder.certificate.chain, key + chain.encode(), sync=True)

    def _log_in(self, directory: str, key: JWK) -> client.ClientV2:
        """Find or create the account. Its URL is not stored, because an authority may forget it."""
        trusted: Any = system_authorities() or True
        network = client.ClientNetwork(key, alg=ES256, verify_ssl=trusted, user_agent="JobD")
        network.session.hooks["response"].append(self._note)
        authority = client.ClientV2(client.ClientV2.get_directory(directory, network), network)
        try:
            authority.new_account(messages.NewRegistration.from_data(terms_of_service_agreed=True))
        except errors.ConflictError as known:
            body = messages.Registration()
            network.account = messages.RegistrationResource(uri=known.location, body=body)
        return authority

    def _note(self, response: Any, **_: object) -> None:
        self.response = response


def _http_challenge(authorization: messages.AuthorizationResource) -> Any:
    for offered in authorization.body.challenges:
        if isinstance(offered.chall, challenges.HTTP01):
            return offered
    raise messages.Error.with_code("unauthorized", detail="it offers no http-01 challenge")


def _account_key(path: Path) -> JWK:
    with suppress(OSError, ValueError):
        return JWKEC(key=serialization.load_pem_private_key(path.read_bytes(), None))
    write_atomically(path, key := _new_key(), sync=True)
    return JWK.load(key)


def _new_key() -> bytes:
    return ec.generate_private_key(ec.SECP256R1()).private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )


def _tell_node(value: object) -> None:
    sys.stdout.buffer.write(msgspec.json.encode(value) + b"\n")
    sys.stdout.buffer.flush()


def main(data: str, directory: str, *names: str) -> None:
    """Place the order, and print its result."""
    session = _Session(AcmeFolder(Path(data)))
    try:
        session.obtain(AcmeOrder(directory, names))
    except Exception as error:  # the library also passes on the errors of requests and josepy
        _tell_node(explain_failure(error, session.response))
    else:
        _tell_node(None)


if __name__ == "__main__":
    main(*sys.argv[1:])
