"""Which variables look like credentials, and which strings of a key file are masked."""

from __future__ import annotations

import json

import pytest

from actors.core.security.credentials import credentials_in, keys_in_json
from actors.core.security.secret_forms import masked

RANDOM = "q7Zr4Lm9Xw2Kd8Tb5Nc1Vy6Hs3Pf0GjA"


@pytest.mark.parametrize(
    "variable",
    [
        "PGPASSWORD=correct-horse",
        "DB_PWD=correct horse",
        "api_token=123456789012",
        "OPENAI_API_KEY=sk-1234567890",
        "APIKEY=abcdefghijkl",
        "SECRET_KEY_BASE=abcdefghijkl",
        "AWS_SECRET_ACCESS_KEY=/JalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY",
        "JOBD_TOKEN=correct-horse",
        f"STRIPE_KEY=live_{RANDOM}",
        f"ANYTHING=hf_{RANDOM}",
        "DATABASE_URL=postgres://me:hush@db/shop",
        "REDIS_URL=redis://:hush@cache",
        "CONNECTION=host=db password=hush",
        f"DATA=https://example.org/a.zip?sig={RANDOM}",
        f"SENTRY_DSN=https://{RANDOM}@example.org/1",
        f"SLACK_WEBHOOK_URL=https://example.org/services/T01/B02/{RANDOM}",
        f"IDENTITY=-----BEGIN EC PRIVATE KEY-----\n{RANDOM}",
    ],
)
def test_a_credential_is_found(variable):
    name, _, value = variable.partition("=")
    assert value in credentials_in({name: value})


@pytest.mark.parametrize(
    "variable",
    [
        "PGPASSWORD=eleven-long",
        "PWD=/srv/shop/project",
        "PASSWORD_FILE=/run/secrets/db",
        "SECRET_NAME=shop-db-password",
        "PRIVATE_KEY=~/.ssh/id_ed25519",
        "CLIENT_SECRET=config/client_secret.json",
        "GOOGLE_APPLICATION_CREDENTIALS=/etc/keys/shop.json",
        f"SSH_KEY=/run/keys/{RANDOM}",
        "MODEL=meta-llama/Llama-3.1-8B-Instruct",
        "MODEL_KEY=Qwen2.5-Coder-32B-Instruct",
        "TOKENIZER=bert-base-uncased",
        "EOS_TOKEN=<|end_of_text|>",
        "PROJECT=sk-learn-baseline-experiments",
        "S3_KEY=exports/2027-01-09/orders.parquet",
        "SORT_KEY=created_at_utc",
        "RUN_KEY=2027-01-09T03:00:00Z",
        "FIRST_PASS=2027-01-09T03:00:00Z",
        f"CACHE_KEY={RANDOM}",
        "COMMIT=5635f33a4c0ffee15635f33a4c0ffee15635f33a",
        "DATABASE_URL=postgres://me@db:5432/shop",
        "WEBHOOK_URL=https://example.org/hooks/finished",
        "OAUTH_TOKEN=https://example.org/oauth/token",
        "PACKAGE=https://example.org:8443/@scope/name",
        f"JOBD_ATTEMPT_KEY={RANDOM}",
    ],
)
def test_an_ordinary_value_is_no_credential(variable):
    name, _, value = variable.partition("=")
    assert credentials_in({name: value}) == set()


def test_the_password_of_a_url_counts_by_itself_unless_it_is_short():
    assert RANDOM in credentials_in({"URL": f"postgres://me:{RANDOM}@db"})
    assert RANDOM[:12] in credentials_in({"URL": f"postgres://me:{RANDOM[:12]}@db"})
    assert "postgres" not in credentials_in({"URL": "postgres://me:postgres@db"})


def test_only_the_credentials_in_a_key_file_are_masked_by_themselves():
    public = {
        "client_email": "uploader@my-shop-project.iam.example.org",
        "token_uri": "https://oauth2.example.org/token",
        "client_id": f"{RANDOM}.apps.example.org",
        "tenant": "3f2504e0-4f89-11d3-9a0c-0305e82c3301",
    }
    private = {"client_secret": "correct-horse", "other": RANDOM}
    file = json.dumps({"installed": [public | private]})
    assert keys_in_json(file) == set(private.values())
    assert masked("<correct-horse>", [file]) == "<***>"


def test_a_secret_that_only_begins_like_json_is_masked_as_a_whole():
    secret = f'{{"a": {{"other": "{RANDOM}"}}, and more'
    assert keys_in_json(secret) == set()
    assert masked(f"<{secret}>", [secret]) == "<***>"
