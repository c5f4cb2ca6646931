"""`jobd install` waits for a node that opens and closes its ports while it joins."""

from jobd.service import local_node


def test_a_node_that_closes_its_ports_during_the_check_is_not_ready(tmp_path, monkeypatch):
    note = tmp_path / "run" / "node.json"
    note.parent.mkdir()
    note.write_text('{"node": "pc", "url": "http://127.0.0.1:0"}')

    def is_alive_until_now(_data):
        note.unlink()
        return True

    monkeypatch.setattr(local_node, "is_alive", is_alive_until_now)
    assert local_node.why_not_ready(tmp_path) == "it is not accepting requests"
    assert not note.exists()
