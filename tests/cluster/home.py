"""A cloud machine and its workers, with small disks and clocks that jump."""

import json
import os
import time
from contextlib import ExitStack, contextmanager

from tests.cluster.files import download
from tests.integration.node_process import until
from tests.integration.year.machines import LIBFAKETIME, Calendar, Machine
from tests.support.jobctl import Jobctl
from tests.support.parts import need
from tests.support.small_disk import mounted_disk

MIB = 1 << 20
ANSWERS = ["answer"] * 20_000  # too large for a record
_UPKEEP_S = 1
_EAGER_UPKEEP = (
    "from jobd.node.wiring import disk_space; "
    f"disk_space._TRIM_EVERY_S, disk_space._ROUNDS_PER_OVERDUE_CHECK = {_UPKEEP_S}, 1"
)


class Home:
    """The machine `cloud` is the only voter."""

    def __init__(self, folder, machines):
        self.folder, self.machines = folder, machines
        self.calendar = Calendar(list(machines.values()), days=20)
        self.jobctl = Jobctl(machines["cloud"].folder / "cloud", folder)

    @property
    def cloud(self):
        return self.machines["cloud"].node

    def install(self, name):
        invite = name != "cloud" and self.jobctl("invite", "--node", code=0).text.strip()
        self.machines[name].install(invite, patch=_EAGER_UPKEEP)

    def run(self, shell, node="pc", **spec):
        """Run costly work, and return its id."""
        job_id = self.cloud.submit(shell=shell, checkpoint={}, placement={"node": node}, **spec)
        assert self.cloud.ended(job_id)["state"] == "succeeded"
        return job_id

    def train(self, size_bytes, node="pc"):
        job_id = self.run(f"head -c {size_bytes} /dev/urandom > model", node, artifacts=["model"])
        until(lambda: self.holders(job_id) == {"cloud", node})
        return job_id

    def run_batch(self, node="pc"):
        answers = f"seq {len(ANSWERS)} | sed 's/.*/\"answer\"/' | paste -s -d ,"
        return self.run(f'echo "[$({answers})]" > "$JOBD_OUTPUT"', node)

    def send(self, size_bytes, *options):
        (self.folder / "data.bin").write_bytes(os.urandom(size_bytes))
        return self.jobctl("run", "--send", "data.bin", *options, "--", "echo", "heard")

    def await_upkeep(self):
        """Give the nodes time to delete what they shouldn't."""
        time.sleep(2.5 * _UPKEEP_S)

    def holders(self, job_id):
        names = {node["id"]: node["name"] for node in self.cloud.call("GET", "/nodes")["items"]}
        job = self.cloud.job(job_id)
        kept = filter(None, (*job.get("kept", ()), job.get("output_kept")))
        return {
            names[node] for part in kept if part["kind"] == "artifacts" for node in part["nodes"]
        }

    def has_models(self, job_ids, size_bytes):
        return all(len(download(self.cloud, job_id)) > size_bytes for job_id in job_ids)

    def output(self, job_id):
        return json.loads(self.jobctl("job", "output", job_id, code=0).text)

    def needs_attention(self, text):
        return text in str(self.cloud.call("GET", "/attention")["items"])


@contextmanager
def home_with(folder, **disks_mib):
    """Yield a home whose machines have no nodes yet."""
    need("faketime", LIBFAKETIME is not None, "install the package faketime")
    with ExitStack() as stack:
        machines = {}
        for name, size_mib in disks_mib.items():
            machine = Machine(stack.enter_context(mounted_disk(folder / name, size_mib)))
            stack.callback(lambda machine=machine: machine.node and machine.node.end())
            machines[name] = machine
        yield Home(folder, machines)
