"""`jobctl ui`: open the admin UI in a browser, or build it."""

from __future__ import annotations

import os
import sys
import webbrowser
from urllib.parse import urlsplit

import click

from actors import limits
from actors.errors import JobdError, Unavailable
from jobd.cli.base.client import Client
from jobd.cli.base.failure import CREDENTIAL, NOT_FOUND, Failure, of_error
from jobd.cli.base.output import note
from jobd.cli.base.remarks import say_outcome
from jobd.client.endpoints import Ops
from jobd.discovery import is_loopback
from jobd.ui.export import export


@click.group(invoke_without_command=True)
@click.option(
    "--print", "only_print", is_flag=True, help="Print the login link instead of opening a browser."
)
@click.option(
    "--public",
    is_flag=True,
    help="Print a link and a QR code for the node's public address, to log in on a phone or "
    "another machine. With --print, leave out the QR code.",
)
@click.pass_context
def ui(ctx: click.Context, only_print: bool, public: bool) -> None:
    """Open the admin UI in your browser.

    This creates a single-use login link. The browser session has the same scopes as your token.

    After `jobctl login`, your browser reaches the cluster through this command. Leave it running
    while you use the UI. When you end it, the browser session ends too. A link from --public
    doesn't depend on this command.
    """
    if ctx.invoked_subcommand is not None:
        return
    client = ctx.obj.client
    if public:
        _print_public_link(client, only_print)
    elif client.ca and client.url.startswith("https://"):
        _open_through_this_machine(client, only_print)
    else:
        _open(_login_link(client), only_print)


def _open(link: str, only_print: bool) -> None:
    click.echo(link)
    if not only_print and not (has_browser() and webbrowser.open(link)):
        note(f"Open this link in a browser within {limits.LOGIN_LINK_S // 60} minutes.")


def _print_public_link(client: Client, only_print: bool) -> None:
    from jobd.cli.base.qr_code import qr_code

    link = client.call(Ops.create_login_link())
    if not link["code"]:
        raise Failure(
            "the public address needs a token, but this node doesn't ask jobctl for any",
            remedy="Log in with `jobctl invite` and `jobctl login`, and run this command again.",
            exit_code=CREDENTIAL,
        )
    urls = _public_urls(client.url, link.get("public_urls", []))
    if not urls:
        _end_session(client, link["code"].partition("_")[0])
        raise Failure(
            "no node of this cluster advertises a public address",
            remedy="Set http.public and http.advertise in a node's configuration. If you use a "
            "reverse proxy, pass its https:// address with --url.",
            exit_code=NOT_FOUND,
        )
    address = urls[0] + link["path"]
    if not only_print:
        click.echo(qr_code(address), err=True)
    click.echo(address)
    note(f"This link logs in once, within {limits.LOGIN_LINK_S // 60} minutes.")
    if _is_local(urls[0]):
        note("Only this machine can reach that address. Set http.advertise to change it.")
    if urls[1:]:
        note(f"The link also works with {', '.join(urls[1:])}.")


def _public_urls(own: str, advertised: list[str]) -> list[str]:
    """Return the addresses with TLS, best first. The address that jobctl uses is known to work."""
    urls = dict.fromkeys([own, *advertised] if own.startswith("https://") else advertised)
    return sorted(urls, key=_is_local)


def _is_local(url: str) -> bool:
    return is_loopback(urlsplit(url).hostname or "")


def _open_through_this_machine(client: Client, only_print: bool) -> None:
    from jobd.cli.base.forwarder import forward

    link = client.call(Ops.create_login_link())

    def on_listening(port: int) -> None:
        note(f"Forwarding 127.0.0.1:{port} to {client.url}. Press Ctrl-C to end the session.")
        _open(f"http://127.0.0.1:{port}{link['path']}", only_print)

    try:
        forward(client.url, client.ca, on_listening)
    finally:  # the next program on that port could read the session from the browser's storage
        if link["code"]:
            _end_session(client, link["code"].partition("_")[0])


def _end_session(client: Client, session_id: str) -> None:
    try:
        client.call(Ops.revoke_session(session_id))
    except JobdError as failure:
        if of_error(failure) not in (NOT_FOUND, CREDENTIAL):  # else it has ended already
            note("The browser session is still valid. Revoke your token to end it.")
            raise


@ui.command()
def build() -> None:
    """Build the admin UI for this installation.

    Installing JobD normally builds the UI, so you need this only if the npm registry was
    unreachable at the time. Running nodes serve the new build immediately.
    """
    try:
        export()
    except Unavailable as error:
        raise Failure(error.message, remedy=error.remedy) from None
    say_outcome("The admin UI is built; `jobctl ui` opens it.")


def invitation(client: Client) -> str:
    """Return what a demo prints about the UI, with a new login link."""
    try:
        link = _login_link(client)
    except JobdError:
        return f"`jobctl ui` opens the admin UI at {client.url}."
    return f"The admin UI (this link logs in once; `jobctl ui` opens another):\n{link}"


def _login_link(client: Client) -> str:
    path: str = client.call(Ops.create_login_link())["path"]
    return client.url.rstrip("/") + path


def has_browser() -> bool:
    """Without a display `webbrowser` would start a text browser, which can't show the UI."""
    hints = ("BROWSER", "DISPLAY", "WAYLAND_DISPLAY")
    return sys.platform != "linux" or any(map(os.environ.get, hints))
