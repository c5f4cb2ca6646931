"""Allocate GPU memory through CUDA's driver API, and hold it for two minutes.

`jobctl gpu test` sends this file as a job's program, so it must run on any Python 3 without JobD.
"""

import sys
import time
from ctypes import CDLL, byref, c_char_p, c_int, c_size_t, c_ubyte, c_uint64, c_void_p

SIZE_BYTES = 512 * 2**20
ALLOCATED = "the memory is allocated"


def _allocate() -> None:
    cuda = CDLL("libcuda.so.1")

    def call(function: str, *arguments: object) -> None:
        result = cuda[function](*arguments)
        if result:
            name = c_char_p()
            cuda.cuGetErrorName(result, byref(name))
            sys.exit(f"{function} returned {result} {(name.value or b'').decode()}")

    device, context, memory = c_int(), c_void_p(), c_uint64()
    call("cuInit", 0)
    call("cuDeviceGet", byref(device), 0)
    call("cuDevicePrimaryCtxRetain", byref(context), device)
    call("cuCtxSetCurrent", context)
    # The functions without `_v2` take 32-bit addresses.
    call("cuMemAlloc_v2", byref(memory), c_size_t(SIZE_BYTES))
    call("cuMemsetD8_v2", memory, c_ubyte(1), c_size_t(SIZE_BYTES))
    call("cuCtxSynchronize")


if __name__ == "__main__":
    _allocate()
    sys.stdout.write(ALLOCATED + "\n")
    sys.stdout.flush()
    time.sleep(120)
