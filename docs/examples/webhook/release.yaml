# Runs release.ts for each push to `main` on GitHub. To try it without GitHub:
#
# $ python3 -c 'import secrets; print(secrets.token_hex(), end="")' > ~/github-webhook.key
# $ jobctl secret put github-webhook --from-file ~/github-webhook.key
# …
# $ jobctl apply -f release.yaml
# …
# $ python3 push.py http://127.0.0.1:8080 ~/github-webhook.key
# $ jobctl logs -f release
# releasing 9f2c41e of anna/shop
# $ jobctl delete release
# …
name: release
type: js
module: release.ts
concurrency: [{key: release, max: 1}]   # one release at a time
trigger:
  webhook:
    path: github                        # POST /api/v1/webhooks/github
    auth: {scheme: github, secret: github-webhook}
    filter: {headers.x-github-event: push, body.ref: refs/heads/main}
