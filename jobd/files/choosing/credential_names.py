"""The one list of the names that suggest credentials.

- A *certain* name stays behind, even if Git tracks it.
- A *login file* stays behind unless Git tracks it.
- An untracked file with a *likely* name may be ordinary data, so JobD asks about it.
"""

from __future__ import annotations

import re
from typing import Final

CERTAIN: Final = re.compile(
    r"\.env(\.(?!(example|sample|template)$).+)?|\.envrc|\.netrc|\.npmrc|\.pypirc|\.git-credentials"
    r"|\.ssh|\.aws|\.gnupg|\.kube|id_(rsa|dsa|ecdsa|ed25519)|.+\.(pem|key|p12|pfx|curve|token)",
    re.IGNORECASE,
)
_LOGIN_FILE: Final = re.compile(
    r"(?!\.?(example|sample|template)\.env$).+\.env|(credentials|token|kaggle)\.json"
    r"|secrets\.toml|rclone\.conf|\.pgpass|\.s3cfg",
    re.IGNORECASE,
)
_LIKELY: Final = re.compile(
    r"(.*[._-])?((creds|credentials?|secrets?|passwords?|token|api[_-]?keys?)"
    r"(\.(json|ya?ml|toml|ini|cfg|conf|txt))?|(client_secret.*|service[_-]?account)\.json)",
    re.IGNORECASE,
)
_PACKAGES: Final = frozenset({"node_modules", "site-packages"})
# The files in these folders are named after their subject, as `reset_password.txt` is.
_TEXTS: Final = frozenset({"templates", "locale", "locales", "i18n", "messages", "workflows"})


def is_login_file(path: str) -> bool:
    """Return whether a file has a name under which programs keep their credentials."""
    folder, _, name = path.rpartition("/")
    return bool(_LOGIN_FILE.fullmatch(name)) and _PACKAGES.isdisjoint(folder.split("/"))


def is_likely(path: str) -> bool:
    """Return whether the name of a file or a folder suggests credentials. This is a guess."""
    folder, _, name = path.rpartition("/")
    return bool(_LIKELY.fullmatch(name)) and (_PACKAGES | _TEXTS).isdisjoint(folder.split("/"))


def is_suggestive(path: str) -> bool:
    """Return whether a folder's name tells you that it may hold credentials."""
    return is_likely(path) or bool(CERTAIN.fullmatch(path.rpartition("/")[2]))
