# Prepares a robot's recordings for training, in parallel, on the node that has the dataset.
# Replace `vm` with a name from `jobctl node list`. Later pushes send only the changes.
#
# $ jobctl dataset push recordings ./recordings --node vm
# …
# $ jobctl apply -f resample.yaml
# …
# $ jobctl start resample --wait
# …
# $ jobctl job download resample --to results
# …
# $ cat results/*/resampled/grasp.csv
# time_ms,shoulder,elbow
# 0,11.0,89.0
# 100,16.0,83.0
# $ jobctl delete resample && jobctl dataset delete recordings
# …
name: resample
type: command
cmd: python3
args: [resample.py]
files: [resample.py, {dataset: recordings, target: recordings}]
artifacts: [resampled/]
tasks: 2
trigger: manual
