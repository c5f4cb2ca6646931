"""A container gets a dataset as a read-only mount."""

import pytest

from tests.integration.containers.jobs import submit
from tests.integration.job_files.conftest import artifacts, succeeded, upload
from tests.support.jobctl import Laptop


@pytest.fixture(scope="module", autouse=True)
def photos(node, tmp_path_factory):
    folder = tmp_path_factory.mktemp("photos")
    (folder / "a").write_text("cat")
    Laptop(node, folder)("dataset", "push", "photos", ".", code=0)


def test_any_user_can_read_a_dataset_and_not_even_root_can_change_it(node):
    alone = [{"dataset": "photos", "target": "/data"}]
    succeeded(node, submit(node, "grep cat /data/a && ! touch /data/a", files=alone))
    files = [{"dataset": "photos"}, upload(node, {"b": b"dog"})]
    job_id = submit(node, "cat photos/a b > c", user="1234", files=files, artifacts=["c"])
    assert artifacts(node, succeeded(node, job_id)) == {"c": b"catdog"}


def test_a_container_does_not_start_in_its_dataset(node):
    succeeded(node, submit(node, "touch b", files=[{"dataset": "photos", "target": "/data"}]))


def test_the_files_of_a_dataset_are_not_artifacts(node):
    job_id = submit(node, "cp photos/a a", files=[{"dataset": "photos"}], artifacts=["**/a"])
    assert artifacts(node, succeeded(node, job_id)) == {"a": b"cat"}


def test_a_dataset_does_not_hide_sent_files(node):
    files = [{"dataset": "photos"}, upload(node, {"photos/a": b"dog"})]
    job = node.ended(submit(node, "true", files=files))
    assert "other files already contain photos" in job["detail"]
