"""The files that `jobd install` writes, and the instructions that it prints for WSL 2."""

from __future__ import annotations

import grp
import shutil
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest

from actors.errors import ConfigError, InvalidInput
from jobd.service.layout import SYSTEM, Layout, user_layout
from jobd.service.managed_file import ManagedFile
from jobd.service.plan import make_plan
from jobd.service.settings import config_file, public_host
from jobd.service.unit import unit_text
from jobd.service.wsl import is_under_wsl, windows_steps


@pytest.fixture
def layout(tmp_path):
    return user_layout({"HOME": str(tmp_path)})


def configure(layout, public="", *, joins=False, taken=()):
    is_free = lambda address: int(address.rpartition(":")[2]) not in taken  # noqa: E731
    config_file(layout, public, joins=joins, is_free=is_free).write()
    return layout.load_config()


def test_a_new_version_replaces_a_file_only_if_nobody_edited_it(tmp_path):
    path = tmp_path / "folder" / "unit"
    first, second = ManagedFile(path, "one\n"), ManagedFile(path, "two\n")
    assert first.change == "create"
    first.write()
    assert (first.change, second.change) == ("none", "update")
    second.write()
    assert path.read_text().endswith("\ntwo\n")
    for edited in (path.read_text() + "mine\n", "written by hand\n", ""):
        path.write_text(edited)
        first.write()
        assert (first.change, path.read_text()) == ("keep", edited)


def test_a_node_listens_on_loopback_until_it_is_made_public(layout):
    private = configure(layout)
    assert (private.http.public, private.cluster.bind) == ("", "127.0.0.1:7800")
    assert (private.node.wait_when_away, private.node.keep_awake) == ("24h", True)
    public = configure(layout, "jobs.example.org", taken={7800, 8080})  # by the node itself
    assert (public.http.public, public.http.bind) == ("0.0.0.0:8443", "127.0.0.1:8080")
    assert public.cluster.bind == "0.0.0.0:7800"
    assert public.cluster.advertise == "jobs.example.org:7800"
    assert configure(layout) == configure(layout, "jobs.example.org", taken={8443}) == public


def test_ports_of_other_programs_are_avoided(layout):
    config = configure(layout, "[2001:db8::1]", taken={7800, 8080, 8081, 8443})
    assert (config.http.bind, config.http.public) == ("127.0.0.1:8082", "[::]:8444")
    assert (config.cluster.bind, config.cluster.advertise) == ("[::]:7801", "[2001:db8::1]:7801")


def test_options_never_change_an_edited_configuration(layout):
    configure(layout)
    edited = layout.config.read_text() + "# mine\n"
    layout.config.write_text(edited)
    with pytest.raises(ConfigError) as refused:
        configure(layout, "jobs.example.org")
    assert "cluster.advertise to jobs.example.org:7800" in refused.value.remedy
    configure(layout)
    assert layout.config.read_text() == edited


def test_shared_folders_are_added_to_the_roots_of_volumes(layout):
    def roots(*shares):
        config_file(layout, "", joins=False, is_free=bool, shares=list(map(Path, shares))).write()
        return layout.load_config().execution.container.volume_roots

    assert roots() == ()
    assert roots("/a", "/b", "/a") == roots() == roots("/b") == ("~", "/a", "/b")
    layout.config.write_text("execution: {container: {volume_roots: [/mine]}}")
    assert roots("/mine") == ("/mine",)
    with pytest.raises(ConfigError) as refused:
        roots("/a")
    assert "execution.container.volume_roots to ['/mine', '/a']" in refused.value.remedy


@pytest.mark.parametrize(
    ("folder", "name", "grant"),
    [
        ("rules.d", "50-jobd.rules", 'subject.user == "jobd"'),
        ("localauthority/50-local.d", "jobd.pkla", "\nIdentity=unix-user:jobd\n"),
    ],
)
def test_each_version_of_polkit_gets_a_rule_that_it_reads(tmp_path, folder, name, grant):
    layout = Layout(*(tmp_path / f".{each}" if isinstance(each, Path) else each for each in SYSTEM))
    (tmp_path / "etc/polkit-1" / folder).mkdir(parents=True)
    _, _, rule = make_plan(layout, SimpleNamespace(version=249), "", joins=False).files
    assert rule.path == tmp_path / "etc/polkit-1" / folder / name
    assert grant in rule.text
    assert "org.freedesktop.login1.inhibit-block-sleep" in rule.text


def test_a_handwritten_configuration_gets_the_data_directory_of_the_service(layout):
    layout.config.parent.mkdir(parents=True)
    layout.config.write_text("")
    assert make_plan(layout, None, "", joins=False).command[-2:] == [
        "--data",
        str(layout.default_data),
    ]
    layout.config.write_text("node: {data: here}")
    with pytest.raises(ConfigError, match="relative path"):
        make_plan(layout, None, "", joins=False)


@pytest.mark.parametrize(
    ("given", "host"),
    [
        ("Jobs.Example.org.", "jobs.example.org"),
        ("203.0.113.7",) * 2,
        ("2001:DB8::1", "[2001:db8::1]"),
    ],
)
def test_a_public_name_is_a_host_or_an_address(given, host):
    assert public_host(given) == host


@pytest.mark.parametrize(
    "given", ["", "a.org:8443", "https://a.org", "a b", "-a", "0.0.0.0", "::", "10.0.0.256", "a\n"]
)
def test_other_public_names_are_rejected(given):
    with pytest.raises(InvalidInput):
        public_host(given)


def test_only_a_systemd_that_can_restart_the_node_delegates_its_cgroup():
    old, new = (unit_text(["/bin/true"], Path("/d"), is_system=True, version=v) for v in (253, 254))
    assert "Delegate" not in old
    assert "Delegate=yes\nDelegateSubgroup=jobd-main" in new


@pytest.mark.slow
@pytest.mark.parametrize("is_system", [True, False])
def test_systemd_accepts_a_unit_with_unusual_paths(tmp_path, is_system):
    if shutil.which("systemd-analyze") is None:
        pytest.skip("systemd-analyze is not installed")
    program = Path(shutil.copy("/bin/true", tmp_path / "100% my jobd"))
    unit = tmp_path / "jobd.service"
    command = [str(program), '/a "b" $c']
    unit.write_text(unit_text(command, tmp_path / "my %z data", is_system=is_system, version=240))
    done = subprocess.run(
        ["systemd-analyze", "verify", unit], capture_output=True, text=True, check=False
    )
    assert (done.returncode, done.stderr) == (0, "")
    assert '"/a \\"b\\" $$c"' in unit.read_text()


def test_wsl_gets_the_steps_that_apply_to_it():
    assert is_under_wsl("5.15.167.4-microsoft-standard-WSL2")
    assert not is_under_wsl("6.12.48+deb13-amd64")
    worker = windows_steps({"WSL_DISTRO_NAME": "Ubuntu"}, has_systemd=True, ports=[])
    first = windows_steps({}, has_systemd=False, ports=["8443", "7946"])
    assert "New-NetFirewallHyperVRule" in first and "-LocalPorts 8443,7946\n" in first
    assert "'--distribution Ubuntu --exec true'" in worker
    assert "`instanceIdleTimeout=-1` under `[general]`" in worker
    assert "standby-timeout-ac 0" in worker
    assert "hibernate-timeout-ac 0" in worker
    for step in ("networkingMode=mirrored", "systemd=true", "default distribution"):
        assert step in first
        assert step not in worker


@pytest.mark.parametrize(
    ("owner", "mode", "joined"),
    [("render", 0o660, "render"), ("video", 0o666, "render"), ("video", 0o660, "render video")],
)
def test_the_service_joins_the_cameras_group_only_for_a_gpu(
    tmp_path, monkeypatch, owner, mode, joined
):
    (gpu := tmp_path / "nvidiactl").touch()
    gpu.chmod(mode)
    monkeypatch.setattr("jobd.service.account._GPU_DEVICES", (tmp_path / "kfd", gpu))
    groups = {name: SimpleNamespace(gr_gid=-1) for name in ("render", "video")}
    groups[owner].gr_gid = gpu.stat().st_gid
    monkeypatch.setattr(grp, "getgrnam", groups.__getitem__)
    layout = Layout(*(tmp_path / f".{each}" if isinstance(each, Path) else each for each in SYSTEM))
    _, unit = make_plan(layout, SimpleNamespace(version=254), "", joins=False).files
    assert f"SupplementaryGroups={joined}" in unit.text.splitlines()


def test_only_a_new_installation_takes_over_the_settings_of_a_gpu_image(layout, monkeypatch):
    for name in ("HF_HOME", "NCCL_P2P_DISABLE", "HF_TOKEN", "CUDA_VISIBLE_DEVICES"):
        monkeypatch.setenv(name, "image")
    plan = make_plan(layout, None, "", joins=False)
    taken = [each for each in plan.config.execution.inherit_env if each.endswith("=image")]
    assert taken == ["HF_HOME=image", "NCCL_P2P_DISABLE=image"]
    plan.files[0].write()
    monkeypatch.setenv("HF_HOME", "later")
    assert make_plan(layout, None, "", joins=False).config == plan.config


def test_the_choice_of_isolation_stands_until_it_is_changed(layout):
    def is_isolating(choice):
        config_file(layout, "", joins=False, is_free=lambda _: True, isolate=choice).write()
        return layout.load_config().execution.isolate

    assert list(map(is_isolating, (None, True, None, False))) == [False, True, True, False]
