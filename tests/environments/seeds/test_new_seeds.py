"""Each test's name has its command, with which you can repeat a failure."""

import secrets
import subprocess

import pytest

from tests.docs.pages import ROOT

FIRST = secrets.randbelow(10**9)
CALLING_APPS = "tests/integration/calling_apps"
CAMPAIGNS = [
    f"scripts/sim --seed {FIRST} --seeds 500",
    f"python -m tests.sim.node.campaign --seed {FIRST} --seeds 200",
    f"python -m tests.sim.cluster.campaign --tempo --seed {FIRST} --seeds 20",
    f"python -m tests.sim.cluster.runs --seed {FIRST} --seeds 20",
    f"python -m tests.sim.topics.campaign --seed {FIRST} --seeds 30",
    f"python -m tests.sim.jobs.model --first {FIRST} --seeds 1000",
    f"python -m tests.sim.jobs.calling 300 {FIRST}",
    f"env JOBD_TEST_APPS=100 JOBD_TEST_FIRST_APP={FIRST} scripts/test {CALLING_APPS}",
    f"python -m tests.sim.pools.model --first {FIRST} --seeds 1000",
    f"python -m tests.sim.pipelines.search {FIRST} {FIRST + 500}",
    f"python -m tests.sim.retention.year 20 {FIRST}",
    f"scripts/fuzz properties --seed {FIRST}",
]


@pytest.mark.timeout(4 * 3600)
@pytest.mark.parametrize("command", CAMPAIGNS)
def test_a_campaign_finds_no_violation(command):
    subprocess.run(command.split(), cwd=ROOT, check=True)
