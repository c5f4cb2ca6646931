"""A drain waits for transfers that make progress, and a removal asks only at a terminal."""

from types import SimpleNamespace

import click
import pytest

from jobd.cli.cluster import removal, sole_copies

MODEL = {"description": "the model", "size_bytes": None, "copying": True, "problem": None}


class Worker:
    """A lost or slow node whose model needs 200 s to leave, but stalls after `stalls_s`."""

    def __init__(self, stalls_s):
        self.client, self.stalls_s, self.now_s = self, stalls_s, 0

    def sleep(self, seconds):
        self.now_s += seconds

    def find(self, _):
        progress = min(self.now_s, self.stalls_s)
        found = {"data": [MODEL] * (progress < 200), "omitted": 0, "evacuating": False}
        return found | {"progress": progress, "name": "rented", "state": "lost"}

    persist = call = find


@pytest.mark.parametrize(("stalls_s", "waited_s", "left"), [(999, 200, []), (100, 145, [MODEL])])
def test_a_transfer_is_awaited_while_it_makes_progress(monkeypatch, stalls_s, waited_s, left):
    worker = Worker(stalls_s)
    clock = SimpleNamespace(sleep=worker.sleep, monotonic=lambda: worker.now_s)
    monkeypatch.setattr(sole_copies, "time", clock)
    assert sole_copies.await_transfers(worker, "w1")["data"] == left
    assert worker.now_s == waited_s


def test_a_removal_lists_the_data_and_asks_only_at_a_terminal(monkeypatch, capfd):
    monkeypatch.setattr("click.termui.visible_prompt_func", lambda _: "")
    removal.remove_node(Worker(0), "w1")
    assert "Only node rented has:\n  the model" in capfd.readouterr().err
    monkeypatch.setattr(removal, "is_attended", lambda: True)
    removal.remove_node(Worker(0), "w1", asks=False)
    with pytest.raises(click.Abort):
        removal.remove_node(Worker(0), "w1")


def test_an_evacuation_says_that_it_waits_for_a_node_that_has_died(monkeypatch, capfd):
    steps = [(True, 1), (True, None), (True, None), (True, 2), (False, None)]
    found = ({"data": [MODEL], "evacuating": is_on, "progress": count} for is_on, count in steps)
    client = SimpleNamespace(**dict.fromkeys(("find", "call", "persist"), lambda _: next(found)))
    monkeypatch.setattr(sole_copies, "_LOOK_S", 0)
    sole_copies.await_transfers(SimpleNamespace(client=client), "w1")
    first, silence, last = capfd.readouterr().err.splitlines()
    assert first == last == "copying the model" and "doesn't respond" in silence


def test_a_drain_advises_a_move_only_to_a_node_that_fits(capfd):
    sole_copies.note_stranded("pc", {"stranded": {"gpu1": "", "mail": "cloud", "gpu2": ""}})
    assert capfd.readouterr().err.splitlines()[1:] == [
        "  jobctl job update mail --node cloud",
        "No other node fits 2 jobs of node pc.",
    ]
