"""The Python that uv downloads for a service."""

import json
import os
import ssl
import zipfile
from pathlib import Path

import pytest

from actors.folders.uv_program import find_uv
from actors.runners.python import READY, install
from jobd.release.installer import uv
from jobd.release.installer.index import Sources
from tests.environments.install.mirror import python_list
from tests.integration.hooks.receiver import receiving


@pytest.mark.slow
def test_the_optional_download_is_tried_once(tmp_path, monkeypatch, capsys):
    with zipfile.ZipFile(tmp_path / "uv.whl", "w") as wheel:
        wheel.writestr("uv/scripts/uv", f'#!/bin/sh\nexec "{find_uv()}" "$@"')
    requests, listed = [], tmp_path / "pythons.json"
    variables = {"UV_PYTHON_DOWNLOADS": "manual", "UV_PYTHON_DOWNLOADS_JSON_URL": str(listed)}
    monkeypatch.setattr(os, "environ", variables | {"HOME": str(tmp_path)})
    with receiving() as mirror:
        mirror.answer = lambda request: requests.append(request) or (503, {})
        listed.write_text(json.dumps(python_list(Path(__file__), f"{mirror.url}/python.tar.gz")))
        program = uv.Uv(tmp_path / "uv.whl", Sources(()))
        program.create(tmp_path / "env", tmp_path / "pythons", is_shared=False, is_service=True)
    assert len(requests) == 1
    assert "a private Python isn't available" in capsys.readouterr().out


def test_dependencies_are_installed_with_the_system_s_authorities(tmp_path, monkeypatch):
    paths = ssl.get_default_verify_paths()._replace(cafile=None, capath=str(tmp_path))
    monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: paths)  # as it does on Debian
    monkeypatch.setattr(os, "environ", {})
    (tmp_path / "env/bin").mkdir(parents=True)
    for name in ("ca-certificates.crt", f"env/{READY}", "env/bin/python"):
        (tmp_path / name).touch()
    install.main(tmp_path / "env", "", [])
    assert os.environ["SSL_CERT_FILE"] == str(tmp_path / "ca-certificates.crt")
