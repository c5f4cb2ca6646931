"""Find the warnings that JobD has given, for the tests of work that should have none."""

from __future__ import annotations

import re

from tests.integration.node_process import NodeProcess

# Other programs print warnings too, but without JobD's prefix or a code.
_LINE = re.compile(r"^(?:jobctl: warning: .*|.*\bwarning: .* \[[a-z0-9_]+\])$", re.MULTILINE)


def printed_warnings(output: str) -> list[str]:
    """Return JobD's warnings among the lines that commands have printed."""
    return _LINE.findall(output)


def listed_warnings(node: NodeProcess, job_id: str) -> list[str]:
    """Return a job's notices as such lines, unless its spec ignores them."""
    notices = node.job(job_id)["notices"]
    return [f"{each['text']} [{each['code']}]" for each in notices if not each["ignored"]]
