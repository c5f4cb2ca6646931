"""Scripts, text outputs and the names of steps, on a real node."""

from __future__ import annotations

import json

from tests.integration.node_process import running, until
from tests.support.jobctl import Jobctl

SPECS = """
{name: sync, type: command, shell: echo scheduled, trigger: {cron: "0 3 1 1 *"}}
---
name: report
type: command
cmd: "false"
trigger: {event: "jobd:job:completed", filter: {name: report}}
---
name: other
jobs:
  report: {type: command, cmd: "true"}
  address:
    type: command
    output_format: text
    shell: |
      #!/bin/bash -e
      [[ -d /etc ]] && echo 192.0.2.7 > $JOBD_OUTPUT
  sync: {type: command, cmd: echo, args: ["${steps.address.output}"]}
"""
HOOKS = {
    "bare": {"name": "sync"},
    "of-pipeline": {"name": "sync", "pipeline": "other"},
    "unscheduled": {"name": "address"},
}


def test_a_step_passes_text_on_and_is_not_mistaken_for_a_schedule(tmp_path):
    job = {"name": "ping", "type": "command", "cmd": "true"}
    hooks = [
        json.dumps({"name": name, "on": "jobd:job:completed", "filter": where, "job": job})
        for name, where in HOOKS.items()
    ]
    (tmp_path / "specs.yaml").write_text("\n---\n".join([SPECS, *hooks]))
    with running(tmp_path / "data") as node:
        jobctl = Jobctl(node.data)

        def fires():
            return [
                each["fires"]
                for each in json.loads(jobctl("hook", "list", "-ojson", code=0).out)["items"]
            ]

        jobctl("apply", "-f", str(tmp_path / "specs.yaml"), code=0)
        jobctl("schedule", "fire", "sync", code=0)
        jobctl("pipeline", "trigger", "other", code=0)
        until(lambda: all(fires()))
        assert jobctl("logs", "other/sync", code=0).out == b"192.0.2.7\n"
        assert jobctl("logs", "sync", code=0).out == b"scheduled\n"
        assert fires() == [1, 1, 1]
        until(lambda: json.loads(jobctl("trigger", "get", "report", "-ojson", code=0).out)["fires"])
