"""Apply the changes for a single run to a saved job, at its start and in a retry with `latest`."""

from __future__ import annotations

from typing import Annotated, Any

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.job.origin.copy import changed_copy
from actors.core.job.origin.input import whole, with_input
from actors.core.job.origin.latest import find_template
from actors.core.job.origin.run_changes import (
    arguments_key,
    arguments_of,
    changed_files,
    changed_input,
    changed_variables,
    changes_of_repeat,
    merged_input,
    with_input_keys,
)
from actors.core.spec.job import template_from_mapping
from actors.core.store.view import View
from actors.errors import Conflict, InvalidInput, InvalidSpec
from actors.model.job import Job
from actors.model.job_files import FileSource
from actors.model.run_changes import RunChanges
from actors.model.spec import JobSpec
from actors.model.target import Target
from jobd.api.jobs.new_place import placed
from jobd.api.jobs.written_job import written_job


class SentFiles(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """An uploaded file set, its folder in the job, and the path from which you sent it."""

    set: str
    target: str = ""
    source: str = ""


class FireBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Changes for this run alone. Where a field is null, the value in the spec is used.

    `input` sets keys of a job's saved input, or replaces that input if `merge_input` is false.
    `environment` adds to a job's variables, and `args` replaces its arguments, or a container's
    `command`. `files` are placed over the saved files, and replace an entry with the same `source`
    and `target`. `pool` replaces a job's placement. A pipeline takes only `input`, and a narrow
    token can give nothing else.
    """

    input: Any = None
    environment: dict[str, str] | None = None
    args: list[str] | None = None
    tasks: int | None = None
    files: Annotated[list[SentFiles], msgspec.Meta(max_length=limits.FILE_SOURCES)] = []
    merge_input: bool = True
    pool: str | None = None

    @property
    def changes_spec(self) -> bool:
        """Whether anything but the input is changed."""
        if self.environment or self.files or self.pool:
            return True
        return self.args is not None or self.tasks is not None

    def check_target(self, target: Target | None) -> None:
        """Raise InvalidInput if a pipeline would ignore the changes."""
        if self.changes_spec and target is not None and target.kind == "pipeline":
            raise InvalidInput(
                f"{target.name} is a pipeline, so only its input can change for one run",
                remedy="Declare the values under `inputs`, and use them in the steps.",
            )

    def input_for(self, template: JobSpec | None) -> Any:
        """Return the run's whole input, or None for the saved input."""
        if template is None or not self.merge_input:
            return self.input
        return merged_input(template.input, self.input)

    def override(self, template: JobSpec) -> JobSpec:
        """Return a changed template with the record of its changes. Raises InvalidInput."""
        changed = self._parsed(template) if self.changes_spec else template
        return replace(changed, changes=self._record(changed))

    def _record(self, changed: JobSpec) -> RunChanges:
        record = RunChanges(
            variables=tuple(sorted(changed.environment.keys() & (self.environment or {}))),
            args=self.args is not None,
            tasks=self.tasks is not None,
            file_sets=tuple(sent.set for sent in self.files),
        )
        if self.merge_input and isinstance(self.input, dict):
            return with_input_keys(record, self.input)
        return replace(record, whole_input=self.input is not None)

    def _parsed(self, template: JobSpec) -> JobSpec:
        """Let the spec's parser check the changes."""
        if template.min_success and self.tasks not in (None, template.tasks):
            raise InvalidInput(
                f"the job's `min_success` counts on {template.tasks} tasks",
                remedy="Change both values in its spec.",
            )
        template = replace(template, files=self._files_over(template.files))
        stand_in = replace(template, workspace=None)  # only a retry has one
        if "registration" in template.backend:  # its code has no written form
            sent = self._files_over(())
            stand_in = replace(template, backend={"code": "0"}, module_digest="", files=sent)
        written = written_job(stand_in) | stand_in.backend  # a container keeps its entrypoint
        written["environment"] = written.get("environment", {}) | (self.environment or {})
        changes: dict[str, Any] = {arguments_key(template): self.args, "tasks": self.tasks}
        changes["placement"] = {"pool": self.pool} if self.pool else None
        written |= {key: value for key, value in changes.items() if value is not None}
        read = template_from_mapping(written, is_stored=True)
        if self.pool:
            template = placed(template, read.placement)
        return replace(
            template,
            argv=template.argv if self.args is None else read.argv,
            backend=template.backend if self.args is None else read.backend,
            environment=read.environment,
            secrets=read.secrets,
            tasks=read.tasks,
        )

    def _files_over(self, saved: tuple[FileSource, ...]) -> tuple[FileSource, ...]:
        added = [FileSource(**msgspec.structs.asdict(sent)) for sent in self.files]
        replaced = {(entry.source, entry.target) for entry in added if entry.source}
        kept = [entry for entry in saved if (entry.source, entry.target) not in replaced]
        return (*kept, *added)


def latest_spec(view: View, job_id: str, job: Job, spec: JobSpec, given: Any = None) -> JobSpec:
    """Return the current definition with a job's changes. `given` sets keys of the job's input.

    Keys that the definition's own input has gained are added. Raises Conflict, InvalidInput.
    """
    template = replace(find_template(view, job_id, job), idempotency_key=None)
    old = whole(view, spec)
    edited = old if given is None else replace(old, input=merged_input(old.input, given))
    changes = changes_of_repeat(old, edited)
    if changes is None:  # without a record, only the input counts as the job's own
        return with_input(template, merged_input(template.input, edited.input))
    try:
        changed = _body_of(old, changes).override(template)
    except (InvalidInput, InvalidSpec) as error:
        raise Conflict(
            f"the changes of job {job_id} don't fit the current definition: {error.message}",
            remedy=f"Retry the job without --latest, or use `jobctl start {job.name}`.",
        ) from None
    own_input = changed_input(edited, changes)
    return with_input(replace(changed, changes=changes), merged_input(template.input, own_input))


class OtherArguments(msgspec.Struct, frozen=True):
    """The `args` for a retry, and its `input` unless that is None."""

    args: list[str]
    input: Any = None

    def __call__(self, view: View, spec: JobSpec) -> JobSpec:
        """Return the retry's changed spec. Raises Conflict, InvalidInput, InvalidSpec."""
        if spec.app_call is not None:
            raise Conflict(
                f"{spec.name} calls a deployed function, which takes no command-line arguments",
                remedy="Change its input with --input instead.",
            )
        old = whole(view, spec)
        new = with_input(
            FireBody(args=self.args).override(old), merged_input(old.input, self.input)
        )
        changes = changes_of_repeat(old, new)
        return changed_copy(old, replace(new, changes=changes and replace(changes, args=True)))


def _body_of(spec: JobSpec, changes: RunChanges) -> FireBody:
    """Return the request that makes a job's changes again, apart from those of its input."""
    sent = changed_files(spec, changes)
    return FireBody(
        environment=changed_variables(spec, changes),
        args=arguments_of(spec) if changes.args else None,
        tasks=spec.tasks if changes.tasks else None,
        files=[SentFiles(entry.set, entry.target, entry.source) for entry in sent],
    )
