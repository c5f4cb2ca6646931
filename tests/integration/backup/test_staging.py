"""The copy that a node keeps for a download."""

from __future__ import annotations

import pytest

from tests.integration.backup.conftest import Source
from tests.integration.node_process import Refused


def test_a_backup_without_files_replaces_a_full_backup(source: Source) -> None:
    def folders(staged: dict[str, str]) -> set[str]:
        files = source.node.call("GET", f"/backups/{staged['id']}")["files"]
        return {name.partition("/")[0] for name in files}

    everything = folders(full := source.node.call("POST", "/backups"))
    small = folders(source.node.call("POST", "/backups?without_files=true"))
    assert everything - small - {"files"} == {"artifacts", "joblogs"}
    with pytest.raises(Refused, match="replaced the staged backup"):
        folders(full)
