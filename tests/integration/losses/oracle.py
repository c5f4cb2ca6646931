"""A file that exists nowhere else goes only if the user named it, if a shell would have lost it
too, or if a stated limit or age applied.

The oracle knows what the user has done, and what the manual promises. It reads no warning, and
looks only for files. A file is its contents, and a place is the laptop, the workspace or a job.
"""

from dataclasses import dataclass, field
from math import inf

LAPTOP, WORKSPACE = "the laptop", "the workspace"
DAY = 24  # all times are in hours
_QUICK_FOLDERS = 20


@dataclass(eq=False)
class Job:
    id: str
    ended: int
    is_costly: bool
    has_succeeded: bool
    definition: str = ""
    is_in_workspace: bool = False
    has_checkpoint: bool = False
    chosen_age: float = inf
    kept_until: float = 0
    artifacts: set[bytes] = field(default_factory=set)
    outputs: set[bytes] = field(default_factory=set)

    def __str__(self):
        return f"job {self.id}"


class Oracle:
    def __init__(self):
        self.now = 0
        self.is_disk_low = False
        self.jobs = []
        self.definitions = set()
        self.files = {}  # a description of each file that still exists
        self.places = {}  # the files that were last seen in each place
        self._released = set()

    def add(self, file, place, description):
        self.files[file] = description
        self.places.setdefault(place, set()).add(file)

    def release(self, place, files):
        """Note that the user has named these copies, or that a shell would have lost them."""
        self._released |= {(place, file) for file in files}

    def losses(self, found):
        """Describe the copies that have gone without a reason, given the files of each place."""
        existing = set().union(*found.values())
        return sorted(
            f"{place} has lost {self.files[file]}"
            for place, files in self.places.items()
            for file in files - found.get(place, set())
            # JobD may drop a spare copy of its own, but never one of the user's.
            if file in self.files and (file not in existing or place == LAPTOP)
            if (place, file) not in self._released and not self._has_met_a_limit(place, file)
        )

    def accept(self, found):
        existing = set().union(*found.values())
        self.files = {file: text for file, text in self.files.items() if file in existing}
        self.places = {place: files & self.files.keys() for place, files in found.items()}
        self._released = {each for each in self._released if each[1] in found.get(each[0], ())}

    def _has_met_a_limit(self, job, file):
        if job in (LAPTOP, WORKSPACE) or self.now < job.kept_until:
            return False
        age = self.now - job.ended
        if file in job.artifacts:
            if age >= job.chosen_age:
                return True
            if job.chosen_age < inf or self._is_newest_success(job):
                return False
            return self.is_disk_low and (age >= 7 * DAY or not job.is_costly)
        stated_age = 7 * DAY if file in job.outputs else DAY
        if job.is_costly:
            is_superseded = any(later.is_costly for later in self._later_runs(job))
            return self.is_disk_low and (age >= stated_age or is_superseded)
        return self.is_disk_low or age >= stated_age or len(self._peers(job)) > _QUICK_FOLDERS

    def _later_runs(self, job):
        later = self.jobs[self.jobs.index(job) + 1 :]
        return [run for run in later if job.definition and run.definition == job.definition]

    def _is_newest_success(self, job):
        if job.definition not in self.definitions or not job.has_succeeded:
            return False
        return not any(run.has_succeeded and run.artifacts for run in self._later_runs(job))

    def _peers(self, job):
        """Return the quick jobs whose folders count towards the same limit."""
        recent = [each for each in self.jobs if not each.is_costly and self.now - each.ended <= DAY]
        return [each for each in recent if each.has_succeeded == job.has_succeeded]
