"""Word the warnings about the records that a group skips, or that a trigger leaves in it."""

from __future__ import annotations

from typing import Final

from actors.core.text.amounts import count

START_ADVICE: Final = "set `start_from: earliest` to process them, or `latest` to skip them"


def backlog_text(waiting: int, letters: int) -> str:
    """Return the numbers of waiting records and dead letters, or "" if there are none."""
    numbers = ((waiting, "waiting record"), (letters, "dead letter"))
    return " and ".join(count(number, noun) for number, noun in numbers if number)


def left_text(trigger: str, topic: str, group: str, waiting: int, letters: int) -> str:
    """Say how many waiting records and dead letters a trigger leaves."""
    left = backlog_text(waiting, letters)
    return f"the trigger {trigger} leaves {left} in the group {group} of the topic {topic}"


def skipped_text(topic: str, group: str, skipped: int) -> str:
    """Say how many records a new group would start after."""
    records = count(skipped, "record")
    return f"the new group {group} would skip {records} that the topic {topic} already has"


def takeover_advice(topic: str, group: str, letters: int) -> str:
    """Say how another trigger gets those records."""
    redrive = f", and run `jobctl stream redrive {topic} {group}`" if letters else ""
    return f"to process what is left, save a trigger for that topic with `group: {group}`{redrive}"
