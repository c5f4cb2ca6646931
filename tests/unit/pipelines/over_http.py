"""Start pipeline runs over HTTP, and play the actors that advance them."""

from __future__ import annotations

from typing import Any

from actors.core import dag
from actors.core.job.states import move
from actors.core.records.buckets import buckets_of
from actors.core.store.txn import Txn, at
from actors.model import keys
from actors.model.codec import encode
from actors.model.job import TERMINAL, Output
from tests.unit.http.facade import Facade

YAML = {"Content-Type": "application/yaml"}
DEMO = b"""
name: demo
inputs: {properties: {n: {type: integer, default: 3}}, required: [n]}
jobs:
  list: {type: command, cmd: ls}
  each: {type: command, cmd: echo, args: ["${item}"], map: {over: "${steps.list.output}"}}
  sum: {type: command, cmd: add, input_from: {job: each}}
  ok: {gate: {}, needs: [sum]}
  last: {type: command, cmd: "true", needs: [ok], if: "inputs.n > 2"}
finally:
  clean: {type: command, cmd: rm, args: ["${run.state}"]}
outputs: {sum: "${steps.sum.output}"}
"""


def advance(served: Facade, run_id: str) -> None:
    """Play the run's entity until it has nothing to decide."""
    node = served.node
    while True:
        txn = dag.advance(node.state, run_id, now_ms=node.clock.time_ms, new_id=node.new_id)
        if txn is None:
            return
        node.commit(txn)


def put(served: Facade, text: bytes = DEMO, name: str = "demo") -> Any:
    return served.api("PUT", f"/pipelines/{name}", text, headers=YAML)


def trigger(served: Facade, **inputs: Any) -> str:
    made = served.api("POST", "/pipelines/demo/trigger", {"inputs": inputs})
    assert made.status == 202, made.json
    run_id = str(made.json["run_id"])
    assert made.headers["Location"] == f"/api/v1/runs/{run_id}"
    served.do(advance, served, run_id)
    return run_id


def end(
    served: Facade, run_id: str, step: str, *, good: bool = True, output: str = "", now_ms: int = 2
) -> None:
    """Play an executor for the job of a step, then the run's entity."""

    def play() -> None:
        node = served.node
        state = node.state
        for key, entry in list(state.scan("job/")):
            job = entry.record
            if (job.run, job.step) != (run_id, step) or job.state in TERMINAL:
                continue
            running = move(job, "claim", "running", now_ms=now_ms - 1, n=1)
            cause, target = ("succeed", "succeeded") if good else ("fail", "failed")
            done: Any = move(running, cause, target, now_ms=now_ms, reason="exit")  # type: ignore[arg-type]
            ops = [(key, encode(done))]
            if output:
                text = output.encode()
                ops.append((keys.output(keys.last(key), 0), encode(Output(text, len(text)))))
            node.commit(Txn((at(key, entry.revision),), tuple(ops)))
        advance(served, run_id)

    served.do(play)


def evict_keys(served: Facade, id_: str, gone: list[str]) -> None:
    """Delete the records of a job or a run, and close the bucket of its id, as an eviction does."""
    closed = (buckets_of(id_)[0], encode(True))
    served.do(served.node.commit, Txn((), (closed, *((key, None) for key in gone))))


def evicted(served: Facade, run_id: str) -> None:
    """Have only the history know a run."""
    node = served.node
    summary = dag.summary_of(node.state, run_id)
    assert summary is not None
    node.past.runs[run_id] = summary
    gone = [keys.run(run_id), *(key for key, _ in node.state.scan(keys.steps_of(run_id)))]
    evict_keys(served, run_id, gone)
