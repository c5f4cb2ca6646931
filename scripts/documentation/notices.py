"""Generate the page that explains the code of each warning."""

from __future__ import annotations

from actors.core.notice_codes import SECTIONS

_INTRODUCTION = """\
# Warnings

A warning means that you should act. Each warning has a code, a text and a remedy. The code is
stable, so a program can test for it, but the wording may change.

Once you have considered a warning, silence it with `ignore: [CODE]` in the spec, or with
`--set 'ignore=[CODE]'`. That changes neither the job nor its cache key.
"""


def notices_page() -> str:
    """Return docs/reference/notices.md."""
    page = _INTRODUCTION
    for title, codes in SECTIONS.items():
        page += f"\n## {title}\n\n| code | meaning |\n|---|---|\n"
        page += "".join(f"| `{code}` | {meaning} |\n" for code, meaning in sorted(codes.items()))
    return page
