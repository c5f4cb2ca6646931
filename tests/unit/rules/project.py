"""A project, and the ways in which each type of job gets its files."""

OLD, NEW = "print('old')\n", "print('new')\n"  # of the same size
COMMAND = {"type": "command", "cmd": "true"}
FOLDER = {"files": ["."]}
# The flags that send `main.py`, and the keys that do the same.
FILES = {
    "file": ("--send main.py -- true", COMMAND | {"files": ["main.py"]}),
    "folder": ("--send . -- true", COMMAND | FOLDER),
    "project": ("--project . -- true", COMMAND | {"project": "."}),
    "build": ("--build .", {"type": "container", "build": "."}),
    "script": ("-t python main.py", {"type": "python", "module": "main.py"}),
    "image": ("--image alpine --send . -- true", {"type": "container", "image": "alpine"} | FOLDER),
    "js": ("-t js --module job.js --send .", {"type": "js", "module": "job.js"} | FOLDER),
    "wasm": ("--send . -t wasm tool.wasm", {"type": "wasm", "module": "tool.wasm"} | FOLDER),
}


def write_project(folder):
    for name, text in {
        "main.py": OLD,
        "job.js": "export default () => 1",
        "tool.wasm": "\0asm\1\0\0\0",
        "Dockerfile": "FROM alpine\nCOPY . .\n",
        "requirements.txt": "six==1.16.0\n",
        ".python-version": "3.11\n",
        ".gitignore": "*.log\n",
        ".dockerignore": "*.log\n",
    }.items():
        (folder / name).write_text(text)
