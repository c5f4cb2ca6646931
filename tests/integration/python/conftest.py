"""Packages that install without a network."""

from __future__ import annotations

import re
import zipfile

import pytest

_CAPTURES = """
import ctypes, os, random, time, uuid
buffer = ctypes.create_string_buffer(16)
ctypes.CDLL(None).getentropy(buffer, 16)
VALUES = [buffer.raw.hex(), str(uuid.uuid4()), random.Random().random(), time.time()]
VALUES += [os.getpid(), os.getcwd(), os.environ.get("JOBD_JOB_ID")]
"""


def write_wheel(
    folder, name, code, requires=(), hook="", version="1.0", tag="py3-none-any", files=()
):
    fields = ["Metadata-Version: 2.1", f"Name: {name}", f"Version: {version}"]
    fields += [f"Requires-Dist: {each}" for each in requires]
    extras = re.findall(r"extra == .(\w+)", " ".join(requires))
    fields += [f"Provides-Extra: {extra}" for extra in extras]
    with zipfile.ZipFile(folder / f"{name}-{version}-{tag}.whl", "w") as wheel:
        wheel.writestr(f"{name}/__init__.py", code)
        if hook:
            wheel.writestr(f"{name}.pth", hook)
        wheel.writestr(f"{name}-{version}.dist-info/METADATA", "\n".join(fields))
        wheel.writestr(
            f"{name}-{version}.dist-info/WHEEL",
            f"Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: {tag}\n",
        )
        for path in files:
            wheel.writestr(path, files[path])
        record = "".join(f"{path},,\n" for path in files)
        wheel.writestr(f"{name}-{version}.dist-info/RECORD", record)


@pytest.fixture(scope="module")
def index(tmp_path_factory):
    """Return the variables with which uv finds these packages, and no others. Two are preloaded."""
    folder = tmp_path_factory.mktemp("wheels")
    write_wheel(folder, "greeting", "import os\nIMPORTED_BY = os.getpid()\n", ["jobd", "pool"])
    write_wheel(folder, "captures", _CAPTURES)
    write_wheel(folder, "early", "import os\nPID = os.getpid()\n", hook="import early")
    write_wheel(folder, "six", "import captures\n", ["captures"])
    write_wheel(folder, "jobd", "raise SystemExit('another project')\n")
    write_wheel(
        folder,
        "pool",
        "import concurrent.futures as f\nPOOL = f.ThreadPoolExecutor(1)\nPOOL.submit(int).result()",
    )
    uv = {"UV_FIND_LINKS": str(folder), "UV_OFFLINE": "1", "UV_NO_CONFIG": "1"}
    return uv | {"JOBD_PRELOAD": "greeting,pool"}
