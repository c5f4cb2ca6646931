"""The state that commands share: the API client, and the resolution of run names.

All runs of a pipeline share its name. Commands that read take the newest run (`run_id`). Commands
that change or stop a run require a unique match (`one_run`). `job_lookup` resolves a job's name.
"""

from __future__ import annotations

import os
import shlex
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeVar

import click
from click.core import ParameterSource

from actors.errors import Forbidden, JobdError
from actors.model.ids import is_id, is_short_id
from jobd.cli.base.client import Client
from jobd.cli.base.failure import NOT_FOUND, USAGE, Failure, of_error
from jobd.cli.base.output import items_of, note
from jobd.client.endpoints import Ops, endpoint_named
from jobd.client.job_names import without_namesake_steps, without_retried
from jobd.client.short_ids import id_with_end, id_with_part
from jobd.discovery.choice import Given, discover

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson, RunJson, StepJson
    from jobd.files.answers import Side
    from jobd.files.downloads.merge import Before
    from jobd.files.sources import Prepared

Work = TypeVar("Work", bound="JobJson | RunJson")
LISTED: Final = 10  # of those that a name may mean
STATES: Final[dict[tuple[str, bool | None], tuple[str, ...]]] = {  # (noun, whether it has ended)
    ("job", False): ("scheduled", "waiting", "pending", "running"),
    ("job", True): ("succeeded", "failed", "cancelled", "expired"),
    ("run", False): ("pending", "running"),
    ("run", True): ("succeeded", "succeeded_with_warnings", "failed", "cancelled"),
}


class Target(NamedTuple):
    """What an argument means. `name` is an id if the kind has ids, and `typed` a job's argument.

    If the argument is the name of a definition, `definition` is its KIND/NAME.
    """

    kind: str
    name: str
    typed: str = ""
    definition: str = ""


class Session:
    """One run of jobctl. It looks for the node when a command first needs it."""

    def __init__(self, given: Given) -> None:
        self.given = given
        self.data = given.data
        self.is_dry_run = False  # whether the command must leave the cluster as it is
        self.unsent_sets: dict[str, Prepared] = {}  # those of a dry run, by their digests
        self.sent_sets: dict[str, bytes] = {}  # the times of the uploaded sets, by their digests
        self.needs_quorum = True  # or else a node that is cut off may resolve names
        self.inherits_code = False  # whether a spec's `code` is that of a resumed job
        self.resumed = ""  # the id of the job that the spec resumes
        self.before: Before | None = None  # the local files that `--get` may replace
        self.line: Callable[..., str] | None = None  # returns the typed line with further flags
        self.use: dict[str, Side] = {}  # the answers of --use, by the paths as typed
        self.origins: dict[Path, dict[str, str]] = {}  # the headers for each folder that was sent
        self.listed: dict[str, JobJson] = {}  # by id, as they were when found by name

    @cached_property
    def client(self) -> Client:
        """The node's API."""
        return Client(lambda: discover(self.given, os.environ))

    @cached_property
    def current(self) -> Client:
        """The API, after its node has caught up. Use it for reads on which a change is based."""
        call = self.client.call if self.needs_quorum else self.client.call_unless_cut_off
        call(Ops.get_status(consistency="linearizable"))
        return self.client

    @cached_property
    def _node_names(self) -> dict[str, str]:
        try:
            return {
                node["id"]: node["name"] for node in self.client.call(Ops.list_nodes())["items"]
            }
        except Forbidden:  # a narrow token sees only the ids
            return {}

    def place_of(self, job: JobJson) -> str:
        """Return the name of a job's node, or of its pool, whose holder doesn't run the job."""
        return f"pool/{job['pool']}" if job.get("pool") else self.node_name(job["node"])

    def node_name(self, node: str | None) -> str:
        """Return a node's name for a table, or its id if it has left the cluster."""
        return (self._node_names.get(node) or node) if node else ""

    def one_run(self, reference: str, *, ended: bool | None = None) -> str:
        """Resolve a reference to exactly one run. If several fit, list them and raise Failure."""
        if "/" in reference:
            return self.id_at("run", reference, partial(self.one_run, ended=ended))
        if is_id(reference) or not reference:
            return self.run_id(reference)
        only = self.only("run", reference, ended, {"pipeline": reference})
        return str(only["id"]) if only else self.run_id(reference)

    def run_id(self, reference: str, *, ended: bool | None = None) -> str:
        """Resolve an id, a part of an id, a pipeline's name or the path of a sub-run to an id.

        A name means the newest run, or with `ended` the newest finished run if there is one.
        """
        if "/" in reference:
            return self.id_at("run", reference, partial(self.run_id, ended=ended))
        if is_id(reference):
            return reference
        if not reference:
            raise Failure("the run's id is empty", exit_code=USAGE)
        if found := (ended and self._newest_run(reference, ended)) or self._find_run(reference):
            return found
        remedy = "`jobctl runs list` lists the runs."
        raise Failure(f"no run matches {reference!r}", remedy=remedy, exit_code=NOT_FOUND)

    def has_run(self, reference: str) -> bool:
        """Return whether a name or a part of an id means a run."""
        with suppress(Forbidden):
            return self._find_run(reference) is not None
        return False

    def has_step(self, run: str, path: str) -> bool:
        """Return whether a name or a part of an id means a run that has a path's first step."""
        with suppress(Forbidden):
            if run_id := self._find_run(run):
                steps = self.client.call(Ops.get_run(run_id))["graph"]
                return any(step["name"] == path.partition("/")[0] for step in steps)
        return False

    def _find_run(self, reference: str) -> str | None:
        return self._newest_run(reference, None) or self.client.run(id_with_part("run", reference))

    def _newest_run(self, pipeline: str, ended: bool | None) -> str | None:
        listed = Ops.list_runs(pipeline=pipeline, state=STATES.get(("run", ended)), limit=1)
        named = items_of((self.current if ended else self.client).call(listed), "run")
        return str(named[0]["id"]) if named else None

    def mention_task(self, job_id: str) -> None:
        """Say that a command uses only the first of several tasks, unless --task was given."""
        if click.get_current_context().get_parameter_source("task") != ParameterSource.DEFAULT:
            return
        from jobd.cli.base.namesakes import peek

        job = self.listed.get(job_id) or peek(self.client, "job", job_id)
        if job and job["tasks"] > 1:
            note(f"jobctl: using task 0 of the job's {job['tasks']} tasks; --task chooses another")

    def remember(self, item: JobJson) -> str:
        """Keep a job that was found by its name, and return its id."""
        self.listed[item["id"]] = item
        return str(item["id"])

    def only(
        self, noun: str, name: str, ended: bool | None, filters: dict[str, Any]
    ) -> JobJson | None:
        """Return the only job or run of a name in some states. List several, and raise Failure."""
        states = STATES.get((noun, ended))
        listed = endpoint_named(f"list_{noun}s")(state=states, limit=LISTED, **filters)
        page = self.current.call(listed)
        found = page["items"]
        rivals = without_retried if noun == "job" and ended else list
        # The page after a partial one waits for the history, which may have a second match.
        while len(rivals(found)) < 2 and page["next_cursor"]:
            page = self.current.call(listed.with_query(cursor=page["next_cursor"]))
            found += page["items"]
        if noun == "job":
            found = self.client.run(without_namesake_steps(found, name, states))
        return only_of(self.client, noun, rivals(found), ended, f"are named {name!r}")

    def id_at(self, kind: str, path: str, find_run: Callable[[str], str]) -> str:
        """Return the id of the job or the run at a path. Raises Failure for the other kind."""
        found = self.step_at(path.removeprefix("run/"), find_run)
        if found.kind == kind:
            return found.name
        shown = shlex.quote(path)
        steps = f" Refer to a step's job as {shown}/STEP." if kind == "job" else ""
        raise Failure(
            f"{path} is a {found.kind}, not a {kind}",
            remedy=f"`jobctl get {shown}` shows it.{steps}",
            exit_code=USAGE,
        )

    def step_at(self, reference: str, find_run: Callable[[str], str]) -> Target:
        """Return the job or the run at a path.

        RUN/STEP is the job or the sub-run of a step, RUN/STEP/0 the job of a map's first item, and
        RUN/STEP/STEP a step of a sub-run.
        """
        run, _, step = reference.partition("/")
        try:
            run_id = find_run(run)
        except JobdError as failure:
            from jobd.cli.base.namesakes import other_kind_remedy

            if of_error(failure) == NOT_FOUND and (remedy := other_kind_remedy(run, step)):
                cause = f"{reference!r} is not a job or a step of a run"
                raise Failure(cause, remedy=remedy, exit_code=NOT_FOUND) from None
            raise
        return self._step_in(run_id, step) if step else Target("run", run_id)

    def _step_in(self, run_id: str, step: str) -> Target:
        first, _, rest = step.partition("/")
        where, why = run_id, ""
        done: dict[str, str] = {}
        while where:
            detail = self.client.call(Ops.get_run(where))
            named = (each for each in detail["graph"] if each["name"] == first)
            if (found := next(named, None)) is None:
                break
            if found["name"] == step and found["job"]:
                return Target("job", found["job"])
            if sub := self._sub_run(where, found, rest):
                return self._step_in(*sub) if sub[1] else Target("run", sub[0])
            if found["kind"] == "pipeline" and found["reused"]:
                return self._step_in(found["reused"], step)
            place = found["reused"] or where
            jobs = self.client.call(Ops.list_jobs(run=place, step=step, limit=1, **done))["items"]
            if jobs:
                return Target("job", jobs[0]["id"])
            if found["name"] == step:
                why = f": the step is {found['state']}"
                why += f", {found['detail']}" if found["detail"] else ""
            # An item that had succeeded is none of the run that runs the others again.
            where = "" if found["name"] == step else detail["parent_run"] or ""
            done = {"state": "succeeded"}
        raise Failure(
            f"run {run_id} has no job for step {step!r}{why}",
            remedy=f"`jobctl job list --run {run_id}` lists the run's jobs.",
            exit_code=NOT_FOUND,
        )

    def _sub_run(self, run_id: str, step: StepJson, rest: str) -> tuple[str, str] | None:
        """Return the run of a step, or that of its item, and the path that remains within it."""
        if step["run"]:
            return step["run"], rest
        index, _, rest = rest.partition("/")
        if step["kind"] != "pipeline" or not index:
            return None
        child, after = "", None  # only the events say which run belongs to an item
        while events := self.client.call(Ops.list_run_events(run_id, after=after, limit=500))[
            "items"
        ]:
            for data in (event["data"] for event in events):
                if (data.get("step"), str(data.get("index"))) == (step["name"], index):
                    child = data.get("child") or child
            after = events[-1]["id"]
        return (child, rest) if child else None


def only_of(
    client: Client, noun: str, found: list[Work], ended: bool | None, what: str
) -> Work | None:
    """Return the only job or run that was found, if any. List several, and raise Failure."""
    if len(found) < 2:
        return found[0] if found else None
    from jobd.cli.base.candidates import candidate_lines

    note(*candidate_lines(client, noun, found))
    count = f"{LISTED} or more" if len(found) >= LISTED else len(found)
    which = {None: "", False: " that have not finished", True: " that have finished"}[ended]
    remedy = "Use an id instead of the name."
    if noun == "job" and ended is False:
        remedy += _backlog_advice(found)
    raise Failure(
        f"{count} {noun}s{which} {what}; nothing was changed", remedy=remedy, exit_code=USAGE
    )


def _backlog_advice(jobs: Sequence[Mapping[str, Any]]) -> str:
    """Return a sentence for an app's calls, or for more jobs of one name than you would type."""
    from actors.core.python.app_name import APP  # only this rare error needs it

    if app := jobs[0].get("labels", {}).get(APP):
        return f" `jobctl app cancel {app}/FUNCTION` cancels the backlog of a deployed function."
    names = {job["name"] for job in jobs}
    if len(jobs) < LISTED or len(names) > 1:
        return ""
    states = sorted({"pending", "running"} | {job["state"] for job in jobs})
    filters = " ".join(f"--state {state}" for state in states)
    command = f"jobctl job list --name {names.pop()} {filters} --limit 500 -o name"
    return f" `{command}` prints their ids for xargs."


def without_short_id(session: Session, reference: str | None) -> str | None:
    """Replace a short id by the full id, for a request that also accepts a node's name."""
    if reference and is_short_id(reference):
        return session.client.run(id_with_end("node", reference)) or reference
    return reference


pass_session = click.make_pass_decorator(Session)
