"""Triggers and hooks: their definitions, and their reactions to events and webhooks.

definition   stores and deletes triggers and hooks, and reserves webhook paths
filter_edits makes a changed filter apply from its saving
firing       starts a job or run exactly once for each matching event
receiving    starts a job or run, or emits an event, for an authenticated webhook
deliveries   sends each event at least once, and records the results
outgoing     builds the HTTP request of a delivery

A "place" is a position in the event log. Each trigger and hook stores the place that it has
reached.
"""

from actors.core.trigger.definition import (
    cancel_unstarted,
    define_trigger,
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
    "cancel_unstarted",
    "define_trigger",
    "enqueue",
    "fire",
    "fires_for",
    "mark",
    "may_fire",
    "miss",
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
