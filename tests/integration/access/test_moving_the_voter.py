"""A cluster that began on the PC moves to a cloud machine, as `operations/cluster.md` describes."""

from contextlib import ExitStack

import pytest

from tests.integration.access.conftest import invite_of, public_node, public_url
from tests.integration.node_process import until

pytestmark = pytest.mark.thorough


def test_the_laptop_uses_the_new_voter_while_the_old_voter_is_off(tmp_path, jobctl):

    with ExitStack() as stack:
        pc = public_node(tmp_path / "pc")
        stack.callback(pc.end)
        jobctl("login", "--name=home", invite_of(pc.start()), code=0)
        pc.call("PUT", "/secrets/word", b"opensesame", {"Content-Type": "application/octet-stream"})
        invite = jobctl("invite", "--node", code=0).text.strip()
        cloud = public_node(tmp_path / "cloud", f"--join={invite}", has_keys=False)
        stack.callback(cloud.end)
        cloud.start()

        until(lambda: jobctl("cluster", "add", "cloud").code == 0)
        assert "2 of 2 voters" in jobctl("cluster", code=0).text.strip()
        assert "stop it and run `jobctl cluster remove pc`" in jobctl("cluster", "demote", "pc").err
        until(lambda: pc.call("GET", "/status")["role"] != "voter")
        jobctl("context", "move", "home", public_url(cloud).removeprefix("https://"), code=0)

        pc.stop()
        assert (
            jobctl(
                "run", "--secret=WORD=word", "--", "sh", "-c", "echo ${#WORD}", code=0
            ).text.strip()
            == "10"
        )
        pc.start()
        assert (
            jobctl("run", "--node=pc", "--", "printenv", "JOBD_NODE", code=0).text.strip() == "pc"
        )
