"""Convert the volumes of a Kubernetes container to `volumes`, `files`, `tmpfs` and `shm_size`."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from actors.core.text.sizes import exact_text
from jobd.cli.importers.imported import Imported
from jobd.cli.importers.keys import Keys, noted, refused, same
from jobd.cli.importers.quantities import bytes_of
from jobd.cli.importers.source import is_true, listing, mapping, text_of

Values = dict[str, Any]
Objects = Mapping[tuple[str, str], Mapping[str, str]]  # ConfigMaps and Secrets, by kind and name

_MOUNT: Final[Keys] = {
    "name": same(""),
    "mountPath": same(""),
    "readOnly": same(""),
    "subPath": same(""),
    "recursiveReadOnly": noted(),
    "mountPropagation": noted(usual=("None",)),
    "bindMountOptions": noted(),
    "subPathExpr": refused("write the path out in full"),
}
_EMPTY_DIR_BYTES: Final = 1 << 30


def secret_for(made: Imported, about: str, use: str, name: str, value: str = "") -> dict[str, str]:
    """Return a reference to a secret, and tell the user to create the secret."""
    secret = re.sub(r"[^a-z0-9.-]+", "-", name.lower()).strip("-.")
    made.note(about, f"store the value of {use}{value}: `jobctl secret put {secret}`")
    return {"secret": secret}


def mounts_of(
    made: Imported, about: str, container: Values, volumes: list[Any], objects: Objects
) -> Values:
    """Return the keys of a spec that stand for a container's mounts."""
    known = {str(each.get("name")): each for each in map(mapping, volumes)}
    found: Values = {"volumes": [], "files": [], "tmpfs": {}}
    for mount in map(mapping, listing(container.get("volumeMounts"))):
        name, target = str(mount.get("name")), str(mount.get("mountPath"))
        made.look(about, f"volumeMounts {name}: ", mount, _MOUNT)
        volume = known.get(name, {})
        kind = next((key for key in volume if key != "name"), "an undefined volume")
        given = mapping(volume.get(kind))
        if kind == "emptyDir":
            size = exact_text(bytes_of(given.get("sizeLimit")) or _EMPTY_DIR_BYTES)
            if target == "/dev/shm":  # noqa: S108 - the name of a mount
                found["shm_size"] = size
            else:
                found["tmpfs"][target] = size
            if given.get("medium") != "Memory" or not given.get("sizeLimit"):
                made.note(
                    about, f"volume {name}: it holds {size}, which counts as the job's memory"
                )
        elif kind in ("hostPath", "persistentVolumeClaim"):
            found["volumes"].append(_volume(made, about, mount, given))
        elif kind in ("secret", "configMap"):
            found["files"] += _files(made, about, mount, given, objects)
        else:
            made.leave_out(
                about, f"volume {name}: {kind} has no equivalent: put its files on a node"
            )
    if not container.get("workingDir"):
        if found["files"]:
            made.note(about, "no workingDir: set `cwd` if the job needs the image's own directory")
        elif found["volumes"]:
            first = found["volumes"][0]["target"]
            made.note(about, f"no workingDir: if the image has none, the job starts in {first}")
    return found


def _volume(made: Imported, about: str, mount: Values, given: Values) -> Values:
    name, part = mount.get("name"), text_of(mount.get("subPath"))
    if claim := text_of(given.get("claimName")):
        source = f"{claim}-{part.replace('/', '-')}" if part else claim
        made.note(
            about,
            f"volume {name}: {source} is a separate volume on each node, and starts empty: copy"
            " the claim's data into it, and set `placement.node`",
        )
    else:
        path = text_of(given.get("path"))
        source = f"{path.rstrip('/')}/{part}" if part else path
        if "Create" in str(given.get("type")):
            made.note(about, f"volume {name}: {path} must exist on the node")
    is_read_only = is_true(mount.get("readOnly")) or is_true(given.get("readOnly"))
    volume: Values = {"source": source, "target": str(mount.get("mountPath"))}
    return volume | {"read_only": True} if is_read_only else volume


def _files(
    made: Imported, about: str, mount: Values, given: Values, objects: Objects
) -> list[Values]:
    """Return the files of a mounted Secret or ConfigMap."""
    target, secret = str(mount.get("mountPath")).rstrip("/"), text_of(given.get("secretName"))
    keys = {
        str(each.get("path")): each.get("key") for each in map(mapping, listing(given.get("items")))
    }
    keys = keys or {key: key for key in objects.get(("Secret", secret), ())}
    targets = {f"{target}/{path}": key for path, key in keys.items()}
    if part := text_of(mount.get("subPath")):
        targets = {target: keys.get(part, part)}
    if not secret:
        folder = text_of(given.get("name"))
        made.note(
            about, f"save the ConfigMap's files, with their modes, in {folder}/ beside the spec"
        )
        chosen = [{"source": f"{folder}/{key}", "target": path} for path, key in targets.items()]
        return chosen or [{"source": folder, "target": target}]
    if not targets:
        made.leave_out(about, f"{target}: add the Secret {secret} to the file, to name its keys")
    made.note(about, "if the image doesn't run as root, it needs `user` to read secret files")
    return [
        secret_for(made, about, path, f"{secret}-{key}") | {"target": path}
        for path, key in targets.items()
    ]
