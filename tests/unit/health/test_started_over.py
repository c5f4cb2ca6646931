"""The record and the alert of a job that has started over."""

import msgspec
import pytest

from actors.core.alert.started_over import record_started_over
from actors.core.job.display.notices import job_notices
from actors.core.job.work import put
from actors.core.metrics.course import Setback
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import decode
from actors.model.job import FreshStart
from actors.model.spec import Checkpoint
from tests.unit.health.watched import Alerted
from tests.unit.jobs.given import NODE


class Training(Alerted):
    def __init__(self, **spec):
        super().__init__()
        self.id = self.accept(name="train", **spec)
        self.attempt = self.claim(self.id)

    def restart(self):
        self.finish(self.attempt, "preempted")
        self.attempt = self.claim(self.id)
        return self

    def decide(self):
        return record_started_over(
            self.state, self.attempt, NODE, Setback("epoch", 1, 15), self.now
        )

    def notices(self):
        groups = job_notices(self.state, self.id, self.job(self.id), reads_tasks=False)
        return [group.first for group in groups if not group.is_ignored]


@pytest.mark.parametrize(
    ("checkpoint", "advice"),
    [
        (None, "--resumable"),
        (Checkpoint(), "$JOBD_CHECKPOINT"),
        (Checkpoint(folder=True), "at a fixed path"),
    ],
)
def test_a_job_gets_one_notice_and_one_alert(checkpoint, advice):
    training = Training(checkpoint=checkpoint).restart()
    training.commit(training.decide())
    assert training.decide() is None
    assert training.restart().decide() is None
    (notice,) = training.notices()
    assert notice.text == (
        "attempt 2 started over at epoch 1, although an earlier attempt had reached epoch 15"
    )
    assert advice in notice.remedy
    (message,) = training.deliver()
    assert (message.title, message.page) == ("Job train started over", f"/job?id={training.id}")
    assert notice.message in message.lines[0]


def test_ignore_silences_the_alert_too():
    training = Training(ignore=["started_over"]).restart()
    training.commit(training.decide())
    assert not training.notices()
    assert not training.deliver()


def test_an_ended_attempt_changes_nothing():
    training = Training().restart()
    training.finish(training.attempt, "succeeded")
    assert training.decide() is None


def test_a_lost_checkpoint_has_only_its_own_notice():
    training = Training(checkpoint=Checkpoint()).restart()
    fresh = FreshStart(0, 2, "pc", "laptop", False)
    job = msgspec.structs.replace(training.job(training.id), fresh_start=fresh)
    training.commit(Txn((), (put(keys.job(training.id), job),)))
    assert training.decide() is None


def test_a_job_of_0_8_0_opens():
    training = Training().restart()
    training.commit(training.decide())
    job = training.job(training.id)
    older = msgspec.structs.astuple(job)[: job.__struct_fields__.index("started_over")]
    assert decode("job", b"\x0b" + msgspec.msgpack.encode(older)).started_over is None
