"""Average the joint angles in this task's share of recordings/*.csv over fixed periods."""

import csv
import os
from collections import defaultdict
from pathlib import Path
from statistics import fmean
from zlib import crc32

PERIOD_MS = 100


def resample(rows):
    periods = defaultdict(list)
    for time_ms, *angles in rows:
        start_ms = int(time_ms) // PERIOD_MS * PERIOD_MS
        periods[start_ms].append([float(angle) for angle in angles])
    for start_ms, readings in sorted(periods.items()):
        joints = zip(*readings, strict=True)
        yield [start_ms, *map(fmean, joints)]


task, tasks = int(os.environ["JOBD_TASK_INDEX"]), int(os.environ["JOBD_TASK_COUNT"])
Path("resampled").mkdir(exist_ok=True)
for recording in sorted(Path("recordings").glob("*.csv")):
    # Each task downloads into its own folder, so a recording must keep its task when you add more.
    if crc32(recording.name.encode()) % tasks != task:
        continue
    header, *rows = csv.reader(recording.read_text().splitlines())
    with Path("resampled", recording.name).open("w", newline="") as output:
        csv.writer(output).writerows([header, *resample(rows)])
    print(f"{recording.name}: {len(rows)} readings")
