"""Report the release and the settings that a node has received remotely."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from actors.errors import ConfigError
from jobd.api.views.diagnosis_views import Finding
from jobd.node.doctor.subject import Subject, ok, problem, warning
from jobd.node.upgrade.overlay import DROPPING, read_settings
from jobd.upgrade.state import State
from jobd.upgrade.state_file import read_state, releases_folder

_OUTCOMES: Final = {"failed": "failed", "rolled_back": "was rolled back"}


def upgrades(subject: Subject) -> Iterator[Finding]:
    """Name each remote change that is in effect. They may come from a later release than this."""
    folder = releases_folder(subject.data)
    state = read_state(folder) or State()
    setup = state.running
    if subject.config.node.remote_upgrades:
        yield ok("upgrades", "admins may upgrade, configure and restart the node remotely")
    if setup.release:
        yield ok("upgrades", f"the node runs the remote release in {folder / setup.release}")
    if subject.running is not None and (commands := subject.running.commands):
        yield warning(
            "upgrades",
            f"this machine's commands `jobd` and `jobctl` are still those of {commands}, so they "
            "may lack options that you need for a recovery",
            "Run `jobctl invite --node` on your laptop, and paste its line on this machine.",
        )
    if setup.overlay:
        try:
            settings = read_settings(folder / setup.overlay)
        except ConfigError as error:
            yield problem("upgrades", error.message, DROPPING)
        else:
            if listed := ", ".join(f"{key}={text}" for key, text in settings.items()):
                place = folder / setup.overlay
                yield ok("upgrades", f"the remote settings in {place} take precedence: {listed}")
    if state.last is not None and state.last.state in _OUTCOMES:
        cause, *output = state.last.reason.split("\n")
        reason = " … ".join([cause, *output[-1:]])
        message = f"the last remote change {_OUTCOMES[state.last.state]}: {reason}"
        remedy = "Fix the cause, and repeat the change. `jobctl node config NODE` shows more."
        yield warning("upgrades", message, remedy)
