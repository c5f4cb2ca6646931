"""User actors in the style of Ray: your own classes, run as processes and called through handles.

`actors/__init__.py` is the public API. A node never imports user code, and nothing is pickled.

    actor_class, remote_function   @remote: options and .remote()     -> ActorHandle, Ref
    handle                         handle.method.remote(…)            -> Ref or Results
    verbs, pool                    get, wait, put, cancel, kill, get_actor, ActorPool
    process, loop, calls           this process: its parts, its loop thread and its calls
    values/                        fixes arguments and results when they are handed over
    keeping/                       the caller's side: starts child processes and reaches jobs
    host/                          the actor's side: constructs the instance and runs its calls
    sharing/                       lets other processes reach child actors through a node

A call takes this way, and its result comes back along it:

    caller's thread ─> Departures ─> Keeper ── private link ──> UserActor ─> worker
          packs         awaits refs   queues   (a job: in a tunnel)  queues    unpacks, runs

A child actor's address is that of its keeper, in its owner's process. A job has a keeper in each
process that calls it. A child process leaves everything to its owner, even the actors it creates.
"""
