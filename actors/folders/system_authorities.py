"""Find the certificate authorities that this machine trusts, for programs that bring their own."""

from __future__ import annotations

import ssl
from pathlib import Path


def system_authorities() -> str | None:
    """Return their PEM file. On Debian, a Python from uv knows only that file's folder."""
    file, folder = ssl.get_default_verify_paths()[:2]
    if not file and folder and (bundle := Path(folder, "ca-certificates.crt")).is_file():
        return str(bundle)
    return file
