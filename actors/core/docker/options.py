"""The table of Docker's options, as flags of `docker run` and as keys of Docker Compose."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from actors.core.docker import values
from actors.core.docker.values import Translate, as_list, key, only


class Option(NamedTuple):
    """An option of Docker, and its counterpart in a job."""

    flags: str  # separated by spaces; a flag that ends with `=` takes a value
    translate: Translate | None = None  # a flag without a value gets "true"
    advice: str = ""  # for a key of Compose, and for a flag that can't be translated
    compose: str = ""  # Compose's keys, unless a job has the same key
    differences: Mapping[str, str] = {}  # by value, for translations that aren't exact
    suits_commands: bool = False  # if so, the flag doesn't prove that you mean a container


_ALWAYS_SO: Final = only(true={})
_ONE_GPU: Final = "the job reserves one GPU, unless you give another number with --gpu"
VARIABLE_ADVICE: Final = (
    "a job doesn't get your shell's variables; write `-e NAME=\"$NAME\"`, or store a token with "
    "`jobctl secret put SECRET` and use `--secret NAME=SECRET`"
)

OPTIONS: Final = (
    Option("-d --detach --name= --env-file=", lambda _: {}, suits_commands=True),  # as in jobctl
    Option("-e= --env=", values.variable, VARIABLE_ADVICE, suits_commands=True),
    Option("-l= --label=", values.label, suits_commands=True),
    Option("-u= --user=", key("user"), suits_commands=True),
    Option("-w= --workdir=", key("cwd"), "use `cwd`", "working_dir", suits_commands=True),
    Option("-v= --volume=", key("volumes", as_list), suits_commands=True),
    Option("-p= --publish=", key("ports", as_list)),
    Option("--entrypoint=", key("entrypoint", as_list)),
    Option("--device=", key("devices", as_list)),
    Option("--add-host=", key("extra_hosts", as_list)),
    Option("--init", only(true={"init": True}, false={"init": False}), "use `init`"),
    Option("--pull=", key("pull"), "use `pull`", "pull_policy"),
    Option("--shm-size=", key("shm_size", values.size), "use a size such as 8g"),
    Option("--stop-signal=", key("kill_signal"), "use `kill_signal`", "stop_signal"),
    Option("--tmpfs=", values.tmpfs, "give a size and no other option, as in /tmp:size=1g"),
    Option("--mount=", values.mount, "use `-v SOURCE:TARGET[:ro]` or `--tmpfs PATH:size=1g`"),
    Option("--rm", _ALWAYS_SO, "a job's container is always removed when the job ends"),
    Option("-t --tty", _ALWAYS_SO, "only an interactive job has a terminal", suits_commands=True),
    Option("--no-healthcheck", _ALWAYS_SO, "JobD ignores an image's health check"),
    Option(
        "-i --interactive",
        only(true={"interactive": True}),
        "use `interactive`",
        "stdin_open tty",
        {"true": "the job is interactive, so its output isn't logged"},
        suits_commands=True,
    ),
    Option(
        "--network= --net=",
        values.network,
        "use `network` with bridge, none, host or a network's name",
        "network_mode networks",
    ),
    Option(
        "--gpus=",
        values.gpus,
        "use `resources: {gpu: 1}`, which is `--gpu 1`; `resources.gpu.uuid` chooses a GPU",
        "gpus",
        {"all": _ONE_GPU},
        suits_commands=True,
    ),
    Option(
        "--runtime=",
        only(nvidia=values.gpus("all"), runc={}),
        "a job can't choose a runtime; for NVIDIA's, use `resources: {gpu: 1}`",
        "runtime",
        {"nvidia": _ONE_GPU},
    ),
    Option(
        "--cpus=",
        key("resources.cpu", values.decimal),
        "use `resources: {cpu: 2}`",
        "cpus",
        suits_commands=True,
    ),
    Option(
        "-m= --memory=",
        key("resources.memory", values.size),
        "use `resources: {memory: 4GiB}`",
        "mem_limit",
        suits_commands=True,
    ),
    Option(
        "--pids-limit=",
        key("limits.nproc", values.integer),
        "use `limits: {nproc: 100}`",
        "pids_limit",
    ),
    Option(
        "--ulimit=",
        values.ulimit,
        "a job can set memlock and stack, and a single number for nofile, nproc and fsize",
    ),
    Option(
        "--ipc=",
        only(host={}, private={}),
        "for more shared memory, use `shm_size`",
        "ipc",
        {"host": "the container gets its own /dev/shm, by default with half of the node's memory"},
    ),
    Option(
        "--restart=",
        values.restart,
        "use `retry` for a job that may fail, or `trigger.serve` for a server",
        "restart",
    ),
    Option(
        "--stop-timeout=",
        key("kill_grace", values.seconds),
        "use `kill_grace`",
        "stop_grace_period",
    ),
    Option(
        "--privileged --cap-add= --security-opt= --sysctl= --device-cgroup-rule=",
        advice="a job can't ask for extra privileges, but `devices` gives it a device",
        compose="privileged cap_add security_opt sysctls",
    ),
    Option(
        "--cap-drop= --read-only",
        advice="a job can't set this; to restrict its container, use `user` and read-only volumes",
        compose="cap_drop read_only",
    ),
    Option(
        "--pid= --uts= --userns= --cgroupns= --cgroup-parent= --isolation=",
        advice="a job can't choose its container's namespaces or control group",
    ),
    Option("--group-add=", advice="a job's user joins the groups of its `devices` automatically"),
    Option("--use-api-socket", advice="list the image in execution.container.engine_socket"),
    Option("-P --publish-all --expose=", advice="list each port in `ports`", compose="expose"),
    Option(
        "-h= --hostname= --domainname= --link= --network-alias= --net-alias= --ip= --ip6= "
        "--link-local-ip= --mac-address=",
        advice="containers with the same named `network` reach each other by job name",
        compose="hostname links",
    ),
    Option(
        "--dns= --dns-option= --dns-opt= --dns-search=",
        advice="a container has the engine's DNS settings; add names with `extra_hosts`",
        compose="dns",
    ),
    Option(
        "--platform=",
        advice="a node runs the image for its own processor; choose a node with `placement`",
        compose="platform",
    ),
    Option(
        "--volumes-from= --volume-driver= --storage-opt=",
        advice="create a volume on the node, and name it in `volumes`",
    ),
    Option(
        "-c= --cpu-shares= --cpu-count= --cpu-percent= --cpu-period= --cpu-quota= "
        "--cpu-rt-period= --cpu-rt-runtime= --cpuset-cpus= --cpuset-mems=",
        advice="a job can only ask for a number of cores, with --cpu",
    ),
    Option(
        "--memory-reservation= --memory-swap= --memory-swappiness= --kernel-memory= "
        "--oom-kill-disable --oom-score-adj=",
        advice="a job can only ask for an amount of memory, with --memory",
    ),
    Option(
        "--blkio-weight= --blkio-weight-device= --device-read-bps= --device-read-iops= "
        "--device-write-bps= --device-write-iops= --io-maxbandwidth= --io-maxiops=",
        advice="JobD doesn't limit the speed of disks",
    ),
    Option(
        "--health-cmd= --health-interval= --health-retries= --health-start-interval= "
        "--health-start-period= --health-timeout=",
        advice="to stop a job that hangs, use `timeout` or `idle_timeout`",
        compose="healthcheck",
    ),
    Option(
        "--log-driver= --log-opt= -a= --attach= -q --quiet",
        advice="JobD keeps all output in the job's log",
        compose="logging",
    ),
    Option("--sig-proxy --detach-keys= --cidfile=", advice="-d prints the job's id and returns"),
    Option("--annotation= --label-file=", advice="use --label for each label"),
    Option("--disable-content-trust", advice="JobD doesn't verify the signatures of images"),
    Option("--source=", advice="to build a folder's Dockerfile, use --build"),  # from gcloud
    Option("--build-arg=", values.build_argument, "a build inherits no variables; give NAME=VALUE"),
    Option("--target=", key("build.target")),
    Option("--dockerfile=", key("build.dockerfile")),
    Option(
        "",
        advice="use `resources: {gpu: 1, cpu: 2, memory: 4GiB}`, and `tasks` for replicas",
        compose="deploy",
    ),
    Option("", advice="use `name`", compose="container_name"),
    Option("", advice="use `environment`", compose="env_file"),
    Option("", advice="use a pipeline to run jobs in order", compose="depends_on"),
)

BY_FLAG: Final = {flag.rstrip("="): option for option in OPTIONS for flag in option.flags.split()}
TAKES_VALUE: Final = {
    flag.rstrip("="): flag.endswith("=") for option in OPTIONS for flag in option.flags.split()
}
COMPOSE_HINTS: Final = {
    name: f"{name} is a key of Docker Compose; {option.advice}"
    for option in OPTIONS
    for name in option.compose.split()
}
