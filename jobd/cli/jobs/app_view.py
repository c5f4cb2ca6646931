"""Show a deployed app with its calls, print their logs, and retry or cancel them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Literal, NotRequired, TypeVar, cast

from actors.core.python.app_name import APP
from actors.errors import NotFound
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.details import prose, summary
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.words import short
from jobd.cli.base.failure import NOT_FOUND, Failure
from jobd.cli.base.health_columns import health_text
from jobd.cli.base.output import (
    age,
    field_lines,
    item_lines,
    note,
    number_column,
    print_lines,
    print_one,
    time_until,
)
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.session import Session, Target
from jobd.cli.base.stdio import outlive_output
from jobd.cli.jobs.several_logs import print_logs
from jobd.cli.jobs.starting import stay_with_job
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import (
        AppJson,
        AppStatusJson,
        FunctionStatusJson,
        JobJson,
        RetriedFunctionJson,
        ScheduleJson,
        ServerJson,
        VersionJson,
    )

    class AppWithStatus(AppJson):
        """An app and, unless it has just been deleted, its status."""

        status: NotRequired[AppStatusJson]

    class _Call(JobJson):
        function: str
        which: str


T = TypeVar("T", bound=Mapping[str, Any])


def with_status(session: Session, app: AppJson) -> AppWithStatus:
    """Add the calls, classes and schedules to an app."""
    completed = cast("AppWithStatus", app.copy())
    with suppress(NotFound):  # it has just been deleted
        completed["status"] = session.client.call(Ops.get_app_status(app["name"]))
    return completed


def _functions(app: AppWithStatus) -> list[FunctionStatusJson]:
    return app["status"]["functions"] if "status" in app else []


def _health(app: AppWithStatus) -> str:
    """Say which functions need attention, even if the app's latest call has succeeded."""
    failing = ", ".join(each["name"] for each in _functions(app) if each["failed"])
    deploy, health = app.get("deploy"), app["health"]
    is_of_check = deploy and deploy["job"] and health and health["work"] == f"job/{deploy['job']}"
    own = f"failed calls of {failing}" if failing else "" if is_of_check else health_text(app)
    if health and health["state"] == "stuck":
        stuck = f"stuck: {health['problem']}"
        own = f"{own}; {stuck}" if failing else stuck
    return "; ".join(filter(None, (app["warning"], _deploy(app), own)))


def _deploy(app: AppJson) -> str:
    if not (deploy := app.get("deploy")) or deploy["state"] in ("storing", "done"):
        return ""
    words = {"checking": "is being checked", "waiting": "waits for a node to check it"}
    words |= {"failed": "failed its check", "cancelled": "was cancelled"}
    return f"version {deploy['version']['version']} {words[deploy['state']]}"


def _total(field: Literal["waiting", "failed"]) -> Column[AppWithStatus]:
    def text(app: AppWithStatus) -> str:
        return str(sum(each[field] for each in _functions(app))) if "status" in app else ""

    return field.upper(), text


def _version(item: AppJson | VersionJson) -> str:
    restores = f" (copy of {original})" if (original := item.get("restores")) else ""
    undone = " (rolled back)" if item.get("rolled_back") else ""
    unchecked = "" if item["checked"] else " (deployed unchecked)"
    return f"{item['version']}{restores}{unchecked}{undone}"


def _commit(version: VersionJson) -> str:
    return (version["commit"] or "")[:12] + (" with edits" if version["has_edits"] else "")


def _call_state(call: JobJson) -> str:
    if call["finished_at"] and call["detail"]:
        return " ".join(call["detail"].split())
    return str(call["sentence"])


def _why_pending(explained: dict[str, Any]) -> str:
    """Return the main reasons. A lack of room is replaced by its cause, such as a game."""
    messages = []
    for reason in explained["reasons"][:2]:
        causes = _passing_obstacles(explained["nodes"]) if reason["code"] == "no_room" else []
        messages += causes[:2] or [reason["message"]]
    return "; ".join(messages)


def _passing_obstacles(nodes: list[dict[str, Any]]) -> list[str]:
    suitable = [node for node in nodes if not any(why["permanent"] for why in node["reasons"])]
    return [f"{node['name']}: {why['message']}" for node in suitable for why in node["reasons"]]


_NAME: Final[Column[AppJson | FunctionStatusJson | ScheduleJson | ServerJson]] = (
    "NAME",
    lambda item: item["name"],
)
_DEPLOYED: Final[Column[AppJson | VersionJson]] = (
    "DEPLOYED",
    lambda item: age(item["deployed_at"]),
)
_STATE: Final[Column[ScheduleJson | ServerJson]] = ("STATE", lambda item: item["state"])
COLUMNS: Final[tuple[Column[AppWithStatus], ...]] = (
    _NAME,
    ("VERSION", _version),
    ("FUNCTIONS", lambda item: str(len(item["functions"]))),
    _DEPLOYED,
    _total("waiting"),
    _total("failed"),
    ("HEALTH", _health),
)
# It also serves the tables of a single app.
LAYOUT: Final[Layout[Mapping[str, Any]]] = Layout(
    cells={"DEPLOYED": cells.relative("deployed_at"), "ID": cells.short_id()},
    drop=("FUNCTIONS", "DEPLOYED", "WAITING", "SINCE"),
    shorten=("VERSION", "HEALTH", "STATE", "LAST REASON"),
    empty="There are no apps.",
    create="jobctl app deploy MODULE:NAME",
)
_FUNCTIONS: Final[tuple[Column[FunctionStatusJson], ...]] = (
    ("FUNCTION", _NAME[1]),
    *(number_column(field.upper(), field) for field in ("waiting", "running", "failed")),
)
_CALLS: Final[tuple[Column[_Call], ...]] = (
    ("FUNCTION", lambda call: call["function"]),
    ("CALL", lambda call: call["which"]),
    ("ID", lambda call: call["id"]),
    ("SINCE", lambda call: age(call["since"])),
    ("STATE", _call_state),
)
_WORKERS: Final[tuple[Column[FunctionStatusJson], ...]] = (
    ("FUNCTION", _NAME[1]),
    number_column("WORKER STARTS", "worker_starts"),
    ("LAST REASON", lambda function: function["worker_reason"]),
)
_SCHEDULES: Final[tuple[Column[ScheduleJson], ...]] = (
    ("SCHEDULE", _NAME[1]),
    _STATE,
    ("NEXT", lambda item: item["next_at"] and time_until(item["next_at"])),
    ("HEALTH", health_text),
)


def show(session: Session, name: str, *, form: str) -> None:
    """Show an app's versions, the calls of each function, and its classes and schedules."""
    app = with_status(session, session.client.call(Ops.get_app(name)))
    if form not in ("table", "wide") or "status" not in app:
        print_one(form, app, name=f"app/{name}")
        return
    status, deploy = app["status"], app["deploy"]
    facts: dict[str, Any] = {"name": name, "version": _version(app), "health": _health(app)}
    if deploy and (deploy["problem"] or _deploy(app)):
        facts |= {"problem": deploy["problem"], "check": deploy["job"]}
    if runs_on := app.get("runs_on"):
        facts["place"] = runs_on["text"]
    print_lines(_heading(facts) if is_screen(form) else field_lines("table", facts))
    calls: list[_Call] = [
        {**job, "function": each["name"], "which": which}
        for each in status["functions"]
        for which, job in (
            ("first waiting", each["first_waiting"]),
            ("last failed", each["last_failed"]),
        )
        if job
    ]
    for call in (each for each in calls if each["state"] == "pending"):
        with suppress(NotFound):
            explained = session.client.call(Ops.explain_job(call["id"]))
            call["sentence"] = _why_pending(explained) or call["sentence"]
    by: Column[VersionJson] = (
        "BY",
        lambda item: status["deployers"].get(item["principal"], item["principal"]),
    )
    _print_table(form, _FUNCTIONS, status["functions"])
    _print_table(form, _CALLS, calls)
    _print_table(
        form, _WORKERS, [item for item in status["functions"] if item.get("worker_starts")]
    )
    _print_table(form, (("CLASS", _NAME[1]), _STATE), status["classes"])
    _print_table(form, _SCHEDULES, status["schedules"])
    _print_table(form, (("VERSION", _version), _DEPLOYED, by, ("COMMIT", _commit)), app["versions"])
    if any(each["failed"] for each in status["functions"]):
        note(
            "",
            f"`jobctl app logs {name}` shows why, and `jobctl app retry {name}` retries them.",
        )


def _heading(facts: dict[str, Any]) -> list[str]:
    state = "failed" if facts.get("problem") else "running"
    check = facts.get("check") and f"`jobctl logs {short(facts['check'])}` shows its check."
    causes = [
        facts["health"],
        *(facts.get("problem") or "").splitlines(),
        check,
        facts.get("place"),
    ]
    first = summary(state, facts["name"], f"is at version {facts['version']}")
    return [*first, *prose(f"  {cause}" for cause in causes if cause)]


def _print_table(form: str, columns: Sequence[Column[T]], items: list[T]) -> None:
    if items:
        print_lines(["", *item_lines(form, columns, items, LAYOUT)])


def logs(session: Session, name: str, *, follow: bool, since: str | None, tail: int | None) -> None:
    """Print the log of each function's last failed call, or else that of the newest call.

    Write APP/FUNCTION for a single function. A call that has been retried doesn't count as failed.
    """
    app, _, function = name.partition("/")
    status = session.client.call(Ops.get_app_status(app, function=function or None))
    print_log = partial(print_logs, session, follow=follow, since=since, tail=tail)
    failed = {e["name"]: e["last_failed"] for e in status["functions"] if e["last_failed"]}
    for called, call in failed.items():
        print_log({call["id"]: f"the last failed call of {called}"})
        note(f"jobctl: the call {call['sentence']}")  # a call that never started has no log
    if not failed:
        print_log({_newest(session, app, function): "the newest call"})


def _newest(session: Session, app: str, function: str) -> str:
    for job in session.client.call(Ops.list_jobs(label=f"{APP}={app}", limit=200))["items"]:
        called = session.client.call(Ops.get_job(job["id"]))["spec"].get("app_call")
        if called and function in ("", called["function"]):
            return str(job["id"])
    raise Failure(
        f"{function or app} has no recent calls",
        remedy=f"`jobctl job list --label {APP}={app}` lists the app's jobs.",
        exit_code=NOT_FOUND,
    )


def retry(session: Session, name: str, *, wait: bool, follow: bool) -> None:
    """Retry all failed calls that haven't been retried, on the app's current version.

    Write APP/FUNCTION for a single function. A call is left to its parent if that parent is
    unfinished, or is retried too. A retry has a new id, which the failed call has in `retried_by`.
    """
    app, _, function = name.partition("/")
    done = session.client.call(Ops.retry_app_calls(app, function=function or None))
    say_outcome(f"{name}: retried {len(done['retries'])} of {done['failed']} failed calls")
    for each in done["functions"]:
        note(f"  {_retried(each)}")
    if left := done.get("left_to_parents"):
        note(f"  Left to a parent that may call again: {_calls(left)}.")
    for parent in done.get("failed_parents", ()):
        note(f"  If you also retry the failed job {parent}, its calls will run once more.")
    if problem := done["problem"]:
        raise Failure(problem.get("detail") or problem["title"], remedy=problem.get("remedy", ""))
    if wait or follow:
        outlive_output()
        codes = [stay_with_job(session.client, each, follow=follow) for each in done["retries"]]
        raise SystemExit(next(filter(None, codes), 0))


def _retried(function: RetriedFunctionJson) -> str:
    line = f"{function['name']}: {_calls(function['calls'])}"
    children = [f"{_calls(n)} of {name}" for name, n in function["repeated_children"].items()]
    repeats = f", which will also repeat {', '.join(children)}" if children else ""
    return line + repeats


def _calls(number: int) -> str:
    return "1 call" if number == 1 else f"{number} calls"


def cancel(session: Session, targets: list[Target], *, reason: str) -> None:
    """Cancel the calls that are due, but have never started.

    Write APP/FUNCTION for a single function. Calls that have started continue, and so do calls
    whose delay hasn't passed.
    """
    for target in targets:
        app, _, function = target.name.partition("/")
        request = Ops.cancel_app_calls(app, function=function or None, body={"reason": reason})
        done = session.client.call(request)
        cancelled, unfinished = done["cancelled"], done["unfinished"]
        say_outcome(f"{target.name}: cancelled {cancelled} of {unfinished} unfinished calls")
        if cancelled < unfinished:
            note(
                "  The others have started or aren't due yet. To cancel them, get their ids from "
                f"`jobctl job list --label {APP}={app}`."
            )
