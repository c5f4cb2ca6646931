"""The text of the recovery key, its proofs, and the record that holds its public parts."""

from __future__ import annotations

import msgspec
import pytest

from actors.errors import InvalidInput
from actors.model.certificate import Authority
from actors.model.codec import decode
from jobd.tls.recovery_key import RecoveryKey, check_seal_key, is_proof_for

KEY = RecoveryKey(bytes(range(32)))


def test_a_saved_key_keeps_its_meaning() -> None:
    text = "JOBD-RECOVERY-AAAQEAYEAUDAOCAJBIFQYDIOB4IBCEQTCQKRMFYYDENBWHA5DYPWGDON"
    assert RecoveryKey.parse(f" {text[:40]}\r\n{text[40:].lower()}\n").public_keys() == {
        "seal_key": "bef506a6fa45629c2b2a9e792bbbc4fab0c146d95abd3615c45d18b737212c49",
        "verify_key": "b767f065cd49c0fa8d6232da6b64966ed0c4443f743a9439019f26efd27ab64f",
    }


def test_every_typo_is_noticed() -> None:
    for index, char in enumerate(KEY.text):
        for typo in ("", "é", "B" if char == "A" else "A"):
            with pytest.raises(InvalidInput, match="mistyped"):
                RecoveryKey.parse(KEY.text[:index] + typo + KEY.text[index + 1 :])


def test_a_proof_works_only_at_its_own_node() -> None:
    public = bytes.fromhex(KEY.public_keys()["verify_key"])
    assert is_proof_for("pc", KEY.proof_for("pc"), public)
    for proof in (KEY.proof_for("cloud"), RecoveryKey.generate().proof_for("pc"), "", "x"):
        assert not is_proof_for("pc", proof, public)


def test_a_key_for_which_nothing_can_be_encrypted_is_rejected() -> None:
    with pytest.raises(InvalidInput):
        check_seal_key(bytes(32))


def test_a_ca_without_a_recovery_key_opens() -> None:
    old = decode("authority", b"\5" + msgspec.msgpack.encode([b"ca", []]))
    assert old == Authority(b"ca", ())
