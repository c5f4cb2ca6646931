"""Debian's Glewlwyd on loopback: a real identity provider, at which Ada is signed in."""

from __future__ import annotations

import http.client
import json
import shutil
import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from joserfc.jwk import ECKey

from jobd.dev.free_port import free_port
from tests.support.listening import listening
from tests.support.parts import need

SECRET = "open+sesame/=="
REDIRECT_URI = "http://127.0.0.1:8765/"

_SCHEMA = Path("/usr/share/dbconfig-common/data/glewlwyd/install/sqlite3")
_SCOPES = ["openid", "email", "profile", "roles"]
_CONFIG = """
port = {port}
bind_address = "127.0.0.1"
external_url = "http://127.0.0.1:{port}"
login_url = "login.html"
api_prefix = "api"
log_mode = "console"
log_level = "WARNING"
cookie_secure = 0
user_module_path = "/usr/lib/glewlwyd/user"
client_module_path = "/usr/lib/glewlwyd/client"
user_auth_scheme_module_path = "/usr/lib/glewlwyd/scheme"
plugin_module_path = "/usr/lib/glewlwyd/plugin"
database = {{ type = "sqlite3"; path = "{folder}/db"; }}
"""


class Glewlwyd:
    """Has the clients `basic` and `post`, which are named after their authentication methods."""

    def __init__(self, port: int) -> None:
        self._host, self._cookie = f"127.0.0.1:{port}", ""
        self.issuer = f"http://{self._host}/api/oidc"
        self._call("POST", "/auth/", {"username": "admin", "password": "password"})
        for scope in _SCOPES[1:]:
            self._call("POST", "/scope/", {"name": scope, "password_required": True})
        self._add_plugin()
        login = {"username": "ada", "password": "lovelace"}
        about = {"name": "Ada", "email": "ada@example.com", "user-code": "dev", "scope": _SCOPES}
        self._call("POST", "/user/", login | about)
        for method in ("basic", "post"):
            self._add_client(method)
        self._cookie = ""
        self._call("POST", "/auth/", login)
        for client in ("basic", "post"):
            self._call("PUT", f"/auth/grant/{client}", {"scope": " ".join(_SCOPES)})

    def authorize(self, url: str) -> str:
        """Follow a sign-in link, and return the address to which the provider redirects."""
        return self._call("GET", f"{url.partition('/api')[2]}&g_continue")["Location"]

    def _add_plugin(self) -> None:
        key = ECKey.generate_key()
        parameters = {
            "iss": self.issuer,
            "jwt-type": "ecdsa",
            "jwt-key-size": "256",
            "key": key.as_pem(private=True).decode(),
            "cert": key.as_pem(private=False).decode(),
            "auth-type-code-enabled": True,
            "access-token-duration": 3600,  # without it, userinfo rejects every token
            "pkce-allowed": True,
            "allowed-scope": _SCOPES,
            "name-claim": "mandatory",
            "email-claim": "mandatory",
            "claims": [{"name": "roles", "user-property": "user-code", "scope": ["roles"]}],
        }
        plugin = {"module": "oidc", "name": "oidc", "parameters": parameters}
        self._call("POST", "/mod/plugin/", plugin)

    def _add_client(self, method: str) -> None:
        client = {
            "client_id": method,
            "confidential": True,
            "client_secret": SECRET,
            "redirect_uri": [REDIRECT_URI],
            "authorization_type": ["code"],
            "token_endpoint_auth_method": [f"client_secret_{method}"],
            "scope": [],
        }
        self._call("POST", "/client/", client)

    def _call(self, method: str, path: str, body: Any = None) -> http.client.HTTPMessage:
        headers = {"Content-Type": "application/json", "Cookie": self._cookie}
        with closing(http.client.HTTPConnection(self._host, timeout=60)) as link:
            link.request(method, f"/api{path}", body and json.dumps(body), headers)
            with link.getresponse() as response:
                assert response.status < 400, (path, response.status, response.read())
        self._cookie = self._cookie or response.headers["Set-Cookie"].partition(";")[0]
        return response.headers


@contextmanager
def glewlwyd(folder: Path) -> Iterator[Glewlwyd]:
    """Run the provider with a new database in a folder."""
    need("glewlwyd", shutil.which("glewlwyd") is not None, "install the package glewlwyd")
    with closing(sqlite3.connect(folder / "db")) as database:
        database.executescript(f"PRAGMA synchronous = OFF; {_SCHEMA.read_text()}")
    port = free_port()
    (folder / "conf").write_text(_CONFIG.format(port=port, folder=folder))
    with listening(["glewlwyd", f"--config-file={folder}/conf"], port, folder):
        yield Glewlwyd(port)
