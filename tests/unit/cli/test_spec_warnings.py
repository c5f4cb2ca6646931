"""A spec that can't do what it says is refused, and a doubtful one only gets a warning."""

from __future__ import annotations

from pathlib import Path

import pytest

from jobd.cli.specs.documents import Document, findings, is_valid
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade

IN_VALUE = "$NAME, $(command) or ~ in the value is not expanded"
JOB = "name: a\ntype: command\ncmd: tar\n"
STEP = "{type: command, cmd: tar}"
PIPELINE = f"name: p\njobs: {{s: {STEP}}}\n"
HOOK = "name: a\nwebhook: {url: 'https://example.com'}\n"
BODY = "name: a\nwebhook: {url: 'https://example.com', body: {text: 'x ${event.data.name}'}}\n"
FAILED = f"{HOOK}on: jobd:job:failed\nfilter: "
WEBHOOK = "webhook: {path: a, auth: {scheme: none}, filter: {body.ref: 'refs/tags/*'}}"
NEEDS_DAY = f"{PIPELINE}inputs: {{properties: {{day: {{}}}}, required: [day]}}\n"


def final(condition: str) -> str:
    inputs = "inputs: {properties: {dry: {type: boolean}, env: {enum: [prod, test]}}}"
    return f'{PIPELINE}{inputs}\nfinally: {{f: {{type: command, cmd: x, if: "{condition}"}}}}'


def warnings_of(spec: str, capfd: pytest.CaptureFixture[str]) -> list[str]:
    assert is_valid(Document("f.yaml", 1, spec.encode()), warns=True)
    return capfd.readouterr().err.splitlines()


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        (f"{HOOK}on: jobd:job:failure", "did you mean jobd:job:failed?"),
        (f"{HOOK}on: [a, jobd:job:succeeded]", "did you mean jobd:job:completed?"),
        (f"{HOOK}on: {{type: jobd:run:failed}}", "did you mean jobd:pipeline:failed?"),
        (f"{HOOK}on: jobd:jobs:*", "did you mean jobd:job:*?"),
        (f"{JOB}trigger: {{event: jobd:node:lots}}", "did you mean jobd:node:lost?"),
        (f"{PIPELINE}trigger: {{event: jobd:job:done}}", "did you mean jobd:job:completed?"),
        ("name: a\npipeline: p\nevent: jobd:hook:failed", "only a hook with webhook"),
        (f"{HOOK}on: jobd:pipeline:failed\nfilter: {{name: a}}", "did you mean pipeline?"),
        (f"{HOOK}on: {{type: [a, jobd:step:*], filter: {{name: a}}}}", "did you mean step?"),
        (f"{HOOK}on: jobd:pipeline:completed\nfilter: {{state: failed}}", "is never"),
        (f"{BODY}on: jobd:pipeline:failed", "did you mean pipeline?"),
        (FAILED + "{data.name: a}", "did you mean name?"),
        (FAILED + "{cause.kind: scheduled}", "did you mean schedule?"),
        (FAILED + "{name: [a, 'backup-*']}", "not as a pattern"),
        (FAILED + "{exit_code: '1'}", "is a number"),
        (FAILED + "{reason: timed_out}", "did you mean timeout?"),
        (FAILED + "{reason: [exit, out_of_memory]}", "is never"),
        (f"{HOOK}on: jobd:pipeline:failed\nfilter: {{reason: timed_out}}", "did you mean timeout?"),
        (FAILED + "{name: 7}", "is text"),
        (FAILED + "{job: backup}", "is an id"),
        (f"name: a\nemit: b\n{WEBHOOK}", "not as a pattern"),
        (f"{JOB}trigger: {{{WEBHOOK}}}", "not as a pattern"),
        (final("run.state == 'failure'"), "did you mean failed?"),
        (final("true && !('success' != steps.s.state)"), "did you mean succeeded?"),
        (final("inputs.env == 'prd'"), "did you mean prod?"),
        (f"{NEEDS_DAY}schedule: '@daily'", 'the input "day"'),
        (f"{NEEDS_DAY}trigger: {{event: a}}", 'the input "day"'),
        (JOB + "environment: {DEST: '${HOME}/backup'}", IN_VALUE),
        (JOB + "environment: {PATH: '/usr/bin:$PATH'}", IN_VALUE),
        (JOB + "environment: {A: 'db-$(date +%F)'}", IN_VALUE),
        (JOB + "args: [--file=$HOME/a.tar]", "$HOME is not expanded"),
        (JOB + "args: [-cf, dump-$JOBD_DATE.tar]", "$JOBD_DATE is not expanded"),
        (JOB + "environment: {OUT: '${JOBD_CHECKPOINT}/a'}", IN_VALUE),
        ("name: a\ncmd: rsync\nargs: [-e, ssh, a, ~/backups/]", "~ is not expanded"),
        ("name: a\ncmd: sh\nargs: [a.sh, 'on $JOBD_DATE']", "$JOBD_DATE is not expanded"),
        (JOB + "args: ['${inputs.day}']", "is not filled in"),
        (f"{PIPELINE}schedule: {{cron: '@daily', inputs: {{a: '${{run.date}}'}}}}", "templates"),
        (JOB + "retry: {delay: 1s}", "won't be retried"),
        (PIPELINE + "defaults: {retry: {delay: 1s}}", "won't be retried"),
    ],
)
def test_a_certain_mistake_is_refused_unless_its_spec_ignores_it(
    spec: str, expected: str, capfd: pytest.CaptureFixture[str]
) -> None:
    (problem,), _ = findings(Document("f.yaml", 1, spec.encode()))
    assert expected in problem.message and problem.line
    assert warnings_of(f"{spec}\n{problem.message.split('`')[-2]}", capfd) == []


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        (f"{HOOK}on: jobd.job.failed", "did you mean jobd:job:failed?"),
        (f"{HOOK}on: job:failed", "did you mean jobd:job:failed?"),
        (f"{HOOK}on: jobd:step:*\nfilter: {{reason: timed_out}}", "did you mean timeout?"),
        (JOB + "environment: {A: '${a:-1}'}", IN_VALUE),
        (JOB + "environment: {A: '$(POD_NAME)'}", "part of the value looks like another tool's"),
        (JOB + "environment: {A: ~/backup}", IN_VALUE),
        ("name: p\njobs: {s: {type: command, cmd: x, environment: {A: $B}}}", IN_VALUE),
        ("name: a\non: a\njob: {name: a, type: command, cmd: x, environment: {A: $B}}", IN_VALUE),
        (f"{HOOK}on: [a, jobd:job:failed]\nfilter: {{reason: [exit, late]}}", "is never"),
        (f"{HOOK}on: login\nfilter: {{user: 'auth0|42'}}", "not as a pattern"),
        (f"{HOOK}on: renewed\nfilter: {{domain: '*.example.com'}}", "not as a pattern"),
        (JOB + "environment: {PASSWORD: pa$SWORD}", IN_VALUE),
        ("name: a\ncmd: grep\nargs: [$HOME, a.sh]", "$HOME is not expanded"),
        ("name: a\ncmd: node\nargs: [-e, 'a.map(item => `${item.id}`)']", "is not filled in"),
        (JOB + "description: Takes ${inputs.day} from its pipeline", "is not filled in"),
        (f"{PIPELINE}schedule: {{cron: '@daily', inputs: {{a: '${{name}}!'}}}}", "templates"),
    ],
)
def test_a_probable_mistake_gets_one_warning(
    spec: str, expected: str, capfd: pytest.CaptureFixture[str]
) -> None:
    (warning,) = warnings_of(spec, capfd)
    assert expected in warning


@pytest.mark.parametrize(
    "spec",
    [
        f"{HOOK}on: ['order:*', '*:failed', '*']\nfilter: {{country: de, job: 1}}",
        f"{HOOK}on: jobd:hook:failed",
        f"{HOOK}on: jobd:*\nfilter: {{pipeline: a}}",
        f"{BODY}on: [jobd:job:failed, jobd:pipeline:failed]",
        f"{BODY}on: [order:made, jobd:pipeline:failed]",
        FAILED + "{$.name: a, cause.kind: schedule, cause.via.0: a, exit_code: [1, 2]}",
        final("run.state != 'succeeded' && steps.s.state != null && inputs.dry == true"),
        FAILED + "{reason: [timeout, oom, node_lost, exit, spawn]}",
        f"{HOOK}on: jobd:*\nfilter: {{reason: [gate_timeout, cached, lost, inputs, my own]}}",
        NEEDS_DAY,
        NEEDS_DAY.replace("{}", "{default: 1}") + "schedule: '@daily'",
        NEEDS_DAY.replace("day", "event") + "trigger: {event: a}",
        JOB + "environment: {A: '$2b$10$Nq9', B: pa$$WORD, C: '^a$', D: $5, E: ~1.2}",
        "name: a\ncmd: ssh\nargs: [-i, ~/.ssh/key, nas, ls, ~/backups/$JOBD_DATE]",
        "name: a\ncmd: scp\nargs: [-i, ~/.ssh/key, a, 'nas:~/backups/']",
        "name: a\ncmd: timeout\nargs: ['5', sh, -c, 'touch ~/$JOBD_DATE']",
        "name: a\ncmd: envsubst\nargs: [$JOBD_DATE]",
        "name: a\ncmd: parallel\nargs: ['gzip < {} > $JOBD_CHECKPOINT/{}', ':::', a]",
        "name: p\ndefaults: {retry: {delay: 1s}}\njobs: {a: {cmd: a}, b: {cmd: b, retry: 3}}",
        "name: a\ntype: command\ncmd: bash\nargs: [-ec, $HOME/run]",
        "name: p\njobs: {s: {type: command, cmd: x, map: {over: [1]}, args: ['${item}']}}",
    ],
)
def test_a_correct_spec_gets_no_warning(spec: str, capfd: pytest.CaptureFixture[str]) -> None:
    assert warnings_of(spec, capfd) == []


@pytest.mark.slow
def test_a_hook_and_its_pipeline_can_change_in_one_apply(
    served: Facade, jobctl: InProcess, tmp_path: Path
) -> None:
    file, hook = tmp_path / "f.yaml", "\n---\nname: a\npipeline: p\non: a"
    file.write_text(NEEDS_DAY + hook)
    assert "ignore: [missing_input]" in jobctl("apply", "-f", str(file)).err
    assert served.api("GET", "/hooks/a").status == 404
    file.write_text(NEEDS_DAY.replace("{}", "{default: 1}") + hook)
    jobctl("apply", "-f", str(file), code=0)


@pytest.mark.parametrize("kind", ["pipeline", "hook", "schedule"])
def test_a_spec_with_a_local_file_gets_one_warning_at_its_own_line(
    kind: str, jobctl: InProcess, tmp_path: Path
) -> None:
    (tmp_path / "a.py").write_text("print(1)")
    job = "type: python, module: a.py,\n  environment: {A: $B}"
    spec = {
        "hook": f"on: a, job: {{name: a, {job}}}",
        "schedule": f"trigger: {{cron: '@daily'}}, {job}",
    }.get(kind, f"jobs: {{s: {{{job}}}}}")
    (file := tmp_path / "f.yaml").write_text(f"# A comment\n{{name: a, {spec}}}")
    ran = jobctl("apply", "-f", str(file))
    assert ran.err.count(IN_VALUE) == ran.err.count("f.yaml:3:17") == 1, ran.err


@pytest.mark.slow
@pytest.mark.parametrize("command", ["apply", "validate"])
@pytest.mark.parametrize("more", ["", ", env_file: a.env", ", files: [./a.env]"])
def test_a_command_warns_once_of_an_ignored_default(
    served: Facade, jobctl: InProcess, tmp_path: Path, more: str, command: str
) -> None:
    (tmp_path / "a.env").write_text("A=a")
    (file := tmp_path / "p.yaml").write_text(
        "name: q\ndefaults: {timeout: 1h}\n"
        f"jobs: {{a: {{type: command, cmd: a{more}}}, b: {{pipeline: p}}}}"
    )
    assert jobctl(*command.split(), "-f", str(file)).err.count("ignores this default") == 1
