"""Which nodes hold a file set, when a set expires, and how a dataset names one."""

from collections import ChainMap
from contextlib import nullcontext

import pytest

from actors.core.files.datasets import check_held, check_unchanged, dataset_of, delete, put
from actors.core.files.holders import (
    awaits_copy,
    candidates,
    duty,
    forgo_copy,
    give_up,
    hold,
    promise,
    release,
    repair_delay_ms,
)
from actors.core.files.listing import Summary
from actors.core.files.originals import has_only_original, is_cache, lasting_holders
from actors.core.files.references import (
    drop_for_good,
    earliest_expiry,
    expire,
    gain,
    is_referenced,
    is_sent,
    lost_set,
    put_times,
    surplus,
    times_of,
)
from actors.core.store.txn import Txn
from actors.errors import Busy, Conflict, NotFound
from actors.model import keys
from actors.model.dataset import Dataset
from actors.model.file_set import FileTimes
from actors.model.spec import Placement
from tests.support.tables import table
from tests.unit.retention.records import (
    DAY,
    END,
    JOB,
    LAPTOP,
    MINUTE,
    OTHER,
    OTHER_SET,
    PC,
    SET,
    VOTER,
    WEEK,
    artifacts,
    commit,
    conflicts,
    dataset,
    drained,
    file_set,
    job,
    node,
    read,
    removed,
    store,
    used_by,
)

VOTERS = [LAPTOP, PC, VOTER]
KEY, OWNER = keys.file_set(SET), keys.spec(JOB)
IN_USE, PIN = used_by(OWNER), 10 * MINUTE
UNCHANGED, GONE = "unchanged", None


def sent(*holders):
    return file_set(*holders, copies="majority") | IN_USE


def idle(*holders, ms=0, **fields):
    return file_set(*holders, idle_since_ms=END - ms, **fields)


def after(state, txn):
    """Commit a decision, and return the set's record as `file_set` does."""
    if txn is None:
        return UNCHANGED
    commit(state, txn)
    record = read(state, KEY)
    return record and {KEY: record}


@pytest.mark.limits(FILE_SETS=2)
@table(
    {
        "a new set is idle": ({}, "one", idle(PC, copies="one")),
        "the last that fits": (file_set(digest="c"), "none", idle(PC)),
        "a further holder": (file_set(VOTER), "none", file_set(PC, VOTER)),
        "it is one already": (file_set(PC), "none", UNCHANGED),
        "artifacts ask for a copy": (file_set(PC), "one", file_set(PC, copies="one")),
        "that weakens no promise": (sent(PC), "one", UNCHANGED),
        "a young mark stays": (idle(PC, ms=PIN // 2), "none", UNCHANGED),
        "an older mark is renewed": (idle(PC, ms=PIN // 2 + 1), "none", idle(PC)),
    }
)
def test_becoming_a_holder(records, copies, expected):
    state = store(records)
    assert after(state, hold(state, Summary(SET, 1, 9), PC, END, copies)) == expected


@pytest.mark.limits(FILE_SETS=1)
def test_a_full_cluster_takes_no_new_set():
    with pytest.raises(Busy, match="FILE_SETS"):
        hold(store(file_set(digest=OTHER_SET)), Summary(SET, 1, 9), PC, END)


@table(
    {
        "two of three voters": (file_set(PC, VOTER), file_set(PC, VOTER, copies="majority")),
        "one of three": (file_set(PC), UNCHANGED),
        "a worker doesn't count": (file_set(PC, "worker") | node("worker"), UNCHANGED),
        "nor does a removed voter": (file_set(PC, VOTER) | removed(VOTER), UNCHANGED),
        "it is promised already": (sent(PC, VOTER), UNCHANGED),
    }
)
def test_a_set_is_promised_once_a_majority_has_it(records, expected):
    state = store(records)
    assert after(state, promise(state, SET, VOTERS, END)) == expected


BY_VOTER = artifacts(node=VOTER)


@table(
    {
        "the last copy of an idle set": (idle(PC), False, GONE),
        "an idle set must then be sent again": (
            idle(PC, VOTER, copies="majority"),
            False,
            idle(VOTER),
        ),
        "a set that has gone": ({}, False, GONE),
        "the last copy of a set in use": (file_set(PC) | IN_USE, False, UNCHANGED),
        "even a damaged one": (file_set(PC) | IN_USE, True, UNCHANGED),
        "a reference may be on its way": (file_set(PC), False, UNCHANGED),
        "a reference has arrived since the mark": (idle(PC) | IN_USE, False, UNCHANGED),
        "the node is no holder": (sent(VOTER), False, file_set(VOTER, copies="majority")),
        "the majority needs it": (sent(PC, VOTER), False, UNCHANGED),
        "a damaged copy is made again": (sent(PC, VOTER), True, file_set(VOTER, copies="majority")),
        "the majority doesn't need it": (
            sent(*VOTERS),
            False,
            file_set(LAPTOP, VOTER, copies="majority"),
        ),
        "the others are being drained": (
            sent(*VOTERS) | drained(LAPTOP) | drained(VOTER),
            False,
            UNCHANGED,
        ),
        "a cache": (
            BY_VOTER | file_set(PC, VOTER, copies="one"),
            False,
            file_set(VOTER, copies="one"),
        ),
        "an original": (artifacts() | file_set(PC, VOTER), False, UNCHANGED),
        "a pushed dataset": (dataset(on=VOTER) | file_set(PC, VOTER), False, UNCHANGED),
        "a dataset from this node's job": (
            dataset(is_from_job=True) | file_set(PC, VOTER),
            False,
            UNCHANGED,
        ),
        "from another node's job": (
            dataset(on=VOTER, is_from_job=True) | file_set(PC, VOTER, copies="one"),
            False,
            file_set(VOTER, copies="one"),
        ),
        "it was also pushed under another name": (
            dataset(on=VOTER, is_from_job=True) | dataset("texts") | file_set(PC, VOTER),
            False,
            UNCHANGED,
        ),
        "it was also sent": (dataset(on=VOTER, is_from_job=True) | sent(*VOTERS), False, UNCHANGED),
    }
)
def test_which_copy_a_node_may_release(records, is_damaged, expected):
    state = store(records)
    assert after(state, release(state, SET, PC, VOTERS, END, is_damaged=is_damaged)) == expected


def test_a_release_of_an_unknown_set_loses_against_its_arrival():
    txn = release(store(), SET, PC, VOTERS, END)
    assert conflicts(store(file_set(PC)), txn)


@table(
    {
        "a set in use is repaired": (sent(PC, VOTER), file_set(VOTER, copies="majority")),
        "an idle set must be sent again": (idle(PC, VOTER, copies="majority"), idle(VOTER)),
        "the node is no holder": (sent(VOTER), UNCHANGED),
        "the set has gone": ({}, UNCHANGED),
    }
)
def test_a_node_gives_up_a_set_that_its_disk_lacks(records, expected):
    state = store(records)
    assert after(state, give_up(state, SET, PC, END)) == expected


@table(
    {
        "a cache": (file_set(PC, copies="one"), file_set(PC)),
        "sent files": (sent(PC), UNCHANGED),
        "the set has gone": ({}, UNCHANGED),
    }
)
def test_only_a_cache_is_forgone_for_lack_of_room(records, expected):
    state = store(records)
    assert after(state, forgo_copy(state, SET, END)) == expected


@table(
    {
        "a holder": (file_set(PC), None, "give up"),
        "no holder": (file_set(VOTER), "hold", None),
        "the set has expired": ({}, "forget", None),
    }
)
def test_how_a_node_makes_its_disk_and_the_record_agree(records, with_mark, without_mark):
    duties = [duty(store(records), SET, PC, is_marked=mark) for mark in (True, False)]
    assert duties == [with_mark, without_mark]


WORKER = node("worker")


@table(
    {
        "a voter is missing": (sent(PC), VOTERS, [0, PIN], True),
        "the other voter is down": (sent(PC), [PC, VOTER], [0], True),
        "two voters are missing": (sent("worker") | WORKER, VOTERS, [0, 0, PIN], False),
        "a holder that is down still counts": (sent(PC, VOTER), [PC, LAPTOP], [], False),
        "nobody has it": (sent(), VOTERS, [], False),
        "it is idle": (idle(PC, copies="majority"), VOTERS, [], False),
        "it has gone": ({}, VOTERS, [], False),
    }
)
def test_after_which_delays_the_voters_copy_a_set(records, alive, delays_ms, does_pc_wait):
    state = store(records)
    delays = [repair_delay_ms(state, SET, voter, VOTERS, set(alive)) for voter in VOTERS]
    assert sorted(delay for delay in delays if delay is not None) == delays_ms
    assert awaits_copy(state, SET, PC, VOTERS) is does_pc_wait


def test_the_first_copies_of_different_sets_are_spread_over_the_voters():
    firsts = {candidates(store(), f"{n:08x}", VOTERS, set(VOTERS))[0] for n in range(3)}
    assert firsts == set(VOTERS)


# -- originals

COPIED = artifacts() | file_set(PC, VOTER)
SECOND_JOB = artifacts(keys.artifacts(OTHER, 0), node=LAPTOP)
TWICE = artifacts() | SECOND_JOB | file_set(*VOTERS)


@table(
    {
        "a voter's copy": (COPIED, True, [PC], True),
        "the original is away": (COPIED | node(PC, "lost"), False, [PC], True),
        "it has no session": (COPIED | {keys.session(PC): None}, False, [PC], True),
        "it is being drained": (COPIED | drained(PC), False, [PC, VOTER], True),
        "the files were also sent": (COPIED | sent(PC, VOTER), False, [PC, VOTER], False),
        "the voter has made them too": (
            COPIED | artifacts(keys.artifacts(OTHER, 0), node=VOTER) | file_set(PC, VOTER),
            False,
            [PC, VOTER],
            False,
        ),
        "one of two originals is up": (TWICE | node(PC, "lost"), True, [LAPTOP, PC], False),
        "the other original is being drained": (TWICE | drained(LAPTOP), True, [LAPTOP, PC], True),
        "one of their jobs ran in a pool": (
            TWICE | job(placement=Placement(pool="ray")),
            False,
            VOTERS,
            False,
        ),
        "the set has gone": (artifacts() | {KEY: None}, False, [], False),
    }
)
def test_which_copies_are_caches(records, has_voter_a_cache, lasting, has_pc_the_only_original):
    state = store(records)
    assert is_cache(state, SET, VOTER) is has_voter_a_cache
    assert list(lasting_holders(state, SET)) == lasting
    assert has_only_original(state, SET, PC) is has_pc_the_only_original


# -- references and expiry


@table(
    {
        "sent files": (sent(PC), True, True),
        "artifacts": (file_set(PC, copies="one"), True, False),
        "all holders were removed": (sent(PC) | removed(PC), True, False),
        "an unknown set": ({}, False, False),
    }
)
def test_to_which_sets_a_record_may_refer(records, may_refer, may_user_name):
    state = store(records)
    assert is_sent(state, SET) is may_user_name
    for by_user, is_allowed in ((False, may_refer), (True, may_user_name)):
        with nullcontext() if is_allowed else pytest.raises(NotFound):
            gain(state, OWNER, [SET], sent=by_user)


@table(
    {
        "its only holder was removed": (file_set(PC) | removed(PC), True),
        "another holder is left": (file_set(PC, VOTER) | removed(PC), False),
        "a restore has left it without holders": (file_set(), False),
        "it has expired": ({}, False),
    }
)
def test_which_sets_went_with_a_removed_node(records, is_reported):
    assert ("removed" in lost_set(store(records), SET).message) is is_reported


@table(
    {
        "a set in use": (file_set(PC) | IN_USE, False, UNCHANGED),
        "its last reference has gone": (file_set(PC), False, idle(PC)),
        "a reference has crossed the mark": (idle(PC, ms=WEEK) | IN_USE, False, file_set(PC)),
        "it is idle for under a day": (idle(PC, ms=DAY - 1), False, UNCHANGED),
        "it is idle for a day": (idle(PC, ms=DAY), False, GONE),
        "an upload may still get its job": (idle(PC, ms=PIN - 1), True, UNCHANGED),
        "a crowded cluster waits no longer": (idle(PC, ms=PIN), True, GONE),
        "it has gone": ({}, False, UNCHANGED),
    }
)
def test_when_a_set_expires(records, is_crowded, expected):
    state = store(records | {keys.file_times(SET): FileTimes(b"times")})
    assert after(state, expire(state, SET, END, is_early=is_crowded)) == expected
    assert times_of(state, SET) == (b"" if expected is GONE else b"times")


def test_a_new_reference_and_an_expiry_never_both_commit():
    first, second = (store(idle(PC, ms=DAY)) for _ in range(2))
    expiry, reference = expire(first, SET, END), Txn(*gain(first, OWNER, [SET]))
    commit(first, reference)
    commit(second, expiry)
    assert conflicts(first, expiry) and conflicts(second, reference)


def test_a_set_that_nobody_will_send_again_expires_at_once():
    state = store(file_set(PC) | IN_USE)
    txn = Txn(*drop_for_good(state, OWNER, [SET, OTHER_SET]))
    commit(state, txn)
    assert conflicts(state, txn) and after(state, expire(state, SET, END)) is GONE


@pytest.mark.limits(FILE_SETS=10)
def test_idle_sets_expire_early_once_nine_tenths_of_the_limit_are_used():
    sets = [file_set(digest=str(n)) for n in range(11)]
    assert [surplus(store(ChainMap(*sets[:count]))) for count in (1, 9, 11)] == [0, 0, 2]
    dates = [earliest_expiry(store(records), SET) for records in (idle(PC), file_set(PC), {})]
    assert dates == [END + PIN, None, None]


@pytest.mark.limits(FILE_TIMES=1)
@table(
    {
        "the first": ({}, True),
        "other times": ({keys.file_times(SET): FileTimes(b"old")}, True),
        "the same times": ({keys.file_times(SET): FileTimes(b"new")}, False),
        "too many sets have times": ({keys.file_times(OTHER_SET): FileTimes(b"old")}, False),
    }
)
def test_which_times_are_stored(records, is_stored):
    assert bool(put_times(store(file_set(PC) | records), SET, b"new", END)) is is_stored
    with pytest.raises(NotFound):
        put_times(store(records), SET, b"new", END)


# -- datasets

PHOTOS = dataset() | file_set(PC) | file_set(PC, digest=OTHER_SET)
NEW = Dataset(OTHER_SET, 1, 9, PC, END)


@pytest.mark.limits(DATASETS=1)
def test_a_dataset_refers_to_its_present_contents_and_can_be_replaced_at_the_limit():
    state = store(PHOTOS)
    with pytest.raises(Conflict, match="DATASETS"):
        put(state, "texts", NEW)
    commit(state, txn := put(state, "photos", NEW))
    assert [dataset_of(state, digest) for digest in (SET, OTHER_SET)] == ["", "photos"]
    assert conflicts(state, txn)
    commit(state, delete(state, "photos", END))
    assert not is_referenced(state, OTHER_SET)
    with pytest.raises(NotFound):
        delete(state, "photos", END)
    commit(state, put(state, "texts", NEW))


@table(
    {
        "it is unchanged": (PHOTOS, SET, ""),
        "it is still new": ({}, "", ""),
        "another push has replaced it": (PHOTOS, OTHER_SET, "was replaced"),
        "it has been deleted": ({}, SET, "was deleted"),
    }
)
def test_a_push_overwrites_no_later_change(records, seen, refusal):
    with pytest.raises(Conflict, match=refusal) if refusal else nullcontext():
        check_unchanged(store(records), "photos", [seen])


@table(
    {
        "a node has it": (PHOTOS, SET, ""),
        "its node was removed": (PHOTOS | removed(PC), SET, "is lost"),
        "it doesn't exist": ({}, "", "there is no dataset"),
    }
)
def test_which_datasets_can_be_read(records, digest, refusal):
    with pytest.raises(NotFound, match=refusal) if refusal else nullcontext():
        check_held(store(records), "photos", digest)
