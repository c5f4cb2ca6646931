"""The eventful days of the year. `scripts/soak --year` lives through all of its days."""

import itertools

import pytest

from tests.integration.node_process import until
from tests.integration.year.campaign import beginning
from tests.integration.year.growth import keys_by_kind
from tests.integration.year.machines import LIBFAKETIME
from tests.support.parts import need

pytestmark = [pytest.mark.timeout(400), pytest.mark.thorough]

_OF_WORK = {"job", "spec", "run", "step", "result", "output", "fileset", "fileref", "definition"}


def test_nothing_needs_a_login_and_old_work_leaves_nothing_behind(tmp_path):
    need("faketime", LIBFAKETIME is not None, "install the package faketime")
    with beginning(tmp_path) as year:
        year.owner.lend_access()
        year.owner.experiment("forgotten")
        for day in (3, 7, 58, 93):  # failures, their reruns, and the PC's departure and return
            year.live(day)
        year.owner.check_expiry()
        assert len(list(year.pc.node.data.glob("python/environments/*/*/ready"))) == 1
        assert _has_work(year.cloud)
        year.owner.jobctl("pipeline", "delete", "nightly", code=0)
        hours = itertools.count(0, 3)

        def is_clean():
            year.calendar.jump(110, next(hours))
            return not (_has_work(year.cloud) or _has_work(year.pc))

        until(is_clean)


def _has_work(machine):
    data = machine.node.data
    files = [*data.glob("files/chunks/*/*"), *data.glob("work/*/files/model")]
    return _OF_WORK & set(keys_by_kind(machine)) or files
