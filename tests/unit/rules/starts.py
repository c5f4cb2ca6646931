"""Start a job of each type in each way on the in-memory node, with files from each source.

`Site` plays the controllers and the slots. What a job leaves behind is up to the rule's test.
"""

from __future__ import annotations

import json
import threading
from contextlib import contextmanager, nullcontext
from datetime import UTC, datetime
from itertools import product
from pathlib import Path
from typing import NamedTuple

import yaml
from msgspec.structs import replace

from actors.core import schedule
from actors.core.consumer.advance import Known, advance
from actors.core.consumer.consumer import consumer_at
from actors.core.consumer.window import Seen, Window
from actors.core.deploy.progress import advance as deploy
from actors.core.job import Ending, due
from actors.core.security.job_token import job_token
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.txn import Txn
from actors.core.supervisor.isolation import IMAGE_BUILDS, ISOLATED_JOBS
from actors.core.trigger import SearchResult, fire
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.event import Event
from actors.model.node import NodeRecord
from actors.model.session import Session
from jobd.client import Client
from jobd.client.sent_files import sent_values
from jobd.notices import log_notice, reporting_to
from tests.unit.cli.pools import BIG, lease
from tests.unit.memory.topics import topics_of
from tests.unit.rules.work import Work, on_terminal, open_tasks, set_level

DAY_MS = 86_400_000
WORKER = "pc"
PROJECT = {
    "main.py": "def run(): ...\n",
    "main.js": "export const run = () => 1\n",
    "main.wasm": "\0asm\1\0\0\0",
    "Dockerfile": "FROM alpine\nCOPY . .\n",
    "requirements.txt": "six==1.16.0\n",
    ".python-version": "3.11\n",
    ".gitignore": "*.json\n",
}
_COMMAND = {"type": "command", "cmd": "true"}
# The flags of each type, and the keys that do the same.
TYPES = {
    "command": ("-- true", _COMMAND),
    "isolated": ("--set isolated=true -- true", _COMMAND | {"isolated": True}),
    "container": ("--image alpine", {"type": "container", "image": "alpine"}),
    "built container": ("--build .", {"type": "container", "build": "."}),
    "python": ("-t python main.py", {"type": "python", "module": "main.py", "function": "run"}),
    "js": ("-t js --module main.js", {"type": "js", "module": "main.js"}),
    "wasm": ("-t wasm main.wasm", {"type": "wasm", "module": "main.wasm"}),
}
FLAGS = {"--send": "--send .", "--project": "--project .", "--workspace": "--workspace ."}
FILES = (*FLAGS, "--build", "spec file", "printed spec", "library", "deploy")
PLACES = {"only node": {}, "worker": {"node": WORKER}, "pool": {"pool": "big"}}
CLIENTS = ("terminal", "pipe", "python", "http")


class Site:
    """A project in the current folder, and its cluster. `said` has all that clients have shown."""

    def __init__(self, served, jobctl, caplog, case):
        self.served, self.node, self.case = served, served.node, case
        self._jobctl, self._caplog = jobctl, caplog
        self.said, self.ran = [], []
        self.has_stayed = False  # whether jobctl has followed work to its end
        self.end = lambda attempt: Ending("succeeded", "exit", 0)
        for name, text in PROJECT.items():
            Path(name).write_text(text)
        set_level(served, SCHEMA)
        self.node.executors = (*JOB_TYPES, ISOLATED_JOBS, IMAGE_BUILDS)
        self.put(keys.node("n1"), NodeRecord("n1", level=SCHEMA))
        if case.place == "worker":
            self.node.workers = (WORKER,)
            self.put(keys.node(WORKER), NodeRecord(WORKER, level=SCHEMA))
            self.put(keys.session(WORKER), Session("up", 1, self.node.clock.time_ms, WORKER))
        if case.place == "pool":
            kind = "kubernetes" if case.type == "container" else "ray"
            self.node.pools["big"] = replace(BIG, kind=kind)
            lease(served, "n1")

    # The clients

    def jobctl(self, *words):
        self.has_stayed |= "--follow" in words
        if self.case.client == "terminal":
            self.said.append(on_terminal(self._jobctl, *words, code=0))
        else:
            self.said.append(self._jobctl(*words, code=0).both)

    def python(self, call):
        self._caplog.clear()
        # A new audience has yet to see the warnings that appear only once.
        with reporting_to(log_notice), Client(self.served.url, token=self.served.token) as client:
            result = call(client)
        self.said += [f"warning: {message}" for message in self._caplog.messages]
        return result

    def http(self, request, body=None, **options):
        answer = self.served.api(*request.split(), body, **options)
        assert answer.status < 300, answer.body
        listed = answer.json.get("notices") or answer.json.get("warnings", ())
        self.said += [f"warning: [{each['code']}]" for each in listed if not each.get("ignored")]
        return answer.json

    def command(self, line, call, request, body=None):
        """Do the same in any client. jobctl stays until the work has finished."""
        if self.case.client == "python":
            self.python(call)
        elif self.case.client == "http":
            self.http(request, body)
        else:
            with self.running():
                self.jobctl(*line.split(), "--follow")

    @contextmanager
    def unheard(self):
        before = len(self.said)
        yield
        del self.said[before:]

    # The sources of files

    def flags(self, more):
        settings = [f"--set={key}={json.dumps(value)}" for key, value in more.items()]
        files = FLAGS.get(self.case.files, "")
        if self.case.files == "printed spec" and self.case.has_folder:
            files = FLAGS["--send"]
        return [*settings, *files.split(), *TYPES[self.case.type][0].split()]

    def spec(self, more):
        """Return the keys of the job, for a spec that may embed them."""
        if self.case.files == "printed spec":
            with self.unheard():
                self.jobctl("job", "create", "draft", *self.flags(more | {"trigger": "manual"}))
            printed = yaml.safe_load(self._jobctl("get", "draft", "--spec", code=0).text)
            self._jobctl("delete", "draft", "--yes", code=0)
            return {key: value for key, value in printed.items() if key not in ("name", "trigger")}
        job = TYPES[self.case.type][1] | ({"files": ["."]} if self.case.has_folder else {}) | more
        if self.case.files == "spec file" or job["type"] not in ("python", "js", "wasm"):
            return job
        if job["type"] == "wasm":  # the library reads no module
            self._jobctl("module", "put", "main.wasm", "--name", "main", code=0)
            return job | {"module": "main"}
        return job | {"code": Path(job["module"]).read_text()}

    def uploaded(self, spec):
        return self.python(lambda client: client.run(sent_values(spec)))

    def send(self, document, line, call, *flags):
        if self.case.files == "library":
            self.python(lambda client: call(client, document))
        else:
            Path("work.json").write_text(json.dumps(document))
            self.jobctl(*line.split(), "-f", "work.json", *flags)

    def submit(self, more, *flags, trigger=None):
        """Submit the job, or save it with a trigger."""
        when = {"trigger": trigger} if trigger else {}
        if self.case.has_flags:
            self.jobctl("job", "create", "work", *flags, *self.flags(more | when))
        else:
            job = {"name": "work"} | self.spec(more) | when
            self.send(job, "apply" if _defines(trigger) else "job create", Client.submit, *flags)

    # The cluster

    def put(self, key, record):
        self.served.do(self.node.commit, Txn((), ((key, encode(record)),)))

    def decide(self, function, *arguments):
        """Commit a controller's next decision, and return whether it had one."""

        def commit():
            txn = function(self.node.state, *arguments, now_ms=self.node.clock.time_ms)
            return bool(txn and self.node.commit(txn))

        return self.served.do(commit)

    def claim(self, job_id, task=0):
        return self.node.start(job_id, task, WORKER if self.case.place == "worker" else "")

    def finish(self, job_id, task=0):
        self.node.end(attempt := self.claim(job_id, task), self.end(attempt))

    def run(self):
        """Run all jobs, and the work that follows from them."""

        def run_all():
            while tasks := open_tasks(self.node):
                self.finish(*tasks[-1])
                self.ran.append(tasks[-1][0])

        self.served.do(run_all)

    @contextmanager
    def running(self):
        """Run jobs while a client waits for them."""
        is_over, errors = threading.Event(), []

        def keep_running():
            try:
                while not is_over.wait(0.005):
                    self.run()
            except Exception as error:
                errors.append(error)
                self.served.stop_serving()

        (thread := threading.Thread(target=keep_running)).start()
        try:
            yield
        finally:
            is_over.set()
            thread.join()
            assert not errors, errors

    def start(self, more):
        """Run the job with these further keys, and return the work that you would look at."""
        placement, before = PLACES[self.case.place], len(self.ran)
        is_placed = placement and self.case.start != "broadcast"
        STARTS[self.case.start].play(self, more | ({"placement": placement} if is_placed else {}))
        self.run()
        assert len(self.ran) > before
        job = self.served.api("GET", f"/jobs/{self.ran[-1]}").json
        cause = self.node.state.get(keys.job(job["id"])).record.cause
        assert (cause.kind if cause else "request") == STARTS[self.case.start].cause
        if job["run"]:
            return Work("run", job["run"])
        return Work("broadcast", job["broadcast"]) if job["broadcast"] else Work("job", job["id"])


@contextmanager
def site_of(served, jobctl, caplog, case):
    with (
        topics_of(served, Path("../topics").absolute())
        if case.start == "consumer"
        else nullcontext()
    ):
        yield Site(served, jobctl, caplog, case)


def _defines(trigger):
    return bool(trigger) and "delay" not in trigger


def _by_hand(site, more):
    if site.case.files == "deploy":
        version = {"bases": [site.uploaded({"name": "shop"} | site.spec(more))], "now": True}
        site.http("PUT /apps/shop/deploy", version | {"functions": {"run": {}}})
        while site.decide(
            lambda state, now_ms: deploy(state, "shop", (), now_ms, site.node.new_id)
        ):
            pass
        site.http("POST /apps/shop/functions/run", {})
        return
    with site.running():
        site.submit(more, *site.case.staying)


def _later(site, more):
    site.submit(more, trigger={"delay": "1h"})
    site.node.clock.time_ms += DAY_MS
    (key,) = (key for key, job in site.node.state.scan(keys.JOBS) if job.record.due_ms > 0)
    site.decide(lambda state, now_ms: due(state, key, now_ms=now_ms, rand=0, describe_call=str))


def _saved(site, more):
    site.submit(more, trigger="manual")
    site.command(
        "start work", lambda client: client.triggers.fire("work"), "POST /triggers/work/fire", {}
    )


def _scheduled(site, more):
    site.submit(more, trigger={"cron": "0 3 * * *"})
    site.node.clock.time_ms = site.node.state.get(keys.schedule("work")).record.next_ms
    site.decide(schedule.due, keys.schedule("work"))


def _backfilled(site, more):
    site.submit(more, trigger={"cron": "0 3 1 1 *"})
    year = datetime.fromtimestamp(site.node.clock.time_ms / 1000, UTC).year - len(site.ran) - 1
    days = {"from": f"{year}-01-01T00:00:00Z", "to": f"{year}-01-02T00:00:00Z"}
    site.http("POST /schedules/work/backfill", days)
    while site.decide(schedule.due, keys.schedule("work")):
        pass


def _emit(site, key):
    site.http("POST /events", {"type": "order:made"})
    event = Event(site.node.state.revision, 0, site.node.clock.time_ms, "order:made", "", {})
    found = SearchResult([event], event.place)
    site.decide(
        lambda state, now_ms: fire(state, key, found, new_id=site.node.new_id, now_ms=now_ms)
    )


def _on_event(site, more):
    site.submit(more, trigger={"event": "order:made"})
    _emit(site, keys.trigger("work"))


def _by_hook(site, more):
    hook = {"name": "work", "on": "order:made", "job": {"name": "work"} | site.spec(more)}
    site.send(hook, "apply", lambda client, spec: client.hooks.put("work", spec))
    _emit(site, keys.hook("work"))


def _by_webhook(site, more):
    site.submit(more, trigger={"webhook": {"path": "work", "auth": {"scheme": "none"}}})
    site.http("POST /webhooks/work", {})


def _consumed(site, more):
    site.served.api("PUT", "/streams/orders", {})
    site.submit(more, trigger={"stream": {"topic": "orders", "batch_size": 1}})

    def take(state, count, now_ms):
        ((key, cursor),) = state.scan(keys.CURSORS)
        end = cursor.record.end
        window = Window(end, end + count, 0, (Seen(end, 1, None),) * count, ((end + count, 0),))
        consumer = consumer_at(state, key)
        return advance(state, consumer, Known(window), new_id=site.node.new_id, now_ms=now_ms).txn

    site.decide(take, 1)
    site.run()
    site.decide(take, 0)  # a job may be evicted only once its consumer has seen it end


def _as_step(site, more, **of_step):
    pipeline = {"name": "work", "jobs": {"a": site.spec(more) | of_step}}
    site.send(pipeline, "apply", lambda client, spec: client.pipelines.put("work", spec))
    site.command(
        "start work",
        lambda client: client.pipelines.trigger("work"),
        "POST /pipelines/work/trigger",
        {},
    )


def _as_map(site, more):
    _as_step(site, more, map={"over": [1, 2]})


def _as_sweep(site, more):
    more = more | {"input": {"n": "{n}"}}
    if site.case.files == "library":
        site.python(lambda client: client.submit_many([{"name": "work"} | site.spec(more)] * 2))
    else:
        site.submit(more, "--sweep", "n=1,2")


def _called(site, more):
    function = TYPES["python"][1] | {"name": "parent", "code": PROJECT["main.py"], "durable": True}
    parent = site.http("POST /jobs", function)["id"]
    attempt = site.served.do(site.node.start, parent)
    call = {"attempt": 1, "number": 1, "digest": "1"}
    call["action"] = site.uploaded({"name": "work"} | site.spec(more))
    site.http(f"POST /jobs/{parent}/calls", call, token=job_token(site.node.state, attempt))
    child = site.node.state.get(keys.call(parent, 1)).record.job
    site.served.do(site.finish, child)
    site.served.do(site.node.end, attempt, Ending("succeeded", "exit", 0))
    site.ran.append(child)


def _as_broadcast(site, more):
    targets = {"exclude": ["n1"]} if site.case.place == "worker" else {}
    spec = {"name": "work", "broadcast": {"targets": targets}} | site.spec(more)
    with site.running():
        site.send(
            spec, "broadcast run", lambda own, spec: own.broadcasts.start(spec), *site.case.staying
        )


def _again(site, more, *, resume=False):
    site.submit(more)
    ((job_id, _),) = site.served.do(open_tasks, site.node)
    failure = Ending("failed", "exit", 1, has_saved=True)
    site.served.do(lambda: site.node.end(site.claim(job_id), failure))
    site.command(
        f"retry {job_id} {'--resume' if resume else ''}",
        lambda client: client.retry(job_id, resume=resume),
        f"POST /jobs/{job_id}/retry?resume={json.dumps(resume)}",
        {},
    )


def _resumed(site, more):
    has_folder = site.case.files == "--workspace"
    _again(site, more if has_folder else more | {"checkpoint": {}}, resume=True)


class Start(NamedTuple):
    play: object
    cause: str  # of the job
    trigger: str = ""  # the field of the spec's trigger
    has_flags: bool = True  # or else only a spec can describe it


STARTS = {
    "hand": Start(_by_hand, "request"),
    "delay": Start(_later, "request", "delay_ms"),
    "start": Start(_saved, "request", "manual"),
    "schedule": Start(_scheduled, "schedule", "recurrence"),
    "backfill": Start(_backfilled, "backfill", "recurrence"),
    "event": Start(_on_event, "event", "events"),
    "webhook": Start(_by_webhook, "webhook", "webhook"),
    "consumer": Start(_consumed, "stream", "stream"),
    "hook": Start(_by_hook, "hook", has_flags=False),
    "step": Start(_as_step, "run", has_flags=False),
    "map": Start(_as_map, "run", has_flags=False),
    "sweep": Start(_as_sweep, "request"),
    "call": Start(_called, "job", has_flags=False),
    "broadcast": Start(_as_broadcast, "broadcast", has_flags=False),
    "retry": Start(_again, "retry"),
    "resume": Start(_resumed, "retry"),
}


class Case(NamedTuple):
    type: str
    files: str
    start: str
    place: str
    client: str

    @property
    def has_flags(self):
        return self.files.startswith("--")

    @property
    def has_folder(self):
        return JOB_TYPES[TYPES[self.type][1]["type"]].files not in ("", "modules")

    @property
    def staying(self):
        """The flags with which jobctl stays until the work has finished."""
        return ["--follow"] if self.client in ("terminal", "pipe") else []

    @property
    def is_accepted(self):
        if self.has_flags and not STARTS[self.start].has_flags:
            return False
        if self.start == "call" and self.files != "library":
            return False
        if self.start == "resume" and self.type in ("js", "wasm"):
            return False
        if self.start == "broadcast" and self.place == "pool":
            return False
        if self.place == "pool" and self.type not in ("command", "container", "python"):
            return False
        if self.files == "--workspace":
            is_one_job = self.start in ("hand", "delay", "retry", "resume")
            return is_one_job and self.type in ("command", "isolated") and self.place != "pool"
        if self.files == "--project":
            return self.type in ("command", "isolated", "python")
        if self.files == "deploy":
            return (self.type, self.start) == ("python", "hand")
        return self.files != "--build" or self.type == "built container"


def accepted_cases():
    cases = (Case(*values) for values in product(TYPES, FILES, STARTS, PLACES, CLIENTS))
    return [case for case in cases if case.is_accepted]
