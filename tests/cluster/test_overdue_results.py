"""On real nodes, artifacts and the results of costly work stay until their disk is low."""

import os
import shutil

import pytest

from tests.cluster.home import ANSWERS, MIB, home_with
from tests.integration.hooks.receiver import receiving
from tests.integration.node_process import until

pytestmark = pytest.mark.timeout(600)  # of a busy machine
MODEL_BYTES = 8 * MIB


def test_models_outlast_their_week_a_drain_a_longer_age_and_their_pc(tmp_path):
    with home_with(tmp_path, cloud=200, pc=400, newpc=400) as home:
        home.install("cloud")
        home.install("pc")
        models, batch = [home.train(MODEL_BYTES) for _ in range(8)], home.run_batch()
        until(lambda: "pc" in home.holders(batch))

        def check_that_all_stay_on(node):
            home.await_upkeep()
            assert all(node in home.holders(job_id) for job_id in (*models, batch))
            assert home.has_models(models, MODEL_BYTES) and home.output(batch) == ANSWERS
            assert not home.needs_attention("deleted on")

        home.calendar.jump(9, 12)
        check_that_all_stay_on("pc")

        home.jobctl("node", "drain", "pc", "--wait", code=0)
        check_that_all_stay_on("pc")
        home.jobctl("node", "uncordon", "pc", code=0)

        home.jobctl("cluster", "retention", "--artifacts", "8d", code=0)
        check_that_all_stay_on("pc")

        home.install("newpc")
        home.jobctl("node", "drain", "pc", "--evacuate", code=0)
        home.machines["pc"].switch_off()
        until(lambda: home.jobctl("cluster", "remove", "pc").code == 0)
        home.jobctl("node", "prune", "cloud", code=0)
        check_that_all_stay_on("newpc")


@pytest.mark.thorough
def test_the_last_good_backup_outlasts_two_weeks_and_a_low_disk(tmp_path):
    with home_with(tmp_path, cloud=200) as home:
        home.install("cloud")
        script = f"test ! -e {tmp_path}/broken && head -c {MODEL_BYTES} /dev/urandom > b.tgz"
        options = "--cron", "0 3 29 2 *", "--get", "b.tgz"
        home.jobctl("job", "create", "backup", *options, "--", "sh", "-c", script, code=0)

        def back_up():
            home.jobctl("start", "backup", code=0)
            return home.cloud.ended(home.cloud.call("GET", "/jobs?limit=1")["items"][0]["id"])["id"]

        older, newest = back_up(), back_up()
        (tmp_path / "broken").touch()
        back_up()
        home.calendar.jump(16, 12)
        home.await_upkeep()
        assert home.has_models([older, newest], MODEL_BYTES)
        assert (
            "until a later success has artifacts" in home.jobctl("job", "get", newest, code=0).text
        )

        home.calendar.jump(17, 12)  # files that were just read would stay
        game = shutil.disk_usage(tmp_path / "cloud").free - 11 * MIB
        (tmp_path / "cloud/game").write_bytes(os.urandom(game))
        until(lambda: not home.holders(older), 120)
        home.await_upkeep()
        assert home.has_models([newest], MODEL_BYTES) and not home.needs_attention("deleted on")


@pytest.mark.thorough
def test_a_disk_full_of_overdue_results_takes_new_work_and_reports_what_went(tmp_path, monkeypatch):
    monkeypatch.setenv("JOBD_CFG_HOOKS__ALLOWED_NETWORKS", "127.0.0.1/32")
    with home_with(tmp_path, cloud=200) as home, receiving() as phone:
        home.install("cloud")
        home.jobctl("alert", "add", "phone", phone.url.replace("http", "json"), code=0)
        models = [home.train(MODEL_BYTES, "cloud") for _ in range(7)]
        while shutil.disk_usage(tmp_path / "cloud").free > 55 * MIB:
            home.run(f'head -c {MODEL_BYTES} /dev/urandom > "$JOBD_CHECKPOINT/state"', "cloud")
        home.calendar.jump(9, 12)
        home.await_upkeep()
        assert not home.needs_attention("deleted on") and home.has_models(models, MODEL_BYTES)
        until(lambda: home.needs_attention("has many overdue results"))

        (tmp_path / "data.bin").write_bytes(os.urandom(40 * MIB))
        train = f"head -c {MODEL_BYTES} /dev/urandom > model"
        home.jobctl("run", "--send", "data.bin", "--get", "model", "--", "sh", "-c", train, code=0)
        assert (tmp_path / "model").stat().st_size == MODEL_BYTES

        assert not home.holders(models[0]) and home.holders(models[-1]), "the oldest go first"
        assert "deleted on" in home.jobctl("job", "get", models[0], code=0).text
        assert "jobctl job keep" in home.jobctl("status").text
        home.calendar.jump(9, 13)  # the alert waits a minute for further losses
        until(lambda: "jobctl job keep" in str(phone.came))
