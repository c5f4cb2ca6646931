"""A node that refuses nobody for their rate: a fuzzer sends more wrong credentials than anybody.

It also downloads nothing, because a fuzzer makes up the URLs in a job's `files`. And it starts all
its job supervisors at once, so that the test can stop them before they run anything.
"""

from actors import limits
from actors.errors import InvalidInput
from jobd.__main__ import main


def refuse_download(*_):
    raise InvalidInput("this node downloads nothing")


limits.REFUSED_BURST = limits.REQUESTS_BURST = 10_000_000  # type: ignore[misc]
from jobd.node.wiring import execution, working_directories  # noqa: E402 - they copy limits

working_directories.download = refuse_download
execution.may_hold_attempts = lambda _: True
main()
