name: keyed
type: command
cmd: a
input: {user: {id: 7}, list: [1]}
concurrency:
  - {key: "${input.user.name}", max: 2}
  - {key: "${input.list}", max: 0}
  - {max: 1}
idempotency: {key: "${run.id}", ttl: 24}
