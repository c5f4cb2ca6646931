"""The engines that `scripts/engine` starts, and what tests do with them behind a node's back."""

from __future__ import annotations

import json
import os
import shutil
import socket
import subprocess
import tempfile
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import closing, contextmanager, nullcontext, suppress
from functools import cached_property
from http.client import HTTPConnection
from pathlib import Path

from actors.backends.cri import messages as cri
from actors.backends.cri.client import Cri, CriError, info_of
from actors.runners.job_supervisor.containers.engine import ATTEMPT_LABEL, name_of
from tests.docs.pages import ROOT
from tests.integration.node_process import until
from tests.support.parts import need
from tests.support.small_disk import mounted_disk

SCRIPT = ROOT / "scripts" / "engine"
IMAGE = "busybox:test"
PROGRAMS = ("docker", "iptables", "ip", "docker-registry", "htpasswd", "busybox")
# An engine starts several short Go programs for each container. These settings save CPU time.
_FRUGAL_GO = {"GOGC": "400", "GOMAXPROCS": "1"}


class Engine(ABC):
    """An engine in a directory. Containers are given by their names."""

    command: str  # of the script
    programs: tuple[str, ...]
    host: str

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.variables: dict[str, str] = {}  # of its own processes
        self._given_gpus = directory / "gpus"

    @property
    def environment(self) -> dict[str, str]:
        """The variables with which a node uses it."""
        return self.environment_for(self.host)

    def environment_for(self, host: str) -> dict[str, str]:
        return {"DOCKER_HOST": host}

    def start(self, *options: str) -> None:
        """Start what doesn't run."""
        gives_gpus = {
            "PATH": f"{ROOT / 'tests' / 'support' / 'nvml' / 'bin'}:{os.environ['PATH']}",
            "NVIDIA_HOOK_LOG": str(self._given_gpus),
        }
        command = [SCRIPT, self.command, self.directory, *options]
        subprocess.run(command, env=os.environ | gives_gpus | self.variables, check=True)

    def halt(self, number: int) -> None:
        """End the engine alone by a signal."""
        program = Path(f"/proc/{self.pid}/exe")
        os.kill(self.pid, number)
        until(lambda: not program.exists())

    def stop(self) -> None:
        """Stop it, and remove its directory."""
        subprocess.run([SCRIPT, "stop", self.directory], check=True)

    def gpus(self) -> set[str]:
        """Return what NVIDIA's hook was told to give to containers."""
        return set(self._given_gpus.read_text().splitlines())

    def forget_gpus(self) -> None:
        """Clear the hook's record of earlier containers."""
        self._given_gpus.unlink(missing_ok=True)

    @property
    def pid(self) -> int:
        """The process of the engine."""
        return int((self.directory / "engine.pid").read_text())

    def inside(self, *command: str) -> list[str]:
        """Return a command as it is to be called to run in the engine's network."""
        return ["nsenter", "--net", "--target", str(self.pid), *command]

    @abstractmethod
    def build(self, image: str, directory: Path, *options: str) -> None:
        """Build an image from the Dockerfile in a directory."""

    @abstractmethod
    def tag(self, image: str, name: str) -> None: ...

    @abstractmethod
    def move_to_registry(self, image: str) -> None:
        """Push an image, and remove it from the engine."""

    @abstractmethod
    def remove_image(self, image: str) -> None: ...

    @abstractmethod
    def digest(self, image: str) -> str:
        """Return the name with a digest of an image that was pulled."""

    @abstractmethod
    def images(self) -> list[str]: ...

    @abstractmethod
    def containers(self) -> list[str]:
        """Return the names of all containers, ended ones too."""

    @abstractmethod
    def things(self) -> set[str]:
        """Return all that a container may leave behind."""

    @abstractmethod
    def run(self, name: str) -> None:
        """Start a container that isn't JobD's."""

    @abstractmethod
    def remove(self, name: str) -> None: ...

    @abstractmethod
    def process(self, name: str) -> int:
        """Return a container's first process, or 0."""

    @abstractmethod
    def exit_code(self, name: str) -> int | None:
        """Return None unless the container has exited."""


class Docker(Engine):
    command = "start"
    programs: tuple[str, ...] = ("dockerd",)

    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        self.host = f"unix://{directory}/docker.sock"

    @property
    def client_environment(self) -> dict[str, str]:
        """The variables for Docker's own command line."""
        return os.environ | {
            "DOCKER_HOST": self.host,
            "DOCKER_CONFIG": str(self.directory / "config"),
            "DOCKER_BUILDKIT": "0",
        }

    def docker(self, *arguments: str) -> str:
        """Call Docker's own command line; return what it prints."""
        return _output(["docker", *arguments], self.client_environment)

    def _get(self, path: str):
        """Query the engine's API. The command line is too costly for polling."""
        with closing(HTTPConnection("engine")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.connect(self.host.removeprefix("unix://"))
            connection.request("GET", path)
            response = connection.getresponse()
            assert response.status == 200, f"{path}: {response.read()}"
            return json.load(response)

    def build(self, image, directory, *options):
        self.docker("build", *options, "--tag", image, str(directory))

    def build_client_image(self, image: str) -> None:
        """Build an image that has only Docker's command line, as a stand-in for `docker:latest`."""
        program = "/usr/bin/docker"  # Debian's, with what it loads
        libraries = subprocess.run(["ldd", program], capture_output=True, text=True, check=True)
        client = Path(tempfile.mkdtemp(dir=self.directory))
        needed = [word for word in libraries.stdout.split() if word.startswith("/")]
        subprocess.run(["cp", "--parents", program, *needed, client], check=True)
        (client / "Dockerfile").write_text("FROM scratch\nCOPY . /\nENV PATH=/usr/bin\n")
        self.build(image, client)

    def tag(self, image, name):
        self.docker("tag", image, name)

    def move_to_registry(self, image):
        self.docker("push", image)
        self.remove_image(image)
        self.docker("image", "prune", "--force")

    def remove_image(self, image):
        self.docker("rmi", image)

    def digest(self, image):
        return self.docker("inspect", "--format", "{{index .RepoDigests 0}}", image)

    def images(self):
        return self.docker("images", "--format", "{{.Repository}}:{{.Tag}}").split()

    def containers(self):
        listed = self._get("/containers/json?all=true")
        return [name.lstrip("/") for each in listed for name in each["Names"] or ()]

    def things(self):
        others = (*(self._get("/volumes")["Volumes"] or ()), *self._get("/networks"))
        return {*self.containers(), *(each["Name"] for each in others)}

    def run(self, name):
        self.docker("run", "--detach", "--name", name, IMAGE, "sleep", "600")

    def remove(self, name):
        self.docker("rm", "--force", "--volumes", name)

    def process(self, name):
        return self._get(f"/containers/{name}/json")["State"]["Pid"]

    def exit_code(self, name):
        state = self._get(f"/containers/{name}/json")["State"]
        return state["ExitCode"] if state["Status"] == "exited" else None


class UnstableDocker(Docker):
    """A current Docker, with buildx and containerd's image store."""

    command = "unstable"
    programs = ()

    @property
    def _commands(self) -> dict[str, str]:
        return {"PATH": f"{self.directory / 'bin'}:{os.environ['PATH']}"}

    @property
    def client_environment(self):
        return super().client_environment | self._commands | {"DOCKER_BUILDKIT": "1"}

    def environment_for(self, host):
        return super().environment_for(host) | self._commands


class Podman(Docker):
    command = "podman"
    programs = ("podman", "catatonit")


class Containerd(Engine):
    """containerd builds no images, so a Docker is started for that when it is first needed."""

    command = "containerd"
    programs = ("containerd", "/usr/lib/cni/bridge", "catatonit", "dockerd")

    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        self.socket = str(directory / "containerd.sock")
        self.host = f"cri+unix://{self.socket}"

    def environment_for(self, host):
        return {"JOBD_CFG_EXECUTION__CONTAINER__ENGINE": host}

    def client(self) -> closing[Cri]:
        return closing(Cri(self.socket))

    def ctr(self, *arguments: str) -> str:
        """Call containerd's own command line; return what it prints."""
        ctr = ["ctr", "--address", self.socket, "--namespace", "k8s.io", *arguments]
        return _output([str(SCRIPT), "inside", str(self.directory), *ctr])

    @cached_property
    def _builder(self) -> Docker:
        builder = Docker(self.directory / "builder")
        builder.start()
        return builder

    def stop(self):
        with suppress(CriError):
            for name in self.containers():
                with suppress(KeyError):  # a job supervisor has just removed it
                    self.remove(name)
        Docker(self.directory / "builder").stop()
        super().stop()

    def build(self, image, directory, *options):
        archive = str(self.directory / "image.tar")
        self._builder.build(image, directory, *options)
        self._builder.docker("save", "--output", archive, image)
        self.ctr("images", "import", "--all-platforms", archive)
        until(lambda: self._image(image))

    def _image(self, name: str) -> cri.Image | None:
        with self.client() as client:
            return client.image(name).image

    def tag(self, image, name):
        self.ctr("images", "tag", "--force", _full(image), _full(name))
        until(lambda: self._image(name))

    def move_to_registry(self, image):
        self.ctr("images", "push", "--plain-http", "--user", "jobd:secret", image)
        self.remove_image(image)

    def remove_image(self, image):
        found = self._image(image)
        self.ctr("images", "remove", "--sync", *found.tags, *found.digests, found.id)
        until(lambda: self._image(found.id) is None)

    def digest(self, image):
        return self._image(image).digests[0]

    def images(self):
        names = self.ctr("images", "list", "--quiet").split()
        return [name.removeprefix(_full("")) for name in names]

    def _sandboxes(self) -> dict[str, cri.Sandbox]:
        with self.client() as client:
            found = client.sandboxes({})
        return {
            name_of(e.labels[ATTEMPT_LABEL]) if ATTEMPT_LABEL in e.labels else e.labels["name"]: e
            for e in found
        }

    def containers(self):
        return list(self._sandboxes())

    def things(self):
        addresses = self.directory.glob("var-lib/cni/networks/*/172.*")
        return {*self.ctr("containers", "list", "--quiet").split(), *map(str, addresses)}

    def run(self, name, **labels):
        own = cri.SandboxName(name, name, "tests")
        with self.client() as client:
            client.run_sandbox(cri.SandboxConfig(own, labels={"name": name, **labels}))

    def memory_of(self, name: str) -> Path | None:
        """Return the directory in which the engine writes a container's log."""
        with self.client() as client:
            info = client.sandbox(self._sandboxes()[name].id).info
        found = info_of(info, "info", "config", "log_directory")
        return Path(found) if found else None

    def remove(self, name):
        memory = self.memory_of(name)
        with self.client() as client:
            client.remove_sandbox(self._sandboxes()[name].id)
        if memory is not None:  # the container's node may be gone
            shutil.rmtree(memory, ignore_errors=True)

    def _container(self, client: Cri, name: str) -> str:
        attempt = self._sandboxes()[name].labels[ATTEMPT_LABEL]
        return next((each.id for each in client.containers({ATTEMPT_LABEL: attempt})), "none")

    def process(self, name):
        with self.client() as client:
            return client.pid(self._container(client, name))

    def exit_code(self, name):
        with self.client() as client:
            state = client.state(self._container(client, name))
        return state.exit_code if state.state == cri.EXITED else None


ENGINES = {"docker": Docker, "unstable": UnstableDocker, "podman": Podman, "containerd": Containerd}


@contextmanager
def running_engine(name: str, disk_mib: int = 0) -> Iterator[Engine]:
    kind = ENGINES[name]
    missing = [program for program in (*kind.programs, *PROGRAMS) if not shutil.which(program)]
    need(
        "docker", os.geteuid() == 0 and not missing, f"root, and {', '.join(missing) or 'no more'}"
    )
    # Podman refuses a directory as long as pytest's.
    engine = kind(Path(tempfile.mkdtemp(prefix="engine-")))
    engine.variables = _FRUGAL_GO
    with mounted_disk(engine.directory / "data", disk_mib) if disk_mib else nullcontext():
        try:
            engine.start()
            yield engine
        finally:
            engine.stop()


def _full(image: str) -> str:
    return image if "/" in image else f"docker.io/library/{image}"


def _output(command: list[str], environment: dict[str, str] | None = None) -> str:
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{command}: {done.stderr}"
    return done.stdout.strip()


def docker_with_buildkit() -> str:
    """Return Debian's `docker`, if there is one. A newer client may lack the plugin buildx."""
    return shutil.which("docker", path=os.defpath) or "docker"
