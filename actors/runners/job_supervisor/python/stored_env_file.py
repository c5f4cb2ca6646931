"""Take the connection variables of an env file out of a function that an older client has sent."""

from __future__ import annotations

import json

import msgspec

from actors.core.python.connection import CONNECTION, left_out_notice, names_to_leave_out
from actors.core.python.variables import ENV_FILE
from actors.model.notice import Notice


def leave_out_connection(environment: dict[str, str]) -> Notice | None:
    """Remove those variables from a job's environment, and return a notice if there were any."""
    if ENV_FILE not in environment or environment.keys().isdisjoint(CONNECTION):
        return None
    try:
        files, names = msgspec.json.decode(environment[ENV_FILE], type=tuple[list[str], set[str]])
    except msgspec.DecodeError:
        return None
    if not (left_out := names_to_leave_out(environment.keys() & names, environment.keys() - names)):
        return None
    for name in left_out:
        del environment[name]
    # The job passes the listed variables on to its calls, which must not get this attempt's token.
    environment[ENV_FILE] = json.dumps([files, sorted(names.difference(left_out))])
    notice = left_out_notice(left_out, " or ".join(files))
    return notice._replace(remedy="upgrade your client, and deploy or submit the function again")
