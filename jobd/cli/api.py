"""`jobctl api`: send a raw request to any API route."""

from __future__ import annotations

from urllib.parse import parse_qsl, urlencode, urlsplit

import click

from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.given_input import read_argument
from jobd.cli.base.output import write_bytes
from jobd.cli.base.session import Session, pass_session


@click.command()
@click.argument("method")
@click.argument("path", metavar="PATH[?QUERY]")
@click.option(
    "-d",
    "--data",
    metavar="BODY|@FILE|@-",
    help="The request body. Use @FILE to read it from a file, or @- for stdin.",
)
@click.option(
    "-H",
    "--header",
    "headers",
    multiple=True,
    metavar="NAME: VALUE",
    help="Add a request header. Repeatable.",
)
@pass_session
def api(
    session: Session, method: str, path: str, data: str | None, headers: tuple[str, ...]
) -> None:
    """Send a request to the HTTP API and print the response body.

    For example: jobctl api GET '/jobs?state=failed'
    """
    sent = {"Content-Type": "application/json"} if data is not None else {}
    for text in headers:
        name, colon, value = text.partition(":")
        if not colon:
            raise Failure(f"-H takes NAME: VALUE, not {text!r}", exit_code=USAGE)
        sent[name.strip().title()] = value.strip()
    parts = urlsplit(path)
    query = urlencode(parse_qsl(parts.query, keep_blank_values=True))
    target = f"{parts.path}?{query}" if query else parts.path
    body = b"" if data is None else read_argument(data)
    write_bytes(session.client.request(method.upper(), target, body, sent).body)
