"""The keys with which commands and Python jobs ask for an environment with packages."""

from __future__ import annotations

from typing import Final

from actors.core.spec.job_types.job_type import Values
from actors.core.spec.kinds import LINE, Field, list_of, text
from actors.core.spec.problems import Problems
from actors.core.spec.requirements import (
    Needs,
    checked_dependencies,
    checked_versions,
    script_needs,
)
from actors.limits import PYTHON_DEPENDENCIES
from actors.model.job_files import FileSource

PACKAGES: Final = {
    "dependencies": Field(
        "dependencies",
        list_of(LINE, most=PYTHON_DEPENDENCIES),
        "Python packages to install, such as `pillow>=11`, besides those of `project` or of a "
        "script block",
        "[]",
    ),
    "project": Field(
        "project",
        text(r".+", "the path of a folder, such as `.`", most=4096),
        "the local folder of a Python project; a client sends its code as `files`, and its "
        "packages as `dependencies`",
    ),
    "extras": Field("extras", list_of(LINE), "the extras of `project` to install", "[]"),
    "groups": Field("groups", list_of(LINE), "the dependency groups of `project` to install", "[]"),
    "python": Field(
        "python",
        text(r".+", 'a version such as "3.12"', most=128),
        'the version of Python, such as `"3.12"` or `">=3.12"`',
        "that of the node",
    ),
}


def take_packages(written: Values, values: Values, problems: Problems) -> None:
    """Check these keys, and add the needs in the script block of a job's `code`."""
    for key in "extras", "groups":
        if values.pop(key, None) and not (written.get("project") or written.get("workspace")):
            problems.add(
                (key,),
                "needs `project`; for a package's extra, write NAME[EXTRA] in `dependencies`",
            )
    if project := values.pop("project", None):  # a node refuses an unsent path
        values["files"] = (*(values.get("files") or ()), FileSource(source=project))
    if not problems.clean("code", "dependencies", "python"):
        return
    own, key = values["backend"], "code"
    try:
        block = script_needs(own.get("code", ""), values.get("environment"))
        key = "dependencies"
        listed = checked_dependencies(tuple(own.pop(key, ())))
        key = "python"
        versions = checked_versions(own.pop(key, ""))
    except ValueError as error:
        problems.add((key,), str(error))
        return
    needs = Needs(tuple(dict.fromkeys(block.dependencies + listed)), versions or block.python)
    own |= needs.as_keys()
