# A container that calls the server `ollama` through the cluster, which starts that server on demand.
# It reserves no GPU, because the server needs it. Define the server as in docs/guides/servers.md, and run:
#   jobctl token create ask --only trigger/ollama | tr -d '\n' | jobctl secret put ollama-token
#   jobctl run -f ask.yaml --input 'prompts=["Why?"]'
name: ask
type: container
image: python:3.12-slim
command: [python, ask.py]
files: [ask.py]
environment:
  # Use the address with which you log in. If its certificate comes from the cluster's own authority,
  # add that authority's ca.pem to `files`, and set SSL_CERT_FILE to ca.pem.
  CLUSTER_URL: https://jobs.example.org:8443
  TOKEN: {secret: ollama-token}
