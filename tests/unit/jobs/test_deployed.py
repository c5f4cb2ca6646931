"""Calls by name: each starts on the current version of its app, unless it has to keep its own."""

from __future__ import annotations

import pytest

from actors import limits
from actors.core import job
from actors.core.deploy.contents import contents_of
from actors.core.deploy.requests import delete_app, put_app
from actors.core.files.references import is_referenced
from actors.core.job.apps.deployed import find_function
from actors.core.job.attempt.launch import ending
from actors.core.spec.job import job_from_mapping
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.errors import InvalidSpec, NotFound
from actors.model import keys
from actors.model.app import AppCall, AppCode, Function
from actors.model.codec import SCHEMA
from tests.unit.jobs.file_sets import A, B, store
from tests.unit.jobs.given import Given
from tests.unit.jobs.large_inputs import contents, eviction

TEXT = {"properties": {"text": {"type": "string"}}, "additionalProperties": False}
RETRY = {"max_attempts": 2}


@pytest.fixture
def given():
    given = Given()
    given.set_level(SCHEMA)
    return given


def deploy(given, code="1", name="f", principal="deployer", fixed=None, **own):
    base = {"name": "f", "type": "python", "function": "f", "code": code}
    app = AppCode([base], {name: Function(keys=own, fixed=fixed or {})})
    who = {"principal": principal, "is_checked": True, "now_ms": given.now}
    if txn := put_app(given.state, "shop", contents_of(app), **who):
        given.commit(txn)


def call(given, priority=None, **arguments):
    mark = AppCall("shop", "f", priority=priority)
    return given.accept(type="python", app_call=mark, input=arguments, has_input=True)


def spec_of(given, job_id):
    return job.whole(given.state, given.state.get(keys.spec(job_id)).record)


def started(given, job_id):
    """Do what is due until the job has started, and return its code."""
    while job.due_at(given.state, keys.job(job_id)) is not None:
        given.due(keys.job(job_id))
    given.attempt = given.claim(job_id)
    return spec_of(given, job_id).backend["code"]


def test_a_call_acts_as_the_deployer_and_records_its_caller(given):
    deploy(given, fixed={"task": "send"}, priority=7)
    first, second = call(given, task="os.system"), call(given, priority=60)
    assert spec_of(given, first).input == {"task": "send"}
    record = given.job(first)
    assert (record.principal, record.caller, record.priority) == ("deployer", "t1", 7)
    assert given.job(second).priority == 60
    assert given.state.jobs.calls_of("t1") == 2
    given.finish(given.claim(first))
    assert given.state.jobs.calls_of("t1") == 1


def test_no_call_starts_on_an_outdated_version(given):
    deploy(given)
    queued = call(given, text="a")
    late_claim = given.try_claim(queued)
    deploy(given, "2", principal="colleague", resources={"memory": "1GiB"}, priority=9)
    assert given.conflicts(late_claim)
    assert given.try_claim(queued).reason == "version"
    assert started(given, queued) == "2"
    spec, record = spec_of(given, queued), given.job(queued)
    assert (spec.app_call.version, spec.resources.memory_bytes) == (2, 2**30)
    assert (spec.input, record.principal, record.priority) == ({"text": "a"}, "colleague", 9)


def test_the_same_code_is_no_new_version(given):
    deploy(given)
    queued = call(given)
    deploy(given)
    assert job.due_at(given.state, keys.job(queued)) is None


@pytest.mark.parametrize(
    ("own", "code"), [({}, "2"), ({"durable": True}, "1"), ({"checkpoint": {}}, "1")]
)
def test_a_later_attempt_gets_the_new_version_unless_it_has_state(given, own, code):
    deploy(given, "0", retry=RETRY, **own)
    job_id = call(given)
    deploy(given, "1", retry=RETRY, **own)
    assert started(given, job_id) == "1"
    deploy(given, "2", retry=RETRY, **own)
    given.finish(given.attempt, "failed", exit_code=1)
    assert started(given, job_id) == code


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ({"name": "g"}, "it can't run on version 2: the app shop has no function f"),
        ({"input_schema": TEXT}, "its arguments don't fit version 2"),
    ],
)
def test_a_call_that_no_longer_fits_names_both_versions_and_can_be_retried(given, change, cause):
    deploy(given)
    job_id = call(given, text=1)
    deploy(given, "2", **change)
    assert given.due(keys.job(job_id)) == ["jobd:job:failed"]
    assert given.job(job_id).detail.startswith(f"it was queued for version 1 of shop, but {cause}")
    deploy(given, "3")
    who = {"now_ms": given.now, "principal": "t1", "body_hash": ""}
    given.commit(job.retry_job(given.state, job_id, new := job_id[:-1] + "z", **who))
    assert started(given, new) == "3"


def test_a_model_that_only_the_job_can_check_names_both_versions_too(given):
    deploy(given)
    job_id = call(given)
    deploy(given, "2")
    started(given, job_id)
    exit_ = ExitRecord(reason="exit", obstacle="input", code=1, detail="Field required")
    detail = ending(exit_, spec_of(given, job_id), None).detail
    assert "version 1 of shop" in detail and detail.endswith("version 2: Field required")


def test_a_call_does_not_mistake_a_recreated_app_for_its_own(given):
    deploy(given)
    failing, surviving = call(given), call(given)
    given.commit(delete_app(given.state, "shop", given.now))
    given.due(keys.job(failing))
    assert given.job(failing).detail.endswith("the app shop has been deleted")
    deploy(given, "other")
    assert started(given, surviving) == "other"


def test_old_code_and_files_go_with_their_last_user(given):
    store(given, A, copies="majority")
    store(given, B, copies="majority")
    deploy(given, "1" * 5000, files=[{"set": A}])
    job_id = call(given, text="x" * 100_000)
    deploy(given, "2" * 5000, files=[{"set": B}])
    for number in range(limits.APP_VERSIONS):
        deploy(given, "2" * 5000, files=[{"set": B}], priority=number)
    assert is_referenced(given.state, A)
    assert started(given, job_id) == "2" * 5000
    assert not is_referenced(given.state, A)
    given.finish(given.attempt)
    given.commit(delete_app(given.state, "shop", given.now))
    given.commit(eviction(given, job_id))
    assert not (contents(given) or is_referenced(given.state, B))


def test_a_result_is_cached_for_the_code_that_made_it(given):
    deploy(given, cache="1d")
    job_id = call(given)
    deploy(given, "2", cache="1d")
    started(given, job_id)
    given.finish(given.attempt)
    assert given.job(call(given)).reason == "cached"
    deploy(given, cache="1d")
    assert given.job(call(given)).state == "pending"


def test_the_keys_of_a_call_follow_its_arguments(given):
    deploy(given, concurrency={"key": "user-${input.user}", "max": 1})
    assert spec_of(given, call(given, user="ada")).concurrency[0].key == "user-ada"


@pytest.mark.parametrize(
    "key", [{"timeout": "1h"}, {"code": "1"}, {"trigger": {"event": "order:paid"}}]
)
def test_a_call_by_name_cannot_set_the_keys_of_its_function(key):
    with pytest.raises(InvalidSpec, match="a call by name"):
        job_from_mapping({"name": "a", "type": "python", "deployed": "shop/f"} | key, now_ms=0)


@pytest.mark.parametrize(("name", "is_typo"), [("embd", True), ("train", False)])
def test_a_missing_function_gets_either_a_name_or_an_explanation(given, name, is_typo):
    deploy(given, name="embed")
    with pytest.raises(NotFound) as raised:
        find_function(given.state, AppCall("shop", name))
    assert ("did you mean" in raised.value.message) == is_typo
    assert bool(raised.value.remedy) != is_typo
