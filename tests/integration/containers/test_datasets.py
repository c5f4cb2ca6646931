"""A container gets a dataset as a read-only mount."""

import pytest

from tests.integration.containers.test_containers import submit
from tests.integration.doors.conftest import Laptop
from tests.integration.job_files.conftest import artifacts, succeeded, upload

pytestmark = pytest.mark.slow


def test_any_user_can_read_a_dataset_and_not_even_root_can_change_it(node, tmp_path):
    (tmp_path / "a").write_text("cat")
    assert Laptop(node, tmp_path)("dataset", "push", "photos", ".").code == 0
    alone = [{"dataset": "photos", "target": "/data"}]
    succeeded(node, submit(node, "grep cat /data/a && ! touch /data/a", files=alone))
    files = [{"dataset": "photos"}, upload(node, {"b": b"dog"})]
    job_id = submit(node, "cat photos/a b > c", user="1234", files=files, artifacts=["c"])
    assert artifacts(node, succeeded(node, job_id)) == {"c": b"catdog"}
