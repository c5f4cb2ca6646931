"""The codes of the notices about the deploy of an app."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {
    "expiring_token": (
        "An app acts as the token that deployed it. Once that token expires, the app's functions "
        "can't call each other or the API."
    ),
    "large_settings": (
        "The app's settings are too large to travel with each job, so the children of maps and "
        "durable functions may get other settings."
    ),
    "missing_import": (
        "The app's code may import a module that its environment lacks. The check lets this pass, "
        "because a call may never reach the import, or the code may install the package itself."
    ),
    "other_app_name": (
        "On the node, your code gives the app another name, usually because the name depends on a "
        "variable that only your shell has."
    ),
    "unchecked_version": "No fitting node was awake, so nothing has tried to import this version.",
    "unreused_worker": (
        "A GPU function has `reuse`, but also a setting for which each call needs its own process."
    ),
    "unshared_worker": (
        "Two GPU functions need separate workers, and no card is known to have room for both. "
        "Each switch between them may load a model again."
    ),
}
