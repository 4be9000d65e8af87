/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim.h: what the simulated kernel offers to workloads.
 *
 * Workload code runs in simulated threads. Another thread can run only inside a call of sdb or one
 * of the calls below that wait, so a model needs no locks. Each process has its own copy of all
 * global variables, including those of the workload. Share state through sim_allocate.
 */
#ifndef SDB_TESTS_ENGINE_SIM_SIM_H
#define SDB_TESTS_ENGINE_SIM_SIM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SIM_US UINT64_C(1000)
#define SIM_MS (1000 * SIM_US)
#define SIM_SECOND (1000 * SIM_MS)
#define SIM_FOREVER UINT64_MAX

enum { SIM_PROCESSES_MAX = 8, SIM_MACHINES_MAX = 6 };

/* ---- the mix ---- */

/*
 * A knob is a named choice that holds for the whole run. It depends only on the seed and its name,
 * unless the command line sets it. The shrinker moves knobs toward `min`, or to false.
 */
int64_t sim_knob(const char *name, int64_t min, int64_t max);
/* Each order of magnitude is equally likely. */
int64_t sim_knob_scale(const char *name, int64_t min, int64_t max);
bool sim_flag(const char *name, unsigned percent);
/* 0, unless the command line sets it. */
int64_t sim_knob_if_set(const char *name, int64_t max);

/* ---- random choices ---- */

uint64_t sim_below(uint64_t limit);
/* From min to max inclusive; each order of magnitude is equally likely. */
uint64_t sim_scale(uint64_t min, uint64_t max);

static inline bool sim_one_in(uint64_t n)
{
    return sim_below(n) == 0;
}

/* ---- results ---- */

/* Ends the run. Two failures are the same to the shrinker if their formats are. */
_Noreturn void sim_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Adds a line to the trace. It must not contain addresses of code or of global variables. */
void sim_trace(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Counts an event for the summary. */
void sim_count(const char *name);
/* The handler for the engine's assertions. */
_Noreturn void sim_fail_invariant(const char *file, int line, const char *condition);

/* Zeroed memory that all processes can use until the run ends. */
void *sim_allocate(size_t size) __attribute__((returns_nonnull));

/* ---- time and threads ---- */

uint64_t sim_now_ns(void);
/* The wall clock of this machine. */
uint64_t sim_unix_ms(void);
/* The latest time that the wall clock of any machine has shown. */
uint64_t sim_latest_unix_ms(void);
void sim_sleep(uint64_t ns);
/* Waits for sim_signal with the same key. Returns false after the timeout. */
bool sim_await(const void *key, uint64_t timeout_ns);
void sim_signal(const void *key);

struct sim_thread;

struct sim_thread *sim_thread_start(const char *name, void *(*body)(void *), void *argument);
void sim_thread_join(struct sim_thread *thread);
/* From its first call on, the run fails if this thread makes no further one for a long time. */
void sim_progress(void);

/* ---- processes ---- */

struct sim_process;

/* One in how many first visits of a call stack fails; later visits fail less often. 0: never. */
struct sim_fault_rates {
    unsigned read, write, sync, allocation;
    uint64_t sync_ns; /* each sync takes up to so much longer */
};

/* Runs `body`, a function of the workload, in a new process. Its return ends the process. */
struct sim_process *sim_process_start(const char *name, unsigned machine, void *(*body)(void *),
                                      void *argument);
struct sim_process *sim_process_self(void);
bool sim_process_is_alive(const struct sim_process *process);
void sim_process_kill(struct sim_process *process);
/* Like SIGSTOP, with SIGCONT after `ns`. 0 continues it now. */
void sim_process_stop(struct sim_process *process, uint64_t ns);
void sim_process_set_faults(struct sim_process *process, struct sim_fault_rates rates);
/* The bytes that the process has allocated and not freed. */
size_t sim_process_heap_bytes(const struct sim_process *process);
/* Waits until a thread is paused at a rarely visited place, and returns its process, or NULL. */
struct sim_process *sim_await_pause(uint64_t timeout_ns);

/* ---- machines ---- */

/*
 * Each machine has its own files. /data is on the disk that can be full. /backup, /tmp and /var/tmp
 * always have room. The first process runs on machine 0, which must not lose power.
 */

unsigned sim_machine_self(void);
/* Call it before the first file is written, on a machine that may lose power. */
void sim_machine_track_syncs(unsigned machine);
/* Kills its processes, and discards a random part of what was not synced. */
void sim_machine_lose_power(unsigned machine);
/* Kills its processes, and leaves /data empty. */
void sim_machine_replace_disk(unsigned machine);
/* Leaves so many bytes free on /data; SIM_FOREVER lifts the limit. */
void sim_machine_limit_space(unsigned machine, uint64_t free_bytes);
/* Sets its wall clock to differ so much from the true time. Waits that have begun are unchanged. */
void sim_machine_set_clock(unsigned machine, int64_t skew_ns);
/* Flips a bit of a random sector that is in use, or fills the sector with zeros or random bytes. */
void sim_machine_damage(unsigned machine, const char *path);
/* Removes a file or a whole directory, durably. It need not exist. */
void sim_machine_remove(unsigned machine, const char *path);
/* True if any file of the machine, with or without a name, contains the text. */
bool sim_machine_has_text(unsigned machine, const char *text);
/* The same for the files that have a name under /data. */
bool sim_data_has_text(unsigned machine, const char *text);

/* ---- the network, in which machine N has the address 127.0.0.N ---- */

/* Holds back what one machine sends to another, for so long from now. 0 ends that. */
void sim_network_cut(unsigned from, unsigned to, uint64_t ns);
/* The same for segments of more than `max_bytes`. Each also holds back the rest of its stream. */
void sim_network_drop_large(unsigned from, unsigned to, size_t max_bytes, uint64_t ns);
/* The same for the segments that close or reset a connection. */
void sim_network_drop_closes(unsigned from, unsigned to, uint64_t ns);

enum { SIM_OUTBOUND = 1, SIM_INBOUND = 2 };

/* Stalls these directions of one in `one_in` of the connections that it has to other machines. */
void sim_network_stall(unsigned machine, unsigned directions, unsigned one_in, uint64_t ns);
/* Resets about half of the machine's connections. Some peers notice only when they next send. */
void sim_network_reset(unsigned machine);
/* Ends all of these faults. A connection that they have left half-open stays so. */
void sim_network_heal(void);

/* The workload's entry point, which runs in the first process. Its return ends the run. */
void *sim_workload_main(void *unused);

#endif
