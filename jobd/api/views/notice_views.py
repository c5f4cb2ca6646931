"""The form of a warning in the API's responses."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import msgspec

from actors.model.notice import Notice, NoticeGroup

# The codes whose text a job has in `warning`, and a broadcast in `warnings`.
_AS_TEXT: Final = frozenset(
    (
        *("fresh_start", "uncopied_checkpoint", "unmoved_checkpoint", "unsaved_interruptions"),
        *("moved_tag", "outdated_image", "replaced_image"),
        *("truncated_output", "unused_gpu"),
    )
)


class NoticeView(msgspec.Struct, frozen=True):
    """A warning, with a stable `code`. It is `ignored` if its spec lists that code in `ignore`.

    `where` names the first tasks, steps or nodes with this code, and `count` is the number of all
    of them. The text is that of the first.
    """

    code: str
    text: str
    remedy: str = ""
    ignored: bool = False
    where: list[str] = []
    count: int = 1

    @classmethod
    def of(cls, group: NoticeGroup) -> NoticeView:
        """Return a group of notices as the API shows it."""
        return cls(*group.first, group.is_ignored, list(group.where), group.total)

    @property
    def notice(self) -> Notice:
        """The warning itself."""
        return Notice(self.code, self.text, self.remedy)


def messages_of(notices: Iterable[NoticeView]) -> list[str]:
    """Return the text that a response has in `warnings`, beside its `notices`."""
    groups = (
        NoticeGroup(each.notice, where=tuple(each.where), total=each.count) for each in notices
    )
    return [group.placed.message for group in groups]


def job_messages_of(notices: Iterable[NoticeView]) -> list[str]:
    """Do the same for the notices of jobs, of which only some have such a text."""
    return messages_of(each for each in notices if each.code in _AS_TEXT)
