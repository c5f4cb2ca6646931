"""The installer's decisions. tests/environments/install runs it for real."""

import ast
import io
import json
import mmap
import re
import sys
import tomllib
from pathlib import Path

import pytest

from actors.errors import InvalidInput
from jobd.release.build import CHECKOUT, LOCKS, clean_copy, zipped
from jobd.release.installed import lasting_program, own_release, read_manifest
from jobd.release.installer import command, index
from jobd.release.installer.archive import Archive
from jobd.release.installer.cleaning import remove_unused
from jobd.release.installer.failure import InstallError
from jobd.release.installer.index import Sources, find_sources
from jobd.release.installer.installation import Installation
from jobd.release.installer.interpreter import why_not_shared
from jobd.release.installer.manifest import Manifest
from jobd.release.installer.uv_wheel import choose_wheel, locked_entry, platform_tags

GOOD = {"format": 1, "version": "7.1", "schema": 9, "extras": ["s3"], "later": {}}


def with_manifest(**changes):
    return zipped({"release.json": json.dumps(GOOD | changes).encode()})


def test_a_manifest_may_have_unknown_keys():
    assert read_manifest(io.BytesIO(with_manifest())) == Manifest("7.1", 9, ("s3",))


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        (b"text", "not a zip file"),
        (zipped({"other": b""}), "has no release.json"),
        (zipped({"release.json": b"[" * 50_000}), "not a release"),
        (zipped({"release.json": b" " * 1_000_000}), "larger than"),
        (with_manifest(format=2), "has format 2"),
        (with_manifest(version="7/1"), "invalid version"),
        (with_manifest(extras=["--login"]), "invalid version, extra"),
        (with_manifest(schema="9"), "invalid schema"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_other_files_are_rejected(content, cause):
    with pytest.raises(InvalidInput, match=cause):
        read_manifest(io.BytesIO(content))


def test_the_installer_needs_only_the_standard_library_of_python_3_8():
    for path in (CHECKOUT / "jobd/release/installer").glob("*.py"):
        for node in ast.walk(ast.parse(path.read_text(), feature_version=(3, 8))):
            names = [alias.name for alias in node.names] if isinstance(node, ast.Import) else []
            if isinstance(node, ast.ImportFrom) and not node.level:
                names = [node.module]
            tops = {name.partition(".")[0] for name in names}
            assert tops <= sys.stdlib_module_names - {"tomllib", "zoneinfo", "graphlib"}, path


@pytest.mark.slow
def test_each_extra_has_a_lock_file_with_the_tested_versions():
    project = tomllib.loads((CHECKOUT / "pyproject.toml").read_text())["project"]
    tested = (CHECKOUT / LOCKS / "requirements-test.lock").read_text()
    for extra, requirements in project["optional-dependencies"].items():
        if extra != "test":
            lock = (CHECKOUT / LOCKS / "extras" / f"{extra}.lock").read_text()
            pins = dict(re.findall(r"(?m)^([\w-]+)==(\S+)", lock))
            assert {re.match(r"[\w-]+", each)[0] for each in requirements} <= pins.keys()
            assert all(locked_entry(lock, name) == locked_entry(tested, name) for name in pins)


WHEELS = (
    "macosx_10_12_x86_64 macosx_11_0_arm64 manylinux2014_armv7l.manylinux_2_17_armv7l "
    "manylinux2014_aarch64.manylinux_2_17_aarch64.musllinux_1_1_aarch64 manylinux_2_28_aarch64 "
    "manylinux2014_x86_64.manylinux_2_17_x86_64 musllinux_1_1_x86_64 win32 win_amd64 win_arm64"
)


@pytest.mark.parametrize(
    ("system", "machine", "glibc", "bits", "expected"),
    [
        ("linux", "x86_64", "2.36", 64, "manylinux_2_17_x86_64"),
        ("linux", "x86_64", "", 64, "musllinux_1_1_x86_64"),
        ("linux", "aarch64", "2.36", 64, "manylinux_2_28_aarch64"),
        ("linux", "aarch64", "2.26", 64, "musllinux_1_1_aarch64"),
        ("linux", "aarch64", "2.36", 32, "manylinux_2_17_armv7l"),
        ("darwin", "arm64", "", 64, "macosx_11_0_arm64"),
        ("darwin", "x86_64", "", 64, "macosx_10_12_x86_64"),
        ("win32", "AMD64", "", 64, "win_amd64"),
        ("win32", "ARM64", "", 64, "win_arm64"),
        ("linux", "mips64", "2.36", 64, None),
    ],
)
def test_uv_fits_the_machine(system, machine, glibc, bits, expected):
    urls = [f"/uv-{v}-py3-none-{tag}.whl" for v in ("1.20", "1.2") for tag in WHEELS.split()]
    tags = platform_tags(system, machine, (glibc and "glibc", glibc), is_64_bit=bits == 64)
    found = choose_wheel(urls, "1.2", tags)
    assert (found and re.fullmatch(r"/uv-1\.2-.*[-.](\w+)\.whl", found)[1]) == expected


@pytest.fixture
def settings(tmp_path, monkeypatch):
    """Return a function that writes a user's settings, on a machine that has no others."""
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(index, "_config_folders", lambda _: [tmp_path])

    def write(name, text):
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_text(text)

    return write


def test_the_settings_of_uv_come_before_those_of_pip(settings):
    assert find_sources({}, "default") == Sources(("default",))
    pip = "[global]\nindex-url = pip\nextra_index_url =\n a\n b\ncert = ca\nfind-links = /gone"
    settings("pip/pip.conf", f"{pip}\n[install]\nproxy = via\ntrusted-host = host")
    assert find_sources({}, "") == Sources(("a", "b", "pip"), (), ("host",), "ca", "via")
    assert find_sources({"PIP_NO_INDEX": "1"}, "").indexes == ()
    uv = """
        # index-url = "comment"
        [[index]]
        name = "torch"
        url = "only-on-request"
        explicit = true
        [[index]] # ours
        name = "company"
        url = 'uv'
        default = true
    """
    settings("uv/uv.toml", uv)
    assert find_sources({}, "").indexes == ("a", "b", "company=uv")
    assert find_sources({"PIP_INDEX_URL": "p"}, "").indexes[-1] == "p"
    assert find_sources({"PIP_INDEX_URL": "p", "UV_DEFAULT_INDEX": "u"}, "").indexes[-1] == "u"


def test_invalid_settings_are_named_without_their_passwords(settings):
    settings("pip/pip.conf", "index-url = https://ann:s3cret@host")
    with pytest.raises(InstallError, match=r"^\S+/pip.conf is invalid$"):
        find_sources({}, "")


def test_uv_gets_no_variable_that_changes_the_packages():
    given = dict.fromkeys(("UV_OVERRIDE", "UV_NO_VERIFY_HASHES", "PYTHONPATH", "UV_OFFLINE"), "1")
    assert Sources(("index",)).uv_environment(given).keys() & given.keys() == {"UV_OFFLINE"}


@pytest.mark.parametrize(
    "arguments",
    ["--login x --join y", "--login --share d", "--environment d --public n", "--join=", "--pub n"],
)
def test_contradictory_options_are_rejected(arguments):
    with pytest.raises(SystemExit, match="2"):
        command.main(Path("absent.zip"), arguments.split())


def test_root_trusts_no_folder_that_others_can_write(tmp_path):
    assert why_not_shared(Path("/usr/bin/absent")) == ""
    assert why_not_shared(Path("/tmp/absent")) == "every user can write to /tmp"
    (tmp_path / "link").symlink_to("/usr/bin")
    assert why_not_shared(tmp_path / "link")


def environment_in(installation, name, extras=()):
    folder = installation.root / "releases" / name
    (folder / "bin").mkdir(parents=True)
    for file in ("bin/jobd", "bin/jobctl", "release.zip"):
        (folder / file).write_text(name)
    (folder / "release.json").write_bytes(Manifest(name, 9, extras, "0" * 64).encode())
    return folder


def test_a_switch_takes_over_from_pip_and_keeps_other_programs(tmp_path, monkeypatch):
    installation = Installation(tmp_path / "jobd", tmp_path / "bin")
    for name in ("botocore-1.0", "prometheus_client-1.0", "numpy-2.0"):
        (installation.root / f"lib/python3.11/site-packages/{name}.dist-info").mkdir(parents=True)
    for path in (installation.root / "bin/jobd", installation.commands / "jobctl"):
        path.parent.mkdir()
        path.write_text("pip")
    locks = ("requirements.lock", "extras/s3.lock", "extras/otel.lock", "extras/python.lock")
    manifest = Manifest("7.1", 9, ("otel", "python", "s3")).encode()
    members = {name: (CHECKOUT / LOCKS / name).read_bytes() for name in locks}
    about = 'Requires-Dist: botocore>=1; extra == "s3"\nRequires-Dist: sdk; extra == "otel"\n'
    members["jobd.whl"] = zipped({"jobd.dist-info/METADATA": about.encode()})
    archive = Archive(zipped(members | {"release.json": manifest}))
    assert installation.kept_extras(archive) == {"s3"}
    assert "from there: numpy. " in installation.pip_notice(archive, ["s3"])

    folder = environment_in(installation, "7.1", ("otel", "withdrawn"))
    installation.switch_to(folder)
    assert (installation.current(), installation.kept_extras(archive)) == (folder, {"otel"})
    programs = {path.name: path.read_text() for path in installation.commands.iterdir()}
    assert programs == {"jobd": "7.1", "jobctl": "7.1", "jobctl.saved": "pip"}
    monkeypatch.setattr(sys, "prefix", str(folder))
    installation.switch_to(environment_in(installation, "7.2"))
    assert (own_release().version, lasting_program("jobd").read_text()) == ("7.1", "7.2")


@pytest.mark.slow
def test_cleaning_spares_an_environment_whose_library_is_loaded(tmp_path):
    installation = Installation(tmp_path, tmp_path)
    old, used, kept = (environment_in(installation, name) for name in ("7", "7.1", "7.2"))
    (old.parent / ".python").mkdir()
    (old.parent / "state.json").touch()
    with (used / "bin/jobd").open("r+b") as file, mmap.mmap(file.fileno(), 0):
        assert remove_unused(old.parent, [kept]) == [old]
    assert {path.name for path in old.parent.iterdir()} == {".python", "7.1", "7.2", "state.json"}


def test_a_clean_copy_leaves_out_earlier_builds(tmp_path):
    checkout = tmp_path / "checkout"
    sources = ["LICENSE", "README.md", "actors/a.py", "docs/a.md", "jobd/ui/web/.npmrc"]
    sources.append("pyproject.toml")
    for name in (*sources, "build/lib/old.py", "jobd/ui/static/old.html", "jobd/__pycache__/a.pyc"):
        (checkout / name).parent.mkdir(parents=True, exist_ok=True)
        (checkout / name).touch()
    (checkout / ".gitignore").write_bytes((CHECKOUT / ".gitignore").read_bytes())
    copy = clean_copy(checkout, tmp_path / "copy")
    assert sorted(str(p.relative_to(copy)) for p in copy.rglob("*") if p.is_file()) == sources


@pytest.mark.parametrize("words", [[], ["--no-hold"], ["--skip-damaged", "--hold"]])
def test_the_options_of_a_restore_reach_the_node(words):
    options = command.make_parser().parse_args(["--restore", "/backup", *words])
    assert command._node_options(options) == ["--restore=/backup", *words]
