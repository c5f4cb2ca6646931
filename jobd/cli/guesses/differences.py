"""The commands and flags of Docker and gh that JobD lacks or handles in another way.

A key lists commands, separated by commas, and then perhaps a colon and flags. A flag that ends
with `=` takes a value. The first matching key wins. In the advice, NAME and NAMES stand for the
line's arguments, VALUE for the flag's value, PAIR for that value in YAML, and LINE for the line
without the flag.
"""

from __future__ import annotations

from typing import Final

_EDIT: Final = (
    "Edit the spec file, and apply it again. If you have no file, use `jobctl get --spec NAME > "
    "spec.yaml`, edit that file, and run `jobctl apply -f spec.yaml --adopt`."
)
_RESUBMIT: Final = (
    "These settings of a job can't change. For a new job, use `jobctl get --spec NAME > job.yaml`, "
    "edit that file, and run `jobctl run -f job.yaml`."
)
# A verb without its group stands for that verb in every group.
OF_FLAGS: Final = {
    "jobctl: -v": "Use `jobctl version`.",
    "jobctl: -H= --host=": "Use --url, as in `jobctl --url URL ps`.",
    "jobctl: -c=": "Use --context, as in `jobctl --context CONTEXT ps`.",
    "api: -f= -F= --field= --raw-field= --input=": (
        "Give the whole body as JSON or as @FILE: `jobctl api POST PATH --data BODY`."
    ),
    "api: -q= --jq=": "jobctl has no built-in jq. Use `jobctl LINE | jq VALUE`.",
    "api: --paginate": "Use `jobctl LINE`, and pass each page's `next_cursor` as `?cursor=`.",
    "apply: --dry-run": "To preview the changes, use `jobctl diff -f FILE`.",
    "cancel: --all": "Use `jobctl cancel TARGET…`. `jobctl queue -o name` prints the active jobs.",
    "cancel: -s= --signal= -t= --time= --timeout= -9 -f --force": (
        "Only a job's spec can choose its `kill_signal` and `kill_grace`. Use `jobctl LINE`."
    ),
    "job delete, runs delete: -f --force": (
        "Use `jobctl LINE`. Unfinished work needs `jobctl cancel NAMES` first."
    ),
    "delete, remove, revoke, prune: -f --force": "There is no forced form. Use `jobctl LINE`.",
    "job download: -n= --name= -p= --pattern=": (
        "Artifacts are chosen by their paths. Use `jobctl LINE VALUE`."
    ),
    "event list, event tail: --since= --until=": (
        "Events can't be chosen by time. `jobctl event list` shows past events with their times, "
        "and `jobctl event tail` follows new events."
    ),
    "exec: -e= --env=": "Use `jobctl exec NAME -- env VALUE COMMAND`.",
    "exec: -w= --workdir=": "Use `jobctl exec NAME -- env -C VALUE COMMAND`.",
    "exec: -u= --user= --privileged": "The command always runs as the job's user: `jobctl LINE`.",
    "exec: -d --detach": "The command can't be detached. Use `jobctl LINE`.",
    "get: --exit-status": "To wait for the exit code, use `jobctl wait NAME`.",
    "get: --log-failed": (
        "Logs can't be chosen by result. Use `jobctl logs NAME`, and add /STEP for a run's step."
    ),
    "get: -j= --job=": "Use `jobctl get NAME/VALUE`.",
    "get, list, ls: --web": "To open the admin UI, use `jobctl ui`.",
    "get, list, ls, ps, status: --json=": (
        "jobctl can't select fields. Pipe `jobctl LINE -o json` into jq."
    ),
    "get, list, ls, ps, status: --jq= --template=": (
        "jobctl has no built-in jq or templates. Pipe `jobctl LINE -o json` into jq."
    ),
    "ps, job list, job ls: --filter=": (
        "You can filter jobs by state, name, label or type, as in `jobctl ps --state failed`."
    ),
    "ps, job list, job ls: -q": "-q searches for jobs. For their ids, use `jobctl LINE -o name`.",
    "ps, job list, job ls: -l --latest": "For the newest job, use `jobctl LINE --limit 1`.",
    "ps, job list, job ls: -s --size": "Sizes are listed by node: `jobctl node disk NODE`.",
    "list, ls, start, pipeline trigger: -b= --branch= -r= --ref= -R= --repo= --commit=": (
        "JobD has no repositories or branches. Use `jobctl LINE`."
    ),
    "job update: --cpus= -m= --memory= --restart=": _RESUBMIT,
    "job update: --cron= --every= --timezone=": _EDIT,
    "login: -u= --username= -p= --password= --password-stdin": (
        "JobD has no passwords. Run `jobctl invite PERSON` on a node, and then "
        "`jobctl login INVITE` here."
    ),
    "login: --with-token --token=": "Use `jobctl context add CONTEXT URL --token-file - --use`.",
    "login: -w --web --hostname=": "Use `jobctl login --sso URL` or `jobctl login INVITE`.",
    "logs: -j= --job= --step=": "Use `jobctl logs NAME/VALUE`.",
    "logs: -t --timestamps": (
        "jobctl can't print the time of each line. Use `jobctl LINE`, with --since to begin at a "
        "certain time."
    ),
    "logs: --until=": "Only --since and --tail can limit a log. Use `jobctl LINE`.",
    "rerun, retry: -j= --job=": "To repeat a run from a step, use `jobctl LINE --from VALUE`.",
    "run: --dry-run": "To preview a job, use `jobctl plan -f FILE`.",
    "run: --needs=": "Use `jobctl wait JOB` first, or write a pipeline whose steps have `needs`.",
    "stream produce: --idempotency-key=": (
        "Use `jobctl LINE`, which repeats its own requests safely. To repeat a whole request, send "
        "the header Idempotency-Key to the API."
    ),
    "secret put: -b= --body=": (
        "Other users could see a value among the arguments. `jobctl LINE` asks for the value, or "
        "reads it from stdin."
    ),
    "start: -a --attach": "Use `jobctl LINE --follow`.",
    "top: --no-stream": "To print the view once, use `jobctl top | cat`.",
}
OF_COMMANDS: Final = {
    "alias, extension, plugin": "jobctl has no aliases or plugins. Use your shell's aliases.",
    "auth logout, logout": (
        "Find your login with `jobctl context list`, and use `jobctl context delete NAME`."
    ),
    "auth refresh, auth token": (
        "A token is shown only once. Create another with `jobctl token create my-token "
        "--scope read`."
    ),
    "cache list, cache ls, image list, image ls, images, system df, volume list, volume ls": (
        "Each node has its own images, volumes and caches. Use `jobctl node disk NODE`."
    ),
    "cache delete": "Use `jobctl node prune NODE --cache NAME`.",
    "commit, load, push, save, tag, image push, image tag": (
        "JobD doesn't publish images. `jobctl run --build .` builds an image on the job's node, "
        "and `jobctl dataset push DATASET FOLDER` uploads data."
    ),
    "compose down, compose stop, stack rm": (
        "JobD has no stacks. Use `jobctl cancel NAMES` for a job, or `jobctl delete NAMES` for a "
        "definition."
    ),
    "compose, stack": (
        "JobD doesn't read Compose files. Write a spec for each service (see `jobctl explain job`)"
        ", and use `jobctl apply -f FILE`."
    ),
    "config get, config set": (
        "jobctl's only settings are its connections: see `jobctl context list`. For a node's "
        "settings, use `jobctl node config NODE`."
    ),
    "cluster promote, node promote": "Use `jobctl cluster add NAME`.",
    "hook put, schedule put, trigger put": (
        "Give the spec a `name`, and use `jobctl apply -f FILE`. Add --adopt if the definition "
        "doesn't come from that file."
    ),
    "job artifacts": "Use `jobctl job output-files NAME`.",
    "job explain": "Use `jobctl job why NAME`.",
    "pipeline run": "Use `jobctl pipeline trigger NAME`.",
    "schedule run": "Use `jobctl start NAME`.",
    "context update": "To replace a context, use `jobctl context add NAME URL`.",
    "edit, job edit, pipeline edit, schedule edit, trigger edit": _EDIT,
    "schedule update, server update": _EDIT,
    "builder prune, image prune, system prune": (
        "To delete a node's unused images and caches, use `jobctl node prune NODE`."
    ),
    "image pull, pull": "A node pulls an image when a job needs it: `jobctl run --image NAME`.",
    "image rm, rmi": "Use `jobctl node prune NODE --image NAME`.",
    "init, job init, pipeline init": (
        "A folder needs no setup: try `jobctl run --name hello -- echo hello`. To begin a spec "
        "from that job, use `jobctl get --spec hello > hello.yaml`."
    ),
    "job prune, runs prune": (
        "JobD prunes finished work by itself. To keep only the last day from now on, use "
        "`jobctl cluster retention --finished 1d`. For a single job, use `jobctl job delete JOB`."
    ),
    "job rename, rename": "A job can't be renamed. Name it with `jobctl run --name JOB COMMAND`.",
    "job top": "To list a container's processes, use `jobctl exec NAME -- ps`.",
    "network": "JobD has no commands for networks. See `jobctl explain job.network`.",
    "node demote": "Use `jobctl cluster demote NAME`.",
    "node ps": "`jobctl ps --state running` shows the node of each job.",
    "node update: --availability=": (
        "Use `jobctl node drain NAME` to drain the node, `jobctl node cordon NAME` to pause it, or "
        "`jobctl node uncordon NAME` to make it active."
    ),
    "node update: --label-add= --label=": (
        "Use `jobctl node config NAME --set node.labels=PAIR`, and include any labels that you "
        "want to keep. A node without --remote-upgrades needs `node.labels` in its own file."
    ),
    "node update: --label-rm=": (
        "List the remaining labels in `jobctl node config NAME --set 'node.labels={}'`."
    ),
    "node update: --role=": "Use `jobctl cluster add NAME` or `jobctl cluster demote NAME`.",
    "rm: -f --force": (
        "Use `jobctl job delete NAMES` for a job, after `jobctl cancel NAMES` if it is unfinished. "
        "For a definition, use `jobctl delete NAMES`."
    ),
    "runs download": (
        "Artifacts belong to steps. Use `jobctl job download NAME/STEP`. `jobctl get NAME` lists "
        "the steps."
    ),
    "scale, server scale": "A server has no replicas. `jobctl server list` shows the servers.",
    "stream purge": (
        "Only retention removes records. To make a group pass them, use `jobctl stream reset`."
    ),
    "secret get, secret inspect, secret show, secret view": (
        "You can't read a secret's value back. `jobctl secret list` shows everything else."
    ),
    "swarm leave": "Use `jobctl node drain NODE`, stop it, and use `jobctl cluster remove NODE`.",
    "swarm": "To add a machine to this node's cluster, use `jobctl invite --node`.",
    "update: --cpus= -m= --memory= --restart=": _RESUBMIT,
    "variable, variables": (
        "JobD has no shared variables. Give a job its own with `jobctl run -e K=V COMMAND`, or "
        "use `jobctl secret put SECRET` and `jobctl secret list`."
    ),
    "volume create": "A volume is created on first use: `jobctl run -v NAME:data COMMAND`.",
    "volume prune, volume rm": "Use `jobctl node prune NODE --volume NAME`.",
}
