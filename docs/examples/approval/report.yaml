# Publishes a report once a person has approved it. Apply this spec, and run `jobctl start report`.
# When the run waits, approve it in the admin UI or with `jobctl runs approve report`.
# To reject the report, add `--reject`.
name: report
defaults: {type: command}
jobs:
  fetch:
    shell: echo '[3, 4, 5]' > $JOBD_OUTPUT
  approval:
    gate: {description: Publishes the report to all customers, timeout: 1h}
    needs: [fetch]
  publish:
    shell: cat $JOBD_INPUT
    needs: [approval]
    input_from: {job: fetch}
