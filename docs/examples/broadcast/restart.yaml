# Restarts a service on one node at a time. Replace `echo` with the restart and a health check.
#
# $ jobctl broadcast run -f restart.yaml --wait
# … restart succeeded: 1 ok
# … restarted on vm …
name: restart
type: command
shell: echo "restarted on $JOBD_NODE"
broadcast:
  max_unavailable: 1      # one node at a time
  stagger: 10s            # the delay between starts
  wait_for_all: false     # stop at the first failure
  timeout: 30m
