"""The list of datasets."""

from playwright.sync_api import expect

from tests.integration.node_process import running
from tests.support.jobctl import Laptop


def test_a_pushed_dataset_appears_with_its_size_and_node(tmp_path, new_tab):
    (tmp_path / "photos").mkdir()
    (tmp_path / "photos/cat").write_bytes(bytes(700))
    with running(tmp_path / "data", "--name=pc") as pc:
        tab = new_tab(pc)
        tab.log_in()
        tab.go("Datasets")
        tab.sees("There are no datasets")
        Laptop(pc, tmp_path)("dataset", "push", "cats", "photos", code=0)
        expect(tab.row("cats")).to_contain_text("pc700 B")
        tab.page.close()
