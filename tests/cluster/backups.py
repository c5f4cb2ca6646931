"""A scheduled backup, and a pipeline whose steps share a folder. Both log their nodes."""

import os
import re

from tests.integration.consumers.stream_triggers import consume, produce
from tests.integration.node_process import until

RUNS = int(os.environ.get("JOBD_TEST_BACKUPS", "6"))
NEVER = {"cron": "0 0 29 2 *"}


class Backups:
    """The nodes share a disk, so `$JOBD_NODE` stands for each machine's own files."""

    def __init__(self, node, folder):
        self.node, self.folder = node, folder

    def save(self, **more):
        """Save both definitions, and return their warnings."""
        shell = f"echo $JOBD_NODE >> {self.folder}/www"
        www = {"name": "www", "type": "command", "shell": shell, "trigger": NEVER} | more
        upload = 'test "$(cat $JOBD_NODE.sql)" = $JOBD_RUN_ID && echo $JOBD_NODE >> db'
        steps = {
            "dump": {"type": "command", "shell": "echo $JOBD_RUN_ID > $JOBD_NODE.sql"},
            "upload": {"type": "command", "shell": upload, "needs": ["dump"]},
        }
        db = {"name": "db", "defaults": {"cwd": str(self.folder)} | more, "jobs": steps}
        replies = self.node.call("POST", "/jobs", www), self.node.call("PUT", "/pipelines/db", db)
        self.places = [(reply.get("runs_on") or {}).get("message") for reply in replies]
        return [warning["message"] for reply in replies for warning in reply.get("warnings", ())]

    def run(self, times=1):
        """Run both definitions, and return the nodes that they used."""
        logs = self.folder / "www", self.folder / "db"
        for log in logs:
            log.write_text("")
        for _ in range(times):
            self.node.call("POST", "/schedules/www/fire", {})
            self.node.call("POST", "/pipelines/db/trigger", {})
            until(self._is_idle)
        nodes = [node for log in logs for node in log.read_text().split()]
        assert len(nodes) == 2 * times, "a run has failed"
        return set(nodes)

    def _is_idle(self):
        lists = (f"/{kind}?state=pending&state=running" for kind in ("jobs", "runs"))
        return not any(self.node.call("GET", path)["items"] for path in lists)

    def health(self, field):
        paths = "/schedules/www", "/pipelines/db"
        return [(self.node.call("GET", path)["health"] or {}).get(field) for path in paths]

    def listed(self, problem):
        items = self.node.call("GET", "/attention")["items"]
        return sorted(item["name"] for item in items if item["problem"] == problem)

    def kept(self):
        """Return the work that no longer fails over since an upgrade."""
        items = self.node.call("GET", "/attention")["items"]
        details = (item["detail"] for item in items if item["problem"] == "no longer fails over")
        return [
            name for text in details for name in re.findall(r"[\w-]+", re.split("[:.]", text)[1])
        ]


class Certbot:
    """A saved command without a sign of its machine."""

    def __init__(self, node, name="certbot"):
        self._node, self._name = node, name
        spec = {"name": name, "type": "command", "shell": "sleep 0.3", "trigger": "manual"}
        self.saved = node.call("POST", "/jobs", spec)

    def run(self):
        """Start more jobs than a node has slots, and return the nodes that have run them."""
        call = self._node.call
        ids = [call("POST", f"/triggers/{self._name}/fire", {})["id"] for _ in range(8)]
        until(lambda: all(call("GET", f"/jobs/{id_}")["state"] == "succeeded" for id_ in ids))
        names = {each["id"]: each["name"] for each in call("GET", "/nodes")["items"]}
        return {names[call("GET", f"/jobs/{id_}")["node"]] for id_ in ids}


class Archive:
    """A consumer that appends to a file of its machine, in several batches at once."""

    def __init__(self, node, folder, **keys):
        self._node, self._ledger = node, folder / "archive"
        self._ledger.touch()
        produce(node, "archive")
        shell = f"sleep 0.3; echo $JOBD_NODE >> {self._ledger}"
        consume(node, "archive", {"batch_size": 1, "concurrency": 4}, shell=shell, **keys)

    def feed(self):
        """Produce eight records, and return the nodes that have processed them."""
        self._ledger.write_text("")
        produce(self._node, "archive", *range(8))
        until(lambda: len(self._ledger.read_text().split()) == 8)
        until(lambda: not self._node.call("GET", "/streams/archive/groups/archive")["lag_records"])
        names = {each["id"]: each["name"] for each in self._node.call("GET", "/nodes")["items"]}
        return {names.get(each, each) for each in self._ledger.read_text().split()}
