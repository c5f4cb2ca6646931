/* Stands in for NVIDIA's libnvidia-ml.so.1 on machines without a GPU. It answers from a text file.
 *
 * $NVML_STATE names the file. Every call reads it, so a test changes the machine by replacing it.
 * Each line has a name, a space and a value:
 *
 *   driver 580.95.05            without it no driver is loaded
 *   cuda_version 13000          the newest CUDA that the driver supports
 *   card0.uuid GPU-0            without it there is no such card
 *   card0.process 4321 1048576  pid and bytes, `-` where they are unknown; one line for each
 *   card0.load 4321 40          pid and load in percent; needs the line `card0.loads yes`
 *   card0.name_hex f895a081     a name that is not text
 *   record_bytes 32             the size of a record in a list of processes, if not 24
 *   card0.mig0.uuid MIG-0       an instance of a card; it has the same names
 *   card0.fail 15               what NVML returns for all that is asked about the card
 *   card0.fail.FUNCTION 3       what one function returns for the card
 *   xid 0 79                    card and number of an error; a line that is added is an event
 *   fail.FUNCTION 9             what a function returns
 *   hang.FUNCTION yes           it never returns
 *   crash.FUNCTION yes          it ends the process
 */
#define _GNU_SOURCE
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { CARDS = 8, INSTANCES = 8, WHOLE = -1, LINE = 256 };
enum { /* nvmlReturn_t */
    SUCCESS = 0,
    INVALID_ARGUMENT = 2,
    NOT_SUPPORTED = 3,
    NOT_FOUND = 6,
    INSUFFICIENT_SIZE = 7,
    DRIVER_NOT_LOADED = 9,
    TIMEOUT = 10,
};
enum { XID_EVENT = 8, RECOVERY_ACTION = 230 };

typedef unsigned long long u64;
typedef struct { int card, instance; } Device; /* nvmlDevice_t points to one */
typedef struct { unsigned version; u64 total, reserved, free, used; } Memory;
typedef struct { u64 total, free, used; } OldMemory;
typedef struct { unsigned gpu, memory; } Busy;
typedef struct { unsigned pid; u64 bytes; unsigned gpu_instance, compute_instance; } Process;
typedef struct { unsigned pid; u64 time; unsigned sm, memory, encoder, decoder; } Sample;
typedef struct { Device *device; u64 type, data; unsigned gpu_instance, compute_instance; } Event;
typedef struct {
    unsigned field, scope;
    long long time, latency;
    int type, error;
    u64 value;
} Field;

/* Copy the value of the nth line with a name; 0 where there is none. */
static int find(char value[LINE], int nth, const char *format, ...) {
    char name[LINE], line[LINE];
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(name, sizeof name, format, arguments);
    va_end(arguments);
    const char *path = getenv("NVML_STATE");
    FILE *state = path ? fopen(path, "re") : NULL;
    int found = 0;
    while (state && !found && fgets(line, sizeof line, state)) {
        line[strcspn(line, "\n")] = 0;
        found = !strncmp(line, name, length) && line[length] == ' ' && nth-- == 0;
        if (found && value) strcpy(value, line + length + 1);
    }
    if (state) fclose(state);
    return found;
}

static int about(const Device *device, char value[LINE], int nth, const char *what) {
    if (device->instance == WHOLE) return find(value, nth, "card%d.%s", device->card, what);
    return find(value, nth, "card%d.mig%d.%s", device->card, device->instance, what);
}

static u64 number(const Device *device, const char *what) {
    char value[LINE];
    return about(device, value, 0, what) ? strtoull(value, NULL, 10) : 0;
}

/* Return the error that a function is to return, if any. */
static int trouble(const char *function, const Device *device) {
    char value[LINE];
    if (find(NULL, 0, "hang.%s", function)) for (;;) pause();
    if (find(NULL, 0, "crash.%s", function)) abort();
    if (find(value, 0, "fail.%s", function)) return atoi(value);
    if (!find(NULL, 0, "driver")) return DRIVER_NOT_LOADED;
    if (device && find(value, 0, "card%d.fail", device->card)) return atoi(value);
    char own[LINE];
    snprintf(own, sizeof own, "fail.%s", function);
    if (device && about(device, value, 0, own)) return atoi(value);
    return SUCCESS;
}
#define CHECK(device) \
    do { \
        int error = trouble(__func__, device); \
        if (error) return error; \
    } while (0)

static int text(const Device *device, const char *what, char *out, unsigned size) {
    char value[LINE];
    char hex[LINE];
    snprintf(hex, sizeof hex, "%s_hex", what);
    if (about(device, value, 0, hex)) {
        unsigned length = 0;
        while (length + 1 < size && 2 * length < strlen(value)) {
            sscanf(value + 2 * length, "%2hhx", (unsigned char *)out + length);
            ++length;
        }
        out[length] = 0;
        return SUCCESS;
    }
    if (!about(device, value, 0, what)) return NOT_SUPPORTED;
    if (strlen(value) >= size) return INSUFFICIENT_SIZE;
    strcpy(out, value);
    return SUCCESS;
}

/* -- the driver */

int nvmlInitWithFlags(unsigned flags) {
    (void)flags;
    CHECK(NULL);
    return SUCCESS;
}

int nvmlSystemGetDriverVersion(char *version, unsigned size) {
    CHECK(NULL);
    char value[LINE];
    find(value, 0, "driver");
    snprintf(version, size, "%s", value);
    return SUCCESS;
}

int nvmlSystemGetCudaDriverVersion(int *version) {
    CHECK(NULL);
    char value[LINE];
    if (!find(value, 0, "cuda_version")) return NOT_SUPPORTED;
    *version = atoi(value);
    return SUCCESS;
}

const char *nvmlErrorString(int error) {
    switch (error) {
    case DRIVER_NOT_LOADED: return "Driver Not Loaded";
    case 15: return "GPU is lost";
    default: return "Unknown Error";
    }
}

/* -- which devices there are */

int nvmlDeviceGetCount_v2(unsigned *count) {
    CHECK(NULL);
    for (*count = 0; find(NULL, 0, "card%u.uuid", *count); ++*count) {}
    return SUCCESS;
}

int nvmlDeviceGetHandleByIndex_v2(unsigned index, Device **device) {
    static Device cards[CARDS];
    if (index >= CARDS) return INVALID_ARGUMENT;
    cards[index] = (Device){(int)index, WHOLE};
    *device = &cards[index];
    CHECK(*device);
    return about(*device, NULL, 0, "uuid") ? SUCCESS : INVALID_ARGUMENT;
}

int nvmlDeviceGetMigMode(Device *device, unsigned *now, unsigned *next) {
    CHECK(device);
    if (!about(device, NULL, 0, "mig")) return NOT_SUPPORTED;
    *now = *next = (unsigned)number(device, "mig");
    return SUCCESS;
}

int nvmlDeviceGetMaxMigDeviceCount(Device *device, unsigned *count) {
    CHECK(device);
    *count = INSTANCES;
    return SUCCESS;
}

int nvmlDeviceGetMigDeviceHandleByIndex(Device *device, unsigned index, Device **instance) {
    static Device instances[CARDS][INSTANCES];
    CHECK(device);
    if (index >= INSTANCES) return INVALID_ARGUMENT;
    *instance = &instances[device->card][index];
    **instance = (Device){device->card, (int)index};
    return about(*instance, NULL, 0, "uuid") ? SUCCESS : NOT_FOUND;
}

/* -- what is known of a device */

int nvmlDeviceGetUUID(Device *device, char *uuid, unsigned size) {
    CHECK(device);
    return text(device, "uuid", uuid, size);
}

int nvmlDeviceGetName(Device *device, char *name, unsigned size) {
    CHECK(device);
    return text(device, "name", name, size);
}

int nvmlDeviceGetMemoryInfo_v2(Device *device, Memory *memory) {
    CHECK(device);
    memory->total = number(device, "total");
    memory->reserved = number(device, "reserved");
    memory->used = number(device, "used");
    memory->free = memory->total - memory->reserved - memory->used;
    return SUCCESS;
}

int nvmlDeviceGetMemoryInfo(Device *device, OldMemory *memory) {
    CHECK(device);
    memory->total = number(device, "total");
    memory->used = number(device, "reserved") + number(device, "used");
    memory->free = memory->total - memory->used;
    return SUCCESS;
}

int nvmlDeviceGetCudaComputeCapability(Device *device, int *major, int *minor) {
    CHECK(device);
    char value[LINE];
    if (!about(device, value, 0, "compute")) return NOT_SUPPORTED;
    return sscanf(value, "%d.%d", major, minor) == 2 ? SUCCESS : INVALID_ARGUMENT;
}

int nvmlDeviceGetTemperature(Device *device, int sensor, unsigned *degrees) {
    CHECK(device);
    if (sensor || !about(device, NULL, 0, "temperature")) return NOT_SUPPORTED;
    *degrees = (unsigned)number(device, "temperature");
    return SUCCESS;
}

int nvmlDeviceGetUtilizationRates(Device *device, Busy *busy) {
    CHECK(device);
    if (device->instance != WHOLE || !about(device, NULL, 0, "busy")) return NOT_SUPPORTED;
    busy->gpu = (unsigned)number(device, "busy");
    busy->memory = 0;
    return SUCCESS;
}

int nvmlDeviceGetCurrentClocksEventReasons(Device *device, u64 *reasons) {
    CHECK(device);
    *reasons = number(device, "slowed");
    return SUCCESS;
}

int nvmlDeviceGetCurrentClocksThrottleReasons(Device *device, u64 *reasons) {
    CHECK(device);
    *reasons = number(device, "slowed");
    return SUCCESS;
}

int nvmlDeviceGetRemappedRows(Device *device, unsigned *correctable, unsigned *uncorrectable,
                              unsigned *pending, unsigned *failed) {
    CHECK(device);
    if (!about(device, NULL, 0, "remap_failed")) return NOT_SUPPORTED;
    *correctable = *uncorrectable = *pending = 0;
    *failed = (unsigned)number(device, "remap_failed");
    return SUCCESS;
}

int nvmlDeviceGetFieldValues(Device *device, int count, Field *values) {
    CHECK(device);
    for (int i = 0; i < count; ++i) {
        int known = values[i].field == RECOVERY_ACTION && about(device, NULL, 0, "recovery");
        values[i].error = known ? SUCCESS : NOT_SUPPORTED;
        values[i].value = known ? number(device, "recovery") : 0;
    }
    return SUCCESS;
}

/* -- who uses it */

static int processes(Device *device, const char *kind, unsigned *count, Process *found) {
    char value[LINE], bytes[LINE];
    unsigned room = *count, pid;
    size_t size = find(value, 0, "record_bytes") ? (size_t)atoi(value) : sizeof(Process);
    for (*count = 0; about(device, value, (int)*count, kind); ++*count) {
        if (*count >= room) continue;
        sscanf(value, "%u %s", &pid, bytes);
        u64 known = *bytes == '-' ? ~0ULL : strtoull(bytes, NULL, 10);
        struct { Process usual; u64 protected_bytes; } record = {{pid, known, ~0U, ~0U}, 0};
        memcpy((char *)found + *count * size, &record, size);
    }
    return *count > room ? INSUFFICIENT_SIZE : SUCCESS;
}

int nvmlDeviceGetComputeRunningProcesses_v3(Device *device, unsigned *count, Process *found) {
    CHECK(device);
    return processes(device, "process", count, found);
}

int nvmlDeviceGetGraphicsRunningProcesses_v3(Device *device, unsigned *count, Process *found) {
    CHECK(device);
    return processes(device, "graphics", count, found);
}

int nvmlDeviceGetProcessUtilization(Device *device, Sample *found, unsigned *count, u64 since) {
    CHECK(device);
    if (!about(device, NULL, 0, "loads")) return NOT_SUPPORTED;
    char value[LINE];
    unsigned room = found ? *count : 0;
    for (*count = 0; about(device, value, (int)*count, "load"); ++*count) {
        if (*count >= room) continue;
        found[*count] = (Sample){.time = since + 1};
        sscanf(value, "%u %u", &found[*count].pid, &found[*count].sm);
    }
    return !*count ? NOT_FOUND : *count > room ? INSUFFICIENT_SIZE : SUCCESS;
}

/* -- errors, which are told as they happen */

static int told;

int nvmlEventSetCreate(int **set) {
    CHECK(NULL);
    for (told = 0; find(NULL, told, "xid"); ++told) {}
    *set = &told;
    return SUCCESS;
}

int nvmlDeviceRegisterEvents(Device *device, u64 types, int *set) {
    (void)types, (void)set;
    CHECK(device);
    return SUCCESS;
}

int nvmlEventSetWait_v2(int *set, Event *event, unsigned timeout_ms) {
    CHECK(NULL);
    char value[LINE];
    for (unsigned waited = 0; !find(value, *set, "xid"); waited += 10) {
        if (waited >= timeout_ms) return TIMEOUT;
        usleep(10000);
    }
    ++*set;
    unsigned card;
    sscanf(value, "%u %llu", &card, &event->data);
    event->type = XID_EVENT;
    return nvmlDeviceGetHandleByIndex_v2(card, &event->device);
}
