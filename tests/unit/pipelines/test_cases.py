"""Small runs that are played to their end: what steps get, how they end, and what a rerun keeps."""

import pytest
from msgspec.structs import replace

from actors.core import dag
from actors.core.dag import wait
from actors.core.dag.definition import _plans, collect, unreferred
from actors.core.dag.limit import sharing_warning
from actors.core.dag.notices import run_notices
from actors.core.dag.reused_steps import Reuse
from actors.core.dag.template import Ref, parse
from actors.core.dag.trigger import is_closed, is_open
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.model import keys
from actors.model.event import Event
from actors.model.job import Output
from actors.model.job_files import ArtifactRecord
from actors.model.notice import Notice
from tests.unit.jobs import file_sets
from tests.unit.pipelines.world import JOB, World
from tests.unit.tables import Says, cases, store, written

FAILS, MAKES = JOB | {"cmd": "false"}, JOB | {"artifacts": ["out"]}
SKIPPED = MAKES | {"if": "false"}
ANY = {"additionalProperties": True}
SUB = {"pipeline": "child"}


def prints(output):
    return JOB | {"cmd": "echo", "args": [output]}


def over(*items, **settings):
    return {"map": {"over": list(items), **settings}}


FAILS_FOR_FALSE = JOB | {"cmd": "${item}"}


class Played(World):
    """Jobs run at once: `false` fails, `echo` prints its argument, and `sleep` never ends."""

    def __init__(self, jobs, *, child=None, given=None, **more):
        super().__init__({"x": JOB})
        self.upgraded()
        self.commit(dag.stop(self.state, self.run_id, "unused", self.now))
        self.define("child", **{"jobs": {"c": JOB}} | (child or {}))
        self.define("p", jobs, **more)
        self.events = []
        self.begin(given)
        self.play()

    def commit(self, txn):
        types = super().commit(txn)
        self.events = [*getattr(self, "events", ()), *types]
        return types

    def play(self):
        before = -1
        while before != (before := self.state.revision):
            for key, _ in list(self.state.scan(keys.RUNS)):
                if txn := dag.advance(
                    self.state, keys.last(key), now_ms=self.now, new_id=self.new_id
                ):
                    self.commit(txn)
            for key in self.state.jobs.unfinished():
                self.work(keys.last(key))
        return self

    def work(self, job_id):
        spec = self.state.get(keys.spec(job_id)).record
        command, output = spec.argv[0], "".join(spec.argv[1:]).encode()
        if command == "sleep" or self.job(job_id).state != "pending":
            return
        file_sets.store(self, file_sets.A)
        left = ArtifactRecord(set=file_sets.A, files=1, size_bytes=1) if spec.artifacts else None
        made = Output(output, len(output)) if command == "echo" else None
        self.finish(
            self.claim(job_id),
            "failed" if command == "false" else "succeeded",
            output=made,
            artifacts=left,
        )

    def summary(self, name="b"):
        step = self.step(name)
        return f"{step.state} {step.reason}: {step.detail}"


def gets(value, **more):
    return JOB | {"input": {"value": value}} | more


ALWAYS = {"depends": "a.ended"}


@cases(
    {
        "a step's state": ({"a": FAILS, "b": gets("${steps.a.state}", **ALWAYS)}, "failed"),
        "a job has no run": ({"a": JOB, "b": gets("${steps.a.run}")}, None),
        "a sub-run has no job": ({"a": SUB, "b": gets("${steps.a.job}")}, None),
        "the time of the run": ({"b": gets("${run.created_at}")}, "2023-11-14T22:13:20.000+00:00"),
        "the outputs of a sub-run": ({"a": SUB, "b": gets("${steps.a.output.n}")}, 7),
        "the outputs of a map": (
            {"a": prints("${map.index}") | over("x", "y"), "b": gets("${steps.a.output}")},
            [0, 1],
        ),
        "an empty map": ({"a": JOB | over(), "b": gets("${steps.a.output}")}, []),
        "a map over null": (
            {
                "x": prints("null"),
                "a": JOB | {"map": {"over": "${steps.x.output}"}},
                "b": gets("${steps.a.output}"),
            },
            [],
        ),
        "the time of a delay": (
            {"a": {"trigger": {"delay": "0s"}}, "b": gets("${steps.a.output.time}")},
            "2023-11-14T22:13:20.000+00:00",
        ),
        "after a failure that is ignored": (
            {"a": FAILS | {"continue_on_failure": True}, "b": gets("${steps.a.state}")},
            "failed",
        ),
        "a bare name in `depends`": ({"a": JOB, "b": gets(1, depends="a")}, 1),
    }
)
def test_what_a_step_gets(jobs, expected):
    world = Played(jobs, child={"jobs": {"c": prints("7")}, "outputs": {"n": "${steps.c.output}"}})
    assert world.spec_of("b").input == {"value": expected}


def test_a_step_gets_the_ids_of_earlier_work():
    world = Played({"a": JOB, "s": SUB, "b": gets(["${steps.a.job}", "${steps.s.run}"])})
    assert world.spec_of("b").input["value"] == [world.step("a").job, world.step("s").run]


@cases(
    {
        "a person": (True, {"approved_by": "ann", "comment": "fine"}),
        "its timeout": (False, {"approved_by": None, "comment": Says("")}),
    }
)
def test_a_gate_tells_who_has_approved(is_answered, expected):
    world = Played(
        {"a": {"gate": {"timeout": "1s", "on_timeout": "approve"}}, "b": gets("${steps.a.output}")}
    )
    if is_answered:
        world.commit(
            dag.answer_gate(
                world.state,
                world.run_id,
                "a",
                approve=True,
                by="ann",
                comment="fine",
                now_ms=world.now,
            )
        )
    world.now += 1000
    assert world.play().spec_of("b").input["value"] == expected


EMPTY = {"a": prints("{}")}


@cases(
    {
        "a list that is missing": (
            EMPTY | {"b": JOB | {"map": {"over": "${steps.a.output.items}"}}},
            "failed map: the output of a has no",
        ),
        "a trigger's value that is missing": (
            EMPTY | {"b": {"trigger": {"delay": "${steps.a.output.d}"}}},
            "failed template: ",
        ),
        "data that names a secret": (
            {
                "a": prints('[{"secret": "db", "target": "x"}]'),
                "b": JOB | {"files": "${steps.a.output}"},
            },
            "failed files: data can't add a secret",
        ),
        "no artifacts to take": (
            {"a": SKIPPED, "b": JOB | {"files": [{"step": "a"}], "depends": "a.ended"}},
            "failed files: the step a (skipped) has left no",
        ),
        "the artifacts of a skipped step": (
            {"a": SKIPPED, "b": JOB | {"files": [{"step": "a"}]}},
            "omitted depends: it needs a, which is skipped",
        ),
        "the list of a skipped step": (
            {"a": SKIPPED, "b": JOB | {"map": {"over": "${steps.a.output}"}}},
            "omitted depends: it needs a, which is skipped",
        ),
        "a gate that was skipped": (
            {"a": {"gate": {}, "if": "false"}, "b": JOB | {"needs": "a"}},
            "omitted depends: it needs a, which is skipped",
        ),
        "an empty map leaves nothing to take": (
            {"a": MAKES | over(), "b": JOB | {"files": [{"step": "a"}]}},
            "succeeded",
        ),
        "all items": (
            {"b": FAILS_FOR_FALSE | over("true", "true")},
            "succeeded map: 2 of 2 items succeeded, 2 needed",
        ),
        "a failed item": (
            {"b": FAILS_FOR_FALSE | over("true", "false")},
            "failed map: 1 of 2 items succeeded, 2 needed; item 1",
        ),
        "a hopeless map starts no more": (
            {"b": FAILS_FOR_FALSE | over("false", "true", parallelism=1)},
            "failed map: 0 of 2",
        ),
        "enough items": (
            {"b": FAILS_FOR_FALSE | over("false", "true", parallelism=1, min_success=1)},
            "succeeded map: 1 of 2",
        ),
        "a share is rounded up": (
            {"b": FAILS_FOR_FALSE | over("false", "true", "true", min_success="50%")},
            "succeeded map: 2 of 3 items succeeded, 2 needed",
        ),
        "none needed": (
            {"b": FAILS_FOR_FALSE | over("false", min_success=0)},
            "succeeded map: 0 of 1 items succeeded, 0 needed",
        ),
        "more needed than there are": (
            {
                "a": prints("[1]"),
                "b": JOB | {"map": {"over": "${steps.a.output}", "min_success": 5}},
            },
            "succeeded map: 1 of 1 items succeeded, 1 needed",
        ),
    }
)
def test_how_a_step_ends(jobs, expected):
    summary = Played(jobs).summary()
    assert summary.startswith(expected)
    assert ("; item" in summary) == summary.startswith(("failed map: 0", "failed map: 1"))


SLEEPS = JOB | {"cmd": "sleep"}


@cases({"a job": (SLEEPS, "job"), "a sub-run": (SUB, "run")})
def test_a_step_fails_if_its_work_is_deleted(step, kind):
    world = Played({"b": step}, child={"jobs": {"c": {"gate": {}}}})
    store(world.state, {f"{kind}/{getattr(world.step('b'), kind)}": None})
    assert world.play().summary().startswith("failed gone")


@cases({"a map": (SLEEPS | over(1, 2),), "a wait for an event": ({"trigger": {"event": "a:b"}},)})
def test_a_stop_leaves_nothing_behind(step):
    world = Played({"b": step})
    world.commit(dag.stop(world.state, world.run_id, "enough", world.now))
    assert world.play().step("b").state == world.run.state == "cancelled"
    assert not (
        world.state.jobs.unfinished()
        or world.state.count("wait")
        or is_open(world.state, world.run_id)
    )


def test_a_run_emits_an_event_for_each_change():
    events = [
        each for each in Played({"b": JOB}).events if each.startswith(("jobd:step", "jobd:job:sub"))
    ]
    assert events == ["jobd:job:submitted", "jobd:step:started", "jobd:step:completed"]


@cases(
    {
        "queue": ("queue", ["running", "pending"], "concurrency"),
        "cancel_new": ("cancel_new", ["running", "cancelled"], "concurrency"),
        "fail": ("fail", ["running", "failed"], "concurrency"),
        "cancel_running": ("cancel_running", ["cancelled", "running"], ""),
    }
)
def test_a_second_run_at_the_limit(on_limit, states, reason):
    world = Played({"b": SLEEPS}, concurrency={"max": 1, "on_limit": on_limit})
    first = world.run_id
    world.begin()
    assert [
        world.play().state.get(keys.run(each)).record.state for each in (first, world.run_id)
    ] == states
    assert world.run.reason == reason


def limited(name, **limit):
    mapping = {
        "name": name,
        "jobs": {"a": JOB},
        "inputs": ANY,
        "concurrency": {"max": 1, "key": "db"} | limit,
    }
    return pipeline_from_mapping(mapping, now_ms=0).spec


BY_INPUT = {"key": "${inputs.x}"}


@cases(
    {
        "both share it": ({"shared": True}, {"shared": True}, None),
        "with another max": ({"shared": True}, {"shared": True, "max": 2}, "another max"),
        "a fixed key that neither shares": ({}, {}, "don't count"),
        "a key of inputs that neither shares": (BY_INPUT, BY_INPUT, None),
        "only ours shares": (BY_INPUT | {"shared": True}, BY_INPUT, "don't count"),
        "only theirs shares": (BY_INPUT, BY_INPUT | {"shared": True}, "don't count"),
        "another key": ({}, {"key": "gpu"}, None),
    }
)
def test_two_pipelines_with_one_key(ours, theirs, words):
    warning = sharing_warning(limited("p", **ours), limited("q", **theirs))
    assert (warning and warning.message) == (words and Says(words))


AFTER_A = {"needs": ["a"]}
IGNORED = FAILS | {"continue_on_failure": True}
BY_X = {"properties": {"x": {"default": 1}}}


def reasons(world, since="failed", **more):
    world.run_again(since, **more)
    return Reuse(
        world.state, world.run, dag.plan_of(world.state, world.run.definition).graph
    ).reasons


@cases(
    {
        "a success is kept": (
            JOB,
            "failed",
            None,
            "succeeded, and unchanged",
            "it did not succeed",
        ),
        "from the start": (JOB, "start", None, "from the start", "from the start"),
        "from a step": (JOB, "a", None, "starts here", "it comes after a"),
        "an ignored failure is repeated": (
            IGNORED,
            "failed",
            None,
            "it did not succeed",
            "it comes after a",
        ),
        "unless the rerun starts behind it": (
            IGNORED,
            "b",
            None,
            "failed, and unchanged",
            "starts here",
        ),
        "and it is still ignored": (IGNORED, "b", FAILS, "it did not succeed", "starts here"),
        "and was ignored then": (FAILS, "b", IGNORED, "it did not succeed", "starts here"),
        "a changed step": (
            JOB,
            "failed",
            prints("1"),
            "`cmd` and `args` changed",
            "it comes after a",
        ),
        "a change before the start is excused": (
            JOB,
            "b",
            prints("1"),
            "but the rerun starts at b",
            "starts here",
        ),
        "a harmless change": (
            JOB,
            "failed",
            JOB | {"priority": 9},
            "unchanged",
            "it did not succeed",
        ),
        "a step that has become a map": (
            JOB,
            "failed",
            JOB | over(1),
            "the step is new",
            "it comes after a",
        ),
        "another list": (
            JOB | over(1),
            "failed",
            JOB | over(2),
            "`map` changed",
            "it comes after a",
        ),
        "another minimum": (
            JOB | over(1),
            "failed",
            JOB | over(1, min_success=0),
            "`min_success` changed",
            "it comes after a",
        ),
    }
)
def test_why_a_rerun_keeps_or_repeats_a_step(a, since, changed, of_a, of_b):
    world = Played({"a": a, "b": FAILS | AFTER_A})
    if changed:
        world.define("p", {"a": changed, "b": FAILS | AFTER_A})
    assert reasons(world, since, latest=bool(changed)) == {"a": Says(of_a), "b": Says(of_b)}


@cases({"a job": (JOB, "job"), "a sub-run": (SUB, "run")})
def test_a_step_whose_result_is_gone_is_repeated(step, kind):
    world = Played({"a": step, "b": FAILS})
    store(world.state, {f"{kind}/{getattr(world.step('a'), kind)}": None})
    assert reasons(world)["a"] == "its result is gone"


@cases(
    {
        "a sub-pipeline that has changed": (SUB, {"c": prints("1")}, "the pipeline child changed"),
        "for the items of a map": (
            SUB | over({}),
            {"c": prints("1")},
            "the pipeline child changed",
        ),
        "only in what it ignores": (
            SUB,
            {"c": JOB | {"ignore": ["missed_event"]}},
            "succeeded, and unchanged",
        ),
    }
)
def test_a_latest_rerun_looks_into_sub_runs(step, changed, expected):
    world = Played({"a": step, "b": FAILS})
    world.run_again()  # the step's work then belongs to an earlier run
    world.play().define("child", changed)
    assert reasons(world, latest=True)["a"] == expected


ITEMS = FAILS_FOR_FALSE | over("true", "false")


@cases(
    {
        "the items that succeeded": ({"b": ITEMS}, "failed", None, True),
        "not if the rerun starts at the map": ({"b": ITEMS}, "b", None, False),
        "not after a repeated step": ({"a": JOB, "b": ITEMS | AFTER_A}, "a", None, False),
        "not of another list": (
            {"b": ITEMS},
            "failed",
            FAILS_FOR_FALSE | over("echo", "false"),
            False,
        ),
        "not of a changed job": ({"b": ITEMS}, "failed", ITEMS | {"args": ["1"]}, False),
        "but with another minimum": (
            {"b": ITEMS},
            "failed",
            FAILS_FOR_FALSE | over("true", "false", min_success=1),
            True,
        ),
    }
)
def test_which_items_a_rerun_keeps(jobs, since, changed, is_kept):
    world = Played(jobs)
    first = world.step("b", 0).job
    if changed:
        world.define("p", {"b": changed})
    world.run_again(since, latest=bool(changed))
    assert (world.play().step("b", 0).job == first) is is_kept


@cases(
    {
        "a step": (SUB, None, "failed", True),
        "an item": (SUB | over({}), 0, "failed", True),
        "not if the rerun starts there": (SUB, None, "b", False),
    }
)
def test_a_repeated_sub_run_keeps_its_own_successes(step, index, since, is_kept):
    world = Played({"b": step}, child={"jobs": {"c": JOB, "d": FAILS}})
    world.run_again(since)
    inner = world.play().state.get(keys.step(world.step("b", index).run, "c")).record
    assert bool(inner.reused) is is_kept


def test_a_second_rerun_reads_the_items_and_artifacts_of_the_first_run():
    takes = FAILS | {"input": "${steps.a.output}", "files": [{"step": "a"}]}
    world = Played({"a": prints("${item}") | over(1, 2) | {"artifacts": ["out"]}, "b": takes})
    makers = [world.step("a", index).job for index in (0, 1)]
    for _ in range(2):
        world.run_again()
        spec = world.play().spec_of("b")
        assert (spec.input, [each.job for each in spec.files]) == ([1, 2], makers)


@cases(
    {
        "the one job that can have it": ("model", [("", "c")]),
        "either of two": ("out/x", [("a", "d"), ("a", "e")]),
        "all, if none can": ("other", [("a", "c"), ("a", "d"), ("a", "e")]),
    }
)
def test_which_job_of_a_sub_run_has_an_artifact(artifact, expected):
    child = {"jobs": {"c": JOB | {"artifacts": ["model"]}, "d": MAKES, "e": MAKES, "f": JOB}}
    world = Played(
        {"a": SUB, "b": JOB | {"files": [{"step": "a", "artifact": artifact}]}}, child=child
    )
    assert [(each.step, world.job(each.job).step) for each in world.spec_of("b").files] == expected


PAID = {"trigger": {"event": "order:paid"}}


def pay(world, revision=10**6):
    event = Event(revision, 0, world.now, "order:paid", "s", {"n": 1})
    written(
        world.state, wait.take_event(world.state, keys.wait(world.run_id, "b"), [event], world.now)
    )
    return world.play()


@cases(
    {
        "a rerun keeps the event": (FAILS | PAID, "failed", None, "failed"),
        "also from a step that has work": (FAILS | PAID, "b", None, "failed"),
        "a pure wait waits anew": (PAID, "b", None, "waiting"),
        "so does one after a repeated step": (FAILS | PAID, "a", None, "waiting"),
        "or from the start": (FAILS | PAID, "start", None, "waiting"),
        "or for another event": (
            FAILS | PAID,
            "failed",
            FAILS | {"trigger": {"event": "order:sent"}},
            "waiting",
        ),
    }
)
def test_whether_a_rerun_waits_again(step, since, changed, state):
    world = pay(Played({"a": JOB, "b": step | AFTER_A}))
    if changed:
        world.define("p", {"a": JOB, "b": changed | AFTER_A})
    world.run_again(since, latest=bool(changed))
    assert world.play().step("b").state == state


def test_a_step_times_out_only_once_its_search_is_complete():
    world = Played({"b": JOB | PAID | {"gate": {"timeout": "1s"}}})
    key = keys.wait(world.run_id, "b")
    assert wait.end_search(world.state, key, (10**6, 0), world.now) is None
    world.now += 1000
    marked = world.play().state.revision
    assert wait.end_search(world.state, key, (marked - 1, 0), world.now) is None
    assert world.step("b").state == "waiting"
    world.commit(wait.end_search(world.state, key, (marked, 0), world.now))
    assert world.play().step("b").state == "failed"


def test_a_step_ignores_earlier_events_and_is_warned_of_lost_ones():
    world = Played({"b": JOB | PAID})
    key = keys.wait(world.run_id, "b")
    assert pay(world, revision=1).step("b").state == "waiting"
    assert wait.skip_lost_events(world.state, key, world.run.after, world.now) is None
    world.commit(wait.skip_lost_events(world.state, key, (999, 0), world.now))
    assert [(each.first.code, each.where) for each in pay(world).run.notices] == [
        ("missed_event", ("step b",))
    ]


@cases(
    {
        "of a job": (JOB, None, "step b", False),
        "of an item": (JOB | over(1), 0, "step b/0", False),
        "of a sub-run's job": (SUB, None, "step b", False),
        "that the step ignores": (JOB | {"ignore": ["missed_event"]}, None, "step b", True),
    }
)
def test_a_run_lists_the_notices_of_its_work(step, index, where, is_ignored):
    world = Played(
        {"a": JOB, "b": step}, child={"jobs": {"c": JOB}, "finally": {"wait": {"gate": {}}}}
    )
    done = world.step("b", index)
    job_id = done.job or world.state.get(keys.step(done.run, "c")).record.job
    last = replace(world.job(job_id).last[-1], notices=(Notice("missed_event", "text", ""),))
    world.put_job(job_id, last=(last,))
    (group,) = run_notices(
        world.state, world.run_id, replace(world.run, notices=None), world.standing.steps
    )
    assert (group.where, group.is_ignored) == ((where,), is_ignored)
    assert ("in its step c" in group.first.message) == bool(done.run)


@cases(
    {
        "no schema": ({}, True),
        "named inputs": ({"properties": {}}, True),
        "any object": ({"type": "object"}, False),
        "patterns": ({"properties": {}, "patternProperties": {}}, False),
    }
)
def test_whether_a_pipeline_takes_only_its_named_inputs(schema, expected):
    assert is_closed(schema) is expected


def test_only_a_definition_that_nothing_uses_is_deleted():
    world = World({"a": JOB})
    first = world.run.definition
    world.define("p", {"b": JOB})
    _plans.clear()  # as after a restart
    assert (list(unreferred(world.state, [first])), list(unreferred(world.state, []))) == (
        [],
        [first],
    )
    world.commit(collect(world.state, first, world.now))
    _plans.clear()
    assert collect(world.state, first, world.now) is dag.plan_of(world.state, first) is None


@pytest.mark.limits(ADVANCE_OPS=6)
@cases({"steps": (dict.fromkeys("abcde", SLEEPS),), "items": ({"a": SLEEPS | over(*range(5))},)})
def test_work_that_does_not_fit_starts_in_the_next_transaction(jobs):
    world, counts = World(jobs), []
    while txn := world.advance():
        world.commit(txn)
        counts.append(world.state.count("job"))
    assert counts[0] <= 2 and counts[-1] == 5


@cases(
    {
        "a shell's variables": ("${HOME}/${1}/${input.x}", ("${HOME}/${1}/${input.x}",)),
        "an item and its index": (
            "${item}-${map.index}",
            (Ref("item"), "-", Ref("map", "", "index")),
        ),
        "an escape": ("$${run.id} ${run.id}", ("${run.id} ", Ref("run", "", "id"))),
    }
)
def test_the_pieces_of_a_template(text, expected):
    assert parse.__wrapped__(text) == expected
