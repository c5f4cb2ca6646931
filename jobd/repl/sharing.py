"""Connects the prompt's process with its first named actor, so that other processes find it."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import actors
from actors.errors import ActorUnavailable, ConfigError, Forbidden, Unauthenticated
from actors.model.notice import Notice
from actors.user.process import Process
from jobd.client import Client
from jobd.client.handles import choose_cluster
from jobd.notices import log_notice


def share_named_actors(client: Client) -> None:
    """Send jobs to this client's cluster, and connect when a named child actor is created."""
    choose_cluster(client)
    Process.share = partial(_share, client)


def _share(client: Client, create: Callable[[], actors.ActorHandle]) -> actors.ActorHandle:
    try:
        client.connect_actors()
        return create()
    except (ActorUnavailable, ConfigError, Forbidden, Unauthenticated) as error:
        actors.disconnect()
        choose_cluster(client)
        text = f"other processes can't find the actors of this prompt: {error.message}"
        remedy = error.remedy or "open the prompt with a token that has the scopes read and run"
        log_notice(Notice("unshared_actors", text, remedy))
        return create()
