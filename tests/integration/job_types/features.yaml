# The features that all job types have in common. test_features.py checks each one with each type,
# and scripts/docs turns this file into docs/reference/job-types.md.
#
# `refused` has the error with which a type rejects the job or the command, and `notes` says how a type differs.
types:
  command: "[Command](../guides/jobs.md)"
  container: "[Container](../guides/containers.md)"
  python: "[Python](../guides/python.md)"
  js: "[JavaScript](../guides/javascript.md)"
  wasm: "[WebAssembly](../guides/webassembly.md)"

features:
  live_output:
    title: "[Live output](../guides/logs.md), even without a line end"
    notes:
      js: "`console.log` and `ctx.log` always end the line."
  secrets_in_errors:
    title: "[Secrets](../guides/secrets.md), masked in logs and errors"
  cancel:
    title: Cancellation
  grace:
    title: Time to clean up after a cancellation
    refused:
      wasm: a WebAssembly job has no signals, so it stops at once; remove this key
    notes:
      js: Your code gets 10 seconds if it uses `ctx.signal`. You can't set `kill_grace`.
  timeout:
    title: Timeouts
  retry:
    title: "[Retries](../guides/jobs.md#retries)"
  large_input_and_output:
    title: Large input and output
  files:
    title: "[Files](../guides/files.md) that you send with the job"
    notes:
      js: The files are modules that your code can import, including JSON files.
  artifacts:
    title: Artifacts
    refused:
      js: a job of type js has no working directory, so no artifacts; to get a file, return its text and save that with `jobctl job output JOB --raw`, or run `node` in a job of type command with `artifacts`
  kept_folder:
    title: "[A kept folder](../guides/files.md#get-files-that-stayed-on-the-node) after a failure or an unmatched pattern"
    refused:
      js: a job of type js has no working directory, so no artifacts; to get a file, return its text and save that with `jobctl job output JOB --raw`, or run `node` in a job of type command with `artifacts`
  cache:
    title: "[Cached results](../guides/cache.md)"
  pipeline_step:
    title: "[Pipeline steps](../guides/pipelines.md) that pass on their output"
  fan_out:
    title: Fan-out with `tasks`
  rate_limit:
    title: "[Rate limits](../guides/jobs.md#rate-limits)"
  forward:
    title: "[Forwarded ports](../guides/reach.md#forward-a-port)"
    refused:
      js: a js job can't listen on a port
      wasm: a wasm job can't listen on a port
  exec:
    title: "[A shell or a command](../guides/reach.md#open-a-shell) in the running job"
    refused:
      js: a job of type js runs in a sandbox, where no other command can run
      wasm: a job of type wasm runs in a sandbox, where no other command can run
  interactive:
    title: "[Interactive jobs](../guides/reach.md#run-an-interactive-job)"
    refused:
      js: interactive belongs to type command, python and container, not js
      wasm: interactive belongs to type command, python and container, not wasm
  node_restart:
    title: Continues while its node restarts
