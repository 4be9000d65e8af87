/* SPDX-License-Identifier: Apache-2.0 */
/* sim_system.c: clocks, random bytes, the identity of a process, and the size of its machine. */
#include <stdarg.h>
#include <sys/syscall.h>

#include "tests/engine/sim/kernel/calls.h"

enum { USER_ID = 1000, MEMORY_PAGES = 1 << 20 };

#define UNIX_EPOCH_NS (UINT64_C(1700000000) * SIM_SECOND) /* the wall clock at time 0 */

/* ---- clocks ---- */

static int64_t skews_ns[SIM_MACHINES_MAX];
static uint64_t latest_wall_ns; /* as of the last reading or change */

static uint64_t wall_offset(unsigned machine)
{
    return UNIX_EPOCH_NS + (uint64_t)skews_ns[machine];
}

uint64_t timespec_ns(const struct timespec *time)
{
    const uint64_t seconds = (uint64_t)time->tv_sec;

    return seconds >= SIM_FOREVER / SIM_SECOND ? SIM_FOREVER
                                               : seconds * SIM_SECOND + (uint64_t)time->tv_nsec;
}

static uint64_t clock_offset(clockid_t clock)
{
    if (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE) return 0;
    return wall_offset(current ? sim_machine_self() : 0);
}

uint64_t clock_deadline(clockid_t clock, const struct timespec *time)
{
    const uint64_t ns = timespec_ns(time), offset = clock_offset(clock);

    return ns == SIM_FOREVER ? ns : ns > offset ? ns - offset : 0;
}

uint64_t sim_unix_ms(void)
{
    return (clock_offset(CLOCK_REALTIME) + now_ns) / SIM_MS;
}

uint64_t sim_latest_unix_ms(void)
{
    for (unsigned machine = 0; machine < SIM_MACHINES_MAX; machine++)
        if (wall_offset(machine) + now_ns > latest_wall_ns)
            latest_wall_ns = wall_offset(machine) + now_ns;
    return latest_wall_ns / SIM_MS;
}

void sim_machine_set_clock(unsigned machine, int64_t skew_ns)
{
    (void)sim_latest_unix_ms();
    skews_ns[machine] = skew_ns;
}

int sys_clock_gettime(clockid_t clock, struct timespec *out_time)
{
    const uint64_t ns = now_ns + clock_offset(clock);

    *out_time = (struct timespec){(time_t)(ns / SIM_SECOND), (long)(ns % SIM_SECOND)};
    SWITCH_POINT();
    return 0;
}

int sys_nanosleep(const struct timespec *duration, struct timespec *out_left)
{
    (void)out_left;
    sim_sleep(timespec_ns(duration));
    return 0;
}

struct tm *sys_localtime_r(const time_t *time, struct tm *out_time)
{
    return gmtime_r(time, out_time);
}

/* ---- random bytes ---- */

static void fill_random(void *buffer, size_t size)
{
    for (size_t i = 0; i < size; i++) ((uint8_t *)buffer)[i] = (uint8_t)sim_below(256);
}

ssize_t sys_getrandom(void *buffer, size_t size, unsigned flags)
{
    (void)flags;
    fill_random(buffer, size);
    return (ssize_t)size;
}

int sys_RAND_bytes(unsigned char *buffer, int size)
{
    fill_random(buffer, (size_t)size);
    return 1;
}

void *sys_dlsym(void *library, const char *name)
{
    void (*const replacement)(void *, size_t) = fill_random;
    void *address;

    if (strcmp(name, "randombytes_buf") != 0) return dlsym(library, name);
    memcpy(&address, &replacement, sizeof address);
    return address;
}

/* ---- the process and its machine ---- */

static int processor_count(void)
{
    static int count;

    if (!count) count = (int)sim_knob("processors", 1, 6);
    return count;
}

int sys_sched_getaffinity(pid_t pid, size_t size, cpu_set_t *out_set)
{
    (void)pid;
    CPU_ZERO_S(size, out_set);
    for (size_t i = 0; i < (size_t)processor_count(); i++) CPU_SET_S(i, size, out_set);
    return 0;
}

int sys_sched_getcpu(void)
{
    return current->id % processor_count();
}

long sys_sysconf(int name)
{
    switch (name) {
    case _SC_PAGESIZE: return PAGE_BYTES;
    case _SC_PHYS_PAGES: return MEMORY_PAGES;
    case _SC_NPROCESSORS_ONLN: return processor_count();
    default: sim_fail("the simulator does not implement sysconf(%d)", name);
    }
}

int sys_getrlimit(__rlimit_resource_t resource, struct rlimit *out_limit)
{
    const rlim_t limit = resource == RLIMIT_NOFILE ? DESCRIPTORS_MAX : RLIM_INFINITY;

    *out_limit = (struct rlimit){limit, limit};
    return 0;
}

pid_t sys_getpid(void)
{
    return current->process->pid;
}

uid_t sys_geteuid(void)
{
    return USER_ID;
}

char *sys_getenv(const char *name)
{
    (void)name;
    return NULL;
}

char *sys_secure_getenv(const char *name)
{
    return sys_getenv(name);
}

/* No process forks. */
int sys_pthread_atfork(void (*before)(void), void (*in_parent)(void), void (*in_child)(void))
{
    (void)before;
    (void)in_parent;
    (void)in_child;
    return 0;
}

/* ---- calls that an older kernel lacks too ---- */

int sys_io_uring_queue_init(unsigned entries, void *ring, unsigned flags)
{
    (void)entries;
    (void)ring;
    (void)flags;
    return -ENOSYS;
}

int sys_io_uring_queue_init_params(unsigned entries, void *ring, void *parameters)
{
    (void)parameters;
    return sys_io_uring_queue_init(entries, ring, 0);
}

static long futex_from(va_list arguments)
{
    uint32_t *const word = va_arg(arguments, uint32_t *);
    const int operation = va_arg(arguments, int);
    const uint32_t value = va_arg(arguments, uint32_t);

    return futex_call(word, operation, value, va_arg(arguments, const struct timespec *));
}

long sys_syscall(long number, ...)
{
    va_list arguments;
    long result;

    if (number == SYS_gettid) return current->id;
    SWITCH_POINT();
    switch (number) {
    case SYS_futex:
        va_start(arguments, number);
        result = futex_from(arguments);
        va_end(arguments);
        return result;
    case SYS_membarrier: return 0;
    case SYS_ioctl: return fail_with(ENOTTY);
    case SYS_io_uring_setup:
    case SYS_pwritev2:
    case SYS_renameat2: return fail_with(ENOSYS);
    default: sim_fail("the simulator does not implement system call %ld", number);
    }
}
