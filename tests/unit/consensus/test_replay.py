"""What a restart makes of each log, and which commands a node keeps for those that lag."""

import pytest
from msgspec.structs import replace

from actors.core.consensus import records
from actors.core.consensus.catch_up import CatchUp
from actors.core.consensus.command import encode_batch, encode_reconfiguration
from actors.core.consensus.executed_commands import ExecutedCommand, ExecutedCommands
from actors.core.consensus.group import Behind, Receive, check_bounds
from actors.core.consensus.journal import Journal
from actors.core.consensus.messages import Commit, Fetch, Fetched, Packet
from actors.core.consensus.packing import parts
from actors.core.consensus.position import Position, encode_position
from actors.core.consensus.recovery_of_log import Recovery
from actors.core.disk.ports import LogEntry
from actors.errors import Corrupt
from tests.unit.consensus.group import CLUSTER, epoch_of, put
from tests.unit.tables import Fails, cases, outcome

THREE = epoch_of("a", "b", "c", quorum_size=2)
NEXT = replace(THREE, number=2, start=1)
DAY_MS = 86_400_000


def command(n):
    return encode_batch([check_bounds(put(str(n)))])


def begun(epoch):
    return records.EPOCH, epoch


def known(n, payload=None, *, proposal=0, accepted=0):
    payload = command(n) if payload is None else payload
    return records.PROPOSE, records.Known(
        1, (2, 1, n), payload, (1, 2), proposal, False, 0, 0, accepted
    )


def decided(n, ts):
    return records.COMMIT, records.Committed(1, (2, 1, n), ts)


def executed(n, payload=None, *, epoch=1, index=None):
    payload = command(n) if payload is None else payload
    return records.EXECUTE, records.Executed(epoch, index or n, n, (2, 1, n), payload)


def replayed(log, imaged=0, epoch=THREE):
    """Replay a log behind an on-disk state that has so many commands."""
    ids = ((2, 1, ((1, imaged),)),) if imaged else ()
    position = Position(epoch, imaged, (imaged, (2, 1, imaged)), ids, 0)
    recovery, applied = Recovery("a", CLUSTER, encode_position(position), 0), []
    for index, (kind, record) in enumerate(log, 1):
        for batch in recovery.replay(LogEntry(index, kind, records.encode_record(record))):
            applied += batch.txns
    return recovery, applied


def puts(*numbers):
    return [put(str(n)) for n in numbers]


SEALED = executed(1, encode_reconfiguration(NEXT, put("1")))
BROKEN = Fails(Corrupt, "empty or out of sequence")


@cases(
    {
        "commands in order": ([executed(1), executed(2)], 0, puts(1, 2)),
        "bytes from an earlier record": ([known(1), executed(1, b"")], 0, puts(1)),
        "what the on-disk state has is skipped": ([executed(1), executed(2)], 1, puts(2)),
        "a gap": ([executed(2)], 0, BROKEN),
        "a command without bytes": ([known(1, b""), executed(1, b"")], 0, BROKEN),
        "an unknown kind of record": ([(99, THREE)], 0, Fails(Corrupt, "unknown kind 99")),
        "the present epoch's own record": ([begun(THREE), executed(2)], 1, puts(2)),
        "a new epoch counts its ids anew": ([SEALED, executed(1, epoch=2, index=2)], 0, puts(1, 1)),
        "a new epoch's record after its change": (
            [SEALED, begun(NEXT), begun(THREE), executed(2, epoch=2)],
            0,
            puts(1, 2),
        ),
        "an earlier epoch's records are void": ([SEALED, executed(2)], 0, puts(1)),
        "an epoch after missing commands": (
            [begun(NEXT)],
            0,
            Fails(Corrupt, "starts after command 1"),
        ),
    }
)
def test_what_a_restart_applies(log, imaged, expected):
    assert outcome(lambda: replayed(log, imaged)[1]) == expected


@cases(
    {
        "by their proposals": ([known(1, proposal=5), known(2, proposal=4)], puts(2, 1)),
        "an accepted timestamp beats a proposal": (
            [known(1, proposal=1, accepted=5), known(2, proposal=4)],
            puts(2, 1),
        ),
        "a decision beats both": (
            [known(1, accepted=1), known(2, proposal=4), decided(1, 5)],
            puts(2, 1),
        ),
        "not what was executed": ([known(1), known(2), executed(1, b"")], puts(2)),
        "not what an epoch has left behind": ([known(2), SEALED], []),
        "no change of members": ([known(1, SEALED[1].command)], []),
    }
)
def test_the_undecided_writes_that_a_node_takes_when_it_goes_on_alone(log, expected):
    assert replayed(log)[0].unexecuted() == expected


def packet(*messages, incarnation=1, executed=0, imaged=0):
    return Packet(CLUSTER, 1, 2, incarnation, executed, imaged, 0, (), 0, messages)


@cases(
    {
        "all that the log has": ([executed(1), executed(2)], 2, 1, 0),
        "with later commands": ([executed(1), executed(2)], 1, 1, 0),
        "with their bytes in earlier records": (
            [begun(THREE), known(1), executed(1, b"")],
            1,
            1,
            1,
        ),
        "with those of a replayed command": ([begun(THREE), known(1), executed(1, b"")], 0, 1, 1),
        "only after a gap": ([executed(1), executed(3)], 3, 3, 1),
        "only after lost bytes": ([executed(1), executed(2, b""), executed(3)], 3, 3, 2),
        "nothing if the newest is missing": ([executed(1)], 2, 3, 1),
    }
)
def test_the_commands_that_a_restarted_voter_can_pass_on(log, imaged, oldest, log_floor):
    chain = replayed(log, imaged)[0].finish(len(log), 2)
    ((_, answer),) = chain.step(Receive("b", packet(Fetch(1))), 0).send
    assert (answer.messages[0].oldest, chain.log_floor) == (oldest, log_floor)


@cases(
    {
        "one of three": (THREE, "voter", 0),
        "the only voter": (epoch_of("a", quorum_size=1), "solo", 0),
        "not a member": (epoch_of("b", "c", quorum_size=1), "learner", 0),
    }
)
def test_a_restarted_node_resumes_its_role(epoch, role, log_floor):
    chain = replayed([executed(1)], epoch=epoch)[0].finish(1, 2)
    assert (chain.status(0).role, chain.log_floor) == (role, log_floor)


def kept(*first_records):
    commands = ExecutedCommands()
    for n, record in enumerate(first_records, 1):
        commands.add(ExecutedCommand(1, n, (2, 1, n), b"1234"), record)
    return commands


def test_the_log_is_needed_from_the_earliest_record_of_any_kept_command():
    commands, needed = kept(5, 3, 7), []
    for upto in range(4):
        commands.drop(upto)
        needed.append((commands.first_record, commands.find((2, 1, 2)) is not None))
    assert needed == [(3, True), (3, True), (7, False), (None, False)]
    commands = kept(5)
    commands.begin_epoch()
    assert (commands.first_record, commands.find((2, 1, 1)), commands.oldest) == (None, None, 1)


@pytest.mark.parametrize(("max_bytes", "count"), [(0, 1), (7, 1), (8, 2), (99, 3)])
def test_an_answer_has_the_commands_that_fit_and_at_least_one(max_bytes, count):
    assert len(kept(1, 2, 3).since(1, max_bytes)) == count


@cases(
    {
        "the member that lags most": ({"b": 4, "c": 6}, 0, 4),
        "this node itself": ({"b": 20, "c": 20}, 0, 9),
        "a member that was never heard": ({"b": 4}, 0, 0),
        "a member that is long silent": ({"b": 4, "c": 6}, DAY_MS, 4),
        "a worker that slept for a night": ({"b": 4, "c": 6, "w": 2}, DAY_MS - 1, 2),
        "not a worker that is gone for a day": ({"b": 4, "c": 6, "w": 2}, DAY_MS, 4),
    }
)
def test_for_whom_commands_are_kept(imaged, now_ms, upto):
    catch_up = CatchUp(kept())
    for node, index in imaged.items():
        catch_up.heard(node, packet(imaged=index), 0)
    assert catch_up.kept_from("abc", "a", 9, now_ms) == upto


def test_a_node_only_falls_back_by_restarting():
    catch_up, seen = CatchUp(kept(1, 2)), []
    for incarnation, count in ((2, 3), (2, 1), (1, 9), (3, 2)):
        catch_up.heard("b", packet(incarnation=incarnation, executed=count), 0)
        seen.append((catch_up.executed("b"), catch_up.ahead()))
    assert seen == [(3, ["b"]), (3, ["b"]), (3, ["b"]), (2, [])]


@cases(
    {
        "no voter has the commands": (
            {"b": Fetched(1, (), 2), "c": Fetched(1, (), 2)},
            Behind("c", 0),
        ),
        "one voter may have them": ({"b": Fetched(1, (), 2)}, None),
        "one still has the next": ({"b": Fetched(1, (), 2), "c": Fetched(1, (), 1)}, None),
        "one answers an old question": ({"b": Fetched(1, (), 2), "c": Fetched(0, (), 2)}, None),
    }
)
def test_when_a_worker_needs_a_snapshot(answers, expected):
    catch_up = CatchUp(kept())
    catch_up.question(["b", "c"], 0, is_learner=True)
    for sender, answer in answers.items():
        catch_up.too_old(sender, answer, 0)
    assert catch_up.take_behind() == expected


@cases(
    {
        "its voter may answer any moment": (["b", "c"], 999, None),
        "its voter has been silent for a second": (["b", "c"], 1000, ("c", Fetch(1))),
        "its voter is suspected": (["c"], 200, ("c", Fetch(1))),
        "no voter is alive": ([], 1000, None),
    }
)
def test_when_a_worker_asks_again(voters, now_ms, expected):
    catch_up = CatchUp(kept())
    assert catch_up.question(["b", "c"], 0, is_learner=True) == ("b", Fetch(1))
    assert catch_up.question(voters, now_ms, is_learner=True) == expected


@cases(
    {
        "no message still carries a statement": ([], [0]),
        "small messages share a packet": ([0, 0, 0], [3]),
        "two halves fill a packet": ([2**19 - 128] * 3, [2, 1]),
        "a large message goes alone": ([2**20, 0, 0], [1, 2]),
    }
)
def test_how_messages_are_packed(sizes, counts):
    commits = [Commit((1, 1, 1), 1, bytes(size)) for size in sizes]
    answers = [Fetched(1, ((1, 1, (1, 1, 1), bytes(size)),), 1) for size in sizes]
    assert [len(part) for part in parts(commits)] == [len(p) for p in parts(answers)] == counts


def test_lazy_records_are_written_once_they_add_up():
    journal = Journal(0)
    journal.append(9, bytes(256 * 1024), lazy=True)
    assert not journal.take()
    journal.append(9, b"x", lazy=True)
    assert len(journal.take()) == 2 and not journal.is_idle
    journal.synced(2)
    journal.append(5, b"x")
    assert not journal.is_idle
