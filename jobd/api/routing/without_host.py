"""List the requests that a token without the scope `host` may make with `run` or `write`.

Every other request of those two scopes needs `host`. `actors/core/security/confinement.py`
describes what becomes of the work that such a token submits.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, Final

from actors.core.define.confined import check_not_of_host, is_of_host
from actors.core.job.files.workspace_turns import check_open_to_confined
from actors.core.security.confinement import needs_host
from actors.core.store.view import View
from actors.errors import NotFound
from actors.model import keys
from jobd.api.base.catch_up import catch_up_of_request
from jobd.api.gateway.referrers import apps_with_dataset, referrers_of
from jobd.api.routing.call import Call
from jobd.api.routing.job_records import find_record

_Check = Callable[[Call[Any, Any]], Awaitable[None]]


async def _check_job(call: Call[Any, Any], job_id: str, action: str) -> None:
    """A job that this node can't find counts as missing, because it may appear at any moment."""
    if (spec := await find_record(call, keys.spec, job_id)) is None:
        raise NotFound(f"there is no job with the id {job_id[:64]!r}")
    if not spec.confined:
        raise needs_host(f"job {job_id} isn't confined, so {action}")


async def _enters_job(call: Call[Any, Any]) -> None:
    await _check_job(call, call.path("id"), "reaching into it")


async def _submits(call: Call[Any, Any]) -> None:
    for old_id in filter(None, (call.query.resume, call.query.retry_of)):
        await _check_job(call, old_id, "repeating it with another spec")
    if call.query.trigger:
        check_not_of_host(await _current(call), keys.trigger(call.query.trigger))


async def _retries(call: Call[Any, Any]) -> None:
    if call.body.args is not None:
        await _check_job(call, call.path("id"), "repeating it with other arguments")


async def _updates(call: Call[Any, Any]) -> None:
    if call.body.node or call.body.pool:
        await _check_job(call, call.path("id"), "moving it")


async def _current(call: Call[Any, Any]) -> View:
    """On a lagging node, the newest work of `host` would seem to be missing."""
    await catch_up_of_request().by(call.gateway.barrier)
    return call.gateway.view


async def _changes_workspace(call: Call[Any, Any]) -> None:
    check_open_to_confined(await _current(call), call.path("id"))


async def _changes_dataset(call: Call[Any, Any]) -> None:
    """A dataset may contain code, such as a pickled model."""
    view, name = await _current(call), call.path("name")
    users = [*await referrers_of(view, keys.dataset(name)), *apps_with_dataset(view, name)]
    for key in filter(partial(is_of_host, view), users):
        raise needs_host(
            f"the {keys.kind(key)} {keys.last(key)} isn't confined, so changing its dataset {name}",
            "choose another name",
        )


def _changes(*kinds: str) -> _Check:
    async def check(call: Call[Any, Any]) -> None:
        view = await _current(call)
        for kind in kinds:
            check_not_of_host(view, f"{kind}/{call.path('name')}")

    return check


def _deletes(changes: _Check) -> _Check:
    """A deletion runs no code, but with `run` it is the first half of a replacement."""

    async def check(call: Call[Any, Any]) -> None:
        if call.principal.may("run"):
            await changes(call)

    return check


# Their handlers pass the new work through `permitted` or `saved_by` (`submitter.py`).
_CONFINING: Final = (
    *("submit_batch", "record_call", "start_broadcast", "put_definition", "put_schedule"),
    *("put_trigger", "put_pipeline", "put_hook", "put_registration"),
)
# They run only code that is saved already. `starts.py` checks the changes for a single run.
_STARTING: Final = (
    *("fire_schedule", "fire_trigger", "backfill_schedule", "trigger_pipeline", "rerun"),
    *("call_function", "call_and_wait", "call_with_file", "retry_app_calls", "redrive_group"),
    *("forward_server", "get_at_server", "post_at_server", "put_at_server", "patch_at_server"),
    *("delete_at_server", "answer_gate", "send_hook_test", "redeliver"),
)
_STEERING: Final = (
    *("cancel_job", "cancel_run", "cancel_broadcast", "cancel_backfill", "cancel_app_calls"),
    *("hold_job", "release_job", "start_job_next", "mark_job_seen", "mark_run_seen"),
    *("keep_job", "unkeep_job", "delete_job", "delete_run"),
    *("pause_schedule", "resume_schedule", "pause_trigger", "resume_trigger"),
    *("drain_node", "cordon_node", "uncordon_node", "pause_gpus", "resume_gpus"),
)
# A module is code, so `modules.py` lets only `host` change one that a job may be using.
_OF_DATA: Final = (
    *("open_job_folder", "list_folder_files", "get_folder_archive", "read_folder_chunks"),
    *("upload_archive", "put_file_set", "add_chunks", "put_file_times", "get_listing_chunk"),
    *("send_file_set", "read_dataset_chunks", "offer_chunks", "push_chunks", "compare_workspace"),
    *("put_value", "delete_value", "emit_event", "put_module"),
    *("put_topic", "delete_topic", "produce_records", "produce_batch", "commit_batch"),
    *("put_group", "delete_group", "skip_records", "join_group", "leave_group"),
    *("send_heartbeat", "commit_offsets"),
)
WITHOUT_HOST: Final[dict[str, _Check | None]] = {
    **dict.fromkeys((*_CONFINING, *_STARTING, *_STEERING, *_OF_DATA)),
    "submit_job": _submits,
    "retry_job": _retries,
    "update_job": _updates,
    **dict.fromkeys(("exec_in_job", "forward_port"), _enters_job),
    **dict.fromkeys(("list_live_folder", "get_live_file"), _enters_job),
    "put_workspace": _changes_workspace,
    **dict.fromkeys(("delete_workspace", "delete_workspace_paths"), _deletes(_changes_workspace)),
    **dict.fromkeys(
        ("put_dataset", "delete_dataset", "begin_push", "finish_push"), _changes_dataset
    ),
    **dict.fromkeys(("put_app", "deploy_app", "roll_back_app"), _changes("app")),
    **{
        f"delete_{kind}": _deletes(_changes(kind))
        for kind in ("app", "schedule", "trigger", "pipeline", "hook")
    },
    "delete_registration": _deletes(_changes("schedule", "trigger")),
}
