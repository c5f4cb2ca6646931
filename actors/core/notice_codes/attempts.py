"""The codes of the notices that a job supervisor reports about an attempt."""

from __future__ import annotations

from typing import Final

_ANY_PROCESS: Final = {
    "memory_not_enforced": (
        "The node's kernel can't limit memory, so the job may use more than `resources.memory`."
    ),
    "process_out_of_memory": (
        "The kernel killed one of the job's processes for lack of memory. The job fails as `oom`, "
        "unless it ignores this code."
    ),
    "unfinished_work": (
        "JobD stopped processes that were still at work when the job ended. The job fails, unless "
        "it ignores this code."
    ),
    "files_left_in_pool": (
        "Some files of the job's folder or checkpoint weren't copied out of its pool, so "
        "neither a download nor the next attempt gets them."
    ),
    "killed_for_neighbor": (
        "Ray killed the job's task although another job had used up the machine's memory. The "
        "attempt counts as lost, so the job's `node_lost` policy applies."
    ),
    "ray_driver_holds_gpu": (
        "The job connects to its Ray cluster with `RAY_ADDRESS=auto`, but also reserves GPUs, "
        "which its Ray tasks then can't get."
    ),
}
_PYTHON: Final = {
    "other_python_version": (
        "The job runs with another version of Python than your code uses on your machine."
    ),
    "requirements_conflict": (
        "`requirements.txt` contradicts the dependencies that the project's package declares. The "
        "job gets the versions in `requirements.txt`."
    ),
    "dependencies_skipped": (
        "The dependencies that the project's package declares couldn't be installed, so an import "
        "may fail."
    ),
    "uv_settings_ignored": (
        "A variable makes uv ignore the project's settings, such as its package indexes."
    ),
    "project_not_built": (
        "The project's own package couldn't be built. Its modules can be imported, but its "
        "commands and compiled extensions are missing."
    ),
    "discarded_changes": (
        "A function changed or removed its copy of a sent file. A call that changes the contents "
        "fails, unless it ignores this code."
    ),
    "repeated_call": (
        "A durable function called a step or a server directly. JobD doesn't record such a call, "
        "so every replay repeats it."
    ),
    "regenerated_attribute": (
        "An argument or a result has an attribute that isn't a field, so its receiver gets a new "
        "value for that attribute."
    ),
    "unset_fields_become_set": (
        "The receiver of a pydantic model can't tell which of its fields were unset, which changes "
        "the result of `exclude_unset`."
    ),
}
_CONTAINERS: Final = {
    "unpulled_image": (
        "Kubernetes couldn't pull the job's `latest` image, so the job ran its machine's copy."
    ),
    "uncollectable_artifact": (
        "An artifact's path is in a part of the container from which JobD can't copy files."
    ),
    "hidden_sent_files": "A volume covers some of the sent files, so the job doesn't see them.",
    "not_kept_for_resume": (
        "A resumable container works in a directory that its next attempt won't get back."
    ),
    "resumed_as_other_user": (
        "A resumed container runs as another user, who may be unable to change the saved files."
    ),
    "files_left_in_container": (
        "Costly work may have written files that the node couldn't copy out of its container."
    ),
    "secrets_in_container": (
        "An exited container has the only copy of its job's files, so it stays, and the engine "
        "still stores that job's secrets."
    ),
}
_JAVASCRIPT: Final = {
    "missing_entry": (
        "The script has no function `run` or `main`, and it either did nothing or exports other "
        "functions, which JobD didn't call."
    ),
    "unclear_entry": (
        "The script refers to `run` or `main` without calling it, so the job fails. With `ignore`, "
        "JobD calls that function."
    ),
    "node_branch": (
        "Code found `process`, and failed in its branch for Node.js. With `ignore`, it finds none."
    ),
    "entry_not_called": (
        "The script handled an error and ended before it had called `run` or `main`, so that "
        "function never ran."
    ),
    "entry_runs_twice": (
        "The job ignores `unclear_entry`, and its script called `run` or `main` after JobD had."
    ),
    "entry_skipped": (
        "The script skipped its own call of `run` or `main`, and didn't stop with `process.exit()`."
    ),
    "result_not_json": "The function's result has no JSON form, so the job has no output.",
    "lossy_json": (
        "A value such as `NaN` or a promise lost its content when JobD converted it to JSON."
    ),
    "rounded_integer": (
        "The script read an integer that a JavaScript number can't hold exactly, such as a long id."
    ),
    "ignored_locale": (
        "JobD's engine lacks a locale or an option. Formatting a date or a number then throws, "
        "unless the job ignores this code."
    ),
    "nonstandard_call": (
        "The script relies on a call of a web API that fails or has another result in Node.js and "
        "in browsers."
    ),
    "ignored_fetch_option": "A request has an option that JobD doesn't support.",
    "undecoded_response": (
        "JobD can't decode a response. If it isn't UTF-8, reading its `body` throws, unless the "
        "job ignores this code."
    ),
    "broken_registration": (
        "The script registered a function that it doesn't have, so the registration's jobs fail."
    ),
    "doubtful_registration": (
        "The script registered a function that may never start, or that has another name too."
    ),
    "finished_registration": (
        "The script's registration has already started as many jobs as its limit allows."
    ),
}
CODES: Final[dict[str, str]] = _ANY_PROCESS | _PYTHON | _CONTAINERS | _JAVASCRIPT
