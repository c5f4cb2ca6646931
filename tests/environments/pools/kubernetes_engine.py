"""A real Kubernetes cluster, prepared with the role and the commands of the guide."""

import io
import json
import os
import re
import shutil
import signal
import subprocess
import tarfile
import tempfile
import time
from pathlib import Path

from tests.integration.node_process import until
from tests.support.parts import need

ROOT = Path(__file__).parents[3]
SCRIPT = ROOT / "scripts" / "kubernetes"
IMAGE = "busybox:test"


def guide_block(language):
    """Return the guide's first code block in a language."""
    guide = (ROOT / "docs" / "guides" / "kubernetes.md").read_text()
    return re.search(rf"```{language}\n(.*?)```", guide, re.DOTALL)[1]


class Kubernetes:
    """Implements `Engine`."""

    has_two_streams = False

    def __init__(self):
        self.directory = Path(tempfile.mkdtemp(prefix="jobd-"))  # short, because it holds sockets
        self.shared = self.directory / "shared"
        self.kubeconfig = self.directory / "jobd.kubeconfig"

    @property
    def network_pid(self):
        return self.pid("namespaces")

    def start(self):
        need("root", os.geteuid() == 0, "Kubernetes runs in namespaces of its own")
        need("docker", bool(shutil.which("apt-get")), "containerd comes from Debian")
        need("conda", bool(shutil.which("micromamba")), "micromamba installs Kubernetes")
        self.revive()
        (self.directory / "jobd.yaml").write_text(guide_block("yaml"))
        kubectl = f'kubectl() {{ "{SCRIPT}" kubectl "{self.directory}" "$@"; }}\n'
        script = ["bash", "-euc", kubectl + guide_block("bash")]
        subprocess.run(script, cwd=self.directory, check=True, stdout=subprocess.DEVNULL)
        self._share()

    def _share(self):
        """The `baseline` standard allows a directory of the machine only through a claim."""
        self.shared.mkdir()
        both, size = {"accessModes": ["ReadWriteMany"]}, {"storage": "1Gi"}
        specs = {
            "PersistentVolume": both | {"capacity": size, "hostPath": {"path": str(self.shared)}},
            "PersistentVolumeClaim": both | {"resources": {"requests": size}},
        }
        for kind, spec in specs.items():
            made = {"apiVersion": "v1", "kind": kind, "metadata": {"name": "shared"}, "spec": spec}
            self.kubectl("create", "-f", "-", given=made)

    def stop(self):
        subprocess.run([SCRIPT, "stop", self.directory], check=True)

    def section(self, **keys):
        """Return the section `kubernetes` of a pool in this cluster."""
        return {"kubeconfig": str(self.kubeconfig), "sidecar_image": IMAGE} | keys

    def settings(self):
        volume = {"name": "shared", "persistentVolumeClaim": {"claimName": "shared"}}
        job = {"name": "job", "volumeMounts": [{"name": "shared", "mountPath": str(self.shared)}]}
        template = {"spec": {"volumes": [volume], "containers": [job]}}
        return {"kubernetes": self.section(pod_template=template)}

    def secrets(self):
        return {}

    def spec(self, script):
        return {"type": "container", "image": IMAGE, "command": script}

    def on_worker(self):
        return {}

    def lose_worker(self, *, is_replaced=True):
        self.kubectl("delete", "pods", "--all", "--grace-period=1", "--wait=false")

    def evict(self):
        for pod in self.items("pods"):
            name = pod["metadata"]["name"]
            made = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
            if "deletionTimestamp" not in pod["metadata"]:
                path = f"/api/v1/namespaces/jobd/pods/{name}/eviction"
                self.kubectl("create", "--raw", path, "-f", "-", given=made)

    def vanish(self):
        self.kubectl("delete", "pods", "--all", "--force", "--grace-period=0")

    def leftovers(self, node=None):
        """Kubernetes needs a moment to remove a deleted Pod, and then its Secret."""
        deadline = time.monotonic() + 90
        while (found := self.objects()) and time.monotonic() < deadline:
            time.sleep(0.5)
        return found

    def objects(self):
        """Return the names of all Pods and Secrets that the guide hasn't created."""
        names = self.kubectl("get", "pods,secrets", "-o", "name").split()
        return [name for name in names if name != "secret/jobd-token"]

    def kubectl(self, *arguments, given=None):
        """Run kubectl as the administrator, in the pool's namespace."""
        done = subprocess.run(
            [SCRIPT, "kubectl", self.directory, "-n", "jobd", *arguments],
            input=given if isinstance(given, str | None) else json.dumps(given),
            capture_output=True,
            text=True,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    def images(self, *arguments, given=None):
        """Run `ctr images` on the cluster's containerd."""
        ctr = [ROOT / "scripts" / "engine", "inside", self.directory, "ctr", "-n", "k8s.io"]
        ctr += ["--address", self.directory / "containerd.sock", "images", *arguments]
        return subprocess.run(ctr, input=given, check=True, stdout=subprocess.PIPE).stdout

    def derive_image(self, name, config):
        """Add an image with the files of IMAGE, and further fields in its configuration."""
        exported = self.images("export", "-", f"docker.io/library/{IMAGE}")
        with tarfile.open(fileobj=io.BytesIO(exported)) as source:
            (manifest,) = json.load(source.extractfile("manifest.json"))
            image = json.load(source.extractfile(manifest["Config"]))
            files = {path: source.extractfile(path).read() for path in manifest["Layers"]}
        image["config"] |= config
        manifest |= {"Config": "config.json", "RepoTags": [name]}
        files["config.json"] = json.dumps(image).encode()
        files["manifest.json"] = json.dumps([manifest]).encode()
        with tarfile.open(fileobj=(derived := io.BytesIO()), mode="w") as archive:
            for path, data in files.items():
                member = tarfile.TarInfo(path)
                member.size = len(data)
                archive.addfile(member, io.BytesIO(data))
        self.images("import", "-", given=derived.getvalue())

    def items(self, kinds, *arguments):
        return json.loads(self.kubectl("get", kinds, "-o", "json", *arguments))["items"]

    def pid(self, part):
        return int((self.directory / f"{part}.pid").read_text())

    def kill(self, part):
        pid = self.pid(part)
        os.kill(pid, signal.SIGKILL)
        until(lambda: not Path(f"/proc/{pid}/exe").exists())

    def revive(self):
        """Start every part that doesn't run."""
        subprocess.run([SCRIPT, "start", self.directory], check=True)
