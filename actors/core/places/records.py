"""Store where a definition or an app runs, in the transaction that saves or deploys it."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from actors.core.cluster.node_names import name_of
from actors.core.job.usual_node.part import Part
from actors.core.job.usual_node.ties import app_key_of
from actors.core.places.parts import own_parts, template_of
from actors.core.places.rule import Chosen, Doubt, choose_place
from actors.core.places.syntax import syntax_of
from actors.core.places.upgrade import for_earlier_release, place_of
from actors.core.spec.scripts import scripts_of
from actors.core.store.level import has_new_defaults
from actors.core.store.txn import Txn, as_read
from actors.core.store.view import View
from actors.core.text.placement_advice import Syntax, node_choices
from actors.errors import NodeNeeded
from actors.model import keys
from actors.model.codec import encode
from actors.model.saved_place import SavedPlace, Saver


def record_saved(
    before: View, after: View, subject: str, namesakes: Sequence[str], saver: Saver
) -> Txn | None:
    """Return the change for a saved definition, which inherits from the namesake it replaces.

    Raises NodeNeeded.
    """
    if not (parts := own_parts(after, subject)):
        return None
    old = next(filter(before.get, namesakes), "")
    template = template_of(after, subject)
    app = app_key_of(template) if template else ""
    # A new class or schedule of an app goes with that app.
    earlier = place_of(before, old) if old else replace(place_of(before, app), groups=())
    chosen = _chosen(before, parts, saver, old, earlier)
    _ask(before, subject, chosen.doubt, syntax_of(after, subject))
    return put_place(before, subject, chosen.place)


def check_deployable(
    view: View, subject: str, functions: Iterable[Part], saver: Saver, syntax: Syntax
) -> None:
    """Raise NodeNeeded now, while the user is present, if an app's functions need an answer."""
    chosen = _chosen(view, functions, saver, subject, place_of(view, subject))
    _ask(view, subject, chosen.doubt, syntax)


def record_deployed(before: View, after: View, subject: str, saver: Saver) -> Txn | None:
    """Return the change for an app that has a new version."""
    chosen = _chosen(before, own_parts(after, subject), saver, subject, place_of(before, subject))
    return put_place(before, subject, chosen.place)


def put_place(view: View, subject: str, place: SavedPlace | None) -> Txn | None:
    """Return the change that stores or deletes a record, or None if nothing differs."""
    own, usual = keys.place(subject), keys.usual_node(subject)
    wanted: dict[str, object] = {own: place, usual: None}
    if place is not None and not has_new_defaults(view):
        wanted = {usual: for_earlier_release(view, subject, place)}
    stored = {key: entry.record for key in wanted if (entry := view.get(key))}
    changed = {key: record for key, record in wanted.items() if record != stored.get(key)}
    ops = tuple((key, encode(record) if record else None) for key, record in changed.items())
    return Txn(tuple(as_read(view, key) for key in changed), ops) if ops else None


def _chosen(view: View, parts: Iterable[Part], saver: Saver, old: str, place: SavedPlace) -> Chosen:
    parts = list(parts)
    for part in parts if saver.signs else ():
        signs = (saver.signs.get(each.key) for each in scripts_of(part.spec, part.is_server))
        part.script_sign = next(filter(None, signs), "")
    had = {part.mark: part for part in own_parts(view, old)} if old else {}
    return choose_place(view, parts, saver, place, had)


def _ask(view: View, subject: str, doubt: Doubt | None, syntax: Syntax) -> None:
    if doubt is None or not has_new_defaults(view):
        return
    part, name, kind = doubt.part, keys.last(subject), keys.kind(subject)
    if part.is_step:
        name = f"the step {part.name} of {name}"
    if part.is_special:  # a pin for all would move the others
        kind = "step" if part.is_step else "function"
    nodes = [name_of(view, node) for node in doubt.nodes]
    raise NodeNeeded(
        f"{name} names {part.sign}, and JobD can't tell which node's machine you mean",
        nodes=nodes,
        remedy=node_choices(nodes, kind, syntax),
    )
