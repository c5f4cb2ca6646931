"""The blocking client: the API in the caller's own thread."""

from __future__ import annotations

from collections.abc import Generator, Iterable
from typing import TYPE_CHECKING, Any, Literal, Self, TypeVar, overload

from jobd.api.views.job_views import Accepted, JobDetail
from jobd.client.api import Api
from jobd.client.flow import Flow, Items, run_flow, run_items
from jobd.client.handles import NAMESPACE, connect_actors, find_actor
from jobd.client.jobs import submit
from jobd.client.operation import ItemStream, Operation, Spec
from jobd.client.retry import nodes_and_patience
from jobd.client.runner import Runner
from jobd.client.verb import Blocking
from jobd.files.answers import Use
from jobd.transport.connection import Connection

if TYPE_CHECKING:
    from actors import ActorHandle


T = TypeVar("T")


class Client(Api[Blocking]):
    """A thread-safe client for a cluster's API. Close it, or use it as a context manager.

    `address` is the `host:port` of a node's cluster port, or its URL. Give several as a list or
    separated by commas: if a node doesn't respond, the client tries the next. The default is
    JOBD_ADDRESS, or else the cluster that `jobctl` would use. Only actors need a cluster port.
    `token` defaults to JOBD_TOKEN, or else the token of that context or node. `timeout_s` is how
    long a call is retried, not counting time that you ask the node to `wait`. The default is 30
    seconds, but a Python job waits for its own node for as long as that node is away.

    Methods raise the same errors as the node, from `actors.errors`. Any method may raise
    ActorUnavailable if no node responds, OutcomeUnknown if a submission may have been accepted,
    Unauthenticated or Forbidden. You can pass a job as its id, or as any object with an `id`.
    """

    def __init__(
        self,
        address: str | Iterable[str] | None = None,
        *,
        token: str | None = None,
        timeout_s: float | None = None,
    ) -> None:
        self._runner = Runner(*nodes_and_patience(address, token, timeout_s))

    @classmethod
    def _beside(cls, other: Api[Any]) -> Self:
        """Return a client that shares another's nodes, token and timeout, but no connection."""
        made = cls.__new__(cls)
        made._runner = Runner(other._runner.nodes, other._runner.patience)
        return made

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @overload
    def submit(
        self,
        spec: Spec,
        *,
        idempotency_key: str | None = None,
        wait: Literal[False] = False,
        use: Use = None,
    ) -> Accepted: ...

    @overload
    def submit(
        self,
        spec: Spec,
        *,
        idempotency_key: str | None = None,
        wait: Literal[True],
        use: Use = None,
    ) -> JobDetail: ...

    def submit(
        self, spec: Spec, *, idempotency_key: str | None = None, wait: bool = False, use: Use = None
    ) -> Accepted | JobDetail:
        """Submit a job from a dict, YAML or JSON text, or a path. With `wait`, wait for it.

        The job is stored durably when this method returns. Retries reuse the idempotency key, which
        is generated if you don't pass one, so the job is created only once. Raises InvalidSpec with
        a list of all problems.

        Local paths in the spec's `files` are uploaded first. They are relative to the folder of a
        spec file, and otherwise to the current directory.

        If only you can know whose version of a file a workspace should use, this raises Conflict.
        `use` is the answer: `"mine"`, `"theirs"`, or a dict with one of those for each local path.
        """
        return self.run(submit(spec, idempotency_key, wait=wait, use=use))

    def watch(self, address: str, timeout_s: float | None = None) -> str:
        """Wait until one of the node's actors has stopped permanently, and return the reason.

        Raises AskTimeout on timeout, and ActorUnavailable if the connection breaks.
        """
        runner = self._runner
        with runner.pool.connection(
            runner.nodes.cluster_port, runner.patience.timeout_s
        ) as connection:
            assert isinstance(connection, Connection)
            return connection.watch(address, timeout_s)

    def connect_actors(self) -> None:
        """Call `actors.connect` with this client's address and token.

        Other processes can then find this process's named actors, and its jobs go to this cluster.
        A process has only one such connection, so an existing one is kept. Raises ActorUnavailable,
        Unauthenticated, Forbidden, Conflict.
        """
        connect_actors(self)

    def get_actor(self, name: str, *, namespace: str = NAMESPACE) -> ActorHandle:
        """Return a handle to a named user actor on any node. Raises NotFound.

        Calls use the process's own connection, which is opened on first use.
        """
        return find_actor(self, name, namespace)

    def close(self) -> None:
        """Close the connections."""
        self._runner.pool.close()

    # -- what the verbs are made of

    def call(self, asked: Operation[T]) -> T:
        """Perform an operation; see `jobd.client.retry` for when it is sent again."""
        return self._runner.call(asked)

    def run(self, asked: Operation[T] | Flow[T]) -> T:
        """Perform one operation or several."""
        return run_flow(asked, self.call)

    def items(self, asked: Items[T]) -> Generator[T, None, None]:
        """Yield what a list or a stream has."""
        return run_items(asked, self.call, self.follow)

    def follow(self, stream: ItemStream) -> Generator[Any, None, None]:
        """Yield a stream's items, across broken links."""
        return self._runner.read(stream)
