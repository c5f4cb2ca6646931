"""Each kind of definition is saved, run, paused, edited, retried, replaced, renamed and pruned."""

from __future__ import annotations

import json

import pytest

from tests.unit.cli.applied_folder import AT, CRON, EVENT, Folder, job, pipeline, webhook
from tests.unit.pipelines.over_http import advance, end

pytestmark = pytest.mark.sampled

# The spec, its noun, and the noun under which it is paused, if it can be.
KINDS = {
    "manual job": (job("a", "manual"), "trigger", "trigger"),
    "cron job": (job("a", CRON), "schedule", "schedule"),
    "event job": (job("a", EVENT), "trigger", "trigger"),
    "webhook job": (job("a", webhook("in")), "trigger", "trigger"),
    "stream job": (job("a", {"stream": {"topic": "t", "group": "g"}}), "trigger", "trigger"),
    "server": (job("a", {"serve": {"idle": "1m"}}), "trigger", "trigger"),
    "manual pipeline": (pipeline("a", "manual"), "pipeline", None),
    "timed pipeline": (pipeline("a", AT), "pipeline", "schedule"),
    "cron pipeline": (pipeline("a", CRON), "pipeline", "schedule"),
    "event pipeline": (pipeline("a", EVENT), "pipeline", "trigger"),
    "webhook pipeline": (pipeline("a", webhook("in")), "pipeline", "trigger"),
    "emitter": ({"name": "a", "emit": "got:it"} | webhook("in"), "trigger", "trigger"),
    "hook": ({"name": "a", "on": "x", "job": job("a")}, "hook", None),
}
NOT_RUN_BY_HAND = ("server", "emitter", "hook")


def _with_word(spec, word):
    keys = {"environment": {"WORD": word}, "retry": {"max_attempts": 1}}
    if "jobs" in spec:
        return spec | {"jobs": {"step": spec["jobs"]["step"] | keys}}
    if "job" in spec:
        return spec | {"job": spec["job"] | keys}
    return spec | ({"emit": word} if "emit" in spec else keys)


def _ids(kind, name="a"):
    return {f"{noun}/{name}" for noun in KINDS[kind][1:] if noun}


def _word_of(served, started, is_run):
    found = served.api("GET", f"/runs/{started}/definition" if is_run else f"/jobs/{started}")
    return next(word for word in ("before", "after") if f'"{word}"' in json.dumps(found.json))


def _is_paused(served, noun):
    stored = served.api("GET", f"/{noun}s/a").json
    return stored.get("paused") or stored.get("state") == "paused"


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_the_life_of_a_definition(served, jobctl, tmp_path, kind):
    spec, noun, paused_as = KINDS[kind]
    folder, is_run = Folder(served, jobctl, tmp_path), noun == "pipeline"

    assert folder.results(folder.apply(a=_with_word(spec, "before"))) == ["created"]
    assert (folder.there(), folder.jobs()) == (_ids(kind), [])

    if kind not in NOT_RUN_BY_HAND:
        old = jobctl("trigger", "run", "a", code=0).text.strip()
        assert _word_of(served, old, is_run) == "before"
        if is_run:
            served.do(advance, served, old)
            end(served, old, "step", good=False)
        else:
            served.do(served.node.run, old, code=1)
    if paused_as:
        jobctl(noun, "pause", "a", code=0)

    edited = folder.results(folder.apply(a=_with_word(spec, "after")))
    assert edited == ["changed" if "type" in spec else "updated"]
    if paused_as:
        assert _is_paused(served, paused_as), "an edit doesn't resume it"
        jobctl(noun, "resume", "a", code=0)
        assert not _is_paused(served, paused_as)

    if kind not in NOT_RUN_BY_HAND:
        new = jobctl("retry", old, "--latest", code=0).text.strip()
        assert _word_of(served, new, is_run) == "after"

    started = folder.jobs()
    for other in list(KINDS)[list(KINDS).index(kind) + 1 :]:  # each pair, in both directions
        for each in (other, kind):
            folder.apply(a=KINDS[each][0])
            assert folder.there() == _ids(each), f"between {kind} and {other}"

    folder.apply("--prune", "--yes", a=spec | {"name": "b"})
    assert folder.there() == _ids(kind, "b")

    folder.apply("--prune", "--yes", a=None, other=pipeline("other"))
    assert (folder.there(), folder.jobs()) == ({"pipeline/other"}, started)
