"""uv and npm trust what the machine trusts, whichever build of Python runs JobD."""

import ssl
import sys

from actors.folders import system_authorities as module
from tests.support.tables import table

BUNDLE = "etc/ca-certificates.crt"


@table(
    {
        "uv's Python knows only the folder": (None, "etc", True, BUNDLE),
        "Conda's Python has its own file": ("python/cert.pem", "python/certs", True, BUNDLE),
        "the machine has no bundle": ("python/cert.pem", None, False, "python/cert.pem"),
        "you have chosen a file": ("company.pem", "etc", True, "company.pem"),
    }
)
def test_the_file(file, folder, has_bundle, expected, tmp_path, monkeypatch):
    (tmp_path / "etc").mkdir()
    if has_bundle:
        (tmp_path / BUNDLE).touch()
    paths = [each and str(tmp_path / each) for each in (file, folder)]
    monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: paths)
    monkeypatch.setattr(sys, "base_prefix", str(tmp_path / "python"))
    monkeypatch.setattr(module, "_SYSTEM_FOLDER", str(tmp_path / "etc"))
    assert module.system_authorities() == str(tmp_path / expected)
