/* SPDX-License-Identifier: Apache-2.0 */
/* run.h: the input and the result of one run, which has a real process of its own. */
#ifndef SDB_TESTS_ENGINE_SIM_KERNEL_RUN_H
#define SDB_TESTS_ENGINE_SIM_KERNEL_RUN_H

#include <stdbool.h>
#include <stdint.h>

enum { SETTINGS_MAX = 512, SETTING_NAME_BYTES = 40, FAILURE_BYTES = 1024 };

struct setting {
    char name[SETTING_NAME_BYTES];
    int64_t value;
    int64_t simplest, min, max; /* of a knob */
};

struct settings {
    unsigned count;
    struct setting items[SETTINGS_MAX];
};

struct run_input {
    uint64_t seed;
    struct settings overrides;
    const char *mutant; /* names, separated by commas; or NULL */
    bool prints_trace, prints_mutants, is_silent, is_shrinking;
    bool is_debugged; /* it is in the simulator's own process, and a failure aborts */
};

struct run_result {
    bool has_passed, has_bad_knob;
    char failure_kind[FAILURE_BYTES], failure[FAILURE_BYTES];
    uint64_t trace_hash, simulated_ns, switches;
    struct settings knobs, counters;
};

/* Valid inside the run. */
extern const struct run_input *run_input;
extern struct run_result *run_result;

/* Returns the setting of this name, or NULL. */
struct setting *settings_find(const struct settings *settings, const char *name);
/* Returns the setting of this name. A new one is 0. */
struct setting *settings_add(struct settings *settings, const char *name);

/* Starts the random stream of the run. */
void choices_start(void);

void run_once(const struct run_input *input, struct run_result *out_result);

/* Simplifies `input` for up to `seconds`, while it fails as in `result`. Updates both. */
void shrink(struct run_input *input, struct run_result *result, unsigned seconds);

#endif
