"""Say once that a node is older than the previous release, with which clients no longer work fully.

A current node states its version in each response. The previous release doesn't, and so looks like
an older one. Such a node is asked once for its list of nodes, unless it has just sent that list or
its status. A narrow token gets an empty list, and therefore no warning.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Any, Final

from actors.errors import JobdError
from actors.model.notice import Notice
from jobd.api.base.exchange import VERSION_HEADER, ApiReply, ClientRequest
from jobd.client.operation import json_body
from jobd.client.troubles import Troubles

_WITH_VERSION: Final = ("get_status", "list_nodes")


class OldNodes:
    """The places whose release a client has checked."""

    def __init__(self, troubles: Troubles) -> None:
        self._troubles = troubles
        self._checked: set[str] = set()

    def excuse(self, place: str) -> None:
        """Don't warn of a node that is about to be replaced."""
        self._checked.add(place)

    def must_ask(self, request: Any, answer: Any, place: str) -> bool:
        """Look at a response. Return True once if only the list of nodes tells the release."""
        if place in self._checked or not isinstance(request, ClientRequest):
            return False
        reply = ApiReply.of(answer)
        if "X-JobD-Revision" not in reply.headers:  # a proxy, or a node that refuses the token
            return False
        self._checked.add(place)
        if VERSION_HEADER in reply.headers:
            return False
        if request.operation not in _WITH_VERSION:
            return True
        self.read(reply)
        return False

    def read(self, answer: Any) -> None:
        """Warn if a status or a list of nodes comes from a node that is too old."""
        from actors.core.upgrade import skipping

        with suppress(JobdError, ValueError, LookupError, TypeError):
            body = json_body(answer)
            # A node knows only its own uptime.
            (own,) = (each for each in body.get("items", [body]) if each["uptime_s"] is not None)
            if skipping.is_before_previous(own["version"]):
                text = (
                    f"node {own['name']} runs JobD {own['version']}, and this client needs "
                    f"{skipping.PREVIOUS} or later for anything but a backup or an upgrade"
                )
                notice = Notice("node_too_old", text, skipping.steps([own["name"]]))
                self._troubles.once("release", notice)
