name: together
type: command
cmd: a
shell: b
timeout: 1h
timeout_secs: 10
retry: {max_attempts: 2}
on_failure: {type: retry, max_attempts: 3, backoff_ms: 5000}
trigger: {at: "2027-01-01T00:00:00Z", delay: 5m}
tasks: 3
min_success: 4
