"""Like pip, the installer takes the file with the locked hash, whichever source has it."""

from __future__ import annotations

import venv
import zipfile

import pytest

from actors.folders.uv_program import find_uv
from jobd.release.installer import uv_wheel
from jobd.release.installer.failure import InstallError
from jobd.release.installer.index import Sources
from jobd.release.installer.uv import Uv
from tests.integration.python.conftest import write_wheel
from tests.support.package_indexes import serving_indexes, sha256_of

pytestmark = pytest.mark.slow


@pytest.fixture
def url(tmp_path):
    with serving_indexes(tmp_path) as url:
        yield url


@pytest.fixture
def publish(tmp_path):
    def publish(index, name, **options):
        """Return the entry of a lock file for a new wheel."""
        (folder := tmp_path / index / name).mkdir(parents=True)
        write_wheel(folder, name, index, **options)
        return f"{name}==1.0 \\\n    --hash=sha256:{sha256_of(*folder.iterdir())}\n"

    return publish


@pytest.fixture
def install(tmp_path):
    def install(lock, sources):
        """Return the index from which each package came."""
        with zipfile.ZipFile(tmp_path / "uv.whl", "w") as wheel:
            wheel.writestr("uv/scripts/uv", f'#!/bin/sh\nexec "{find_uv()}" "$@"')
        (tmp_path / "base.lock").write_text(lock)
        venv.create(tmp_path / "env", symlinks=True)
        Uv(tmp_path / "uv.whl", sources).install(tmp_path / "env", [tmp_path / "base.lock"])
        found = tmp_path.glob("env/lib/*/site-packages/*/__init__.py")
        return {each.parent.name: each.read_text() for each in found}

    return install


def test_each_package_comes_from_the_source_with_its_hash(url, publish, install):
    wanted = {"one": "pypi", "two": "extra", "linked": "pypi", "compiled": "pypi"}
    lock = "one==0.9 ; python_version < '3' \\\n    --hash=sha256:" + "0" * 64 + "\n"
    lock += "".join(publish(index, name, requires=["two"]) for name, index in wanted.items())
    publish("extra", "one")
    publish("pypi", "two")
    publish("flat", "linked")
    publish("extra", "compiled", tag="py3-none-linux_armv6l")
    sources = Sources((f"{url}/extra", f"{url}/pypi"), (f"{url}/flat/linked/",))
    assert install(lock, sources) == wanted


def test_a_package_with_a_long_marker_avoids_wheels_for_another_python(url, publish, install):
    marker = "implementation_name == 'pypy' or platform_python_implementation != 'PyPy'"
    lock = publish("pypi", "one").replace("==1.0", f"==1.0 ; {marker}")
    publish("extra", "one", tag="cp311-cp311-linux_x86_64")
    assert install(lock, Sources((f"{url}/extra", f"{url}/pypi"))) == {"one": "pypi"}


def test_the_sources_are_named_if_none_has_the_hash(url, publish, install):
    publish("private", "one")
    private = url.replace("//", "//me:word@") + "/private"
    with pytest.raises(InstallError, match="Hash mismatch") as caught:
        install(publish("elsewhere", "one"), Sources((private, f"{url}/pypi")))
    assert f"{url}/private, {url}/pypi" in caught.value.remedy


def test_uv_itself_comes_from_the_source_with_its_hash(url, publish, tmp_path, monkeypatch):
    monkeypatch.setattr(uv_wheel, "platform_tags", lambda *_, **__: ["any"])
    publish("extra", "uv")
    lock, sources = publish("pypi", "uv"), Sources((f"{url}/extra", f"{url}/pypi"))
    assert sha256_of(uv_wheel.download_uv(lock, sources, tmp_path)) in lock
    with pytest.raises(InstallError, match=r"extra/uv/\S+ doesn't have the hash"):
        uv_wheel.download_uv(lock, Sources(sources.indexes[:1]), tmp_path)
