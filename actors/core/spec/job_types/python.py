"""The job type `python`: a function or a script, in an environment with its dependencies."""

from __future__ import annotations

from typing import Final

import msgspec

from actors.core.python.preload import PRELOAD, trusted_packages
from actors.core.python.variables import AROUND, CONVERT, METHODS, REMOTE_MODULE, RETRY_FOR, SETUP
from actors.core.spec.job_types.command import COMMAND, launch_process, take_process_keys
from actors.core.spec.job_types.deployed import DEPLOYED, take_deployed
from actors.core.spec.job_types.durable import take_durable
from actors.core.spec.job_types.job_type import JobType, LaunchContext, Values
from actors.core.spec.job_types.packages import take_packages
from actors.core.spec.job_types.reuse import check_reuse
from actors.core.spec.kinds import (
    BOOLEAN,
    LINES,
    Field,
    durations,
    integer,
    list_of,
    record,
    text,
)
from actors.core.spec.problems import Problems
from actors.core.supervisor.isolation import IsolationRules
from actors.core.supervisor.launch import Launch, Python
from actors.model.spec import JobSpec
from actors.model.type_keys import PythonKeys

_OF_COMMANDS: Final = COMMAND.form.keys() - {"cmd", "args", "shell", "workspace"}
_IMPORTED: Final = r"\w+(\.\w+)*:\w+(\.\w+)*"
_METHODS: Final = {
    "threads": Field("threads", integer(1, 64), "how many calls run at once", "1"),
    **durations(
        "call_timeout",
        "call_timeout_ms",
        "a longer call ends the job",
        least_ms=1000,
        default="10m",
    ),
    "idempotent": Field(
        "idempotent", BOOLEAN, "let the Python client repeat interrupted calls", "false"
    ),
}
_FORM: Final = {
    "module": Field(
        "module",
        text(r"(\w[\w.-]*/)*\w[\w. -]*", "a relative path such as tasks.py", most=256),
        "the path of a file in the working directory; with `code`, the name that tracebacks show",
        "main.py",
    ),
    "code": Field("code", text(r"(?s:.*\S.*)", "Python", lines=True), "the source code"),
    "function": Field(
        "function",
        text(r"\w+", "a function's name", most=128),
        "the function to call with the job's input; its result is the job's output",
        "run the module as a script",
    ),
    "deployed": DEPLOYED,
    "convert": Field(
        "convert",
        BOOLEAN,
        "convert the function's arguments and result by their annotations, such as dataclasses",
        "false",
    ),
    "tagged_input": Field(
        "tagged_input",
        BOOLEAN,
        "set by the library for an input, such as an array, that JSON can't represent",
        "false",
    ),
    "durable": Field(
        "durable",
        BOOLEAN,
        "record the function's calls, and free its slot while it waits for them",
        "false",
    ),
    "reuse": Field(
        "reuse", BOOLEAN, "keep the function's process as a worker for later calls", "false"
    ),
    **durations(
        "idle",
        "idle_ms",
        "with `reuse`, end the worker after this long without a call",
        least_ms=1000,
        default="5m",
    ),
    "setup": Field(
        "setup",
        text(_IMPORTED, "MODULE:FUNCTION, such as django:setup", most=256),
        "a function such as `django:setup`, which each process calls before it imports `module`",
    ),
    "around": Field(
        "around",
        text(_IMPORTED, "MODULE:FUNCTION, such as shop:app.app_context", most=256),
        "a function such as `shop:app.app_context`, which returns a context manager for each call",
    ),
    "retry_for": Field(
        "retry_for",
        list_of(text(r"\w+(\.\w+)*", "an exception's name, such as OSError", most=256), most=64),
        "the exceptions to which `retry` applies, with their subclasses",
        "all",
    ),
    "methods": Field(
        "methods",
        record(_METHODS, dict),
        "with `trigger.serve`, construct the class that `function` names, and serve its methods",
    ),
    "args": Field("args", list_of(LINES), "the arguments in `sys.argv`", "[]"),
    **{key: field for key, field in COMMAND.form.items() if key in _OF_COMMANDS},
}


def _normalize(written: Values, values: Values, problems: Problems) -> None:
    take_deployed(written, values, problems)
    take_durable(values, problems)
    check_reuse(values, problems)
    take_process_keys(values, problems)
    if type(choice := (values.get("environment") or {}).get(PRELOAD)) is str:
        try:
            trusted_packages(choice)
        except ValueError as error:
            problems.add(("environment", PRELOAD), str(error))
    if written.get("convert") is True and not written.get("function"):
        problems.add(("convert",), "a script has no annotations to convert by; set `function`")
    if written.get("retry_for") and not written.get("function"):
        problems.add(("retry_for",), "needs `function`; for a script, use retry.no_retry_exit")
    if written.get("retry_for") == []:
        problems.add(("retry_for",), "name an exception; to retry only on request, name jobd.Retry")
    if written.get("output_format") == "text" and written.get("function"):
        problems.add(("output_format",), "a function's output is its result; return a string")
    if written.get("methods") is not None and problems.clean("trigger"):
        is_server = getattr(values.get("trigger"), "serve", None) is not None
        if not (is_server and written.get("function")):
            problems.add(("methods",), "a class needs `trigger.serve`, and its name in `function`")
    take_packages(written, values, problems)


def _summary(spec: JobSpec, keys: PythonKeys) -> str:
    if (call := spec.app_call) is not None:
        return f"{call.app}/{call.function}" + (
            f" (version {call.version})" if call.version else ""
        )
    if keys.module == REMOTE_MODULE:
        return f"{'actor' if spec.is_actor else 'remote function'} {spec.name}"
    if keys.function is not None:
        return f"{keys.module}:{keys.function}"
    return " ".join((spec.backend.get("module") or keys.code or "", *keys.args))


def _launch(launch: Launch, context: LaunchContext[PythonKeys, IsolationRules]) -> Launch:
    keys = context.keys
    python = Python(
        module=keys.module,
        code=keys.code,
        function=keys.function,
        args=keys.args,
        dependencies=keys.dependencies,
        versions=keys.python,
    )
    as_command = launch_process(launch, context)
    variables = as_command.environment | ({CONVERT: "1"} if keys.convert else {})
    if keys.retry_for:
        variables[RETRY_FOR] = " ".join(keys.retry_for)
    if keys.setup:
        variables[SETUP] = keys.setup
    if keys.around:
        variables[AROUND] = keys.around
    if keys.methods is not None:
        variables[METHODS] = msgspec.json.encode(keys.methods).decode()
    return msgspec.structs.replace(as_command, python=python, environment=variables)


PYTHON: Final = JobType(
    name="python",
    form=_FORM,
    needs=("module", "code", "deployed"),
    keys=PythonKeys,
    normalize=_normalize,
    summary=_summary,
    files="directory",
    listens=True,
    has_shells=True,
    frees_room_early=True,
    rules=IsolationRules(),
    launch=_launch,
    directory="python",
    runner="actors.runners.job_supervisor.python.reusing:ReusingPythons",
    starts_on_demand=True,
    has_token=True,
)


def is_warm_class(spec: JobSpec) -> bool:
    """Return whether a job serves the methods of a Python class."""
    return spec.type == PYTHON.name and PYTHON.keys_of(spec).methods is not None
