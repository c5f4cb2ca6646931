"""Servers on demand: triggers whose job starts with the first request, and stops when it is idle.

status        the state of a server, from the store alone
starting      what a request does next, at any node: start a job, wait, connect or give up
waiting       why a request can't be served
conversation  where the requests and responses on a connection begin and end
traffic       whether a running server is busy, on the job's node
stopping      when the job's node stops a server
chance        whether the server's job can get room before a request gives up

Nothing here depends on the job's type. `docs/internals/servers.md` describes how the parts work
together.
"""
