"""Parse job specs into a `JobSpec`, provide their JSON Schema, and validate job outputs.

`document` reads text with `json_text` or `yaml_text` into plain values and their positions. `job`
checks those values against `form` (the keys) and `kinds` (the value types). The result is a
`JobSpec`, or a list of all problems.

People write specs by hand, so they need all their mistakes at once, each with a position and a
suggestion. msgspec stops at the first mistake and doesn't track lines, and jsonschema writes its
messages for programs.

Parsing takes 19 µs for a small JSON spec and 100 µs for seven lines of YAML (CPython 3.11, one core
of a shared two-core machine).
"""

from typing import TYPE_CHECKING

from actors.lazy_names import export_lazily

if TYPE_CHECKING:
    from actors.core.spec.job import job_from_mapping, parse_job
    from actors.core.spec.output import read_output
    from actors.core.spec.schema import job_schema

# Jobs import `quantity`, also on a Ray worker whose Python can't load the parser.
export_lazily(
    __name__, {"job": "job_from_mapping parse_job", "output": "read_output", "schema": "job_schema"}
)

__all__ = ["job_from_mapping", "job_schema", "parse_job", "read_output"]
