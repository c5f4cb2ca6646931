"""The script that a GitHub job becomes does what its steps do there; `sh` runs it here."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
import yaml

from actors.core.pipeline_spec import pipeline_from_mapping
from jobd.cli.importers.github_actions import read_workflow

NEW = "inputs.github_event_new"
STEPS = r"""
- id: made
  run: |
    echo "version-text=1.10" >> $GITHUB_OUTPUT
    { echo "note<<EOF"; echo 'a "b"'; echo 'c\d'; echo EOF; } >> "$GITHUB_OUTPUT"
    echo "name=me" >> "$GITHUB_ENV"
    mkdir bin; echo 'echo a tool' > bin/tool; chmod +x bin/tool; echo "$PWD/bin" >> "$GITHUB_PATH"
    left=over
    cd bin
- run: |
    B=main
    if [ "$B" == main ]; then echo "deploy of $name$left"; else echo "no deploy"; fi
    tool
    echo '${{ steps.made.outputs.version-text }}' "${{ steps.made.outputs.note }}"
- run: "false | true"
- {shell: bash, continue-on-error: true, run: "false | true; echo NEVER"}
- {if: steps.made.outputs.version-text == '1.10', run: echo asked for}
- {if: "${{ steps.made.outputs.version-text != '1.10' || failure }}", run: echo NEVER}
- {if: "!cancelled() && !failure() && env.name == 'ME'", run: echo in any case}
- {if: env.name != 'Me' || env.name == 'm', run: echo NEVER}
- {if: failure(), run: echo NEVER}
- {if: false, run: echo NEVER}
- env: {A: "${{ env.none || 'a b' }}"}
  run: echo "$A ${{ env.name || 'else' }}"
- {run: "cat; exit 3"}
- {run: echo NEVER}
- {if: always() && steps.made.outcome == 'success', run: echo made}
- {id: later, if: failure() && steps.made.outcome != 'success', run: echo NEVER}
- {if: always() && steps.later.conclusion == 'skipped', run: "echo ${{ steps.later.outcome }}"}
- {if: failure(), shell: sh, run: echo it failed}
- {if: always(), shell: python, run: "import os; print('by', os.environ['name'])"}
"""


def script_of(steps: str, **job: Any) -> str:
    jobs = {"j": {"steps": yaml.safe_load(steps), **job}}
    made = read_workflow(yaml.safe_dump({"name": "w", "on": "push", "jobs": jobs}).encode())
    return str(made.specs[0]["jobs"]["j"]["shell"])


def ran(shell: list[str], script: str, place: Path) -> subprocess.CompletedProcess[str]:
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"  # a step calls `python`
    environment = {**os.environ, "JOBD_OUTPUT": str(place / "output"), "PATH": path}
    (place / "work").mkdir()
    return subprocess.run(
        [*shell, "-c", script],
        cwd=place / "work",
        env=environment,
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )


@pytest.mark.slow
@pytest.mark.parametrize("shell", [["sh"], ["bash"], ["busybox", "sh"]], ids=" ".join)
def test_steps_share_what_github_lets_them_share(shell: list[str], tmp_path: Path) -> None:
    if shutil.which(shell[0]) is None:
        pytest.skip(f"{shell[0]} is not installed")
    outputs = {
        "v": "${{ steps.made.outputs.version-text }}",
        "n": "${{ steps.made.outputs.note }}",
    }
    found = ran(shell, script_of(STEPS, outputs=outputs), tmp_path)
    assert found.stdout.splitlines() == [
        "deploy of me",
        "a tool",
        '1.10 a "b"',
        "c\\d",
        "asked for",
        "in any case",
        "a b me",
        "made",
        "skipped",
        "it failed",
        "by me",
    ], found.stderr
    assert found.returncode == 3
    output = json.loads((tmp_path / "output").read_text())
    assert output == {"v": "1.10", "n": 'a "b"\nc\\d'}


def test_a_plain_job_ends_at_its_first_failure(tmp_path: Path) -> None:
    steps = "[{run: 'cd /; [[ a == a ]] && echo one'}, {run: 'false\necho no'}, {run: echo no}]"
    script = script_of(steps)
    found = ran(["sh"], script, tmp_path)
    assert (found.stdout, found.returncode) == ("one\n", 1)


def test_a_program_that_a_step_calls_finds_the_files_of_github(tmp_path: Path) -> None:
    (tmp_path / "setup.sh").write_text('echo "PLACE=$GITHUB_WORKSPACE" >> "$GITHUB_ENV"; true')
    found = ran(["sh"], script_of("[{run: sh ../setup.sh}, {run: echo $PLACE}]"), tmp_path)
    assert found.stdout == f"{tmp_path / 'work'}\n"


def test_a_last_line_counts_without_its_newline(tmp_path: Path) -> None:
    steps = """
    - run: printf A=1 >> $GITHUB_ENV; printf /tools >> $GITHUB_PATH
    - run: printf 'B<<E\\n2\\nE' >> $GITHUB_ENV
    - run: echo $A $B ${PATH%%:*}
    """
    assert ran(["sh"], script_of(steps), tmp_path).stdout == "1 2 /tools\n"


@pytest.mark.parametrize(
    ("command", "remedy"),
    [
        ("set-output name=a", "$GITHUB_OUTPUT"),
        ("set-env name=a", "$GITHUB_ENV"),
        ("add-path", "$GITHUB_PATH"),
        ("add-mask", "secret"),
    ],
)
def test_a_workflow_command_with_an_effect_is_left_out(command: str, remedy: str) -> None:
    steps = [{"run": f'echo "::{command}::$A"'}, {"run": "echo ::group::Build"}]
    workflow = {"name": "w", "on": "push", "jobs": {"j": {"steps": steps}}}
    made = read_workflow(json.dumps(workflow).encode())
    assert remedy in str(made.left_out)
    assert command not in str(made.specs)
    assert "::group::" in str(made.specs)


def test_a_job_whose_last_step_is_skipped_succeeds(tmp_path: Path) -> None:
    steps = "[{if: matrix.a == false, run: echo one}, {if: matrix.a, run: echo no}]"
    found = ran(["sh"], script_of(steps), tmp_path)  # an item that lacks `a`, which is false then
    assert (found.stdout, found.returncode) == ("one\n", 0)


@pytest.mark.parametrize(
    "run",
    [
        "cat <<'E'\n${{ matrix.a }}\nE\n",  # no variable is filled in there
        """echo "$(jq '.${{ matrix.a }}' f)" """,
        "test ${{ matrix.code }}",  # quotes that the shell reads on GitHub
        "echo ${{ hashFiles('a') }}",
        "echo ${{ matrix.a && 'b' }}",
        "echo ${{ format('{0}', matrix.a) }}",
    ],
)
def test_an_expression_that_would_be_something_else_is_left_out(run: str) -> None:
    job = {
        "strategy": {"matrix": {"a": ["x"], "code": ["-k 'a b'"]}},
        "steps": [{"run": "echo first"}, {"run": run}],
    }
    made = read_workflow(json.dumps({"name": "w", "on": "push", "jobs": {"j": job}}).encode())
    assert made.left_out_count == 1
    assert "step 2" not in made.specs[0]["jobs"]["j"]["shell"]


@pytest.mark.parametrize(
    ("asked", "depends", "condition"),
    [
        ("always()", "a.ended && b.ended", None),
        ("success() || failure()", "a.ended && b.ended", None),
        ("failure()", "a.failed || b.failed", None),
        (
            "${{ !failure() && !cancelled() }}",
            "a.ended && !a.failed && b.ended && !b.failed",
            None,
        ),
        ("github.ref == 'x'", None, "inputs.github_ref == 'x'"),
        ("${{ inputs.deploy }}", None, "inputs.deploy"),
        ("github.event.inputs.deploy == 'true'", None, "inputs.deploy == true"),
        ("!github.event.new", None, f"!(({NEW} != '' && {NEW} != 'false'))"),
        (
            "always() && needs.b.result == 'failure'",
            "a.ended && b.ended",
            "(steps.b.state == 'failed')",
        ),
        (
            "!cancelled() && needs.b.result != 'skipped'",
            "a.ended && b.ended",
            "!(steps.b.state == 'skipped' || steps.b.state == 'omitted')",
        ),
        ("always() && github.ref == 'x' || inputs.deploy", None, None),
        ("contains(github.ref, 'x')", None, None),
        ("false", None, "false"),
        ("cancelled()", None, None),
    ],
)
def test_a_job_begins_when_it_begins_on_github(
    asked: str, depends: str | None, condition: str | None
) -> None:
    jobs: dict[str, Any] = {key: {"steps": [{"run": "x"}]} for key in ("a", "b", "c")}
    jobs["b"]["needs"] = "a"
    jobs["c"] |= {"needs": ["a", "b"], "if": asked}
    on = {"workflow_dispatch": {"inputs": {"deploy": {"type": "boolean"}}}}
    made = read_workflow(json.dumps({"name": "w", "on": on, "jobs": jobs}).encode())
    step = made.specs[0]["jobs"].get("c")
    if depends is condition is None:
        assert (step, made.left_out_count) == (None, 1)
        return
    assert (step.get("depends"), step.get("if")) == (depends, condition)
    assert pipeline_from_mapping(made.specs[0], now_ms=0)


def test_what_only_github_knows_is_an_input_wherever_it_is_asked_for() -> None:
    workflow = {
        "name": "w",
        "on": "push",
        "concurrency": {"group": "w-${{ github.ref }}", "cancel-in-progress": True},
        "jobs": {"a": {"steps": [{"run": "echo ${{ secrets.MY-KEY }} $GITHUB_SHA"}]}},
    }
    (spec,) = read_workflow(json.dumps(workflow).encode()).specs
    assert spec["inputs"]["required"] == ["github_sha", "github_ref"]
    assert spec["concurrency"]["key"] == "w-${inputs.github_ref}"
    assert spec["jobs"]["a"]["environment"]["SECRET_MY_KEY"] == {"secret": "my-key"}
    assert pipeline_from_mapping(spec, now_ms=0)


@pytest.mark.parametrize("asked", ["> 1", "== 0", "== true"])
def test_text_is_compared_with_text_only(asked: str) -> None:
    """GitHub makes numbers of both: `'10' > 9` is true there, `'true' == true` is not."""
    jobs = {
        "a": {
            "steps": [
                {"id": "s", "run": "echo n=10 >> $GITHUB_OUTPUT"},
                {"if": f"steps.s.outputs.n {asked}", "run": "other"},
            ],
            "outputs": {"n": "${{ steps.s.outputs.n }}"},
        },
        "b": {"needs": "a", "if": f"needs.a.outputs.n {asked}", "steps": [{"run": "x"}]},
    }
    made = read_workflow(json.dumps({"name": "w", "on": "push", "jobs": jobs}).encode())
    assert (made.left_out_count, list(made.specs[0]["jobs"])) == (2, ["a"])


def test_a_condition_that_minds_case_is_noted() -> None:
    jobs = {"a": {"if": "github.ref == 'refs/heads/main'", "steps": [{"run": "x"}]}}
    made = read_workflow(json.dumps({"name": "w", "on": "push", "jobs": jobs}).encode())
    assert "w/a: if: text comparisons are case-sensitive in JobD" in made.notes


def test_what_an_action_would_have_put_out_is_never_empty_text() -> None:
    meta = {"id": "meta", "uses": "docker/metadata-action@v5"}
    push = {"run": "docker push x:${{ steps.meta.outputs.tag }}"}
    jobs = {
        "a": {
            "steps": [meta, push, {"run": "ls"}],
            "outputs": {"tag": "${{ steps.meta.outputs.tag }}"},
        },
        "b": {"needs": "a", "steps": [{"run": "deploy ${{ needs.a.outputs.tag }}"}]},
    }
    made = read_workflow(json.dumps({"name": "w", "on": "push", "jobs": jobs}).encode())
    assert "push" not in str(made.specs)
    assert "deploy" not in str(made.specs)
    assert "outputs.tag: the step meta" in str(made.left_out)


def test_a_workflow_in_a_clone_gets_what_that_is_a_clone_of(tmp_path: Path) -> None:
    file = tmp_path / "site" / ".github" / "workflows" / "ci.yml"
    file.parent.mkdir(parents=True)
    (tmp_path / "site" / ".git").mkdir()
    config = '[core]\n\tbare = false\n[remote "origin"]\n\turl = https://me:key@github.com/shop/site.git\n'
    (tmp_path / "site" / ".git" / "config").write_text(config)
    job = {
        "if": "github.repository == 'shop/site' && github.event_name == 'schedule'",
        "steps": [{"uses": "actions/checkout@v4"}, {"run": "ls"}],
    }
    on = {"schedule": [{"cron": "0 3 * * *"}]}
    text = json.dumps({"name": "CI", "on": on, "jobs": {"a": job}}).encode()
    (spec,) = read_workflow(text, file=file).specs
    assert spec["name"] == "site-ci"
    assert (
        "git clone --quiet --depth 1 https://github.com/shop/site .\n" in spec["jobs"]["a"]["shell"]
    )
    assert spec["jobs"]["a"]["if"] == "('shop/site' == 'shop/site' && 'schedule' == 'schedule')"
    assert pipeline_from_mapping(spec, now_ms=0)
    assert read_workflow(text).specs == [], "what it asks for is not known elsewhere"


@pytest.mark.parametrize(
    "origin", ["git@host:a/b", "ssh://git@host:2222/a/b", "http://host:3000/a/b"]
)
def test_a_checkout_uses_the_origins_protocol_and_port(origin: str, tmp_path: Path) -> None:
    (tmp_path / ".git").mkdir()
    (tmp_path / ".git/config").write_text(f'[remote "origin"]\nurl = {origin}.git\n')
    text = b"jobs: {j: {steps: [{uses: actions/checkout@v4}, {run: ls}]}}"
    (spec,) = read_workflow(text, file=tmp_path / ".github/workflows/a.yml").specs
    assert f" {origin} .\n" in spec["jobs"]["j"]["shell"]


@pytest.mark.slow
def test_later_steps_get_the_python_that_was_set_up(tmp_path: Path) -> None:
    steps = """
    - {uses: actions/setup-python@v5, with: {python-version: 3.x, cache: pip}}
    - run: python -c 'import os, sys; print(sys.prefix.startswith(os.environ["RUNNER_TEMP"]))'
    """
    script = script_of(steps).replace("--seed", "--offline")  # pip would be downloaded
    assert ran(["sh"], script, tmp_path).stdout == "True\n"
    assert len(script.splitlines()) < 25


@pytest.mark.slow
def test_changes_are_committed_and_pushed(tmp_path: Path) -> None:
    steps = """
    - run: git init -q --bare ../origin && git clone -q ../origin . && touch a.csv b.txt
    - &commit
      uses: stefanzweifel/git-auto-commit-action@v5
      with: {commit_message: It's new, file_pattern: "*.csv"}
    - *commit
    - {uses: ad-m/github-push-action@master, with: {branch: copy}}
    - run: git -C ../origin log --format=%s --name-only copy
    """
    assert ran(["sh"], script_of(steps), tmp_path).stdout.endswith("It's new\n\na.csv\n")


def test_a_scheduled_workflow_gets_inputs_variables_and_artifacts() -> None:
    made = read_workflow(b"""
    on: {schedule: [{cron: 0 3 * * *}], workflow_dispatch: }
    jobs:
      j:
        steps:
          - run: echo ${{ github.event_name }} ${{ vars.CITY }}
          - {uses: actions/upload-artifact@v4, with: {path: ./out/}}
    """)
    (spec,) = made.specs
    assert (made.left_out, spec["schedule"]["inputs"]) == ([], {"github_event_name": "schedule"})
    assert (spec["jobs"]["j"].pop("env_file"), spec["jobs"]["j"]["artifacts"]) == (
        "vars.env",
        ["out"],
    )
    pipeline_from_mapping(spec, now_ms=0)


@pytest.mark.parametrize(
    ("keys", "is_optional"),
    [
        ("path: out", True),
        ("path: out, if-no-files-found: error", False),
        ('path: "a\\nb", if-no-files-found: error', True),  # GitHub needs only one of them
    ],
)
def test_an_upload_without_files_fails_only_where_it_does_on_github(keys, is_optional) -> None:
    upload = f"{{uses: actions/upload-artifact@v4, with: {{{keys}}}}}"
    text = f"on: workflow_dispatch\njobs:\n  j:\n    steps: [{{run: make}}, {upload}]"
    (spec,) = read_workflow(text.encode()).specs
    assert ("unmatched_artifacts" in str(spec)) is is_optional


@pytest.mark.slow
@pytest.mark.parametrize(("ref", "branch"), [("", "main"), ("refs/heads/a/b", "a/b")])
def test_a_checkout_takes_a_computed_ref(ref: str, branch: str, tmp_path: Path) -> None:
    steps = """
    - run: |
        git init -q -b main ../origin && cd ../origin
        git -c user.name=a -c user.email=a@example.com commit -qm a --allow-empty && git branch a/b
    - {uses: actions/checkout@v4, with: {repository: origin, ref: "${{ env.WANTED }}"}}
    - run: git branch --show-current
    """
    script = script_of(steps).replace("https://github.com/", "../")
    assert ran(["sh"], f"WANTED={ref}\n{script}", tmp_path).stdout == f"{branch}\n"


def test_two_repositories_do_not_share_a_concurrency_group(tmp_path: Path) -> None:
    text = b"{on: push, concurrency: scrape, jobs: {a: {steps: [{run: make}]}}}"
    files = (tmp_path / name / ".github/workflows/w.yml" for name in ("news", "rates"))
    found = [read_workflow(text, file=file).specs[0]["concurrency"]["key"] for file in files]
    assert found == ["news-scrape", "rates-scrape"]
