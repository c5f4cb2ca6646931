"""Rule 1 for specs and deploys: each warning has a code, reaches each client, and can be ignored.

A row is a function that provokes its warning through one client, and returns the codes that this
client shows. It puts the keys `ignore` into the spec, and they are empty in its first run.
"""

from __future__ import annotations

import json
import random
from functools import partial
from itertools import product
from pathlib import Path
from types import SimpleNamespace
from typing import NamedTuple

import msgspec
import pytest

from actors.core import dag
from actors.core.files.holders import hold
from actors.core.files.listing import Summary
from actors.core.job import Ending
from actors.core.job.files import copies
from actors.core.notice_codes import deploys, specs
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.spec.entry_parameters import extra_parameters
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.dataset import Dataset
from actors.model.job import Output
from actors.model.provider import Provider, Rule
from actors.model.token import Token
from jobd.client.work_notices import notices_of
from jobd.functions.app_settings import DEFAULTS
from jobd.functions.app_version import Version
from tests.support.crossing import covering
from tests.support.identity_providers import RULES
from tests.support.seeds import chosen_seeds
from tests.unit.access import sign_ins
from tests.unit.deploys.shop import PC, Shop
from tests.unit.jobs.file_sets import A, B, store
from tests.unit.jobs.home import CARD
from tests.unit.rules.specs import (
    FUNCTION,
    HOOK,
    JOB,
    KINDS,
    PIPELINE,
    SAVE,
    SUBMIT,
    TRIGGER,
    Clients,
    Route,
    listed_in,
    pipeline,
)
from tests.unit.rules.work import set_level

EVERY_CLIENT = ("http", "pipe", "terminal", "python")
STEPS = ("step", "pipeline", "defaults")
SAVED = ("saved job", "schedule")
ALONE = ("job", *SAVED)
PLACED = (*ALONE, *STEPS, "hook")  # a broadcast has no placement
CONTAINER = {"name": "a", "type": "container", "image": "alpine"}
SCRIPT = {"name": "a", "type": "js"}
WEBHOOK = {"name": "a", "webhook": {"url": "https://example.com"}, "on": "jobd:job:failed"}
REUSED_GPU = {"reuse": True, "resources": {"gpu": 1}}


class Case(NamedTuple):
    name: str
    provoke: object
    clients: tuple[str, ...] = EVERY_CLIENT
    has_spec: bool = True  # or else nothing can ignore the warning


def document(route, spec, before=(), name="", **options):
    """A row for one document. `before` are requests with their bodies, or functions."""

    def provoke(clients, client, ignore):
        for step in before:
            step(clients) if callable(step) else clients.api(*step)
        return clients.send(client, route, spec(ignore) if callable(spec) else spec | ignore)

    return [Case(name or route.command, provoke, **options)]


def job(spec, kinds=tuple(KINDS), before=(), function=None):
    """A row for a job in several kinds of spec, and for a deployed function with these keys."""
    cases = []
    for kind in kinds:
        route, embed = KINDS[kind]
        cases += document(route, lambda ignore, embed=embed: embed(spec | ignore), before, kind)

    def deploy(clients, _, ignore):
        body = {"bases": [FUNCTION | function | ignore], "functions": {"f": {}}, "now": True}
        return clients.http("PUT /apps/shop/deploy", body)

    return cases + ([Case("function", deploy, ("http",))] if function else [])


def anywhere(**job_keys):
    return job(JOB | job_keys, function=job_keys)


def trigger(event, **more):
    """A row for everything that can wait for an event."""
    source = {"event": event, **more}
    return [
        *document(HOOK, WEBHOOK | {"on": event, **more}),
        *document(TRIGGER, {"pipeline": "b", **source}, [OTHER_PIPELINE]),
        *document(PIPELINE, pipeline(trigger=source), name="pipeline's trigger"),
        *job(JOB | {"trigger": source}, ("saved job", "step")),
    ]


def third_edit(route, waiting_for):
    """A row for a definition whose event keeps changing, on a node that examines no events."""
    edits = [(route.request, waiting_for(event)) for event in ("first", "second")]
    return document(route, waiting_for("third"), [OTHER_PIPELINE, *edits])


def failed(clients, request, body):
    job_id = clients.api(request, body)["id"]
    clients.served.do(lambda: clients.served.node.run(job_id, code=1))
    return job_id


def retry(first, then=None, flags=()):
    """A row for a retry. `first` gets the keys `ignore`, and returns the failed job."""

    def provoke(clients, client, ignore):
        job_id = first(clients, ignore)
        if then:
            clients.api("PUT /definitions/a", then | ignore)
        query = "&".join(f"{flag}=true" for flag in flags)
        if client == "http":
            return clients.http(f"POST /jobs/{job_id}/retry?{query}", {})
        if client == "python":
            return clients.python(lambda own: own.retry(job_id, **dict.fromkeys(flags, True)))
        words = " ".join(f"--{flag.replace('_', '-')}" for flag in flags)
        return getattr(clients, client)(f"job retry {job_id} {words}")

    return [Case("retry", provoke)]


def of_saved_job(spec, **body):
    def first(clients, ignore):
        clients.api("PUT /definitions/a", spec | ignore)
        return failed(clients, "POST /triggers/a/fire", body)

    return first


def with_checkpoint(clients, ignore):
    return failed(clients, "POST /jobs", JOB | {"checkpoint": {}} | ignore)


def with_partial_copies(clients, ignore):
    job_id = clients.api("POST /jobs", JOB | {"checkpoint": {"copy_every": "10m"}} | ignore)["id"]
    node = clients.served.node

    def run():
        attempt, now_ms = node.start(job_id), node.clock.time_ms
        for number in (1, 2):
            copy = copies.copy_of(f"{number:064x}", number, {"last.pt": (9, number)}, "db")
            node.commit(hold(node.state, Summary(copy.set, 1, 1), node.name, now_ms))
            node.commit(copies.record_copy(node.state, attempt, copy, now_ms))
        node.end(attempt, Ending("failed", "exit", exit_code=1))

    clients.served.do(run)
    return job_id


def resume(old, new, before=(), between=()):
    def provoke(clients, client, ignore):
        for step in before:
            step(clients)
        job_id = failed(clients, "POST /jobs", old)
        for step in between:
            step(clients)
        route = Route(
            f"POST /jobs?resume={job_id}",
            f"job retry {job_id} --resume",
            lambda own, spec: own.retry(job_id, resume=True, spec=spec),
        )
        return clients.send(client, route, new | ignore)

    return [Case("resume", provoke)]


def dataset(digest):
    def put(clients):
        node, named = (
            clients.served.node,
            (keys.dataset("rows"), encode(Dataset(digest, 1, 1, "", 0))),
        )
        clients.served.do(store, node, digest, ("n1",))
        clients.served.do(node.commit, Txn((), (named,)))

    return put


def grant(name, before=(), has_spec=False):
    def provoke(clients, client, ignore):
        for request, body in before:
            clients.api(request, body | ignore)
        if client == "http":
            return clients.http("POST /tokens", {"name": "t", "only": [name]})
        if client == "python":
            return clients.python(lambda own: own.tokens.create("t", only=[name]))
        return getattr(clients, client)(f"token create t --only {name}")

    return [Case("grant", provoke, has_spec=has_spec)]


def demoting_rule(clients, client, ignore):
    codes = []

    async def scenario(node, _, idp):
        await node.ask("sign_in", {"id_token": idp.id_token(), "key": "ab" * 32})
        interns = {"claims": {"groups": "interns"}, "scopes": ["read"]}
        stored = await sign_ins.put(node, idp, rules=[interns, *RULES])
        codes.extend(notice.code for notice in stored.value.notices)

    sign_ins.play(scenario)
    return codes


def rejected_rule(clients, client, ignore):
    provider = Provider("https://idp.example", "jobd", True, (Rule({}, ("read",), ()),), 1000)
    stored = Txn((), ((keys.provider("team"), encode(provider)),))
    clients.served.do(clients.served.node.commit, stored)
    if client == "pipe":
        return clients.pipe("sso list")
    return clients.shown_of(listed_in(clients.api("GET /sso/providers")["items"][0]))


def in_jobctl(command, spec, before=()):
    """A row for a warning that jobctl finds by itself."""
    return document(Route("", command, None), spec, before, clients=("pipe", "terminal"))


def deploy(play):
    """A row for a deploy. `play` gets the keys of both functions, and leads a store up to it."""

    def provoke(clients, client, ignore):
        def functions(**own):
            return {
                name: each | ignore for name, each in ({"mail": {}, "embed": GPU} | own).items()
            }

        play(shop := Shop(), functions)
        if client == "python":  # jobctl and the library print this list
            return [notice.code for notice in notices_of(shop.latest)]
        return clients.shown_of(listed_in(msgspec.to_builtins(shop.latest)))

    return [Case("deploy", provoke, ("http", "python"))]


def checked(*output, **wishes):
    def play(shop, functions):
        shop.begin("1", functions=functions(), **wishes)
        text = json.dumps(output).encode()
        while shop.latest.state == "checking":
            shop.run_check(output=Output(text, len(text)))

    return deploy(play)


def without_pc(shop, functions):
    shop.stop_node(PC)
    shop.deploy("1", functions=functions())


def with_expiring_token(shop, functions):
    token = Token("ci", b"", ("run", "write"), created_ms=1, expires_ms=shop.now + 10**9)
    shop.commit(Txn((), ((keys.token("deployer"), encode(token)),)))
    shop.deploy("1", functions=functions())


def with_misspelt_code(provoke, clients, client, ignore):
    return provoke(clients, client, {"ignore": ["unused_gpus", *ignore.get("ignore", ())]})


def large_settings(clients, client, ignore):
    version = Version(SimpleNamespace(), "a", print)
    version.add_settings(DEFAULTS, {"priority": 1} | ignore, Path())
    version.add_settings("a:f", {"description": random.Random(0).randbytes(9000).hex()}, Path())
    return clients.python(lambda _: version._fitting_settings())


GPU = {"resources": {"gpu": 1}}
OTHER_PIPELINE = ("PUT /pipelines/b", pipeline(name="b"))
MANUAL = JOB | {"trigger": "manual"}
NIGHTLY = JOB | {"trigger": {"cron": "@daily"}}
RISKY = pipeline(JOB | {"args": ["${inputs.a}"]}, inputs={"properties": {"a": {}}})
READS_ROWS = JOB | {"checkpoint": {}, "files": [{"dataset": "rows"}]}
TYPED_STEPS = {
    "s": JOB | {"output_schema": {"type": "string"}},
    "t": JOB | {"input_from": {"job": "s"}, "input_schema": {"pattern": "^a"}},
}
LIMITED = {"concurrency": {"max": 1, "key": "gpu"}}

ROWS = {
    "changed_dataset": resume(READS_ROWS, READS_ROWS, [dataset(A)], [dataset(B)]),
    "doubtful_input": document(PIPELINE, pipeline(jobs=TYPED_STEPS)),
    "doubtful_sign_ins": [Case("provider", demoting_rule, ("http",), has_spec=False)],
    "dropped_settings": [
        *document(SUBMIT, NIGHTLY, [("POST /jobs", NIGHTLY | {"timeout": "1h"})]),
        *resume(JOB | {"checkpoint": {}, "timeout": "1h"}, JOB | {"checkpoint": {}}),
    ],
    "extra_parameters": job(SCRIPT | {"code": "export function main(city, days = 3) {}"}),
    "foreign_template": anywhere(environment={"DAY": "{{ ds }}"}),
    "gpu_variable": anywhere(environment={"CUDA_VISIBLE_DEVICES": "1"}, **GPU),
    "ignored_in_pool": job(JOB | {"placement": {"pool": "big"}, "preempt": True}, PLACED),
    "impossible_event": trigger("job:failed"),
    "missing_function": job(SCRIPT | {"code": "export function start() {}"}, SAVED),
    "missing_program": [
        *document(
            SAVE,
            {"name": "a", "type": "python", "module": "a.py", "trigger": "manual"},
            clients=("http",),
        ),
        *in_jobctl("apply", MANUAL | {"cmd": "./absent"}),
    ],
    "missing_reference": [
        *job(JOB | {"files": [{"dataset": "absent"}]}, STEPS),
        *trigger("jobd:pipeline:failed", filter={"pipeline": "absent"}),
        *document(
            SAVE, JOB | {"trigger": {"stream": {"topic": "ordrs"}}}, [("PUT /streams/orders", {})]
        ),
        *grant("pipeline/absent"),
    ],
    "namesake": in_jobctl("apply", JOB, [("POST /jobs", NIGHTLY)]),
    "no_alerts": [
        *job(JOB | {"notify": True}, ALONE),
        *document(PIPELINE, pipeline(notify=True)),
        *job({"gate": {}, "notify": True}, ("step", "pipeline")),
    ],
    "no_fitting_node": [
        *job(JOB | GPU, ALONE),
        *job(JOB | {"placement": {"pool": "big"}}, ALONE),
        *in_jobctl("apply", lambda ignore: pipeline(JOB | GPU | ignore)),
    ],
    "old_input": retry(
        of_saved_job(MANUAL | {"input": {"a": 1}}, input={"a": 3}, merge_input=False),
        MANUAL | {"input": {"a": 2}},
        ["latest"],
    ),
    "outdated_spec": retry(of_saved_job(MANUAL), MANUAL | {"cmd": "false"}),
    "partial_copy": retry(with_partial_copies, flags=["resume", "older_copy"]),
    "past_time": document(PIPELINE, pipeline(trigger={"at": "2020-01-01T00:00:00Z"})),
    "relative_volume": document(
        PIPELINE, pipeline(CONTAINER | {"volumes": ["./data:/data"]}), clients=("http", "python")
    ),
    "retroactive_filter": [
        *third_edit(HOOK, lambda event: WEBHOOK | {"on": event}),
        *third_edit(TRIGGER, lambda event: {"pipeline": "b", "event": event}),
        *third_edit(PIPELINE, lambda event: pipeline(trigger={"event": event})),
        *third_edit(SAVE, lambda event: JOB | {"trigger": {"event": event}}),
        *third_edit(SUBMIT, lambda event: JOB | {"trigger": {"event": event}}),
    ],
    "line_in_cmd": job({"name": "a", "type": "command", "cmd": "python backup.py --full"}),
    "risky_template": [
        *document(PIPELINE, RISKY, [("POST /tokens", {"name": "t", "only": ["pipeline/a"]})]),
        *grant("pipeline/a", [("PUT /pipelines/a", RISKY)], has_spec=True),
    ],
    "syntax_error": in_jobctl("apply", FUNCTION | {"code": "def f(:", "trigger": "manual"}),
    "taken_name": in_jobctl("plan", pipeline(schedule="@daily"), [("POST /jobs", NIGHTLY)]),
    "unexpanded_variable": anywhere(environment={"DATA": "$DISK/data"}),
    "unknown_code": [
        case._replace(provoke=partial(with_misspelt_code, case.provoke))
        for case in (*job(JOB, function={"priority": 1}), *trigger("a"))
    ],
    "unmanaged_container": job(JOB | {"cmd": "docker", "args": ["run", "alpine"]}),
    "unnamed_compose_project": job(JOB | {"cmd": "docker", "args": ["compose", "up"]}),
    "unnamed_results": job(JOB | {"checkpoint": {"folder": True, "copy_every": "10m"}}, ALONE),
    "unrequested_gpu": job(CONTAINER | {"environment": {"CUDA_VISIBLE_DEVICES": "0"}}),
    "unshared_limit": document(
        PIPELINE, pipeline(**LIMITED), [("PUT /pipelines/b", pipeline(name="b", **LIMITED))]
    ),
    "unusable_provider": [Case("provider", rejected_rule, ("http", "pipe"), has_spec=False)],
    "unused_checkpoint": retry(with_checkpoint),
    "unused_default": [
        *document(
            PIPELINE, pipeline(jobs={"s": JOB, "g": {"gate": {}}}, defaults={"timeout": "1h"})
        ),
        *document(
            PIPELINE,
            lambda ignore: pipeline(
                jobs={"s": JOB, "g": {"gate": {}} | ignore}, defaults={"timeout": "1h"}
            ),
            name="gate",
        ),
    ],
    "useless_grant": grant("trigger/a", [("POST /jobs", MANUAL)]),
    # Deploys
    "expiring_token": deploy(with_expiring_token),
    "large_settings": [Case("deploy", large_settings, ("python",))],
    "missing_import": [
        *checked("3.11", None, {"conditional": [["f", "boto3", "a.py, line 4"]]}),
        *checked("3.11", None, {"missing": [["boto3", "a.py, line 4"]]}),
    ],
    "other_app_name": checked("3.11", "on the node, your code declares b; add your variables"),
    "unchecked_version": deploy(without_pc),
    "unreused_worker": deploy(
        lambda shop, functions: shop.deploy(
            "1", functions=functions(embed=REUSED_GPU | {"artifacts": ["out"]})
        )
    ),
    "unshared_worker": deploy(
        lambda shop, functions: shop.deploy(
            "1", functions=functions(embed=REUSED_GPU, rank=REUSED_GPU | {"cwd": "/"})
        )
    ),
}


@pytest.fixture
def clients(served, jobctl, caplog, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    set_level(served, SCHEMA)
    return Clients(served, jobctl, caplog)


def _goals(chosen):
    """CI has each code and each kind. The stage `seeds` has each code in every kind and client."""
    code, number, client, is_ignored = chosen
    kind = ROWS[code][number].name
    if chosen_seeds():
        return {(code, number, is_ignored), (code, client, is_ignored), (kind, client, is_ignored)}
    return {(code, is_ignored), (kind, client)}


def _cases():
    every = (
        (code, number, client, is_ignored)
        for code, cases in ROWS.items()
        for number, case in enumerate(cases)
        for client, is_ignored in product(case.clients, (False, True))
    )
    for code, number, client, is_ignored in covering(every, _goals):
        case = ROWS[code][number]
        name = f"{code}-{case.name}-{client}{'-ignored' if is_ignored else ''}"
        marks = () if client == "http" and not is_ignored else pytest.mark.slow
        yield pytest.param(code, case, client, is_ignored, id=name, marks=marks)


def test_each_code_has_a_row():
    differing = sorted((ROWS.keys() - specs.REFUSALS) ^ {*specs.CODES, *deploys.CODES})
    assert not differing, (
        f"Add or remove {differing} in ROWS in tests/unit/rules/test_spec_notices.py."
    )


@pytest.mark.sampled
@pytest.mark.parametrize(("code", "case", "client", "is_ignored"), list(_cases()))
def test_a_warning_is_shown_once_unless_its_spec_ignores_it(
    clients, code, case, client, is_ignored
):
    shown = case.provoke(clients, client, {"ignore": [code]} if is_ignored else {})
    is_hidden = is_ignored and case.has_spec
    assert shown.count(code) == (0 if is_hidden else 1), shown
    assert (code in clients.ignored) == (is_hidden and client == "http")


def test_an_unknown_code_gets_a_suggestion(clients):
    (warning,) = clients.api("POST /jobs", JOB | {"ignore": ["unused_gpus"]})["warnings"]
    assert (warning["path"], warning["remedy"]) == ("$.ignore[0]", "did you mean unused_gpu?")


def test_a_retired_code_is_accepted_in_silence(clients):
    assert clients.http("POST /jobs", JOB | {"ignore": ["discarded_files"]}) == []


def test_a_step_ignores_only_its_own_warnings(clients):
    quiet, lacking = {"ignore": ["unexpanded_variable", "missing_reference"]}, {"dataset": "no"}
    step = JOB | {"files": [lacking]}
    spec = pipeline(jobs={"s": step | quiet, "st": step}, defaults={"environment": {"A": "$B"}})
    warnings = clients.api("PUT /pipelines/a", spec)["warnings"]
    assert [each["path"] for each in warnings if not each.get("ignored")] == [
        "$.defaults.environment.A",
        "$.jobs.st.files",
    ]


@pytest.mark.parametrize(
    "spec",
    [
        JOB | {"stdin": "input", "trigger": {"stream": {"topic": "new"}}},
        pipeline(jobs=TYPED_STEPS | {"s": JOB}),
    ],
    ids=["a new topic", "no output_schema"],
)
def test_an_ordinary_definition_has_no_warning(clients, spec):
    assert clients.http("PUT /definitions/a", spec) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("flags", "start"),
    [
        ("--gpu 1 -- true", "--gpu: the job will wait"),
        ("--gpu-memory 4GiB -- true", "--gpu-memory: the job will wait"),
        ("--notify -- true", "--notify: nobody"),
        ("-e A=$B -- true", "--env A: $NAME, $(command) or ~ in the value is not"),
        ("-f job.json -e C=1", "$.environment.A: $NAME, $(command) or ~ in the value is not"),
        ("-- docker run alpine", "JobD can't stop"),
        ("--sweep n=1,2,3 --gpu 1 -- echo {n}", "--gpu: the job will wait"),
    ],
)
def test_jobctl_warns_once_and_names_the_flag_that_you_typed(clients, flags, start):
    Path("job.json").write_text(json.dumps(JOB | {"environment": {"A": "$B"}}))
    said = clients.jobctl("run", "-d", *flags.split(), code=0).err
    assert said.count("warning: ") == said.count(f"warning: {start}") == 1, said


def test_the_library_logs_the_warning_of_a_loop_or_a_batch_once(clients):
    jobs = [JOB | GPU | {"name": f"job-{n}", "input": n} for n in range(3)]
    assert clients.python(lambda own: [own.submit(job) for job in jobs]) == ["no_fitting_node"]
    assert clients.python(lambda own: own.submit_many(jobs)) == ["no_fitting_node"]


def test_ignore_is_no_setting_that_a_later_spec_could_drop(clients):
    clients.api("POST /jobs", NIGHTLY | {"ignore": ["unused_gpu"]})
    assert clients.http("POST /jobs", NIGHTLY) == []


def test_a_pipeline_keeps_its_digest():
    plain = pipeline_from_mapping(pipeline(notify=True), now_ms=0).spec
    digest, _ = dag.define(plain, keeps_defaults=True)
    assert digest == "a54c0fbb47c51daa9964b45999347b47"  # as 0.7.0 computes it


@pytest.mark.parametrize(("share", "codes"), [(0.5, []), (0.9, ["unshared_worker"])])
def test_functions_that_fit_on_one_card_need_not_share_a_worker(share, codes):
    def needing(part):
        return {"reuse": True, "resources": {"gpu": {"memory": int(CARD.memory_bytes * part)}}}

    shop = Shop()
    shop.begin("1", functions={"embed": needing(0.25), "rank": needing(share)})
    assert [notice.code for notice in shop.latest.notices] == codes


@pytest.mark.parametrize(
    ("code", "function", "warns"),
    [
        ('export async function main(city: string = "a,b", days: number = 3) {}', None, True),
        ("async function main(city, days) {}\nexport {\n  main\n};", None, True),
        ("export const run = async (a, b) => a", None, True),
        ("function run(\n  a, // one\n  b,\n) {}", None, True),
        ("export function start(a, b) {}", "start", True),
        ("export function main(ctx) {}", None, False),
        ("export function main({ input, job }, ) {}", None, False),
        ("export function main(ctx: Context<A, (b, c) => D> = make(1, 2)) {}", None, False),
        ("export function main(ctx /* a, b */) {}", None, False),
        ("function run(cmd, args) {}\nexport function main(ctx) {}", None, False),
        ("function main(a, b) {}\nmain(1, 2)", None, False),
        ("export function main(a, b) {}\nexport function start(ctx) {}", "start", False),
    ],
)
def test_only_an_entry_with_several_parameters_is_told_of_ctx_input(code, function, warns):
    notice = extra_parameters(code, function)
    assert bool(notice and "ctx.input" in notice.remedy) == warns


def test_ignore_keeps_a_cached_result(clients):
    node, ignore = clients.served.node, {"ignore": ["unused_gpu"]}
    saved = MANUAL | {"args": ["/srv/photos"], "cache": {"ttl": "1h", "version": 1}}
    clients.api("PUT /definitions/a", saved)
    clients.served.do(node.run, clients.api("POST /triggers/a/fire", {})["id"])
    clients.api("PUT /definitions/a", saved | ignore)
    again = clients.api("POST /triggers/a/fire", {})["id"]
    assert clients.api(f"GET /jobs/{again}")["reason"] == "cached"
