"""Broadcasts as the API returns them."""

from __future__ import annotations

from typing import Any

import msgspec

from actors.model.broadcast import BroadcastState, MemberState, NodeCounts, Strategy
from jobd.api.base.problem import Place
from jobd.api.base.stamp import Stamp
from jobd.api.views.notice_views import NoticeView
from jobd.api.views.page import Page


class NodeResult(msgspec.Struct, frozen=True):
    """One node's result in a broadcast. If `output_omitted`, get the output from its job.

    If a job has succeeded without an output, `last_line` has the end of its log when you get or
    follow the broadcast.
    """

    node: str
    name: str
    job: str | None
    state: MemberState
    reason: str
    detail: str
    output: Any = None
    output_omitted: bool = False
    withheld: bool = False
    last_line: str = ""


class BroadcastView(msgspec.Struct, frozen=True):
    """A broadcast, as it appears in a list."""

    group_id: str
    name: str
    type: str
    state: BroadcastState
    reason: str
    detail: str
    strategy: Strategy
    counts: NodeCounts
    created_at: Stamp
    ended_at: Stamp | None

    @property
    def id(self) -> str:
        """Its `group_id`."""
        return self.group_id


class BroadcastProgress(BroadcastView, frozen=True, kw_only=True):
    """Until it has succeeded, `partial_result` is a built-in strategy over the outputs so far.

    If it is `withheld`, you need the scope `run` to see its results. It `is_empty` if it has only
    collected nulls, as from commands that write nothing but a log.
    """

    partial_result: Any
    withheld: bool = False
    is_empty: bool = False


class BroadcastDetail(BroadcastProgress, frozen=True, kw_only=True):
    """A broadcast and its nodes. `conflicts` lists the paths where `merge` found differences.

    `notices` are the warnings of its jobs. `warnings` has only some of them, as text.
    """

    result: Any
    conflicts: list[str]
    reducer_job: str | None
    ok: list[NodeResult]
    failed: list[NodeResult]
    missing: list[NodeResult]
    pending: list[NodeResult]
    warnings: list[str] = []
    notices: list[NoticeView] = []
    spec_warnings: list[Place] = []  # only in the response that starts it


class BroadcastPage(Page[BroadcastView], frozen=True):
    """A page of broadcasts, newest first."""
