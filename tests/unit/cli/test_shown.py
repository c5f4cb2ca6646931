"""Other people's text reaches a terminal as text, whichever command prints it."""

from __future__ import annotations

import json
from urllib.parse import quote

import pytest

from jobd.cli.base.shown import marked, one_line, shown, unmarked
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade

EVIL = "a\x1b]0;owned\x07\x9b2Jb\u202ec\x7f"
HARMLESS = "a\\u001b]0;owned\\u0007\\u009b2Jb\\u202ec\\u007f"


def test_control_characters_are_written_out_and_colours_are_not() -> None:
    assert shown(f"{EVIL}\n\tend\n") == f"{HARMLESS}\n\tend\n"
    assert one_line("a\nb") == "a\\u000ab"
    assert shown(marked("x", "red")) == "\x1b[31mx\x1b[0m"
    assert unmarked(marked("x", "red")) == "x"


@pytest.mark.slow
@pytest.mark.parametrize("form", ["table", "wide", "json", "yaml", "name"])
@pytest.mark.parametrize(
    "command",
    [
        ("token", "list"),
        ("job", "list"),
        ("job", "get", "j"),
        ("why", "job", "j"),
        ("event", "list"),
        ("audit",),
    ],
    ids=" ".join,
)
def test_no_command_prints_a_control_character(
    served: Facade, jobctl: InProcess, command: tuple[str, ...], form: str
) -> None:
    job_id = served.api("POST", "/jobs", {"name": "j", "type": "command", "cmd": "x"}).json["id"]
    for path, body in (
        (f"/jobs/{job_id}/cancel", {"reason": EVIL}),
        ("/tokens", {"name": EVIL, "scopes": ["read"]}),
        ("/events", {"type": "x", "subject": "y", "data": {"a": EVIL}}),
        (f"/jobs/{quote(EVIL)}/cancel", {}),
    ):
        assert served.api("POST", path, body).status != 500, path
    ran = jobctl(*command, "-o", form, code=0)
    text = ran.both
    assert text
    assert not [each for each in text if each not in "\n\t" and not each.isprintable()], text
    if form == "json":
        assert json.loads(ran.out)


def test_a_refusal_is_said_without_control_characters(jobctl: InProcess) -> None:
    for command in (("job", "get", EVIL), ("kv", "get", f"a/{EVIL}"), (EVIL,)):
        ran = jobctl(*command)
        assert ran.code != 0
        assert all(each.isprintable() or each == "\n" for each in ran.err), ran.err
