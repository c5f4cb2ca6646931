"""Find the remedy for a flag that a command doesn't have."""

from __future__ import annotations

from collections.abc import Sequence

from actors.core.docker.options import TAKES_VALUE
from jobd.cli.guesses.advice import flag_advice
from jobd.cli.guesses.flags import CONNECTION_FLAGS
from jobd.cli.guesses.lines import did_you_mean, names_in, suggestion
from jobd.cli.guesses.reading import Reading
from jobd.cli.guesses.rules import find_noun, first_fitting, readings
from jobd.cli.guesses.search import corrections, find_flag, first_sentence, related


def flag_remedy(typed: Reading, flag: str) -> str:
    """Return the flag or the command that an unknown flag may mean, or ""."""
    word = flag.lstrip("-")
    if advice := flag_advice(typed, flag):
        return advice
    if flag in CONNECTION_FLAGS:
        return _misplaced_connection_flag(typed, flag)
    if "--build" in typed.options and flag in TAKES_VALUE:
        return _misplaced_docker_flag(flag, typed.words)
    if "argument" in related(word):
        return ""  # the usual form shows where its value belongs
    if other := _command_named(typed, word):
        return did_you_mean([suggestion(other)])
    names = [name.removeprefix("--") for name in typed.options if name.startswith("--")]
    similar = corrections(word, names)
    if own := f"--{similar[0]}" if similar else find_flag(typed, word):
        return f"Did you mean `{own}`? {first_sentence(typed.options[own].help)}".strip()
    return ""


def _command_named(typed: Reading, word: str) -> Reading | None:
    """Return the command that a flag names, as in `logs --node pc` or `get a --logs`."""
    verb = typed.ctx.command.name
    if verb not in ("get", "list", "logs", "ls", "queue", "status", "top"):
        return None
    root, names = typed.ctx.find_root(), names_in(typed)
    if group := find_noun(root, word):
        verbs = (verb, "runs", "get") if names else ("list",)
        return first_fitting(Reading.of(group, [own, *names]) for own in verbs)
    if verb != "get":
        return None
    found = first_fitting(readings(root, [*typed.path[:-1], word, *names]))
    return found if found and not found.is_destructive else None


def _misplaced_connection_flag(typed: Reading, flag: str) -> str:
    is_input = flag == "--data" and ("--input" in typed.options or "produce" in typed.path)
    if is_input or typed.path[:1] in (["context"], ["login"]):
        return ""
    return f"Put it before the command: `jobctl {flag} … {' '.join(typed.path)}`."


def _misplaced_docker_flag(flag: str, words: Sequence[str]) -> str:
    if TAKES_VALUE[flag] and words[-1] == flag:
        return f"If you mean Docker's {flag}, give it a value. Put a job's command after --."
    return "Put Docker's flags before the image, and a job's command after --."
