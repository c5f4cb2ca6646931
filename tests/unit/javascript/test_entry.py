"""A job whose code has no `run` or `main` does not report success in silence."""

import pytest

from tests.unit.javascript.scripts import ran

JOB = {"id": "j"}


@pytest.mark.parametrize(
    ("code", "remedy"),
    [
        ("export default function () { console.log('ran') }", "`function: default`"),
        ("export default async (ctx) => 1", "`function: default`"),
        ("export function handler() { console.log('ran') }", "`function: handler`"),
        ("export const limit = 5; export const onTick = () => 1", "`function: onTick`"),
        ("export default { run() { console.log('ran') } }", "Export a function named `run`."),
    ],
)
def test_a_module_that_only_exports_other_functions_fails(code, remedy):
    result = ran(code)
    assert (result.end.how, result.log) == ("failed", "")
    assert result.end.error.startswith("nothing ran: ")
    assert remedy in result.end.error


def test_the_default_export_runs_when_the_job_names_it():
    assert ran("export default () => 7", function="default").output == 7


@pytest.mark.parametrize("code", ["export function* run() {}", "async function* main() {}"])
def test_a_generator_fails_because_calling_it_runs_nothing(code):
    assert "is a generator" in ran(code).end.error


def test_a_module_that_works_at_its_top_level_succeeds_with_a_warning():
    result = ran("export default function work() { console.log('ran') }\nwork()")
    assert result.end.how == "done"
    assert result.log.startswith("ran\nwarning: only the top-level code ran: ")


@pytest.mark.parametrize(
    "code",
    [
        "function handler() { console.log('ran') }",
        "const handler = () => console.log('ran')",
        "import 'jobd:api'; function run() { console.log('ran') }",
        "export const run = 5",
        "if (1 + 1 !== 2) throw new Error('no')",
    ],
)
def test_code_without_any_effect_succeeds_with_a_warning(code):
    result = ran(code)
    assert result.end.how == "done"
    assert result.log.startswith("warning: this job had no effect: ")


@pytest.mark.parametrize(
    "code",
    [
        "function helper() { return 1 }\nawait jobd.store.put('a/b', helper())",
        "import { emit } from 'jobd:api'; emit('a:b')",
        "jobd.register({ name: 'a', function: 'tick', cron: '@daily' }); function tick() {}",
        """export function tick() {}
        (async () => {
            for (let i = 0; i < 20; i++) await null;
            jobd.register({ name: 'a', function: 'tick', cron: '@daily' });
        })()""",
    ],
)
def test_top_level_scripts_and_registrations_succeed_without_a_warning(code):
    result = ran(code, answer=lambda call: {"value": {}}, job=JOB)
    assert (result.end.how, result.log) == ("done", "")


def test_a_warning_about_the_input_does_not_count_as_work():
    result = ran("export function handler() {}", input=2**64 + 1)
    assert "is too large" in result.log
    assert "nothing ran" in result.end.error
