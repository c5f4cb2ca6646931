"""`jobctl explain`, and the errors that point to it."""

from __future__ import annotations

import ast
import json
import re
from pathlib import Path

import pytest
from click.shell_completion import ShellComplete
from jsonschema import Draft202012Validator

from jobd.api.access.providers import ProviderBody, RuleBody
from jobd.cli.explain import explain

ROOT = Path(__file__).parents[3]


@pytest.mark.parametrize(
    ("path", "text"),
    [
        ("job", "Keys of a container job:"),
        ("job", "need not be unique (required)"),
        ("job.retry", "max_attempts <whole number, 1 to 1000> maximum number of attempts"),
        ("job.timeout_secs", "timeout in seconds"),
        ("job.resources.gpu.memory", "<size> memory to reserve on each GPU"),
        ("job.volumes[0].target", "target of a container job:"),
        ("pipeline.jobs", "steps that must succeed first"),
        ("job.volumes.0.target", "path in the container"),
        ("job.environment.HOME", "environment variables"),
        ("pipeline.jobs.train", "steps that must succeed first"),
        ("pipeline.jobs.report", "steps that must succeed first"),
        ("pipeline.jobs.build", "a folder with a Dockerfile"),
        ("pipeline.jobs.build.needs[0]", "steps that must succeed first"),
        ('pipeline.jobs["a.b"].needs', "steps that must succeed first"),
        ("pipeline.jobs.image.needs", "steps that must succeed first"),
        ("pipeline.jobs.placement.labels", "labels that the node must have"),
        ("hook.webhook", "time limit of a delivery attempt"),
        ("trigger", "the type of the event to emit"),
        ("broadcast", "how the outputs are combined"),
        ("registration", "the function to call"),
    ],
)
def test_keys_are_described(jobctl, path, text):
    assert text in " ".join(jobctl("explain", path).text.split())


@pytest.mark.parametrize(
    ("path", "hint"),
    [
        ("job.retyr", "did you mean retry?"),
        ("job.retry.delay.x", "`jobctl explain job.retry.delay`"),
        ("pipeline.jobs.neds", "did you mean needs?"),
        ("pipeline.jobs.retry.dealy", "did you mean delay?"),
        ("pipeline.jobs.build.zzz", "pipeline.jobs.build has no key 'zzz'"),
        ("01k5abc", "job why 01k5abc`"),
    ],
)
def test_an_unknown_path_gets_a_hint(jobctl, path, hint):
    ran = jobctl("explain", path)
    assert (ran.code, hint in ran.err) == (64, True), ran.err


def test_an_invalid_spec_points_to_its_kind(served, jobctl, tmp_path):
    (file := tmp_path / "spec.yaml").write_text("{type: command}")
    assert "`jobctl explain job`" in jobctl("job", "create", "-f", str(file)).err
    for kind, spec in (("hook", {"on": 1}), ("trigger", {"emit": 1})):
        assert f"`jobctl explain {kind}`" in served.api("PUT", f"/{kind}s/a", spec).json["remedy"]


@pytest.mark.parametrize(
    ("typed", "offered"), [("pi", ["pipeline"]), ("job.retry.de", ["job.retry.delay"]), ("x.", [])]
)
def test_paths_are_completed(typed, offered):
    items = ShellComplete(explain, {}, "explain", "").get_completions([], typed)
    assert [item.value for item in items] == offered


def test_the_help_of_sso_put_has_every_key(jobctl):
    words = re.findall(r"^ +(\w+)  ", jobctl("sso", "put", "--help").text, re.MULTILINE)
    assert set(words) == {*ProviderBody.__struct_fields__, *RuleBody.__struct_fields__}


@pytest.mark.slow
def test_no_message_names_a_file_of_the_docs():
    """The wheel has no docs. Only docstrings and comments may refer to them."""
    for file in (*ROOT.glob("actors/**/*.py"), *ROOT.glob("jobd/**/*.py")):
        if "docs/" in (source := file.read_text("utf-8")):
            nodes = list(ast.walk(ast.parse(source)))
            docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
            for node in set(nodes) - docstrings:
                assert not (isinstance(node, ast.Constant) and "docs/" in str(node.value)), file


def test_an_editor_can_check_a_pipeline_with_the_schema(jobctl):
    schema = json.loads(jobctl("explain", "pipeline", "--schema").out)
    is_valid = Draft202012Validator(schema).is_valid
    spec = {"name": "p", "x-a": 1, "defaults": {"type": "command"}, "jobs": {"a": {"cmd": "a"}}}
    assert is_valid(spec)
    assert not is_valid(spec | {"defaults": {"typ": "command"}})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("job", "is_valid"),
    [
        ({"type": "javascript", "module": "./a.ts"}, True),
        ({"type": "command", "cmd": "make", "cwd": "~/app"}, True),
        ({"type": "command", "cmd": "a", "args": [5], "environment": {"A": 80, "B": True}}, True),
        ({"type": "command", "cmd": "a", "args": [[]]}, False),
        ({"type": "command", "cmd": "a", "timeout": True}, False),
    ],
)
def test_the_schema_accepts_the_spellings_of_a_file(jobctl, job, is_valid):
    for kind, spec in {"job": job, "broadcast": job, "pipeline": {"jobs": {"a": job}}}.items():
        schema = json.loads(jobctl("explain", kind, "--schema").out)
        assert Draft202012Validator(schema).is_valid({"name": "a"} | spec) == is_valid, kind
