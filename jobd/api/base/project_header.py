"""The header with which a client names the project of a definition or a script."""

from __future__ import annotations

from typing import Final
from urllib.parse import parse_qsl, urlencode

from actors import limits
from actors.model.project import Claim, Project

PROJECT_HEADER: Final = "JobD-Project"


def project_headers(claim: Claim) -> dict[str, str]:
    """Return the headers that state a claim, unless its paths are too long."""
    values = claim.project._asdict() | {"adopt": "true" if claim.adopts else ""}
    if claim.is_for_scripts:
        values["for"] = "scripts"
    for key, other in (("tree", claim.tree), ("former", claim.former)):
        if other:
            values |= {key: other.folder, f"{key}_repository": other.repository}
    text = urlencode(values, safe="/:")
    return {PROJECT_HEADER: text} if len(text) <= limits.ORIGIN_BYTES else {}


def read_claim(text: str) -> Claim | None:
    """Return the claim in the header's value, or None if that names no project."""
    values = dict(parse_qsl(text[: limits.ORIGIN_BYTES]))
    if "folder" not in values or not all(value.isprintable() for value in values.values()):
        return None
    project = Project(values["folder"], values.get("repository", ""))
    tree, former = (
        Project(values[key], values.get(f"{key}_repository", "")) if key in values else None
        for key in ("tree", "former")
    )
    adopts, is_for_scripts = values.get("adopt") == "true", values.get("for") == "scripts"
    return Claim(project, tree, adopts, former, is_for_scripts)
