"""The page in which the admin UI shows the HTML that a job has written.

A frame with `srcdoc` would inherit the UI's policy, which forbids a report's scripts. This page has
its own policy. Its scripts run without an origin, and can load nothing from the network.
"""

from __future__ import annotations

from typing import Final

from aiohttp import web

SANDBOX_PATH: Final = "/sandbox"
_POLICY: Final = (
    "sandbox allow-scripts; default-src 'unsafe-inline' 'unsafe-eval' data: blob:; "
    "form-action 'none'; frame-ancestors 'self'"
)
# Without an origin, storage raises an error, which would stop a report that remembers its settings.
_PAGE: Final = """<!doctype html><script>
for (const name of ["localStorage", "sessionStorage"]) {
  const items = new Map();
  Object.defineProperty(window, name, { value: {
    getItem: (key) => items.get(key) ?? null,
    setItem: (key, value) => void items.set(key, String(value)),
    removeItem: (key) => void items.delete(key),
    clear: () => items.clear(),
  } });
}
onmessage = ({ source, data }) => {
  if (source !== parent) return;
  document.open();
  document.write(data);
  document.close();
};
</script>"""


def sandbox_page() -> web.Response:
    """Return a page that replaces itself with the HTML that its parent sends."""
    headers = {"Content-Security-Policy": _POLICY}
    return web.Response(text=_PAGE, content_type="text/html", headers=headers)
