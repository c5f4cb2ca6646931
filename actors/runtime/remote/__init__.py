"""User actors in the style of Ray: your own classes, run as actors and called through handles.

`actors/__init__.py` is the public API. An actor lives in the process that creates it, at
`jobd://<process>/actor/<n>`. A node never imports user code, and nothing is ever pickled.

    actor_class   @remote: a class, its options, .remote()      -> ActorHandle
    handle        handle.method.remote(…)                       -> Ref or Results
    process       this process's loop thread and actors         (names, departures, graveyard)
    user_actor    one actor: supervises its incarnations, and has workers run its calls
    pool          ActorPool: spreads calls over several handles
    verbs         get, wait, cancel, kill, get_actor

The loop thread is a `LoopHost`, with the same engine, mailboxes and supervision as a node. A
caller's thread posts each call to that loop, which delivers it to the `CallBox` of a local actor,
or sends it over a link. The result comes back to the loop, which settles the caller's `Ref`.
"""
