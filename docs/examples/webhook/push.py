"""Send a node the signed request that GitHub sends after a push: `push.py URL KEY_FILE`."""

import hmac
import json
import sys
import uuid
from pathlib import Path
from urllib.request import Request, urlopen

url, key_file = sys.argv[1:]
push = {"ref": "refs/heads/main", "after": "9f2c41e", "repository": {"full_name": "anna/shop"}}
body = json.dumps(push).encode()
signature = hmac.digest(Path(key_file).read_bytes(), body, "sha256")
headers = {
    "Content-Type": "application/json",
    "X-GitHub-Event": "push",
    "X-GitHub-Delivery": str(uuid.uuid4()),
    "X-Hub-Signature-256": f"sha256={signature.hex()}",
}
urlopen(Request(f"{url}/api/v1/webhooks/github", body, headers), timeout=30).close()
