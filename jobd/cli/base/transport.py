"""Open a connection to a node, in clear or with TLS, and explain why that failed."""

from __future__ import annotations

import http.client
import ssl
import sys
import time
from typing import Final
from urllib.parse import SplitResult

from actors.errors import ConfigError
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.interruptible import InterruptibleResponse
from jobd.discovery import is_loopback

START_A_NODE: Final = "Start a node with `jobd start`, or set its URL with --url or JOBD_URL."
_NOT_YET_VALID, _EXPIRED = 9, 10  # OpenSSL's codes for the result of a verification


def connection_to(node: SplitResult, ca: str, timeout_s: float) -> http.client.HTTPConnection:
    """Return an unopened connection. With a `ca`, TLS trusts no other CA. Raises Failure."""
    connection = _connection_to(node, ca, timeout_s)
    if sys.platform == "win32":
        connection.response_class = InterruptibleResponse
    return connection


def _connection_to(node: SplitResult, ca: str, timeout_s: float) -> http.client.HTTPConnection:
    host = node.hostname or ""
    if node.scheme != "https":
        return http.client.HTTPConnection(host, node.port, timeout=timeout_s)
    if not ca:
        return http.client.HTTPSConnection(host, node.port, timeout=timeout_s)
    from jobd.tls.pinned import FixedNameConnection, pinned_context

    try:
        context = pinned_context(ca)
    except ConfigError as error:
        raise Failure(error.message, remedy=error.remedy, exit_code=USAGE) from None
    return FixedNameConnection(host, node.port or http.client.HTTPS_PORT, context, timeout_s)


def is_readable_on_the_way(connection: http.client.HTTPConnection) -> bool:
    """Return whether an open connection leads to another machine without encryption."""
    if isinstance(connection.sock, ssl.SSLSocket):
        return False
    here, there = connection.sock.getsockname()[0], connection.sock.getpeername()[0]
    return there != here and not is_loopback(there)


def why(error: Exception) -> str:
    """Return in a few words why a connection failed."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return _about_certificate(error)
    if isinstance(error, ssl.SSLError):
        is_plain = getattr(error, "reason", "") in ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE")
        return "it doesn't speak TLS" if is_plain else "it ended the TLS connection"
    if isinstance(error, ConnectionRefusedError):
        return "connection refused"
    if isinstance(error, TimeoutError):
        return "no response in time"
    if type(error) is http.client.BadStatusLine:  # a subclass is a connection that was closed
        return "the response is not HTTP"
    return str(error) or type(error).__name__


def _about_certificate(error: ssl.SSLCertVerificationError) -> str:
    if error.verify_code not in (_NOT_YET_VALID, _EXPIRED):
        return f"its certificate is not trusted: {error.verify_message}"
    state = "has expired" if error.verify_code == _EXPIRED else "is not valid yet"
    now = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime())
    return f"its certificate {state} according to this machine's clock, which shows {now}"


def remedy(error: Exception, node: SplitResult, ca: str) -> str:
    """Return what to do about a connection that could not be opened."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return _remedy_for_certificate(error.verify_code, is_pinned=bool(ca))
    if node.scheme != "https":
        return START_A_NODE
    check = (
        f"Check that the node is running with http.public, and that its firewall or router lets "
        f"port {node.port or http.client.HTTPS_PORT} through."
    )
    return f"{check} If its address has changed, use `jobctl context move`." if ca else check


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
            "with a new invite."
        )
    return "Log in with `jobctl login INVITE`, or set JOBD_CA to the file of the cluster's CA."
