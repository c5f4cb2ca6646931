"""TLS for a test's own server on loopback."""

import ssl
import subprocess


def server_context(folder):
    """Return a server's context. Clients must trust the file `ca.pem` in the folder."""
    command = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key"
        " -out ca.pem -subj /CN=home -addext subjectAltName=IP:127.0.0.1"
    )
    subprocess.run(command.split(), cwd=folder, check=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "ca.pem", folder / "key")
    return context
