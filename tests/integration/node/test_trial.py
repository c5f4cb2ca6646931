"""A lone node on trial, which has no other node to tell it that the level can rise."""

from __future__ import annotations

from actors.model.codec import SCHEMA
from jobd.upgrade.launch import Launch
from jobd.upgrade.state import Installation, Setup, State, before_start, begun, on_trial
from jobd.upgrade.state_file import releases_folder
from tests.integration.node_process import NodeProcess, until


def test_the_level_rises_only_once_the_trial_is_confirmed(tmp_path):
    node = NodeProcess(tmp_path / "data")
    folder = releases_folder(node.data)
    state = on_trial(begun(State(), "1", "upgrade"), Setup(schema=SCHEMA), SCHEMA - 1)
    state = before_start(state, Installation("", SCHEMA), bool)
    node.environment = Launch(str(folder), ("jobd",), state).environment

    def level():
        return node.call("GET", "/cluster")["level"]

    try:
        node.start()
        until(lambda: level() >= SCHEMA - 1)
        assert level() == SCHEMA - 1 or (folder / "state.json").exists()
        until(lambda: level() == SCHEMA, 120)
        assert (folder / "state.json").exists()
    finally:
        node.end()
