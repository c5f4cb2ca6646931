"""Generate the page that explains the code of each warning."""

from __future__ import annotations

from actors.core.notice_codes import SECTIONS

_INTRODUCTION = """\
# Warnings

A warning means that you should act. Each warning has a code, a text and a remedy. The code is
stable, so a program can test for it, but the wording may change.

| client | where you find warnings |
|---|---|
| `jobctl` | on standard error, with the code in brackets |
| Python | in the logger `jobd.client`, whose records have the attribute `notice` |
| HTTP | in `notices`; a spec's `warnings` have the same fields, and also a position |
| the UI | at the top of the work's page |

You get the warnings about a spec and its files when you check, submit or save it. Those about a
job stay with that job, so `jobctl get` and the UI show them later too.

A run or a broadcast has the warnings of its jobs. It lists each code once, with the text of the
first job, and names the steps or nodes that had it. A fan-out does the same for its tasks.

Once you have considered a warning, silence it with `ignore: [CODE]` in a job, a step, a
pipeline, a hook, a trigger or an app, or with `--set 'ignore=[CODE]'`. That changes neither the
work nor its cache key. The API still lists the warning, as `ignored`, and older fields such as
`warning` keep their text. A warning about a command or a connection has no spec to ignore it.

JobD [refuses](#refusals-that-ignore-lifts) a new spec that can't do what it says. A doubtful case
is only a warning.
"""


def notices_page() -> str:
    """Return docs/reference/notices.md."""
    page = _INTRODUCTION
    for title, codes in SECTIONS.items():
        page += f"\n## {title}\n\n| code | meaning |\n|---|---|\n"
        page += "".join(f"| `{code}` | {meaning} |\n" for code, meaning in sorted(codes.items()))
    return page
