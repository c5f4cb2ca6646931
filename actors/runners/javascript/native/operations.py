"""The native operations of one job, by name. Arguments and results are JSON; bytes are base64."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, get_type_hints

import msgspec
from cryptography.exceptions import InvalidTag, UnsupportedAlgorithm
from cryptography.hazmat.primitives.keywrap import InvalidUnwrap

from actors.runners.javascript.native import algorithms, keys
from actors.runners.javascript.native.compression import Compressions
from actors.runners.javascript.native.failure import Failure


class Operations:
    """Runs a job's native operations, and holds their state until the job ends."""

    def __init__(self) -> None:
        compressions = Compressions()
        self._functions: dict[str, Callable[..., object]] = {
            "digest": algorithms.digest,
            "sign": algorithms.sign,
            "verify": algorithms.verify,
            "encrypt": algorithms.encrypt,
            "decrypt": algorithms.decrypt,
            "derive": algorithms.derive,
            "generate_key": keys.generate,
            "import_key": keys.import_key,
            "export_key": keys.export_key,
            "open_compression": compressions.open,
            "step_compression": compressions.step,
            "close_compression": compressions.close,
        }

    def run(self, operation: str, arguments: str) -> tuple[bool, bytes]:
        """Return whether the operation succeeded, and its result or its error."""
        function = self._functions[operation]
        *types, _result = get_type_hints(function).values()
        try:
            given: list[Any] = msgspec.json.decode(arguments)
            result = function(*map(msgspec.convert, given, types))
        except Failure as error:
            name, message = error.name, str(error)
        except UnsupportedAlgorithm as error:
            name, message = "NotSupportedError", str(error)
        except (InvalidTag, InvalidUnwrap):
            name, message = "OperationError", "the key is wrong or the data was changed"
        except MemoryError:
            raise
        except Exception as error:  # the library has several kinds of error for wrong input
            name = "DataError" if operation == "import_key" else "OperationError"
            message = str(error)
        else:
            return True, msgspec.json.encode(result)
        return False, msgspec.json.encode({"name": name, "message": message})

    def close(self) -> None:
        """Forget the job's keys."""
        keys.load.cache_clear()
