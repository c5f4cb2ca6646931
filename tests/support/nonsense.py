"""Replace the details of endings, to show that no decision reads them."""

import pytest

from actors.core.job.stopping.end_causes import SENTENCES


def garble_details(monkeypatch: pytest.MonkeyPatch) -> None:
    for cause in SENTENCES:
        monkeypatch.setitem(SENTENCES, cause, "mimsy borogoves")
