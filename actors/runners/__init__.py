"""The programs that run jobs, outside the node's process.

    job_supervisor                    starts and tracks jobs, and outlives the node
       ├─ fork_server                 loads something once, and forks for each attempt
       │     └─ python · wasm         run one attempt, or the calls of a reused worker
       ├─ javascript                  runs one script at a time
       └─ ray_gateway                 is uploaded to a pool, and runs the jobs there

They build on `actors.backends`. The node reaches them through `job_supervisor/client.py`.
"""
