"""The job with which a node tries a new version of an app.

It is an ordinary job, so the environment is ready for the first call. It takes no GPU, because it
must not wait behind a training.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from actors.core.python.variables import APP_ENTRY, DEPLOYER_PYTHON
from actors.model.notice import Notice

OF_IMPORT: Final = (
    *("type", "module", "code", "dependencies", "python", "files", "setup", "around"),
    *("environment", "cwd", "user", "isolated", "volumes", "placement"),
)
OTHER_SECRET_KEY: Final = Notice(
    "other_secret_key",
    "the tasks have another SECRET_KEY than the site, which will reject the tokens and "
    "signatures that they make",
    "give them the site's key in the backend's `environment`",
)
_PRIORITY: Final = 89  # the highest that isn't urgent
_FUNCTION: Final = "jobd_check_deploy"
_CODE: Final = """


def {function}():
    import os, sys
    {construction}
    output = ["%d.%d" % sys.version_info[:2], {trial}]
    {lookup}
    return output
"""
_IMPORT_CHECK: Final = "actors.runners.python.import_check"
_LOOKUP: Final = """
    try:
        from {import_check} import check_imports
    except ModuleNotFoundError:  # the job runs with JobD 0.9.0
        from actors.backends.python.import_check import check_imports
    functions = [{module} + name if name[0] == "." else name for name in {functions!r}]
    try:
        output.append(check_imports(functions, __file__.removesuffix({path!r})))
    except ImportError:
        sys.tracebacklimit = 0  # the message names the line, and no frame belongs to the app
        raise
"""


def needs_gpu(spec: dict[str, Any]) -> bool:
    """Return whether a written spec asks for a GPU."""
    return bool((spec.get("resources") or {}).get("gpu"))


def constructed_class(spec: dict[str, Any]) -> str:
    """Return the class that a spec's check constructs, or ""."""
    return spec["function"] if spec.get("methods") is not None and not needs_gpu(spec) else ""


def is_check(backend: Mapping[str, Any]) -> bool:
    """Return whether a job with these keys of its type is the check of a deploy."""
    return backend.get("function") == _FUNCTION


def check_of(
    app: str, spec: dict[str, Any], trial: str, python: str, functions: Sequence[str] = ()
) -> dict[str, Any]:
    """Return the check of a function or a class. It returns its Python, and the value of `trial`.

    `python` is the deployer's version. With `functions`, the check also returns a report of their
    imports. They are full names, or begin with a dot if they are in the spec's module.
    """
    check, module = {key: spec[key] for key in OF_IMPORT if spec.get(key) is not None}, "__name__"
    if "code" not in check:  # a large module travels as a file
        module = repr(check["module"].removesuffix(".py").removesuffix("/__init__"))
        module = module.replace("/", ".")
        check |= {"module": f"{_FUNCTION}.py", "code": f"__import__({module})"}
    construction = ""
    if name := constructed_class(spec):
        entry = f"os.environ[{APP_ENTRY!r}] = {module} + ':{name}'"
        construction = f"{entry}; sys.modules[{module}].{name}()"
    lookup = ""
    if functions:
        path = check.get("module", "main.py")
        lookup = _LOOKUP.format(
            import_check=_IMPORT_CHECK, module=module, functions=list(functions), path=path
        )
    code = _CODE.format(
        function=_FUNCTION, construction=construction, trial=trial or None, lookup=lookup
    )
    variables = {"CUDA_VISIBLE_DEVICES": ""} if needs_gpu(spec) else {}
    variables |= {} if "python" in check else {DEPLOYER_PYTHON: python}
    return check | {
        "name": f"{app}-deploy",
        "code": check["code"] + code,
        "function": _FUNCTION,
        "priority": _PRIORITY,
        "environment": check.get("environment", {}) | variables,
    }


def both_pythons(own: str, deployer: str) -> str:
    """Return the advice for a failed check whose Python isn't the deployer's, or ""."""
    if deployer in ("", own):
        return ""
    return (
        f"the app was deployed from Python {deployer}, but runs on Python {own}; "
        f'to use the same version, give the app python="{deployer}"'
    )


def other_app_name(declared: Iterable[str], stored: str | None) -> Notice:
    """Return the warning about code that declares other apps on the node than the deployed one."""
    return Notice(
        "other_app_name",
        f"on the node, your code declares {', '.join(sorted(declared))} instead of {stored}. Its "
        f"functions and classes stay in {stored}, but its other code lacks your variables",
        "add them to the app's `environment`",
    )


def unchecked_version(cause: str) -> Notice:
    """Return the warning about a version that became current without its check."""
    text = f"this version is unchecked, because {cause}"
    return Notice("unchecked_version", text, "deploy again when a fitting node is awake")


def warnings_in(output: Any) -> list[Notice]:
    """Return the warnings in a check's output."""
    match output:
        case [str(), str(trial), *_] if trial:
            return [_of_trial(trial)]
    return []


def _of_trial(message: str) -> Notice:
    """Read `OTHER_SECRET_KEY` or `other_app_name`. Older nodes accept only a message here."""
    text, _, remedy = message.partition("; ")
    return Notice("other_secret_key" if "SECRET_KEY" in text else "other_app_name", text, remedy)
