/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kernel.h: threads and processes of the simulated kernel.
 *
 * All simulated threads are coroutines of one real thread. A run has its own real process, so the
 * kernel's state is global and is never freed. Everything that the engine can take the address of,
 * except its code and global variables, is mapped at a fixed address.
 */
#ifndef SDB_TESTS_ENGINE_SIM_KERNEL_KERNEL_H
#define SDB_TESTS_ENGINE_SIM_KERNEL_KERNEL_H

#include <errno.h>
#include <locale.h>
#include <setjmp.h>
#include <sys/types.h>

#include "tests/engine/sim/sim.h"

enum { THREADS_MAX = 512, DESCRIPTORS_MAX = 1024, HELD_LOCKS_MAX = 128, HEAP_CLASSES = 160 };
enum { PAGE_BYTES = 4096, NAME_BYTES = 24 };

#define STACK_BYTES ((size_t)8 << 20)
#define STACKS_BASE ((uintptr_t)0x0f << 40)
#define SHARED_BASE ((uintptr_t)0x0e << 40)
#define PROCESS_BASE(slot) (((uintptr_t)0x10 + (slot)) << 40) /* its heap, then its mappings */
#define HEAP_BYTES ((size_t)16 << 30)

/* A loaded copy of the engine and the workload. One process at a time uses it. */
struct program {
    const char *path;
    uintptr_t base, end;
    char *data, *initial_data; /* its global variables */
    size_t data_size;
    const char *tls_image;
    size_t tls_image_size, tls_size;
    void *handle;
    bool is_used, is_dirty;
};

struct heap {
    char *next;
    struct heap_block *free_lists[HEAP_CLASSES];
    size_t live_bytes;
};

struct sim_process {
    char name[NAME_BYTES];
    pid_t pid;
    unsigned slot, machine;
    struct program *program;
    bool is_alive;
    uint64_t stopped_until_ns;
    struct sim_fault_rates faults;
    struct heap heap;
    uintptr_t next_mapping;
    struct mapping *mappings;
    struct open_file *descriptors[DESCRIPTORS_MAX];
};

enum thread_state { THREAD_FREE, THREAD_RUNNABLE, THREAD_WAITING, THREAD_ENDED };

/* Why a thread waits. It continues when `key` is signalled or at its deadline. */
struct wait {
    const char *what;
    const void *key;
    uint64_t deadline_ns;
    const int *holder; /* the id of the thread that has what it waits for; or NULL */
    bool (*is_ready)(void *context); /* for notify_pollers; or NULL */
    void *context;
};

struct sim_thread {
    enum thread_state state;
    int id;
    char name[NAME_BYTES];
    struct sim_process *process;
    struct wait wait;
    bool has_timed_out, has_started, is_detached, is_main;
    uint64_t progress_ns; /* 0: it is not watched */
    void *(*body)(void *);
    void *argument, *result;
    char *stack, *tls;
    void *frame; /* where it last left the processor */
    locale_t saved_locale;
    int saved_errno;
    unsigned held_count, held[HELD_LOCKS_MAX];
    jmp_buf context;
};

extern struct sim_thread *current; /* NULL outside a run */
extern struct sim_thread threads[THREADS_MAX];
extern unsigned thread_limit;      /* those from here on were never used */
extern uint64_t now_ns;

/* ---- scheduler.c ---- */

/* Lets the seed decide whether another thread runs now. `site` identifies the place in the code. */
void switch_point(const void *site);
#define SWITCH_POINT() switch_point(__builtin_return_address(0))

_Noreturn void scheduler_run(void);
/* Returns false at the deadline. */
bool thread_wait(struct wait wait);
void thread_wake(struct sim_thread *thread);
/* Wakes up to `count` random threads that wait for `key`, and returns how many. */
int wake_some(const void *key, int count);
/* Wakes the threads whose `is_ready` has become true. */
void notify_pollers(void);
/* Runs other threads. It does not return if this one has ended. */
void schedule(void);
uint64_t deadline_after(uint64_t timeout_ns);

/* ---- sim_threads.c ---- */

struct sim_thread *thread_create(struct sim_process *process, const char *name,
                                 void *(*body)(void *), void *argument);
_Noreturn void thread_enter(struct sim_thread *thread);
struct sim_thread *thread_find(int id);

/* ---- sim_process.c ---- */

void programs_load(const char *folder);
void process_start_first(void);
void process_end(struct sim_process *process);
void processes_kill_on(unsigned machine);
/* Writes the counters of a coverage build. */
void programs_dump_coverage(void);
const struct program *program_at(const void *address);
/* Decides whether the current call fails, at one of the process's rates. */
bool is_fault_due(unsigned rate, const char *counter);

/* ---- sim_heap.c, sim_mapping.c ---- */

void *map_fixed(uintptr_t address, size_t size);
void heap_create(struct sim_process *process);
void heap_destroy(struct sim_process *process);
void mappings_remove_all(struct sim_process *process);
struct open_file;
/* Fails the run if a read-only mapping of this open file reaches beyond its new size. */
void mappings_check_truncation(const struct open_file *file, uint64_t size);
/* The same key for all addresses at which one byte of a file is mapped. */
const void *mapping_key(const void *address);

/* ---- lock_order.c ---- */

/* Records that the current thread waits for a lock, and fails if that closes a cycle. */
void lock_order_check(unsigned *lock_id);
void lock_order_acquired(unsigned *lock_id);
void lock_order_released(unsigned lock_id);

/* ---- sim_locks.c ---- */

long futex_call(uint32_t *word, int operation, uint32_t value, const struct timespec *timeout);

/* ---- sim_system.c ---- */

/* Converts a time on a clock to the simulated time. */
uint64_t clock_deadline(clockid_t clock, const struct timespec *time);
uint64_t timespec_ns(const struct timespec *time);

/* ---- sim_network.c ---- */

/* Delivers the segments that are due, and returns the time of the next one. */
uint64_t network_advance(void);
/* Call it before the machine's processes end, so that their connections go silent. */
void network_lose_power(unsigned machine);

/* ---- sim_report.c ---- */

enum { FRAMES_MAX = 24 };

struct call_stack {
    unsigned count;
    void *addresses[FRAMES_MAX];
};

/* Up to `max` return addresses in the engine or the workload, the innermost first. */
void call_stack_capture(const struct sim_thread *thread, unsigned max, struct call_stack *out);
void call_stack_print(const struct call_stack *stack);
/* Prints what each thread waits for, and where. */
void report_threads(void);
void report_catch_crashes(void);
void trace_bytes(const void *data, size_t size);
void trace_switch(void);
_Noreturn void run_end(int status);

static inline int fail_with(int error)
{
    errno = error;
    return -1;
}

#endif
