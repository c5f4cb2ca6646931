# Indexes the notes in a bucket every night, on a GPU: jobctl apply -f nightly.yaml
name: nightly
type: container
build: .
files: [{url: "s3://models/notes/"}]
artifacts: [{path: index.npz, to: "s3://models/indexes/$JOBD_DATE/"}]
volumes: ["cache:/root/.cache"]   # keeps the model
resources: {gpu: {memory: 2GiB}}
idempotent: true                  # starts again after a GPU pause or a reboot
trigger: {cron: "0 2 * * *"}
