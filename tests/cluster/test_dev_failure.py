"""`jobd dev` that can't start leaves the log that its error points to."""

from __future__ import annotations

import re
import socket
import subprocess
import sys
from pathlib import Path

from tests.docs.session import environment


def test_the_log_of_a_node_that_failed_is_kept(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"127.0.0.1:{taken.getsockname()[1]}"
        ended = subprocess.run(
            [sys.executable, "-m", "jobd", "dev", "--nodes", "1", "--http", address],
            cwd=tmp_path,
            env=environment(tmp_path),
            capture_output=True,
            text=True,
            timeout=100,
        )
    assert ended.returncode == 78, ended.stderr
    log = Path(re.search(r"see (\S+)", ended.stderr)[1])
    assert address in log.read_text()
    assert address in ended.stderr, "the error quotes the node's cause, not only its remedy"
