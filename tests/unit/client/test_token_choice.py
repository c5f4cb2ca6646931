"""A token's name works in place of its id, unless it could mean another token."""

from __future__ import annotations

import pytest

from actors.errors import Conflict
from jobd.client.token_names import chosen

OLD, NEW = "01hzzzzzzzzzzzzzzzzzaaaaaa", "01hzzzzzzzzzzzzzzzzzbbbbbb"


def listed(token_id, name, *namesakes):
    return {"id": token_id, "name": name, "replaced_namesakes": list(namesakes)}


MEANINGS = {
    "a unique name": ("site", [listed(OLD, "ci"), listed(NEW, "site")], NEW),
    "a short id": ("aaaaaa", [listed(OLD, "site"), listed(NEW, "site")], OLD),
    "an id wins over a name": ("bbbbbb", [listed(OLD, "bbbbbb"), listed(NEW, "site")], NEW),
    "a name like a short id": ("server", [listed(OLD, "server")], OLD),
    "a successor's short id": ("bbbbbb", [listed(NEW, "site", OLD)], NEW),
    "a part of a name": ("sit", [listed(OLD, "site")], None),
}
DOUBTS = {
    "two tokens": ("site", [listed(OLD, "site"), listed(NEW, "site")], (OLD, NEW)),
    "a successor": ("site", [listed(NEW, "site", OLD)], (OLD, NEW)),
}


@pytest.mark.parametrize(("text", "tokens", "meant"), MEANINGS.values(), ids=MEANINGS)
def test_a_text_means_one_token(text, tokens, meant):
    assert chosen(text, tokens) == meant


@pytest.mark.parametrize(("text", "tokens", "ids"), DOUBTS.values(), ids=DOUBTS)
def test_a_doubtful_name_lists_the_ids(text, tokens, ids):
    with pytest.raises(Conflict) as refusal:
        chosen(text, tokens)
    assert all(each in refusal.value.message for each in ids)
