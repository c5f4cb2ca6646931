"""The codes of the notices about a spec that is checked, submitted or saved."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {
    "changed_dataset": "A resumed job gets other contents of a dataset than the old job had.",
    "doubtful_input": (
        "The schemas of two steps don't prove that one's output fits the other's input, so a run "
        "may fail there."
    ),
    "doubtful_sign_ins": (
        "A changed rule of an identity provider may give some sign-ins less access, but they keep "
        "their old access until you revoke them."
    ),
    "dropped_settings": (
        "A spec lacks settings of the definition that it replaces, or of the job that it repeats."
    ),
    "extra_parameters": (
        "A JavaScript function has several parameters. JobD passes only a context, which has the "
        "job's input as `ctx.input`."
    ),
    "foreign_template": "A value looks like a template of another tool, such as Jinja or Helm.",
    "gpu_variable": (
        "A variable such as `CUDA_VISIBLE_DEVICES` chooses GPUs, although JobD chooses them for "
        "this job."
    ),
    "ignored_in_pool": "The job's pool doesn't follow this setting.",
    "missing_function": "A module seems to lack the function that its job will call.",
    "missing_program": "The script or the module that a job runs is not among its files.",
    "missing_reference": (
        "A definition or a grant names something that doesn't exist, such as a secret or a "
        "pipeline. A missing topic gets this warning only if another topic has a similar name."
    ),
    "line_in_cmd": "A job has a whole command line in `cmd`, which takes only a program.",
    "namesake": "`apply` has left a job or a definition with the same name as it is.",
    "no_alerts": "A spec has `notify`, but the cluster has no alert that could deliver a message.",
    "no_fitting_node": "No node or pool can run this job, so it will wait until you add one.",
    "old_input": "A retry with `--latest` keeps an input that differs from the definition's.",
    "outdated_spec": "A retry has the old job's spec, although its definition has changed since.",
    "partial_copy": (
        "A job resumes from a copy of its checkpoint that was taken while a file was being written."
    ),
    "past_time": "A pipeline's `trigger.at` is in the past, so it starts no run.",
    "relative_volume": "A step's volume has a relative path, which no node can resolve.",
    "retroactive_filter": (
        "A [changed filter](hook-spec.md#event-triggers) also applies to some events from before "
        "you saved it."
    ),
    "risky_template": (
        "A narrow token can start this pipeline, and its inputs can decide what a step runs or "
        "can reach."
    ),
    "syntax_error": "jobctl's Python can't parse the `code` of a job that you have saved.",
    "taken_name": "A dry run has found that another definition has this name, path or group.",
    "unknown_code": "`ignore` lists a code that no warning of this release has.",
    "unmanaged_container": (
        "A command runs `docker run`. JobD can't stop that container, unlike a container job."
    ),
    "unnamed_compose_project": (
        "A command runs Compose without a project name, so different jobs may share images and "
        "volumes."
    ),
    "unnamed_results": (
        "A job copies its checkpoint to another machine, but names no artifacts. After a success, "
        "only its own node has its files."
    ),
    "unrequested_gpu": "A container has a variable that chooses GPUs, but asks for no GPU.",
    "unshared_limit": (
        "Two pipelines have the same concurrency key, but don't share one limit for it."
    ),
    "unusable_provider": (
        "An identity provider has a rule that this release rejects, or the node lacks the "
        "packages for single sign-on."
    ),
    "unused_checkpoint": "A retry starts from scratch, although the old job has a checkpoint.",
    "unused_default": "A gate or a step that runs a pipeline doesn't get this default.",
    "useless_grant": "A token's grant names a trigger that isn't a server, so it allows nothing.",
}
# JobD refuses a new spec with one of these, unless the spec ignores the code. A doubtful case,
# which is a `Notice` but no `Refusal`, only gets a warning.
REFUSALS: Final[dict[str, str]] = {
    "changed_constant": (
        "Your process has changed a constant that a function reads, but its job would get the "
        "value in the module's file."
    ),
    "constant_condition": (
        "A step's `if` compares a state or an input with a value that it can never have."
    ),
    "impossible_event": "JobD emits no event of this type, or such an event never starts work.",
    "impossible_filter": "A filter asks for a value that the field of these events never has.",
    "lock_not_used": (
        "Your project or script has a lock file that the job can't use, so it may get other "
        "versions."
    ),
    "missing_input": (
        "A schedule, a trigger or a hook can't start its pipeline, because a required input has "
        "no default."
    ),
    "path_not_in_pod": "A command for Kubernetes names the current folder by its absolute path.",
    "pattern_in_filter": "A filter's value looks like a pattern, but filters compare exactly.",
    "replaced_work": (
        "A submitted spec would replace a definition with another command or input, or a script "
        "another project's registration. For a definition, jobctl's `--adopt` allows that once."
    ),
    "retry_without_attempts": "A job has settings for retries, but no `max_attempts`.",
    "skipped_records": "A new group has no `start_from`, although its topic has records.",
    "stored_copy_differs": (
        "Your spec has a path and a stored copy, which wins, but the files at that path differ."
    ),
    "text_as_code": "A program would run the text of a template or a sweep as code.",
    "unexpanded_variable": (
        "A value has `$NAME`, `$(command)` or `~` in a place where no shell expands it."
    ),
    "unfilled_template": "A value has a template in a place where JobD doesn't fill it in.",
    "unknown_event_field": "A filter or a template names a field that these events don't have.",
    "untracked_cache_input": (
        "A cached command without a `version` names a path of its node, whose changes the cache "
        "can't notice."
    ),
    "windows_line_endings": (
        "A script has the line endings of Windows, with which Linux can't execute it."
    ),
}
