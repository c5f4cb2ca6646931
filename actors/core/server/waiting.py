"""Explain why a server can't take a request, and decide whether waiting could help."""

from __future__ import annotations

from typing import Any, Final, NamedTuple

from actors.core.cluster.availability import is_up
from actors.core.cluster.gpu_pause import paused_until_ms
from actors.core.cluster.node_names import name_of
from actors.core.job.stopping.failure_text import failure_text
from actors.core.job.usual_node.nodes import absence_of
from actors.core.server.chance import NO_CHANCE
from actors.core.server.status import Server, node_of, state_of
from actors.core.spec.job_types.python import is_warm_class
from actors.core.spec.quantity import duration_text
from actors.core.store.view import View
from actors.model.job import Job

_NEEDS_A_PERSON: Final = frozenset(("executor", "no_node", "files"))
_EXECUTOR_DUE_MS: Final = 15_000  # a node that has just started may not have reached its engine yet
_NODES_TOLD: Final = 3
# Any other reason may name other jobs or a command, so its own sentence is only in the detail.
_PUBLIC: Final = _NEEDS_A_PERSON | {
    "no_room",
    "node_away",
    "usual_node",
    "queue",
    "starting",
    "engine",
}
_INSTEAD: Final = {
    "concurrency": "it is waiting for another job to finish, or for a rate limit",
    "disk_full": "the disk of its node is full",
    "volume": "it is waiting for room on the node that has its volume",
}

Explanation = dict[str, Any]  # from `actors.core.scheduling.explain`


class Refusal(NamedTuple):
    """Why a request fails. `detail` may name commands and other jobs, so narrow tokens lack it."""

    message: str
    detail: str = ""
    remedy: str = ""


def failed_start(server: Server, left_ms: int) -> Refusal:
    """Return the refusal for a server whose last job has failed, with `left_ms` of its backoff."""
    assert server.work is not None, "that job is in the view"
    job_id, job = server.work.job_id, server.work.job
    remedy = f"Read its log with `jobctl job logs {job_id}`."
    if left_ms > 0:
        left = duration_text(left_ms + -left_ms % 1000)
        remedy += f" The server can start again in {left} at the earliest."
    message = f"the server {server.name} did not start: job {job_id} {_how(job)}"
    return Refusal(message, job.detail, remedy)


def ending_of(job: Job) -> str:
    """Return a phrase that says why a server's job has ended."""
    return failure_text(job) if job.detail else f"it {_how(job)}"


def _how(job: Job) -> str:
    code = job.last[-1].exit_code if job.last else None
    if job.state == "cancelled":
        return "was cancelled"
    if job.reason == "exit" and code is not None:
        return f"exited with code {code}"
    return f"failed with the reason {job.reason}"


def hopeless(view: View, server: Server, why: Explanation, now_ms: int) -> Refusal | None:
    """Return a refusal if the server's job needs a node or room that it won't get in time."""
    assert server.work is not None, "the explanation is of that job"
    cannot = f"the server {server.name} is unavailable"
    if state_of(view, server) == "away":
        return Refusal(f"{cannot}: {_node_name(view, server)} is away", remedy=_ask(server))
    is_new = now_ms - server.work.job.since_ms < _EXECUTOR_DUE_MS
    if is_new and any(_lacks_only_the_executor(view, node) for node in why.get("nodes", ())):
        return None
    for reason in why["reasons"]:
        is_away = reason["code"] == "node_away" and not any(is_up(view, n) for n in reason["nodes"])
        is_absent = reason["code"] == "usual_node" and absence_of(view, reason["node"])
        if is_away or is_absent or reason["code"] in _NEEDS_A_PERSON:
            return Refusal(f"{cannot}: {reason['message']}", _of_nodes(why), _ask(server))
    able = [n for n in why.get("nodes", ()) if not any(r["permanent"] for r in n["reasons"])]
    return _paused(view, server, able, now_ms) or _occupied(view, server, able, why)


def _occupied(
    view: View, server: Server, able: list[Explanation], why: Explanation
) -> Refusal | None:
    cause = next((each["message"] for each in why["reasons"] if each["code"] == NO_CHANCE), "")
    unheard = [n for n in able if any(each["code"] == "unheard" for each in n["reasons"])]
    if not cause or any(is_up(view, node["node"]) for node in unheard):
        return None
    remedy = (
        "Try again later. A server with `preempt: true` interrupts jobs of a lower priority that "
        f"have a checkpoint. {_ask(server)}"
    )
    return Refusal(f"the server {server.name} is unavailable: {cause}", _of_nodes(why), remedy)


def _paused(view: View, server: Server, able: list[Explanation], now_ms: int) -> Refusal | None:
    paused = [node for node in able if paused_until_ms(view, node["node"], now_ms)]
    if server.template.gpu is None or not paused:
        return None
    if any(is_up(view, node["node"]) for node in able if node not in paused):
        return None
    names = " and ".join(node["name"] or node["node"] for node in paused)
    remedy = "Resume them with `jobctl gpu resume`."
    message = f"the server {server.name} is unavailable: the GPUs of node {names} are paused"
    return Refusal(message, remedy=remedy)


def too_late(view: View, server: Server, why: Explanation, problem: str) -> Refusal:
    """Return the refusal for a request that has waited for `wait`.

    `problem` is why its last connection failed, if it has tried to connect.
    """
    state, details = state_of(view, server), [_of_nodes(why)]
    if state == "starting":
        cause = f"it is still starting on {_node_name(view, server)}"
    elif state == "stopping":
        cause = "its previous job is still stopping"
    else:
        reasons = why["reasons"]
        told = (r["message"] if r["code"] in _PUBLIC else _INSTEAD.get(r["code"]) for r in reasons)
        cause = "; ".join(filter(None, told)) or problem
        details[:0] = [reason["message"] for reason in reasons if reason["code"] not in _PUBLIC]
    waited = duration_text(server.source.wait_ms)
    message = f"the server {server.name} was not ready within {waited}"
    key = "`trigger.serve.wait`"
    if is_warm_class(server.template):
        key = f"`wait` in the class's decorator ({key} in a spec)"
    first = "A first start takes longer if it installs packages. " if state == "starting" else ""
    remedy = f"{first}Try again, or raise {key}. {_ask(server)}"
    detail = "; ".join(filter(None, details))
    return Refusal(f"{message}: {cause}" if cause else message, detail, remedy)


def _lacks_only_the_executor(view: View, node: Explanation) -> bool:
    lasting = {reason["code"] for reason in node["reasons"] if reason["permanent"]}
    return lasting == {"executor"} and is_up(view, node["node"])


def _node_name(view: View, server: Server) -> str:
    assert server.work is not None, "its job is running"
    return f"node {name_of(view, node_of(view, server.work))}"


def _of_nodes(why: Explanation) -> str:
    return "; ".join(
        f"node {node['name'] or node['node']}: {node['reasons'][0]['message']}"
        for node in why.get("nodes", ())[:_NODES_TOLD]
        if node["reasons"]
    )


def _ask(server: Server) -> str:
    return f"`jobctl job why {server.record.last}` has the details."
