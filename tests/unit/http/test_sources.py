"""Specs as text that can be sent back."""

from __future__ import annotations

from typing import Any

import msgspec
import pytest

from actors import limits
from actors.core.history.history import EndedJob, Position, read_items
from actors.core.history.history_source import next_batch
from actors.core.spec import parse_job
from actors.core.spec.yaml_writer import as_yaml
from actors.model import keys
from actors.model.codec import decode
from actors.model.pipeline import Pipeline
from actors.model.spec import JobSpec
from jobd.api.jobs.written_job import written_job
from jobd.api.pipelines.pipelines import EXAMPLE
from jobd.api.view_builders.jobs import normal_form
from tests.unit.http.facade import Answer, Facade
from tests.unit.http.jobs import evict_keys, submit
from tests.unit.memory.node import NOW_MS

PLAIN = "name: j\ntype: command\nshell: echo hi\n"
JOB = f"# Grüße\n{PLAIN}"
SPECS = [
    """{name: a, type: command, cmd: ls, args: ["-l", "1.10"], cwd: /, user: me, umask: "077",
    kill_signal: INT, kill_grace: 0s, stdin: input, limits: {fsize: 1001, nproc: 4},
    environment: {A_ms: "no", B: {secret: s}}, input: {wait_ms: 5}, labels: {a_ms: b},
    input_schema: {type: object}, output_schema: {}, trigger: {delay: 90s}, priority: 1,
    resources: {cpu: 0.5, gpu: {memory: 1GiB, mode: exclusive, compute: "8.9"}},
    placement: {labels: {a_bytes: b}}, concurrency: [{key: k, max: 1}], timeout: 1h,
    total_timeout: 1d, schedule_timeout: 1m, idle_timeout: 1s, expires: 1500ms,
    retry: {max_attempts: 2, max_delay: 1s}, idempotent: true, on_isolation: stop, tasks: 4,
    parallelism: 2, min_success: 50%, fail_fast: true, idempotency: {key: k, ttl: 1h},
    poll: {every: 1m}, description: Lists files,
    checkpoint: {}, preempt: true, warn_after: 2h, notify: true, ignore: [unused_gpu]}""",
    "{name: w, type: command, cmd: ls, workspace: {id: 01m8jg5x3d6yh9hz1k6n77ea3t}}",
    "{name: i, type: command, cmd: ls, isolated: true}",
    """{name: b, type: container, image: alpine, command: echo hi, volumes: ["/a:/b:ro"],
    devices: [/dev/dri],
    ports: ["22:22"], shm_size: 1GiB, checkpoint: {path: /c}, input: null, resources: {gpu: 1},
    trigger: {cron: "* * * * *", catchup: {mode: last, max_runs: 3}, dst: {gap: skip}}}""",
    """{name: c, type: js, code: "1;\\n2;", modules: {a_ms: "3;"}, idempotent: true,
    node_lost: {then: fail}, trigger: {every: 1h, anchor: "2027-01-01T00:00:00Z", paused: false,
    starting_deadline: 2d, catchup: {window: 1d}}, cache: {ttl: 7d, version: 2, refresh: true}}""",
    f"""{{name: d, type: command, cmd: ls, artifacts: {{paths: [out/], keep: 1d}},
    files: [{{set: {"a" * 64}, source: src, target: in}}], interactive: true,
    output_format: text}}""",
    "{name: e, type: python, module: a.py, function: f, durable: true}",
    "{name: f, type: python, deployed: shop/embed, input: {a: 1}, priority: 7}",
]


def send(served: Facade, method: str, path: str, text: str, **headers: str) -> Answer:
    headers["Content-Type"] = "application/yaml"
    return served.api(method, path, text.encode(), headers=headers)


def source(served: Facade, path: str) -> Any:
    return served.api("GET", f"{path}/source").json["source"]


def test_every_field_of_a_spec_is_written_back() -> None:
    specs = [parse_job(f"---\n{text}".encode(), now_ms=NOW_MS) for text in SPECS]
    for spec in specs:
        again = parse_job(as_yaml([written_job(spec)]).encode(), now_ms=NOW_MS)
        lost = [key for key in spec.__struct_fields__ if getattr(again, key) != getattr(spec, key)]
        assert not lost, f"Convert {lost} back in jobd/api/jobs/written_job.py."
    untested = set(JobSpec.__struct_fields__).difference(*map(normal_form, specs))
    by_the_node = {
        "added",
        "batch",
        "cache_lookup",
        "changes",
        "confined",
        "has_own_umask",
        "input_digest",
        "module_digest",
        "origin",
        "project_mark",
        "server",
        "source",
        "withheld",
    }
    assert untested == by_the_node, (
        f"Set {sorted(untested ^ by_the_node)} in one of the SPECS in "
        "tests/unit/http/test_sources.py. Only a field that the node adds belongs in by_the_node."
    )


@pytest.mark.parametrize(
    ("text", "expected"),
    [(JOB, JOB), (PLAIN.ljust(limits.SPEC_BYTES, "#"), PLAIN)],
    ids=["kept", "too large"],
)
def test_the_text_of_a_job(served: Facade, text: str, expected: str) -> None:
    path = f"/jobs/{send(served, 'POST', '/jobs', text).json['id']}"
    assert source(served, path) == expected
    assert "source" not in served.api("GET", path).json["spec"]


@pytest.mark.slow
def test_a_large_input_is_in_the_text(served: Facade) -> None:
    assert "x" * 70_000 in source(served, f"/jobs/{submit(served, input='x' * 70_000)}")


def test_the_history_keeps_no_environment_values_in_a_text(served: Facade) -> None:
    job_id = send(served, "POST", "/jobs", JOB + "environment: {A: hunter2}").json["id"]
    served.do(served.node.run, job_id)
    state, key = served.node.state, keys.job(job_id)
    batch = next_batch(state, Position(), [(state.revision, key)], [], state.revision + 1)
    (ended,) = read_items(batch)
    assert isinstance(ended, EndedJob) and "hunter2" not in repr(ended)
    served.node.past.jobs[job_id] = ended
    evict_keys(served, job_id, [key])
    text = source(served, f"/jobs/{job_id}")
    assert "Fill them in" in text
    assert send(served, "POST", "/jobs", text).status == 422


def test_a_schedule_has_its_trigger_and_its_jobs_have_none(served: Facade) -> None:
    trigger = "trigger:\n  cron: 0 3 * * *\n"
    send(served, "PUT", "/schedules/j", JOB + trigger)
    assert source(served, "/schedules/j") == JOB + trigger
    served.api("POST", "/schedules/j/fire")
    (job,) = served.api("GET", "/jobs").json["items"]
    assert source(served, f"/jobs/{job['id']}") == PLAIN


def test_of_two_editors_of_a_schedule_the_second_is_refused(served: Facade) -> None:
    text = PLAIN + "trigger: {cron: 0 3 * * *}\n"
    send(served, "PUT", "/schedules/j", text)
    read = {"If-Match": str(served.api("GET", "/schedules/j/source").json["revision"])}
    assert send(served, "PUT", "/schedules/j", text + "priority: 1", **read).status == 200
    assert send(served, "PUT", "/schedules/j", text + "priority: 2", **read).status == 412


def test_a_pipeline_keeps_its_comments(served: Facade) -> None:
    path = "/pipelines/nightly"
    served.api("PUT", path, EXAMPLE)
    text = "# why\n" + source(served, path)
    read = send(served, "POST", "/pipelines/validate", text).json
    assert not read["differs"]
    assert read["graph"][1] == {
        "name": "report",
        "kind": "job",
        "needs": ["fetch"],
        "is_final": False,
    }
    revision = send(served, "PUT", path, text).json["revision"]
    send(served, "PUT", path, text)
    served.api("PUT", path, EXAMPLE)
    assert served.api("GET", f"{path}/source").json == {"source": text, "revision": revision}


@pytest.mark.parametrize(
    ("kind", "record"),
    [
        ("spec", JobSpec(name="j", type="js", backend={"code": "1"})),
        ("pipeline", Pipeline(definition="d", steps=1, updated_ms=1)),
    ],
)
def test_records_from_before_the_source_open(kind: str, record: Any) -> None:
    old = msgspec.structs.astuple(record)[: record.__struct_fields__.index("source")]
    assert decode(kind, b"\x01" + msgspec.msgpack.encode(old)) == record
