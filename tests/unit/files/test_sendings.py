"""Which local path the client remembers for each copy in a spec."""

from __future__ import annotations

from jobd.files import sendings
from jobd.files.projects.project import LOCK_LABEL
from jobd.files.sources import Source
from jobd.files.stored_copies import copies_in


def test_a_project_s_lock_is_not_taken_for_the_script_beside_it(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    (script := tmp_path / "train.py").write_text("print(1)")
    written = {"name": "j", "type": "python", "module": script.name, "code": script.read_text()}
    sendings.note_module(written, [script])
    digest, lock = "0" * 64, Source(LOCK_LABEL, tmp_path, "", is_temporary=True)
    sent = written | {"files": [{"set": digest, "source": LOCK_LABEL}]}
    sendings.record(written, sent, tmp_path, [(digest, lock)])
    found = {copy.key: sendings.Sendings("j").of(copy) for copy in copies_in(sent)}
    assert (found["code"].path, found["files"]) == (str(script), None)
