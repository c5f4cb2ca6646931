"""`jobd install --share`: the folders that it accepts, and the access that it grants."""

from __future__ import annotations

import errno
import io
import os
import sys
from pathlib import Path

import pytest

from actors.errors import ConfigError
from actors.folders.access_lists import bits_of, of_mode, with_user
from jobd.service import sharing
from jobd.service.layout import user_layout
from jobd.service.shareable import ask_for_folders, shareable
from tests.support.parts import need
from tests.unit.ordinary_user import NOBODY, without_root


@pytest.fixture
def home(top, monkeypatch):
    monkeypatch.setenv("HOME", str(top / "ann"))
    for folder in ("datasets/private", ".ssh", ".local/state/jobd/files"):
        (top / "ann" / folder).mkdir(parents=True)
    return top / "ann"


@pytest.fixture
def layout(home):
    return user_layout({"HOME": str(home)})


@pytest.fixture
def data(top):
    """The data directory of a service that runs as `nobody`."""
    need("root", os.geteuid() == 0, "only root shares folders with another user")
    (top / "data").mkdir()
    os.chown(top / "data", NOBODY, NOBODY)
    return top / "data"


def test_a_folder_is_shared_by_its_real_path(home, layout, monkeypatch):
    (home / "link").symlink_to("datasets")
    monkeypatch.chdir(home)
    for text in ("~/link", "link/", f"{home}/datasets"):
        assert shareable(text, layout, {}) == home / "datasets"


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("/", "operating system"),
        ("/var", "operating system"),
        ("/usr/bin", "operating system"),
        ("~/etc", "operating system"),
        ("~", "whole home directory"),
        ("~/..", "whole home directory"),
        ("/var/tmp", "all users"),
        ("~/.ssh", "keys or logins"),
        ("~/.local", "JobD's own"),
        ("~/.local/state/jobd/files", "JobD's own"),
        ("~/missing", "No such file"),
        ("/dev/null", "not a folder"),
        ("", "can't be shared"),
        ("~/caf\udce9", "isn't valid UTF-8"),
    ],
)
def test_other_folders_are_refused(home, layout, text, cause):
    (home / "etc").symlink_to("/etc")
    (home / "caf\udce9").mkdir()
    with pytest.raises(ConfigError, match=cause):
        shareable(text, layout, {})


class Terminal(io.StringIO):
    def isatty(self):
        return True


@pytest.mark.parametrize(
    ("stdin", "stdout", "typed", "chosen"),
    [
        (Terminal, Terminal, "/etc\n~/datasets\n", ["datasets"]),
        (Terminal, Terminal, "\n~/datasets\n", []),
        (io.StringIO, Terminal, "~/datasets\n", []),
        (Terminal, io.StringIO, "~/datasets\n", []),
    ],
)
def test_only_a_terminal_is_asked(layout, monkeypatch, stdin, stdout, typed, chosen):
    monkeypatch.setattr(sys, "stdin", stdin(typed))
    monkeypatch.setattr(sys, "stdout", shown := stdout())
    assert [folder.name for folder in ask_for_folders(layout, {})] == chosen
    assert bool(shown.getvalue()) == (stdin is stdout)


def test_a_new_entry_gives_nobody_else_more_than_before():
    first = with_user(of_mode(0o700), 1, 0o7)
    masked = first | {key: 0 for key in first if key[0] == 0x10}  # as after `chmod 700`
    assert bits_of(masked, 1) == 0
    second = with_user(masked, 2, 0o5)
    assert [bits_of(second, uid) for uid in (1, 2, 3)] == [0, 0o5, 0]


def test_the_service_can_read_a_shared_folder_and_nothing_else(home, data):
    folder, secret = home / "datasets", home / "secret"
    for file in (folder / "private/a", secret):
        file.touch(0o600)
    (folder / "link").symlink_to(secret)
    os.mkfifo(folder / "pipe", 0o600)
    for each in (folder / "private", folder, home):
        each.chmod(0o700)
    said = []
    sharing.share(folder, data, Path("/etc/jobd.yaml"), said.append)
    with without_root():
        assert os.access(folder / "private/a", os.R_OK)
        assert not any(os.access(each, os.R_OK) for each in (home, secret))
        assert not os.access(folder, os.W_OK)
    assert any(f"setfacl --remove user:nobody {home} " in line for line in said)


@pytest.mark.parametrize(("name", "has_option"), [("a b", True), ("12:00", False)])
def test_only_an_option_that_works_is_suggested(home, name, has_option):
    (home / name).mkdir()
    said = []
    sharing.share(home / name, home, Path("/etc/jobd.yaml"), said.append)
    assert (" -v " in "".join(said)) == has_option


@pytest.mark.slow
def test_without_acls_a_folder_must_be_readable_already(home, data, monkeypatch):
    def write_list(fd, entries):
        if os.path.samestat(os.fstat(fd), folder.stat()):
            raise OSError(errno.ENOTSUP, "Operation not supported")
        real(fd, entries)

    folder, real = home / "datasets", sharing.write_list
    monkeypatch.setattr(sharing, "write_list", write_list)
    for each in (folder, home):
        each.chmod(0o700)
    with pytest.raises(ConfigError, match=r"can't get an ACL \(Operation not supported\)"):
        sharing.share(folder, data, Path("/etc/jobd.yaml"), print)
    assert (home.stat().st_mode & 0o777, os.listxattr(home)) == (0o700, [])
    folder.chmod(0o755)
    sharing.share(folder, data, Path("/etc/jobd.yaml"), print)
