"""A run of a saved job can have other files, which its retries keep."""

import json

import pytest

from actors.errors import InvalidSpec, NotFound
from jobd.client import Client
from tests.integration.job_files.conftest import output
from tests.support.jobctl import Jobctl
from tests.unit.files.local_files import write

pytestmark = pytest.mark.shares_node
LAYOUTS = {
    "folder": (["."], "data/a"),
    "files": (["code", "data/a"], "data/a"),
    "renamed": (["code", {"source": "data/a", "target": "in/prompts"}], "in/prompts"),
}


@pytest.mark.parametrize("name", LAYOUTS)
def test_sent_files_replace_their_saved_copies_for_one_run(node, tmp_path, name):
    def result(*words):
        job_id = jobctl(*words, code=0).text.strip()
        return job_id, output(node, job_id)

    files, place = LAYOUTS[name]
    shell = f"cat code {place} extra > $JOBD_OUTPUT || true"
    spec = {"name": name, "type": "command", "shell": shell, "files": files, "trigger": "manual"}
    write(tmp_path, {"code": "1", "data/a": "2", "job.yaml": json.dumps(spec)})
    jobctl = Jobctl(node.data, tmp_path)
    jobctl("apply", "-f", "job.yaml", code=0)
    write(tmp_path, {"code": "3", "data/a": "4", "extra": "5"})
    changed, digits = result("start", name, "--send", "data/a", "--send", "extra")
    assert digits == 145
    assert result("start", name)[1] == 12
    assert result("start", name, "--send", ".")[1] == 345
    with Client(node.url, token=node.token) as client:
        assert output(node, client.triggers.fire(name, files=[tmp_path / "extra"]).id) == 125
    write(tmp_path, {"data/a": "6", "extra": "7"})
    jobctl("apply", "-f", "job.yaml", code=0)
    assert result("retry", changed, "--latest")[1] == 345


def test_files_must_be_uploaded_and_stay_inside_the_job(node):
    spec = {"name": "strict", "type": "command", "cmd": "true", "trigger": "manual"}
    node.call("POST", "/jobs", spec)
    unknown = {"set": "0" * 64}
    with Client(node.url, token=node.token) as client:
        with pytest.raises(NotFound):
            client.triggers.fire("strict", files=[unknown])
        for entry in unknown | {"target": "../up"}, {"set": ""}, {"set": "a/b"}:
            with pytest.raises(InvalidSpec):
                client.triggers.fire("strict", files=[entry])
