name: ticker
type: command
cmd: date
trigger:
  stream: {topic: orders}
  timezone: Europe/Berlin
retry:
  retry_on: [preempted]
