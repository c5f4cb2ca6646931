"""`jobd install --acme`: have systemd open port 80 for the node, and wait for the certificate."""

from __future__ import annotations

import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

from actors import limits
from actors.errors import ConfigError
from jobd.node.config import Config
from jobd.node.doctor.network import listen_failure
from jobd.service.account import as_owner_of
from jobd.service.layout import SOCKET_UNIT, UNIT, Layout
from jobd.service.managed_file import ManagedFile
from jobd.service.systemd import Systemd
from jobd.tls.acme.folder import AcmeFolder
from jobd.tls.acme.renewal import AcmeOrder, Renewal

_LOOK_S: Final = 0.5
# Without BindsTo, any visitor to port 80 would start a node that its owner has stopped. WantedBy
# also works for an edited service, and lets the node start while another program has the port.
_SOCKET: Final = f"""\
[Unit]
Description=Port 80 for the certificate of the JobD node
BindsTo={UNIT}

[Socket]
ListenStream=80
BindIPv6Only=both

[Install]
WantedBy={UNIT}
"""


def socket_file(layout: Layout) -> ManagedFile:
    """Return the unit that opens port 80."""
    return ManagedFile(layout.socket_unit, _SOCKET)


def check_port_80(layout: Layout, systemd: Systemd | None) -> None:
    """Raise ConfigError if the node couldn't get the port."""
    otherwise = "or leave out --acme and set http.tls to a certificate of your own."
    if systemd is None or not layout.is_system:
        raise ConfigError(
            "--acme needs a system service, because systemd opens port 80 for the node",
            remedy=f"Use sudo on a machine with systemd, {otherwise}",
        )
    is_settled = socket_file(layout).change == "keep" or systemd.is_running(SOCKET_UNIT)
    if not is_settled and (error := listen_failure("0.0.0.0:80")):
        raise ConfigError(
            f"--acme needs port 80, which can't be opened: {getattr(error, 'strerror', error)}",
            remedy=f"Stop the program that uses this port (`ss -ltnp` shows it), {otherwise}",
        )


def switch_port_80(layout: Layout, systemd: Systemd, *, is_wanted: bool) -> None:
    """Have systemd open the port with the node's next start, or give the port up."""
    if layout.socket_unit.exists():
        (systemd.enable if is_wanted else systemd.stop)(SOCKET_UNIT)


def end_back_off(config: Config) -> Renewal:
    """Let the node try again at its next start. Return the progress that it will find."""
    data = Path(config.node.data)
    order = config.http.acme_order(config.cluster.advertise)
    return as_owner_of(data, partial(_hurry, AcmeFolder(data), order))


def _hurry(folder: AcmeFolder, order: AcmeOrder) -> Renewal:
    if (renewal := folder.renewal(order).hurried()).tries:
        folder.save(renewal)
    return renewal


def await_certificate(data: Path, before: Renewal, say: Callable[[str], None]) -> None:
    """Wait for the node's try, if one is due. The doctor's findings then show any failure."""
    say(f"Waiting for a certificate from {before.order.directory}...")
    if summary := as_owner_of(data, partial(_wait, AcmeFolder(data), before)):
        say(f"{summary[0].upper()}{summary[1:]}.")
    if not before.was_issued:  # also after a failure, because a later try succeeds unattended
        say(
            f"Warning: once {', '.join(before.order.names)} has its public certificate, programs "
            "that trust only ca.pem, such as `curl --cacert ca.pem`, fail until you remove that "
            "setting. Logins, workers and JOBD_CA keep working."
        )


def _wait(folder: AcmeFolder, before: Renewal) -> str:
    deadline = time.monotonic() + limits.ACME_ORDER_S
    is_due = not before.wait_s(folder.validity(), time.time())
    while (renewal := folder.renewal(before.order)).ended_s == before.ended_s:
        if not is_due or time.monotonic() > deadline:
            break
        time.sleep(_LOOK_S)
    return "" if renewal.failure else renewal.summary(folder.validity())
