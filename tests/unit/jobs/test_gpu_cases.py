"""When other programs count as using a GPU, and how a GPU's room is counted."""

from msgspec.structs import replace

from actors.core.gpu import admission, cards
from actors.core.gpu.foreign import Foreign, Thresholds, Use, visible_use
from actors.core.gpu.idle_workers import IdleWorkerUse
from actors.core.gpu.measurement import Process, Reading
from actors.model.gpu import Card, GpuGrant, GpuRequest
from tests.unit.tables import cases

GIB = 2**30
CARD = Card("gpu-0", 0, "RTX 4090", 20 * GIB, driver="550.1")


def reading(used_gib=0, **fields):
    return Reading(
        uuid="gpu-0",
        index=0,
        name="RTX",
        memory_bytes=20 * GIB,
        used_bytes=int(used_gib * GIB),
        **fields,
    )


def using(gib, load, seconds, *, jobs_gib=0, **more):
    """Return one reading a second of other programs that hold so much at this load."""
    size = int(gib * GIB)
    return [(reading(gib + jobs_gib), Use(size, size, load)._replace(**more))] * seconds


DESKTOP = using(1, 0, 1)
GAME = using(3, 25, 15)


@cases(
    {
        "a game at both thresholds": (DESKTOP + GAME, "certain"),
        "a second too short": (DESKTOP + GAME[1:], ""),
        "too little load": (DESKTOP + using(3, 24, 20), ""),
        "too little above the idle level": (DESKTOP + using(2.9, 90, 20), ""),
        "memory of programs at rest": (DESKTOP + using(3, 90, 20, working_bytes=GIB), ""),
        "a quiet second cancels an active one": (DESKTOP + GAME[1:] + DESKTOP + GAME[:1], ""),
        "but no more than one": (DESKTOP + GAME[1:] + DESKTOP + GAME[:2], "certain"),
        "an unknown load": (DESKTOP + using(3, None, 15), "doubt"),
        "a game in the first reading": (GAME[:1], "doubt"),
        "a minute after the game's end": (DESKTOP + GAME + DESKTOP * 60, "certain"),
        "and a second later": (DESKTOP + GAME + DESKTOP * 61, ""),
        "a game that has paused for ten minutes": (DESKTOP + GAME + using(3, 0, 600), "certain"),
        "and a second longer": (DESKTOP + GAME + using(3, 0, 601), ""),
        "a desktop that has grown": (DESKTOP + using(3, 0, 1201) + GAME, ""),
        "a burst of load doesn't hinder that": (
            DESKTOP + (using(3, 0, 400) + GAME[:5]) * 3 + GAME,
            "",
        ),
        "a long video does": (
            DESKTOP + (using(2, 0, 400) + using(2, 50, 20)) * 4 + GAME,
            "certain",
        ),
        "half of what jobs leave is enough": (DESKTOP + using(2, 90, 15, jobs_gib=17), "certain"),
        "but not less": (DESKTOP + using(1.9, 90, 15, jobs_gib=17), ""),
        "nor a tiny amount": (DESKTOP + using(1.2, 90, 15, jobs_gib=18.8), ""),
        "nor what may be the jobs' own": (
            DESKTOP + using(2, 90, 15, jobs_gib=17, is_estimate=True),
            "",
        ),
        "unless they are at rest": (
            DESKTOP + using(2, 90, 15, jobs_gib=17, is_estimate=True, is_at_rest=True),
            "certain",
        ),
    }
)
def test_whether_the_owner_uses_a_gpu(readings, expected):
    foreign = Foreign(Thresholds())
    verdict = [foreign.look(*each, 1000 * second) for second, each in enumerate(readings, 1)][-1]
    assert (verdict.reason and ("certain" if verdict.is_certain else "doubt")) == expected


def test_without_a_threshold_for_load_memory_is_enough():
    foreign = Foreign(Thresholds(load_percent=0))
    for second, each in enumerate(DESKTOP + using(3, 0, 15, working_bytes=0), 1):
        foreign.look(*each, 1000 * second)
    assert foreign.yields


SMALL, LARGE = (
    Process(1, "game", GIB, busy_percent=40),
    Process(2, "desktop", 2 * GIB, busy_percent=0),
)
UNKNOWN, JOB = replace(LARGE, busy_percent=None), Process(3, "train", GIB, mark=1)


@cases(
    {
        "the largest that works": ((SMALL, LARGE), 40, "game"),
        "the largest, if all rest": ((replace(SMALL, busy_percent=0), LARGE), 0, "desktop"),
        "without jobs, the GPU's load is theirs": ((SMALL, UNKNOWN), 70, "desktop"),
        "beside a job it is unknown": ((SMALL, UNKNOWN, JOB), None, "desktop"),
    }
)
def test_the_load_and_the_name_of_other_programs(processes, load, name):
    use = visible_use(reading(processes=processes, busy_percent=70), processes, ())
    assert (use.load_percent, use.program) == (load, name)


def rests(gib, load=0, call="c1", holder=1):
    return reading(gib, busy_percent=load), {holder: call}


WORKS, SETTLED = rests(9, 99, ""), [rests(8), rests(8)]


@cases(
    {
        "a worker at rest": (SETTLED, 0),
        "growth at rest is another program's": ([*SETTLED, rests(11, 90)], 3),
        "and so is its release": ([*SETTLED, rests(11, 90), rests(7)], 0),
        "a game that starts during a call": (
            [*SETTLED, WORKS, rests(11, 90, "c2"), rests(11, 90, "c2")],
            3,
        ),
        "a call's growth during a video": (
            [*SETTLED, rests(8, 25), WORKS, rests(11, 25, "c2"), rests(11, 25, "c2")],
            0,
        ),
        "a game's growth during a video": ([*SETTLED, rests(8, 25), rests(11, 90)], 3),
        "an estimate outlasts a short call": ([*SETTLED, rests(11, 90), *[WORKS] * 5], 3),
        "but not a long one": ([*SETTLED, rests(11, 90), *[WORKS] * 6], None),
        "nor its worker": ([*SETTLED, rests(11, 90), rests(11, 90, holder=2)], None),
        "a new worker's model": ([*SETTLED, rests(12, holder=2), rests(12, holder=2)], 0),
        "a game while it loads": ([*SETTLED, rests(12, 90, holder=2), rests(12, 90, holder=2)], 4),
    }
)
def test_the_use_beside_idle_workers(readings, gib):
    follower = IdleWorkerUse(25)
    use = [follower.use(*each, 0, 1000 * second) for second, each in enumerate(readings)][-1]
    assert (use and use.memory_bytes / GIB) == gib


def share(gib, exclusive=False):
    return GpuGrant(CARD.uuid, gib * GIB, exclusive)


@cases(
    {
        "shares that fill it": ([share(10), share(10)], False),
        "one byte too much": ([share(20), GpuGrant(CARD.uuid, 1)], True),
        "one exclusive grant": ([share(1, True)], False),
        "another beside it": ([share(1, True), share(1)], True),
    }
)
def test_whether_a_gpu_is_overbooked(grants, expected):
    assert admission.card_rooms([CARD], grants)[0].is_overbooked is expected


@cases(
    {
        "a desktop with half of it": (GpuRequest(), {"foreign_bytes": 10 * GIB}, True),
        "more than half": (GpuRequest(), {"foreign_bytes": 10 * GIB + 1}, False),
        "which a share doesn't mind": (
            GpuRequest(1, GIB, "shared"),
            {"foreign_bytes": 11 * GIB},
            True,
        ),
        "a little that jobs have left": (GpuRequest(), {"unreturned_bytes": GIB}, True),
        "exactly its driver": (GpuRequest(driver=(550, 1)), {}, True),
        "one of several models": (GpuRequest(model=("A100", "4090")), {}, True),
    }
)
def test_whether_a_request_gets_a_gpu(request_, card, expected):
    assert (
        bool(admission.choose(request_, admission.card_rooms([replace(CARD, **card)], ())))
        is expected
    )


@cases(
    {
        "a share that fits": (GpuRequest(1, 5 * GIB, "shared"), 0),
        "a larger share": (GpuRequest(1, 12 * GIB, "shared"), 2 * GIB),
        "the whole GPU": (GpuRequest(), 10 * GIB),
        "two GPUs": (GpuRequest(2), None),
    }
)
def test_how_much_must_be_freed_for_a_request(request_, expected):
    kept = admission.keep(request_, admission.card_rooms([CARD], [share(10)]))
    assert (kept and kept.lacking_bytes) == expected


@cases(
    {
        "a healthy GPU": ("ok", "cordoned", True),
        "a game": ("yielding", "cordoned", False),
        "a lost GPU": ("lost", "lost", False),
    }
)
def test_a_check_hides_no_other_trouble(state, during, is_only_checked):
    card = cards.under_check(replace(CARD, state=state), "a check")
    assert (card.state, cards.is_only_checked(card)) == (during, is_only_checked)
