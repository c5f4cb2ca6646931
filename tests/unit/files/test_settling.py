"""Which files of a running job a copy takes. A file is at rest after ten seconds."""

from actors.core.files.settling import Settling, names
from tests.support.tables import table


def watched(writes, until_s, copied=()):
    """Look at a job in every second. `writes` has each file's new sizes by second, or None.

    The `copied` files have had the size 5 from the start, and the previous copy has them.
    """
    stamps = dict.fromkeys(copied, (5, 0.5))
    settling = Settling(stamps, 10)
    settling.note_copy(settling.cut())
    for now_s in range(1, until_s + 1):
        stamps = stamps | {
            path: (its[now_s], now_s + 0.5) for path, its in writes.items() if now_s in its
        }
        stamps = {path: stamp for path, stamp in stamps.items() if stamp[0] is not None}
        settling.observe(stamps, now_s)
    return settling


def once(at_s, size=9):
    return {at_s: size}


def growing(first_s, last_s, every_s=1):
    return {second: 5 + second for second in range(first_s, last_s + 1, every_s)}


def rewritten(first_s, last_s, every_s=1):
    return dict.fromkeys(range(first_s, last_s + 1, every_s), 5)


@table(
    {
        "a single write": ("last.pt", once(1), 11),
        "each write begins the wait anew": ("last.pt", growing(1, 20), 30),
        "a log may grow": ("train.log", growing(1, 20), 1),
        "or be touched": ("train.log", once(1, size=5), 1),
        "a log that starts again may be a save": ("train.log", once(1, size=2), 11),
        "a table is a log after five minutes": ("out.jsonl", growing(1, 400), 302),
        "frequent saves get half of their pause": ("last.pt", rewritten(1, 41, 5), 43),
        "the longest pause counts": ("last.pt", rewritten(1, 1) | rewritten(10, 41), 45),
        "a few saves get the whole rest": ("last.pt", rewritten(1, 36, 5), 46),
        "a file that grows may be one slow save": ("last.pt", growing(1, 41, 5), 51),
        "unless that takes two minutes": ("last.pt", growing(1, 121, 5), 123),
        "a full rest ends a series of saves": (
            "last.pt",
            rewritten(1, 41, 5) | once(52, size=5),
            62,
        ),
    }
)
def test_from_when_a_job_is_quiet(path, sizes, quiet_s):
    assert watched({path: sizes}, quiet_s, [path]).is_quiet
    assert quiet_s == 1 or not watched({path: sizes}, quiet_s - 1, [path]).is_quiet


def test_a_file_that_was_not_watched_for_a_while_needs_a_full_rest():
    settling = watched({"last.pt": rewritten(1, 41, 5)}, 42)
    settling.observe(stamps := {"last.pt": (5, 90.5)}, 100, after_gap=True)
    settling.observe(stamps, 109)
    assert not settling.is_quiet


@table(
    {
        "nothing is written": ({}, 5, False, False),
        "a moment's write": ({"a": once(1)}, 5, False, False),
        "a slow save beside such a write": ({"a": once(1), "b": growing(1, 5)}, 5, True, False),
        "a file that has been busy for five minutes": ({"a": growing(1, 302)}, 302, False, False),
        "a pause between frequent saves": (
            {"a": rewritten(1, 41, 5), "b": once(45)},
            50,
            False,
            True,
        ),
        "the saves have ended": ({"a": rewritten(1, 41, 5)}, 51, False, False),
        "a log": ({"a.log": rewritten(1, 41, 5)}, 45, False, False),
    }
)
def test_whether_a_save_is_under_way_or_about_to_be(writes, now_s, is_saving, is_between_saves):
    settling = watched(writes, now_s)
    assert (settling.is_saving, settling.is_between_saves) == (is_saving, is_between_saves)


BUSY = growing(25, 40)
ADDS, REPLACES = True, False


@table(
    {
        "all files are at rest": ({"a": once(1), "b": once(1)}, "ab", "", REPLACES),
        "a busy file keeps its version": ({"a": BUSY, "new": once(1)}, "a", "a", REPLACES),
        "so does the rest of its save": ({"a": once(20), "b": BUSY}, "ab", "a b", ADDS),
        "even after a long pause": ({"a": once(1), "b": BUSY}, "ab", "a b", ADDS),
        "the file of an older save was deleted": ({"a": {1: None}, "b": BUSY}, "ab", "a b", ADDS),
        "a new file may be a part of a save": ({"a": once(15), "tmp": BUSY}, "a", "a tmp", ADDS),
        "of the last of two saves": (
            {"a": once(1), "b": once(15), "tmp": BUSY},
            "ab",
            "a b tmp",
            ADDS,
        ),
        "but not after a longer pause": ({"a": once(14), "tmp": BUSY}, "a", "tmp", REPLACES),
        "a file was busy well before a save": (
            {"a": once(12), "b": growing(1, 40)},
            "ab",
            "b",
            REPLACES,
        ),
        "it began just before": ({"a": once(11), "b": growing(1, 40)}, "ab", "a b", ADDS),
        "it began with a part of the save": (
            {"a": once(1), "b": once(20), "c": growing(1, 40)},
            "abc",
            "a b c",
            ADDS,
        ),
        "slow new files may be parts too": (
            {"a": once(20), "b": BUSY, "slow": growing(1, 2), "quick": once(1)},
            "ab",
            "a b slow",
            ADDS,
        ),
        "a numbered save waits for its last file": (
            {"step-1/a": once(1), "step-2/a": once(20), "step-2/b": BUSY},
            "",
            "step-2/a step-2/b",
            REPLACES,
        ),
        "a lone number makes no series": (
            {"llama3/a": once(20), "llama3/b": BUSY},
            "",
            "llama3/b",
            REPLACES,
        ),
    }
)
def test_which_files_a_copy_leaves_as_they_were(writes, copied, held, only_adds):
    cut = watched(writes, 40, copied).cut()
    assert (sorted(cut.held), cut.only_adds) == (held.split(), only_adds)


def test_a_file_that_is_busy_for_five_minutes_belongs_to_no_save():
    writes = {"a": once(1), "b": growing(1, 400)}
    assert [watched(writes, now_s, "ab").cut().only_adds for now_s in (301, 302)] == [True, False]


def test_a_file_of_a_numbered_save_waits_for_five_minutes():
    writes = {"step-1/a": once(1), "step-2/a": once(1), "step-2/b": growing(200, 400)}
    held = ["step-2/a" in watched(writes, now_s).cut().held for now_s in (300, 301)]
    assert held == [True, False]


def test_a_save_that_a_copy_has_left_out_is_still_known_at_the_next_copy():
    settling = watched({"a": once(1), "b": BUSY}, 40, "ab")
    first = settling.cut()
    settling.note_copy(first)
    assert settling.cut() == first and settling.is_outdated()


def test_a_log_is_still_watched_after_it_has_been_copied():
    settling = watched({"a.log": growing(1, 5)}, 5)
    settling.note_copy(settling.cut())
    assert settling.is_quiet and not settling.is_outdated()


@table(
    {
        "it ends before the missing file": ({1: 6, 25: 7}, 6),
        "it was rewritten since": ({1: 6, 25: 6}, None),
        "it is still empty": ({25: 0}, 0),
    }
)
def test_how_much_of_a_log_a_partial_copy_has(sizes, length):
    cut = watched({"result": once(20), "a.log": sizes}, 25).cut()
    assert cut.taken.get("a.log", [None])[0] == length


@table(
    {
        "it never rests": ({"a.db": growing(1, 6)}, True),
        "it may be about to rest": ({"a.db": growing(1, 5)}, False),
        "one of two never rests": ({"a.db": growing(1, 6), "b.db": once(6)}, True),
        "another file is busy": ({"a.db": growing(1, 6), "last.pt": once(6)}, False),
    }
)
def test_when_a_database_is_copied_between_two_writes(writes, is_copied):
    assert (watched(writes, 6).between_writes() is not None) is is_copied


@table(
    {
        "three have gone and three remain": (3, 3, 6),
        "only two have gone": (2, 4, 0),
        "only two remain": (4, 2, 0),
    }
)
def test_when_files_count_as_the_inputs_of_a_batch(gone, remaining, count):
    paths = [f"in/{n}.jpg" for n in range(gone + remaining)]
    settling = watched(dict.fromkeys(paths[:gone], once(1, size=None)), 1, paths)
    assert len(settling.inputs(dict.fromkeys(paths, (5, 0.5)))) == count


def test_a_warning_names_three_files_as_the_job_knows_them():
    assert names(["files/a/b", "sent", "files/c", "files/d"]) == "a/b, sent, c and 1 more"
