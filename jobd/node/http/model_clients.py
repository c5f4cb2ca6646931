"""Explain a failed login at a server's route in a form that the clients of models display."""

from __future__ import annotations

import json
import re
from typing import Final

import aiohttp
from aiohttp import web

_OPENAI_PATH: Final = re.compile(r"/v1/(models|(chat/)?completions|embeddings|responses)")
_QUOTED_BYTES: Final = 1000


def refusal_for_ollama(request: web.Request) -> web.Response | None:
    """Return the response that replaces a 401 for Ollama's CLI, which shows the text of no 401."""
    is_ollama = request.headers.get("User-Agent", "").startswith("ollama/")
    if not is_ollama or "Authorization" in request.headers:
        return None
    if request.method == "HEAD" and request.path.endswith("/"):
        return web.Response()  # each command starts with this probe, which can't carry an error
    error = (
        "JobD needs a token, but Ollama's CLI can't send one. Run `jobctl job forward SERVER`, and "
        "set OLLAMA_HOST to the address that it prints."
    )
    return web.json_response({"error": error}, status=403)


async def own_key_error(answer: aiohttp.ClientResponse) -> bytes | None:
    """Return a clearer body for the 401 of a server with OpenAI's API that has received no key."""
    if answer.status != 401 or not _OPENAI_PATH.fullmatch(answer.url.path):
        return None
    has_key = any(name.lower().endswith("api-key") for name in answer.request_info.headers)
    is_quotable = 0 < (answer.content_length or 0) <= _QUOTED_BYTES
    if has_key or not is_quotable or "Content-Encoding" in answer.headers:
        return None
    said = (await answer.content.read()).decode(errors="replace")
    message = (
        f"JobD has accepted your request, but the server responded with {said}. "
        "This route can't pass on a server's own bearer key. Start the server without a key (such "
        "as vLLM's --api-key), or use `jobctl job forward`."
    )
    return json.dumps({"error": {"message": message}}).encode()
