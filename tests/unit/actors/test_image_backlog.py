"""When the changes of the state are handed to the image writer."""

from __future__ import annotations

from actors.core.store.state import State
from actors.store.image_backlog import ImageBacklog
from tests.unit.consensus.group import Cluster, epoch_of, put


def test_an_image_waits_until_the_log_has_what_it_holds() -> None:
    cluster = Cluster(epoch_of("a", "b", "c", quorum_size=2))
    cluster.submit("a", put("k"))
    cluster.settle()
    chain, log = cluster["a"].chain, cluster["a"].log
    assert chain.index == 1
    backlog = ImageBacklog({}, [], moved=True)
    backlog.gather(State(), chain)
    assert backlog.is_writing
    assert backlog.take_image(durable=len(log)) is None
    cluster.settle(500)
    image = backlog.take_image(durable=len(log))
    assert image is not None
    assert image.executed == 1
    assert backlog.take_image() is None, "it is handed over once"
