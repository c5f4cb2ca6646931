"""A distant laptop waits for few requests. `scripts/bench distant` has the times."""

from __future__ import annotations

import json
import threading

import pytest

from actors.limits import FOLDER_READINGS
from jobd.client import Client
from jobd.client.runner import Runner
from jobd.client.task_chunks import TaskFiles, _groups, _Wanted
from tests.integration.node_process import NodeProcess, Refused
from tests.integration.screens.pseudo_terminal import on_terminal
from tests.support.distant_link import distant_link

pytestmark = pytest.mark.shares_node
SPECS = 6


@pytest.fixture
def link(tmp_path_factory):
    with distant_link(tmp_path_factory.mktemp("link"), 0) as link:
        yield link


@pytest.fixture
def jobctl(node, link, tmp_path, monkeypatch):
    """Run jobctl on a terminal, and leave only the requests of that command in the link."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("jobd.cli.base.progress.FIRST_S", 3600)  # a slow job has a status line
    address = {"JOBD_URL": link.to_node(node.url), "JOBD_TOKEN": node.token}

    def run(line, code=0):
        link.requests.clear()
        return on_terminal(node, line, code=code, SSL_CERT_FILE=str(link.ca_file), **address)

    return run


def lines_of(link):
    return [request.line for request in link.requests]


def let_meet(monkeypatch, operations, count):
    """Hold each of these requests until so many are under way. Otherwise, the command fails."""
    meetings, send = {name: threading.Barrier(count) for name in operations}, Runner.send

    def send_together(self, asked, *rest):
        if meeting := meetings.get(asked.request.operation):
            meeting.wait(timeout=20)
        return send(self, asked, *rest)

    monkeypatch.setattr(Runner, "send", send_together)


@pytest.mark.parametrize("files", [31, pytest.param(2000, marks=pytest.mark.slow)])
def test_the_everyday_run_makes_at_most_ten_requests(jobctl, link, tmp_path, monkeypatch, files):
    monkeypatch.setattr("actors.folders.known_digests.SETTLED_NS", 0)
    (tmp_path / "requirements.txt").write_text('six; python_version < "3"\n')
    for number in range(files):
        (tmp_path / f"module{number}.py").write_text(f"NUMBER = {number}\n")
    for version in ("first", "edited"):
        (tmp_path / "train.py").write_text(f"# {version} {files}")
        jobctl("run --workspace . --get o.txt -- cp train.py o.txt")
    assert (tmp_path / "o.txt").read_text() == f"# edited {files}"
    assert len(link.requests) <= 10, lines_of(link)


def fan_out(node, tasks, script):
    job_id = node.submit(shell=script, tasks=tasks, artifacts=["o"])
    assert node.ended(job_id)["state"] == "succeeded"
    return job_id


@pytest.mark.parametrize(("lines", "more_requests"), [(1, 1), (4000, 2)])
def test_the_tasks_of_a_download_share_their_requests(
    jobctl, link, node, tmp_path, lines, more_requests
):
    script = f"yes $JOBD_TASK_INDEX$JOBD_JOB_ID | head -{lines} >o || true"
    jobctl(f"job download {fan_out(node, 1, 'echo >o')} --to one")
    of_one_task = len(link.requests)
    jobctl(f"job download {(job_id := fan_out(node, 8, script))} --to all")
    assert len(link.requests) <= of_one_task + more_requests, lines_of(link)
    for task in range(8):
        assert (tmp_path / f"all/{task}/o").read_text() == f"{task}{job_id}\n" * lines


def test_the_folders_of_tasks_are_read_side_by_side(jobctl, link, node, tmp_path, monkeypatch):
    job_id = node.submit(shell="echo $JOBD_TASK_INDEX >o", tasks=FOLDER_READINGS)
    node.ended(job_id)
    let_meet(monkeypatch, ["open_job_folder", "read_folder_chunks"], FOLDER_READINGS)
    jobctl(f"job download {job_id} --folder")
    assert (tmp_path / "1/o").read_text() == "1\n"
    assert not any("/results" in line for line in lines_of(link))


def test_uncollected_artifacts_share_no_request_with_collected_ones():
    sizes = [1, 1, None, None, 1]
    wanted = [_Wanted(TaskFiles(task, "", [], None, size)) for task, size in enumerate(sizes)]
    assert [len(group) for group in _groups(wanted)] == [2, 1, 1, 1]


@pytest.mark.slow
def test_tasks_of_any_size_arrive_whole(node, tmp_path, monkeypatch):
    """They fill several requests, one is too large to share any, and two are equal."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    counts = (0, 90_000, 90_000, 100_000, 500_000, 1, 110_000)
    script = f"counts=({' '.join(map(str, counts))}); seq ${{counts[JOBD_TASK_INDEX]}} >o"
    with Client(node.url, token=node.token) as client:
        client.download_files(fan_out(node, len(counts), script), to=tmp_path, task=None)
    for task, count in enumerate(counts):
        assert (tmp_path / f"{task}/o").read_text().split() == [*map(str, range(1, count + 1))]


@pytest.mark.slow
def test_a_response_may_cover_only_some_tasks(link, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("SSL_CERT_FILE", str(link.ca_file))
    hasty = "from jobd.api.gateway import job_files as f; f._JOINING_MS, f._SETS_AT_ONCE = 0, 2"
    node = NodeProcess(tmp_path / "data").patch(hasty)
    try:
        job_id = fan_out(node.start(), 5, "echo $JOBD_TASK_INDEX >o")
        with Client(link.to_node(node.url), token=node.token) as client:
            client.download_files(job_id, to=tmp_path, task=None)
    finally:
        node.end()
    assert [(tmp_path / f"{task}/o").read_text() for task in range(5)] == [
        f"{n}\n" for n in range(5)
    ]
    assert sum("chunks" in line for line in lines_of(link)) == 3


def write_specs(folder, prefix, count):
    (folder / prefix).mkdir()
    for number in range(count):
        (folder / prefix / f"{number}.sh").write_text(f"echo {prefix} {number}")
        spec = {"name": f"{prefix}{number}", "shell": f"sh {number}.sh", "trigger": "manual"}
        spec["files"] = [f"{number}.sh"]
        (folder / prefix / f"{number}.yaml").write_text(json.dumps(spec))


@pytest.mark.parametrize(
    ("verb", "overlapping"),
    [("diff", ["plan_definition"]), ("apply", ["send_file_set", "put_definition"])],
)
def test_the_requests_for_unchanged_specs_overlap(
    jobctl, link, tmp_path, monkeypatch, verb, overlapping
):
    for prefix, count in ((f"one-{verb}", 1), (f"all-{verb}", SPECS)):
        write_specs(tmp_path, prefix, count)
        jobctl(f"apply -f {prefix}")
    jobctl(f"{verb} -f one-{verb}")
    of_one_spec = len(link.requests)
    let_meet(monkeypatch, overlapping, SPECS)
    jobctl(f"{verb} -f all-{verb}")
    assert len(link.requests) == of_one_spec + (SPECS - 1) * len(overlapping), lines_of(link)


def test_changed_specs_are_stored_in_their_order_until_one_cannot_be_sent(jobctl, node, tmp_path):
    write_specs(tmp_path, "turn", SPECS)
    jobctl("apply -f turn")
    for number in (1, 2, 3, 5):
        (tmp_path / f"turn/{number}.sh").write_text(f"echo edited {number}")
    (tmp_path / "turn/4.sh").unlink()
    ran = jobctl("apply -f turn -o json", code=78)
    assert ran.err.count("Sent 1 file") == 3, ran.err
    items = json.loads(ran.out)
    assert [item["result"] for item in items["items"]] == ["unchanged", *["changed"] * 3]
    revisions = [node.call("GET", f"/triggers/turn{number}")["revision"] for number in range(SPECS)]
    assert max(revisions[0], *revisions[4:]) < revisions[1] < revisions[2] < revisions[3]


def test_a_definition_that_is_sent_ahead_of_its_turn_changes_nothing(node):
    spec = {"name": "ahead", "shell": "true", "trigger": "manual"}
    node.call("PUT", "/definitions/ahead?set=a&file=/a", spec)
    path = "/definitions/ahead?if_unchanged=true&set=a"
    assert node.call("PUT", f"{path}&file=/a", spec)["result"] == "unchanged"
    for file, body in (("/a", spec | {"shell": "false"}), ("/moved", spec)):
        with pytest.raises(Refused, match=r"^412"):
            node.call("PUT", f"{path}&file={file}", body)
