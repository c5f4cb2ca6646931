# Runs revenue.py for each batch of records in the topic `sales`. If records have failed, fix the
# script, apply this spec again, and run `jobctl stream redrive sales revenue`.
#
# $ jobctl stream create sales
# …
# $ jobctl apply -f revenue.yaml
# …
# $ jobctl stream produce sales < sales.ndjson
# 3 records produced
# $ timeout 60 sh -c 'until jobctl stream groups sales -o json | grep -q "lag_records.: *0"; do sleep 1; done'
# $ jobctl logs revenue
# berlin: 42
# paris: 8
# $ jobctl delete revenue
# …
name: revenue
type: command
cmd: python3
args: [revenue.py]
files: [revenue.py]
trigger:
  stream: {topic: sales, start_from: earliest, batch_size: 100, batch_timeout: 1s}
