"""The manual's first schedule runs as written on a blank machine, and its alert arrives."""

import re
import shutil

import pytest

from jobd.release.build import CHECKOUT, clean_copy
from tests.environments.recipes.reader import example
from tests.support.machines.machine import machines

pytestmark = pytest.mark.timeout(1200)

PAGE = "docs/start/first-job.md"
# Stands in for ntfy, and writes each message to its output.
_RECEIVER = """
from http.server import BaseHTTPRequestHandler, HTTPServer

class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        print(self.rfile.read(int(self.headers["Content-Length"])).decode(), flush=True)
        self.send_response(200)
        self.end_headers()

HTTPServer(("127.0.0.1", 8099), Receiver).serve_forever()
"""
_TERMINAL = 'set -e; cd jobd; source .venv/bin/activate; export JOBD_DATA="$PWD/jobd-data"\n'
_RESTORED_LOG = "tar -xzf restored/backup.tgz -C restored; git --git-dir restored/.git log"


def test_the_backup_is_restored_and_a_failure_is_reported(tmp_path):
    with machines(tmp_path, "pc") as (pc,):
        checkout = clean_copy(CHECKOUT, pc.root / "home/ann/jobd")
        shutil.copytree(CHECKOUT / "scripts", checkout / "scripts")
        (checkout.parent / "receiver.py").write_text(_RECEIVER)
        pc.run("chown -R ann ~ann; apt-get update -qq; apt-get install -qq -y git >/dev/null")
        commit = "git -c user.name=JobD -c user.email=jobd@example.org commit -qm Begin"
        variables = "JOBD_SKIP_UI=1 JOBD_CFG_HOOKS__ALLOWED_NETWORKS=127.0.0.1/32"
        pc.run("python3 receiver.py &>messages &", user="ann")
        pc.run(f"cd jobd; git init -q; git add README.md; {commit}", user="ann")
        run = f"cd jobd; {variables} scripts/run &>log &"
        wait = "until grep -qs ^Ctrl-C log || ! kill -0 $!; do sleep 0.3; done"
        assert "\nCtrl-C" in pc.run(f"{run} {wait}; cat log", user="ann")

        def typed(commands, code=0):
            return pc.run(_TERMINAL + commands, user="ann", code=code)

        typed(example(PAGE, "job create backup"))
        assert "Begin" in typed(_RESTORED_LOG)

        # The commands can be repeated, and on a repository of another user, as a service sees it.
        typed(f"{commit} --allow-empty -m Second; sudo chown -R root .git")
        typed(example(PAGE, "job create backup"))
        assert "Second" in typed(_RESTORED_LOG)

        alert = re.findall("`(jobctl alert add .*?)`", (CHECKOUT / PAGE).read_text())[0]
        typed(alert.replace("ntfys://ntfy.example.org", "ntfy://127.0.0.1:8099"))
        typed("mv .git moved; jobctl start backup --wait", code=2)
        pc.wait_for("grep -q 'No such file' messages", user="ann")
