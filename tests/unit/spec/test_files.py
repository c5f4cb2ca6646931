"""The keys `files` and `artifacts`, in jobs and in pipelines."""

from __future__ import annotations

import pytest

from actors.core.dag.graph import graph_of
from actors.core.pipeline_spec import pipeline_from_mapping, written_form
from actors.core.spec.job import job_from_mapping
from actors.errors import InvalidSpec
from actors.model.codec import decode, encode
from actors.model.job_files import Artifacts, FileSource
from jobd.api.jobs.written_job import written_job

SET = {"set": "a" * 64}
COMMAND = {"type": "command", "cmd": "true"}
CONTAINER = {"type": "container", "image": "a"}
SCRIPT = {"type": "js", "code": "1"}


def read(**keys):
    return job_from_mapping({"name": "a", **(keys if "type" in keys else COMMAND | keys)}, now_ms=0)


def problems(reader, **keys):
    with pytest.raises(InvalidSpec) as raised:
        reader(**keys)
    return [f"{each.path}: {each.message}" for each in raised.value.problems]


def test_every_form_is_stored_and_written_back():
    files = [
        ".",
        SET | {"source": "./src", "target": "src/"},
        {"job": "0" * 26, "task": 0, "artifact": "model/", "target": "base"},
        {"url": "https://example.org/cats.tar", "sha256": "b" * 64},
    ]
    spec = read(files=files, artifacts={"paths": ["*.csv"], "keep": "30d"})
    assert spec.files[0] == FileSource(source=".")
    assert spec.artifacts == Artifacts(("*.csv",), 30 * 86_400_000)
    assert read(artifacts=["a"]).artifacts == Artifacts(("a",), 7 * 86_400_000)
    assert decode("spec", encode(spec)) == spec
    assert job_from_mapping(written_job(spec), now_ms=0) == spec


def test_s3_urls_are_stored_and_written_back():
    first, second = ({"path": "model/", "to": f"s3://models/{run}/"} for run in "ab")
    spec = read(files=[{"url": "s3://data/cats/"}], artifacts=["*.csv", first, "log", second])
    assert spec.artifacts.paths == ("*.csv", "model/", "log")
    assert [each.to for each in spec.artifacts.uploads] == ["s3://models/a/", "s3://models/b/"]
    assert decode("spec", encode(spec)) == spec
    assert job_from_mapping(written_job(spec), now_ms=0) == spec


@pytest.mark.parametrize(
    ("keys", "said"),
    [
        ({"files": [SET], "cwd": "/srv"}, "$.files: files can't be combined with cwd"),
        (SCRIPT | {"files": [SET | {"target": "/a"}]}, "$.files[0].target: only a container"),
        (SCRIPT | {"artifacts": ["a"]}, "$.artifacts: a job of type js has no working directory"),
        ({"files": [SET | {"target": "/etc"}]}, "$.files[0].target: only a container"),
        ({"files": [SET | {"target": "a/../.."}]}, "$.files[0].target: expected a path without"),
        ({"files": [SET | {"artifact": "a"}]}, "$.files[0].artifact: artifact can't be combined"),
        ({"files": [{"target": "a"}]}, "$.files[0]: say where the files come from"),
        ({"files": [{"set": "abc"}]}, "$.files[0].set: expected a SHA-256 digest"),
        ({"files": [{"url": "https://a.org/b"}]}, "$.files[0].sha256: sha256 is missing"),
        ({"files": [{"url": "file:///a", "sha256": "b" * 64}]}, "$.files[0].url: file:///a: only"),
        ({"files": [{"url": "s3://a:b@c/d"}]}, "$.files[0].url: expected s3://BUCKET/KEY"),
        ({"files": [{"url": "s3://abc/../d"}]}, "$.files[0].url: s3://abc/../d: a key can't"),
        ({"files": [{"url": "s3://abc/", "sha256": "b" * 64}]}, "$.files[0].sha256: sha256 is for"),
        ({"artifacts": [{"path": "a"}]}, "$.artifacts[0].to: to is missing"),
        (
            {"artifacts": [{"path": "a", "to": "s3://abc/d"}]},
            "$.artifacts[0].to: to names a folder",
        ),
        ({"artifacts": [{"path": "a", "to": "abc/d/"}]}, "$.artifacts[0].to: expected s3://"),
        ({"files": [7]}, "$.files[0]: expected a path or a mapping"),
        ({"artifacts": ["/etc"]}, "$.artifacts: only a container"),
        (CONTAINER | {"artifacts": ["/"]}, "$.artifacts: an artifact can't be the whole"),
        (CONTAINER | {"artifacts": ["/a/out", "/b/out/*"]}, "$.artifacts: /a/out and /b/out/*"),
        (CONTAINER | {"artifacts": ["out/a", "/b/out"]}, "$.artifacts: out/a and /b/out would"),
        (CONTAINER | {"artifacts": ["*.pt", "/a/b.pt"]}, "$.artifacts: *.pt and /a/b.pt would"),
        ({"artifacts": ["../a"]}, "$.artifacts[0]: expected a path without"),
        ({"artifacts": {"keep": "1d"}}, "$.artifacts.paths: paths is missing"),
    ],
)
def test_a_mistake_in_a_job_is_reported_at_its_place(keys, said):
    (problem,) = problems(read, **keys)
    assert problem.startswith(said)


def pipeline(**keys):
    return pipeline_from_mapping({"name": "p", **keys}, now_ms=0).spec


def test_a_step_can_upload_to_a_folder_of_its_run():
    upload = {"path": "model", "to": "s3://models/${run.id}/"}
    spec = pipeline(jobs={"train": COMMAND | {"artifacts": [upload]}})
    assert spec.steps[0].job["artifacts"] == [upload]


def test_a_pipeline_gives_its_files_to_the_steps_that_can_have_them():
    jobs = {
        "train": COMMAND | {"artifacts": ["model"]},
        "test": COMMAND | {"files": [{"step": "train"}]},
        "fixed": COMMAND | {"cwd": "/srv"},
        "script": SCRIPT,
        "gate": {"gate": {}},
    }
    spec = pipeline(files=[SET], jobs=jobs)
    files = [step.job.get("files") for step in spec.steps]
    assert files == [[SET], [SET, {"step": "train"}], None, None, None]
    assert graph_of(spec).nodes["test"].requires == ("train",)
    assert pipeline(**written_form(spec)) == spec


@pytest.mark.parametrize(
    ("shared", "own", "said"),
    [
        ([], [{"step": "trian"}], '$.jobs.test.files[0].step: there is no step "trian"'),
        ([], [{"step": "train"}], "$.jobs.test.files[0].step: train has no artifacts"),
        ([{"step": "train"}], [], "$.files[0].step: only a step can use"),
        ([SET | {"target": "${inputs.x}"}], [SET], "$.files[0].target: the pipeline has no input"),
        ([SET | {"target": "/etc"}], [], "$.files[0].target: only a container can have"),
        ([SET], [SET, {"set": "x"}], "$.jobs.test.files[1].set: expected a SHA-256"),
        ([{"dataset": "d"}], [SET | {"target": "d/x"}], "$.files[0]: another entry has its target"),
        ([SET], [SET] * 100, "$.jobs.test.files: with the pipeline's, there are more than 100"),
    ],
)
def test_a_mistake_in_a_pipeline_is_reported_at_its_place(shared, own, said):
    jobs = {"train": COMMAND, "test": COMMAND | {"files": own}}
    (problem,) = problems(pipeline, files=shared, jobs=jobs)
    assert problem.startswith(said)


@pytest.mark.parametrize("files", [[{"git": "${inputs.v}", "ref": "${inputs.v}"}], "${inputs.v}"])
def test_both_ways_to_share_files_take_templates_and_skip_a_step_with_cwd(files):
    keys = {
        "inputs": {"properties": {"v": {}}},
        "jobs": {"a": COMMAND, "b": COMMAND | {"cwd": "/"}},
    }
    for way in ({"files": files}, {"defaults": {"files": files}}):
        assert [step.job.get("files") for step in pipeline(**keys, **way).steps] == [files, None]


@pytest.mark.parametrize(("files", "of_script"), [([SET], [SET]), ([SET, {"dataset": "d"}], None)])
def test_a_script_gets_only_the_defaults_that_it_can_use(files, of_script):
    defaults = {"files": files, "artifacts": ["out"]}
    own = {"files": [{"step": "a"}]}
    steps = pipeline(defaults=defaults, jobs={"a": COMMAND, "b": SCRIPT, "c": COMMAND | own}).steps
    assert [step.job.get("files") for step in steps] == [files, of_script, own["files"]]
    assert ["artifacts" in step.job for step in steps] == [True, False, True]


def test_files_that_no_step_would_get_are_a_mistake():
    assert "no step gets these files" in problems(pipeline, files=[SET], jobs={"a": SCRIPT})[0]
