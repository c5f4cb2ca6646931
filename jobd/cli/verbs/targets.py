"""Find what the argument of a verb means.

The path of a step comes before `kind/name`. Except for `get`, a definition stands for a job or a
run that it has started, and never changes. `named_work` decides the meaning of a definition's name.

`cancel` needs a name to fit only one unfinished job or run. So does `retry` for finished jobs that
only share their name, like those of a sweep. Otherwise a name means the newest.
"""

from __future__ import annotations

import shlex
from contextlib import suppress
from typing import Final

from actors.errors import Forbidden, JobdError
from actors.model.ids import is_id, short_id
from jobd.cli.base.failure import NOT_FOUND, USAGE, Failure, UnknownName, of_error
from jobd.cli.base.job_lookup import RESUME, look_up
from jobd.cli.base.namesakes import mention_definition, peek
from jobd.cli.base.session import Session, Target
from jobd.cli.verbs.kinds import DEFINITIONS, KINDS, WORK, takes
from jobd.cli.verbs.named_work import ENDED, NamedWork, need_of, note_repeated, retries_own_job
from jobd.cli.verbs.started import Started
from jobd.client.definition_names import visible_definitions
from jobd.client.endpoints import Ops
from jobd.client.short_ids import id_with_end, id_with_part

OPEN_BROADCAST: Final = ("running", "reducing")


def find_target(session: Session, verb: str, kind: str, text: str, *, resume: bool) -> Target:
    """Return what a verb acts on. Without a `kind`, the text may have any. Raises Failure."""
    finder = _Finder(session, verb, resume=resume)
    return finder.of_kind(kind, text) if kind else finder.of_any_kind(text)


class _Finder:
    def __init__(self, session: Session, verb: str, *, resume: bool) -> None:
        self._session = session
        self._verb = verb
        self._resume = resume
        self._ended = ENDED.get(verb)

    def of_any_kind(self, text: str) -> Target:
        kind, slash, name = text.partition("/")
        if not slash:
            return self._bare(text)
        if kind == "run" and "/" in name:
            return self._step(name)
        if kind in ("job", "run") or (kind in KINDS and not self._session.has_step(kind, name)):
            return self.of_kind(kind, name)
        return self._step(text)

    def of_kind(self, kind: str, name: str) -> Target:
        if not takes(self._verb, kind):
            group = "schedule backfill" if kind == "backfill" else kind
            raise Failure(
                f"`{self._verb}` doesn't apply to {kind}s",
                remedy=f"See `jobctl {group} --help`.",
                exit_code=USAGE,
            )
        if kind in DEFINITIONS and self._verb != "get":
            return self._started(kind, name)
        if kind == "job":
            return Target(kind, self._job(name), name)
        if kind == "run":
            is_name = name and "/" not in name and not is_id(name)
            is_repeat = is_name and self._ended and not self._resume
            if is_repeat and (found := peek(self._session.client, "pipeline", name)):
                Started(self._session.current, "pipeline", found).chosen(ended=True)  # may refuse
            return Target(kind, self._run(name))
        if kind == "broadcast":
            return Target(kind, _broadcast_id(self._session, name, is_open=self._ended is False))
        return Target(kind, name)

    def _bare(self, text: str) -> Target:
        if is_id(text):
            with_ids = (*WORK, "backfill")
            kinds = (kind for kind in with_ids if peek(self._session.client, kind, text))
            return self.of_kind(next(kinds, "job"), text)
        definitions = self._session.client.run(visible_definitions(text))
        # The job to resume is chosen by its checkpoint and its folder, and not by its age alone.
        resumes_job = self._resume and all(found.starts != "pipeline" for found in definitions)
        if definitions and not resumes_job:
            return NamedWork(self._session, self._verb, definitions).target(resume=self._resume)
        try:
            return Target("job", self._job(text, may_be_run=True), text)
        except JobdError as no_job:
            if of_error(no_job) != NOT_FOUND:
                raise
            if self._session.has_run(text):
                return self.of_kind("run", text)
            with suppress(Forbidden):
                if group_id := self._session.client.run(id_with_end("broadcast", text)):
                    return self.of_kind("broadcast", group_id)
            if self._ended is None and peek(self._session.client, "app", text):
                return self.of_kind("app", text)
            raise UnknownName(text, no_job.message, remedy=no_job.remedy) from no_job

    def _step(self, path: str) -> Target:
        return self._session.step_at(path, self._run)

    def _job(self, text: str, *, may_be_run: bool = False) -> str:
        if self._resume:
            return look_up(self._session, text, RESUME)
        if self._ended and (scheduled := self._scheduled_job(text)):
            return scheduled
        return look_up(self._session, text, need_of(self._verb)._replace(may_be_run=may_be_run))

    def _scheduled_job(self, text: str) -> str:
        """Return the newest finished job of the schedule or the saved job of this name, or ""."""
        if is_id(text):
            return ""
        for definition in self._session.client.run(visible_definitions(text)):
            if not retries_own_job(definition):
                continue
            started = Started(self._session.current, definition.kind, definition.view)
            if job := started.chosen(ended=True):
                return self._chosen("job", job["id"], text)
        return ""

    def _run(self, text: str) -> str:
        if self._ended is False:
            return self._session.one_run(text, ended=False)
        return self._chosen("run", self._session.run_id(text, ended=self._ended), text)

    def _chosen(self, kind: str, id_: str, text: str) -> str:
        if self._ended and text not in (id_, short_id(id_)):
            note_repeated(text, f"{kind}/{id_}")
        return id_

    def _started(self, kind: str, name: str) -> Target:
        client = self._session.client if self._ended is None else self._session.current
        started = Started.by(client, kind, name)
        if self._ended is False and kind != "pipeline":
            mention_definition(kind, started.definition)
        if item := started.chosen(ended=self._ended, resume=self._resume):
            return Target(started.kind, self._chosen(started.kind, item["id"], f"{kind}/{name}"))
        which = {None: "", False: "unfinished ", True: "finished "}[self._ended]
        raise Failure(
            f"the {kind} {name} has no {which}{started.kind}",
            remedy=f"`jobctl get {shlex.quote(f'{kind}/{name}')}` shows the {kind}.",
            exit_code=NOT_FOUND,
        )


def _broadcast_id(session: Session, reference: str, *, is_open: bool) -> str:
    """Resolve a reference. A name means the newest, or with `is_open` the only unfinished one."""
    client = session.client
    if is_open:
        going = session.current.call(Ops.list_broadcasts(name=reference, state=OPEN_BROADCAST))[
            "items"
        ]
        if len(going) > 1:
            remedy = "Use the broadcast's id; `jobctl broadcast list` shows the ids."
            raise Failure(f"several broadcasts match {reference!r}", remedy=remedy, exit_code=USAGE)
        if going:
            return str(going[0]["group_id"])
    if is_id(reference):
        return reference
    for named in client.call(Ops.list_broadcasts(name=reference, limit=1))["items"]:
        return str(named["group_id"])
    if reference and (found := client.run(id_with_part("broadcast", reference))):
        return found
    remedy = "`jobctl broadcast list` lists the broadcasts."
    raise Failure(f"no broadcast matches {reference!r}", remedy=remedy, exit_code=NOT_FOUND)
