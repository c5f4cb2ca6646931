"""Warn of a value's conversion, which happens in clients and in jobs alike."""

from __future__ import annotations

from actors.model.notice import Notice


class NoticeWarning(UserWarning):
    """A notice in the form of a Python warning. In a job, it becomes a notice of that job."""

    def __init__(self, notice: Notice) -> None:
        super().__init__(notice)
        self.notice = notice

    def __str__(self) -> str:
        return self.notice.line
