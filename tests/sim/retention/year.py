"""A year of a voter with 20 GB and a PC with 500 GB or 4 TB, judged by `rules.py` and `ledger.py`.

    python -m tests.sim.retention.year [SEEDS [FIRST]]        # 200 seeds from 0 by default

There are trainings, batches with large outputs, uploads, quick reports, a monthly backup, sweeps
with typos, and a season with a nightly job that leaves 30 GB. Other programs fill the disks, and
the PC reboots during jobs. Its owner prunes, drains, evacuates and replaces it, changes the ages,
and takes a long holiday.

The sizes are real, and `LIMITS` lowers the counts so far that they are reached. The nodes apply
their ages and limits every sixth day, and clean whenever a disk is low.
"""

from __future__ import annotations

import asyncio
import logging
import random
import sys
from collections import Counter
from unittest.mock import patch

from actors import limits
from jobd.api.gateway import evacuations
from tests.sim.retention.cluster import Cluster
from tests.sim.retention.disk import Disk
from tests.sim.retention.facts import DAY_MS, DEFAULT_DAYS, GB, Job
from tests.sim.retention.jobs import Program, Run
from tests.sim.retention.machine import Machine, Threads

LIMITS = {
    "RESULTS": 24,
    "AGED_RESULTS": 4,
    "KEPT_FOLDERS": 2,
    "LEFT_FOLDERS": 8,
    "OVERDUE_RESULTS": 12,
    "OVERDUE_RECORDS": 16,
    "DELETIONS": 64,
}
_CODE, _MODEL = 10**6, 800 * 10**6


class Owner:
    """He has a cloud machine, and one PC at a time."""

    def __init__(self, seed: int) -> None:
        self._rng, self.cluster, self.day = random.Random(seed), Cluster(), 0
        self._pc_bytes = (500, 4000)[seed % 2] * GB
        self._pc = self._buy_pc("pc")
        self._uncordon_day = 0

    def _buy_pc(self, name: str) -> Machine:
        return self.cluster.join(name, Disk(self._pc_bytes, other_data=100 * GB))

    async def live(self) -> None:
        rng, cluster, began_ms = self._rng, self.cluster, self.cluster.now
        holiday, season = rng.randrange(30, 330), rng.randrange(300)
        night = {rng.choice(("unnamed", "checkpoint", "artifacts")): 30 * GB}
        uploads_per_day = rng.choice((0.02, 0.05, 0.2))
        for self.day in range(365):
            if holiday <= self.day < holiday + 21 or rng.random() < 0.1:
                await cluster.switch_off(self._pc)
            else:
                cluster.switch_on(self._pc)
                await self._administer()
            for machine in cluster.running():
                await self._use(machine)
            if rng.random() < uploads_per_day:
                recording = rng.choice((1, 2, 4)) * GB // 2
                await self._run(cluster.cloud, "transcribe", 1, sent=recording, artifacts=1000)
            if season <= self.day < season + 60:
                await self._run(self._pc, "night", 2, fails="artifacts" not in night, **night)
            if self.day % 30 == 0:  # it fails throughout the last months
                await self._run(cluster.cloud, "backup", 0, artifacts=10**8, fails=self.day > 250)
            await self._experiment()
            if self.day % 6 == 0:
                await cluster.trim()
            cluster.wait(max(0, began_ms + (self.day + 1) * DAY_MS - cluster.now))

    # -- machines

    async def _use(self, machine: Machine) -> None:
        rng, cluster, disk = self._rng, self.cluster, machine.disk
        if rng.random() < 0.03:
            await cluster.switch_off(machine)
            cluster.switch_on(machine)
        if rng.random() < 0.02:
            await cluster.prune(machine)
        if rng.random() < 0.25:
            disk.game = 0
        elif rng.random() < 0.03:
            usage = disk.usage()
            disk.game += max(0, usage.free_bytes - rng.randrange(usage.low_bytes))
        await cluster.clean(machine)

    async def _administer(self) -> None:
        rng, cluster, dice = self._rng, self.cluster, self._rng.random()
        if self._pc.name in cluster.facts.drained:
            if self.day >= self._uncordon_day:
                cluster.uncordon(self._pc)
        elif dice < 0.015:
            cluster.drain(self._pc)
            self._uncordon_day = self.day + rng.choice((1, 5, 10))
            if rng.random() < 0.3:
                await cluster.evacuate(self._pc)
            await cluster.trim()
        elif dice < 0.022:
            await self._replace_pc()
        elif dice < 0.045:
            await self._change_an_age()

    async def _replace_pc(self) -> None:
        cluster, old = self.cluster, self._pc
        self._pc = self._buy_pc(f"pc{self.day}")
        if self._rng.random() < 0.75:  # otherwise it has broken
            cluster.drain(old)
            await cluster.evacuate(old)
        await cluster.remove(old)
        await cluster.trim()

    async def _change_an_age(self) -> None:
        rng, days = self._rng, self.cluster.facts.days
        changed = [age for age in days if days[age] != DEFAULT_DAYS[age]]
        age = rng.choice(changed or ("artifacts", "artifacts", "finished", "logs"))
        default = DEFAULT_DAYS[age]
        choices = (default, default, default, 3, 60) if changed else (3, default + 1, 30)
        await self.cluster.set_age(age, rng.choice(choices))

    # -- jobs

    async def _experiment(self) -> None:
        rng, pc, dice = self._rng, self._pc, self._rng.random()
        if dice < 0.2:
            await self._train()
        elif dice < 0.25:
            await self._run(pc, "batch", 1, output=rng.choice((200_000, 50 * 10**6)))
        elif dice < 0.35:
            keep_days = rng.choice((0, 0, 5))
            written = {"artifacts": 10**8, "unnamed": 1000, "log": 2 * GB}
            await self._run(pc, "report", 0, keep_days=keep_days, **written)
        elif dice < 0.37:
            for _ in range(rng.randint(2, 5)):
                await self._run(pc, "train", 0, unnamed=1000, fails=True)
        elif dice < 0.385:
            written = rng.choice(({"artifacts": _MODEL}, {"unnamed": 15 * GB}))
            for _ in range(rng.choice((6, 14))):
                await self._run(pc, "sweep", 1, **written)
            await self.cluster.trim()

    async def _train(self) -> None:
        rng = self._rng
        kind = rng.choice(("unnamed", "checkpoint", "artifacts", "artifacts"))
        size = rng.choice((_MODEL, _MODEL, 2 * GB, 25 * GB))
        program = {kind: size, "sent": rng.choice((_CODE, _CODE, GB)), "log": 10**8}
        program["fails"] = rng.random() < (0.7 if kind == "checkpoint" else 0.2)
        program["reboot"] = rng.choice(("", "", "", "", "", "", "awaited", "given up"))
        if kind != "unnamed" and rng.random() < 0.3:
            program["unnamed"] = 1000
        if kind == "artifacts":
            program["keep_days"] = rng.choice((0, 0, 40))
            if size <= 2 * GB and rng.random() < 0.2:
                program |= {"has_copy_every": True, "checkpoint": 1000}
        job = await self._run(self._pc, "train", 8, **program)
        if job and size == _MODEL and rng.random() < 0.08:
            self.cluster.keep(job)

    async def _run(self, machine: Machine, name: str, hours: int, **program) -> Job | None:
        """Run a job, if its node takes work."""
        is_drained = machine.name in self.cluster.facts.drained
        if not machine.is_up or is_drained or machine.disk.usage().is_full:
            return None
        run = Run(self.cluster, machine, Program(name=name, hours=hours, **program))
        if not await run.submit():
            return None
        await run.finish()
        return run.job


def live(seed: int) -> Counter:
    """Return how often each kind of deletion happened. `LIMITS` must be in force."""

    async def year() -> Counter:
        owner = Owner(seed)
        try:
            await owner.live()
        except Exception as error:
            error.add_note(f"seed {seed}, day {owner.day}")
            raise
        return owner.cluster.ledger.seen + owner.cluster.rules.seen

    with patch.object(asyncio, "to_thread", Threads().run), patch.object(evacuations, "_LOOK_S", 0):
        return asyncio.run(year())


if __name__ == "__main__":
    logging.disable(logging.WARNING)
    vars(limits).update(LIMITS)
    seeds = int(sys.argv[1]) if sys.argv[1:] else 200
    first = int(sys.argv[2]) if sys.argv[2:] else 0
    seen = sum(map(live, range(first, first + seeds)), Counter())
    sys.stdout.writelines(f"{count:8} {what}\n" for what, count in seen.most_common())
