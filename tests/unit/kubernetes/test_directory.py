"""Where a Pod's job starts, and whether its folder gets the image's code."""

import pytest

from actors.core.supervisor.launch import Work
from actors.runners.job_supervisor.pools.kubernetes.directory import WORK, directory_of
from tests.environments.kubernetes.holder import launch_of

OWN = {"entrypoint": None, "command": None}


def launch(*artifacts, **fields):
    is_relative = not all(each.startswith("/") for each in artifacts)
    facts = {"has_volume": True, "has_relative_paths": is_relative, "artifacts": artifacts}
    return launch_of("", work=Work(directory="", chunks="", first_folder="", **facts), **fields)


# A launch; then its start, whether it takes the code, and whether its artifacts are outside.
CASES = {
    "no files": (launch_of(""), "", False, False),
    "a command": (launch("out"), WORK, False, False),
    "the image's command": (launch("out", container=OWN), WORK, True, False),
    "flags for it": (launch("out", container=OWN | {"command": ("-v",)}), WORK, True, False),
    "a cwd": (launch("out", cwd="/app"), "/app", False, True),
    "a cwd in the folder": (launch("out", cwd=f"{WORK}/a"), f"{WORK}/a", False, False),
    "an absolute artifact": (launch("/app/out"), "", False, True),
    "resumable": (launch(folder="/job"), WORK, True, False),
    "resumable with a cwd": (launch(folder="/job", cwd="/app/"), "/app", True, False),
    "resumable on a volume": (launch(folder="/job", cwd="/data/a"), "/data/a", False, False),
}


@pytest.mark.parametrize("name", CASES)
def test_the_directory(name):
    given, *expected = CASES[name]
    start, takes_code, is_outside = directory_of(given, ["/jobd", "/data"])
    assert [start, bool(takes_code), is_outside] == expected
