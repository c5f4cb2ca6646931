"""The results of costly work: their promise, their order of deletion, and `job keep`."""

from __future__ import annotations

from functools import partial

import msgspec
import pytest

from actors import addresses, limits
from actors.controllers.expiry import ExpiryHome
from actors.core.cluster.disk_conditions import disk_conditions
from actors.core.disk.disk_users import Disks
from actors.core.disk.usage import DiskUsage
from actors.core.records.retention_policy import stays_when_overdue
from actors.core.store.txn import Txn
from actors.errors import ReadOnly
from actors.execution.disks.disk_cleaner import DiskCleaner
from actors.files.finished_sets import FinishedSets
from actors.files.spare_sets import SpareSets
from actors.model import keys
from actors.model.codec import SCHEMA, decode, encode
from actors.model.level import Level
from actors.model.node import NodeProfile, NodeRecord
from actors.model.resources import Resources
from tests.integration.node_process import Refused, until
from tests.unit.limits.kept import DAY_S, HOUR_S, ran
from tests.unit.limits.kept_files import deletions, keep, left, send
from tests.unit.limits.node import STEP
from tests.unit.limits.reaching import reach, refused
from tests.unit.limits.runs import put, trigger

pytestmark = pytest.mark.slow

WEEK_S = 7 * DAY_S


@pytest.fixture(autouse=True)
def upgraded(node) -> None:
    node.do(node.node.commit, Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))


trained = partial(left, ran_s=limits.COSTLY_WORK_S)


def results(node) -> list[str]:
    return node.do(lambda: [key.split("/")[1] for key, _ in node.node.state.scan("result/")])


def kept(node, job_id: str) -> dict[str, dict]:
    return {each["kind"]: each for each in node.call("GET", f"/jobs/{job_id}")["kept"]}


def switch_off(node, seconds: int) -> None:
    node.do(node.node.host.stop, addresses.EXPIRY)
    node.pass_time(seconds)
    restarted = partial(ExpiryHome, node.node.state, node.node.peers)
    node.do(node.node.host.spawn, restarted, addresses.EXPIRY)
    node.pass_time(0)


def trim(node) -> None:
    for _ in range(4):
        node.pass_time(1)


# -- ages


def test_a_costly_result_stays_with_its_record_while_there_is_room(node) -> None:
    model, cheap = trained(node), left(node)
    shown = kept(node, model)
    assert shown["artifacts"]["until"].startswith("2027-01-22T08:01")
    assert shown["artifacts"]["nodes"] == ["n1"]
    assert [each["stays_longer"] for each in shown.values()] == [True] * 3
    longer = {kind for kind, each in kept(node, cheap).items() if each["stays_longer"]}
    assert longer == {"artifacts", "record"}
    node.pass_time(100 * DAY_S)
    assert results(node) == node.stored("job") == [model, cheap]
    assert kept(node, model) == shown


@pytest.mark.limits(AGED_RESULTS=2)
def test_the_name_with_the_most_aged_artifacts_loses_its_oldest_in_silence(node) -> None:
    archive, first, second = (left(node, name=name) for name in ("archive", "report", "report"))
    node.pass_time(WEEK_S - HOUR_S)
    trim(node)
    assert results(node) == [archive, first, second]
    node.pass_time(2 * HOUR_S)
    trim(node)
    assert results(node) == [archive, second]
    assert "deleted after" in node.call("GET", f"/jobs/{first}")["deleted"][0]["detail"]
    assert deletions(node) == node.call("GET", "/attention")["items"] == []
    node.pass_time(2 * WEEK_S)
    assert node.stored("job") == [archive, second]


def test_a_keep_and_an_admins_age_delete_on_time_and_say_so(node) -> None:
    own, plain = trained(node, keep="30d"), trained(node)
    node.pass_time(30 * DAY_S - 120)
    assert results(node) == node.stored("job") == [own, plain]
    node.pass_time(120)
    with pytest.raises(Refused, match=r"were deleted on 2027-02-14 at 08:02 UTC, at the end of"):
        node.call("GET", f"/jobs/{own}/files")
    node.call("POST", "/cluster/retention", {"artifacts": "6d"})
    node.pass_time(0)
    assert deletions(node) == [(own, "age"), (plain, "age")]
    assert node.call("GET", "/attention")["items"] == []
    node.pass_time(DAY_S)
    assert node.stored("job") == []


def doomed(node, query: str) -> set[tuple[str, str]]:
    items = node.call("GET", f"/cluster/retention/preview?{query}")["items"]
    return {(item["job"], item["kind"]) for item in items}


def test_raising_the_default_ages_shortens_no_life(node) -> None:
    old = trained(node)
    node.pass_time(30 * DAY_S)
    promised = trained(node)
    assert not doomed(node, "artifacts=8d&finished=15d&logs=8d")
    node.call("POST", "/cluster/retention", {"artifacts": "8d", "finished": "15d", "logs": "8d"})
    later = trained(node)
    node.call("POST", "/cluster/retention", {"artifacts": "9d"})
    assert all(part["stays_longer"] for part in kept(node, promised).values())
    assert not any(part["stays_longer"] for part in kept(node, later).values())
    node.pass_time(100 * DAY_S)
    assert results(node) == node.stored("job") == [old, promised]
    assert deletions(node) == [(later, "age")]


def test_the_preview_names_the_costly_results_that_a_lower_age_deletes(node) -> None:
    old, protected, _ = trained(node), trained(node), left(node)
    keep(node, protected)
    node.pass_time(4 * DAY_S)
    young = trained(node)
    assert doomed(node, "logs=3d") == {(old, "logs")}
    assert doomed(node, "artifacts=3d") == {(old, "artifacts")}
    node.call("POST", "/cluster/retention", {"artifacts": "3d"})
    node.pass_time(0)
    assert results(node) == [protected, young]


def test_the_policy_the_deletions_and_the_profiles_of_0_7_0_still_open() -> None:
    assert not msgspec.convert(
        [1, [0, 0], [], {}, {}, [], 0, {}, []], NodeProfile
    ).is_on_windows_drive
    policy = decode("cluster", b"\x06" + msgspec.msgpack.encode(["retention", 1, 2, 3, 4]))
    assert not stays_when_overdue(policy, "artifacts_ms", 0)
    old = b"\x0a" + msgspec.msgpack.encode(["artifacts", "disk", 1, 2, "pc", True])
    assert not decode("deleted", old).is_for_new_files


def test_an_admins_age_for_records_leaves_the_artifacts_their_promise(node) -> None:
    node.call("POST", "/cluster/retention", {"finished": "1d"})
    model = trained(node)
    node.pass_time(30 * DAY_S)
    assert (node.stored("job"), results(node)) == ([], [model])


def test_only_the_time_in_which_the_node_is_up_ends_the_promise(small) -> None:
    model = trained(small, size_bytes=600_000)
    for _ in range(2):
        small.pass_time(3 * DAY_S)
        switch_off(small, 20 * DAY_S)
    assert kept(small, model)["artifacts"]["until"].startswith("2027-03-03")
    small.pass_time(DAY_S - HOUR_S)
    with pytest.raises(Refused, match="room"):
        send(small)
    small.pass_time(3 * HOUR_S)
    send(small)
    with pytest.raises(Refused, match="didn't fit into the share for files of node n1"):
        small.call("GET", f"/jobs/{model}/files")
    assert small.call("GET", f"/jobs/{model}")["deleted"][0]["reason"] == "disk"
    (item,) = small.call("GET", "/attention")["items"]
    assert "raise storage.files.max_percent on node n1" in item["detail"]


def test_overdue_results_stay_unless_they_end_the_shortage(small) -> None:
    old = trained(small, size_bytes=100_000)
    small.pass_time(2 * WEEK_S)
    new = trained(small, size_bytes=600_000)
    small.pass_time(DAY_S)
    with pytest.raises(Refused, match="room"):
        send(small)
    assert results(small) == [old, new]


def cleaner_of(node, used_bytes: int, *, is_windows_drive: bool = False) -> DiskCleaner:
    def measure() -> Disks:
        return Disks(DiskUsage(used_bytes, 2_000_000, is_windows_drive=is_windows_drive))

    return DiskCleaner(node.node.clock, measure, [], [], [FinishedSets(node.node.files.holdings)])


@pytest.mark.limits("OVERDUE_DISK_PERCENT")
def test_overdue_artifacts_get_a_tenth_of_the_disk_only_under_wsl(node) -> None:
    model = trained(node, name="train", size_bytes=70_000)
    nightly = [trained(node, name="nightly", size_bytes=50_000) for _ in range(4)]
    node.pass_time(2 * WEEK_S)
    promised = trained(node, name="nightly", size_bytes=500_000)
    node.pass_time(DAY_S)
    before = node.node.files.store.usage().used_bytes
    node.wait(cleaner_of(node, 0).trim())
    assert results(node) == [model, *nightly, promised]
    node.wait(cleaner_of(node, 0, is_windows_drive=True).trim())
    assert results(node) == [model, *nightly[2:], promised]
    assert deletions(node) == [(each, "share") for each in nightly[:2]]
    assert before - node.node.files.store.usage().used_bytes >= 100_000
    node.pass_time(DAY_S)
    assert node.stored("job") == results(node)


@pytest.mark.parametrize(("size_bytes", "goes"), [(10_000, False), (200_000, True)])
def test_a_game_takes_overdue_artifacts_only_if_that_helps(node, size_bytes, goes) -> None:
    old = trained(node, size_bytes=size_bytes)
    node.pass_time(2 * WEEK_S)
    new = trained(node, size_bytes=500_000)
    node.pass_time(DAY_S)
    node.wait(cleaner_of(node, 1_950_000).clean())
    assert results(node) == ([new] if goes else [old, new])


def test_a_record_of_0_5_0_is_costly_if_its_job_was(node) -> None:
    model, cheap = trained(node), left(node)

    def rewrite() -> None:
        for key, entry in list(node.node.state.scan("result/")):
            old = b"\x05" + msgspec.msgpack.encode(msgspec.structs.astuple(entry.record)[:12])
            node.node.commit(Txn((), ((key, old),)))

    node.do(rewrite)
    node.pass_time(WEEK_S - 1)
    assert results(node) == [model, cheap]
    node.pass_time(4 * WEEK_S)
    node.call("POST", "/cluster/retention", {"artifacts": "1h"})
    node.pass_time(0)
    assert deletions(node) == [(model, "age")]


# -- limits


@pytest.mark.limits(RESULTS=4)
def test_cheap_results_go_first_and_then_those_of_the_name_with_the_most(node) -> None:
    model, report = trained(node, name="train"), left(node, keep="365d", name="report")
    noisy = [left(node, keep="1d", name="noisy") for _ in range(3)]
    left(node, name="plain")
    trim(node)
    assert results(node) == [model, report, *noisy[1:]]
    sweep = [trained(node, name="sweep") for _ in range(4)]
    trim(node)
    assert results(node) == [model, *sweep[1:]]
    assert {*deletions(node)} == {(each, "limit") for each in (*noisy, report, sweep[0])}


@pytest.mark.limits(RESULTS=1)
def test_the_losses_of_each_name_need_attention_for_a_day(node) -> None:
    overdue = trained(node, name="old")
    node.pass_time(2 * WEEK_S)
    sweep = []
    for _ in range(3):
        sweep.append(trained(node, name="sweep"))
        trim(node)
    assert deletions(node) == [(job_id, "limit") for job_id in (overdue, *sweep[:2])]
    early, late = node.call("GET", "/attention")["items"]
    assert (early["id"], early["problem"]) == (sweep[1], "lost its artifacts early")
    assert early["detail"].endswith("; jobs of this name have lost 2 results")
    assert (late["id"], late["problem"]) == (overdue, "lost its artifacts")
    assert "a limit on the number" in late["detail"] and "jobctl job keep" in late["detail"]
    node.pass_time(DAY_S)
    assert node.call("GET", "/attention")["items"] == []


@pytest.mark.limits(OVERDUE_RECORDS=3)
def test_the_name_with_the_most_overdue_records_loses_its_oldest(node) -> None:
    model = trained(node, name="train")
    nightly = [trained(node, name="nightly") for _ in range(3)]
    node.pass_time(2 * WEEK_S)
    for _ in range(2):  # the node counts its uptime in whole hours, and looks again each day
        node.pass_time(DAY_S)
    assert node.stored("job") == [model, *nightly[1:]]


# -- job keep


@pytest.mark.limits(RESULTS=1, KEPT_BYTES=1)
def test_a_kept_job_outlasts_every_age_and_limit_until_that_is_undone(small) -> None:
    keep(small, job_id := left(small, keep="1d", size_bytes=600_000))
    assert [each["until"] for each in kept(small, job_id).values()] == [None] * 3
    trained(small)
    trim(small)
    small.pass_time(400 * DAY_S)
    with pytest.raises(Refused, match="room"):
        send(small)
    assert results(small) == small.stored("job") == [job_id]
    small.call("DELETE", f"/jobs/{job_id}/keep")
    trim(small)
    assert results(small) == small.stored("job") == []


def test_a_duration_extends_the_ages_but_never_shortens_them(node) -> None:
    long, short = left(node, keep="7d"), left(node, keep="7d")
    keep(node, long, "30d")
    keep(node, short, "1h")
    node.pass_time(WEEK_S - 60)
    assert (results(node), node.stored("keep")) == ([long, short], [long])
    node.pass_time(23 * DAY_S)
    assert results(node) == node.stored("job") == [long]
    node.pass_time(60)
    trim(node)
    assert results(node) == node.stored("job") == node.stored("keep") == []


def test_a_keep_overtakes_an_eviction_that_waits_for_the_history(node) -> None:
    node.history_is_down = True
    job_id = ran(node)
    node.pass_time(3 * WEEK_S)
    keep(node, job_id)
    node.history_is_down = False
    trim(node)
    assert node.stored("job") == [job_id]


@pytest.mark.parametrize("duration", ["", "0s", "soon", "99999d"])
def test_a_bad_duration_keeps_nothing(node, duration) -> None:
    with pytest.raises(Refused, match="not a valid duration"):
        keep(node, ran(node), duration)
    assert node.do(node.node.state.count, keys.KEEPS) == 0


@pytest.mark.limits(KEEPS=2, KEEP_TASKS=3)
def test_the_kept_jobs_are_bounded(node) -> None:
    jobs = [ran(node) for _ in range(3)]
    refused("KEEP_TASKS", partial(keep, node, node.submit(tasks=4))).advises("--undo")
    with reach("KEEPS", lambda n: keep(node, jobs[n])).remedy("delete that job"):
        node.pass_time(60)
        node.call("DELETE", f"/jobs/{jobs[0]}?even_if_kept=true")
    until(lambda: node.pass_time(60) or node.stored("keep") == jobs[1:])


# -- one order for sent files, cheap artifacts and costly results


def test_a_low_disk_takes_aged_artifacts_before_younger_ones(node) -> None:
    left(node, size_bytes=300_000)
    node.pass_time(2 * WEEK_S)
    young = left(node, size_bytes=400_000)
    node.pass_time(DAY_S)
    node.wait(cleaner_of(node, 1_950_000).clean())
    assert results(node) == [young]


def test_cheap_artifacts_go_before_an_overdue_model(node) -> None:
    model = trained(node, size_bytes=300_000)
    node.pass_time(2 * WEEK_S)
    left(node, size_bytes=300_000)
    own = left(node, size_bytes=400_000, keep="7d")
    node.pass_time(DAY_S)
    node.wait(cleaner_of(node, 1_950_000).clean())
    assert results(node) == [model, own]


@pytest.mark.parametrize(("size_bytes", "age_s"), [(10_000, DAY_S), (300_000, HOUR_S / 2)])
def test_a_game_spares_cheap_artifacts_that_are_small_or_recent(node, size_bytes, age_s) -> None:
    cheap = left(node, size_bytes=size_bytes)
    node.pass_time(age_s)
    node.wait(cleaner_of(node, 1_950_000).clean())
    assert results(node) == [cheap]


@pytest.mark.parametrize("is_step", [False, True])
def test_sent_files_go_without_their_job_and_its_results(small, is_step) -> None:
    files = [{"set": send(small)}]
    if is_step:
        put(small, "p", a=STEP | {"files": files, "artifacts": ["out"]})
        trigger(small, "p")
        small.pass_time(0)
        model = trained(small, job_id=small.stored("job")[0])
        put(small, "p", a=STEP)
    else:
        model = trained(small, files=files)
    small.pass_time(DAY_S)
    send(small)
    assert small.stored("job") == results(small) == [model]


def test_sent_files_go_only_for_new_files_and_before_any_result(small) -> None:
    model = trained(small, files=[{"set": send(small, 400_000)}], size_bytes=150_000)
    small.pass_time(3 * WEEK_S)
    before = small.node.files.store.usage().used_bytes
    small.wait(cleaner_of(small, 0).trim())
    small.wait(cleaner_of(small, 1_870_000).clean())
    assert small.node.files.store.usage().used_bytes == before
    send(small, 500_000)
    assert small.stored("job") == results(small) == [model]


def test_old_inputs_make_way_for_a_cache(small) -> None:
    holdings = small.node.files.holdings
    job_id = ran(small, files=[{"set": send(small, 700_000)}])
    small.pass_time(HOUR_S / 2)
    assert not small.wait(holdings.reserve("a" * 64, 100_000))
    small.pass_time(DAY_S)
    assert small.wait(holdings.reserve("a" * 64, 100_000))
    assert small.stored("job") == [job_id]


def test_aged_artifacts_make_way_for_a_cache_but_younger_ones_do_not(small) -> None:
    holdings, _ = small.node.files.holdings, left(small, size_bytes=700_000)
    small.pass_time(DAY_S)
    assert not small.wait(holdings.reserve("a" * 64, 100_000))
    small.pass_time(WEEK_S)
    assert small.wait(holdings.reserve("a" * 64, 100_000))
    assert results(small) == []


def test_an_evacuation_displaces_old_inputs_but_no_result(small) -> None:
    holdings, digest = small.node.files.holdings, "a" * 64
    model = trained(small, files=[{"set": send(small, 400_000)}], size_bytes=400_000)
    small.pass_time(2 * WEEK_S)
    with holdings.sparing_results(digest):
        with pytest.raises(ReadOnly, match="has room for only"):
            small.wait(holdings.make_room(700_000, digest))
        small.wait(holdings.make_room(500_000, digest))
    assert results(small) == [model]


def test_new_files_fit_although_overdue_results_fill_both_the_disk_and_the_share(node) -> None:
    store, holdings = node.node.files.store, node.node.files.holdings
    old = [trained(node, size_bytes=400_000) for _ in range(2)]
    node.pass_time(2 * WEEK_S)
    folders = [1_050_000]
    store._disk = lambda _: DiskUsage(800_000 + sum(folders), 2_000_000)

    async def delete_folders(_size_bytes: int) -> None:
        folders.clear()

    holdings.clean_disk = delete_folders
    node.wait(holdings.make_room(500_000))
    assert results(node) == old[1:]


# -- what users are told


def test_the_largest_artifacts_are_listed_by_their_jobs(node) -> None:
    model, _ = trained(node, size_bytes=1_100_000), left(node)
    memory = node.node
    items = node.wait(SpareSets(memory.state, memory.files).items())
    sizes = {(each.kind, each.name): each.size_bytes for each in items}
    assert set(sizes) == {("artifacts", model), ("files", "needed")}
    assert sizes["artifacts", model] > 1_000_000
    assert sum(sizes.values()) == memory.files.store.usage().used_bytes


def test_the_alert_about_a_short_disk_names_the_job_of_artifacts(node) -> None:
    job = node.call("GET", f"/jobs/{trained(node, size_bytes=1_100_000)}")
    items = node.wait(SpareSets(node.node.state, node.node.files).items())
    disks = Disks(DiskUsage(used=945, total=1000, min_free_bytes=50), deletable=tuple(items))
    alert = disk_conditions(disks, "pc")["disk_short"]
    assert f"the artifacts of {job['name']} (job {job['id']}, " in alert


def test_a_job_names_the_limits_that_could_delete_its_costly_result(node) -> None:
    def named(job_id: str) -> str:
        return "; ".join(node.call("GET", f"/jobs/{job_id}")["result_limits"])

    model, on_time, cheap = trained(node), trained(node, keep="30d"), left(node)
    assert "storage.files.max_percent" in named(model) and "Windows" not in named(model)
    assert named(on_time) == "the artifacts of 20,000 jobs and tasks"
    assert "aged artifacts of 1,000" in named(cheap) and "aged" not in named(model)
    profile = NodeProfile(1, Resources(), (), is_on_windows_drive=True)
    wsl = keys.node(node.node.peers.node), encode(NodeRecord("pc", profile=profile))
    node.do(node.node.commit, Txn((), (wsl,)))
    assert "10% of the Windows drive of node pc" in named(model)
    keep(node, model)
    assert named(model) == ""


def test_using_a_job_without_artifacts_points_to_its_folder(node) -> None:
    job_id = ran(node)
    with pytest.raises(Refused) as refusal:
        node.submit(files=[{"job": job_id}])
    assert f"jobctl job download {job_id} --folder" in str(refusal.value.body)
