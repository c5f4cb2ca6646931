"""Read work that was saved with earlier defaults, by adding the keys that preserve its meaning.

Work that depends on a default of `DEFAULTS_SCHEMA` is stored with that schema, so any other work
has the earlier defaults. Its record is never rewritten: this reader adds ordinary keys, and names
them in `added`. That field has the codes that `ignore` has gained, and these names:

- `shell`: a script has the first line `#!/bin/sh`;
- `umask`: a command or a Python job has the umask 077;
- `depends`: a step also runs if a step that it needs was skipped.

A job's record already has its shell and its umask, so `added` only says that nobody chose them.
The record of a stream's job also has its empty `stdin`, which stays while `added` has any key.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from msgspec.structs import replace

from actors.model.optional_needs import with_optional_needs
from actors.model.pipeline import PipelineSpec, StepSpec
from actors.model.spec import PROCESS_TYPES, JobSpec
from actors.model.templates import HOLE

DEFAULTS_SCHEMA: Final = 13
SHELL: Final = "shell"
UMASK: Final = "umask"
DEPENDS: Final = "depends"
UNCLEAR_ENTRY: Final = "unclear_entry"
NODE_BRANCH: Final = "node_branch"
REPLACED_WORK: Final = "replaced_work"
# The codes for which JavaScript throws, each with a word that such code contains.
SCRIPT_FAILURES: Final = {
    "ignored_locale": "toLocale",
    "undecoded_response": "http",
    "records_removed": "streams",
    REPLACED_WORK: "register",
    NODE_BRANCH: "process",
}
EARLIER_SHELL: Final = ("/bin/sh", "-c")
EARLIER_UMASK: Final = 0o077

_UMASK_KEY: Final = re.compile(r'umask"?:')
_ENTRY: Final = re.compile(r"\b(?:run|main)\b")
_IMPORT: Final = re.compile(r"\b(?:import|require|from)\b")
_HAS_INTERPRETER: Final = re.compile(r"\ufeff?\s*#!")


def with_added_keys(spec: JobSpec) -> JobSpec:
    """Return a job as it was stored with the earlier defaults."""
    if spec.type in PROCESS_TYPES and (
        spec.umask != EARLIER_UMASK or _UMASK_KEY.search(spec.source)
    ):
        spec = replace(spec, has_own_umask=True)  # which earlier releases didn't record
    added = spec.added or missing_keys(spec)
    return replace(spec, ignore=_with_codes(spec.ignore, added), added=added) if added else spec


def pipeline_with_added_keys(spec: PipelineSpec) -> PipelineSpec:
    """Return a pipeline with the earlier defaults. `with_added_job_keys` completes its steps."""
    optional = with_optional_needs(spec)
    keys = {key for step in spec.steps for key in _missing_in_step(step)}
    keys |= {DEPENDS} if optional.steps != spec.steps else set()
    keys |= {"malformed_date"} if spec.inputs else set()
    keys |= {"empty_output", "missing_value"} if spec.outputs else set()
    added = tuple(sorted(keys.difference(spec.ignore)))
    return replace(optional, ignore=_with_codes(spec.ignore, added), added=added)


def with_added_job_keys(job: dict[str, Any]) -> dict[str, Any]:
    """Return the written job of a step with the keys that give it the earlier shell and umask."""
    keys = {UMASK: f"{EARLIER_UMASK:03o}"} if job.get("type") in PROCESS_TYPES else {}
    for key in (SHELL, "command"):
        script = job.get(key)
        if isinstance(script, str) and _is_bare(script) and not HOLE.fullmatch(script):
            job = job | {key: f"#!{EARLIER_SHELL[0]}\n{script}"}
    return job | {key: value for key, value in keys.items() if key not in job}


def own_codes(work: JobSpec | PipelineSpec) -> tuple[str, ...]:
    """Return the codes that the author has ignored. An added code hides no warning."""
    return tuple(code for code in work.ignore if code not in work.added)


def codes_in(added: Iterable[str]) -> tuple[str, ...]:
    """Return those of the added keys that are codes of `ignore`."""
    return tuple(key for key in added if key not in (SHELL, UMASK, DEPENDS))


def missing_keys(spec: JobSpec) -> tuple[str, ...]:
    """Return the keys that a job lacks to mean the same under both kinds of defaults."""
    if spec.app_call is not None and not spec.app_call.version:  # its function's keys will apply
        return ()
    codes = _new_failures(
        spec.type,
        keys=spec.backend,
        has_files=bool(spec.files),
        has_artifacts=spec.artifacts is not None,
        has_schema=spec.input_schema is not None,
    )
    keys = [code for code in codes if code not in spec.ignore]
    if spec.type in PROCESS_TYPES and not spec.has_own_umask:
        keys.append(UMASK)
    *shell, script = spec.command_line or ("",)
    if tuple(shell) == EARLIER_SHELL and _is_bare(script) and shell[0] not in spec.source:
        keys.append(SHELL)
    return tuple(keys)


def _with_codes(ignore: tuple[str, ...], added: Iterable[str]) -> tuple[str, ...]:
    return tuple(dict.fromkeys((*ignore, *codes_in(added))))


def _is_bare(script: str) -> bool:
    return _HAS_INTERPRETER.match(script) is None


def _missing_in_step(step: StepSpec) -> set[str]:
    job, written = step.job, with_added_job_keys(step.job)
    keys = {UMASK if key == UMASK else SHELL for key in written if written[key] != job.get(key)}
    keys.update(
        _new_failures(
            job.get("type"),
            keys=job,
            has_files=True,  # the pipeline's own files, or those of other steps
            has_artifacts=bool(job.get("artifacts")),
            has_schema="input_schema" in job,
        )
    )
    if step.condition:
        keys.add("mismatched_types")
    if step.condition or step.input_from or "${" in repr((job, step.map, step.gate)):
        keys.update(("empty_output", "missing_value"))
    own = job.get("ignore")
    return keys.difference(own if isinstance(own, list) else ())


def _new_failures(
    kind: object, *, keys: Mapping[str, Any], has_files: bool, has_artifacts: bool, has_schema: bool
) -> Iterator[str]:
    """Yield the codes of the failures that a job can have now, and didn't have earlier."""
    is_call = "function" in keys and kind == "python"
    if kind in ("js", "javascript"):
        yield from _of_javascript(keys)
    if is_call and has_files:
        yield "discarded_changes"
    if has_schema:
        yield "malformed_date"
    if kind in (*PROCESS_TYPES, "container"):
        yield "process_out_of_memory"
    if kind in (*PROCESS_TYPES, "container", "wasm") and not is_call:
        yield "truncated_output"
    if kind in PROCESS_TYPES:
        yield "unfinished_work"
    if has_artifacts:
        yield "unmatched_artifacts"


def _of_javascript(keys: Mapping[str, Any]) -> Iterator[str]:
    """Yield the codes that the job's code could meet. Code in another place could meet them all."""
    code = keys.get("code")
    is_known = bool(code) and isinstance(code, str)
    if "function" not in keys and not (is_known and len(_ENTRY.findall(str(code))) <= 1):
        yield UNCLEAR_ENTRY
    for failure, word in SCRIPT_FAILURES.items():
        if not is_known or word in str(code) or _IMPORT.search(str(code)):
            yield failure
