"""Triggers and hooks: defined by name, and what they do when something happens.

definition   put and delete them, with the path that a webhook has
firing       what events start, exactly once each
receiving    what a proven webhook starts or emits
deliveries   what is sent for an event, at least once, and its ledger
outgoing     the request that a delivery is sent as
"""

from actors.core.trigger.definition import (
    define_trigger,
    next_place,
    no_schedule,
    released,
    remove_hook,
    remove_trigger,
)
from actors.core.trigger.deliveries import (
    Sent,
    enqueue,
    redeliver,
    room_of,
    sends_for,
    sent,
    whole,
)
from actors.core.trigger.firing import SearchResult, fire, fires_for, mark, may_fire, miss
from actors.core.trigger.receiving import receive

__all__ = [
    "SearchResult",
    "Sent",
    "define_trigger",
    "enqueue",
    "fire",
    "fires_for",
    "mark",
    "may_fire",
    "miss",
    "next_place",
    "no_schedule",
    "receive",
    "redeliver",
    "released",
    "remove_hook",
    "remove_trigger",
    "room_of",
    "sends_for",
    "sent",
    "whole",
]
