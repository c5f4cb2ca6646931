"""Explain why a node can't be reached, on either transport."""

from __future__ import annotations

import errno
import sys
import time
from typing import Final

from actors.errors import ActorUnavailable
from jobd.discovery import LocalToken, is_loopback
from jobd.discovery.places import host_and_port, host_of

_START_A_NODE: Final = "Start a node with `jobd start`, or name one with JOBD_URL or JOBD_ADDRESS."
_CHECK_NETWORK: Final = "Check your network connection, and that the node is still running."
_ALLOW_LOCAL_NETWORK: Final = (
    "If the node is in your local network, allow your terminal or editor in System Settings > "
    "Privacy & Security > Local Network."
)
_NOT_YET_VALID, _EXPIRED = 9, 10  # OpenSSL's codes for the result of a verification


def unreachable(place: str, cause: str, *, maybe_executed: bool = False) -> ActorUnavailable:
    """Return the error for a node that didn't respond."""
    port = host_and_port(place).removeprefix(host_of(place))[1:]
    through = f"its firewall or router lets {f'port {port}' if port else 'its port'} through"
    if place.startswith("https://"):
        remedy = f"Check that the node is running with http.public, and that {through}."
    elif is_loopback(host_of(place)):
        remedy = _START_A_NODE
    else:
        remedy = f"Check that the node is running, and that {through}."
    message = f"no node reachable at {place} ({cause})"
    return ActorUnavailable(message, maybe_executed=maybe_executed, remedy=remedy)


class Untrusted(ActorUnavailable):
    """A node has responded without TLS, or with a certificate that this client rejects."""


def not_connected(
    place: str, error: Exception, ca: str = "", *, is_invite: bool = False
) -> ActorUnavailable:
    """Return the error for a connection that could not be opened."""
    if code := getattr(error, "verify_code", 0):
        message = f"the connection to {place} isn't secure ({why(error)})"
        remedy = _remedy_for_certificate(code, is_pinned=bool(ca))
        return Untrusted(message, maybe_executed=False, remedy=remedy)
    if _lacks_tls(error) and not (ca or is_invite):  # the user has written this URL
        message = f"the connection to {place} isn't secure ({why(error)})"
        remedy = (
            "A URL without a scheme means HTTPS, but a node speaks plain HTTP except at its "
            "http.public address. Use that address, or write "
            f"{place.replace('https', 'http', 1)} to send your token unencrypted."
        )
        return Untrusted(message, maybe_executed=False, remedy=remedy)
    failure = unreachable(place, why(error))
    has_no_route = isinstance(error, OSError) and error.errno == errno.EHOSTUNREACH
    if has_no_route and sys.platform == "darwin":  # macOS 15 reports a denied permission this way
        failure.remedy += f" {_ALLOW_LOCAL_NETWORK}"
    if ca:
        failure.remedy += " If its address has changed, use `jobctl context move`."
    return failure


def blame_network(error: ActorUnavailable) -> None:
    """Replace the advice about a node's setup, because this client has reached a node before."""
    if error.remedy.startswith((_START_A_NODE, "Check that the node is running")):
        error.remedy = _CHECK_NETWORK


def check_listener(place: str, token: str) -> None:
    """Raise ActorUnavailable unless the token may go through a connection that has just opened."""
    if isinstance(token, LocalToken) and not token.is_for(host_and_port(place)):
        raise unreachable(place, token.why_withheld)


def why(error: Exception) -> str:
    """Return in a few words why a connection failed."""
    import http.client  # a client that uses ZeroMQ needs these only now
    import ssl

    if isinstance(error, ssl.SSLCertVerificationError):
        return _about_certificate(error.verify_code, error.verify_message)
    if isinstance(error, ssl.SSLError):
        return "it doesn't speak TLS" if _lacks_tls(error) else "it ended the TLS connection"
    if isinstance(error, ConnectionRefusedError):
        return "connection refused"
    if isinstance(error, TimeoutError):
        return "no response in time"
    if type(error) is http.client.BadStatusLine:  # a subclass is a connection that was closed
        return "the response is not HTTP"
    return (getattr(error, "strerror", None) or "").lower() or str(error) or type(error).__name__


def _lacks_tls(error: Exception) -> bool:
    return getattr(error, "reason", "") in ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE")


def _about_certificate(code: int, message: str) -> str:
    if code not in (_NOT_YET_VALID, _EXPIRED):
        return f"its certificate is not trusted: {message}"
    state = "has expired" if code == _EXPIRED else "is not valid yet"
    now = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime())
    return f"its certificate {state} according to this machine's clock, which shows {now}"


def _remedy_for_certificate(code: int, *, is_pinned: bool) -> str:
    if code == _NOT_YET_VALID:
        return "Correct this machine's clock. If that time is right, correct the node's clock."
    if code == _EXPIRED:
        renewal = (
            "check the node's clock, and that it can reach a voter, which renews its certificate"
            if is_pinned
            else "renew the certificate on the server"
        )
        return f"Correct this machine's clock. If that time is right, {renewal}."
    if is_pinned:
        return (
            "Another server may have this address. If the cluster's CA was replaced, log in again "
            "with a new invite. For a proxy's own CA, set SSL_CERT_FILE instead of JOBD_CA."
        )
    return (
        "Log in with `jobctl login INVITE`, or set JOBD_CA to the file of the cluster's CA. For a "
        "proxy, use the host name in its certificate, and set SSL_CERT_FILE if its CA is private."
    )
