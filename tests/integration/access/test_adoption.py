"""A worker follows a restored voter with its running job, and then refuses the old voter."""

from __future__ import annotations

from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.integration.access.conftest import invite_of, public_node
from tests.integration.node_process import NodeProcess, Refused, until

TALKATIVE = "from jobd.node.wiring import link_trouble; link_trouble.TELL_EVERY_S = 1"


def fetch_unknown_files(jobctl, voter, job, told):
    for kind, file in ("folder", "model"), ("checkpoint", "epoch"):
        jobctl("job", "download", job, f"--{kind}", "--to", kind, code=0)
        assert [Path(kind, task, file).read_text() for task in "01"] == ["weights\n"] * 2
        assert file in jobctl("job", "files", job, f"--{kind}").text
        assert f"jobctl job download {job} --{kind}" in told
    token = voter.call("POST", "/tokens", {"name": "guest", "scopes": ["read", "run"]})["token"]
    with pytest.raises(Refused, match="404"):
        voter.call("GET", f"/jobs/{job}/folder", headers={"Authorization": f"Bearer {token}"})


def unknown_logs(jobctl, voter, pc):
    until(lambda: not any(pc.data.glob("joblogs/unknown/*")))
    for each in voter.call("GET", "/datasets")["items"]:
        jobctl("dataset", "download", each["name"], "--to", each["name"], code=0)
    return {file.stem: file.read_text() for file in Path().glob("recovered-logs-*/*.log")}


def in_workspace(jobctl, folder, script, *flags, code=0):
    Path(folder).mkdir(exist_ok=True)
    Path(folder, "code").touch()
    flags = "--workspace", folder, "--env=UV_OFFLINE=1", *flags
    return jobctl("run", *flags, "--", "sh", "-c", script, code=code)


def back_up_before_work_in_workspaces(jobctl, cloud):
    in_workspace(jobctl, "moved", "echo old >model", "--node=cloud")
    backup = jobctl("backup", "create", "backups").text.strip()
    in_workspace(jobctl, "moved", "echo new >>model", "--node=pc")
    in_workspace(jobctl, "unknown", "echo only >model", "--node=pc")
    assert not any(cloud.data.glob("work/workspace-*")), "a restore would use this old copy"
    return backup


def start_in_unknown_workspace(jobctl, pc):
    job = in_workspace(jobctl, "unknown", "echo begun; sleep 600", "-d").text.strip()
    until(lambda: "begun" in str(pc.logs(job)))
    return job


def check_that_workspaces_ask_for_the_adoption(jobctl):
    for folder in ("moved", "unknown"):
        assert "jobctl cluster adopt pc" in in_workspace(jobctl, folder, "true", code=None).err


def check_that_the_workspaces_are_back(jobctl):
    assert in_workspace(jobctl, "moved", "cat model").text == "old\nnew\n"
    assert in_workspace(jobctl, "unknown", "cat model").text == "only\n"


def test_a_worker_follows_its_restored_voter_for_good(jobctl, tmp_path):
    with ExitStack() as stack:
        cloud = public_node(tmp_path / "cloud")
        stack.callback(cloud.end)
        jobctl("login", invite_of(cloud.start()), "--name", "owner")
        cloud.call("PUT", "/secrets/db", b"fish", {"Content-Type": "application/octet-stream"})
        invite = jobctl("invite", "--node").text.strip()
        pc = NodeProcess(tmp_path / "pc", "--name=pc", "--slots=4", f"--join={invite}")
        pc.lower(ADOPTION_SILENCE_S=1).patch(TALKATIVE)
        stack.callback(pc.end)
        on_pc = {"placement": {"node": "pc"}, "environment": {"DB": {"secret": "db"}}}
        waits = f"echo up; until [ -e {tmp_path}/go ]; do sleep 0.1; done"
        job = pc.start().submit(shell=waits, **on_pc)
        until(lambda: pc.logs(job))
        undone = pc.submit(shell="sleep 600", **on_pc)
        until(lambda: cloud.job(undone)["state"] == "running")
        backup = back_up_before_work_in_workspaces(jobctl, cloud)
        jobctl("job", "cancel", undone)
        pc.ended(undone)
        newer = pc.submit(shell="echo weights >model; echo done $DB", artifacts=["model"], **on_pc)
        assert pc.ended(newer)["state"] == "succeeded"
        model = "trap 'echo bye' TERM; echo weights | tee model $JOBD_CHECKPOINT/epoch; "
        model += "sleep 600 & wait"
        unrecorded = pc.submit(shell=model, artifacts=["model"], checkpoint={}, tasks=2, **on_pc)
        until(lambda: sum(f.stat().st_size for f in pc.data.glob("work/*/checkpoint/epoch")) == 16)
        until(lambda: pc.logs(unrecorded, task=1))
        forgotten = start_in_unknown_workspace(jobctl, pc)
        cloud.kill()

        port = next(word for word in cloud._args if word.startswith("--cluster="))
        new = NodeProcess(tmp_path / "new", "--name=new", port)
        new.environment = cloud.environment
        jobctl("--data", str(new.data), "backup", "restore", backup, "--no-hold", code=0)
        stack.callback(new.end)
        new.start()
        until(lambda: jobctl("status").code == 0)
        assert [each["name"] for each in new.call("GET", "/nodes")["items"]] == ["pc", "new"]
        check_that_workspaces_ask_for_the_adoption(jobctl)
        adopted = jobctl("cluster", "adopt", "pc").err
        assert "named recovered-*" in adopted, pc.log()
        assert "warning: node/pc has newer records" in adopted
        assert "[newer_than_backup]" in adopted
        fetch_unknown_files(jobctl, new, unrecorded, adopted)
        assert "in a workspace" in jobctl("job", "download", forgotten, "--folder").err
        logs = unknown_logs(jobctl, new, pc)
        assert logs[f"{newer}.0.1"] == "done ***\n" and f"{job}.0.1" not in logs
        assert logs[f"{unrecorded}.1.1"] == "weights\nbye\n"

        (tmp_path / "go").touch()
        assert (new.ended(job)["state"], new.job(job)["attempt"]) == ("succeeded", 1)
        files = [{"dataset": new.call("GET", "/datasets")["items"][0]["name"], "target": "old"}]
        reads = new.submit(
            shell='grep weights old/model && test "$DB" = fish', files=files, **on_pc
        )
        assert new.ended(reads)["state"] == "succeeded"

        check_that_the_workspaces_are_back(jobctl)
        assert "restored from a backup" in new.ended(undone)["detail"]
        until(lambda: reads in jobctl("--data", str(pc.data), "sql", "select id from jobs").text)
        check_that_the_old_voter_is_refused(cloud, new, pc)


def test_a_hold_repeats_nothing_and_refuses_a_worker_that_is_ahead(jobctl, tmp_path):
    with ExitStack() as stack:
        cloud = public_node(tmp_path / "cloud")
        stack.callback(cloud.end)
        jobctl("login", invite_of(cloud.start()), "--name", "owner")
        invite = jobctl("invite", "--node").text.strip()
        pc = NodeProcess(tmp_path / "pc", "--name=pc", f"--join={invite}")
        pc.lower(ADOPTION_SILENCE_S=1).patch(TALKATIVE)
        stack.callback(pc.end)
        pc.start()
        jobctl("node", "cordon", "pc")
        jobctl("node", "cordon", "cloud")
        mail = cloud.submit(name="mail", shell=f"echo sent >>{tmp_path}/mails")
        backup = jobctl("backup", "create", "backups").text.strip()
        jobctl("node", "uncordon", "pc")
        assert pc.ended(mail)["state"] == "succeeded"
        cloud.kill()

        port = next(word for word in cloud._args if word.startswith("--cluster="))
        new = NodeProcess(tmp_path / "new", port)
        new.environment = cloud.environment
        jobctl("--data", str(new.data), "backup", "restore", backup, code=0)
        stack.callback(new.end)
        new.start()
        until(lambda: jobctl("status").code == 0)
        assert "adopt or remove pc (" in jobctl("status").err
        jobctl("node", "uncordon", "cloud")
        fresh = new.submit(cmd="true")
        refused = jobctl("cluster", "adopt", "pc")
        assert refused.code and "run again or count as lost: mail" in refused.err, refused.err
        assert "backup create DIR --from pc" in refused.err
        assert "restored with --hold" in jobctl("job", "why", mail).text
        assert "[cluster_on_hold]" in jobctl("status").err
        assert [new.job(each)["state"] for each in (mail, fresh)] == ["pending"] * 2
        assert pc.job(mail)["state"] == "succeeded"

        jobctl("job", "cancel", mail)
        jobctl("cluster", "adopt", "pc", "--force", code=0)
        assert new.ended(fresh)["state"] == "succeeded"
        assert (tmp_path / "mails").read_text() == "sent\n"


def check_that_the_old_voter_is_refused(cloud, new, pc):
    restored = new.call("GET", "/cluster")["cluster"]
    new.kill()
    pc.kill()
    cloud.start()
    pc.launch()
    until(lambda: f"not to {restored}" in pc.log())
    until(pc._found)
    assert pc.call("GET", "/cluster")["cluster"] == restored
