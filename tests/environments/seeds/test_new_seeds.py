"""Each test's name has its command, with which you can repeat a failure."""

import secrets
import subprocess

import pytest

from tests.docs.pages import ROOT

FIRST = secrets.randbelow(10**9)
CAMPAIGNS = [
    f"scripts/sim --seed {FIRST} --seeds 500",
    f"python -m tests.sim.node.campaign --seed {FIRST} --seeds 200",
    f"python -m tests.sim.cluster.campaign --tempo --seed {FIRST} --seeds 20",
    f"python -m tests.sim.cluster.runs --seed {FIRST} --seeds 20",
    f"python -m tests.sim.cluster.runs --tempo --seed {FIRST} --seeds 20",
    f"python -m tests.sim.cluster.usual_nodes --seed {FIRST} --seeds 50",
    f"python -m tests.sim.topics.campaign --seed {FIRST} --seeds 30",
    f"python -m tests.sim.jobs.model --first {FIRST} --seeds 1000",
    f"python -m tests.sim.jobs.handed --first {FIRST} --seeds 500",
    f"python -m tests.sim.jobs.calling 300 {FIRST}",
    f"python -m tests.sim.pools.model --first {FIRST} --seeds 1000",
    f"python -m tests.sim.pipelines.search {FIRST} {FIRST + 500}",
    f"python -m tests.sim.retention.year 50 {FIRST}",
    f"env JOBD_TEST_SEEDS={FIRST}+100 scripts/test tests/integration/calling_apps",
    f"env JOBD_TEST_SEEDS={FIRST}+20 scripts/test tests/integration/week/test_week.py",
    f"env JOBD_TEST_SEEDS={FIRST}+30 scripts/test tests/integration/week/test_workspace_week.py",
    f"env JOBD_TEST_SEEDS={FIRST}+20 scripts/test tests/integration/losses",
    "env JOBD_TEST_SEEDS=0+1 scripts/test tests/integration/week/test_folder_rule.py",
    f"env JOBD_TEST_SEEDS={FIRST}+100 scripts/test tests/unit/cli/test_apply_converges.py",
    f"env JOBD_TEST_SEEDS={FIRST}+1 scripts/test tests/unit/rules/test_scheduled_days.py",
    f"env JOBD_TEST_SEEDS={FIRST}+1 scripts/test tests/unit/rules -k _notices.py",
    "env JOBD_TEST_SEEDS=0+1 scripts/test tests/unit/rules/test_costly_results.py",
    "env JOBD_TEST_SEEDS=0+1 scripts/test tests/unit/rules/test_calls.py",
    "env JOBD_TEST_SEEDS=0+1 scripts/test tests/unit/rules/test_records.py",
    "env JOBD_TEST_SEEDS=0+1 scripts/test tests/unit/rules/test_names.py",
    "env JOBD_TEST_SEEDS=0+1 scripts/test tests/unit/rules/test_places.py",
    "env JOBD_TEST_SEEDS=0+1 scripts/test tests/integration/containers/test_costly_files.py",
    "env JOBD_TEST_BACKUPS=50 scripts/test tests/cluster/test_usual_node.py",
    "env JOBD_TEST_BACKUPS=50 scripts/test tests/environments/seeds/test_old_places.py",
    f"scripts/fuzz properties --seed {FIRST}",
]


@pytest.mark.timeout(4 * 3600)
@pytest.mark.parametrize("command", CAMPAIGNS)
def test_a_campaign_finds_no_violation(command):
    subprocess.run(command.split(), cwd=ROOT, check=True)
