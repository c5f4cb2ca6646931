"""An isolated job follows the links to the paths that it needs, and sees nothing beside them."""

from __future__ import annotations

import os
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

import pytest

from actors.backends import bubblewrap
from actors.core.supervisor.launch import Isolation, Volume
from actors.runners.job_supervisor.commands.probe import failure_of
from actors.runners.job_supervisor.commands.sandbox import Sandbox
from jobd.node.doctor.isolation import obstacle
from tests.integration.isolation.conftest import need_isolation


@pytest.fixture
def top(tmp_path):
    need_isolation()
    return tmp_path.resolve()


def lay_out(top, *entries):
    for entry in entries:
        name, _, target = entry.partition(" -> ")
        (path := top / name).parent.mkdir(parents=True, exist_ok=True)
        path.symlink_to(target) if target else path.touch()


def sandbox_in(top, shared=(), hidden=(), volumes=()):
    shared, hidden = (tuple(f"{top}/{name}" for name in names) for names in (shared, hidden))
    isolation = Isolation(data=f"{top}/data", shared=shared, hidden=hidden)
    return Sandbox(isolation, f"{top}/data/attempt", [Volume(f"{top}/{e}", "") for e in volumes])


def check(sandbox, top, seen, unseen):
    tests = [f"-e {name}" for name in seen] + [f"! -e {name}" for name in unseen]
    script = "".join(f"test {each} || {{ echo {each}; exit 1; }}; " for each in tests)
    assert failure_of(sandbox, ("/bin/sh", "-c", f"cd {top}; {script}")) == ""


def test_the_nodes_python_may_be_behind_a_link_in_its_environment_as_uv_lays_it_out(top):
    program = Path(sys.executable).resolve()
    home = top / "python/cpython-3/bin"
    lay_out(
        top, f"python/cpython-3 -> {program.parents[1]}", f"bin/python -> {home / program.name}"
    )
    (top / "pyvenv.cfg").write_text(f"home = {home}\n")
    paths = f"{Path(bubblewrap.__file__).parents[2]}:{sysconfig.get_path('purelib')}"
    code = "from jobd.node.doctor.isolation import obstacle; print(obstacle())"
    command, environment = [top / "bin/python", "-c", code], os.environ | {"PYTHONPATH": paths}
    assert subprocess.check_output(command, env=environment, text=True) == "None\n"


def test_certificates_and_name_servers_may_be_outside_etc_as_on_opensuse(top, monkeypatch):
    lay_out(top, "var/ca/pem/root", "var/ca/bundle", "var/key", "run/net/resolv", "run/net/other")
    lay_out(
        top, "etc/ssl/certs -> ../../var/ca/pem", "etc/ssl/ca-bundle.pem -> ../../var/ca/bundle"
    )
    lay_out(top, "etc/resolv.conf -> ../var/run/net/resolv", "var/run -> ../run")
    lay_out(top, "etc/ssl/key -> ../../var/key")
    paths = bubblewrap.system_paths()
    imitated = [f"{top}{path}" for path in paths if path.startswith("/etc")]
    monkeypatch.setattr(bubblewrap, "system_paths", lambda: (*paths, *imitated))
    seen = "etc/ssl/certs/root", "etc/ssl/ca-bundle.pem", "etc/resolv.conf"
    check(sandbox_in(top), top, seen, ("etc/ssl/key", "run/net/other"))


def test_a_shared_folder_may_be_a_link_in_another_or_in_a_hidden_folder(top):
    lay_out(top, "disk/a/file", "disk/b/file", "disk/c/file", "all/home/diary", "alias -> all")
    lay_out(top, "all/a -> ../disk/a", f"all/home/b -> {top}/disk/b", "all/c -> ../disk/c")
    lay_out(top, "loop -> loop", "dangling -> nowhere", "root -> /")
    shared = "all", "all/a", "all/home/b", "loop", "dangling", "root"
    sandbox = sandbox_in(top, shared, hidden=["all/home"])
    seen, unseen = ["all/a/file", "all/home/b/file"], ["all/c/file", "all/home/diary", "alias/a"]
    check(sandbox, top, seen, [*unseen, "/var/lib/dpkg"])
    assert [name for name in seen + unseen if sandbox.shows(f"{top}/{name}")] == seen


def test_a_hidden_folder_is_covered_also_where_a_link_shares_it(top):
    lay_out(top, "disk/node/token", "disk/file", "shared -> disk", "direct -> disk/node")
    sandbox = sandbox_in(top, ["shared", "direct"], hidden=["disk/node"])
    check(sandbox, top, ["shared/file"], ["shared/node/token", "disk/node/token", "direct/token"])


@pytest.mark.parametrize("data", ["shared/link", "link", "other/../data"])
def test_the_data_directory_may_be_behind_a_link(top, data):
    lay_out(top, "data/token", "data/work/file", "other/file")
    lay_out(top, f"shared/link -> {top}/data", "link -> data")
    sandbox = sandbox_in(top, ["shared"], hidden=["data"], volumes=[f"{data}/work"])
    for _ in ("installation", "job"):
        check(sandbox, top, [f"{data}/work/file"], [f"{data}/token", "other/file"])


def test_a_link_in_the_jobs_tmp_is_created_once_because_older_bubblewraps_refuse_it_again(top):
    lay_out(top, "disk/file", "link -> disk")
    view = bubblewrap.View([f"{top}/link"], [], [bubblewrap.Mount("--bind", "/own", str(top))])
    assert f"{top}/link" in view.options()
    assert f"{top}/link" not in view.options(is_first=False)


def test_the_probe_notices_a_python_that_cannot_start_and_does_not_blame_namespaces(
    top, monkeypatch
):
    lay_out(top, "hidden/sh -> /bin/sh")
    (top / "python").write_text(f"#!{top}/hidden/sh\n")
    (top / "python").chmod(0o755)
    monkeypatch.setattr(sys, "executable", f"{top}/python")
    cause, remedy = obstacle()
    assert "the node's Python can't start in isolation" in cause
    assert "namespaces" not in remedy


def test_the_probe_notices_an_error_in_the_code_that_starts_a_job(top, monkeypatch):
    monkeypatch.delattr(os, "pwrite")
    assert "AttributeError" in obstacle().cause


def test_var_tmp_is_the_same_mount_as_tmp(top):
    assert failure_of(sandbox_in(top), ("/bin/sh", "-c", ">/tmp/a; ln /tmp/a /var/tmp/b")) == ""


def test_the_data_directory_may_be_in_var_tmp(top):
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        lay_out(Path(folder), "data/token", "data/work/file")
        sandbox = sandbox_in(folder, hidden=["data"], volumes=["data/work"])
        check(sandbox, folder, ["data/work/file"], ["data/token"])
