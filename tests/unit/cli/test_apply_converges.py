"""After any edits, `apply --prune` leaves what a new cluster gets from the final files.

Wherever the connection is cut, each name has its old or its new definition.
"""

from __future__ import annotations

import random
import shutil
from collections import Counter
from contextlib import suppress

import pytest

from actors import limits
from jobd.cli.base.client import Client
from tests.support.seeds import chosen_seeds
from tests.unit.cli.applied_folder import (
    AT,
    CRON,
    EVENT,
    LATER,
    PAUSED,
    RECORD_TYPES,
    Folder,
    job,
    pipeline,
    webhook,
)
from tests.unit.http.facade import facade

pytestmark = pytest.mark.sampled

NAMES = "abcd"
EDITS = 14
FOLDERS = ("", "", "etl/", "etl/old/")
ANCHOR = job("anchor", webhook("taken"))  # it is never edited, and its path causes the conflicts


def _kinds(name, path):
    """Return a spec of each kind. A webhook's path stays when its definition is renamed."""
    triggers = ["manual", CRON, PAUSED, {"cron": "@hourly"}, EVENT, webhook(path), AT, LATER]
    return [
        *(job(name, trigger) for trigger in (*triggers, {"delay": "1000d"})),
        *(pipeline(name, trigger) for trigger in ("manual", CRON, PAUSED, EVENT, webhook(path))),
        {"name": name, "on": "x", "webhook": {"url": "https://hook.invalid"}},
        {"name": name, "emit": "got:it"} | webhook(path),
    ]


def _edit(rng, files, number):
    """Return the files that one edit changes. None deletes a file."""
    stem = rng.choice(sorted(files) or ["none"])
    free_names = sorted(set(NAMES) - {spec["name"] for spec in files.values()})
    name = rng.choice(free_names) if free_names else None
    new_stem = f"{rng.choice(FOLDERS)}f{number}"
    match rng.choice(["add", "kind", "kind", "kind", "content", "rename", "move", "delete"]):
        case _ if not files:
            return {"first": rng.choice(_kinds(name, "first"))}
        case "add" if name:
            return {new_stem: rng.choice(_kinds(name, f"p{number}"))}
        case "content" if "cmd" in files[stem]:
            return {stem: files[stem] | {"args": [rng.choice("xy")]}}
        case "rename" if name:
            return {stem: files[stem] | {"name": name}}
        case "move":
            return {stem: None, new_stem: files[stem]}
        case "delete" if len(files) > 1:
            return {stem: None}
    return {
        stem: rng.choice(_kinds(files[stem]["name"], f"of-{stem.rpartition('/')[2]}-{number // 4}"))
    }


def _state(folder):
    """Return the spec of each definition, and those of the jobs that haven't been cancelled."""

    def get(id_):
        noun, _, name = id_.partition("/")
        return folder.served.api("GET", f"/{noun}s/{name}").json

    keys = ("spec", "recurrence", "starts", "event", "webhook")
    jobs = [get(f"job/{each}") for each in folder.jobs()]
    return (
        {id_: [stored.get(key) for key in keys] for id_ in folder.there() for stored in [get(id_)]},
        Counter(str(each["spec"]) for each in jobs if each["state"] != "cancelled"),
    )


def _definition(state, name):
    """Return everything that is stored under a name, with its pause."""
    entries = {kind: state.get(f"{kind}/{name}") for kind in (*RECORD_TYPES, "template")}
    fields = ("argv", "definition", "events", "paused", "recurrence", "target", "webhook")
    return {
        kind: [getattr(entry.record, field, None) for field in fields]
        for kind, entry in entries.items()
        if entry
    }


def _starts_itself(spec):
    trigger = spec.get("trigger")
    is_lasting = isinstance(trigger, dict) and not trigger.keys() & {"at", "delay"}
    return is_lasting or "emit" in spec


class _Cut(BaseException):
    """The connection is gone, and jobctl gets no chance to repair anything."""


class _Repository:
    """A checkout that is edited and applied, and a model of the pauses that should result."""

    def __init__(self, folder, seed, monkeypatch):
        self.folder, self.rng, self.monkeypatch = folder, random.Random(seed), monkeypatch
        self.is_named = bool(seed % 2)
        self.flags = ("--prune", "--yes", *(("--set", "web") if self.is_named else ()))
        self.files, self.paused_by_hand = {}, set()
        folder.apply(*self.flags, anchor=ANCHOR)

    def definitions(self):
        served = self.folder.served
        return served.do(lambda: {name: _definition(served.node.state, name) for name in NAMES})

    def edit(self, number):
        changes = _edit(self.rng, self.files, number)
        self.files = {stem: spec for stem, spec in (self.files | changes).items() if spec}
        self.folder.write(**changes)
        for subfolder in ("etl/old", "etl"):
            with suppress(OSError):  # as in Git, only an empty folder disappears
                (self.folder.path / subfolder).rmdir()
        is_one_file = len(changes) == 1 and all(changes.values()) and not self.is_named
        self.apply(next(iter(changes)) if is_one_file and self.rng.random() < 0.3 else "")

    def apply(self, only):
        """Apply with a cut and then without, and look at the cluster after every request."""
        seen, call, cut_after = [self.definitions()], Client.call, self.rng.randrange(1, 20)

        def watched(client, asked):
            try:
                return call(client, asked)
            finally:
                seen.append(self.definitions())
                if len(seen) - 1 == cut_after:
                    raise _Cut

        with self.monkeypatch.context() as patch:
            patch.setattr(Client, "call", watched)
            try:
                self.folder.apply("-R", *self.flags, only=only)
            except _Cut:
                self.folder.apply("-R", *self.flags, only=only)
        for state in seen:
            for name in NAMES:
                assert state[name] in (seen[0][name], seen[-1][name])

    def check_pauses(self):
        for name in sorted(self.paused_by_hand):
            if any(spec["name"] == name and _starts_itself(spec) for spec in self.files.values()):
                continue
            self.paused_by_hand.remove(name)
            self._send("resume", name)
        for spec in self.files.values():
            is_paused = spec["name"] in self.paused_by_hand or spec.get("trigger") == PAUSED
            assert self.folder.is_paused(spec["name"]) == is_paused

    def pause(self):
        spec = self.rng.choice(list(self.files.values()))
        if _starts_itself(spec):
            self._send("pause", spec["name"])
            self.paused_by_hand.add(spec["name"])

    def _send(self, verb, name):
        for noun in ("schedules", "triggers"):
            self.folder.served.api("POST", f"/{noun}/{name}/{verb}")

    def conflict(self):
        stem, before = self.rng.choice(sorted(self.files)), self.definitions()
        rival = self.rng.choice([job, pipeline])(self.files[stem]["name"], ANCHOR["trigger"])
        self.folder.apply("-R", *self.flags, code=76, **{stem: rival})
        assert self.definitions() == before
        self.folder.write(**{stem: self.files[stem]})

    def apply_without_subfolders(self):
        before = self.definitions(), self.folder.jobs("scheduled")
        self.folder.apply(*self.flags)
        assert (self.definitions(), self.folder.jobs("scheduled")) == before

    def apply_on_a_laptop(self):
        clone = shutil.copytree(self.folder.path, self.folder.path.with_name("clone"))
        laptop = Folder(self.folder.served, self.folder.jobctl, clone)
        with self.monkeypatch.context() as patch:
            patch.setattr("socket.gethostname", lambda: "laptop")
            assert set(laptop.results(laptop.apply("-R", "--prune", "--yes"))) == {"unchanged"}
        shutil.rmtree(clone)
        if not self.is_named:  # without a name, the folder that was applied last is the owner
            self.folder.apply("-R")


@pytest.mark.slow
@pytest.mark.parametrize("seed", chosen_seeds() or range(4))
def test_any_edits_end_as_a_new_cluster_would(served, jobctl, tmp_path, monkeypatch, seed):
    folder = Folder(served, jobctl, tmp_path / "jobs")
    repo = _Repository(folder, seed, monkeypatch)
    others = [repo.pause, repo.conflict, repo.apply_without_subfolders, repo.apply_on_a_laptop]
    for number in range(EDITS):
        repo.edit(number)
        repo.check_pauses()
        repo.rng.choice(others)()
        if repo.rng.random() < 0.2:
            served.node.clock.time_ms += limits.IDEMPOTENCY_TTL_S * 1000
        if repo.rng.random() < 0.2:
            monkeypatch.setenv("JOBD_TOKEN", served.do(served.node.mint, "read", "run", "write"))
    assert set(folder.results(folder.apply("-R", *repo.flags))) == {"unchanged"}
    with facade() as fresh:
        monkeypatch.setenv("JOBD_URL", fresh.url)
        monkeypatch.setenv("JOBD_TOKEN", fresh.token)
        (new := Folder(fresh, jobctl, folder.path)).apply("-R")
        assert _state(folder) == _state(new)
