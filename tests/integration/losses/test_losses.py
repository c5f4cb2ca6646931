"""JobD deletes nothing on a guess. `oracle.py` has the rule, and `story.py` the user's habits.

`JOBD_TEST_SEEDS=0+100` plays 100 stories.
"""

from contextlib import ExitStack

import pytest

from tests.integration.containers.conftest import engine, started_engine  # noqa: F401
from tests.integration.losses.programs import MINUTE_S, PROJECT
from tests.integration.losses.story import Story
from tests.integration.year.machines import LIBFAKETIME, Calendar, Machine
from tests.support.jobctl import InProcess
from tests.support.nvml import machine as gpus
from tests.support.parts import need
from tests.support.seeds import chosen_seeds
from tests.support.small_disk import mounted_disk
from tests.unit.files.local_files import write

# When the clock jumps, the GPU's driver seems to have been silent for days.
_PATCH = f"""
from actors import limits; limits.COSTLY_WORK_S = {MINUTE_S}
from actors.backends.gpu import probe; probe._SILENT_S = 1e9
"""


@pytest.fixture
def story(seed, engine, tmp_path, monkeypatch, capfdbinary):  # noqa: F811
    """Give a laptop a lone PC for an odd seed, and otherwise a voter with the PC as its worker."""
    need("faketime", LIBFAKETIME is not None, "install the package faketime")
    machines = [Machine(tmp_path / name) for name in (["pc"] if seed % 2 else ["cloud", "pc"])]
    calendar = Calendar(machines, days=100)
    (gpu := gpus.Machine(tmp_path)).set(gpus.RTX_4090)
    with ExitStack() as stack:
        laptop = stack.enter_context(mounted_disk(tmp_path / "laptop", 256))
        write(laptop / "project", {path: text.encode() for path, text in PROJECT.items()})
        monkeypatch.chdir(laptop / "project")
        monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
        jobctl, invite = InProcess(capfdbinary), None
        for machine in machines:
            stack.enter_context(mounted_disk(machine.folder / machine.name, 256))
            stack.callback(machine.switch_off)
            environment = {"HOME": str(machine.folder), "UV_OFFLINE": "1"}
            if machine.name == "pc":
                environment |= engine.environment | gpu.environment
            machine.install(invite, _PATCH, environment)
            if machine.name == "cloud":
                invite = machine.node.call("POST", "/invites/nodes", {})["invite"]
        monkeypatch.setenv("JOBD_URL", machines[0].node.url)
        monkeypatch.setenv("JOBD_TOKEN", machines[0].node.token)
        yield Story(seed, machines, calendar, jobctl)


@pytest.mark.parametrize("seed", chosen_seeds() or [2])  # this story tests the most rules
@pytest.mark.timeout(600)
def test_no_file_goes_without_a_reason(story, request):
    try:
        story.play()
    finally:
        request.node.add_report_section("call", "diary", "\n".join(story.diary))
    assert not story.losses
