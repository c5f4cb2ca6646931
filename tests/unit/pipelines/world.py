"""One pipeline run in a store, which a test advances."""

from __future__ import annotations

from collections.abc import Container
from typing import Any

from actors.core import dag
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.store.txn import Txn
from actors.core.text.stored_notices import message_of
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.ids import make_id
from actors.model.job import Output
from actors.model.level import Level
from actors.model.pipeline import Pipeline, PipelineSpec
from tests.unit.jobs.given import Given

JOB = {"type": "command", "cmd": "true"}


class World(Given):
    """One run of a pipeline."""

    def __init__(self, jobs: dict[str, Any], *, given: Any = None, **more: Any) -> None:
        super().__init__()
        self.define("p", jobs, **more)
        self.begin(given)

    def upgraded(self) -> World:
        """Raise the cluster's schema to the newest."""
        self.commit(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
        return self

    def begin(self, given: Any = None) -> None:
        """Begin a run, which is the one from now on."""
        self.run_id = self.new_id()
        begun = dag.trigger(self.state, "p", run_id=self.run_id, inputs=given, now_ms=self.now)
        assert isinstance(begun, Txn)
        self.commit(begun)

    def define(self, name: str, jobs: dict[str, Any], **more: Any) -> None:
        self.store(pipeline_from_mapping({"name": name, "jobs": jobs, **more}, now_ms=0).spec)

    def store(self, spec: PipelineSpec) -> None:
        digest, ops = dag.define(spec)
        record = Pipeline(definition=digest, steps=len(spec.steps), updated_ms=0)
        self.commit(Txn((), (*ops, (keys.pipeline(spec.name), encode(record)))))

    def new_id(self) -> str:
        self.minted += 1
        return make_id(self.now, self.minted)

    def advance(self, standing: dag.Standing | None = None) -> Txn | None:
        return dag.advance(
            self.state, self.run_id, now_ms=self.now, new_id=self.new_id, standing=standing
        )

    @property
    def standing(self) -> dag.Standing:
        return dag.standing_of(self.state, self.run_id)

    def step(self, name: str, index: int | None = None) -> Any:
        entry = self.state.get(keys.step(self.run_id, name, index))
        return entry.record if entry is not None else None

    def end_job(
        self, name: str, outcome: str = "succeeded", index: int | None = None, output: str = ""
    ) -> None:
        made = Output(output.encode(), len(output)) if output else None
        self.finish(self.claim(self.step(name, index).job), outcome, output=made)

    def go_on(self) -> None:
        """Advance as far as it goes."""
        while (txn := self.advance()) is not None:
            self.commit(txn)

    def play(self, failing: Container[str] = ()) -> set[str]:
        """End each step's job with an output, until the run is over. Return the steps that ran."""
        ran: set[str] = set()
        self.go_on()
        while names := [n for n, step in self.standing.steps.items() if step.state == "running"]:
            self.end_job(names[0], "failed" if names[0] in failing else "succeeded", output="1")
            ran.add(names[0])
            self.go_on()
        return ran

    def run_again(self, since: str | None = "failed", **more: Any) -> str:
        """Begin a rerun, which is the run from now on; return the id of the earlier one."""
        earlier, self.run_id = self.run_id, self.new_id()
        begun = dag.rerun(
            self.state, earlier, run_id=self.run_id, since=since, now_ms=self.now, **more
        )
        assert isinstance(begun, Txn)
        self.commit(begun)
        self.go_on()
        return earlier

    @property
    def run(self) -> Any:
        return self.state.get(keys.run(self.run_id)).record  # type: ignore[union-attr]

    def spec_of(self, name: str, index: int | None = None) -> Any:
        """What the job of a step was made of."""
        return self.state.get(keys.spec(self.step(name, index).job)).record  # type: ignore[union-attr]


def after(output: str, **step: Any) -> World:
    """Return a run whose step `b` was decided after `a` succeeded with an output."""
    world = World({"a": JOB, "b": JOB | step}).upgraded()
    world.go_on()
    world.end_job("a", output=output)
    world.go_on()
    return world


def messages(record):
    """Return the warnings of a step or a run as the API's released fields have them."""
    return tuple(map(message_of, record.warnings))
