"""The laptop opens shells in jobs on the PC behind NAT."""

from __future__ import annotations

from tests.integration.tunnels.shells import check_terminal
from tests.support.jobctl import Jobctl


def test_a_shell_runs_on_the_pc(home):
    jobctl = Jobctl.on(home.laptop)
    run = ("run", "--interactive", "--node=pc", "--env=PATH=/usr/bin:/bin")
    job = ("job", "create", "train", *run[2:], "--", "/bin/sleep", "600")
    jobctl(*job, code=0)
    jobctl("job", "wait", "train", "--until=running", code=0)
    said = jobctl("job", "exec", "train", "cat; echo $HOME", stdin=b"in ", code=0).text
    assert said == f"in {home.pc.home}\n"
    check_terminal(jobctl, "job", "exec", "train")
    jobctl("job", "cancel", "train", code=0)
    check_terminal(jobctl, *run)
