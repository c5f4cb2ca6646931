"""Finish a command that has started a job or a run: print its id, or stay until it ends."""

from __future__ import annotations

import time
from typing import Any

from jobd.api.base.exchange import ApiReply
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.words import joined
from jobd.cli.base.output import note, print_one
from jobd.cli.base.remarks import is_watched
from jobd.cli.base.stdio import outlive_output
from jobd.cli.jobs.seen import mark_seen
from jobd.cli.jobs.starting import after_job_start, check_files, print_started
from jobd.cli.pipelines.run_ending import end_run
from jobd.cli.pipelines.run_follow import see_run_end
from jobd.client.endpoints import Ops
from jobd.client.operation import Operation, as_it_is, json_body


def start(
    client: Client, kind: str, request: Operation[Any], *, wait: bool, follow: bool, form: str
) -> None:
    """Send the request that starts a job or a run, and do as --wait, --follow and -o say."""
    if wait or follow:
        outlive_output()
    reply = client.call(request.reading(as_it_is))
    after_start(client, kind, reply, wait=wait, follow=follow, form=form)


def after_start(
    client: Client,
    kind: str,
    reply: ApiReply,
    *,
    wait: bool,
    follow: bool,
    form: str,
    purpose: str = "",
) -> None:
    """Like `start`, once the node has responded."""
    made = json_body(reply)
    if date := made.get("date"):
        inputs = f"with {made['inputs_summary']}" if made.get("inputs_summary") else ""
        occasion = joined(f"for {date}", inputs)
        is_today = date == time.strftime("%Y-%m-%d", time.localtime(time.time()))
        purpose = joined(purpose, inputs if is_today else occasion)
        may_be_silent = kind == "job" and (wait or follow)  # and then cron must get no mail
        if not (is_watched() or may_be_silent):
            note(f"jobctl: running {occasion}")
    id_ = str(made.get("run_id") or made["id"])
    check_files(client, kind, id_, "start")
    if kind == "job":
        after_job_start(client, made, wait=wait, follow=follow, form=form, purpose=purpose)
    elif wait or follow:
        stay_with_run(client, id_, reply, follow=follow, form=form, purpose=purpose)
    else:
        print_started(client, form, made, kind, purpose)


def stay_with_run(
    client: Client,
    run_id: str,
    begun: ApiReply,
    *,
    follow: bool,
    form: str = "table",
    purpose: str = "",
) -> None:
    """Wait for a new run or report its steps, and exit as it does."""
    ended = see_run_end(client, run_id, begun, follows=follow, purpose=purpose)
    if form != "table":
        print_one(form, ended, name=f"run/{run_id}")
    elif not (follow or is_watched()):
        note(f"run/{run_id} {ended['state']}")
    mark_seen(client, ended, Ops.mark_run_seen(run_id))
    raise SystemExit(end_run(client, ended))
