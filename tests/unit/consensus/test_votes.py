"""What one voter answers, after the steps of each case. The test plays all other voters."""

from actors.core.consensus.command import encode_batch
from actors.core.consensus.group import Alive, Read, Receive, Submit, Synced, Tick, check_bounds
from actors.core.consensus.messages import (
    Accept,
    Accepted,
    BumpTo,
    ClockOf,
    Commit,
    CommitRequest,
    Fetch,
    Packet,
    Payload,
    Propose,
    ProposeAck,
    ReadClock,
    Recover,
    RecoverAck,
    RecoverNack,
)
from actors.core.consensus.recovery_of_log import found
from tests.unit.consensus.group import CLUSTER, Node, epoch_of, put
from tests.unit.tables import cases

TXN = put("k")
BYTES = encode_batch([check_bounds(TXN)])
SUBMIT, RESTART = Submit(1, TXN), "restart"


class Voter:
    """The voter `a`. A step is an input, a time for a tick, RESTART, or a sender with messages."""

    def __init__(self, names="abc"):
        self.names, self.now_ms = names, 0
        self.node = Node("a", [found(epoch_of(*names, quorum_size=len(names) // 2 + 1))])

    def play(self, *steps):
        """Return the messages of the last step, by their receivers."""
        for step in steps:
            self.before_sync, self.sent, self.done = None, {}, []
            match step:
                case int():
                    self.now_ms = step
                    self._step(Tick())
                case str():
                    self.node.boot()
                case (sender, *messages):
                    self._step(self.packet(sender, *messages))
                case _:
                    self._step(step)
        return self.sent

    def packet(self, sender, *messages, **fields):
        empty = {
            "incarnation": 1,
            "executed": 0,
            "imaged": 0,
            "clock": 0,
            "attached": (),
            "floor": 0,
        }
        header = {"cluster": CLUSTER, "epoch": 1, "replica": self.names.index(sender) + 1}
        return Receive(sender, Packet(messages=messages, **header | empty | fields))

    def _step(self, event):
        effects = self.node.chain.step(event, self.now_ms)
        for to, packet in effects.send:
            self.sent.setdefault(to, []).extend(packet.messages)
        self.sent = {to: messages for to, messages in self.sent.items() if messages}
        self.done += [*(batch.txns for batch in effects.apply), *effects.ready]
        if self.before_sync is None:
            self.before_sync = dict(self.sent)
        if effects.append:
            self.node.log += effects.append
            self._step(Synced(effects.append[-1].index))


def said(sender, *messages, **fields):
    return Voter().packet(sender, *messages, **fields)


def alive(names):
    return Alive(frozenset(names), names[0])


THEIRS, QUORUM = (2, 1, 1), (1, 2)
PROPOSED, KNOWN = ("b", Propose(THEIRS, BYTES, QUORUM, 5)), ("b", Payload(THEIRS, BYTES, QUORUM))
ACCEPTED, DECIDED = ("b", Accept(THEIRS, BYTES, QUORUM, 7, 2)), ("b", Commit(THEIRS, 7))
JOINED = ("c", Recover(THEIRS, BYTES, QUORUM, 6))
EXECUTED = said("b", Commit(THEIRS, 7, BYTES, QUORUM), clock=7)


@cases(
    {
        "it proposes at least the coordinator's timestamp": ([PROPOSED], ProposeAck(THEIRS, 5)),
        "it proposes above its clock": ([("c", BumpTo(8)), PROPOSED], ProposeAck(THEIRS, 9)),
        "it proposes for a command that it knows": ([KNOWN, PROPOSED], ProposeAck(THEIRS, 5)),
        "it accepts a ballot": ([ACCEPTED], Accepted(THEIRS, 2)),
        "it accepts a ballot again": ([ACCEPTED, ACCEPTED], Accepted(THEIRS, 2)),
        "it makes a proposal for a recovery": ([JOINED], RecoverAck(THEIRS, 1, True, 0, 0, 6)),
        "it reports its proposal": (
            [PROPOSED, RESTART, JOINED],
            RecoverAck(THEIRS, 5, False, 0, 0, 6),
        ),
        "it reports what it accepted": (
            [ACCEPTED, RESTART, JOINED],
            RecoverAck(THEIRS, 0, False, 2, 7, 6),
        ),
    }
)
def test_a_vote_is_durable_before_it_is_sent(steps, vote):
    voter = Voter()
    assert voter.play(*steps) == {steps[-1][0]: [vote]}
    assert voter.before_sync == {}


@cases(
    {
        "a repeated proposal gets the same timestamp": (
            [PROPOSED, RESTART, PROPOSED],
            {"b": [ProposeAck(THEIRS, 5)]},
        ),
        "no proposal after it has accepted a ballot": ([ACCEPTED, PROPOSED], {}),
        "no proposal after it has joined a recovery": ([JOINED, PROPOSED], {}),
        "no repeat after it has joined a recovery": ([PROPOSED, JOINED, PROPOSED], {}),
        "a lower ballot is not accepted": (
            [JOINED, RESTART, ACCEPTED],
            {"b": [RecoverNack(THEIRS, 6)]},
        ),
        "a lower recovery is not joined": (
            [JOINED, ("b", Recover(THEIRS, BYTES, QUORUM, 5))],
            {"b": [RecoverNack(THEIRS, 6)]},
        ),
        "a repeated recovery gets the same answer": (
            [JOINED, RESTART, JOINED],
            {"c": [RecoverAck(THEIRS, 1, True, 0, 0, 6)]},
        ),
        "a late proposal learns the decision": (
            [KNOWN, DECIDED, PROPOSED],
            {"b": [Commit(THEIRS, 7, BYTES, QUORUM)]},
        ),
        "so does a late ballot": (
            [JOINED, DECIDED, ACCEPTED],
            {"b": [Commit(THEIRS, 7, BYTES, QUORUM)]},
        ),
        "so does a late recovery": (
            [ACCEPTED, DECIDED, JOINED],
            {"c": [Commit(THEIRS, 7, BYTES, QUORUM)]},
        ),
        "so does a late payload": ([EXECUTED, KNOWN], {"b": [Commit(THEIRS, 7, BYTES, (1, 2, 3))]}),
        "a late decision is ignored": ([EXECUTED, DECIDED, 1000], {}),
        "an undecided command is passed on": (
            [KNOWN, ("c", CommitRequest((THEIRS,)))],
            {"c": [KNOWN[1]]},
        ),
        "an unknown command is not": ([("c", CommitRequest((THEIRS,)))], {}),
        "an accepted timestamp moves the clock": (
            [ACCEPTED, ("c", ReadClock(1))],
            {"c": [ClockOf(1, 7)]},
        ),
        "another cluster": ([said("b", PROPOSED[1], cluster="other")], {}),
        "a later epoch": ([said("b", PROPOSED[1], epoch=2)], {}),
        "another replica's number": ([said("b", PROPOSED[1], replica=3)], {}),
        "an earlier process": ([said("b", incarnation=2), PROPOSED], {}),
    }
)
def test_what_a_member_answers(steps, expected):
    assert Voter().play(*steps) == expected


OURS, FOUR = (1, 1, 1), (1, 2, 3, 4)


def acks(*timestamps):
    return [(name, ProposeAck(OURS, ts)) for name, ts in zip("bcd", timestamps, strict=False)]


def to(names, message):
    return {name: [message] for name in names}


SLOW_PATH = [SUBMIT, *acks(1, 2, 3)]
TAKEN_OVER = ("e", Recover(OURS, BYTES, FOUR, 10))


def accepted(names, ballot=1):
    return [(name, Accepted(OURS, ballot)) for name in names]


@cases(
    {
        "it asks its fast quorum": (
            [SUBMIT],
            to("bcd", Propose(OURS, BYTES, FOUR, 1)) | to("e", Payload(OURS, BYTES, FOUR)),
        ),
        "it waits for all of them": ([SUBMIT, *acks(1, 1)], {}),
        "two equal highest proposals decide": (
            [SUBMIT, *acks(1, 3, 3)],
            to("bcde", Commit(OURS, 3)),
        ),
        "a lone highest proposal needs a ballot": (
            SLOW_PATH,
            to("bcde", Accept(OURS, BYTES, FOUR, 3, 1)),
        ),
        "no proposal counts after a recovery began": ([SUBMIT, TAKEN_OVER, *acks(1, 1, 1)], {}),
        "nor after it has accepted a ballot": (
            [SUBMIT, ("e", Accept(OURS, BYTES, FOUR, 4, 10)), *acks(1, 1, 1)],
            {},
        ),
        "nor a late repeat": ([*SLOW_PATH, *acks(1)], {}),
        "two acceptances are too few": ([*SLOW_PATH, *accepted("bb")], {}),
        "three acceptances decide": ([*SLOW_PATH, *accepted("bc")], to("bcde", Commit(OURS, 3))),
        "it decides once": ([*SLOW_PATH, *accepted("bcd")], {}),
        "acceptances of another ballot": ([*SLOW_PATH, *accepted("bc", 6)], {}),
        "acceptances after a higher ballot": (
            [*SLOW_PATH, ("e", Accept(OURS, BYTES, FOUR, 3, 10)), *accepted("bc")],
            {},
        ),
        "the higher ballot's acceptances": (
            [*SLOW_PATH, ("e", Accept(OURS, BYTES, FOUR, 3, 10)), *accepted("bc", 10)],
            {},
        ),
        "acceptances that it never asked for": ([SUBMIT, *accepted("bcd")], {}),
        "an unknown command": ([*accepted("b"), *acks(1)], {}),
        "it repeats its proposal to the silent": (
            [SUBMIT, *acks(1), 50],
            to("cd", Propose(OURS, BYTES, FOUR, 1)),
        ),
        "but not at once": ([SUBMIT, 49], {}),
        "and then less often": ([SUBMIT, 100, 199], {}),
        "it repeats its ballot to the silent": (
            [*SLOW_PATH, *accepted("b"), 50],
            to("cde", Accept(OURS, BYTES, FOUR, 3, 1)),
        ),
        "it recovers when a member is lost": (
            [SUBMIT, alive("acde"), 50],
            to("bcde", Recover(OURS, BYTES, FOUR, 6)),
        ),
        "unless that member has answered": (
            [SUBMIT, *acks(1, 1), alive("acde"), 50],
            to("d", Propose(OURS, BYTES, FOUR, 1)),
        ),
        "it recovers when its patience ends": (
            [SUBMIT, 440],
            to("bcde", Recover(OURS, BYTES, FOUR, 6)),
        ),
        "a restart keeps its decision": (
            [SUBMIT, *acks(1, 1, 1), RESTART, TAKEN_OVER],
            to("e", Commit(OURS, 1, BYTES, FOUR)),
        ),
        "a restart keeps its proposal": (
            [SUBMIT, RESTART, TAKEN_OVER],
            to("e", RecoverAck(OURS, 1, False, 0, 0, 10)),
        ),
    }
)
def test_what_a_coordinator_of_five_sends(steps, expected):
    assert Voter("abcde").play(*steps) == expected


def test_a_decision_is_durable_before_it_is_sent():
    voter = Voter()
    assert voter.play(SUBMIT, *acks(1)) == to("bc", Commit(OURS, 1))
    assert voter.before_sync == {}


@cases(
    {
        "the next voter": ([], "b"),
        "not a suspect": ([alive("ac")], "c"),
        "not one that left a proposal unanswered": ([SUBMIT, 1000], "c"),
        "until it answers": ([SUBMIT, 1000, *acks(1)], "b"),
        "or makes a proposal": ([SUBMIT, 1000, PROPOSED], "b"),
        "or announces one": ([SUBMIT, 1000, KNOWN], "b"),
        "passing on another's proves nothing": (
            [SUBMIT, 1000, ("b", Payload((3, 1, 1), BYTES, QUORUM))],
            "c",
        ),
    }
)
def test_whom_a_coordinator_asks(steps, asked):
    sent = Voter().play(*steps, Submit(2, TXN))
    assert [name for name, (message,) in sent.items() if isinstance(message, Propose)] == [asked]


ASK = CommitRequest((THEIRS,))
ORPHANED = [KNOWN, alive("ac"), 50]
FOLLOWING = [Alive(frozenset("abc"), "c"), KNOWN]
PROMISED = said("b", clock=5, attached=((5, THEIRS),))


def recover(ballot):
    return Recover(THEIRS, BYTES, QUORUM, ballot)


@cases(
    {
        "a leader first asks for the outcome": ([KNOWN, 465], to("bc", ASK)),
        "and recovers after a while": ([KNOWN, 466], to("bc", recover(4))),
        "sooner if the coordinator is suspected": (ORPHANED, to("bc", recover(4))),
        "it repeats the same ballot first": ([*ORPHANED, 982], to("bc", recover(4))),
        "and a higher one after twice the time": ([*ORPHANED, 983], to("bc", recover(7))),
        "above any that it was told of": (
            [*ORPHANED, ("c", RecoverNack(THEIRS, 9)), 983],
            to("bc", recover(10)),
        ),
        "a majority's answers choose the timestamp": (
            [*ORPHANED, ("c", RecoverAck(THEIRS, 8, True, 0, 0, 4))],
            to("bc", Accept(THEIRS, BYTES, QUORUM, 8, 4)),
        ),
        "answers to an earlier ballot don't": (
            [*ORPHANED, 983, ("c", RecoverAck(THEIRS, 8, True, 0, 0, 4))],
            {},
        ),
        "nor after it has accepted a higher one": (
            [
                *ORPHANED,
                ("c", Accept(THEIRS, BYTES, QUORUM, 7, 6)),
                ("c", RecoverAck(THEIRS, 8, True, 0, 0, 4)),
            ],
            {},
        ),
        "a follower tells the leader": ([*FOLLOWING, 1863], {"b": [ASK], "c": [KNOWN[1], ASK]}),
        "and waits four times as long": ([*FOLLOWING, 1864], to("bc", recover(4))),
        "it asks for a command that others have promised": ([PROMISED, 1, 51], to("bc", ASK)),
        "but not at once": ([PROMISED, 1, 50], {}),
        "and not at every tick": ([PROMISED, 1, 51, 250], {}),
        "it asks for the bytes of a decided command": ([DECIDED, 50], to("bc", ASK)),
        "but not before they are overdue": ([DECIDED, 49], {}),
        "it asks for statements that a decided command lacks": (
            [KNOWN, DECIDED, 1, 61],
            to("bc", BumpTo(7)),
        ),
        "but not right after the decision": ([KNOWN, DECIDED, 1, 60], {}),
        "it fetches from a voter that is ahead": ([said("c", executed=1), 60], to("c", Fetch(1))),
        "only when it is stuck": ([said("c", executed=1), 59], {}),
        "one request at a time": ([said("c", executed=1), 60, 259], {}),
        "then from the next one": (
            [said("b", executed=1), said("c", executed=1), 60, 260],
            to("c", Fetch(1)),
        ),
        "never from a suspect": ([said("c", executed=1), alive("ab"), 60], {}),
    }
)
def test_what_a_voter_does_as_time_passes(steps, expected):
    assert Voter().play(*steps) == expected


FIRST_READ = (1 << 32) + 1
ANSWERED = [Read(9), ("b", ClockOf(FIRST_READ, 7))]


@cases(
    {
        "a majority has passed its timestamp": ([EXECUTED], [(TXN,)]),
        "only this voter has": ([KNOWN, DECIDED, said("b", clock=6)], []),
        "an undecided command may come first": (
            [KNOWN, DECIDED, said("b", clock=7, attached=((6, (2, 1, 2)),))],
            [],
        ),
        "a statement that omits unknown commands": (
            [KNOWN, DECIDED, said("b", clock=7, floor=1)],
            [],
        ),
        "its bytes are missing": ([DECIDED, said("b", clock=7)], []),
        "its bytes arrive": ([DECIDED, said("b", clock=7), KNOWN], [(TXN,)]),
        "a read of an idle cluster": ([Read(9), ("b", ClockOf(FIRST_READ, 0))], [9]),
        "a read ignores the answer to another": ([Read(9), ("b", ClockOf(FIRST_READ - 1, 0))], []),
        "a read waits for the highest clock": (ANSWERED, []),
        "a read follows the writes up to that clock": ([*ANSWERED, EXECUTED], [(TXN,), 9]),
        "a read waits for their bytes": ([*ANSWERED, DECIDED, said("b", clock=7)], []),
        "a read doesn't wait for later writes": (
            [*ANSWERED, ("b", Commit(THEIRS, 8)), said("b", clock=7)],
            [9],
        ),
    }
)
def test_when_a_command_is_executed_and_a_read_is_served(steps, expected):
    voter = Voter()
    voter.play(*steps)
    assert voter.done == expected


@cases(
    {
        "it asks everyone": ([Read(9)], to("bc", ReadClock(FIRST_READ))),
        "a second read waits for the next round": ([Read(9), Read(10)], {}),
        "which follows at once": (
            [Read(9), Read(10), ("b", ClockOf(FIRST_READ, 0))],
            to("bc", ReadClock(FIRST_READ + 1)),
        ),
        "it repeats the question": ([Read(9), 20], to("bc", ReadClock(FIRST_READ))),
        "it asks the others to reach the highest clock": (ANSWERED, to("bc", BumpTo(7))),
        "and repeats that": ([*ANSWERED, 20], to("bc", BumpTo(7))),
    }
)
def test_what_a_read_sends(steps, expected):
    assert Voter().play(*steps) == expected


@cases(
    {
        "nothing to do": ([0], False),
        "the others haven't heard its clock": ([alive("abc")], True),
        "only a suspect hasn't heard it": ([alive("ab"), 0], False),
        "an undecided command": ([0, KNOWN], True),
        "a burst of writes": ([0, Submit(1, TXN, more=True)], True),
        "a read that asks": ([0, Read(9)], True),
        "a read that waits": ([*ANSWERED, 0], True),
    }
)
def test_a_voter_ticks_quickly_only_while_it_has_work(steps, is_busy):
    voter = Voter()
    voter.play(*steps)
    assert (voter.node.chain.tick_ms <= 20) is is_busy


def test_the_log_keeps_an_undecided_command():
    voter = Voter()
    voter.play(PROPOSED, ("c", Payload((3, 1, 1), BYTES, QUORUM)))
    assert voter.node.chain.log_floor == len(voter.node.log) - 1
