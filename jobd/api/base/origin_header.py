"""The header that says where work comes from."""

from __future__ import annotations

import re
from typing import Final
from urllib.parse import parse_qsl, urlencode

from actors import limits
from actors.errors import InvalidInput
from actors.model.origin import Origin

ORIGIN_HEADER: Final = "JobD-Origin"
_COMMIT: Final = re.compile("[0-9a-f]{0,64}")


def origin_headers(origin: Origin) -> dict[str, str]:
    """Return the headers that state an origin, without a folder that can't be shown."""
    edits = "true" if origin.has_edits else ""
    values = {"folder": origin.folder, "commit": origin.commit, "edits": edits}
    text = urlencode(values, safe="/")
    if origin.submitted_in and origin.submitted_in.isprintable():
        longer = urlencode(values | {"submitted_in": origin.submitted_in}, safe="/")
        text = longer if len(longer) <= limits.ORIGIN_BYTES else text
    is_valid = len(text) <= limits.ORIGIN_BYTES and origin.folder.isprintable()
    return {ORIGIN_HEADER: text} if is_valid else {}


def read_origin(text: str) -> Origin:
    """Parse the header's value. Raises InvalidInput."""
    values = dict(parse_qsl(text)) if len(text) <= limits.ORIGIN_BYTES else {}
    folder, commit = values.get("folder", ""), values.get("commit", "")
    submitted_in = values.get("submitted_in", "")
    if not (folder and (folder + submitted_in).isprintable() and _COMMIT.fullmatch(commit)):
        raise InvalidInput(
            f"{ORIGIN_HEADER} must look like folder=/src/cats&commit=1a2b3c4&edits=true, and "
            f"have at most {limits.ORIGIN_BYTES} bytes (ORIGIN_BYTES)"
        )
    return Origin(
        folder, commit, has_edits=values.get("edits") == "true", submitted_in=submitted_in
    )
