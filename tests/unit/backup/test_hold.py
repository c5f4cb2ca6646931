"""A restore's hold (`cluster/hold.py`), and a worker that is ahead (`outages/newer_state.py`)."""

from contextlib import closing

import msgspec
import pytest

from actors import addresses
from actors.controllers import consumers
from actors.core import job
from actors.core.cluster import adoption, hold, node_state, restore, session
from actors.core.cluster.peers import Peers
from actors.core.job import task_set
from actors.core.job.outages import newer_state
from actors.core.job.outages.newer_state import Differences, Verdict
from actors.core.security import authority
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.certificate import Authority, CertificateRequest, Issued, NodeCertificate
from actors.model.client_key import ClientKey
from actors.model.codec import RECORD_TYPES, SCHEMA, encode
from actors.model.event import Event
from actors.model.hook import Delivery
from actors.model.level import Level
from actors.model.module import Module
from actors.model.node import NodeRecord
from actors.model.provider import Provider
from actors.model.restore import Restore
from actors.model.retention import RetentionPolicy
from actors.model.topic import Cursor
from actors.runtime import SimHost
from tests.sim.consumers.world import World
from tests.unit.jobs.given import NODE
from tests.unit.jobs.home import Home
from tests.unit.limits.node import JOB, ControlledNode


def nothing(_):
    pass


class Restored(Home):
    """A cluster whose worker `NODE` runs a job, and has kept the state `old`."""

    def __init__(self, *, with_hold=True, has_worker=True, before=nothing, meanwhile=nothing):
        super().__init__()
        self.set_level(SCHEMA)
        record = NodeRecord("pc", worker=True)
        self.commit(node_state.describe(self.state, NODE, record, now_ms=1))
        self.attempt = self.claim(self.accept(name="training"))
        self.mail = self.accept(name="mail")
        self.write("kv/n/k", b"1")
        before(self)
        old, self.backup = self.state, self.state.revision
        rows = [(key, *old.raw(key)) for kind in RECORD_TYPES for key, _ in old.scan(f"{kind}/")]
        meanwhile(self)
        self.old, self.state = old, State()
        self.state.restore(restore.leaped(self.backup), rows, b"")
        times = {"made_ms": self.now, "now_ms": self.now}
        for txn in restore.starting_txns(
            self.state, cluster="c", backup=self.backup, sealing=(), hold=with_hold, **times
        ):
            self.commit(txn)
        for node in ("cloud",) if has_worker else ("cloud", NODE):
            self.commit(restore.succession(self.state, node, NodeRecord(node), "new", self.now))

    def write(self, key, value):
        self.commit(Txn((), ((key, value and encode(value)),)))

    def differences(self):
        records = newer_state.backup_records(self.state, self.backup)
        return newer_state.differences(self.old, records)


@pytest.mark.parametrize(
    "end",
    [
        lambda view: session.open_session(view, NODE, 9, "pc", 5),
        lambda view: hold.give_up(view, NODE, 5),
        lambda view: hold.release(view, 5),
    ],
    ids=["the worker follows", "it is removed", "the hold is released"],
)
def test_a_hold_keeps_a_workers_attempts_until_it_ends(end):
    new = Restored()
    assert hold.is_on_hold(new.state) and job.due_at(new.state, new.attempt) is None
    new.commit(end(new.state))
    assert not hold.is_on_hold(new.state) and not hold.awaited_workers(new.state)


HELD = Txn((), ((keys.RESTORE, encode(Restore({}, with_hold=True, awaited=()))),))


def test_schedules_triggers_and_hooks_wait_for_the_release():
    with closing(ControlledNode()) as node:
        node.call("PUT", "/schedules/s", {**JOB, "name": "s", "trigger": {"cron": "* * * * *"}})
        node.call("POST", "/jobs", {**JOB, "name": "t", "trigger": {"event": "a:b"}})
        node.call("PUT", "/hooks/h", {"on": ["a:b"], "job": JOB})
        node.do(node.node.commit, Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
        node.do(node.node.commit, HELD)
        node.call("POST", "/events", {"type": "a:b"})
        node.pass_time(61)
        assert node.stored("job") == []
        node.call("POST", "/cluster/release")
        node.pass_time(2)
        assert len(node.stored("job")) == 3


def test_consumers_wait_for_the_release(monkeypatch):
    steps, host, state = [], SimHost(1), World(0).state
    monkeypatch.setattr(consumers.Consumers, "_act", lambda *_: steps.append(1) or ())
    state.apply(HELD)
    host.spawn(lambda: consumers.Consumers(state, Peers("n")), addresses.CONSUMERS)
    host.run_for(5)
    assert not steps
    state.apply(hold.release(state, 5))
    host.run_for(2)
    assert steps


def test_clients_keep_the_local_listener_of_a_worker_that_awaits_its_adoption():
    """`backup create --from` needs it if the worker turns out to be ahead."""
    new, ca = Restored(), Authority(b"ca", ())
    request = CertificateRequest(b"", (), (), ("192.168.1.2:8444",))
    certificate = NodeCertificate(request, Issued(b"", ca.fingerprint, 0, 1 << 50))
    new.write(keys.AUTHORITY, ca)
    for node in (NODE, "cloud"):
        new.write(keys.certificate(node), certificate)
    assert list(authority.due(new.state, new.now)) == ["cloud"]


def test_a_worker_of_0_4_0_keeps_its_state_until_it_can_read_the_new_one():
    new = Restored()
    new.commit(adoption.adopt(new.state, NODE, 5))
    asks = (msgspec.convert({}, adoption.AskDescent), adoption.AskDescent(SCHEMA))
    assert [adoption.descent(new.state, "d", NODE, ask).is_adopted for ask in asks] == [False, True]


def test_a_rehearsal_without_workers_holds_until_its_release():
    new = Restored(has_worker=False)
    assert hold.hold_text(new.state).endswith("until you run `jobctl cluster release`")
    new.commit(hold.release(new.state, 5))
    assert not hold.is_on_hold(new.state)


def test_a_restore_without_a_hold_ends_the_hold_of_its_backup():
    new = Restored()
    for txn in restore.starting_txns(
        new.state, cluster="d", backup=7, sealing=(), made_ms=5, now_ms=5
    ):
        new.commit(txn)
    assert not hold.is_on_hold(new.state)
    assert new.state.get(keys.RESTORE).record.revisions == {"c": new.backup, "d": 7}


@pytest.mark.parametrize(
    ("meanwhile", "line"),
    [
        (lambda old: old.finish(old.claim(old.mail)), "run again or count as lost: mail"),
        (lambda old: old.finish(old.attempt), "run again or count as lost: training"),
        (lambda old: old.write(keys.job(old.mail), None), "run again or count as lost: mail"),
        (lambda old: old.accept(name="later"), "that are forgotten: later"),
        (lambda old: old.write("kv/n/k", b"2"), "changes are forgotten: kv/n/k"),
        (lambda old: old.write("kv/n/k", None), "that return: kv/n/k"),
    ],
)
def test_a_worker_names_what_its_adoption_would_undo(meanwhile, line):
    (found,) = Restored(meanwhile=meanwhile).differences()
    assert found.endswith(line)


@pytest.mark.parametrize(
    ("key", "record"),
    [
        (keys.module("lib"), Module("digest", 1, 1)),
        (keys.provider("ci"), Provider("issuer", "audience", False, (), 1)),
        (keys.client_key("robot"), ClientKey(b"key", 1)),
        (keys.RETENTION, RetentionPolicy(1, 1, 1, 1)),
        (keys.AUTHORITY, Authority(b"ca", ())),
        ("cursor/orders/billing", Cursor(5)),
    ],
)
def test_a_worker_is_ahead_for_every_record_that_users_write(key, record):
    new = Restored(meanwhile=lambda old: old.write(key, record))
    assert new.differences() == (f"records whose changes are forgotten: {key}",)


def test_a_fan_out_counts_as_repeated_once_one_of_its_tasks_has_run():
    def before(old):
        old.mails = old.accept(name="mails", tasks=3)
        old.commit(task_set.advance(old.state, old.mails, old.now))
        old.claim(old.mails, 0)

    new = Restored(before=before, meanwhile=lambda old: old.finish(old.claim(old.mails, 1)))
    assert new.differences() == ("jobs that run again or count as lost: mails",)


@pytest.mark.parametrize(
    ("then", "now", "found"),
    [
        ("pending", "delivered", ("hooks that send a message again: shop",)),
        ("pending", None, ("hooks that send a message again: shop",)),
        (None, "pending", ("hooks whose unsent messages are forgotten: shop",)),
        ("pending", "pending", ()),
        ("delivered", None, ()),
    ],
)
def test_a_worker_names_the_hooks_whose_messages_would_be_repeated_or_lost(then, now, found):
    def writing(state):
        event = Event(1, 0, 1, "order:paid", "")
        record = state and Delivery(event=event, state=state, created_ms=1, due_ms=1)
        return lambda old: old.write(keys.delivery("shop", 1, 0), record)

    assert Restored(before=writing(then), meanwhile=writing(now)).differences() == found


def test_a_worker_is_not_ahead_for_records_that_users_never_see():
    assert Restored(meanwhile=lambda old: old.join("cloud", None)).differences() == ()


def test_the_restored_clusters_own_writes_neither_hide_nor_add_a_difference():
    """In gardener/etcd-backup-restore#1045, such writes hid newer ones that had to be applied."""
    new = Restored(with_hold=False, meanwhile=lambda old: old.finish(old.claim(old.mail)))
    before = new.differences()
    new.commit(job.cancel(new.state, new.mail, "", new.now))
    new.accept(name="after the restore")
    new.write("kv/n/other", b"1")
    assert new.differences() == before != ()


@pytest.mark.parametrize(
    ("with_hold", "insists", "may_follow"),
    [(True, None, False), (True, True, True), (False, None, True), (False, False, False)],
)
def test_a_worker_that_is_ahead_follows_only_if_the_admin_insists(with_hold, insists, may_follow):
    new = Restored(with_hold=with_hold)
    if txn := newer_state.choose(new.state, NODE, 5, insists=insists):
        new.commit(txn)
    assert newer_state.record(new.state, NODE, Differences(()), 5) == Verdict(True)
    new.commit(newer_state.record(new.state, NODE, ahead := Differences(("jobs",)), 5))
    assert newer_state.record(new.state, NODE, ahead, 5) == Verdict(may_follow)
