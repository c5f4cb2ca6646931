"""Send files with known times, and let a job report the times that it finds."""

from __future__ import annotations

import os

from jobd.client import Client
from jobd.client.sent_files import sent_values
from tests.unit.files.local_files import write

READS_TIMES = (
    "stat -c %Y old data/a >times; touch present; test new -nt target -a now -nt new "
    "-a ! now -nt present -a target -nt data && rm present && touch now"
)
SENT_TIMES = {"times": b"1000000000\n1000000005\n"}


def send_with_times(node, folder, apart_s=0.2):
    """Return the keys of a job that runs `READS_TIMES`. BusyBox compares only whole seconds."""
    times = {"old": 10**9, "data/a": 10**9 + 5, "data": 10**9 + 9, "now": 2**32}
    times |= {"target": 1.5e9 + 0.9, "new": 1.5e9 + 0.9 + apart_s}
    write(folder, dict.fromkeys(times.keys() - {"data"}, ""))
    for path, time_s in times.items():
        os.utime(folder / path, (time_s, time_s))
    with Client(node.url, token=node.token) as client:
        return client.run(sent_values({"files": ["."], "artifacts": ["times"]}, folder))
