"""Check code that a schedule or a trigger would otherwise only try at its first run."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from actors.core.job.origin.modules import code_of
from actors.core.spec.entry_parameters import extra_parameters
from actors.errors import InvalidSpec, NotFound, Problem, Unavailable
from actors.model import keys
from actors.model.notice import Notice
from actors.model.spec import JobSpec
from actors.model.spec_warning import SpecWarning

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

_EXPORTED: Final = re.compile(r"\bexport (?:async )?(?:function|const|let|var) ([\w$]+)")
_OTHER_EXPORT: Final = re.compile(r"\bexport ?\{|\bexport (?:const|let|var) [\[{]")
_IMPORTS_ALL: Final = re.compile(r"\b(?:export|import) ?\*")


async def check_code(gateway: Gateway, spec: JobSpec) -> list[SpecWarning]:
    """Return the warnings for a spec that is about to be saved, if its code is new.

    Raises InvalidSpec for JavaScript that doesn't compile, because all of its runs would fail.
    """
    stored, own = gateway.view.get(keys.template(spec.name)), spec.backend
    if spec.type not in ("js", "python") or (stored and stored.record.backend == own):
        return []
    code, name = own.get("code"), own.get("module") or f"{spec.name}.js"
    notices: list[Notice | None] = []
    path = "$.module" if "module" in own else "$.code"
    if code is None and spec.type == "python":
        if "module" in own and not (spec.files or spec.cwd):
            text = f"there is no file {name}, because the job has no `code`, `files` or `cwd`"
            notices.append(Notice("missing_program", text, "send the file in `files`"))
    elif code is None and not spec.files:
        with suppress(NotFound):  # the list of references reports that
            code = code_of(gateway.view, name)["code"]
            notices.append(extra_parameters(code, own.get("function")))  # the parser can't see it
    elif code is not None and spec.type == "js" and not spec.files:  # they may hold its imports
        imports = own.get("modules", {})
        with suppress(Unavailable):  # a busy node still saves the definition
            if error := await gateway.modules.check(name, {"code": code, "modules": imports}):
                raise InvalidSpec([Problem(path, 0, 0, error)])
    if code:
        notices.append(_missing_function(code, own.get("function")))
    return [SpecWarning(path, notice) for notice in notices if notice]


def _missing_function(code: str, wanted: str | None) -> Notice | None:
    """Search the text for the entry function, because finding out for sure would run the code."""
    if _IMPORTS_ALL.search(code):
        return None
    found = _EXPORTED.findall(code)
    is_listed = found and not _OTHER_EXPORT.search(code)
    names = found if is_listed else re.findall(r"[\w$]+", code)
    if wanted:
        text = f"the module seems to have no function `{wanted}` to call"
        return None if wanted in names else Notice("missing_function", text, "correct `function`")
    if not found or {"run", "main"} & set(names) or "register" in code:
        return None
    return Notice(
        "missing_function",
        f"the module seems to export `{found[0]}`, but no function `run` or `main`, so only its "
        "top-level code will run",
        "rename the function, or name it in `function`",
    )
