"""Find the certificate authorities that this machine trusts, for programs that bring their own."""

from __future__ import annotations

import ssl
import sys
from pathlib import Path
from typing import Final

_SYSTEM_FOLDER: Final = "/etc/ssl/certs"


def system_authorities() -> str | None:
    """Return their PEM file.

    On Debian, a Python from uv knows only that file's folder. One from Conda has its own file,
    which lacks the authorities that you have added to your machine.
    """
    file, folder = ssl.get_default_verify_paths()[:2]
    if file and not Path(file).resolve().is_relative_to(Path(sys.base_prefix).resolve()):
        return file
    bundles = (Path(each, "ca-certificates.crt") for each in (folder, _SYSTEM_FOLDER) if each)
    return next((str(bundle) for bundle in bundles if bundle.is_file()), file)
