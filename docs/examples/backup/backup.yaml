# Archives a folder every night. Set `placement` and FOLDER below, and then try a backup and a
# restore, here of the current folder. A service can read only the folders that you have shared
# with `sudo jobd install --share FOLDER`.
#
# $ jobctl apply -f backup.yaml
# …
# $ jobctl start folder-backup --wait -e FOLDER="$PWD"
# …
# $ jobctl job download folder-backup --to restored
# …
# $ tar -xzf restored/*.tar.gz -C restored && cmp backup.yaml restored/backup.yaml
# $ rm -r restored
# $ jobctl delete folder-backup
# …
name: folder-backup
type: command
shell: tar -czf "$JOBD_DATE.tar.gz" -C "$FOLDER" .
environment: {FOLDER: /srv/notes}
# The node that has the folder, from `jobctl node list`. Without this, any node could run the job.
placement: {node: vm}
# The archives stay on that node. To survive the loss of its disk, also upload them:
# paths: [{path: "*.tar.gz", to: "s3://backups/notes/"}]
artifacts: {paths: ["*.tar.gz"], keep: 30d}
idempotent: true
retry: {max_attempts: 3, delay: 1m}
timeout: 1h
trigger: {cron: "0 3 * * *", timezone: Europe/Berlin}
