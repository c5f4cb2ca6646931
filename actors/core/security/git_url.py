"""Parse the URL of a Git repository, so that the URL policy can check its host."""

from __future__ import annotations

import re
from typing import Final

from actors.core.security.url_policy import Url, parse_url
from actors.errors import InvalidInput

_LOGIN: Final = r"(?:\w[\w.-]*@)?(?P<host>\w[\w.-]*|\[[0-9A-Fa-f:.]+\])"
_PATH: Final = r"[\w.~/][\w.~/+%-]*"
_SSH: Final = re.compile(rf"ssh://{_LOGIN}(?P<port>:\d+)?/{_PATH}", re.ASCII)
_SCP: Final = re.compile(rf"{_LOGIN}:(?P<port>)(?!//){_PATH}", re.ASCII)


def parse_git_url(text: str) -> Url:
    """Return a URL whose scheme is http, https or ssh. Raises InvalidInput."""
    if ".." in re.split("[/:]", text.lower().replace("%2e", ".").replace("%2f", "/")):
        raise InvalidInput("a Git URL must not contain `..`")
    if re.match("https?://[^/]*@", text):
        raise InvalidInput(
            "a Git URL must not contain a login; give the node's Git a credential helper or use SSH"
        )
    if text.startswith(("http://", "https://")):
        return parse_url(text)
    if found := _SSH.fullmatch(text) or _SCP.fullmatch(text):
        url = parse_url(f"http://{found['host']}{found['port'] or ':22'}")
        return url._replace(text=text, scheme="ssh")
    raise InvalidInput("expected a Git URL such as https://HOST/app.git or git@HOST:app.git")
