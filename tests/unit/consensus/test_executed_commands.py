"""Which executed commands are still had for who lags."""

from __future__ import annotations

import pytest

from actors import limits
from actors.core.consensus.catch_up import SILENT_MS, CatchUp
from actors.core.consensus.executed_commands import ExecutedCommand, ExecutedCommands
from actors.core.consensus.group import Behind, Sending
from actors.core.consensus.messages import Fetch, Fetched, Packet


@pytest.fixture
def past(monkeypatch: pytest.MonkeyPatch) -> ExecutedCommands:
    """Ten commands of 10 bytes, twice what is had for who is silent."""
    monkeypatch.setattr(limits, "RETAINED_BYTES", 50)
    monkeypatch.setattr(limits, "RETAINED_LIVE_BYTES", 80)
    past = ExecutedCommands()
    for number in range(1, 11):
        past.add(ExecutedCommand(1, number, (1, 1, number), b"x" * 10), None)
    return past


@pytest.mark.parametrize(
    ("upto", "lacked_from", "oldest"),
    [
        (10, None, 11),  # everybody has them
        (0, None, 6),  # nobody near lacks any
        (0, 4, 4),  # a node that is near lacks those from 4 on
        (5, 4, 6),  # though its image has them by now
        (0, 1, 3),  # it lacks more than there is room for
    ],
)
def test_more_is_kept_for_a_node_that_is_near(
    past: ExecutedCommands, upto: int, lacked_from: int | None, oldest: int
) -> None:
    past.drop(upto, lacked_from)
    assert past.oldest == oldest


def test_a_node_counts_as_near_for_as_long_as_a_restart_takes() -> None:
    catch_up = CatchUp(ExecutedCommands())
    assert catch_up.lacked_from(0) is None
    catch_up.heard("b", _packet(imaged=7), 1_000)
    catch_up.heard("c", _packet(imaged=3), 0)
    assert catch_up.lacked_from(SILENT_MS - 1) == 4
    assert catch_up.lacked_from(SILENT_MS) == 8
    assert catch_up.lacked_from(SILENT_MS + 1_000) is None


def test_what_is_executed_while_a_snapshot_is_sent_is_had_for_who_takes_it() -> None:
    catch_up = CatchUp(ExecutedCommands())
    catch_up.sending(Sending("new", 5), 0)
    assert catch_up.kept_from(["me"], "me", 20, 0) == 5
    assert catch_up.lacked_from(0) == 6
    catch_up.heard("new", _packet(imaged=12), 0)  # it runs now
    catch_up.sending(Sending("new", 30), 0)
    assert catch_up.kept_from(["me"], "me", 20, 0) == 12


@pytest.mark.parametrize(("hours", "dropped"), [(16, 12), (24, 20)])
def test_commands_are_kept_for_a_worker_that_sleeps_for_a_night(hours: int, dropped: int) -> None:
    catch_up = CatchUp(ExecutedCommands())
    catch_up.heard("pc", _packet(imaged=12), 0)
    assert catch_up.kept_from(["me"], "me", 20, hours * 3_600_000) == dropped


def test_a_snapshot_is_needed_only_when_nobody_has_the_commands() -> None:
    catch_up = CatchUp(ExecutedCommands())
    too_old = Fetched(first=1, commands=(), oldest=5)
    for node in ("a", "b"):
        assert catch_up.take_behind() is None
        assert catch_up.question(["a", "b"], 0, is_learner=True) == (node, Fetch(1))
        catch_up.too_old(node, too_old, 0)
    assert catch_up.take_behind() == Behind("b", 0)


def test_who_had_the_last_commands_is_asked_for_the_next_ones() -> None:
    past = ExecutedCommands()
    catch_up = CatchUp(past)
    assert catch_up.question(["a", "b"], 0, is_learner=True) == ("a", Fetch(1))
    catch_up.too_old("a", Fetched(first=1, commands=(), oldest=5), 0)
    assert catch_up.question(["a", "b"], 0, is_learner=True) == ("b", Fetch(1))
    past.add(ExecutedCommand(1, 1, (1, 1, 1), b""), None)
    assert catch_up.question(["a", "b"], 0, is_learner=True) == ("b", Fetch(2))
    assert catch_up.take_behind() is None


def _packet(imaged: int) -> Packet:
    return Packet("c1", 1, 1, 1, imaged, imaged, 0, (), 0, ())
