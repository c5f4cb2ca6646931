"""jobctl secret and audit: where values come from, and what is said of a broken trail."""

from __future__ import annotations

import io
import os
import pty
import sys
from pathlib import Path

import pytest

from actors.model import keys
from tests.support.jobctl import InProcess, Jobctl
from tests.unit.http.facade import Facade


def value_of(served: Facade, name: str = "db") -> str:
    opened: str = served.do(served.node.vault.open, name)
    return opened


@pytest.mark.parametrize(
    ("saved", "value"), [(b"a \n", "a "), (b"a\r\n", "a"), (b"a\nb\n", "a\nb\n")]
)
def test_only_a_value_of_one_line_loses_its_line_end(served, jobctl, tmp_path, saved, value):
    (tmp_path / "value").write_bytes(saved)
    jobctl("secret", "put", "db", "--from-file", str(tmp_path / "value"), code=0)
    assert value_of(served) == value


def test_a_value_comes_from_stdin_or_a_file(
    served: Facade, jobctl: InProcess, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO("pä ss\n".encode())))
    first = jobctl("secret", "put", "db")
    assert (first.code, value_of(served)) == (0, "pä ss")
    file = tmp_path / "value"
    file.write_bytes(b"from a file")
    revision = first.text.strip()
    jobctl("secret", "put", "db", "--from-file", str(file), "--create", code=76)
    put = jobctl("secret", "put", "db", "--from-file", str(file), "--if-match", revision)
    assert (put.code, value_of(served)) == (0, "from a file")
    assert put.err == f"secret/db stored at revision {int(put.text)}\n"
    assert jobctl("secret", "list", "-o", "name").out == b"secret/db\n"
    jobctl("secret", "put", "db", "--from-file", str(tmp_path / "none"), code=64)
    jobctl("secret", "delete", "db", code=0)
    assert served.node.state.get(keys.secret("db")) is None
    jobctl("secret", "delete", "db", code=66)


def test_a_name_is_refused_before_its_value_is_read(
    jobctl: InProcess, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(typed := io.BytesIO(b"hunter2")))
    assert "try hf-token" in jobctl("secret", "put", "HF_TOKEN", code=64).err
    assert typed.tell() == 0


def test_a_value_is_no_argument(jobctl: InProcess) -> None:
    jobctl("secret", "put", "db", "hunter2", code=64)


@pytest.mark.slow
def test_a_terminal_prompts_twice_and_shows_nothing(served: Facade) -> None:
    own, other = pty.openpty()
    jobctl = Jobctl(os.environ | {"JOBD_URL": served.url, "JOBD_TOKEN": served.token})
    terminal = {"stdin": other, "stderr": other, "start_new_session": True}
    with jobctl.start("secret", "put", "db", **terminal) as process:
        os.close(other)
        said = b""
        for prompt in (b"Value of db", b"Repeat"):
            while prompt not in said:
                said += os.read(own, 1024)
            os.write(own, b"hunter2\n")
        assert process.wait(20) == 0
    os.close(own)
    assert b"hunter2" not in said
    assert value_of(served) == "hunter2"


def test_secrets_of_a_job_by_flag(served: Facade, jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "value"
    file.write_text("hunter2")
    jobctl("secret", "put", "db", "--from-file", str(file))
    made = jobctl("job", "create", "x", "--secret", "T=db", "--env", "A=1", "--", "true", code=0)
    entry = served.node.state.get(keys.spec(made.text.strip()))
    assert entry is not None
    assert (entry.record.environment, entry.record.secrets) == ({"A": "1"}, {"T": "db"})
    for wrong in (("--secret", "T"), ("--secret", "A=db", "--env", "A=1")):
        jobctl("job", "create", "x", *wrong, "--", "true", code=64)


def test_the_trail_is_shown_and_checked(served: Facade, jobctl: InProcess) -> None:
    jobctl("kv", "put", "a/b", "x")
    shown = jobctl("audit", "--operation", "put_value")
    assert b"/kv/a/b" in shown.out
    jobctl("audit", "verify", code=0)
    served.node.audit.lines[0] = b"{}"
    found = jobctl("audit", "verify")
    assert (found.code, "tampered" in found.err) == (76, True)
