"""Find the values that look like credentials, so that they can be masked like secrets.

This is a guess, so it decides only what a log shows. Like `secret_forms.py`, this module imports
only the standard library. Its patterns are compiled on first use, because most jobs need none.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from typing import Final

PRIVATE_KEY: Final = "PRIVATE KEY-----"  # in the first line of such a key in PEM
_SHORTEST: Final = 12  # a shorter value, such as `postgres`, is too common a text
_IDS: Final = ("CLOUD_RUN_EXECUTION", "TRACEPARENT")  # which JobD gives to every job
_CERTAIN_NAME: Final = r"""(?ix)
    (?: .* (?: password | passwd | passphrase | secret | token )
      | .* (?: api | access | secret | private | signing | encryption | license | master ) _?key
      | (?:.*_)? (?: pass | pat ) | .+_pwd
    ) (?: _base | _?\d+ )?
"""
_LIKELY_NAME: Final = r"""(?ix)
    (?! .* (?: cache | idempotency | object | partition | public ) _key )
    (?:.*_)? (?: key | auth | credentials? | salt | dsn | webhook (?:_url)? )
"""
_ORDINARY: Final = r"""(?x)
    (?! [A-Za-z0-9+/]{40}$ ) (?: ~ | \.{0,2} ) / [\w./ -]*  # a path, but not a key of AWS
  | [\w./-]+ \. (?: json | pem | key | txt | ya?ml )
  | \w+:// \S*
  | \d{4}-\d\d-\d\d [\dTZ:.+ -]*
  | <.*>  # a special token of a language model
"""
_RANDOM: Final = r"(?<![A-Za-z0-9])(?=[A-Za-z]*\d)(?=\d*[A-Za-z])[A-Za-z0-9]{16}"
_ISSUED: Final = r"(?:hf_|sk-|[sr]k_live_|gh[oprsu]_|github_pat_|glpat-|xox[abp]-|jobd_|eyJ)[\w.-]+"
_PASSWORD_IN_URL: Final = r"://[^/:@\s]*:([^/@\s]+)@"  # noqa: S105
_PARAMETER: Final = r"(?i)(?:^|[?&;\s])(?:password|pwd|sig|(?:access_)?token|api_?key)=([^\s&;]+)"
_LONG_KEY: Final = r"[\w+/=-]{32,}"


def credentials_in(variables: Mapping[str, str]) -> set[str]:
    """Return the credentials among a job's variables."""
    return {
        credential
        for name, value in variables.items()
        if _may_hold_one(name)
        for credential in _credentials(name, value.strip())
    }


def _may_hold_one(name: str) -> bool:
    """Of the variables that JobD itself sets, only the token is a credential."""
    if name == "JOBD_TOKEN":
        return True
    return not name.startswith("JOBD_") and name not in _IDS


def keys_in_json(text: str) -> set[str]:
    """Return the credentials and the long random strings in a JSON object, such as a key file."""
    found: set[str] = set()

    def look_at(members: list[tuple[str, object]]) -> None:
        for name, value in members:
            if isinstance(value, str):
                found.update(_credentials(name, value.strip()))
                if re.fullmatch(_LONG_KEY, value) and re.search(_RANDOM, value):
                    found.add(value)

    try:
        if text.startswith("{"):
            json.loads(text, object_pairs_hook=look_at)
    except (ValueError, RecursionError):
        return set()
    return found


def _credentials(name: str, value: str) -> Iterator[str]:
    """Yield a value that is or contains a credential, and the long passwords in it."""
    if len(value) < _SHORTEST:
        return
    passwords = re.findall(_PASSWORD_IN_URL, value) + re.findall(_PARAMETER, value)
    yield from (each for each in passwords if len(each) >= _SHORTEST)
    if passwords or PRIVATE_KEY in value or _is_credential(name, value):
        yield value


def _is_credential(name: str, value: str) -> bool:
    is_likely = re.fullmatch(_LIKELY_NAME, name) or re.fullmatch(_ISSUED, value)
    if is_likely and re.search(_RANDOM, value) and not value.startswith(("/", "~")):
        return True
    return bool(re.fullmatch(_CERTAIN_NAME, name) and not re.fullmatch(_ORDINARY, value))
