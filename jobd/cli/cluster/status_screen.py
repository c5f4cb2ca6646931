"""Draw `jobctl status` on a terminal: the problems, and then an overview of the cluster."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, NamedTuple
from urllib.parse import urlsplit

from actors.core.text.placement_advice import NO_FAILOVER, NODE_REMOVED, has_placement_advice
from actors.core.text.sizes import gib
from actors.limits import LIST_ITEMS
from actors.model.notice import Notice
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.details import facts, next_step, prose, sections, warnings
from jobd.cli.base.drawing.layout import Layout
from jobd.cli.base.drawing.lists import list_lines
from jobd.cli.base.drawing.words import bold, count, joined, mark, relative, short, span, tally
from jobd.cli.base.gpu_text import model_of
from jobd.cli.base.job_text import display_name
from jobd.cli.base.output import age
from jobd.cli.base.screen_reads import available_items, if_available
from jobd.cli.cluster.attention import (
    Attention,
    attention_lines,
    problem_text,
    read_attention,
    work_of,
)
from jobd.cli.cluster.node_screen import node_state
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import (
        AttentionItemJson,
        GpuJson,
        NodeJson,
        NodeStatusJson,
        UpcomingFireJson,
    )


_NAMED_NODES: Final = 5
_FAULTY: Final = ("cordoned", "lost")  # states of a GPU
_UNFINISHED: Final = ("running", "pending", "waiting", "scheduled")
_WITH_COMMANDS: Final = ("trigger", "definition", "token")


class Overview(NamedTuple):
    """Everything on the screen besides the node's own status."""

    host: str
    attention: Attention
    user: str
    nodes: list[NodeJson]
    gpus: list[GpuJson]
    upcoming: list[UpcomingFireJson]
    in_pools: int = 0  # the jobs that count as running, but still wait in a pool


def read_overview(client: Client) -> Overview:
    """Read as much of the overview as the token may see."""
    return Overview(
        host=urlsplit(client.url).hostname or "",
        attention=read_attention(client),
        user=session["name"] if (session := if_available(client, Ops.get_session())) else "",
        nodes=available_items(client, Ops.list_nodes()),
        gpus=_read_gpus(client),
        upcoming=available_items(client, Ops.list_upcoming(limit=1)),
        in_pools=_waiting_in_pools(client),
    )


def problem_lines(client: Client) -> list[str]:
    """Return what needs attention, for an output that isn't a screen."""
    return [*_gpu_problems(_read_gpus(client)), *attention_lines(client)]


def _read_gpus(client: Client) -> list[GpuJson]:
    return available_items(client, Ops.list_gpus())


def _waiting_in_pools(client: Client) -> int:
    if not any(pool["waiting"] for pool in available_items(client, Ops.list_pools())):
        return 0
    newest = available_items(client, Ops.list_jobs(state="running", limit=LIST_ITEMS))
    return sum(bool(job["pool_wait"]) for job in newest)


def status_screen(status: NodeStatusJson, overview: Overview) -> list[str]:
    """Return the screen."""
    user = overview.user and f"signed in as {overview.user}"
    counts = Counter({state: status["jobs"].get(state, 0) for state in _UNFINISHED})
    unstarted = min(overview.in_pools, counts["running"])
    counts.update(running=-unstarted, waiting=unstarted)
    jobs = tally(counts)
    upcoming = [f"{fire['schedule']} {relative(fire['due_at'])}" for fire in overview.upcoming]
    own = [*_own_problems(status, overview.attention), *_gpu_problems(overview.gpus)]
    problems = sections(warnings(own), _attention(overview.attention))
    if not problems and overview.attention.is_known:
        problems = [f"{mark('ok')} Nothing needs attention"]
    return sections(
        problems,
        facts(
            {
                "Cluster": joined(overview.host, f"JobD {status['version']}", user),
                "Nodes": _nodes(overview.nodes),
                "GPU": [_gpu(gpu) for gpu in overview.gpus],
                "Jobs": jobs or "none running or waiting",
                "Next": upcoming,
            }
        ),
        _next_step(overview.attention),
    )


def _own_problems(status: NodeStatusJson, attention: Attention) -> list[str]:
    problems = []
    listed = {(item["name"], item["problem"]) for item in attention.items}
    if (cause := status.get("read_only")) and (status["name"], "read only") not in listed:
        problems.append(f"{status['name']} is read-only: {cause}")
    if isolated_ms := status.get("isolated_ms"):
        duration = span(isolated_ms / 1000)
        problems.append(f"{status['name']} has been cut off from the cluster for {duration}")
    return [*problems, *(notice.line for notice in status_notices(status))]


def _gpu_problems(gpus: list[GpuJson]) -> Iterator[str]:
    for gpu in gpus:
        if gpu["state"] in _FAULTY:
            yield f"GPU {gpu['index']} of {gpu['node_name']} is {gpu['state']}: {gpu['reason']}"


def status_notices(status: NodeStatusJson) -> Iterator[Notice]:
    """Yield the warnings in a node's status. An older node lacks these fields."""
    if others := status.get("zone_data_of_others"):
        said = ", ".join(f"{data} at {name}" for name, data in others.items())
        text = (
            f"nodes have different time zone data: {status['zone_data']} here, {said}. "
            "Schedules may run at different times on those nodes"
        )
        yield Notice(
            "mixed_time_zone_data", text, "install the same release of tzdata on all nodes"
        )
    if hold := status.get("hold"):
        remedy = "check its queue before you do"
        yield Notice("cluster_on_hold", hold, remedy)
    if damaged := status.get("damaged_partitions"):
        text = f"this node has damaged records in {', '.join(damaged)}"
        remedy = "Check its disk, and run `jobctl stream get TOPIC` to see the offsets"
        yield Notice("damaged_records", text, remedy)


def _attention(attention: Attention) -> list[str]:
    if not attention.items:
        return prose(attention.remarks)
    verb = "needs" if attention.total == 1 else "need"
    columns = (("NAME", _subject), ("AGE", lambda item: age(item["since"], "")), ("WHY", _why))
    _, *rows = list_lines(Layout(columns, drop=("AGE",), shorten=("NAME", "WHY")), attention.items)
    heading = bold(f"{count(attention.total, 'thing')} {verb} attention")
    whole = [f"{item['name']}: {item['detail']}" for item in attention.items if _has_steps(item)]
    return [heading, *rows, *prose([*whole, *attention.remarks])]


def _has_steps(item: AttentionItemJson) -> bool:
    """Commands for a trigger's records or an upgrade, and lists of work, don't fit in a row."""
    has_commands = item["kind"] in _WITH_COMMANDS and "`jobctl " in item["detail"]
    return bool(has_commands or item["problem"] in (NO_FAILOVER, NODE_REMOVED, "outdated"))


def _subject(item: AttentionItemJson) -> str:
    symbol = mark("failed" if item.get("level", "error") == "error" else "warning")
    if work_of(item):  # `jobctl get` finds work by its bare name
        return f"  {symbol} {item['name']}"
    return f"  {symbol} {item['kind']}/{item['name']}"


def _why(item: AttentionItemJson) -> str:
    detail = "" if _has_steps(item) else " ".join(item["detail"].split())
    return joined(problem_text(item), detail, by=": ")


def _next_step(attention: Attention) -> list[str]:
    if not attention.items:
        return []
    first, steps = attention.items[0], []
    if work := work_of(first):
        steps += next_step(f"To look into {first['name']}", f"jobctl get {short(work)}")
    cut_off = [item for item in attention.items if not _has_steps(item)]
    is_whole = first["problem"] in (NO_FAILOVER, NODE_REMOVED) and not cut_off
    if not (work or is_whole) or any(has_placement_advice(item["detail"]) for item in cut_off):
        steps += next_step("To see the whole messages", "jobctl status -o wide")
    return steps


def _nodes(nodes: list[NodeJson]) -> list[str]:
    names_by_state: dict[str, list[str]] = {}
    for node in nodes:
        names_by_state.setdefault(node_state(node), []).append(node["name"])
    return [_nodes_in(state, sorted(names)) for state, names in names_by_state.items()]


def _nodes_in(state: str, names: list[str]) -> str:
    state = "stopped" if state == "left" else state
    if len(names) == 1:
        return f"{names[0]} is {state}"
    if len(names) > _NAMED_NODES:
        return f"{len(names)} nodes are {state}"
    return f"{', '.join(names[:-1])} and {names[-1]} are {state}"


def _gpu(gpu: GpuJson) -> str:
    notes = [display_name(job) for job in gpu["jobs"]]
    if gpu["state"] in _FAULTY:  # the screen begins with the reason
        notes.append(gpu["state"])
    elif gpu["state"] != "ok":
        notes.append(gpu["reason"] or gpu["state"])
    if not notes:
        notes.append("no jobs")
    if used_bytes := gpu.get("used_bytes"):
        notes.append(f"{gib(used_bytes)} of {gib(gpu['memory_bytes'])} used")
    return f"{model_of(gpu)} on {gpu['node_name']}: {', '.join(notes)}"
