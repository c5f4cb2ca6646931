"""What a request's query and headers mean, and which job a request may speak for."""

import asyncio
from types import SimpleNamespace
from typing import Annotated

from msgspec import Meta
from msgspec.structs import replace

from actors.core.job.apps.isolated_children import APP
from actors.core.store.txn import EXISTS
from actors.errors import Forbidden, InvalidInput, NotFound
from actors.model import keys
from actors.model.cause import Cause
from actors.model.ids import make_id
from actors.model.job import Job
from actors.model.spec import JobSpec
from actors.model.trigger import ServeSource, TriggerRecord
from jobd.api.routing import submitter
from jobd.api.routing.call import MOST_TAGS, NEVER, Call, revisions_to_match
from jobd.api.routing.cursor import make_cursor, page_of, read_number
from jobd.api.routing.grants import OWN
from jobd.api.routing.own_work import OWN_WORK
from jobd.api.routing.principal import Principal
from jobd.api.routing.query import (
    ChangeQuery,
    ListQuery,
    NoQuery,
    SenderQuery,
    parse_query,
    period_of,
    wait_seconds,
)
from jobd.api.routing.waiter import wait_for_job
from tests.unit.tables import Fails, cases, outcome, store, stored

NOW = 1_800_000_000_000
PARENT, CHILD, OTHER, ARCHIVED = (make_id(NOW, number) for number in range(4))
ATTEMPT = keys.attempt(PARENT, 2, 1)
PERSON = Principal("t", ("run",))
OF_JOB, ISOLATED = replace(PERSON, attempt=ATTEMPT), Principal("t", (), attempt=ATTEMPT)
JOB = Job(state="running", since_ms=0, name="j", type="command", submitted_ms=0)
BY_PARENT = Cause("job", PARENT)


def call(principal=PERSON, headers=None, *, query=None, params=None, **gateway):
    return Call(
        SimpleNamespace(**gateway), int, principal, params or {}, headers or {}, query, None
    )


class Search(ListQuery, frozen=True):
    exact: bool = False
    state: tuple[str, ...] = ()
    floor: Annotated[int, Meta(ge=1)] = 1
    ceiling: Annotated[int, Meta(le=1)] = 1


@cases(
    {
        "each type": (
            Search,
            "exact=TRUE limit=7 state=a state=b",
            Search(exact=True, limit=7, state=("a", "b")),
        ),
        "a write's revision": (ChangeQuery, "min_revision=3", ChangeQuery(min_revision=3)),
        "a webhook takes anything": (SenderQuery, "x=1", SenderQuery()),
        "an unknown name": (ChangeQuery, "x=1", Fails(InvalidInput, "takes: min_revision.")),
        "a route without parameters": (NoQuery, "x=1", Fails(InvalidInput, "takes: none.")),
        "a repeated name": (Search, "limit=1 limit=2", Fails(InvalidInput, "given 2 times")),
        "no boolean": (Search, "exact=yes", Fails(InvalidInput, "true or false")),
        "no integer": (Search, "limit=1.0", Fails(InvalidInput, "an integer")),
        "out of range": (Search, "limit=0", Fails(InvalidInput, "limit must be 1 to")),
        "below a lower bound": (Search, "floor=0", Fails(InvalidInput, "parameter floor: ")),
        "above an upper bound": (Search, "ceiling=2", Fails(InvalidInput, "parameter ceiling: ")),
        "an unknown choice": (
            Search,
            "consistency=x",
            Fails(InvalidInput, "parameter consistency: "),
        ),
    }
)
def test_a_query(into, text, expected):
    pairs = [tuple(pair.split("=")) for pair in text.split()]
    assert outcome(parse_query, pairs, into) == expected


@cases(
    {
        "a bare number": ("30", 30),
        "the limit": ("1m", 60),
        "too long": ("61s", Fails(InvalidInput, "WAIT_S")),
        "no duration": ("soon", Fails(InvalidInput, "WAIT_S")),
    }
)
def test_a_wait(text, expected):
    assert outcome(wait_seconds.__wrapped__, text) == expected


@cases(
    {
        "no bounds": (None, "", (0, 0)),
        "durations": ("2s", "0s", (NOW - 2000, NOW)),
        "a timestamp": (None, "1970-01-01T00:00:05Z", (0, 5000)),
        "the start of Unix time is not now": (
            "1970-01-01T00:00:00Z",
            "1970-01-01T00:00:00Z",
            (1, 1),
        ),
        "neither": ("May", None, Fails(InvalidInput, "since must be")),
    }
)
def test_a_period(since, until, expected):
    assert outcome(period_of, since, until, NOW) == expected


@cases(
    {
        "the largest number": ("9" * 18, 10**18 - 1),
        "too large for a database": ("9" * 19, Fails(InvalidInput, "another list")),
        "a name": ("abc", Fails(InvalidInput, "another list")),
        "other digits": ("\N{ARABIC-INDIC DIGIT THREE}", Fails(InvalidInput, "another list")),
    }
)
def test_the_cursor_of_a_numbered_list(last, expected):
    assert outcome(read_number, ListQuery(cursor=make_cursor(last, ListQuery()))) == expected


def test_a_page_continues_where_the_last_one_ended():
    view = stored({keys.kv("n", name): b"" for name in "abc"})

    def page(cursor):
        asked = call(query=ListQuery(limit=2, cursor=cursor), view=view)
        return page_of(asked, keys.kv("n", ""), lambda name, _: name)

    first, cursor = page(None)
    assert (first, page(cursor)) == (["a", "b"], (["c"], None))


@cases(
    {
        "no header": (None, [None]),
        "any revision": (" * ", [EXISTS]),
        "a weak tag matches nothing": ('W/"7"', [NEVER]),
        "the most tags": (",".join(['"7"'] * MOST_TAGS), [7] * MOST_TAGS),
        "too many": (",".join(['"7"'] * (MOST_TAGS + 1)), Fails(InvalidInput)),
        "none": (",", Fails(InvalidInput)),
        "one is malformed": ('"7", x', Fails(InvalidInput)),
    }
)
def test_if_match(text, expected):
    assert outcome(revisions_to_match, text) == expected


def test_a_write_takes_only_a_star_in_if_none_match():
    asked = call(headers={"If-None-Match": '"7"'})
    assert outcome(lambda: asked.if_none_match) == Fails(InvalidInput, "must be *")


@cases(
    {
        "a person's": (PERSON, "k", "k"),
        "an isolated job can't collide with its submitter": (ISOLATED, "k", "isolated/k"),
        "an id is unique anyway": (ISOLATED, CHILD, CHILD),
        "none": (ISOLATED, None, None),
    }
)
def test_an_idempotency_key(principal, text, expected):
    assert call(principal, {"Idempotency-Key": text}).idempotency_key == expected


def allowed(operation, asked):
    return outcome(asyncio.run, OWN_WORK[operation](asked))


@cases(
    {
        "a new job": ({}, OWN),
        "a resume": ({"resume": OTHER}, Fails(Forbidden)),
        "a retry": ({"retry_of": OTHER}, Fails(Forbidden)),
        "a trigger's job": ({"trigger": "nightly"}, Fails(Forbidden)),
    }
)
def test_what_an_isolated_job_submits(given, expected):
    query = SimpleNamespace(**{"resume": None, "retry_of": None, "trigger": None} | given)
    assert allowed("submit_job", call(ISOLATED, query=query)) == expected


@cases(
    {
        "itself": (PARENT, OWN, []),
        "its child": (CHILD, OWN, []),
        "its child in the history": (ARCHIVED, OWN, [ARCHIVED]),
        "another job": (OTHER, Fails(NotFound), []),
        "an unknown job": (make_id(NOW, 9), Fails(NotFound), [make_id(NOW, 9)]),
        "a name": ("train", Fails(NotFound), []),
    }
)
def test_which_jobs_an_isolated_job_sees(job_id, expected, searched):
    child, asked = replace(JOB, cause=BY_PARENT), []
    view = stored({keys.job(PARENT): JOB, keys.job(CHILD): child, keys.job(OTHER): JOB})

    async def find(wanted):
        asked.append(wanted)
        return stored({keys.job(ARCHIVED): child}) if wanted == ARCHIVED else None

    past, claimed = SimpleNamespace(find=find), {"JobD-Job": OTHER}
    request = call(ISOLATED, claimed, params={"id": job_id}, view=view, past=past)
    assert (allowed("get_job", request), asked) == (expected, searched)


@cases(
    {
        "a class of its app": ("model", "shop", OWN),
        "a class of another app": ("model", "payroll", Fails(Forbidden)),
        "no server": ("other", "shop", Fails(Forbidden)),
    }
)
def test_which_servers_an_isolated_job_calls(name, app, expected):
    own = JobSpec(name="j", type="python", isolated=True, labels={APP: "shop"})
    view = stored(
        {
            keys.job(PARENT): JOB,
            keys.spec(PARENT): own,
            "trigger/model": TriggerRecord(
                principal="t", created_ms=0, updated_ms=0, serve=ServeSource()
            ),
            "template/model": replace(own, labels={APP: app}, backend={"methods": {}}),
        }
    )
    assert allowed("get_server", call(ISOLATED, params={"name": name}, view=view)) == expected


@cases(
    {
        "the headers name it": (
            PERSON,
            {"JobD-Task": "3", "JobD-Attempt": "4"},
            BY_PARENT,
            keys.attempt(PARENT, 3, 4),
        ),
        "a job's token beats the headers": (OF_JOB, {"JobD-Attempt": "4"}, BY_PARENT, ATTEMPT),
        "a detached call": (OF_JOB, {}, BY_PARENT, ""),
        "no job": (PERSON, {"JobD-Attempt": "4"}, None, ""),
        "a retry": (PERSON, {"JobD-Attempt": "4"}, Cause("retry", PARENT), ""),
    }
)
def test_which_attempt_claims_a_call(principal, headers, cause, expected):
    assert submitter.claiming_attempt(call(principal, headers), cause) == expected


@cases(
    {
        "a known job": (PERSON, PARENT, BY_PARENT, False),
        "a job that another node has just accepted": (PERSON, OTHER, Cause("job", OTHER), True),
        "no id": (PERSON, "train", None, False),
        "an isolated job can't name another": (ISOLATED, OTHER, BY_PARENT, False),
    }
)
def test_the_job_that_a_request_comes_from(principal, header, expected, catches_up):
    view = stored({keys.job(PARENT): JOB})

    async def barrier():
        store(view, {keys.job(OTHER): JOB})

    asked = call(principal, {"JobD-Job": header}, view=view, barrier=barrier)
    assert (asyncio.run(submitter.submitter_of(asked)), view.revision > 1) == (expected, catches_up)


FROM_TASK = {"JobD-Job": PARENT, "JobD-Task": "2"}
UNTIMED, BUSY = {"JobD-Wait": "untimed"}, {"JobD-Wait": "busy"}


@cases(
    {
        "a job waits": (OF_JOB, {}, 5, [("waits", ATTEMPT, False), ("asked", ATTEMPT, 5, True)]),
        "a job waits without a timeout": (OF_JOB, UNTIMED, 5, [("waits", ATTEMPT, True)]),
        "a job polls": (OF_JOB, {}, None, [("asked", ATTEMPT, 0, False)]),
        "a job polls while it works": (OF_JOB, BUSY, None, [("asked", ATTEMPT, 0, True)]),
        "a person's token inside a job": (
            PERSON,
            FROM_TASK | UNTIMED,
            5,
            [("waits", ATTEMPT, True)],
        ),
        "a person": (PERSON, {}, 5, [("waits", "", False)]),
        "a narrow token can't lend a job's slot": (Principal("t", ()), FROM_TASK, None, []),
        "a malformed task": (PERSON, FROM_TASK | {"JobD-Task": "x"}, None, []),
    }
)
def test_for_which_attempt_a_request_waits(principal, headers, wait_s, expected):
    told = []

    async def wait_job(*_, attempt, is_untimed):
        told.append(("waits", attempt, is_untimed))

    def asked(attempt, _, waited_s, *, may_give_up):
        told.append(("asked", attempt, waited_s, may_give_up))

    waits = SimpleNamespace(asked=asked, local_attempt=lambda job, task: keys.attempt(job, task, 1))
    request = call(principal, headers, wait_job=wait_job, job_waits=waits)
    asyncio.run(wait_for_job(request, CHILD, "finished", wait_s))
    assert told == expected
