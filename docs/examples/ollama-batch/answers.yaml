# Answers each line of prompts.txt on a GPU: jobctl run -f answers.yaml --get answers.txt
name: answers
type: container
image: ollama/ollama:0.24.0
entrypoint: [bash, answer.sh]
files: [answer.sh, prompts.txt]
artifacts: [answers.txt]
volumes: ["ollama:/root/.ollama"]
checkpoint: {}
resources: {gpu: {memory: 8GiB}}
trigger: manual
