"""The line that `jobctl invite` prints, pasted into real shells.

tests/environments/install installs with it.
"""

from __future__ import annotations

import ast
import hashlib
import json
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from jobd.dev.free_port import free_port
from jobd.release.installed import release_in
from jobd.release.installer.manifest import Manifest
from jobd.release.line import join_line, login_line
from tests.integration.access.conftest import public_node
from tests.support.parts import need
from tests.unit.access.certificates import Ca

PUBLIC = "JOBD_CFG_HTTP__PUBLIC"
INSTALLER = """\
import json, os, sys
print(json.dumps([sys.argv[1:], os.stat(os.path.dirname(sys.argv[0])).st_mode & 0o777]))
sys.exit(3)
"""
AS_INSTALLED = """\
import jobd.node.wiring.gateway as gateway
from pathlib import Path
from jobd.release.installed import release_in
gateway.own_release = lambda: release_in(Path({!r}))
"""


def loopback():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return "127.0.0.1"
    return "[::1]"


@pytest.fixture(scope="module")
def archive(tmp_path_factory):
    """The archive of an environment. Its installer only reports how it was started."""
    path = tmp_path_factory.mktemp("environment") / "release.zip"
    with zipfile.ZipFile(path, "w") as members:
        members.writestr("__main__.py", INSTALLER)
    digest = hashlib.sha256(path.read_bytes()).hexdigest()
    path.with_suffix(".json").write_bytes(Manifest("1.0", 1, (), digest).encode())
    return path


@pytest.fixture(scope="module")
def cloud(tmp_path_factory, archive):
    """A node on IPv6 with a certificate of its own, which no machine trusts."""
    folder = tmp_path_factory.mktemp("cloud")
    node, own = public_node(folder / "cloud"), Ca(folder)
    own.issue("jobs.example.org")
    node.patch(AS_INSTALLED.format(str(archive.parent)))
    node.environment |= {
        PUBLIC: f"{loopback()}:{free_port()}",
        "JOBD_CFG_HTTP__TLS__CERT": str(own.files.chain),
        "JOBD_CFG_HTTP__TLS__KEY": str(own.files.key),
    }
    try:
        yield node.start()
    finally:
        node.end()


@pytest.fixture
def invited(cloud):
    made = cloud.call("POST", "/invites", {"name": "laptop", "scopes": ["read"]})
    yield made
    cloud.call("DELETE", f"/tokens/{made['id']}")


@pytest.fixture
def paste(tmp_path):
    """Return a function that runs a line in a shell, and checks that it leaves no file."""

    def run(line, shell="bash"):
        temporary = tmp_path / "temporary"
        temporary.mkdir(exist_ok=True)
        path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
        variables = {"PATH": path, "HOME": str(tmp_path), "TMPDIR": str(temporary)}
        done = subprocess.run(
            [shell, "-c", line], env=variables, capture_output=True, text=True, check=False
        )
        assert not list(temporary.glob("tmp*"))
        return done

    return run


@pytest.mark.sampled
@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_the_line_runs_the_archive_from_a_private_folder(invited, paste, shell):
    if shell != "bash":
        need(shell, bool(shutil.which(shell)), "it is not installed")
    done = paste(invited["install_line"], shell)
    assert (done.returncode, done.stderr) == (3, "")
    assert json.loads(done.stdout) == [["--login", invited["invite"]], 0o700]


def test_the_line_suits_every_shell_and_python_3_8(invited):
    line = invited["install_line"]
    assert line.count('"') == 2 and line.isascii() and not set(line) & set("!$%`\\\n")
    ast.parse(shlex.split(line)[3], feature_version=(3, 8))


def test_jobctl_prints_the_line_beside_the_invite(cloud, invited, jobctl, paste):
    ran = jobctl("--data", str(cloud.data), "invite", "--node")
    [invite] = ran.text.splitlines()
    [line] = [each for each in ran.err.splitlines() if each.startswith("  sudo python3 ")]
    assert "--remote-upgrades lets the cluster's admins" in ran.err
    arguments, _ = json.loads(paste(line.removeprefix("  sudo ")).stdout)
    assert arguments == ["--join", invite, "--remote-upgrades"]
    [token] = cloud.call("GET", "/cluster/join-tokens")["items"]
    cloud.call("DELETE", f"/cluster/join-tokens/{token['id']}")


def test_one_altered_byte_stops_the_line(invited, archive, paste):
    content = archive.read_bytes()
    archive.write_bytes(content[:10] + bytes([content[10] ^ 1]) + content[11:])  # a file's time
    try:
        done = paste(invited["install_line"])
    finally:
        archive.write_bytes(content)
    assert (done.returncode, done.stdout) == (1, "")
    assert done.stderr == "The download has the wrong SHA-256, so nothing was run.\n"


def test_a_used_line_runs_only_an_installed_copy_of_the_archive(
    cloud, invited, archive, jobctl, paste, tmp_path
):
    jobctl("login", invited["invite"], code=0)
    used_up = "This line is used up or outdated. Ask for a new invite.\n"
    assert paste(invited["install_line"]).stderr == used_up

    copy = tmp_path / ".local/share/jobd/release.zip"
    copy.parent.mkdir(parents=True)
    copy.write_bytes(b"another release" + archive.read_bytes())
    assert paste(invited["install_line"]).stderr == used_up
    shutil.copy(archive, copy)
    assert paste(invited["install_line"]).returncode == 3
    for_node = join_line(release_in(archive.parent), cloud.environment[PUBLIC], "used")
    assert paste(for_node.removeprefix("sudo ")).returncode == 3


def test_a_line_names_the_address_that_it_cannot_reach(archive, paste):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        done = paste(login_line(release_in(archive.parent), address, "unused"))
    assert done.returncode == 1
    assert re.fullmatch(f"The download from {address} failed: .*refused.*firewall.*\n", done.stderr)
