"""Which settings an admin can change remotely, and how the owner learns of them."""

from __future__ import annotations

import pytest

from actors import limits
from actors.errors import ConfigError, InvalidInput
from jobd import __version__
from jobd.node import config as configuration
from jobd.node.doctor.subject import Running, Subject
from jobd.node.doctor.upgrades import upgrades
from jobd.node.upgrade.machine import LocalMachine
from jobd.node.upgrade.overlay import REMOTE_KEYS, changed, encoded, read_overlay
from jobd.upgrade.changes import Change
from jobd.upgrade.launch import Launch
from jobd.upgrade.state import Setup, State, rolled_back
from jobd.upgrade.state_file import releases_folder, write_state

ONLY_THE_OWNER = {
    "the permission itself": "node.remote_upgrades",
    "who the node is, and where its files are": "node.name node.data storage.engine",
    "listeners, keys and authentication": """
        http.bind http.allowed_hosts http.trusted_proxies http.public http.advertise http.tls.cert
        http.tls.key auth.enabled telemetry.metrics streams.kafka.bind streams.kafka.advertise
        http.tls.acme http.local cluster.bind cluster.advertise cluster.keys""",
    "a mistake can cut the node off, or lose data, after its trial": """
        cluster.enabled cluster.bootstrap_peers cluster.quorum_size cluster.heartbeat_interval_ms
        cluster.failure_timeout_ms cluster.role cluster.durable_decisions""",
    "what commands and Python jobs may do": "execution.isolate",
    "what containers may do": """
        execution.container.docker_host execution.container.engine execution.container.volume_roots
        execution.container.allow_builds
        execution.container.allowed_images execution.container.engine_socket
        execution.container.host_network execution.container.new_privileges
        execution.container.devices""",
    "the networks and credentials that the node uses": """
        hooks.allowed_networks execution.js.egress execution.download_networks execution.pools
        execution.inherit_env telemetry.otlp_endpoint""",
}
LOCAL_KEYS = [key for keys in ONLY_THE_OWNER.values() for key in keys.split()]


def setting(key, text, settings=None):
    return changed(settings or {}, Change("1", "config", set={key: text}))


def test_somebody_has_decided_about_every_key():
    assert sorted([*REMOTE_KEYS, *LOCAL_KEYS]) == sorted(configuration._types()), (
        "add the key to REMOTE_KEYS or to ONLY_THE_OWNER"
    )


@pytest.mark.slow
def test_the_owners_keys_are_rejected_in_a_request_and_in_the_file(tmp_path):
    file = tmp_path / "settings.json"
    for key in (*LOCAL_KEYS, "execution.pools.a.ray.address", "execution.container", "node"):
        with pytest.raises(InvalidInput, match="not a key that can be set remotely"):
            setting(key, "true")
        file.write_bytes(encoded({key: "true"}))
        with pytest.raises(ConfigError, match=str(file)):
            read_overlay(file)


@pytest.mark.parametrize(
    ("key", "text", "words"),
    [
        ("execution.gpu.foreign", "never", "wait, share, evict"),
        ("execution.gpu.foriegn", "evict", "mean execution.gpu.foreign?"),
        ("node.slots", "--1", "whole number"),
        ("node.slots", "9" * 5_000, "whole number"),
        ("node.labels.zone", "a", "all labels at once"),
        ("execution.s3.endpoint", "ftp://x", "a URL"),
        ("auth.enabled", "false", "machine's owner"),
    ],
    ids=lambda text: text[:24],
)
def test_a_mistake_is_rejected_with_a_remedy(key, text, words):
    with pytest.raises(InvalidInput) as refused:
        setting(key, text)
    assert words in refused.value.remedy


def test_spaces_around_a_comma_belong_to_no_item():
    settings = setting("execution.gpu.ignored_programs", "obs, Web Content ,mpv")
    settings = setting("node.labels", "room=study, disk=ssd", settings)
    config = configuration.load(None, {}, {}, configuration.Overlay("the test", settings))
    assert config.execution.gpu.ignored_programs == ("obs", "Web Content", "mpv")
    assert config.node.labels == {"room": "study", "disk": "ssd"}


@pytest.mark.limits("OVERLAY_BYTES")
def test_the_settings_are_bounded_and_can_be_unset():
    large = setting("execution.gpu.ignored_programs", "x" * (limits.OVERLAY_BYTES - 50))
    with pytest.raises(InvalidInput, match="OVERLAY_BYTES"):
        setting("node.labels", "zone=a", large)
    assert changed(large, Change("2", "config", unset=tuple(large))) == {}


def test_the_overlay_takes_precedence_until_the_owner_deletes_it(tmp_path):
    own, file = tmp_path / "node.yaml", tmp_path / "settings.json"
    own.write_text("execution: {gpu: {foreign: share, headroom: 1GiB}}")
    file.write_bytes(encoded({"execution.gpu.foreign": "evict", "node.slots": "3"}))
    config = configuration.load(own, {}, {"node.slots": 1}, read_overlay(file))
    gpu = config.execution.gpu
    assert (gpu.foreign, gpu.headroom, config.node.slots) == ("evict", "1GiB", 3)
    file.write_bytes(encoded({"node.slots": "many"}))
    with pytest.raises(ConfigError, match=f"node.slots .from the remote settings in {file}"):
        configuration.load(own, {}, {}, read_overlay(file))
    file.unlink()
    assert configuration.load(own, {}, {}, read_overlay(file)).execution.gpu.foreign == "share"


def test_the_doctor_lists_settings_that_only_a_later_release_knows(tmp_path):
    folder = releases_folder(tmp_path)
    write_state(folder, State(current=Setup("9.0", "settings-1.json", 99)))
    (folder / "settings-1.json").write_bytes(encoded({"node.future": "1"}))
    config = configuration.load(None, {}, {"node.data": str(tmp_path)})
    release, settings = (finding.message for finding in upgrades(Subject(config, {})))
    assert release.endswith(str(folder / "9.0"))
    assert settings.endswith(f"{folder / 'settings-1.json'} take precedence: node.future=1")


@pytest.mark.parametrize(("installed", "is_told"), [("0.3.0", True), (__version__, False)])
def test_the_doctor_says_that_the_machines_commands_are_older(tmp_path, installed, is_told):
    config = configuration.load(None, {}, {"node.data": str(tmp_path)})
    launch = Launch(str(tmp_path), ("/nowhere/bin/jobd",), State(installed, Setup("remote")))
    commands = LocalMachine(config, launch, {}, lambda: None).status().commands
    found = upgrades(Subject(config, {}, Running(None, None, None, commands=commands)))
    told = [each.remedy for each in found if f"those of {installed}" in each.message]
    assert ["jobctl invite --node" in remedy for remedy in told] == [True] * is_told


def test_the_doctor_gives_the_cause_of_a_rollback_in_one_line(tmp_path):
    reason = "the node exited with code 1 during its trial. Its last output was:\nfirst\nlast"
    write_state(releases_folder(tmp_path), rolled_back(State(), reason))
    (finding,) = upgrades(Subject(configuration.load(None, {}, {"node.data": str(tmp_path)}), {}))
    assert finding.message.endswith("Its last output was: … last")
