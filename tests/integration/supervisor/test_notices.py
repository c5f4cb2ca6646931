"""A job supervisor collects an attempt's notices, within bounds and without its secrets."""

from __future__ import annotations

import shlex

import pytest

from actors import limits
from actors.backends.reports.notice_lines import marked_line
from actors.core.supervisor.launch import SecretValues
from actors.model.notice import Notice
from tests.integration.supervisor.node import run, shell, text_of

pytestmark = pytest.mark.usefixtures("forked_helpers")


def reporting(*notices):
    """Return a script that reports notices in the middle of a line of its standard error."""
    lines = b"".join(map(marked_line, notices)).decode()
    return f"printf %s {shlex.quote(f'before {lines}after')} >&2"


def ran(data, launch):
    ends = []

    async def scenario(node):
        ends.append(await node.run(launch))

    run(scenario, data)
    return ends[0].notices, text_of(data, stream=0).decode().splitlines()


def test_an_ignored_notice_is_reported_but_not_logged(tmp_path):
    loud, quiet = Notice("loud", "it rains", "go in"), Notice("quiet", "it snows", "go out")
    notices, log = ran(tmp_path, shell(reporting(loud, quiet, loud), ignore=("quiet",)))
    assert notices == (loud, quiet)
    assert log == ["[jobd] warning: it rains; go in [loud]"]
    assert text_of(tmp_path, stream=2) == b"before after"


def test_the_notices_beyond_the_limits_are_only_logged(tmp_path):
    alike = [Notice("alike", str(n), "act") for n in range(limits.ATTEMPT_NOTICES_PER_CODE + 1)]
    others = [Notice(f"code_{n}", "text", "act") for n in range(limits.ATTEMPT_NOTICES)]
    notices, log = ran(tmp_path, shell(reporting(*alike, *others)))
    assert list(notices) == [*alike[:-1], *others][: limits.ATTEMPT_NOTICES]
    assert len(log) == len(alike) + len(others)


def test_a_secret_is_masked_before_its_notice_is_shortened(tmp_path):
    secret, padding = "swordfish\nswordfish", "x" * (limits.DETAIL_BYTES - 5)
    script = reporting(Notice("code", padding + secret + padding, secret))
    notices, log = ran(tmp_path, shell(script, secrets=SecretValues({"TOKEN": secret})))
    assert notices == (Notice("code", f"{padding}***xx", "***"),)
    assert "sword" not in str(log)
