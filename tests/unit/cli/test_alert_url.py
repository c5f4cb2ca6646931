"""An alert's URL must still work tomorrow."""

from __future__ import annotations

import pytest
from apprise.plugins.telegram import NotifyTelegram


@pytest.mark.parametrize("rest", ["", "/", "/?image=no", "?to=", "/42", "/-100/", "?mdv=1&to=42"])
def test_telegram_needs_the_chat_that_apprise_would_otherwise_guess(served, jobctl, rest):
    url = f"tgram://123456:abc-DEF{rest}"
    other = {"on": "a", "webhook": {"url": "https://example.com/x"}}
    assert served.api("PUT", "/hooks/phone", other).status == 200  # so that nothing is sent
    done = jobctl("alert", "add", "phone", url)
    is_guessed = NotifyTelegram(**NotifyTelegram.parse_url(url)).detect_owner
    assert ("tgram://BOT_TOKEN/CHAT_ID" if is_guessed else "already is a hook") in done.err
    assert "abc-DEF" not in done.err
