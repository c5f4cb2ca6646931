"""Parse and validate the output of an attempt."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from actors.core.python.groups import summary_in
from actors.core.python.tags import FROM_ANNOTATION, TAG, as_schemas_see, file_of_output
from actors.core.spec.json_schema import value_problems
from actors.core.spec.problems import format_path
from actors.core.text.json_text import TOO_DEEP, document_of, is_deeper
from actors.limits import OUTPUT_DEPTH, SCHEMA_OUTPUT_BYTES

_LISTED: Final = 3


def read_output(text: bytes | None, schema: dict[str, Any] | None) -> tuple[bytes | None, str, str]:
    """Return (the output's JSON or None, the reason for a failure or "", its detail).

    `text` is what stands in the output file, None when there is none. The reason is `output` when
    neither all of it nor its last line is JSON, `output_schema` when it doesn't satisfy the spec's
    schema. A job with an output schema that wrote nothing fails by it: the reader of its output
    relies on that. So does one whose output is above SCHEMA_OUTPUT_BYTES: what a decoder makes of
    it is many times its size. Without a schema nothing is made of it.

    Without a failure, the detail is the summary of a group of a Python `map`, or a note.
    """
    if text is None:
        missing = "nothing was written to $JOBD_OUTPUT" if schema is not None else ""
        return None, "output_schema" if missing else "", missing
    document, problem = document_of(text)
    if problem.endswith(TOO_DEEP) or (not problem and is_deeper(document, OUTPUT_DEPTH)):
        bound = f"{OUTPUT_DEPTH} levels (OUTPUT_DEPTH)"
        return None, "output", f"$JOBD_OUTPUT is nested deeper than {bound}"
    if problem:
        wanted = (
            "write a single JSON document, or put one on the last line; for a program's plain "
            "text, set `output_format: text`"
        )
        return None, "output", f"$JOBD_OUTPUT is not JSON: {problem}; {wanted}"
    if schema is None:
        return document, "", summary_in(document)
    is_moved = bool(file_of_output(document))
    if is_moved or len(document) > SCHEMA_OUTPUT_BYTES:
        if FROM_ANNOTATION.items() <= schema.items():
            return document, "", "the result is too large to be checked against its annotation"
        size = "the output is too large" if is_moved else f"the output is {len(document)} bytes"
        return (
            None,
            "output_schema",
            f"{size}; the limit is {SCHEMA_OUTPUT_BYTES} (SCHEMA_OUTPUT_BYTES)",
        )
    try:
        value = msgspec.json.decode(document)
        if TAG.encode() in document:
            value = as_schemas_see(document)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        return None, "output", f"$JOBD_OUTPUT can't be read: {error}"
    if found := value_problems(schema, value, _LISTED):
        return (
            None,
            "output_schema",
            "; ".join([f"{format_path(path)}: {message}" for path, message in found]),
        )
    return document, "", ""
