"""A store with an app, a PC that has a GPU, and a cloud node that has none."""

from __future__ import annotations

from actors.core import job
from actors.core.cluster import session
from actors.core.cluster.absence import recorded_room
from actors.core.deploy import progress, requests
from actors.core.deploy.contents import contents_of
from actors.core.job.apps.deployed import code_of
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.app import AppCall, AppCode, Function
from actors.model.codec import SCHEMA, encode
from actors.model.gpu import GpuGrant
from actors.model.ids import make_id
from actors.model.node import NodeRecord
from jobd.api.view_builders.deploys import deploy_view
from tests.unit.health.watched import Alerted
from tests.unit.jobs.given import NODE
from tests.unit.jobs.home import CARD, profile

PC, CLOUD = NODE, "cloud"
GPU = {"resources": {"gpu": 1}}
_RECORDS = {
    PC: NodeRecord("pc", profile=profile(cards=[CARD], types=("python",))),
    CLOUD: NodeRecord(CLOUD, profile=profile(types=("python",))),
}


def python(code, name="f", **keys):
    return {"name": name, "type": "python", "function": "f", "code": code} | keys


def schedule(name, cron="0 3 * * *"):
    return {"name": f"shop-{name}", "type": "python", "deployed": "shop/mail"} | {
        "trigger": {"cron": cron}
    }


def warm_class(code, **keys):
    return python(code, "shop-till", function="Till", methods={}, trigger={"serve": {}}, **keys)


def contents(code, definitions=(), **functions):
    """`embed` needs the GPU, and `mail` doesn't."""
    keys = {"embed": GPU, "mail": {}} | functions
    own = {name: Function(keys=each) for name, each in keys.items()}
    listed = None if definitions is None else list(definitions)
    return contents_of(AppCode([python(code)], own, listed))


class Shop(Alerted):
    def __init__(self):
        super().__init__()
        self.set_level(SCHEMA)
        for node, record in _RECORDS.items():
            self.commit(Txn((), ((keys.node(node), encode(record)),)))
            self.start_node(node)

    def start_node(self, node):
        self.commit(session.open_session(self.state, node, self.state.revision, node, self.now))

    def stop_node(self, node):
        self.commit(session.end_session(self.state, node, "lost", self.now))

    def new_id(self):
        self.minted += 1
        return make_id(self.now, self.minted)

    def get(self, key):
        entry = self.state.get(key)
        return entry and entry.record

    @property
    def app(self):
        return self.get(keys.app("shop"))

    @property
    def code(self):
        return code_of(self.state, self.app).bases[0]["code"]

    @property
    def latest(self):
        return deploy_view(self.state, "shop", ())

    def try_deploy(self, code, definitions=(), functions=None, **wishes):
        given = contents(code, definitions, **functions or {})
        who = {"principal": "deployer", "now_ms": self.now}
        return requests.begin_deploy(self.state, "shop", given, requests.Wishes(**wishes), **who)

    def begin(self, *args, **kwargs):
        self.commit(self.try_deploy(*args, **kwargs))
        self.advance()

    def deploy(self, *args, **kwargs):
        self.begin(*args, **kwargs)
        while self.latest.state == "checking":
            self.run_check()

    def try_rollback(self, number, principal="deployer"):
        code = code_of(self.state, requests.kept_version(self.state, "shop", number))
        who = {"principal": principal, "now_ms": self.now}
        return requests.roll_back(self.state, "shop", number, contents_of(code), **who)

    def rollback(self, *args):
        self.commit(self.try_rollback(*args))
        self.advance()

    def next_step(self):
        return progress.advance(self.state, "shop", (), self.now, self.new_id)

    def advance(self):
        while txn := self.next_step():
            self.commit(txn)

    def run_check(self, code=0, **ending):
        attempt = self.start_on(self.latest.job, self.spec(self.latest.job).placement.node or CLOUD)
        self.finish(attempt, "failed" if code else "succeeded", exit_code=code, **ending)
        self.advance()

    def call(self, function, **arguments):
        mark = AppCall("shop", function)
        return self.accept(type="python", app_call=mark, input=arguments, has_input=True)

    def spec(self, job_id):
        return self.get(keys.spec(job_id))

    def update(self, job_id):
        while txn := job.due(
            self.state, keys.job(job_id), now_ms=self.now, rand=0.5, describe_call=str
        ):
            self.commit(txn)

    def try_start(self, job_id, node):
        gpus = (GpuGrant(CARD.uuid, 1),) if self.spec(job_id).gpu else ()
        revision = self.state.get(keys.session(node)).revision
        return self.try_claim(job_id, node=node, session_revision=revision, gpus=gpus)

    def start_on(self, job_id, node):
        self.update(job_id)
        self.commit(self.try_start(job_id, node))
        return keys.attempt(job_id, 0, self.job(job_id).n)

    def rooms(self):
        return [recorded_room(self.state, node) for node in _RECORDS]
