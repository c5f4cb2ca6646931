"""`diff` names the sent files that have changed, and `apply` mentions files only after a change."""

import json

import pytest

from tests.support.jobctl import Jobctl
from tests.unit.files.local_files import write

pytestmark = pytest.mark.shares_node
STEP = {"type": "command", "cmd": "true", "files": ["src", "bin/run.sh"]}


@pytest.mark.parametrize(
    ("noun", "keys"),
    [("pipeline", {"jobs": {"a": STEP, "b": STEP}}), ("trigger", STEP | {"trigger": "manual"})],
)
def test_each_changed_file_is_named_once(node, tmp_path, noun, keys):
    jobctl, name = Jobctl(node.data, tmp_path), f"compared-{noun}"
    files = {"src/same": noun, "src/edited": "1", "src/old": "1", "bin/run.sh": "1"}
    write(tmp_path, files | {"a.json": json.dumps({"name": name} | keys)})
    assert "3 files" in jobctl("apply", "-f", ".", code=0).err
    assert jobctl("apply", "-f", ".", code=0).err == ""
    write(tmp_path, {"src/edited": "2", "src/new": "1", "bin/run.sh": "2"})
    (tmp_path / "src/old").unlink()
    assert jobctl("diff", "-f", ".", code=1).text.splitlines() == [
        f"Files of {noun}/{name} (a.json):",
        "  changed: bin/run.sh",
        "  changed: src/edited",
        "  added: src/new",
        "  removed: src/old",
    ]
