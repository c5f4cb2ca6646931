"""The stored digests of released keys never change."""

from __future__ import annotations

import hashlib

import pytest
from msgspec.structs import replace

from actors.core import dag
from actors.core.job.caching.cache_key import key_of, parts_of
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.registration import _fingerprint
from actors.core.spec import job_from_mapping
from actors.core.spec.registration import RegistrationSpec
from actors.core.store.state import State
from actors.model.spec import KILL_GRACE_MS

COMMAND = {"type": "command", "cmd": "true"}
CONTAINER = {"type": "container", "image": "web:1"}
FUNCTION = {"type": "python", "code": "def f(): pass", "function": "f"}
RELEASED = [
    COMMAND | {"environment": {"A": {"secret": "a"}, "B": "b"}, "input": [1], "umask": "022"},
    COMMAND | {"concurrency": [{"key": "k", "max": 1}], "placement": {"node": "pc"}},
    CONTAINER | {"ports": ["80:80"], "network": "other", "volumes": ["data:/data"]},
    {"type": "js", "code": "export function run() {}", "labels": {"a": "b"}},
    COMMAND | {"resources": {"gpu": 1}},
    COMMAND | {"checkpoint": {"wait": "1h"}},
    COMMAND | {"files": [{"set": "a" * 64, "source": "src"}]},
    COMMAND | {"artifacts": {"paths": ["model"], "keep": "7d"}},
    COMMAND | {"placement": {"pool": "ray"}},
    CONTAINER | {"init": False},
    CONTAINER | {"network": "host"},
    CONTAINER | {"extra_hosts": ["db:192.0.2.1"]},
    CONTAINER | {"ulimits": {"memlock": -1}},
    CONTAINER | {"volumes": ["/srv:/srv:z"]},
    FUNCTION,
    {"type": "wasm", "module": "a.wasm"},
    CONTAINER | {"ports": ["80:80", 8080]},
    COMMAND | {"interactive": True},
    COMMAND | {"cache": "1h"},
    COMMAND | {"files": [{"dataset": "photos", "copy": True}]},
    COMMAND | {"concurrency": [{"key": "k", "max": 1, "per_secs": 60}]},
    FUNCTION | {"convert": True},
    FUNCTION | {"durable": True},
]


def as_job(job):
    """Return a job as it was stored when the default umask was 077."""
    spec = job_from_mapping({"name": "a", **job}, now_ms=0)
    return spec if "umask" in job else replace(spec, umask=0o077)


def as_step(job):
    """Return the digest of a definition with this step, and earlier defaults."""
    written = {"name": "p", "jobs": {"other": COMMAND, "a": job}}
    digest, _ = dag.define(pipeline_from_mapping(written, now_ms=0).spec, keeps_defaults=True)
    return digest


@pytest.mark.parametrize(
    ("digest_of", "in_0_3_0"),
    [
        (lambda job: key_of(parts_of(State(), as_job(job))), "d367654fc7d0bebc"),
        (
            # Only JavaScript jobs register, and they have neither a checkpoint nor a umask.
            lambda job: _fingerprint(
                replace(as_job(job), kill_grace_ms=KILL_GRACE_MS, has_own_umask=False),
                RegistrationSpec("j", "f"),
                "admin",
            ),
            "61a9f1c8fd20d4d6",
        ),
        (lambda job: as_step(job), "3060ebb6125e203a"),
    ],
    ids=["cache keys", "registrations", "definitions"],
)
def test_stored_digests_stay_valid(digest_of, in_0_3_0):
    digests = " ".join(digest_of(job) for job in RELEASED)
    assert hashlib.sha256(digests.encode()).hexdigest()[:16] == in_0_3_0
