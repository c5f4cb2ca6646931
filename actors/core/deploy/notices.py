"""Record the warnings of a deploy. The specs that a warning concerns can ignore it."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from msgspec.structs import replace

from actors.core.job.apps.deployed import written_spec
from actors.core.job.notice_groups import storable
from actors.core.spec.ignored_codes import ignored_codes
from actors.model.app import AppCode
from actors.model.deploy import Deploy
from actors.model.notice import Notice, NoticeGroup, StoredNotice

_KEPT: Final = 10


def judged(code: AppCode, notice: Notice, function: str = "") -> NoticeGroup:
    """Mark a notice as ignored if the function or the class with this name in its module lists it.

    Without a name, the notice is about the whole app, so all of its specs must list it.
    """
    specs = [written_spec(code, name, each.base) for name, each in code.functions.items()]
    specs += code.definitions or ()
    concerned = [spec for spec in specs if spec.get("function") == function] or specs
    is_ignored = bool(concerned) and all(notice.code in ignored_codes(spec) for spec in concerned)
    return NoticeGroup(notice, is_ignored=is_ignored)


def warned(deploy: Deploy, found: Iterable[NoticeGroup]) -> Deploy:
    """Return a deploy that also has these notices. An ignored notice displaces no other."""
    found = list(found)
    heeded = storable(group.first for group in found if not group.is_ignored)
    ignored = storable(group.first for group in found if group.is_ignored)
    return replace(
        deploy,
        warnings=_latest(*deploy.warnings, *heeded),
        ignored_warnings=_latest(*deploy.ignored_warnings, *ignored),
    )


def _latest(*notices: StoredNotice) -> tuple[StoredNotice, ...]:
    return tuple(dict.fromkeys(notices))[-_KEPT:]
