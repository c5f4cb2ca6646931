"""A restored node takes its predecessor's place (see `core/cluster/restore.py`)."""

import msgspec
import pytest

from actors.core.cluster.adoption import adopt, awaited_worker, is_replaced
from actors.core.cluster.node_state import describe
from actors.core.cluster.peers import Peers
from actors.core.cluster.restore import starting_txns, succession
from actors.core.health.nodes import node_problems
from actors.core.security.recovery import lost_voter
from actors.errors import ConfigError, Conflict
from actors.model import keys
from actors.model.certificate import Authority, Recovery
from actors.model.codec import decode, encode
from actors.model.health import HealthFinding, HealthRecord
from actors.model.level import FLOOR, Level
from actors.model.node import NodeProfile, NodeRecord
from actors.model.resources import Resources
from actors.model.secret import SealKey
from actors.model.session import Session
from jobd.node import config
from jobd.node.backup.inheritance import hand_over, settings_of
from jobd.node.config.portable import INHERITED, LOCAL, NAMED, PORTABLE
from tests.unit.backup.leaped_state import state_of

OLD = {
    "JOBD_CFG_HOOKS__ALLOWED_NETWORKS": "10.1.0.0/16",
    "JOBD_CFG_STORAGE__HISTORY__RETENTION": "900d",
    "JOBD_CFG_STORAGE__HISTORY__PARQUET": "false",
    "JOBD_CFG_NODE__SLOTS": "64",
    "JOBD_CFG_HTTP__BIND": "10.0.0.5:8080",
    "JOBD_CFG_EXECUTION__INHERIT_ENV": "HF_TOKEN=swordfish",
    "JOBD_CFG_TELEMETRY__OTLP_ENDPOINT": "http://me:swordfish@traces:4318",
}


def stored(name="cloud", environment=OLD, **fields):
    profile = NodeProfile(1, Resources(), (), {"zone": "007"})
    settings = settings_of(config.load(None, environment, {}))
    return decode("node", encode(NodeRecord(name, profile=profile, settings=settings, **fields)))


def started(data, **environment):
    return config.load(None, environment, {"node.data": str(data)}, inherits=True)


def restored(record):
    problem = HealthRecord(problem=HealthFinding("disk_full", 1, "the disk is full"))
    state = state_of(
        {
            keys.LEVEL: Level(FLOOR),
            keys.node("old"): record,
            keys.session("old"): Session("up", 1, 1, record.name),
            keys.health("node/old/disk_full"): problem,
        }
    )
    for txn in starting_txns(state, cluster="c", backup=9, made_ms=5, now_ms=9, sealing=()):
        state.apply(txn)
    state.apply(succession(state, "old", record, "new", 9))
    return state


def test_every_key_is_classified_once():
    """Add a new key to one of the groups in `jobd/node/config/portable.py`."""
    assert sorted((*PORTABLE, *NAMED, *LOCAL)) == sorted(config._types())


def test_portable_settings_move_and_the_others_are_named(tmp_path):
    """A server that is restored on a new machine must not keep the old addresses (rke2#968)."""
    told = hand_over(stored(), tmp_path)
    new = started(tmp_path)
    assert (new.node.name, new.node.labels, new.node.slots) == ("cloud", {"zone": "007"}, 0)
    assert new.hooks.allowed_networks == ("10.1.0.0/16",)
    assert (new.storage.history.keep_days, new.storage.history.parquet) == (900, False)
    assert new.http == config.Config().http
    assert told[1].endswith(": execution.inherit_env, node.slots, telemetry.otlp_endpoint")


def test_no_secret_reaches_the_state():
    assert b"swordfish" not in encode(stored())


def test_the_new_machine_wins_even_with_a_default(tmp_path):
    hand_over(stored(), tmp_path)
    new = started(
        tmp_path,
        JOBD_CFG_NODE__NAME="sky",
        JOBD_CFG_HOOKS__ALLOWED_NETWORKS="",
        JOBD_CFG_STORAGE__HISTORY__PARQUET="true",
    )
    assert (new.node.name, new.hooks.allowed_networks) == ("sky", ())
    assert (new.storage.history.keep_days, new.storage.history.parquet) == (900, True)


def test_settings_survive_a_second_restore(tmp_path):
    hand_over(stored(), tmp_path)
    assert settings_of(started(tmp_path)).values == stored().settings.values


def test_the_inherited_file_sets_only_portable_keys(tmp_path):
    (tmp_path / INHERITED).write_text("auth: {enabled: false}")
    with pytest.raises(ConfigError, match=r"auth \(from .*inherited.yaml\) is not a key"):
        started(tmp_path)


def test_settings_that_would_not_fit_the_record_are_only_named(tmp_path):
    many = {"JOBD_CFG_HTTP__ALLOWED_HOSTS": ",".join(f"host{n}" for n in range(10_000))}
    assert hand_over(stored(environment=many), tmp_path)[1].endswith(": http.allowed_hosts")


def test_a_host_name_that_is_no_valid_setting_does_not_stop_the_start(tmp_path):
    hand_over(stored("büro"), tmp_path)
    assert started(tmp_path).node.name == ""


def test_a_record_of_release_0_4_passes_on_its_name_and_labels(tmp_path):
    """A restore must read what an older version has stored (nomad#24412)."""
    old = b"\x05" + msgspec.msgpack.encode(msgspec.structs.astuple(stored())[:-1])
    hand_over(decode("node", old), tmp_path)
    assert started(tmp_path).node.labels == {"zone": "007"}


@pytest.mark.parametrize(("drain", "is_cordoned"), [("", True), ("requeue", False)])
def test_the_cordon_stays_but_a_drain_ends(drain, is_cordoned):
    """A node that was about to be removed must be usable after a restore (k3s#8659)."""
    state = restored(stored(cordoned=True, drain=drain))
    state.apply(describe(state, "new", NodeRecord("cloud", "a:1"), now_ms=10))
    record = state.get(keys.node("new")).record
    assert (record.cordoned, record.drain) == (is_cordoned, "")


def test_nothing_waits_for_the_predecessor_or_complains_about_it():
    """The old server must not linger as a broken node (k3s#4740)."""
    state = restored(stored(worker=True))
    assert is_replaced(state, "old") and awaited_worker(state, "old") is None
    assert node_problems(state, Peers("new"), {}, 10) == {}
    with pytest.raises(Conflict, match="has taken its place"):
        adopt(state, "old", 10)


@pytest.mark.parametrize("has_link_keys", [True, False])
def test_a_workers_backup_replaces_the_voter_with_the_public_name(has_link_keys):
    wraps = {name: SealKey(name.encode(), b"", b"", b"") for name in "bc"}
    link_keys = {wrap.recipient: wrap for wrap in wraps.values() if has_link_keys}
    nodes = {
        keys.node(name): NodeRecord(name, f"{name}:1", key=name.encode(), seal_key=name.encode())
        for name in "abc"
    }
    state = state_of({keys.AUTHORITY: Authority(b"", tuple(wraps.values())), **nodes})
    found = [lost_voter(state, Recovery(b"", b"", link_keys), host)[0] for host in ("c", "a", "")]
    assert found == ["c", "b", "b"]
