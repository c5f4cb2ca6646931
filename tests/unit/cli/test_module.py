"""jobctl module: what is put, shown and refused."""

from __future__ import annotations

import json
from pathlib import Path

from tests.support.jobctl import InProcess


def test_modules(jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "report.js"
    file.write_text("import { a } from './a.js'\n")
    (tmp_path / "a.js").write_text("export const a = 1")
    put = jobctl("module", "put", str(file), code=0)
    jobctl("module", "put", str(file), "--create", code=76)
    revision = put.text.strip()
    jobctl("module", "put", str(file), "--if-match", revision, code=0)
    assert jobctl("module", "get", "report.js").out == file.read_bytes()
    (listed,) = json.loads(jobctl("module", "list", "-o", "json").out)["items"]
    assert (listed["name"], listed["size_bytes"] > 40) == ("report.js", True)
    jobctl("module", "delete", "report.js", code=0)
    assert jobctl("module", "get", "report.js").code != 0


def test_a_module_that_cannot_be_run_is_refused(jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "m.js"
    file.write_text("bad")
    refused = jobctl("module", "put", str(file))
    assert refused.code != 0
    assert "SyntaxError: bad" in refused.err
