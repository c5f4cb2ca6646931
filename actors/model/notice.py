"""The one form of a warning. `actors/core/notice_codes` explains each code."""

from __future__ import annotations

from typing import NamedTuple, TypeAlias


# This is no msgspec Struct, because jobctl starts more quickly without that library.
class Notice(NamedTuple):
    """A warning on which the user should act. Its `code` is stable, and its wording may change."""

    code: str
    text: str  # what has happened, or is about to happen
    remedy: str = ""  # what to do

    @property
    def message(self) -> str:
        """The text and the remedy in one line. A remedy with a capital is a sentence of its own."""
        if not self.remedy:
            return self.text
        separator = ". " if self.remedy[0].isupper() else "; "
        return f"{self.text}{separator}{self.remedy}"

    @property
    def line(self) -> str:
        """The message and the code, as every client shows them."""
        return f"{self.message} [{self.code}]" if self.code else self.message


class Refusal(Notice):
    """A mistake that is certain. A new spec with one is refused, unless it ignores the code.

    Work that has been accepted before gets an ordinary warning.
    """

    __slots__ = ()


class NoticeGroup(NamedTuple):
    """The first of `total` notices with one code. `where` names the first tasks, steps or nodes."""

    first: Notice
    is_ignored: bool = False
    where: tuple[str, ...] = ()
    total: int = 1

    @property
    def placed(self) -> Notice:
        """The first notice, with the places of all in its text."""
        if not self.where:
            return self.first
        place, *others = self.where
        if unnamed := self.total - len(self.where):
            others.append(f"{unnamed:,} more")
        likewise = f" (likewise {', '.join(others)})" if others else ""
        return self.first._replace(text=f"{place}: {self.first.text}{likewise}")


# Some records hold only a notice's message. Read either form with `stored_notice`.
StoredNotice: TypeAlias = Notice | str
