# Fine-tunes a model on texts/*.txt in a container: jobctl run -f train.yaml --get model/
name: train
type: container
image: pytorch/pytorch:2.13.0-cuda12.6-cudnn9-runtime   # for an RTX 50 card, use cuda13.0
command: |
  pip install -q transformers datasets accelerate
  python train.py
environment: {PIP_BREAK_SYSTEM_PACKAGES: "1"}   # let pip install into the image's Python
files: [train.py, texts/]                       # sent from this folder
artifacts: [model/]                             # kept for you to download
volumes: ["cache:/root/.cache"]                 # keep downloads between jobs
resources: {gpu: 1}
checkpoint: {folder: true, wait: 12h}           # resumable; wait for a PC that is off
