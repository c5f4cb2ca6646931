name: nightly-database-backup
type: command
shell: echo dumped 14 tables
trigger: {cron: "30 2 29 2 *", timezone: America/Los_Angeles}
---
name: monthly-revenue-report
type: command
shell: echo "the mail server refused the report" >&2; exit 1
trigger: manual
---
name: release-on-push
type: command
shell: echo released
trigger:
  webhook: {path: github, auth: {scheme: github, secret: github-webhook}}
---
name: chat-model
type: command
shell: sleep 600
trigger:
  serve: {port: 11434}
---
name: etl
description: Loads yesterday's sales into the warehouse, and tells the analysts when the new figures are ready.
defaults: {type: command}
trigger: {cron: "0 3 29 2 *"}
jobs:
  extract: {shell: echo 1200 rows}
  load:
    shell: echo loading into prod; echo ERROR relation sales does not exist; exit 3
    needs: [extract]
  notify: {shell: echo done, needs: [load]}
---
name: deploy
defaults: {type: command}
jobs:
  build: {shell: echo built}
  approval:
    gate: {description: Publishes the new version of the shop to all customers in all regions}
    needs: [build]
  publish: {shell: echo published, needs: [approval]}
---
name: page-the-on-call-engineer
on: order:refunded
webhook: {url: "http://127.0.0.1:PORT/integrations/jobd/events/production"}
