"""No secret shows in the detail of an attempt, which is stored and shown to every reader."""

from __future__ import annotations

import re
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import pytest
from msgspec import inspect

from actors import addresses
from actors.core.job import Ending
from actors.core.security import secret_forms
from actors.core.security.masking import with_texts
from actors.core.supervisor.launch import Container, Launch, SecretValues
from actors.core.supervisor.supervisor_protocol import ExitRecord, Held
from actors.execution.attempt.attempt_secrets import AttemptSecrets
from actors.execution.results.run_log import Archive, Archived
from actors.execution.slot import Begin
from actors.execution.supervisor_link import HeldNow
from actors.model import keys
from actors.model.job_files import ArtifactRecord
from actors.runners.job_supervisor.attempt import Attempt
from actors.runtime import LoopActor, PassOn, Reply, SimHost, handles
from actors.store.replica_messages import ExtendTxn, SubmitTxn
from tests.support.slots import new_slot
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.gpu_node import CommittingReplica

SECRET = "p@ss  w/rd+1"
PASSWORD = "of-the-registry"
LAUNCH = Launch(
    argv=(),
    secrets=SecretValues({"T": SECRET}),
    container=Container(image="a", login=SecretValues({"username": "user", "password": PASSWORD})),
)


def note_and_end(attempt, text):
    attempt.note(text)
    attempt.ended("exit", code=1)


@pytest.mark.parametrize(
    "end",
    [Attempt.failed, lambda attempt, text: attempt.ended("exit", text), note_and_end],
    ids=["it cannot start", "it ends", "a note"],
)
@pytest.mark.parametrize(
    "shown",
    [SECRET, PASSWORD, "p@ss%20%20w/rd+1", "p@ss w/rd+1"],
    ids=["plain", "registry password", "in a URL", "with its spaces collapsed"],
)
def test_the_job_supervisor_masks_the_detail(tmp_path, end, shown):
    records = []
    listener = SimpleNamespace(ended=lambda _, record: records.append(record))
    end(Attempt("a", LAUNCH, str(tmp_path), listener), f"user has the bad token {shown}.")
    assert [record.detail for record in records] == ["user has the bad token ***."]


class Scheduler(LoopActor):
    @handles(ExtendTxn)
    def extend(self, message, context):
        return [PassOn(addresses.REPLICA, SubmitTxn(message.txn))]


class RunLog(LoopActor):
    @handles(Archive)
    def archive(self, message, context):
        return [Reply(context.reply, Archived(message.attempt, None))]


@pytest.mark.parametrize(
    "exit_record",
    [
        ExitRecord(reason="exit", code=1, detail=f"bad token {SECRET}"),
        ExitRecord(reason="exit", code=0, output=f'"{SECRET}"'.encode()),
    ],
    ids=["from a job supervisor of an earlier release", "from the check of the output"],
)
def test_the_node_masks_the_detail_too(exit_record):
    given, host = Given(), SimHost(1)
    job_id = given.accept(secrets={"T": "token"}, output_schema={"type": "number"})
    attempt = given.claim(job_id)
    slot = new_slot(given.state, NODE, open_secret=lambda _: SECRET)
    host.spawn(lambda: CommittingReplica(given), addresses.REPLICA)
    host.spawn(Scheduler, addresses.SCHEDULER)
    host.spawn(RunLog, addresses.RUN_LOG)
    host.spawn(lambda: slot, "/slot")
    host.tell("/slot", Begin(attempt, 1))
    held = Held(attempt, 1, "exited", exit_record)
    host.tell("/slot", HeldNow(attempt, held, "s1", 1))
    host.run_for(1)
    assert "***" in given.job(job_id).detail
    assert SECRET not in str(given.state.take_events())


def test_the_forms_of_a_secret_are_computed_once_for_an_ending():
    """They take long for a large secret, and an ending can have dozens of texts."""
    given = Given()
    job_id = given.accept(secrets={"T": "token"})
    spec = given.state.get(keys.spec(job_id)).record
    secrets = AttemptSecrets(given.state, given.claim(job_id), spec, lambda _: SECRET)
    record = ArtifactRecord(set="", files=0, size_bytes=0, skipped=(f"a/{SECRET}", SECRET, "b"))
    with mock.patch.object(secret_forms, "forms_of", wraps=secret_forms.forms_of) as forms_of:
        ending = secrets.masked(Ending("succeeded", "exit", artifacts=record), None)
    assert ending.artifacts.skipped == ("a/***", "***", "b")
    assert forms_of.call_args_list.count(mock.call(SECRET)) == 1


def filled(kind, where, texts):
    """Return a value of a type with its own path as each of its texts, and note those paths."""
    match kind:
        case inspect.StructType():
            fields = kind.fields
            return kind.cls(**{f.name: filled(f.type, f"{where}.{f.name}", texts) for f in fields})
        case inspect.NamedTupleType():
            return kind.cls(*(filled(f.type, f"{where}.{f.name}", texts) for f in kind.fields))
        case inspect.UnionType():
            return filled(kind.types[0], where, texts)
        case inspect.VarTupleType():
            return (filled(kind.item_type, where, texts),)
        case inspect.TupleType():
            return tuple(filled(each, where, texts) for each in kind.item_types)
        case inspect.StrType():
            texts.append(where)
            return where
    number = inspect.IntType | inspect.FloatType
    no_text = number | inspect.BoolType | inspect.BytesType | inspect.LiteralType
    assert isinstance(kind, no_text), where
    return None


@pytest.mark.parametrize(
    ("record", "codes"),
    [
        (
            Ending,
            {
                ".reason",
                ".used_image.digest",
                ".output.digest",
                ".artifacts.set",
                ".artifacts.node",
                ".left.files.node",
                ".left.warnings.code",
                ".notices.code",
            },
        ),
        (
            ExitRecord,
            {
                ".kill_reason",
                ".obstacle",
                ".image",
                ".used_image.digest",
                ".output_path",
                ".notices.code",
            },
        ),
    ],
)
def test_every_text_of_a_record_is_masked_except_for_codes_that_no_job_chooses(record, codes):
    texts = []
    shown = str(with_texts(filled(inspect.type_info(record), "", texts), lambda _: "***"))
    assert {text for text in texts if repr(text) in shown} == codes


@pytest.mark.slow
def test_only_the_slot_and_the_agent_record_what_an_attempt_has_reported():
    """Another caller would have to pass its ending through `AttemptSecrets`, too."""
    calls = re.compile(r"\bjob\.(finish|superseded)\(")
    root = Path(addresses.__file__).parents[1]
    sources = [*root.glob("actors/**/*.py"), *root.glob("jobd/[!u]*/**/*.py")]
    callers = [path.name for path in sources for _ in calls.finditer(path.read_text())]
    assert sorted(callers) == ["agent.py", "attempt_end.py", "attempt_end.py"]
