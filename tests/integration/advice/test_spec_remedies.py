"""The remedies of the warnings about specs, followed on the in-memory node.

`test_notice_remedies.py` finds each case by its name.
"""

from __future__ import annotations

import pytest

from actors.core.dag.wait import skip_lost_events
from actors.model import keys
from jobd.client.work_notices import notices_of
from tests.integration.advice.notice_steps import adding, done, editing, follow, typing, writing
from tests.integration.advice.quick_reader import (
    APPLY,
    CONTAINER,
    ELSEWHERE,
    JOB,
    SAVED,
    STEP,
    SUBMIT,
    cancelling,
    desk,
    fail_newest,
    line_of,
    newest,
    orders,
    reader,
    spec,
    spec_of_newest,
    suggested,
)
from tests.integration.advice.reader import command
from tests.unit.cli.conftest import jobctl, served
from tests.unit.deploys.shop import GPU, Shop
from tests.unit.rules import scenes
from tests.unit.rules.work import open_tasks, settle, start_pipeline

__all__ = ["desk", "follow", "jobctl", "orders", "reader", "served", "spec"]


def test_constant_condition(spec, follow):
    spec(f"name: a\n{STEP}finally: {{f: {{cmd: 'true', if: run.state == 'failure'}}}}")
    follow(APPLY, suggested("failure"))


def test_impossible_event(spec, follow):
    spec(f"{JOB}trigger: {{event: 'jobd:job:failure'}}")
    follow(APPLY, suggested("jobd:job:failure"))


def test_unknown_code(spec, follow):
    spec(f"{SAVED}ignore: [unused_gpus]")
    follow(APPLY, suggested("unused_gpus"))


def test_unknown_event_field(reader, spec, follow):
    reader.write({"b.yaml": f"name: b\n{STEP}"})
    done(reader, "jobctl apply -f b.yaml")
    spec(f"{JOB}trigger: {{event: 'jobd:pipeline:failed', filter: {{name: b}}}}")
    follow(APPLY, editing("did you mean pipeline?", "{name: b}", "{pipeline: b}"))


def test_missing_reference(spec, follow, orders):
    spec(f"{JOB}stdin: input\ntrigger: {{stream: {{topic: ordrs, start_from: earliest}}}}")
    follow(APPLY, suggested("ordrs"))


def test_doubtful_input(spec, follow):
    spec(
        "name: a\njobs:\n"
        "  s: {cmd: 'true', output_schema: {type: object, properties: {n: {type: integer}}}}\n"
        "  t: {cmd: 'true', input: '${steps.s.output.n}', input_schema: {type: integer}}\n"
    )
    follow(APPLY, editing("under `required`", "type: object", "type: object, required: [n]"))


def test_dropped_settings(reader, spec, follow):
    spec(f"{JOB}trigger: {{every: 1h}}\ntimeout: 1h")
    done(reader, SUBMIT)
    spec(f"{JOB}trigger: {{every: 1h}}\n#")
    follow(SUBMIT, editing("timeout; to keep a setting, repeat it", "#", "timeout: 1h"))


def test_old_input(reader, desk, spec, follow):
    spec(f"{SAVED}input: {{a: 1}}")
    done(reader, APPLY)
    desk.served.api("POST", "/triggers/a/fire", {"input": {"a": 3}, "merge_input": False})
    spec(f"{SAVED}input: {{a: 2}}")
    done(reader, APPLY)
    follow(f"jobctl retry {fail_newest(desk)} --latest", typing("`jobctl start`", "jobctl start a"))
    assert spec_of_newest(desk)["input"] == {"a": 2}


def test_outdated_spec(reader, desk, spec, follow):
    spec(SAVED)
    done(reader, f"{APPLY} && jobctl start a")
    spec(SAVED.replace("true", "date"))
    done(reader, APPLY)
    follow(f"jobctl retry {fail_newest(desk)}", command())
    assert spec_of_newest(desk)["cmd"] == "date"


def test_unused_checkpoint(desk, follow):
    old = desk.fail(checkpoint={})
    follow(f"jobctl retry {old}", cancelling(desk, command()))
    assert desk.served.api("GET", f"/jobs/{old}").json["resumed_by"] == newest(desk)


def test_foreign_template(spec, follow):
    spec("name: a\ninputs: {properties: {day: {}}}\njobs: {s: {cmd: echo, args: ['{{ day }}']}}")
    follow(APPLY, editing("${inputs.NAME}", "{{ day }}", "${inputs.day}"))


def test_unfilled_template(spec, follow):
    spec(f"{SAVED}artifacts: [{{path: out, to: 's3://bucket/$DAY/'}}]")
    follow(APPLY, editing("$JOBD_DATE", "$DAY"))


def test_unfilled_template__in_a_schedule(spec, follow):
    spec(f"name: a\n{STEP}schedule: {{cron: '@daily', inputs: {{a: '${{run.date}}'}}}}")
    better = "name: a\njobs: {s: {cmd: echo, args: ['${run.date}']}}\nschedule: '@daily'"
    follow(APPLY, writing("${run.date} in the steps", {"job.yaml": better}))


@pytest.mark.parametrize("kind", ["cmd: 'true'", "type: container\nimage: alpine"])
def test_gpu_variable(spec, follow, kind):
    old = "resources: {gpu: 1}\nenvironment: {CUDA_VISIBLE_DEVICES: '1'}"
    spec(f"name: a\n{kind}\n{ELSEWHERE}{old}")
    chosen = "resources: {gpu: {uuid: GPU-5fd4e1a2-0000-0000-0000-000000000000}}"
    follow(SUBMIT, editing("set resources.gpu.uuid", old, chosen))


def test_unrequested_gpu(spec, follow):
    spec(f"{CONTAINER}{ELSEWHERE}environment: {{CUDA_VISIBLE_DEVICES: '0'}}")
    follow(SUBMIT, adding("--gpu", "--gpu 1"))


def test_missing_input(spec, follow):
    spec(f"name: a\n{STEP}schedule: '@daily'\ninputs: {{properties: {{a: {{}}}}, required: [a]}}")
    follow(APPLY, editing("one in the pipeline's `inputs`", "a: {}", "a: {default: 1}"))


def test_namesake(reader, spec, follow):
    def save_and_adopt(reader, screen):
        spec(JOB + screen.advice("trigger"))
        return adding("--adopt")(reader, screen)

    done(reader, "jobctl job create a --every 1h -- true")
    spec(JOB)
    follow(APPLY, save_and_adopt)
    assert not done(reader, "jobctl schedule list -o name")


def test_taken_name(reader, spec, follow):
    done(reader, "jobctl job create a --every 1h -- true")
    spec(f"name: a\n{STEP}schedule: '@daily'")
    follow("jobctl plan -f job.yaml", typing("apply this file with --adopt", f"{APPLY} --adopt"))


@pytest.mark.parametrize("text", [JOB, "name: a\njobs:\n s:\n  cmd: 'true'\n  "])
def test_retry_without_attempts(spec, follow, text):
    spec(f"{text}retry: {{delay: 1s}}")
    follow(APPLY, editing("set max_attempts", "1s", "1s, max_attempts: 3"))


@pytest.mark.parametrize(
    ("words", "old", "new"),
    [
        ("`enum`", "a: {}", "a: {enum: [x, y]}"),
        ("a numeric type", "a: {}", "a: {type: integer}"),
        ("^[a-z0-9]+$", "a: {}", "a: {type: string, pattern: '^[a-z0-9]+$'}"),
        ("the step's `input`", "args:", "input:"),
    ],
)
def test_risky_template(reader, spec, follow, words, old, new):
    done(reader, "jobctl token create t --only pipeline/a")
    spec("name: a\ninputs: {properties: {a: {}}}\njobs: {s: {cmd: echo, args: ['${inputs.a}']}}")
    follow(APPLY, editing(words, old, new))


def lag(desk, group):
    groups = desk.served.api("GET", "/streams/orders/groups").json["items"]
    return next(each["lag_records"] for each in groups if each["name"] == group)


def test_skipped_records(desk, spec, follow, orders):
    spec(f"{JOB}stdin: input\ntrigger: {{stream: {{topic: orders}}}}")
    follow(APPLY, editing("`start_from: earliest`", "orders", "orders, start_from: earliest"))
    assert lag(desk, "a") == 1


def test_left_records(desk, spec, follow):
    def save_another(reader, screen):
        stream = f"{{topic: orders, {screen.advice('group')}}}"
        spec(f"{JOB}stdin: input\ntrigger: {{stream: {stream}}}")
        return reader.type(APPLY)

    follow(line_of(scenes.left_records, desk), save_another)
    assert lag(desk, "j") == 1


def test_no_fitting_node(desk, follow):
    desk.add_worker()
    line = "jobctl run --name j --resumable --node gone -- true"
    follow(line, typing("choose another node", line.replace("gone", "pc")))
    assert spec_of_newest(desk)["placement"] == {"node": "pc"}


def test_missed_event(desk, follow):
    run = start_pipeline(desk.served, {"a": {"cmd": "true", "trigger": {"event": "data:ready"}}})
    desk.served.do(settle, node := desk.node)
    skip = skip_lost_events(node.state, keys.wait(run.id, "a"), (node.state.revision + 9, 0), 1)
    desk.served.do(node.commit, skip)

    def approve(reader, screen):
        return reader.type(screen.advice("jobctl runs").replace("RUN STEP", f"{run.id} a"))

    follow(f"jobctl get run/{run.id}", approve)
    assert desk.served.do(open_tasks, node)


@pytest.mark.parametrize(
    ("words", "old", "new"),
    [
        ("remove it", "preempt: true", " "),
        ("only the number", "resources: {gpu: {count: 1, memory: 8GiB}}", "resources: {gpu: 1}"),
    ],
)
def test_ignored_in_pool(spec, follow, words, old, new):
    spec(f"{JOB}{ELSEWHERE}placement: {{pool: big}}\n{old}")
    follow(SUBMIT, editing(words, old, new))


def test_unmanaged_container(desk, follow):
    follow("jobctl run -d -- docker run --rm -e A=1 alpine echo hi", command())


def test_unnamed_compose_project(follow):
    step = typing("`docker compose -p NAME`", "jobctl run -d -- docker compose -p shop up")
    follow("jobctl run -d -- docker compose up", step)


def test_unnamed_results(spec, follow):
    spec(f"{JOB}checkpoint: {{folder: true, copy_every: 10m}}")
    follow("jobctl run -d -f job.yaml", adding("--get", "--get model.pt"))


def test_unshared_limit(reader, follow):
    def share(name):
        def step(reader, screen):
            files = {f"{name}.yaml": limited(name, f", {screen.advice('shared')}")}
            reader.write(files)
            return reader.type(f"jobctl apply -f {name}.yaml")

        return step

    def limited(name, more=""):
        return f"name: {name}\n{STEP}concurrency: {{max: 1, key: gpu{more}}}"

    reader.write({f"{name}.yaml": limited(name) for name in "ab"})
    follow("jobctl apply -f a.yaml -f b.yaml", share("a"), share("b"))


def test_untracked_cache_input(spec, reader):
    spec("name: a\ncmd: cat\nargs: [/srv/data]\ncache: 1h")
    reader.follow(SUBMIT, editing("set cache.version", "1h", "{ttl: 1h, version: 1}"))


@pytest.mark.parametrize(
    ("words", "new"),
    [("in its `gate`", "gate: {timeout: 1h}"), ("`timeout: null`", "gate: {}, timeout: null")],
)
def test_unused_default(spec, follow, words, new):
    spec("name: a\ndefaults: {timeout: 1h}\njobs: {s: {cmd: 'true'}, g: {gate: {}}}")
    follow(APPLY, editing(words, "gate: {}", new))


def test_useless_grant(reader, spec, follow):
    spec(SAVED)
    done(reader, APPLY)
    step = typing("grant job/a instead", "jobctl token create u --only job/a")
    follow("jobctl token create t --only trigger/a", step)


@pytest.mark.parametrize("left_out", ["artifacts", "reuse"])
def test_unreused_worker(left_out):
    def notices(function):
        (shop := Shop()).deploy("1", functions={"embed": function})
        return [(each.code, each.remedy) for each in notices_of(shop.latest)]

    function = GPU | {"reuse": True, "artifacts": ["out"]}
    assert notices(function) == [("unreused_worker", "do without that, or remove `reuse`")]
    del function[left_out]
    assert not notices(function)
