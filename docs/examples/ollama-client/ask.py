"""Send the `prompts` in a job's input to the server `ollama`, and return its answers."""

import json
import os
from pathlib import Path
from urllib.request import Request, urlopen

URL = os.environ["CLUSTER_URL"] + "/api/v1/servers/ollama/api/generate"
HEADERS = {"Authorization": f"Bearer {os.environ['TOKEN']}"}


def answer(prompt):
    body = json.dumps({"model": "llama3.2", "prompt": prompt}).encode()
    with urlopen(Request(URL, body, HEADERS), timeout=600) as lines:
        return "".join(json.loads(line)["response"] for line in lines)


prompts = json.loads(Path(os.environ["JOBD_INPUT"]).read_text())["prompts"]
answers = []
for prompt in prompts:
    answers.append(answer(prompt))
    print("::report", json.dumps({"done": len(answers), "total": len(prompts)}), flush=True)
Path(os.environ["JOBD_OUTPUT"]).write_text(json.dumps(answers))
