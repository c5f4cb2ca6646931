"""An example for each key whose value can be a list or a mapping, to show beside an error.

Keys of one name may differ between specs, so a key can have several examples.
"""

from __future__ import annotations

import json
import re
from typing import Any, Final

_WORD: Final = re.compile(r'"([A-Za-z_][\w./-]*)"')
_CRON: Final = "0 2 * * *"
_EVENT: Final = "order:placed"
_SIGNED: Final = {"scheme": "github", "secret": "webhook-key"}
_SCHEMA: Final = {"type": "object"}
_ULIMIT: Final = {"soft": 65536, "hard": 65536}

EXAMPLES: Final[dict[str, tuple[Any, ...]]] = {
    "alert": ({"to": {"secret": "alert-phone"}},),
    "args": (["train.py", "--fast"], {"MODE": "release"}),
    "artifacts": (["model.pt"],),
    "auth": (_SIGNED,),
    "broadcast": ({"stagger": "10s"},),
    "build": ({"context": "app"},),
    "cache": ("7d",),
    "catchup": ({"max_runs": 3},),
    "changes": ([{"path": "/data", "to": "data"}],),
    "checkpoint": ({"copy_every": "10m"},),
    "command": (["python", "train.py"],),
    "concurrency": ({"key": "backup", "max": 1},),
    "cron": (_CRON,),
    "defaults": ({"timeout": "1h"},),
    "dependencies": (["numpy"],),
    "devices": (["/dev/fuse"],),
    "dst": ({"gap": "skip"},),
    "entrypoint": (["python"],),
    "env_file": ([".env"],),
    "environment": ({"MODE": "fast"},),
    "event": (_EVENT,),
    "events": (_EVENT,),
    "exclude": (["laptop"],),
    "extra_hosts": ({"db": "192.0.2.1"},),
    "extras": (["dev"],),
    "files": (["train.py", "data"],),
    "filter": ({"region": "eu"},),
    "finally": ({"report": {"shell": "date"}},),
    "gate": ({"timeout": "1h"},),
    "gpu": (1,),
    "groups": (["dev"],),
    "headers": ({"X-Team": "ops"},),
    "idempotency": ({"key": "invoice-17"},),
    "ignore": (["unused_gpu"],),
    "input_from": ({"job": "extract"},),
    "input_schema": (_SCHEMA,),
    "inputs": ({"region": {"type": "string"}}, {"region": "eu"}),
    "job": ({"shell": "date"},),
    "jobs": ({"extract": {"shell": "date"}},),
    "js": ("notify",),
    "labels": ({"team": "ops"},),
    "limits": ({"nofile": 4096},),
    "map": ({"over": ["eu", "us"]},),
    "memlock": (_ULIMIT,),
    "methods": ({"threads": 4},),
    "model": ("RTX 4090",),
    "modules": ({"answer.js": "export default 42"},),
    "needs": (["extract"],),
    "no_retry_exit": ([2],),
    "node_lost": ("requeue",),
    "on": (_EVENT,),
    "on_failure": ({"type": "retry", "max_attempts": 3},),
    "output_schema": (_SCHEMA,),
    "outputs": ({"rows": "${jobs.load.output}"},),
    "paths": (["model.pt"],),
    "placement": ({"node": "gaming-pc"},),
    "poll": ({"every": "1m", "timeout": "1h"},),
    "ports": ([8000],),
    "reduce": ({"strategy": "sum"},),
    "resources": ({"cpu": 2, "memory": "4GiB"},),
    "retry": (3,),
    "retry_for": (["TimeoutError"],),
    "retry_on": (["timeout"],),
    "schedule": (_CRON,),
    "secret": ("webhook-key",),
    "serve": ({"port": 8000},),
    "shell": ("python train.py",),
    "stack": (_ULIMIT,),
    "startFrom": ("earliest",),
    "start_from": ("earliest",),
    "stream": ({"topic": "orders"},),
    "targets": ({"labels": {"team": "ops"}},),
    "tmpfs": ({"/scratch": "1GiB"},),
    "to": ({"secret": "alert-phone"},),
    "trigger": ({"cron": _CRON},),
    "type": (_EVENT,),
    "ulimits": ({"memlock": _ULIMIT},),
    "url": ("https://example.com/hook",),
    "uuid": (["GPU-8f6d1c2e"],),
    "volumes": (["/srv/data:/data"], ["cifar:data"]),
    "webhook": ({"path": "deploy", "auth": _SIGNED}, {"url": "https://example.com/hook"}),
    "workspace": ("speech",),
}


def as_written(key: str, example: Any) -> str:
    """Return a key and its value as one line of YAML."""
    return f"{key}: " + _WORD.sub(r"\1", json.dumps(example))
