/* Stands in for NVIDIA's libcuda.so.1. Only the 64-bit versions of the functions exist.
 *
 * A process that has filled its allocation takes the name `cuda-BYTES`, which a test can see even
 * if the process runs in a container.
 *
 * The line `cuInit N` in the state of `driver.c` makes that call return N, hang (-1) or crash (-2).
 * Each call appends a byte to the file `$NVML_STATE.inits`.
 */
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { SUCCESS = 0, INVALID_VALUE = 1, NOT_INITIALIZED = 3, NO_DEVICE = 100, INVALID_CONTEXT = 201 };
static const unsigned long long ADDRESS = 0x7f1200000000;
static int initialized, primary, *current;
static size_t allocated;

static int wanted_error(void) {
    int error = SUCCESS;
    char line[256], *path = getenv("NVML_STATE");
    FILE *state = path ? fopen(path, "r") : NULL;
    while (state && fgets(line, sizeof line, state)) sscanf(line, "cuInit %d", &error);
    if (state) fclose(state);
    return error;
}

static void count_init(void) {
    char path[4096], *state = getenv("NVML_STATE");
    FILE *inits = NULL;
    if (state && snprintf(path, sizeof path, "%s.inits", state) > 0) inits = fopen(path, "a");
    if (inits) fputc('.', inits), fclose(inits);
}

int cuInit(unsigned flags) {
    count_init();
    const char *visible = getenv("CUDA_VISIBLE_DEVICES");
    int error = visible && !*visible ? NO_DEVICE : wanted_error();
    if (error == -1) pause();
    if (error == -2) _exit(139);
    if (error) return error;
    return (initialized = !flags) ? SUCCESS : INVALID_VALUE;
}

int cuDeviceGet(int *device, int ordinal) {
    *device = ordinal;
    return initialized ? SUCCESS : NOT_INITIALIZED;
}

int cuDevicePrimaryCtxRetain(int **context, int device) {
    *context = &primary;
    return device ? INVALID_VALUE : SUCCESS;
}

int cuCtxSynchronize(void) { return current == &primary ? SUCCESS : INVALID_CONTEXT; }

int cuCtxSetCurrent(int *context) {
    current = context;
    return cuCtxSynchronize();
}

int cuMemAlloc_v2(unsigned long long *address, size_t size) {
    *address = ADDRESS;
    allocated = size;
    return cuCtxSynchronize();
}

int cuMemsetD8_v2(unsigned long long address, unsigned char value, size_t size) {
    (void)value;
    if (address != ADDRESS || size > allocated) return INVALID_VALUE;
    char name[32];
    snprintf(name, sizeof name, "cuda-%zu", size);
    return prctl(PR_SET_NAME, name);
}
