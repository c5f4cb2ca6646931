"""The JavaScript engine and the worker process that runs one JavaScript job at a time.

    worker ─ sandbox                     no files, no network, limited memory
       └─ script                         one job: its modules, external calls and result
            ├─ host/*.js · web/*.js      the job's globals: `ctx`, `jobd` and the web APIs
            ├─ native                    cryptography and compression for those APIs
            ├─ time_zones                offsets for `Intl`
            └─ engine                    the port
                 └─ quickjs ─ quickjs_api

`job_supervisor.scripts` manages the workers, and imports only `messages` and `stack`.

Of the engines that are available as wheels, `quickjs-ng` conforms best to the standard.

Every job pays for the code in `host/`, so keep that small. Each file in `web/` is loaded when a job
first uses it. The sandbox forbids imports, so `native` loads everything at startup.
"""

from __future__ import annotations
