"""The door of a simulated node: gateway and operations of the API, unmodified, on virtual time."""

from __future__ import annotations

import random
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any, Final, cast

from actors.core.cluster.peers import Peers
from actors.core.disk.ports import OutputStore
from actors.core.gpu.meter import GpuMeter
from actors.core.job.outages.local_stops import LocalStops
from actors.core.security.sealing import Vault
from actors.core.store.state import State
from actors.errors import Unauthenticated
from actors.model.ids import make_id
from actors.runtime import Clock, LoopHost
from jobd.api.base.audit import Origin
from jobd.api.gateway.gateway import Gateway
from jobd.api.gateway.own_node import OwnNode
from jobd.api.routing.call import Reply
from jobd.api.routing.principal import LOCAL, authenticated
from jobd.api.routing.route import Request, perform
from jobd.api.table import operations
from jobd.node.wiring.inspector import NodeInspector
from tests.sim.cluster.host import ClusterHost, at
from tests.sim.node.loop import SimLoop
from tests.unit.memory.audit import MemoryAudit

_ROUTES: Final = operations()


class _OwnNode:
    """The host as a process sees it: addresses without a node are its own, and so are pauses."""

    def __init__(self, host: ClusterHost, node: str) -> None:
        self._host = host
        self._node = node
        self.clock = host.clock

    def ask(self, address: str, message: Any, **how: Any) -> Any:
        return self._host.ask(at(self._node, address), message, **how)

    def tell(self, address: str, message: Any) -> None:
        self._host.tell(at(self._node, address), message)

    def call_later(self, delay_s: float, function: Callable[..., object], *args: Any) -> Any:
        return self._host.call_on(self._node, delay_s, function, *args)


class Door:
    """Ends with its process: `loop.kill()`."""

    def __init__(
        self,
        host: ClusterHost,
        state: State,
        peers: Peers,
        inspector: NodeInspector,
        *,
        clock: Clock,
        rng: random.Random,
        outputs: OutputStore,
        failure_timeout_ms: int,
        local_stops: Callable[[], LocalStops] = LocalStops,
    ) -> None:
        own = cast(Any, _OwnNode(host, peers.node))
        self.loop = SimLoop(own)
        self._clock = clock
        self.gateway = Gateway(
            cast(LoopHost, own),
            state,
            clock=clock,
            new_id=lambda: make_id(clock.now_ms(), rng.getrandbits(80)),
            outputs=outputs,
            peers=peers,
            failure_timeout_ms=failure_timeout_ms,
            vault=Vault(state, peers.node, cast(Any, None)),
            audit=MemoryAudit(),
            history=cast(Any, SimpleNamespace(exists=False)),
            own=OwnNode(
                status=inspector.status,
                health=inspector.health,
                explain=inspector.explain,
                list_queue=inspector.list_queue,
                forecast=inspector.forecast,
                view=inspector.node,
                event_tail=cast(Any, None),
                backups=cast(Any, None),
                group=inspector.group,
                rooms=lambda: inspector.scheduler.rooms,
                load=inspector.load,
                pools=inspector.pools,
                pool_waits=inspector.pool_waits,
                tunnels=cast(Any, None),
                image_of=lambda _: None,
                usage_of=lambda _: None,
                gpu_meter=GpuMeter,
                local_stops=local_stops,
                join_keys=lambda _: (b"", ""),
                new_authority=cast(Any, None),
                check_module=cast(Any, None),
                check_alert_url=cast(Any, None),
                files=cast(Any, None),
                identity_providers=cast(Any, None),
                machine=cast(Any, None),
                diagnostics=cast(Any, None),
                overdue=lambda: "",
            ),
        )

    async def answer(
        self,
        operation: str,
        params: dict[str, str],
        body: bytes,
        headers: dict[str, str],
        token: str = "",
    ) -> Reply:
        """Answer a request as HTTP does, of whoever has the token, or of anybody without one."""
        gateway, now_ms = self.gateway, self._clock.now_ms
        caller = await authenticated(gateway, f"Bearer {token}", now_ms) if token else LOCAL
        if caller is None:
            raise Unauthenticated("the request has no valid token")
        request = Request(caller, params, (), headers, body, Origin("sim"))
        answer = await perform(_ROUTES[operation], gateway, now_ms, request)
        assert isinstance(answer, Reply), "nobody asks for a stream"
        return answer
