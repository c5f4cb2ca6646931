"""The operations that a node serves while its gate is closed (`actors/core/upgrade/gate.py`)."""

from __future__ import annotations

from typing import Final

BEFORE_GATE: Final = frozenset(
    {
        # What the cluster waits for.
        "get_liveness",
        "get_readiness",
        "get_status",
        "get_session",
        "list_attention",
        "get_cluster",
        "list_nodes",
        "get_node",
        "get_node_logs",
        # `jobctl cluster remove`, which lists what only that node has.
        "remove_member",
        "get_sole_copies",
        "list_secrets",
        "list_datasets",
        "list_workspaces",
        # `jobctl cluster adopt`, which lists the files of the jobs that the backup lacks.
        "adopt_node",
        "get_node_disk",
        "get_job",
        # `jobctl node upgrade`, which may upload a release.
        "get_node_machine",
        "upgrade_node",
        "send_file_set",
        "put_file_set",
        "add_chunks",
    }
)
