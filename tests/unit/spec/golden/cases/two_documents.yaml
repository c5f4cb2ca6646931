name: one
type: command
cmd: a
---
name: two
