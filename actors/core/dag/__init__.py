"""Pipeline logic as pure functions: (view, ids, time) -> one conditional transaction, or None.

`graph` finds the dependencies of each step, and `advance` reacts to steps that have finished.
`trigger` and `rerun` start a run, `stop` cancels a run, and `gate` approves or rejects a step.
`wait` makes a step wait for its trigger. Each file states its rules.
`docs/internals/pipelines.md` describes the records.
"""

from actors.core.dag.advance import advance
from actors.core.dag.carried import whole as whole_run
from actors.core.dag.definition import PipelinePlan, collect, define, plan_of, refer, unreferred
from actors.core.dag.due import run_due_at, step_due_at
from actors.core.dag.evict import evict_runs
from actors.core.dag.gate import answer_gate
from actors.core.dag.graph import Graph, Node, graph_of
from actors.core.dag.limit import line_of
from actors.core.dag.lineage import way_back
from actors.core.dag.rerun import rerun
from actors.core.dag.standing import Standing, standing_of
from actors.core.dag.states import RUN, STEP
from actors.core.dag.stop import stop
from actors.core.dag.summary import summary_of
from actors.core.dag.trigger import NotBegun, inputs_of, takes_input, trigger
from actors.core.job.spans import run_span

__all__ = [
    "RUN",
    "STEP",
    "Graph",
    "Node",
    "NotBegun",
    "PipelinePlan",
    "Standing",
    "advance",
    "answer_gate",
    "collect",
    "define",
    "evict_runs",
    "graph_of",
    "inputs_of",
    "line_of",
    "plan_of",
    "refer",
    "rerun",
    "run_due_at",
    "run_span",
    "standing_of",
    "step_due_at",
    "stop",
    "summary_of",
    "takes_input",
    "trigger",
    "unreferred",
    "way_back",
    "whole_run",
]
