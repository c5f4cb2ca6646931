"""What jobctl says about the copies of relative volumes, and which of them it refuses."""

from pathlib import Path

from jobd.cli.base.failure import Failure
from jobd.cli.specs.copied_volumes import download_advice, with_volumes_as_files
from jobd.cli.specs.documents import relative_paths
from tests.unit.tables import Says, cases

HERE = Path("/srv/project")


@cases(
    {
        "the current folder": (".", "/app", "`--get /app/model` for ./model"),
        "a folder around it": ("..", "/src/", "`--get /src/project/model` for ./model"),
        "the same name": ("./out", "/data/out", "`--get /data/out` brings its changes back"),
        "another name": ("./out", "/my out", "`--get '/my out'` downloads the copy to ./my out"),
        "the same name, but deeper": ("./a/out", "/out", "yours won't change"),
    }
)
def test_the_advice_for_a_download(source, target, words):
    assert download_advice(HERE / source, target, HERE) == Says(words)


@cases(
    {
        "Docker's line": ({}, False, True),
        "with a slash": ({"cwd": "/app/"}, False, True),
        "beside a named volume": ({"volumes": [".:/app", "hf:/app/cache"]}, False, True),
        "only a checkpoint": ({"checkpoint": {}}, False, False),
        "another directory": ({"cwd": "/srv"}, False, False),
        "the job's own folder": ({"volumes": [".:/jobd/work"], "cwd": "/jobd/work"}, False, False),
        "another copy in that folder": ({"volumes": [".:/app", "./a:/jobd/work/a"]}, False, False),
        "in a named volume": ({"volumes": [".:/v/app", "v:/v"], "cwd": "/v/app"}, False, False),
        "with other files": ({"files": ["data"]}, False, False),
        "in a pool": ({"placement": {"pool": "k8s"}}, False, False),
        "a resume": ({}, True, False),
    }
)
def test_a_resumable_job_is_refused_only_if_its_node_would_refuse_it(keys, is_resume, is_refused):
    spec = {"type": "container", "volumes": [".:/app"], "cwd": "/app"}
    spec |= {"checkpoint": {"folder": True}} | keys
    try:
        sent = with_volumes_as_files(spec, relative_paths(spec), HERE, is_resume=is_resume)
    except Failure as failure:
        assert is_refused and "`-v .:/jobd/work -w /jobd/work`" in failure.remedy
    else:
        assert not is_refused and sent["files"][0]["source"] == "."
