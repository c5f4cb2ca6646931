"""After any edits, `apply --prune` leaves what a new cluster gets from the final files."""

from __future__ import annotations

import random
from collections import Counter

import pytest

from actors import limits
from tests.unit.cli.applied_folder import AT, CRON, EVENT, LATER, Folder, job, pipeline, webhook
from tests.unit.http.facade import facade

NAMES = "abcd"
EDITS = 14


def _kinds(name, path):
    """Return a spec of each kind. A webhook's path stays when its definition is renamed."""
    triggers = ["manual", CRON, {"cron": "@hourly"}, EVENT, webhook(path), AT, LATER]
    return [
        *(job(name, trigger) for trigger in (*triggers, {"delay": "1000d"})),
        *(pipeline(name, trigger) for trigger in ("manual", CRON, EVENT, webhook(path))),
        {"name": name, "on": "x", "webhook": {"url": "https://hook.invalid"}},
        {"name": name, "emit": "got:it"} | webhook(path),
    ]


def _edit(rng, files, number):
    """Return the files that one edit changes. None deletes a file."""
    stem = rng.choice(sorted(files) or ["none"])
    free_names = sorted(set(NAMES) - {spec["name"] for spec in files.values()})
    name = rng.choice(free_names) if free_names else None
    match rng.choice(["add", "kind", "kind", "kind", "content", "rename", "move", "delete"]):
        case _ if not files:
            return {"first": rng.choice(_kinds(name, "first"))}
        case "add" if name:
            return {f"f{number}": rng.choice(_kinds(name, f"p{number}"))}
        case "content" if "cmd" in files[stem]:
            return {stem: files[stem] | {"args": [rng.choice("xy")]}}
        case "rename" if name:
            return {stem: files[stem] | {"name": name}}
        case "move":
            return {stem: None, f"f{number}": files[stem]}
        case "delete" if len(files) > 1:
            return {stem: None}
    return {stem: rng.choice(_kinds(files[stem]["name"], f"of-{stem}-{number // 4}"))}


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


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_any_edits_end_as_a_new_cluster_would(served, jobctl, tmp_path, monkeypatch, seed):
    rng, folder, files = random.Random(seed), Folder(served, jobctl, tmp_path), {}
    for number in range(EDITS):
        changes = _edit(rng, files, number)
        files = {stem: spec for stem, spec in (files | changes).items() if spec}
        if len(changes) == 1 and all(changes.values()) and rng.random() < 0.3:
            folder.apply("--prune", "--yes", only=next(iter(changes)), **changes)
        else:
            folder.apply("--prune", "--yes", **changes)
        if rng.random() < 0.2:
            served.node.clock.time_ms += limits.IDEMPOTENCY_TTL_S * 1000
        if rng.random() < 0.2:
            monkeypatch.setenv("JOBD_TOKEN", served.do(served.node.mint, "read", "run", "write"))
    assert set(folder.results(folder.apply("--prune", "--yes"))) == {"unchanged"}
    with facade() as fresh:
        monkeypatch.setenv("JOBD_URL", fresh.url)
        monkeypatch.setenv("JOBD_TOKEN", fresh.token)
        (new := Folder(fresh, jobctl, tmp_path)).apply()
        assert _state(folder) == _state(new)
