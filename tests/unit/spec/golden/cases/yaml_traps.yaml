name: traps
type: command
cmd: run
args: [no, 1.10, 0o17, 2:30, ~]
umask: 77
idempotent: yes
priority: 0o17
tasks: 2:30
timeout: 2026-01-01
fail_fast: on
