"""The key `build`: its form, the image's name, and the nodes that accept it."""

from __future__ import annotations

from pathlib import Path

import msgspec
import pytest

from actors.core.job.caching.cache_key import parts_of
from actors.core.placement import NodeRoom, feasible, fits, shape_of
from actors.core.supervisor.isolation import offered
from actors.errors import InvalidSpec
from jobd.api.jobs.written_job import written_job
from jobd.client.spec_changes import changed
from jobd.node.config import Config, ExecutionSection
from jobd.node.wiring.capacity import own_capacity
from jobd.node.wiring.execution import _configured
from tests.unit.spec.containers import spec_of

SENT = {"set": "a" * 64, "args": {"A": "1", "wait_ms": "2"}}


def built(build=SENT, **keys):
    return spec_of({"image": None, "build": build, **keys})


def test_the_name_depends_on_the_inputs_but_not_on_their_spelling():
    same = {"context": "elsewhere", "dockerfile": "./Dockerfile", "args": ["wait_ms=2", "A=1"]}
    assert built(SENT | same).image == built().image
    changes = ({}, {"set": "b" * 64}, {"dockerfile": "D"}, {"args": {"A": 1}}, {"target": "t"})
    assert len({built(SENT | change).image for change in changes}) == len(changes)


def test_a_build_needs_new_nodes_and_reads_back():
    assert written_job(built())["build"] == SENT


def test_no_cache_needs_new_nodes_and_changes_neither_the_image_nor_the_cache_key():
    fresh = built(SENT | {"no_cache": True})
    assert fresh.image == built().image
    assert parts_of(None, fresh) == parts_of(None, built())


def test_an_image_and_a_build_replace_each_other_in_a_resume():
    assert changed({"image": "a"}, {"build": "."}) == {"build": "."}
    assert changed({"build": SENT}, {"image": "a"}) == {"image": "a"}


@pytest.mark.parametrize(
    ("keys", "words"),
    [
        ({"image": "a"}, "remove either image or build"),
        ({"pull": "never"}, "remove `pull: never`"),
        ({"placement": {"pool": "p"}}, "docker build --push"),
        ({"build": {"args": ["HOME"]}}, "write HOME=VALUE"),
        ({"build": {"args": {"HOME": None}}}, "expected text"),
        ({"build": {"ssh": ["default"]}}, "gets no SSH agent"),
        ({"cache": "1d"}, "the base image of a build"),
    ],
)
def test_keys_that_a_build_cannot_follow_are_refused(keys, words):
    with pytest.raises(InvalidSpec, match=words):
        built(**keys)


@pytest.mark.parametrize(
    ("settings", "is_allowed"),
    [
        ({}, True),
        ({"isolate": True}, False),
        ({"container": {"allowed_images": ["*"]}}, False),
        ({"container": {"allow_builds": False}}, False),
        ({"isolate": True, "container": {"allowed_images": ["a"], "allow_builds": True}}, True),
    ],
)
def test_a_restricted_node_builds_only_if_its_owner_allows_that(settings, is_allowed):
    rules = _configured(msgspec.convert(settings, ExecutionSection), Path())["container"].rules
    assert rules.allows(built().image) == is_allowed


def room_with(settings) -> NodeRoom:
    config = msgspec.convert({"execution": {"container": settings}}, Config)
    total = own_capacity("id", "pc", config)
    return NodeRoom(total._replace(executors=offered(["container"], total.executors)))


@pytest.mark.parametrize(
    "settings", [{"allow_builds": False}, {"allowed_images": ["*"]}, {"engine": "cri+unix:///a"}]
)
def test_a_build_is_placed_only_on_a_node_that_builds(settings):
    refusing, pulled = room_with(settings), spec_of({})
    assert fits(built(), room_with({}))
    assert fits(pulled, refusing)
    assert not fits(built(), refusing)
    assert shape_of(built()) != shape_of(pulled)  # or a waiting build would hold up other jobs
    (reason,) = feasible(built(), refusing)
    assert reason.permanent
    assert "docker build --push" in reason.message
