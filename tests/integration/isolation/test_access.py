"""An isolated job reaches its own files, and nothing of its node."""

from __future__ import annotations

import socket

import pytest

from tests.integration.isolation import packages
from tests.integration.isolation.conftest import new_node
from tests.integration.node_process import Refused
from tests.integration.python.jobs import log_of, output_of, run_code
from tests.support.jobctl import Laptop


def run(node, shell, **keys):
    job = node.ended(node.submit(shell=shell, **{"isolated": True} | keys))
    return job | {"log": log_of(node, job["id"]) if job["attempt"] else ""}


def test_a_package_gets_none_of_the_accesses_that_it_has_without_isolation(node, shared):
    top = node.data.parent
    (node.data / "releases").mkdir(exist_ok=True)
    with socket.socket(socket.AF_UNIX) as engine:
        engine.bind(str(top / "e.sock"))
        engine.listen()
        places = node.data, shared / "node.yaml", top / "home", top / "e.sock", node.pid
        keys = packages.write_intruder(shared, *places)
        without = output_of(node, packages.REPORT, **keys)
        assert without == [packages.AT_INSTALLATION, packages.AT_IMPORT]
        assert output_of(node, packages.REPORT, isolated=True, **keys) == [[], []]
        assert output_of(node, packages.REPORT, isolated=True, reuse=True, **keys) == [[], []]


def test_a_job_keeps_its_input_output_secrets_and_temporary_files(node):
    script = "#!/bin/bash\nset -e; echo a >/var/tmp/a; test -e /tmp/a; "
    script += 'echo "[$(cat $JOBD_INPUT), ${#KEY}]" >$JOBD_OUTPUT'
    job = run(node, script, input=7, environment={"KEY": {"secret": "own"}})
    assert node.call("GET", f"/jobs/{job['id']}/output") == [7, len("own-value")]
    assert run(node, "test ! -e /tmp/a")["state"] == "succeeded"


def test_the_home_lasts_and_is_not_that_of_other_jobs(node):
    assert run(node, "mkdir -p ~/.cache && echo weights >~/.cache/model")["state"] == "succeeded"
    assert run(node, "cat ~/.cache/model")["log"] == "weights\n"
    assert run(node, "cat ~/.cache/model", isolated=False)["state"] == "failed"


def test_files_datasets_and_the_shared_folder_arrive_and_only_files_can_change(
    node, shared, tmp_path
):
    jobctl = Laptop(node, tmp_path)
    (tmp_path / "rows").mkdir()
    for file in (tmp_path / "rows/a", tmp_path / "sent", shared / "b"):
        file.write_text(f"{file.name}\n")
    assert jobctl("dataset", "push", "rows", "rows").code == 0
    line = f"cat sent rows/a {shared}/b >out; ! chmod u+w rows/a && ! touch {shared}/c /c"
    flags = "--isolated", "--send=sent", "--dataset=rows", "--get=out"
    ran = jobctl("run", *flags, "--", "sh", "-c", line)
    assert ran.code == 0, ran.err
    assert (tmp_path / "out").read_text() == "sent\na\nb\n"


def test_a_link_to_a_hidden_file_is_followed_neither_as_output_nor_as_artifact(node):
    token = node.data / "admin.token"
    job = run(node, f"ln -s {token} out; ln -s {token} $JOBD_OUTPUT", artifacts=["out"])
    assert (job["state"], job["reason"]) == ("failed", "output")
    assert node.call("GET", f"/jobs/{job['id']}/files")["items"] == []


@pytest.mark.parametrize("reuse", [False, True])
def test_a_link_in_place_of_a_functions_result_files_yields_nothing(node, reuse):
    code = f"""
        import os
        def run():
            os.symlink({str(node.data / "keys")!r}, os.environ["JOBD_RESULT_FILES"])
            return {{"jobd.file": "node.curve"}}
    """
    job = run_code(node, code, isolated=True, reuse=reuse)
    assert "node.curve" not in str(node.call("GET", f"/jobs/{job['id']}/results"))
    assert not list(node.data.glob(f"work/{job['id']}*/files/*/node.curve"))


def test_a_pipe_in_place_of_a_functions_result_files_stalls_nothing(node):
    code = "import os\ndef run(): os.mkfifo(os.environ['JOBD_RESULT_FILES'])"
    assert "can't be taken from the isolated job" in run_code(node, code, isolated=True)["detail"]


@pytest.mark.parametrize("name", ["JOBD_INPUT", "JOBD_ARGUMENT_FILES", "JOBD_RESULT_FILES"])
def test_a_jobs_variables_cannot_name_the_files_that_are_passed_to_it(node, tmp_path, name):
    (tmp_path / "private").write_text("private")
    path = tmp_path / ("new" if "RESULT" in name else "private")
    line = f'cat - "${name}"; mkdir "${name}" && touch "${name}/file"'
    job = run(node, line, environment={name: str(path)}, stdin="input")
    assert "private" not in job["log"]
    assert [each.name for each in tmp_path.iterdir()] == ["private"]


def test_the_input_can_be_the_standard_input(node):
    assert run(node, "cat", input=[1], stdin="input")["log"] == "[1]"


def test_a_jobs_variables_never_reach_bubblewrap_itself(node):
    job = run(node, "true", environment={"LD_DEBUG": "files"})
    assert "needed by /bin/sh" in job["log"]
    assert "bwrap" not in job["log"]


@pytest.mark.parametrize("name", ["data", "home", "shared"])
def test_a_cwd_with_hidden_files_is_refused(node, name):
    job = run(node, "true", cwd=str(node.data.parent / name))
    assert job["reason"] == "spawn"
    assert "is not in a shared folder, or contains files of the node" in job["detail"]


def test_the_node_collects_nothing_through_a_link_that_a_job_can_change(node, shared):
    (shared / "empty").mkdir()
    link = node.data / "isolated/home/link"
    run(node, f"ln -s {shared}/empty {link}")
    job = run(node, f"ln -sfn {node.data} {link}", cwd=str(link), artifacts=["admin.token"])
    assert not node.call("GET", f"/jobs/{job['id']}/artifacts")["items"]
    assert "can't write artifacts in its `cwd`" in job["detail"]


def test_a_cwd_in_the_shared_folder_works(node, shared):
    (shared / "project").mkdir()
    assert run(node, "pwd", cwd=str(shared / "project"))["log"] == f"{shared}/project\n"


def test_a_failure_says_that_the_job_was_isolated(node):
    failed = run(node, "exit 3")
    assert failed["detail"] == "the job was isolated"
    assert failed["sentence"].endswith(": exit code 3; the job was isolated")
    assert run(node, "true")["detail"] in ("", None)
    program = node.data.parent / "home/tool"
    program.touch(0o755)
    for keys in (
        {"cmd": str(program)},
        {"cmd": "tool", "environment": {"PATH": str(program.parent)}},
    ):
        job = node.ended(node.submit(isolated=True, **keys))
        assert f"'{program}' is hidden from isolated jobs; send it" in job["detail"]


def test_a_pool_and_a_user_are_refused(node):
    for keys in ({"user": "nobody"}, {"placement": {"pool": "ray"}}):
        with pytest.raises(Refused, match="isolate"):
            node.submit(cmd="true", isolated=True, **keys)


def test_a_node_that_isolates_everything_ignores_the_spec_and_distrusts_its_jobs(tmp_path):
    """It runs as root if the tests do, and without keys, so its cluster port trusts its user."""
    node = new_node(tmp_path, prefix=(), has_keys=False, isolate=True)
    try:
        node.start()
        job = run(node, f"cat {node.data}/admin.token /etc/shadow", isolated=False)
        assert job["log"].count("cat: ") == 2, job
        code = """
            import jobd.client
            def run():
                try:
                    list(jobd.client.Client().list_jobs())
                except Exception as error:
                    return str(error)
        """
        assert "an isolated job can only start" in output_of(node, code)
        (finding,) = (f for f in _findings(node) if f["check"] == "isolation")
        assert finding["message"] == "bubblewrap isolates all commands and Python jobs"
    finally:
        node.end()


def _findings(node):
    (only,) = node.call("GET", "/nodes")["items"]
    return node.call("GET", f"/nodes/{only['id']}/doctor")["findings"]


@pytest.mark.parametrize("is_forced", [False, True])
def test_a_node_that_cannot_isolate_says_why_and_takes_no_such_job(tmp_path, is_forced):
    forbidding = 'echo 0 >/proc/sys/user/max_user_namespaces && exec "$@"'
    prefix = ("unshare", "--map-root-user", "sh", "-c", forbidding, "-")
    node = new_node(tmp_path, prefix=prefix, has_keys=False, isolate=is_forced)
    try:
        job_id = node.start().submit(cmd="true", isolated=not is_forced)
        (finding,) = (f for f in _findings(node) if f["check"] == "isolation")
        assert finding["status"] == ("problem" if is_forced else "warning")
        assert "user.max_user_namespaces" in finding["remedy"]
        (place,) = node.call("GET", f"/jobs/{job_id}/explain")["nodes"]
        assert [why["code"] for why in place["reasons"]] == [("isolation", "executor")[is_forced]]
        assert node.job(job_id)["state"] == "pending"
    finally:
        node.end()
