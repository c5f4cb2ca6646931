"""A cluster with a workspace, for the tests of its decisions."""

from __future__ import annotations

from actors.core import job
from actors.core.cluster import node_state, session
from actors.core.job.files import workspace_life
from actors.core.job.files.workspace import workspace_of
from actors.model.node import NodeProfile, NodeRecord
from actors.model.resources import Resources
from tests.sim.jobs.workspace import ID, IN_WORKSPACE
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST

OTHER = "n1"


class Project(Given):
    """Two nodes. A first run has succeeded on `NODE`."""

    def __init__(self):
        super().__init__()
        self.commit(NEWEST)
        self.commit(session.open_session(self.state, OTHER, 1, OTHER, self.now))
        self.elsewhere = {"node": OTHER, "session_revision": self.state.revision}
        profile = NodeProfile(4, Resources(), ("command", "isolated"))
        for node in (NODE, OTHER):
            said = NodeRecord(node, profile=profile)
            self.commit(node_state.describe(self.state, node, said, now_ms=self.now))
        self.commit(workspace_life.create(self.state, ID, "/birds", self.now))
        self.first = self.run()
        attempt = self.claim(self.first)
        self.commit(workspace_life.settle(self.state, ID, attempt, NODE, self.now))
        self.finish(attempt)

    def run(self, **spec):
        return self.accept(**IN_WORKSPACE | spec)

    def waits_for(self, job_id, **who):
        claim = self.try_claim(job_id, **who)
        return claim.reason if isinstance(claim, job.Wait) else ""

    @property
    def workspace(self):
        return workspace_of(self.state, ID)
