"""The file `release.json`, which describes an archive or a complete environment.

Later releases may add keys. They raise `format` only if an earlier release can't use them.
"""

from __future__ import annotations

import json
import re
import zipfile
from pathlib import Path
from typing import IO, Any, Final, NamedTuple

from .failure import InstallError

FORMAT: Final = 1
MANIFEST: Final = "release.json"
ARCHIVE_COPY: Final = "release.zip"
_MANIFEST_BYTES: Final = 64 * 1024
_WORD: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9.+_-]{0,63}")  # safe in the name of a folder
_REMEDY: Final = "Use a file jobd-VERSION.zip that `scripts/release` has built."


class Manifest(NamedTuple):
    """A release. An archive lists the extras that it offers, and an environment those that it has.

    `schema` is the newest schema that the release reads. Only an environment has a `digest`: the
    SHA-256 of its archive.
    """

    version: str
    schema: int
    extras: tuple[str, ...]
    digest: str = ""

    def encode(self) -> bytes:
        """Return the contents of the file."""
        fields = {key: value for key, value in self._asdict().items() if value != ""}
        return json.dumps({"format": FORMAT, **fields}, indent=2).encode() + b"\n"


def archive_manifest(archive: Path | IO[bytes]) -> Manifest:
    """Return the manifest of an archive, without running any of its code. Raises InstallError."""
    try:
        with zipfile.ZipFile(archive) as members:
            member = members.getinfo(MANIFEST)
            # zipfile doesn't bound its memory for the other methods.
            if member.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
                raise ValueError(f"{MANIFEST} has an unsupported compression")
            with members.open(member) as file:
                return _decode(file)
    except InstallError:
        raise
    except Exception as error:  # zipfile and zlib raise many kinds of errors for damaged files
        why = f"it has no {MANIFEST}" if isinstance(error, KeyError) else error
        raise InstallError(f"the file is not a release of JobD: {why}", _REMEDY) from None


def environment_manifest(folder: Path) -> Manifest | None:
    """Return the manifest of an environment, or None if the folder has no complete environment."""
    try:
        with (folder / MANIFEST).open("rb") as file:
            return _decode(file)
    except (OSError, ValueError, InstallError):
        return None


def _decode(file: IO[bytes]) -> Manifest:
    content = file.read(_MANIFEST_BYTES + 1)
    if len(content) > _MANIFEST_BYTES:
        raise ValueError(f"{MANIFEST} is larger than {_MANIFEST_BYTES} bytes")
    fields: Any = json.loads(content)
    if not isinstance(fields, dict) or type(fields.get("format")) is not int:
        raise ValueError(f"{MANIFEST} names no format")
    if fields["format"] != FORMAT:
        raise InstallError(
            f"the release has format {fields['format']}, and this JobD reads only format {FORMAT}",
            "Install it on the machine itself, by running the file with Python.",
        )
    version, schema, extras = (fields.get(key) for key in ("version", "schema", "extras"))
    digest = fields.get("digest", "")
    if type(schema) is not int or not 0 < schema < 2**31 or not isinstance(extras, list):
        raise ValueError(f"{MANIFEST} has an invalid schema or list of extras")
    names = [version, *extras, digest or "none"]
    if not all(isinstance(name, str) and _WORD.fullmatch(name) for name in names):
        raise ValueError(f"{MANIFEST} has an invalid version, extra or digest")
    return Manifest(str(version), schema, tuple(extras), digest or "")
