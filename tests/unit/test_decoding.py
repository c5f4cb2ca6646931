"""Files are read however they were saved. This pins the undocumented `json.detect_encoding`."""

from __future__ import annotations

import io

import pytest

from actors.core.text.decoding import decoded, in_utf8
from actors.core.webhook.payload import payload_of
from actors.errors import ConfigError, InvalidInput
from jobd.__main__ import _join_token
from jobd.cli.base.failure import Failure
from jobd.cli.importers.source import read_text
from jobd.client.sent_files import _document
from jobd.discovery.contexts import config_path, read_contexts

TEXT = "name: Zoë 🐍\r\n"


@pytest.mark.parametrize("mark", ["", "\ufeff"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"])
def test_each_form_of_unicode_is_read_with_and_without_its_mark(encoding, mark):
    assert decoded((mark + TEXT).encode(encoding)) == TEXT
    assert decoded(mark.encode(encoding)) == ""


def test_the_caller_decides_about_invalid_bytes():
    with pytest.raises(UnicodeDecodeError):
        decoded(b"caf\xe9")
    assert decoded(b"caf\xe9", "replace") == "caf\ufffd"
    assert in_utf8(b"caf\xe9") == b"caf\xe9"


def test_the_library_reads_a_spec_of_powershell(tmp_path):
    (tmp_path / "job.yaml").write_bytes(TEXT.encode("utf-16"))
    assert _document(tmp_path / "job.yaml") == TEXT.encode()


def test_an_importer_reads_a_file_of_powershell_and_locates_an_invalid_byte():
    assert read_text("a\r\nb\r".encode("utf-16")) == "a\nb\n"
    with pytest.raises(Failure, match="not UTF-8 text: see byte 3"):
        read_text(b"caf\xe9")


def test_contexts_are_read_from_a_file_of_powershell(tmp_path):
    env = {"XDG_CONFIG_HOME": str(tmp_path)}
    config_path(env).parent.mkdir()
    text = 'current = "a"\r\n[contexts.a]\r\nurls = ["http://a"]\r\n'
    config_path(env).write_bytes(text.encode("utf-16"))
    assert read_contexts(env)[0] == "a"


def test_a_join_token_is_read_from_a_file_of_powershell(tmp_path, monkeypatch):
    file = tmp_path / "token"
    file.write_bytes("abc\r\n".encode("utf-16"))
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(b"piped\n")))
    assert (_join_token(None, str(file)), _join_token(None, "-")) == ("abc", "piped")
    file.write_bytes(b"caf\xe9")
    with pytest.raises(ConfigError, match="not a text file"):
        _join_token(None, str(file))


@pytest.mark.parametrize(
    ("parameters", "cause"),
    [("", "neither UTF-8 nor"), (f"; charset*{'1' * 5000}=a", "Content-Type is malformed")],
    ids=["body", "header"],
)
def test_an_undecodable_webhook_is_refused_with_the_cause(parameters, cause):
    with pytest.raises(InvalidInput, match=cause):
        payload_of({"Content-Type": f"text/plain{parameters}"}, b"caf\xe9")
