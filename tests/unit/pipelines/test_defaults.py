"""A pipeline's `defaults`."""

from __future__ import annotations

import pytest

from actors.core.pipeline_spec import parse_pipeline
from actors.errors import InvalidSpec
from actors.limits import SPEC_REPEATED_BYTES


def steps(defaults, step):
    text = (
        f"name: p\ndefaults: {{{defaults}}}\njobs:\n a: {{{step}}}\n b: {{type: command, cmd: b}}"
    )
    return parse_pipeline(text.encode(), now_ms=0).spec.steps


@pytest.mark.parametrize(
    ("defaults", "own", "whole"),
    [
        (
            "environment: {A: 1.10, B: b, C: c}",
            "environment: {B: 2, C: null}",
            "environment: {A: '1.10', B: 2}",
        ),
        ("timeout: 1h", "timeout_secs: 5", "timeout_secs: 5"),
        ("timeout: 1h", "timeout: null", ""),
        (
            "retry: {max_attempts: 2, delay: 1s}",
            "retry: {delay_ms: 5}",
            "retry: {max_attempts: 2, delay_ms: 5}",
        ),
        ("args: [x]", "args: [y]", "args: [y]"),
        ("shell: other", "", ""),
    ],
)
def test_a_step_is_stored_as_if_it_were_written_in_full(defaults, own, whole):
    short = steps(f"type: command, {defaults}", f"cmd: a, {own}")
    assert short[0] == steps("", f"type: command, cmd: a, {whole}")[0]


@pytest.mark.parametrize("step", ["gate: {}", "pipeline: other", "type: js, module: a.js"])
def test_a_step_gets_only_the_keys_of_its_type(step):
    assert steps("type: command, cwd: /srv", step)[0] == steps("", step)[0]


@pytest.mark.parametrize(
    ("defaults", "message"),
    [
        ("timeot: 1h", "did you mean timeout"),
        ("timeout: soon", "expected a duration"),
        ("image: alpine", "no step runs a job"),
        ("needs: b", "each step"),
        pytest.param(
            f"input: {'a' * (SPEC_REPEATED_BYTES // 2)}", "SPEC_REPEATED_BYTES", id="size"
        ),
    ],
)
def test_a_mistake_is_reported_once_at_its_line(defaults, message):
    with pytest.raises(InvalidSpec) as raised:
        steps(defaults, "type: command, cmd: a")
    (problem,) = raised.value.problems
    assert problem.line == 2
    assert message in problem.message


@pytest.mark.parametrize(
    ("own", "ignored"),
    [("", ["timeout", "environment"]), ("timeout_secs: 5, environment: null", [])],
)
def test_a_sub_pipeline_gets_a_warning_instead_of_the_defaults(own, ignored):
    defaults = "{type: command, cwd: /srv, timeout: 1h, environment: {A: a}}"
    text = f"name: p\ndefaults: {defaults}\njobs: {{a: {{cmd: a}}, b: {{pipeline: o, {own}}}}}"
    read = parse_pipeline(text.encode(), now_ms=0)
    assert [each.path for each in read.warnings] == [f"$.defaults.{key}" for key in ignored]
    assert "timeout" not in read.spec.steps[1].job


@pytest.mark.parametrize(
    ("gate", "ignored"),
    [
        ("gate: {}", ["timeout_secs", "notify"]),
        ("gate: {timeout: 1d}, notify: false", []),
        ("gate: {}, timeout: null, notify: null", []),
    ],
)
def test_a_gate_gets_a_warning_for_the_defaults_that_it_could_have(gate, ignored):
    defaults = "{type: command, timeout_secs: 60, notify: true, environment: {A: a}}"
    text = f"name: p\ndefaults: {defaults}\njobs: {{a: {{cmd: a}}, b: {{{gate}}}}}"
    read = parse_pipeline(text.encode(), now_ms=0)
    assert [each.path for each in read.warnings] == [f"$.defaults.{key}" for key in ignored]
