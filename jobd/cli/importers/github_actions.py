"""Import GitHub Actions workflows as pipelines that start on a schedule or manually."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from graphlib import CycleError, TopologicalSorter
from pathlib import Path
from typing import Any, Final

from actors.core.dag.template import refs_in_text
from actors.core.spec.shebang import AS_TYPED
from actors.core.supervisor.volume import volume_of
from jobd.cli.importers.github_checkout import Repository, repository_of
from jobd.cli.importers.github_expressions import (
    Expressions,
    NoEquivalentError,
    Workflow,
    status_of,
)
from jobd.cli.importers.github_matrix import map_of_matrix
from jobd.cli.importers.github_steps import script_of
from jobd.cli.importers.github_uses import artifacts_of, is_lost_upload, may_upload_nothing
from jobd.cli.importers.imported import MAY_LEAVE_PROCESSES, Imported, without_empty
from jobd.cli.importers.keys import Keys, noted, refused, same
from jobd.cli.importers.source import is_true, listing, literal, mapping, read_yaml, text_of, whole

WORKFLOW: Final[Keys] = {
    "name": same("`name`, prefixed with the name of the repository's directory"),
    "run-name": noted("a run has an id, but no title"),
    "on": same("the pipeline's trigger"),
    "permissions": noted("a job only has a token if you store one as a secret"),
    "env": same("`environment` of each step"),
    "defaults": same("`run.shell` and `run.working-directory` of each step"),
    "concurrency": same("`concurrency` of the pipeline"),
    "jobs": same("`jobs`"),
}
EVENTS: Final[Keys] = {
    "schedule": same(
        "`schedule`: `cron` and `timezone`; if the clock skips 02:30, it runs at 03:30, not 03:00"
    ),
    "workflow_dispatch": same("`jobctl start NAME`; its inputs are `inputs`"),
    "workflow_call": same(
        "`pipeline: NAME` in a step of another pipeline; its inputs are `inputs`"
    ),
}
_EVENT: Final = (
    "this event starts no run: trigger the pipeline yourself, or add a webhook `trigger`"
)
JOB: Final[Keys] = {
    "name": same("`description`"),
    "permissions": WORKFLOW["permissions"],
    "needs": same("`needs`; a job that is left out becomes a gate for the jobs that need it"),
    "if": same("`depends` for states, `if` for data; text comparisons are case-sensitive"),
    "runs-on": noted(
        "any node can run the job, with the software installed there: set `placement.labels`"
    ),
    "snapshot": noted(),
    "environment": noted("its approvals and secrets are not imported: use a `gate` for approvals"),
    "concurrency": same("`concurrency` of the step"),
    "outputs": same("the job's output"),
    "env": same("`environment`"),
    "defaults": WORKFLOW["defaults"],
    "steps": same("one script"),
    "timeout-minutes": same("`timeout`; the default is 6 hours"),
    "strategy": same("`map`"),
    "continue-on-error": same("`continue_on_failure`"),
    "container": same("`type: container`"),
    "services": refused("a step can't have service containers"),
    "uses": refused("run that workflow as a pipeline: `pipeline: NAME`"),
    "with": noted("the inputs of the called workflow"),
    "secrets": noted("the secrets of the called workflow"),
}
CONTAINER: Final[Keys] = {
    "image": same("`image`"),
    "credentials": same("`registry_auth`, a secret that you must create"),
    "env": same("`environment`"),
    "ports": same("`ports`, reachable only from the node's machine"),
    "volumes": same("`volumes`"),
    "options": refused("options for `docker create` are not supported"),
}
_GATE: Final = {"gate": {"timeout": "1d", "on_timeout": "reject"}}
_VARIABLES_FILE: Final = "vars.env"
_OTHER_SYSTEMS: Final = ("windows", "macos")
_AXIS: Final = re.compile(r"\$\{\{\s*matrix\.([\w-]+)\s*\}\}")

Values = dict[str, Any]


def read_workflow(text: bytes, *, file: Path | None = None) -> Imported:
    """Return a pipeline for each workflow that has a job with commands.

    One without a name is called by its `file`, as on GitHub. As each repository has a CI, that of
    its directory stands before the name.
    """
    made = Imported()
    for document in read_yaml(text):
        name = text_of(document.get("name")) or (file.stem if file else "workflow")
        made.look(name, "", document, WORKFLOW)
        _Pipeline(made, name, document, repository_of(file)).read()
    return made


class _Pipeline:
    """One workflow on its way to a pipeline."""

    def __init__(self, made: Imported, name: str, document: Values, repository: Repository) -> None:
        self._made = made
        self._name = name
        self._repository = repository
        self._document = document
        self._jobs = {str(key): mapping(job) for key, job in mapping(document.get("jobs")).items()}
        self._events = self._read_events(document.get("on"))
        self._schedule = self._read_schedule()
        called = {
            **mapping(mapping(self._events.get("workflow_call")).get("inputs")),
            **mapping(mapping(self._events.get("workflow_dispatch")).get("inputs")),
        }
        self._workflow = Workflow(
            _inputs(called),
            constants=self._constants(),
            steps=_step_names(self._jobs),
            scheduled=self._scheduled_values() if self._schedule else {},
        )
        if self._schedule and any("default" in mapping(each) for each in called.values()):
            made.note(
                name, "scheduled runs get no inputs on GitHub, but get their defaults in JobD"
            )

    def read(self) -> None:
        """Add the pipeline."""
        needs = {key: self._needs(key) for key in self._jobs}
        try:
            order = list(TopologicalSorter(needs).static_order())
        except CycleError:
            order = list(self._jobs)  # the pipeline's own check reports it
        steps = {key: self._step(key) for key in order if key in self._jobs}
        if not any(steps.values()):
            self._made.leave_out(self._name, "it runs no command")
            self._add_draft()
            return
        runnable = {key for key, step in steps.items() if step}
        wanted = {each for key in needs for each in needs[key]}
        for key in self._jobs:
            if not steps[key] and key in wanted:
                self._made.note(
                    self._about(key),
                    "it is replaced by a gate, which someone must approve within a day",
                )
                steps[key] = {**_GATE, "needs": [self._step_name(each) for each in needs[key]]}
        group = self._document.get("concurrency")
        limit = self._limit(group, self._name)
        if limit and "github.workflow" not in str(group):  # a group spans a repository's workflows
            limit["shared"] = True
        asked = self._workflow.inputs  # all that was read has added its own
        name = "-".join(filter(None, [self._repository.directory, self._name]))
        spec = {
            "schedule": without_empty({**self._schedule, "inputs": self._workflow.schedule_inputs}),
            "inputs": without_empty(
                {
                    "properties": asked,
                    "required": [key for key in asked if "default" not in asked[key]],
                }
            ),
            "concurrency": limit,
            "jobs": {
                self._step_name(key): without_empty(steps[key]) for key in self._jobs if steps[key]
            },
        }
        # Without its upload, a backup would succeed and keep nothing.
        problems = [
            f"{key} would keep no files of an upload: list relative paths in its `artifacts`"
            for key, job in self._jobs.items()
            if key in runnable and _loses_upload(job)
        ]
        if problems:
            self._made.add_draft(name, spec, problems)
        else:
            self._made.add(name, spec)

    def _add_draft(self) -> None:
        """Add an outline with the original commands, for a workflow of which nothing can run."""
        jobs = {}
        for key, job in self._jobs.items():
            lines = [
                text_of(step.get("run")).strip() or f"exit 1 # replace {step.get('uses')}"
                for step in map(mapping, listing(job.get("steps")) or [job])
            ]
            jobs[self._step_name(key)] = without_empty(
                {
                    "type": "command",
                    "shell": "\n".join(["#!/bin/bash -e", *lines, ""]),
                    "needs": [self._step_name(each) for each in self._needs(key)],
                }
            )
        self._made.leave_out(
            self._name, "the draft has only commands: add variables and conditions"
        )
        self._made.add_or_draft(
            self._name, {"schedule": self._schedule, "jobs": jobs}, *map(self._about, self._jobs)
        )

    def _scheduled_values(self) -> dict[str, str]:
        known = {"github.event_name": "schedule", "github.head_ref": "", "github.base_ref": ""}
        if branch := self._repository.default_branch:
            known |= {"github.ref": f"refs/heads/{branch}", "github.ref_name": branch}
        if isinstance(self._schedule["cron"], str):
            known["github.event.schedule"] = self._schedule["cron"]
        return known

    def _constants(self) -> dict[str, str]:
        """Return the context values that are the same in every run."""
        known = {
            "github.actions": "true",
            "github.run_id": "${run.id}",
            "github.server_url": self._repository.server,
            "github.workflow": self._name,
            "runner.os": "Linux",
        }
        if self._repository.name:
            known["github.repository"] = self._repository.name
            known["github.repository_owner"] = self._repository.name.partition("/")[0]
        if [*self._events] == ["schedule"]:
            known["github.event_name"] = "schedule"
        return known

    def _about(self, key: str) -> str:
        return f"{self._name}/{key}"

    def _step_name(self, key: str) -> str:
        return self._workflow.steps.get(key, key)  # the pipeline's own check reports an unknown one

    def _needs(self, key: str) -> list[str]:
        given = self._jobs[key].get("needs") or []
        return [str(each) for each in (given if isinstance(given, list) else [given])]

    # -- what starts it

    def _read_events(self, on: Any) -> Values:
        events = mapping(on) or dict.fromkeys(map(str, listing(on) or ([on] if on else [])))
        for event in events:
            if event not in EVENTS:
                self._made.note(self._name, f"on.{event}: {_EVENT}")
        return events

    def _read_schedule(self) -> Values:
        """Return the schedule; only one time zone can be in it."""
        entries = [mapping(each) for each in listing(self._events.get("schedule"))]
        zones = [str(each.get("timezone") or "UTC") for each in entries]
        crons = []
        for entry, zone in zip(entries, zones, strict=True):
            if zone == zones[0]:
                crons.append(entry.get("cron"))
            else:
                self._made.leave_out(
                    self._name,
                    f"cron {entry.get('cron')}: a schedule can have only one time zone, {zones[0]}",
                )
        if not crons:
            return {}
        return {
            "cron": crons[0] if len(crons) == 1 else crons,
            "timezone": zones[0],
            "overlap": "allow",
            "catchup": {"mode": "none"},
        }

    def _limit(self, group: Any, about: str) -> Values:
        """Return the limit that a group of GitHub's is."""
        if not group:
            return {}
        cancels = mapping(group).get("cancel-in-progress")
        if isinstance(cancels, str):
            self._made.note(
                about, f"concurrency.cancel-in-progress: {cancels} is only known at run time"
            )
        elif not cancels:
            self._made.note(about, "concurrency: in JobD all runs wait, not only the newest")
        try:
            key = Expressions(self._workflow, "").template(mapping(group).get("group") or group)
        except NoEquivalentError as e:
            self._made.note(about, f"concurrency: {e}; in JobD they all wait for one another")
            key, cancels = self._name, False
        if "${run." in key:  # each run is a group of its own
            return {}
        if self._repository.directory:  # other repositories have their own groups of this name
            key = f"{self._repository.directory}-{key}"
        return {"max": 1, "key": key} | ({"on_limit": "cancel_running"} if cancels is True else {})

    # -- a job

    def _step(self, key: str) -> Values:
        """Return the step of a job, {} for one that is left out."""
        job, about = self._jobs[key], self._about(key)
        if not self._made.look(about, "", job, JOB):
            return {}
        try:
            step = self._work(key, job, about) | self._after(key, job)
        except NoEquivalentError as e:
            self._made.leave_out(about, str(e))
            return {}
        in_text = refs_in_text(step.get("environment"))
        if step.get("depends") and any(ref.root == "steps" for _, ref in in_text):
            # On GitHub, the output of a job that didn't succeed is empty text.
            step["ignore"] = [*step.get("ignore", ()), "missing_value"]
        may_fail, limit = job.get("continue-on-error"), self._limit(job.get("concurrency"), about)
        if isinstance(may_fail, str):
            self._made.note(
                about,
                f"continue-on-error: {may_fail} is only known at run time; in JobD a failure "
                "counts",
            )
        return {
            "description": literal(text_of(job.get("name"))),
            **step,
            "continue_on_failure": may_fail if may_fail is True else None,
            "concurrency": [limit] if limit else [],
        }

    def _work(self, key: str, job: Values, about: str) -> Values:
        """Return the keys that run a job's steps. Raises NoEquivalentError."""
        matrix = map_of_matrix(self._made, about, mapping(job.get("strategy")))
        matrix = _on_linux(self._made, about, job, matrix)
        expressions = Expressions(self._workflow, key, matrix.get("over", ()))
        container = job.get("container") or {}
        container = container if isinstance(container, dict) else {"image": container}
        if not self._made.look(about, "container.", container, CONTAINER):
            raise NoEquivalentError("its container can't be reproduced")
        environment: Values = {"CI": "true"}
        own: Values = {}
        for level in (self._document, job, container):
            for name, given in mapping(level.get("env")).items():
                value = expressions.value(given)
                (own if value is None else environment)[str(name)] = (
                    given if value is None else value
                )
        defaults = {**_run_defaults(self._document), **_run_defaults(job)}
        shell = "sh" if container else "bash"  # GitHub's own defaults
        script = script_of(
            self._made, about, job, defaults, expressions, own, shell, self._repository
        )
        if not script:
            raise NoEquivalentError("it runs no command")
        if not matrix:  # of several, the last one's would be it
            self._workflow.outputs[key] = expressions.outputs
        for name, secret in expressions.secrets.items():
            self._made.note(self._name, f"create the secret {name}: `jobctl secret put {secret}`")
        for name in sorted(expressions.from_file):
            self._made.note(self._name, f"set {name} in {_VARIABLES_FILE}, beside the spec")
        steps = list(map(mapping, listing(job.get("steps"))))
        artifacts = [path for step in steps for path in artifacts_of(step)]
        runs: Values = {
            "type": "command",
            "shell": f"{AS_TYPED}\n{script}",
            "ignore": [MAY_LEAVE_PROCESSES],
        }
        if container:
            runs = self._container(about, container, expressions, script)
        if artifacts:  # they are collected from the default working directory
            runs |= {"artifacts": artifacts, "cwd": None}
        if any(map(may_upload_nothing, steps)):
            runs["ignore"] = [*runs.get("ignore", ()), "unmatched_artifacts"]
        return {
            **runs,
            "env_file": _VARIABLES_FILE if expressions.from_file else None,
            "environment": environment | expressions.variables,
            "timeout": self._timeout(about, job.get("timeout-minutes")),
            "map": matrix,
        }

    def _timeout(self, about: str, minutes: Any) -> str:
        if minutes is not None and not whole(minutes):
            self._made.note(
                about, f"timeout-minutes: {minutes} is only known at run time; JobD uses 6 hours"
            )
        return f"{whole(minutes)}m" if whole(minutes) else "6h"

    def _container(
        self, about: str, container: Values, expressions: Expressions, script: str
    ) -> Values:
        if container.get("credentials"):
            secret = f"{self._step_name(about.rpartition('/')[2])}-registry"
            self._made.note(
                about, f"store USER:PASSWORD for the registry: `jobctl secret put {secret}`"
            )
        ports = [text_of(each) for each in listing(container.get("ports"))]
        for port in ports:
            if ":" not in port:
                self._made.note(about, f"container.ports: {port} is not published on the node")
        return {
            "type": "container",
            "image": expressions.template(container.get("image")),
            "entrypoint": ["sh", "-c"],
            "command": [literal(script)],
            "cwd": "/github/workspace",
            "registry_auth": f"secret/{secret}" if container.get("credentials") else None,
            "ports": [port for port in ports if ":" in port],
            "volumes": [volume_of(text_of(each)) for each in listing(container.get("volumes"))],
        }

    # -- when a job begins

    def _after(self, key: str, job: Values) -> Values:
        """Return when a step begins, as the `if` and the `needs` of its job ask for."""
        needs = self._needs(key)
        status, rest = status_of(text_of(job.get("if")))
        expressions = Expressions(self._workflow, key)
        condition = expressions.condition(rest) if rest else None
        if expressions.minds_case:
            self._made.note(self._about(key), "if: text comparisons are case-sensitive in JobD")
        match status:
            case "success":
                begins: Values = {"needs": [self._step_name(each) for each in self._chain(key)]}
            case "always" | "!cancelled":
                begins = {
                    "depends": " && ".join(f"{self._step_name(each)}.ended" for each in needs)
                }
                if status == "always":
                    self._made.note(
                        self._about(key), "if always(): does not apply when the run is cancelled"
                    )
            case "!failure" if needs:  # one that was skipped is none
                before = [self._step_name(each) for each in self._before(key)]
                begins = {
                    "depends": " && ".join(f"{each}.ended && !{each}.failed" for each in before)
                }
            case "failure" if needs:
                before = [self._step_name(each) for each in self._before(key)]
                begins = {"depends": " || ".join(f"{each}.failed" for each in before)}
            case _:
                raise NoEquivalentError(f"`if: {job['if']}` has no equivalent")
        return {**begins, "if": condition}

    def _chain(self, key: str) -> list[str]:
        """Return the jobs that must succeed first. GitHub also looks past a job with `always()`."""
        before = list(self._before(key))
        statuses = {status_of(text_of(self._jobs[each].get("if")))[0] for each in before}
        return self._needs(key) if statuses <= {"success"} else before

    def _before(self, key: str) -> Iterator[str]:
        """Yield all jobs that one waits for, through others too."""
        ahead, seen = self._needs(key), {key}
        while ahead:
            if (each := ahead.pop(0)) not in seen and each in self._jobs:
                seen.add(each)
                ahead += self._needs(each)
                yield each


def _step_names(keys: Iterable[str]) -> dict[str, str]:
    """Return the names of the steps for the keys of jobs."""
    names: dict[str, str] = {}
    for key in keys:
        name = wanted = key.lower().lstrip("_-") or "job"
        number = 2
        while name in names.values():
            name, number = f"{wanted}-{number}", number + 1
        names[key] = name
    return names


def _run_defaults(level: Values) -> Values:
    return mapping(mapping(level.get("defaults")).get("run"))


def _on_linux(made: Imported, about: str, job: Values, items: Values) -> Values:
    """Return the map of a job without the items that run on another system."""
    asked = " ".join(map(str, listing(job.get("runs-on")) or [job.get("runs-on")]))
    if asked.startswith(_OTHER_SYSTEMS):
        raise NoEquivalentError(f"runs-on {asked}: JobD nodes run Linux")
    axis = _AXIS.fullmatch(asked)
    if axis is None or not items:
        return items
    kept = []
    for item in items["over"]:
        system = str(item.get(axis[1]))
        if system.startswith(_OTHER_SYSTEMS):
            made.leave_out(about, f"the matrix item for {system}: JobD nodes run Linux")
        else:
            kept.append(item)
    if not kept:
        raise NoEquivalentError("none of its items runs on Linux")
    return {**items, "over": kept}


def _inputs(given: Values) -> Values:
    """Return the inputs of a workflow as properties of a schema."""
    properties = {}
    for name, each in given.items():
        about = mapping(each)
        options = [text_of(each) for each in listing(about.get("options"))]
        kind = {"boolean": "boolean", "number": "number"}.get(str(about.get("type")), "string")
        schema: Values = {"enum": options} if options else {"type": kind}
        if "default" in about or not is_true(about.get("required")):
            usual = {"boolean": False, "number": 0}.get(kind, options[0] if options else "")
            default = about.get("default", usual)
            schema["default"] = text_of(default) if kind == "string" else default
        properties[str(name)] = schema | without_empty({"description": about.get("description")})
    return properties


def _loses_upload(job: Values) -> bool:
    return any(is_lost_upload(mapping(step)) for step in listing(job.get("steps")))
