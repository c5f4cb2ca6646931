"""Each example folder that needs only a node runs three times without a warning."""

from __future__ import annotations

import pytest

from tests.docs.example_folders import check_folder
from tests.docs.pages import EXAMPLE_FOLDERS, commented_session
from tests.integration.node_process import running

# The stage `recipes` runs each of these three times, and checks them for warnings.
NEED_A_GPU = ("embeddings", "fine-tune", "ollama-batch", "ollama-client")
SPECS = [
    spec for spec in sorted(EXAMPLE_FOLDERS.glob("*/*.yaml")) if spec.parent.name not in NEED_A_GPU
]
# The comments of these specs have no session, because a page of the manual has it.
SESSIONS = {
    "approval": """
$ jobctl apply -f report.yaml && jobctl start report
…
$ timeout 60 sh -c 'until jobctl runs graph report | grep -q waiting; do sleep 1; done'
$ jobctl runs approve report && jobctl runs wait report
…
""",
    "saga": """
$ jobctl stream create trips --allow-loops
…
$ jobctl apply -f trip.yaml
…
$ echo '{"state": "asked", "nights": 30}' | jobctl stream produce trips --key anna
1 record produced
$ echo >> ~/trips; jobctl stream tail trips --since 1h --limit $((4 * $(wc -l < ~/trips)))
… cancelled…
""",
}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running(tmp_path_factory.mktemp("node") / "data", "--name", "vm") as started:
        yield started


@pytest.mark.timeout(600)
@pytest.mark.parametrize("spec", SPECS, ids=lambda spec: spec.parent.name)
def test_a_folder_runs_three_times_without_a_warning(spec, node, tmp_path):
    session = commented_session(spec) or SESSIONS[spec.parent.name]
    check_folder(spec, session, node, tmp_path, times=3)
