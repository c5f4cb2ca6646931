"""A partition's copies and its owner: what is taken, what is acknowledged, and who owns it next."""

from msgspec.structs import replace

from actors.core.ownership.homes import ranked
from actors.core.topic import grants
from actors.core.topic.copy import Copy, first_safe_epoch
from actors.core.topic.messages import AppendBatches, CopyState, Seal
from actors.core.topic.owner import Behind, Owner
from actors.core.topic.port import LogState
from actors.model.node import NodeRecord
from actors.model.session import Session
from actors.model.topic import Grant
from tests.unit.tables import cases, stored
from tests.unit.topics.given import batch_at

A, B, C, D = NODES = ranked(("n1", "n2", "n3", "n4"), "p")  # in the order of preference
GRANT = Grant("t", 2, 1, A, 1, (A, B, C))
LOG = LogState(1, ((1, 0),), 0, 5, is_whole=True)
SEALED = replace(LOG, promised=2)
BEGUN = replace(SEALED, epochs=((1, 0), (2, 5)))


def append(base, end, epochs=BEGUN.epochs, start=0):
    return AppendBatches(2, epochs, start, base, end, b"")


@cases(
    {
        "the next records": (BEGUN, append(5, 7, ()), replace(BEGUN, end=7)),
        "a new epoch's marker": (SEALED, append(5, 5), BEGUN),
        "records without the marker that it lacks": (SEALED, append(5, 7, ()), None),
        "an epoch below its promise": (replace(BEGUN, promised=3), append(5, 7), None),
        "a gap": (BEGUN, append(6, 7), None),
        "a gap that retention has made": (
            BEGUN,
            append(6, 7, start=6),
            LogState(2, ((2, 5),), 6, 7, True),
        ),
        "its own start stays": (
            replace(BEGUN, start=2),
            append(5, 7),
            replace(BEGUN, start=2, end=7),
        ),
        "a suffix that the owner lacks is replaced": (
            replace(SEALED, end=9),
            append(5, 6),
            replace(BEGUN, end=6),
        ),
        "a blank copy is not whole halfway": (
            LogState(),
            append(0, 3),
            LogState(2, ((1, 0),), 0, 3),
        ),
        "but once it has the marker": (LogState(), append(0, 5), BEGUN),
        "a lagging copy stays whole": (
            replace(SEALED, end=2),
            append(2, 3),
            replace(SEALED, end=3),
        ),
    }
)
def test_what_a_copy_takes(log, sent, expected):
    copy = Copy("p", log, 2)
    copy.take(sent)
    assert [write.state for write in copy.writes] == ([expected] if expected else [])


@cases(
    {
        "a later epoch": (LOG, 2, [2], 1),
        "the same epoch": (LOG, 1, [], 1),
        "an earlier epoch": (SEALED, 1, [], 2),
        "a blank copy may have promised this one": (LogState(), 2, [], 3),
        "a blank copy and a new epoch": (LogState(), 3, [3], 3),
    }
)
def test_what_a_copy_promises(log, epoch, written, reported):
    copy = Copy("p", log, 3)
    copy.promise(epoch)
    assert ([write.state.promised for write in copy.writes], copy.report().promised) == (
        written,
        reported,
    )


def test_an_epoch_is_safe_if_it_was_granted_in_this_session():
    assert [first_safe_epoch(GRANT, session) for session in (1, 2)] == [2, 3]


def test_a_copy_forgets_the_epochs_without_records():
    copy = Copy("p", BEGUN, 0)
    copy.begin(3)
    for start in (0, 4, 5):
        copy.trim(start)
    assert [write.state.epochs for write in copy.writes] == [((1, 0), (3, 5))] * 2 + [((3, 5),)]


def owner(*answers, grant=GRANT, log=LOG, appended=0, is_synced=True):
    """Return an owner after rounds of answers. It appends so many records once it has begun."""
    copy = Copy("p", log, 0)
    made = Owner(grant, copy)
    made.done = []
    for states in answers:
        for node, state in states.items():
            made.asked(node)
            made.heard(node, CopyState(state) if isinstance(state, LogState) else state)
        if is_synced:
            copy.durable = copy.log
        made.done += [each.end for each in made.advance()]
        while made.has_begun and appended:
            copy.durable = copy.log
            made.append(batch_at(0))
            appended -= 1
    return made


BLANK = LogState(2)


@cases(
    {
        "a second copy is sealed": (owner({B: SEALED}), "begun"),
        "only itself": (owner({}), "waits"),
        "a copy that hasn't promised": (owner({B: LOG}), "waits"),
        "its own promise isn't durable": (owner({B: SEALED, C: SEALED}, is_synced=False), "waits"),
        "a copy has lost its files": (owner({B: BLANK}), "waits"),
        "two copies have lost them": (owner({B: BLANK, C: BLANK}), "lost"),
        "a copy has more records": (owner({B: replace(SEALED, end=6), C: BLANK}), B),
        "a copy has fewer": (owner({B: replace(SEALED, end=4)}), "begun"),
        "a copy has promised a later epoch": (owner({B: SEALED, C: LogState(3)}), "deposed"),
        "an earlier process has owned this epoch": (owner({B: SEALED}, log=SEALED), "deposed"),
    }
)
def test_when_an_owner_begins(made, expected):
    states = {
        "begun": made.has_begun,
        "lost": made.is_lost,
        "deposed": made.is_deposed,
        made.later_log: made.later_log,
    }
    assert ([name for name, holds in states.items() if holds] or ["waits"]) == [expected]


def at(end, **more):
    return CopyState(replace(BEGUN, end=end), **more)


SEAL = {B: SEALED, C: SEALED}
SWITCH = replace(GRANT, next_copies=(A, B, D), is_switching=True)


@cases(
    {
        "no copy has the marker": (owner(SEAL, {}, appended=2), -1, [], False),
        "one has the marker": (owner(SEAL, {B: at(5)}, appended=2), 5, [], True),
        "one has a record": (owner(SEAL, {B: at(6)}, appended=2), 6, [6], True),
        "one has all": (owner(SEAL, {B: at(5), C: at(7)}, appended=2), 7, [6, 7], True),
        "an empty log": (
            owner(
                {B: LogState(2, is_whole=True)},
                {B: LogState(2, ((2, 0),))},
                log=LogState(1, is_whole=True),
            ),
            0,
            [],
            True,
        ),
        "in a switch only the next copies count": (
            owner(SEAL, {C: at(5)}, grant=SWITCH),
            -1,
            [],
            False,
        ),
        "a switch serves only once it is stored": (
            owner(SEAL, {D: at(5)}, grant=SWITCH),
            5,
            [],
            False,
        ),
        "a deposed owner acknowledges no more": (
            owner(SEAL, {B: at(5)}, {B: at(7), C: LogState(3)}, appended=2),
            5,
            [],
            False,
        ),
    }
)
def test_what_an_owner_acknowledges(made, acknowledged, done, is_serving):
    assert (made.acknowledged, made.done, made.is_serving) == (acknowledged, done, is_serving)


def sent(base, end, epochs=()):
    return "append", epochs, base, end


@cases(
    {
        "an unknown copy is sealed": (owner({}), Seal(2)),
        "not by a deposed owner": (owner({}, log=SEALED), None),
        "a sealed copy gets the marker": (owner(SEAL), sent(5, 5, BEGUN.epochs)),
        "a level copy gets nothing": (owner(SEAL, {B: at(5)}), None),
        "new records come from memory": (owner(SEAL, {B: at(5)}, appended=2), sent(5, 7)),
        "acknowledged records come from the disk": (
            owner(SEAL, {B: at(5), C: at(6)}, appended=2),
            Behind(5, 6),
        ),
        "a full copy is only asked": (
            owner(SEAL, {B: at(5, is_full=True)}, appended=2),
            sent(5, 5),
        ),
    }
)
def test_what_a_copy_is_sent(made, expected):
    question = made.question(B)
    if isinstance(question, AppendBatches):
        question = sent(question.base, question.end, question.epochs)
    assert question == expected
    made.asked(B)
    assert made.question(B) is None


def test_a_copy_that_has_restarted_is_asked_again():
    made = owner(SEAL, {B: at(5)})
    made.forget(B)
    made.heard(B, at(5))
    assert made.question(B) is not None


def test_an_owner_has_room_while_a_majority_has():
    full = at(5, is_full=True)
    assert owner(SEAL, {B: full, C: None}).has_room
    assert not owner(SEAL, {B: full, C: full}).has_room


SERVING = owner(SEAL, {B: at(5), C: at(5)})


@cases(
    {
        "the preferred owner stays": (SERVING, (A, B, C), False, ""),
        "unless it is unfit": (SERVING, (A, B, C), True, B),
        "a preferred copy takes over": (SERVING, (C, A, B), False, C),
        "not an unfit one": (owner(SEAL, {B: at(5), C: at(5, is_unfit=True)}), (C, B, A), False, B),
        "not a silent one": (owner(SEAL, {B: at(5), C: None}), (C, A, B), False, ""),
        "not one that lags": (
            owner(SEAL, {B: at(6)}, {C: at(5)}, appended=1),
            (C, A, B),
            False,
            "",
        ),
    }
)
def test_to_whom_an_owner_hands_over(made, order, is_unfit, heir):
    assert grants.heir_of(made, grants.GrantPlan(9, {}, order, ()), is_unfit=is_unfit) == heir


FILLING = replace(GRANT, next_copies=(A, B, D))
NEXT = {"epoch": 3, "granted": 9}


@cases(
    {
        "nothing": (SERVING, (), "", None),
        "a deposed owner needs a new epoch": (owner({}, log=SEALED), (), "", NEXT),
        "a later log takes over": (owner({B: replace(SEALED, end=6)}), (), "", NEXT | {"owner": B}),
        "an heir with all records": (SERVING, (), B, NEXT | {"owner": B}),
        "an heir that lacks one": (owner(SEAL, {B: at(5)}, appended=1), (), B, None),
        "other copies are wanted": (SERVING, (A, B, D), "", NEXT | {"next_copies": (A, B, D)}),
        "a new copy is being filled": (owner(SEAL, {B: at(5)}, grant=FILLING), (A, B, D), "", None),
        "it has caught up": (
            owner(SEAL, {B: at(5), D: at(5)}, grant=FILLING),
            (A, B, D),
            "",
            NEXT | {"is_switching": True},
        ),
        "but the owner doesn't serve yet": (
            owner(SEAL, {D: at(5)}, grant=FILLING),
            (A, B, D),
            "",
            None,
        ),
        "a switch waits for its marker": (owner(SEAL, grant=SWITCH), (A, B, D), "", None),
        "and is then stored": (
            owner(SEAL, {D: at(5)}, grant=SWITCH),
            (A, B, D),
            "",
            {"copies": (A, B, D), "next_copies": (), "is_switching": False},
        ),
        "a new epoch gives a switch up": (
            owner({}, grant=SWITCH, log=SEALED),
            (A, B, D),
            "",
            NEXT | {"is_switching": False},
        ),
    }
)
def test_what_an_owner_changes(made, wanted, heir, changes):
    plan = grants.GrantPlan(9, dict.fromkeys(NODES, 1), (A, B, C), wanted)
    assert grants.owners_change(made, plan, heir) == (changes and replace(made.grant, **changes))


FIRST = replace(GRANT, copies=(), next_copies=(A, B, C), is_switching=True)


def planned(grant, voters, up, draining=""):
    records = {f"session/{node}": Session("up" if node in up else "lost", 1, 0) for node in NODES}
    records |= {
        f"node/{node}": NodeRecord(node, drain="finish" * (node == draining)) for node in NODES
    }
    return grants.plan_of(stored(records), voters, "p", grant)


@cases(
    {
        "all is well": (planned(GRANT, (A, B, C), NODES), (A, B, C), ()),
        "a fourth voter changes nothing": (planned(GRANT, NODES, NODES), (A, B, C), ()),
        "a lost voter keeps its copy": (planned(GRANT, NODES, (B, C, D)), (B, C), ()),
        "a draining node comes last": (planned(GRANT, NODES, NODES, A), (B, C, A), ()),
        "a former voter is replaced": (planned(GRANT, (A, C, D), NODES), (A, C, B), (A, C, D)),
        "not by a lost one": (planned(GRANT, (A, C, D), (A, B, C)), (A, C, B), (A, C)),
        "an owner hands over before it is replaced": (
            planned(GRANT, (B, C, D), NODES),
            (B, C, A),
            (),
        ),
        "a copy that is being filled stays": (
            planned(replace(GRANT, copies=(A,), next_copies=(A, C)), NODES, NODES),
            (A,),
            (A, C),
        ),
        "the first copies have a majority": (planned(FIRST, NODES, (A, B, D)), (A, B), (A, B, C)),
        "the first copies lack one": (planned(FIRST, NODES, (A, D)), (A,), (A, D, B)),
    }
)
def test_the_plan_of_a_partition(plan, order, next_copies):
    assert (plan.order, plan.next_copies) == (order, next_copies)


@cases(
    {
        "the first copy succeeds a lost owner": ({B: 4, C: 4}, B, B),
        "the second doesn't": ({B: 4, C: 4}, C, None),
        "a restarted owner claims again": ({A: 4}, A, A),
        "nobody displaces a live owner": ({B: 4, A: 1}, B, None),
    }
)
def test_who_claims_a_partition(sessions, node, expected):
    grant = grants.claimed(GRANT, grants.GrantPlan(9, sessions, tuple(sessions), ()), node)
    assert (grant and grant.owner) == expected
