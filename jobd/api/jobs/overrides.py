"""The changes to a saved job that apply to a single run."""

from __future__ import annotations

from typing import Any, Final

import msgspec
from msgspec.structs import replace

from actors.core.spec.job import template_from_mapping
from actors.errors import InvalidInput
from actors.model.spec import JobSpec
from actors.model.target import Target
from jobd.api.jobs.written_job import written_job

_ARGS_KEY: Final = {"container": "command"}  # as in Docker, it follows the entrypoint


class FireBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Changes for this run alone. Where a field is null, the value in the spec is used.

    `environment` adds to a job's variables, and `args` replaces its arguments, or a container's
    `command`. A pipeline takes only `input`.
    """

    input: Any = None
    environment: dict[str, str] | None = None
    args: list[str] | None = None
    tasks: int | None = None

    @property
    def changes_spec(self) -> bool:
        """Whether anything but the input is changed."""
        return bool(self.environment) or self.args is not None or self.tasks is not None

    def check_target(self, target: Target | None) -> None:
        """Raise InvalidInput if a pipeline would ignore the changes."""
        if self.changes_spec and target is not None and target.kind == "pipeline":
            raise InvalidInput(
                f"{target.name} is a pipeline, so only its input can change for one run",
                remedy="Declare the values under `inputs`, and use them in the steps.",
            )

    def override(self, template: JobSpec) -> JobSpec:
        """Return a changed template, as checked by the parser. Raises InvalidInput."""
        if not self.changes_spec:
            return template
        if template.min_success and self.tasks not in (None, template.tasks):
            raise InvalidInput(
                f"the job's `min_success` counts on {template.tasks} tasks",
                remedy="Change both values in its spec.",
            )
        is_registered = "registration" in template.backend  # its code has no written form
        stand_in = replace(template, backend={"code": "0"}, module_digest="", files=())
        written = written_job(stand_in if is_registered else template)
        written["environment"] = written.get("environment", {}) | (self.environment or {})
        changes = {_ARGS_KEY.get(template.type, "args"): self.args, "tasks": self.tasks}
        written |= {key: value for key, value in changes.items() if value is not None}
        read = template_from_mapping(written, is_stored=True)
        return replace(
            template,
            argv=read.argv,
            backend=template.backend if self.args is None else read.backend,
            environment=read.environment,
            secrets=read.secrets,
            tasks=read.tasks,
        )
