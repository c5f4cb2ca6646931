"""The examples with which JobD is introduced, exactly as they are written."""

SEED_EXAMPLES = {
    "container": """name: build-image
type: container
image: docker:latest
command: ["docker", "build", "-t", "myapp", "."]
volumes:
  - source: ./src
    target: /app
environment:
  DOCKER_BUILDKIT: "1"
""",
    "js": """name: process-data
type: js
module: process_data.js
""",
    "command": """name: backup-database
type: command
cmd: pg_dump
args: [-h, localhost, mydb]
environment:
  PGPASSWORD: secret
timeout_secs: 3600
""",
}

ONLY_REGISTERS = """
jobd.register({
  name: "minute-ticker",
  function: "onTick",
  cron: "0 * * * * *",
  limit: 60,
  context: { message: "Tick!" }
});

jobd.register({
  name: "failure-monitor",
  function: "onFailure",
  events: [
    jobd.events.internal.JOB_FAILED,
    "order:created"
  ]
});

jobd.deregister("minute-ticker");
"""

ORDER_PROCESSOR = """
jobd.register({
  name: 'order-processor',
  stream: {
    topic: 'orders.created',
    consumerGroup: 'processors',
    startFrom: 'latest',
    batchSize: 10,
    batchTimeout: 5000
  },
  entrypoint: 'processOrders'
});

function processOrders(ctx) {
  for (const event of ctx.input.events) {
    ctx.log(`Processing: ${event.data.orderId} @ ${event.partition}:${event.offset}`);
  }
  ctx.streams.commit();
  ctx.setOutput({ processed: ctx.input.events.length });
}
"""

METRICS = {
    "name": "collect-metrics",
    "type": "javascript",
    "code": "function main(ctx) { ctx.setOutput({ node: ctx.job.nodeId, cpu: 42 }); }",
    "broadcast": {"wait_for_all": True, "timeout_secs": 60, "allow_partial_failure": True},
    "reduce": {"strategy": "collect"},
}
