"""Real reverse proxies that serve a node at /jobd/, with the blocks from the manual."""

from __future__ import annotations

import re
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from jobd.dev.free_port import free_port
from tests.support.listening import listening
from tests.support.parts import need

_GUIDE = Path(__file__).parents[2] / "docs/guides/ui.md"
_NGINX = """
daemon off; master_process off; pid pid; events {}
http {
    access_log off;
    client_body_temp_path t; proxy_temp_path t;
    fastcgi_temp_path t; scgi_temp_path t; uwsgi_temp_path t;
    server {
        listen 127.0.0.1:%d;
        location / { access_log strays; return 404; }
        location /bare/ { proxy_pass http://127.0.0.1:8080/; }
        %s
    }
}
"""
_CADDY = """
{
    admin off
    auto_https off
    skip_install_trust
}
http://127.0.0.1:%d {
    bind 127.0.0.1
    handle_path /bare/* {
        reverse_proxy 127.0.0.1:8080
    }
    %s
    handle {
        respond 404
    }
}
"""
PROXIES = {
    "nginx": (_NGINX, "-p . -c conf -e stderr"),
    "caddy": (_CADDY, "run --config conf --adapter caddyfile"),
}


@contextmanager
def reverse_proxy(name: str, node_url: str, folder: Path) -> Iterator[str]:
    """Give the proxy's origin. At /bare/, it serves the node with its default settings."""
    program = shutil.which(name) or shutil.which(f"/usr/sbin/{name}") or ""
    need(name, bool(program), f"install the package {name}")
    (frame, arguments), port = PROXIES[name], free_port()
    (block,) = re.findall(f"```{name}(.*?)```", _GUIDE.read_text(), re.DOTALL)
    assert "127.0.0.1:8080" in block
    config = (frame % (port, block)).replace("127.0.0.1:8080", node_url.removeprefix("http://"))
    (folder / "conf").write_text(config)
    with listening([program, *arguments.split()], port, folder):
        yield f"http://127.0.0.1:{port}"
    if name == "nginx":
        assert (folder / "strays").read_text() == "", "a request has left the node's path"
