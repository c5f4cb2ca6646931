"""A folder of specs that a test edits and applies, and the specs to put there."""

from __future__ import annotations

import json
import subprocess

from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import Level

AT, LATER = {"at": "2029-01-01T00:00:00Z"}, {"at": "2030-01-01T00:00:00Z"}  # by the node's clock
CRON = {"cron": "@daily"}
PAUSED = CRON | {"paused": True}
EVENT = {"event": "order:made"}
RECORD_TYPES = ("schedule", "trigger", "pipeline", "hook")


def webhook(path):
    return {"webhook": {"path": path, "auth": {"scheme": "none"}}}


def job(name, trigger=None):
    spec = {"name": name, "type": "command", "cmd": "echo"}
    return spec | ({"trigger": trigger} if trigger else {})


def pipeline(name, trigger=None):
    spec = {"name": name, "jobs": {"step": {"type": "command", "cmd": "echo"}}}
    return spec | ({"trigger": trigger} if trigger else {})


def make_clone(top, remote):
    """Make a folder a repository with a remote, which is never contacted."""
    subprocess.run(["git", "init", "-q", top], check=True)
    subprocess.run(["git", "-C", top, "config", "remote.origin.url", remote], check=True)


class Folder:
    def __init__(self, served, jobctl, path):
        self.served, self.jobctl, self.path = served, jobctl, path
        self.set_level(SCHEMA)

    def set_level(self, level):
        self.served.do(self.served.node.commit, Txn((), ((keys.LEVEL, encode(Level(level))),)))

    def write(self, **specs):
        """Write a file for each spec, and delete the files whose spec is None."""
        for stem, spec in specs.items():
            file = self.path / f"{stem}.json"
            file.parent.mkdir(parents=True, exist_ok=True)
            file.unlink() if spec is None else file.write_text(json.dumps(spec))

    def apply(self, *flags, only="", code=0, **specs):
        self.write(**specs)
        self.served.node.clock.time_ms += 1  # creation times tell namesakes apart
        path = self.path / f"{only}.json" if only else self.path
        return self.jobctl("apply", "-f", str(path), "-o", "json", *flags, code=code)

    @staticmethod
    def results(ran):
        return [item["result"] for item in json.loads(ran.out)["items"]]

    def there(self):
        return {
            f"{noun}/{item['name']}"
            for noun in RECORD_TYPES
            for item in self.served.api("GET", f"/{noun}s").json["items"]
        }

    def is_paused(self, name):
        entries = map(self.served.node.state.get, (keys.schedule(name), keys.trigger(name)))
        return any(entry.record.paused for entry in entries if entry)

    def jobs(self, state=""):
        """Return the ids of the jobs, newest first."""
        query = f"?state={state}" if state else ""
        return [item["id"] for item in self.served.api("GET", f"/jobs{query}").json["items"]]
