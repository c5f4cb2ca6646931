"""The variables with which a job's client finds the node that runs the job."""

from __future__ import annotations

from typing import Final

import msgspec

from actors.backends.machine.proc import read_proc

CLIENT_KEY: Final = "keys/local.curve"  # it opens a connection, whose requests still need a token


class _Note(msgspec.Struct):
    """What a node writes for its machine's clients once it serves the API."""

    url: str
    cluster: str


def node_variables(data: str) -> dict[str, str] | None:
    """Return the variables for the node of a data directory, or None while it is starting."""
    try:
        note = msgspec.json.decode(read_proc(f"{data}/run/node.json"), type=_Note)
    except msgspec.DecodeError:
        return None
    variables = {"JOBD_URL": note.url, "JOBD_ADDRESS": note.cluster}
    variables["JOBD_OWN_NODE"] = f"{note.cluster} {data}"  # for when that address has changed
    if "@" in note.cluster:
        variables["JOBD_KEY_FILE"] = f"{data}/{CLIENT_KEY}"
    return variables
