"""Which jobs name their machine."""

import pytest

from actors.core.spec.job import job_from_mapping, parse_job
from actors.core.spec.machine_signs import sign_in, sign_of
from actors.core.text.placement_advice import node_choices

COMMANDS = {
    "rsync -a --delete /srv/www/ /mnt/nas/www/": "/srv/www/",
    "pg_dump -h localhost shop": "localhost",
    "mysqldump -h127.0.0.1 shop": "127.0.0.1",
    "curl http://127.0.0.1:8000/cron": "127.0.0.1",
    "curl http://[::1]/": "::1",
    'restic --repo="/mnt/r" check': "/mnt/r",
    "/usr/bin/tar -C/etc -c .": "/etc",
    "date >>~/log": "~/log",
    'cd "$HOME" && make': "$HOME",
    "df -h / | mail me": "/",
    "rsync -ax / nas:root": "/",
    "restic backup ~ --tag home": "~",
    "git clone file:///srv/repo": "/srv/repo",
    "/usr/local/bin/backup.sh": "/usr/local/bin/backup.sh",
    "grep -c 'x' /var/log/syslog": "/var/log/syslog",
    "rsync -a ~ backup/": "~",
    "tar czf home.tgz ~ 2>&1": "~",
    "cd ~backup && make": "~backup",
    "du -sh / 2>/dev/null": "/",
    'sudo rsync -ax / "$DEST"': "/",
    'df -h "/"': "/",
    "rsync -a ${SRC:-/srv/www} nas:www": "/srv/www",
    "tar c /{etc,home} | ssh nas cat": "/{etc,home}",
    "restic -r local:/mnt/r check": "/mnt/r",
    "awk -f '/srv/report.awk'": "/srv/report.awk",
    "curl https://example.org/a>/srv/a": "/srv/a",
    "curl https://example.org/a&&/srv/run": "/srv/run",
    "psql postgresql:///shop?host=/run/postgresql": "/run/postgresql",
    "python3 -c 'save([\"/srv/a\"])'": "/srv/a",
    "curl http://app.localhost/": "localhost",
    "socat - UNIX-CONNECT:/run/haproxy.sock": "/run/haproxy.sock",
    "socat -u OPEN:/srv/a,rdonly -": "/srv/a",
    "socat - unix-client:/run/a": "/run/a",
    "rsync -a out unix-box:/backups": "",
    "rsync -a out nas.local:/backups": "",
    "sed -e 's/a/b/' -e '/x/d'": "",
    "du -s . | jq '. / 2' | tr '/' _": "",
    "psql -h db -c \"select 1 where a ~ 'b'\"": "",
    "#!/bin/bash\n# see /etc/motd\necho hello": "",
    "/usr/bin/env true 2>/dev/null": "",
    "curl 'https://example.org/a?next=/b' https://localhost.example.org": "",
    "rsync -a ./out/ nas:/backups": "",
    'cp a/b "$JOBD_CHECKPOINT"/b': "",
    "sed -n '/error/p' log | awk -F/ '/x/ { print $1 / 2 }' | cut -d/": "",
    "echo $((6 / 2)) '<b>x</b>'": "",
}
BOX = {"type": "container", "image": "alpine"}
OTHERS = [
    ({"cmd": "make", "cwd": "/srv"}, "/srv"),
    ({"cmd": "du", "args": ["/"]}, "/"),
    ({"cmd": "psql", "environment": {"PGHOST": "localhost"}}, "localhost"),
    ({"cmd": "make", "environment": {"PATH": "/srv/bin"}}, ""),
    (BOX | {"volumes": ["~/data:/data"]}, "~/data"),
    (BOX | {"volumes": ["cache:/data"], "command": ["ping", "localhost", "/data"]}, ""),
    (BOX | {"network": "host", "command": ["ping", "localhost"]}, "localhost"),
    ({"type": "python", "code": "pass", "args": ["/srv"]}, "/srv"),
    ({"type": "python", "code": "open(f'/srv/{name}')"}, "/srv/{name}"),
    ({"type": "python", "code": "shutil.rmtree('/tank/db')"}, "/tank/db"),
    ({"type": "python", "code": "target = '/backup/db'"}, "/backup/db"),
    ({"type": "python", "code": "source = '/media/usb/photos'"}, "/media/usb/photos"),
    ({"type": "python", "code": "os.path.join('/srv', 'www')"}, "/srv"),
    ({"type": "python", "code": "Path.home() / 'Documents'"}, "Path.home()"),
    ({"type": "python", "code": "open('/dev/null'), Path('/tmp/a'), Path.home() / '.cache'"}, ""),
    ({"type": "python", "code": "URL = '/media/'; app.get('/data'), '/'.join(a), '/various'"}, ""),
    ({"type": "python", "code": "Path('~/photos').expanduser()"}, "~/photos"),
    ({"type": "python", "code": "get(url + '/data/a'), route('/home/'), f'{top}/var/a'"}, ""),
    ({"type": "python", "code": "# see '/etc/motd'\ncache = '~/.cache/models'"}, ""),
    ({"type": "js", "code": "// localhost\nread('/srv/a')"}, ""),
    ({"type": "js", "code": "await fetch('http://localhost/')"}, "localhost"),
]


@pytest.mark.parametrize(
    ("job", "sign"), [*(({"shell": shell}, sign) for shell, sign in COMMANDS.items()), *OTHERS]
)
def test_a_job_has_the_same_sign_as_written_and_as_stored(job, sign):
    written = {"name": "a", "type": "command"} | job
    assert sign_in(written) == sign
    assert sign_of(job_from_mapping(written, now_ms=0)) == sign


@pytest.mark.parametrize("node", ["pc", "4090", "1e3", "null", "true"])
def test_the_advised_pin_is_valid_yaml_for_any_name(node):
    pin = node_choices([node], "schedule", "yaml").split("`")[1]
    text = f"name: a\ntype: command\ncmd: ls\n{pin}"
    assert parse_job(text.encode(), now_ms=0).placement.node == node
