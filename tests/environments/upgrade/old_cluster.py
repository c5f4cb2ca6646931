"""A voter and a worker of the release before the previous one, while a job runs on the worker."""

from __future__ import annotations

import json
from contextlib import ExitStack, contextmanager

from actors.core.upgrade.skipping import PREVIOUS
from jobd.dev.free_port import free_port
from jobd.node.data.link_keys import LinkKeys
from tests.cluster.cluster import ClusterNode
from tests.environments.install.unprivileged import unprivileged
from tests.environments.upgrade.releases import COMMITS, checkout_of
from tests.integration.job_files.conftest import succeeded
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Jobctl

OLD = [*COMMITS][[*COMMITS].index(PREVIOUS) - 1]
SETTINGS = {
    "JOBD_CFG_NODE__REMOTE_UPGRADES": "1",
    "JOBD_CFG_CLUSTER__FAILURE_TIMEOUT_MS": "60000",  # a restart on a busy machine is no loss
    "PIP_CONFIG_FILE": "/dev/null",  # an extra index can keep an old installer from the right wheel
    "PYTHONSAFEPATH": "1",  # or the working directory's JobD comes first
    "UV_PYTHON_DOWNLOADS": "never",
}
_UPGRADE_S = 400


def step_for(name):
    return f"`jobctl node upgrade {name} jobd-{PREVIOUS}.zip`"


class OldCluster:
    """Both nodes run under that release's launcher, and accept remote upgrades."""

    def __init__(self, stack, place):
        self._stack, self._place, self._go = stack, place, place / "go"
        self._programs = checkout_of(OLD) / ".venv/bin"
        self.as_user = stack.enter_context(unprivileged())
        (place / "cloud").mkdir(mode=0o700)
        LinkKeys(place / "cloud").make()
        self.cloud = self._start("cloud", JOBD_CFG_HTTP__PUBLIC=f"127.0.0.1:{free_port()}")
        invite = self.cloud.call("POST", "/invites/nodes", {})["invite"]
        self.pc = self._start("pc", f"--join={invite}", JOBD_CFG_CLUSTER__ROLE="worker")
        self.jobctl = Jobctl(self.cloud.data, place)
        self.old_jobctl = Jobctl(self.cloud.data, place, [self._programs / "jobctl"])
        script = f"echo before; until test -e {self._go}; do sleep 0.5; done; echo after"
        self._job = self.cloud.submit(shell=script, placement={"node": "pc"}, timeout="20m")
        until(lambda: self.cloud.logs(self._job))

    def _start(self, name, *flags, **settings):
        node = ClusterNode(name, self._place / name, "127.0.0.1", *flags)
        node.use_python(self._programs / "python")
        node.prefix = (*self.as_user, *node.prefix)
        launcher = ("-I", "-m", "jobd.upgrade.launcher", str(node.data))
        node.program = (*launcher, str(self._programs / "jobd"))
        node.environment |= SETTINGS | settings
        self._stack.callback(node.end)
        return node.start(120)

    def restore(self, backup):
        """Replace the voter with a node of this release at its address. Return what was printed."""
        lost = self.cloud
        lost.kill()
        self.cloud = NodeProcess(self._place / "restored", f"--cluster={lost.at['cluster']}")
        self.cloud.environment |= lost.environment
        self.jobctl = Jobctl(self.cloud.data, self._place)
        said = self.jobctl("backup", "restore", "--hold", backup, code=0).err
        self._stack.callback(self.cloud.end)
        self.cloud.launch()
        until(self.cloud.is_serving)
        return said

    def upgrade(self, *words, code=0, jobctl=None):
        """Run `jobctl node upgrade`, which may take longer than other commands. Return stderr."""
        with (jobctl or self.jobctl).start("node", "upgrade", *words, text=True) as process:
            try:
                said = process.communicate(timeout=_UPGRADE_S)[1]
            finally:
                process.kill()
        assert process.returncode == code, said
        return said

    def level(self):
        return self.cloud.call("GET", "/cluster")["level"]

    def versions(self):
        return tuple(node.call("GET", "/status")["version"] for node in (self.cloud, self.pc))

    def last_change(self, name):
        shown = self.jobctl("node", "config", name, "-o", "json", code=0)
        return json.loads(shown.out)["last_change"]

    def check_work(self):
        """The long job has run once, with its whole log, and the worker takes new jobs."""
        cloud = self.cloud
        self._go.touch()
        assert cloud.job(succeeded(cloud, self._job))["attempt"] == 1
        assert "".join(each["text"] for each in cloud.logs(self._job)) == "before\nafter\n"
        succeeded(cloud, cloud.submit(cmd="true", placement={"node": "pc"}))


@contextmanager
def old_cluster(place):
    with ExitStack() as stack:
        try:
            yield OldCluster(stack, place)
        except Exception as error:
            for log in place.glob("*.log"):
                error.add_note(f"-- {log.name}\n{log.read_text()[-4000:]}")
            raise
