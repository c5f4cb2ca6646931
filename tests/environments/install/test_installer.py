"""The installer on a laptop: repeated, interrupted, short of space, and with altered downloads."""

import json
import os
import shlex
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from jobd.release.installed import release_in
from jobd.release.installer.interpreter import PYTHON
from jobd.service.layout import user_layout
from tests.environments.install.archives import archive, environment
from tests.environments.install.mirror import conda_python, python_download, serving, wheels
from tests.integration.access.conftest import public_node
from tests.support.parts import need

pytestmark = pytest.mark.timeout(600)


class Laptop:
    """A home folder whose pip is configured for a mirror that needs a password."""

    def __init__(self, home, mirror):
        self.home, self.root = home, home / ".local/share/jobd"
        self.prefix = []
        (home / ".config/pip").mkdir(parents=True)
        (home / ".config/pip/pip.conf").write_text(f"[global]\nindex-url = {mirror.index}\n")
        self.variables = {"HOME": str(home), "PATH": "/usr/bin:/bin", "UV_HTTP_RETRIES": "0"}
        self.variables |= {"UV_PYTHON_DOWNLOADS": "never", "XDG_CONFIG_DIRS": str(home)}

    def start(self, *command):
        return subprocess.Popen(
            [*self.prefix, *command],
            env=self.variables,
            cwd=self.home,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def run(self, *command, code=0):
        with self.start(*command) as process:
            output = process.communicate()[0]
        assert process.returncode == code, output
        assert "s3cret" not in output and "Traceback" not in output
        return output

    def install(self, release, *options, code=0):
        return self.run(sys.executable, "-I", release, "--login", *options, code=code)

    def version(self):
        return self.run(self.home / ".local/bin/jobctl", "--version").split()[-1]

    def environments(self):
        return sorted(path.name.partition("-")[0] for path in self.root.glob("releases/[!.]*"))


@pytest.fixture
def mirror():
    with serving(wheels(Path(sys.executable))) as mirror:
        yield mirror


@pytest.fixture
def laptop(tmp_path, mirror):
    yield Laptop(tmp_path / "ann's home", mirror)
    shutil.rmtree(tmp_path)


def test_upgrades_keep_extras_and_the_environments_that_are_in_use(laptop, mirror, tmp_path):
    first = archive(tmp_path, version="7.1")
    said = laptop.install(first, "--extra", "s3")
    assert f'export PATH="{laptop.home}/.local/bin:$PATH"' in said
    laptop.variables["PATH"] += f":{laptop.home}/.local/bin"
    mirror.downloads.clear()
    assert "PATH" not in laptop.install(first)
    assert not mirror.downloads
    assert (laptop.root / "release.zip").read_bytes() == first.read_bytes()

    python = (laptop.root / "current").resolve() / "bin/python"
    with laptop.start(python, "-c", "import signal; signal.pause()") as supervisor:
        try:
            for version in ("7.2", "7.3", "7.4"):
                laptop.install(archive(tmp_path, version=version))
            assert laptop.environments() == ["7.1", "7.3", "7.4"]
        finally:
            supervisor.kill()
    laptop.install(archive(tmp_path, version="7.5"))
    assert (laptop.version(), laptop.environments()) == ("7.5", ["7.4", "7.5"])
    assert release_in(laptop.root / "current").extras == ("numpy", "s3")
    laptop.run(laptop.root / "current/bin/python", "-c", "import botocore")


def test_failures_leave_the_earlier_release(laptop, mirror, tmp_path):
    laptop.install(archive(tmp_path, version="7.1"))
    new = archive(tmp_path, version="7.2")
    laptop.variables["UV_NO_VERIFY_HASHES"] = "1"
    for mirror.altered in ("uv-", "msgspec-", "jmespath-"):
        assert "damaged or altered" in laptop.install(new, "--extra", "s3", code=1)
    mirror.altered = None
    assert "Choose from cri, " in laptop.install(new, "--extra", "s4", code=1)
    cut = archive(tmp_path, version="7.2", broken_wheel=True)
    assert "the release is damaged" in laptop.install(cut, code=1)
    invalid = archive(
        tmp_path,
        version="7.2",
        edit_wheel=lambda files: files.pop("jobd_cluster-7.2.dist-info/WHEEL"),
    )
    assert laptop.install(invalid, code=1).endswith("Download or build the release again.\n")
    empty = archive(
        tmp_path, version="7.2", edit_wheel=lambda files: files.pop("jobd/node/keys_command.py")
    )
    with laptop.start(sys.executable, empty, "--login") as process:
        assert "the new JobD doesn't start" in process.communicate()[0]
    laptop.variables["PIP_INDEX_URL"] = "http://ann:s3cret@127.0.0.1:1/simple"
    assert "Check this machine's access" in laptop.install(new, code=1)
    assert laptop.version() == "7.1"

    del laptop.variables["PIP_INDEX_URL"]
    laptop.install(new)
    assert (laptop.version(), laptop.environments()) == ("7.2", ["7.1", "7.2"])


@pytest.mark.parametrize("download", ["uv-", "msgspec-"])
def test_a_repeat_finishes_a_killed_installation(laptop, mirror, tmp_path, download):
    laptop.install(archive(tmp_path, version="7.1"))
    command = (sys.executable, archive(tmp_path, version="7.2"), "--login")
    mirror.held = download
    with laptop.start(*command) as killed:
        assert mirror.is_holding.wait(300)
        os.killpg(killed.pid, signal.SIGKILL)
    mirror.held = None
    assert laptop.version() == "7.1"
    laptop.run(*command)
    assert laptop.version() == "7.2"


@pytest.mark.parametrize("is_killed", [False, True], ids=["an installer", "its orphaned uv"])
def test_an_installer_waits_for_another(laptop, mirror, tmp_path, is_killed):
    command = (sys.executable, archive(tmp_path, version="7.1"), "--login")
    mirror.held = "msgspec-"
    with laptop.start(*command) as first:
        assert mirror.is_holding.wait(300)
        if is_killed:
            first.kill()
        with laptop.start(*command) as second:
            said = second.stdout.readline()
            mirror.may_continue.set()
            assert "Waiting for another installation" in said
            assert second.wait() == 0, second.stdout.read()
        assert first.wait() == (-signal.SIGKILL if is_killed else 0)
    assert laptop.version() == "7.1"


def test_a_full_disk_is_explained_and_freed(laptop, tmp_path):
    need("root", os.geteuid() == 0, "only root can mount a small disk")
    release = archive(tmp_path, version="7.1")
    laptop.root.mkdir(parents=True)
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", laptop.root], check=True)
    try:
        for size in ("10m", "120m"):  # during the download of uv, and of the packages
            subprocess.run(["mount", "-o", f"remount,size={size}", laptop.root], check=True)
            assert "Free 1 GiB" in laptop.install(release, code=1)
            assert shutil.disk_usage(laptop.root).used < 100_000
        subprocess.run(["mount", "-o", "remount,size=1g", laptop.root], check=True)
        laptop.install(release)
        assert laptop.version() == "7.1"
    finally:
        subprocess.run(["umount", laptop.root], check=True)


def test_a_repeat_repairs_an_environment_that_lost_its_python(laptop, tmp_path):
    release = archive(tmp_path, version="7.1")
    laptop.install(release)
    (laptop.root / "current/bin/python").unlink()
    laptop.install(release)
    assert laptop.version() == "7.1"


def test_an_environment_replaces_nothing_else(laptop, tmp_path):
    build = (sys.executable, archive(tmp_path, version="7.1"), "--environment")
    assert "didn't create" in laptop.run(*build, laptop.home, code=1)
    laptop.run(*build, "new")
    assert json.loads((laptop.home / "new/release.json").read_text())["extras"] == []
    assert "another release" in laptop.run(*build, "new", "--extra", "s3", code=1)
    assert not laptop.root.exists()


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("node")
    node = public_node(folder / "data")
    node.use_python(environment(archive(folder), folder / "environment") / "bin/python")
    try:
        yield node.start()
    finally:
        node.end()


def line_of(node):
    made = node.call("POST", "/invites", {"name": "ann", "scopes": ["admin"]})
    return shlex.split(made["install_line"])


def test_the_line_of_an_older_cluster_keeps_a_newer_jobd(node, laptop, tmp_path):
    laptop.install(archive(tmp_path, version="0.100"))
    said = laptop.run(sys.executable, *line_of(node)[1:])
    assert "Keeping JobD 0.100" in said and "Logged in" in said
    assert laptop.environments() == ["0.100"]
    laptop.install(archive(tmp_path, version="0.9"))  # without an invite, this is a rollback
    assert laptop.version() == "0.9"


def test_the_prompt_of_a_laptop_receives_an_array(node, laptop):
    laptop.run(sys.executable, *line_of(node)[1:])
    typed = """
@actors.remote(dependencies=["numpy"])
class Model:
    def embed(self):
        import numpy
        return numpy.ones(2)

print(repr(actors.get(Model.remote().embed.remote())))
"""
    assert "array([1., 1.])" in laptop.run("sh", "-c", 'echo "$0" | .local/bin/jobd repl', typed)


def test_a_login_keeps_the_release_of_the_user_s_node(node, laptop, tmp_path):
    laptop.install(archive(tmp_path, version="0.1"))
    unit = user_layout({"HOME": str(laptop.home)}).unit
    unit.parent.mkdir(parents=True)
    unit.write_text(f'ExecStart="{laptop.root}/current/bin/jobd" start')
    assert "Logged in" in laptop.run(sys.executable, *line_of(node)[1:])
    assert "Leave out --login" in laptop.install(archive(tmp_path), "--extra=s3", code=1)
    assert laptop.environments() == ["0.1"]


@pytest.mark.parametrize("version", ["3.8", "3.13", "3.15"])
def test_the_line_gets_the_python_that_jobd_needs(node, tmp_path, version):
    need("root", os.geteuid() == 0, "only root can hide the system's Python")
    other = conda_python(version) / "bin/python3"
    with serving(wheels(conda_python(PYTHON) / "bin/python3")) as mirror:
        laptop = Laptop(tmp_path, mirror)
        hide = "for p in /usr/bin/python3.*[0-9] /usr/local/bin/python3.*[0-9]; do"
        hide += ' [ ! -e "$p" ] || mount --bind /dev/null "$p"; done; exec "$@"'
        laptop.prefix = ["unshare", "--mount", "sh", "-c", hide, "-"]
        line = [other, *line_of(node)[1:]]
        said = laptop.run(*line, code=1)
        assert f"JobD needs Python {PYTHON}, and" in said and "python-install-mirror" in said

        laptop.variables |= mirror.list_of_pythons(python_download(), tmp_path / "pythons.json")
        mirror.altered = "python.tar"
        assert "Hash mismatch" in laptop.run(*line, code=1)
        mirror.altered = None
        assert "Logged in" in laptop.run(*line)
    assert (laptop.root / "current/bin/python").resolve().is_relative_to(laptop.root)
    laptop.run(tmp_path / ".local/bin/jobctl", "node", "list")
    shutil.rmtree(laptop.root)
