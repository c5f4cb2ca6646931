"""The section `execution.s3` of a node's configuration."""

from __future__ import annotations

import re
from typing import Final

import msgspec

from actors.errors import ConfigError
from actors.model.ids import NAME_RE

_ENDPOINT: Final = re.compile(r"https?://([a-z0-9.-]+|\[[0-9a-f:]+\])(:[0-9]{1,5})?/?")
_REGION: Final = re.compile(r"[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?")


class S3Section(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """execution.s3: the server for `s3://` URLs, and the secrets that hold its credentials."""

    endpoint: str = ""
    region: str = "us-east-1"
    access_key_secret: str = "s3-access-key"  # noqa: S105 - the name of a secret
    secret_key_secret: str = "s3-secret-key"  # noqa: S105

    def check(self) -> None:
        """Raise ConfigError for a value that can't be used."""
        name = "the name of a secret, and store its value with `jobctl secret put NAME`"
        for key, form, wanted in (
            ("endpoint", _ENDPOINT, "a URL without a path, such as https://s3.example.org"),
            ("region", _REGION, "a region such as eu-central-1"),
            ("access_key_secret", NAME_RE, name),
            ("secret_key_secret", NAME_RE, name),
        ):
            if not form.fullmatch(getattr(self, key)) and (self.endpoint or key != "endpoint"):
                raise ConfigError(f"execution.s3.{key} is not valid", remedy=f"give {wanted}")
