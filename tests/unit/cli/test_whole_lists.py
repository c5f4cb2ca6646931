"""A list for a program has every item, and a table says if it has only the first ones."""

import json

import pytest
import yaml

from jobd.cli.base import whole_lists

COUNT = 52
LISTS = ["job list", "queue", "event list --type a", "kv list n", "schedule list"]


@pytest.fixture
def full(served, monkeypatch):
    monkeypatch.setattr(whole_lists, "_PAGE", 20)
    job = {"type": "command", "cmd": "true"}
    binary = {"Content-Type": "application/octet-stream"}
    for n in range(COUNT):
        served.api("POST", "/jobs", job | {"name": "a"})
        served.api("POST", "/jobs", job | {"name": f"s{n}", "trigger": {"cron": "0 3 * * *"}})
        served.api("POST", "/events", {"type": "a"})
        assert served.api("PUT", f"/kv/n/k{n}", b"1", headers=binary).status < 300


def test_a_program_gets_every_item_unless_it_sets_a_limit(full, jobctl):
    for line in LISTS:
        words = line.split()
        assert len(set(jobctl(*words, "-o", "name", code=0).out.splitlines())) == COUNT, line
        for form, read in (("json", json.loads), ("yaml", yaml.safe_load)):
            body = read(jobctl(*words, "-o", form, code=0).text)
            assert len(body["items"]) == COUNT and not body.get("next_cursor"), line
        assert len(jobctl(*words, "-o", "name", "--limit", "3", code=0).out.splitlines()) == 3


def test_a_table_says_how_to_get_the_rest(full, jobctl):
    for words in (line.split() for line in LISTS if line != "queue"):
        first = jobctl(*words, code=0)
        rest = jobctl(*words, *first.err.split("continue with ")[1].split(), code=0)
        assert (len(first.out.splitlines()), len(rest.out.splitlines())) == (51, 3), words
        assert not rest.err


def test_a_queue_that_is_too_long_for_a_program_is_an_error(full, jobctl, monkeypatch):
    monkeypatch.setattr("jobd.cli.jobs.queue.LIST_ITEMS", COUNT - 1)
    ran = jobctl("queue", "-o", "name")
    assert ran.code != 0 and not ran.out and "job list --state" in ran.err
