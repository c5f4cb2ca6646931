"""The job spec as a JSON Schema 2020-12, for editors, clients and docs.

The schema covers every constraint on a single key. Only `parse_job` checks combinations of keys.
"""

from __future__ import annotations

from typing import Any, Final

from actors.core.spec.form import COMMON
from actors.core.spec.job_types import JOB_TYPES
from actors.core.spec.kinds import Field, properties
from actors.model.spec_kind import IMPLIED_TYPE

_NEEDED: Final[dict[str, dict[str, Any]]] = {
    IMPLIED_TYPE: {"not": {"required": ["image"]}},
    "container": {"anyOf": [{"required": ["type"]}, {"required": ["image"]}]},
}


def job_schema(common: dict[str, Field] = COMMON, noun: str = "job") -> dict[str, Any]:
    """Return the schema of what a user writes; a null is as good as a missing key there.

    `noun` ends the title of each alternative, from which generated clients name their types.
    """
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "JobD job spec",
        "type": "object",
        "required": ["name"],
        "properties": properties(common),
        "oneOf": [
            {
                "title": f"{type_} {noun}",
                "properties": {"type": {"const": type_}, **properties(own.form)},
                **_NEEDED.get(type_, {"required": ["type"]}),
            }
            for type_, own in JOB_TYPES.items()
        ],
        "unevaluatedProperties": False,
    }
