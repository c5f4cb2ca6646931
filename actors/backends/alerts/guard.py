"""Keep Apprise within `hooks.allowed_networks`, and away from the node's own machine.

An audit hook sees the address of each connection, so it covers every protocol and every redirect,
and a name can't resolve differently after the check.
"""

from __future__ import annotations

import ipaddress
import socket
import time
from typing import Any, Final, NoReturn

from actors.core.security.url_policy import Networks, check_addresses
from actors.errors import InvalidInput

LOCAL: Final = "an alert can't use the programs, devices or files of the node's own machine"
_SENDS: Final = frozenset(("socket.connect", "socket.sendto", "socket.sendmsg"))
_ACTS: Final = ("subprocess.", "os.system", "os.exec", "os.posix_spawn", "syslog.")


class Guard:
    """Apprise swallows exceptions, so `refusal` keeps the reason."""

    def __init__(self, allowed: Networks, until_s: float) -> None:
        self._until_s = until_s
        self._allowed = allowed
        self.refusal = ""

    def audit(self, event: str, args: tuple[Any, ...]) -> None:
        """Raise PermissionError for a forbidden action. This is for `sys.addaudithook`."""
        if event.startswith(_ACTS):
            raise PermissionError(LOCAL)  # libraries probe for programs, and cope with this
        if event in _SENDS and args[1] is not None:
            if args[0].family not in (socket.AF_INET, socket.AF_INET6):
                self.refuse(LOCAL)
            if time.time() > self._until_s:  # another node may have taken over
                self.refuse("the node was asleep or too busy to send the message in time")
            self._check(args[1][0])

    def _check(self, host: str) -> None:
        try:
            check_addresses(host, [str(ipaddress.ip_address(host))], self._allowed)
        except InvalidInput as error:
            self.refuse(f"{error.message}; {error.remedy}")
        except ValueError:
            self.refuse("the address of this service can't be checked; use its IP address")

    def refuse(self, reason: str) -> NoReturn:
        """Note a reason, and raise PermissionError."""
        self.refusal = reason
        raise PermissionError(reason)
