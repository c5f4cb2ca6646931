"""Word the warnings about the records in a group that a trigger no longer reads by."""

from __future__ import annotations


def records_text(number: int, noun: str = "record") -> str:
    """Return a number with its noun, as in `1,200 records`."""
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def backlog_text(waiting: int, letters: int) -> str:
    """Return the numbers of waiting records and dead letters, or "" if there are none."""
    numbers = ((waiting, "waiting record"), (letters, "dead letter"))
    return " and ".join(records_text(number, noun) for number, noun in numbers if number)


def left_text(trigger: str, topic: str, group: str, waiting: int, letters: int) -> str:
    """Say how many waiting records and dead letters a trigger leaves."""
    left = backlog_text(waiting, letters)
    return f"the trigger {trigger} leaves {left} in the group {group} of the topic {topic}"


def takeover_advice(topic: str, group: str, letters: int) -> str:
    """Say how another trigger gets those records."""
    redrive = f", and run `jobctl stream redrive {topic} {group}`" if letters else ""
    return f"to process what is left, save a trigger for that topic with `group: {group}`{redrive}"
