"""A voter that has skipped a release on its machine waits, and its worker can still be upgraded."""

import pytest

import jobd
from actors.core.upgrade.skipping import PREVIOUS
from actors.model.level import FLOOR
from jobd.cli.base.failure import CONFLICT
from tests.environments.upgrade.old_cluster import OLD, old_cluster, step_for
from tests.environments.upgrade.releases import archive_of
from tests.integration.node_process import Refused, until
from tests.integration.screens.pseudo_terminal import on_terminal

# The test may have to install the releases first.
pytestmark = [pytest.mark.real_starts, pytest.mark.timeout(900)]


def test_the_log_and_the_status_print_the_steps_that_open_the_gate(tmp_path):
    with old_cluster(tmp_path) as site:
        cloud = site.cloud
        cloud.stop()
        cloud.prefix, cloud.program = (), ("-m", "jobd")  # as after an upgrade with pip
        cloud.launch()
        until(cloud.is_serving)

        assert cloud.log().count(step_for("pc")) == 1
        assert step_for("pc") in site.jobctl("status", code=0).text
        assert step_for("pc") in " ".join(on_terminal(cloud, "status", 80).text.split())
        with pytest.raises(Refused, match=r"503 .* waits for the upgrade of pc") as refused:
            cloud.submit(cmd="true")
        assert step_for("pc") in refused.value.body["remedy"]
        assert step_for("pc") in site.upgrade("pc", code=CONFLICT)
        assert site.versions() == (jobd.__version__, OLD) and site.level() == FLOOR - 1

        site.upgrade("pc", archive_of(PREVIOUS))
        until(cloud.is_ready)
        assert site.level() == FLOOR
        site.check_work()
