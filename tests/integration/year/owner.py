"""The owner's habits. After the setup, the owner uses only the laptop and its first login."""

import json
import os
import subprocess

from tests.integration.access.conftest import invite_of
from tests.integration.python.conftest import write_wheel
from tests.support.jobctl import Jobctl

_NIGHTLY = """
name: nightly
trigger: {cron: "0 2 * * *"}
files: [settings]
jobs:
  fetch:
    type: command
    placement: {node: cloud}
    shell: head -c 100000 /dev/urandom > data && sha256sum data settings | tee sums
    artifacts: [data, sums]
  index:
    type: command
    placement: {node: pc}
    files: [{step: fetch, artifact: data}, {step: fetch, artifact: sums}]
    environment: {PASSWORD: {secret: password}}
    shell: sha256sum -c sums && test "$PASSWORD" = opensesame && test ! -e OUTAGE
"""
_TRAIN = "head -c 30000 /dev/urandom | base64; cat samples samples > model; ! ls OUTAGE >&2"
_EXPERIMENT = '# /// script\n# dependencies = ["NAME"]\n# ///\nimport NAME\n'
_CLIENT = "from jobd.client import Client\nwith Client() as client: client.status()"
_VISIT = """
import ssl, sys, urllib.request
context = ssl.create_default_context(cadata=sys.stdin.read())
urllib.request.urlopen(f"{sys.argv[1]}/healthz", context=context)
"""


class Owner:
    """Each method raises AssertionError if the owner doesn't get the expected result."""

    def __init__(self, laptop):
        self._laptop = laptop
        self._project = laptop.folder / "project"
        self._project.mkdir()
        self._environment = {"PATH": os.defpath, "HOME": str(laptop.folder)}
        self.jobctl = Jobctl(self._environment, self._project, (laptop.python, "-m", "jobd.cli"))
        self.outage = laptop.folder / "outage"  # while this file exists, the PC's jobs fail
        self._lent = None

    def set_up(self, cloud, pc):
        cloud.install()
        self.jobctl("login", invite_of(cloud.node), code=0)
        pc.install(self.jobctl("invite", "--node", code=0).text.strip())
        self.jobctl("secret", "put", "password", stdin=b"opensesame", code=0)
        # By default, artifacts stay while there is room, and would hide a leak for years.
        self.jobctl("cluster", "retention", "--artifacts=8d", code=0)
        self.edit_pipeline(0)

    def edit_pipeline(self, day):
        (self._project / "settings").write_text(f"changed on day {day}")
        (self._project / "nightly.yaml").write_text(_NIGHTLY.replace("OUTAGE", str(self.outage)))
        self.jobctl("apply", "-f", "nightly.yaml", code=0)

    def train(self):
        """Send new samples to the PC, and get the model back. Return the expected model."""
        samples, model = os.urandom(100_000), self._project / "model"
        (self._project / "samples").write_bytes(samples)
        model.unlink(missing_ok=True)
        options = ("--name=train", "--node=pc", "--send=samples", "--get=model")
        shell, fails = _TRAIN.replace("OUTAGE", str(self.outage)), self.outage.exists()
        words = ("run", *options, "--", "sh", "-c", shell)
        if fails:
            self._check_failure("outage", *words)
        else:
            self.jobctl(*words, code=0)
        assert fails or model.read_bytes() == samples * 2, "the model is damaged"
        return samples * 2

    def rescue(self, model):
        """Download the model from the kept folder of the last failed training."""
        (self._project / "model").unlink(missing_ok=True)
        self.jobctl("job", "download", self._failed_training(), "--folder", "model", code=0)
        assert (self._project / "model").read_bytes() == model, "the folder has another model"

    def _failed_training(self):
        return self._json("job", "list", "--state=failed", "--name=train")["items"][0]["id"]

    def repeat_failures(self, model):
        """Rerun the last failed pipeline run, and retry the last failed training."""
        run = self._json("runs", "list", "--state=failed")["items"][0]["id"]
        rerun = self._json("runs", "rerun", run, "--wait")["run_id"]
        steps = self._json("runs", "get", rerun)["graph"]
        assert [step["name"] for step in steps if step["reused"]] == ["fetch"], steps
        job = self._json("job", "retry", self._failed_training())["id"]
        self.jobctl("job", "wait", job, code=0)
        self.jobctl("job", "download", job, "--force", code=0)
        assert (self._project / "model").read_bytes() == model, "the retry had other samples"

    def experiment(self, package):
        """Run a script on the PC that needs an environment with this package."""
        write_wheel(self._project, package, f"DATA = {os.urandom(100_000).hex()!r}")
        (self._project / "experiment.py").write_text(_EXPERIMENT.replace("NAME", package))
        variables = (f"UV_FIND_LINKS={self._project}", "UV_OFFLINE=1", "UV_NO_CONFIG=1")
        options = (f"--env={each}" for each in variables)
        self.jobctl("run", "--type=python", "--node=pc", *options, "experiment.py", code=0)

    def lend_access(self):
        """Hand out a token, a login link and invites, which all expire within two days."""
        token = self._json("token", "create", "guest", "--scope=read", "--ttl=2d")["token"]
        self.jobctl("--token", token, "ui", "--public", code=0)
        self.jobctl("invite", "--node", code=0)
        self._lent = token, self.jobctl("invite", "colleague", code=0).text.strip()

    def check_expiry(self):
        token, invite = self._lent
        self._check_failure("expired", "--token", token, "job", "list")
        self._check_failure("expired", "login", invite, "--name=late")

    def look_around(self):
        """Use the cluster port and the history, which the daily work doesn't need."""
        self._python("-c", _CLIENT)
        assert "train" in self.jobctl("sql", "select distinct name from jobs", code=0).text.strip()
        self.jobctl("audit", "verify", code=0)

    def check_history(self):
        """The history has the six trainings a week of the last 90 days, and no older ones."""
        query = "select count(distinct finished_at::date) from jobs where name = 'train'"
        days = int(self.jobctl("sql", query, code=0).text.split()[-1])
        assert 77 <= days <= 79, f"the history has {days} days of training"

    def visit(self, url):
        """Connect to a node's public listener, which checks its certificate."""
        self._python("-c", _VISIT, url, stdin=self.jobctl("cluster", "ca", code=0).text.strip())

    def _json(self, *arguments):
        return json.loads(self.jobctl(*arguments, "--output=json", code=0).text.strip())

    def _check_failure(self, error, *arguments):
        ran = self.jobctl(*arguments)
        assert ran.code != 0 and error in ran.err, ran

    def _python(self, *arguments, stdin=""):
        done = subprocess.run(
            [self._laptop.python, *arguments],
            input=stdin,
            cwd=self._project,
            env=self._environment,
            capture_output=True,
            text=True,
            timeout=120,
        )
        assert done.returncode == 0, f"{arguments}: {done.stdout[-2000:]}{done.stderr}"
