/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_choices.c: everything that follows from the seed.
 *
 * Knobs do not use the random stream, so changing one leaves the others as they are. The knob
 * `schedule` selects another stream for the same mix.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "tests/engine/sim/kernel/kernel.h"
#include "tests/engine/sim/kernel/run.h"

enum { TINY_PERCENT = 70, TINY_RANGE = 32, RECENT_KNOBS = 4096 };

int sim_tunable(const char *name, int normal, int min);

static uint64_t stream;

struct setting *settings_find(const struct settings *settings, const char *name)
{
    for (unsigned i = 0; i < settings->count; i++)
        if (strcmp(settings->items[i].name, name) == 0)
            return (struct setting *)&settings->items[i];
    return NULL;
}

struct setting *settings_add(struct settings *settings, const char *name)
{
    struct setting *setting = settings_find(settings, name);

    if (setting) return setting;
    if (settings->count == SETTINGS_MAX || strlen(name) >= SETTING_NAME_BYTES) {
        (void)fprintf(stderr, "too many settings, or the name is too long: %s\n", name);
        abort();
    }
    setting = &settings->items[settings->count++];
    *setting = (struct setting){0};
    memcpy(setting->name, name, strlen(name));
    return setting;
}

static uint64_t draw_below(uint64_t *state, uint64_t limit)
{
    return (uint64_t)((unsigned __int128)random_next(state) * limit >> 64);
}

static uint64_t draw_scale(uint64_t *state, uint64_t min, uint64_t max)
{
    const unsigned low = min ? 64 - (unsigned)__builtin_clzl(min) : 0;
    const unsigned high = max ? 64 - (unsigned)__builtin_clzl(max) : 0;
    const unsigned bits = low + (unsigned)draw_below(state, high - low + 1);
    const uint64_t from = bits == low ? min : UINT64_C(1) << (bits - 1);
    const uint64_t to = bits == high ? max : (UINT64_C(1) << bits) - 1;

    return from + draw_below(state, to - from + 1);
}

uint64_t sim_below(uint64_t limit)
{
    return draw_below(&stream, limit);
}

uint64_t sim_scale(uint64_t min, uint64_t max)
{
    return draw_scale(&stream, min, max);
}

/* ---- knobs ---- */

static uint64_t knob_state(const char *name)
{
    return XXH64(name, strlen(name), run_input->seed);
}

static int64_t record_knob(const char *name, int64_t drawn, int64_t simplest, int64_t min,
                           int64_t max)
{
    static struct setting *recent[RECENT_KNOBS]; /* workloads ask in their inner loops */
    struct setting **const cached = &recent[knob_state(name) % RECENT_KNOBS];

    if (*cached && strcmp((*cached)->name, name) == 0) return (*cached)->value;
    const struct setting *override = settings_find(&run_input->overrides, name);
    struct setting *knob = *cached = settings_add(&run_result->knobs, name);

    knob->value = override ? override->value : drawn;
    knob->simplest = simplest;
    knob->min = min;
    knob->max = max;
    if (knob->value < min || knob->value > max) {
        run_result->has_bad_knob = true;
        sim_fail("the knob %s must be from %" PRId64 " to %" PRId64, name, min, max);
    }
    return knob->value;
}

int64_t sim_knob(const char *name, int64_t min, int64_t max)
{
    uint64_t state = knob_state(name);

    return record_knob(name, min + (int64_t)draw_below(&state, (uint64_t)(max - min) + 1), min, min,
                       max);
}

int64_t sim_knob_scale(const char *name, int64_t min, int64_t max)
{
    uint64_t state = knob_state(name);

    return record_knob(name, (int64_t)draw_scale(&state, (uint64_t)min, (uint64_t)max), min, min,
                       max);
}

bool sim_flag(const char *name, unsigned percent)
{
    uint64_t state = knob_state(name);

    return record_knob(name, draw_below(&state, 100) < percent, 0, 0, 1) != 0;
}

int64_t sim_knob_if_set(const char *name, int64_t max)
{
    return record_knob(name, 0, 0, 0, max);
}

bool sim_reach_mutant(const char *name)
{
    if (run_input->prints_mutants)
        (void)printf("# reaches %" PRIu64 " %s\n", run_input->seed, name);
    for (const char *at = run_input->mutant; at && *at; at += *at == ',') {
        const size_t size = strcspn(at, ",");

        if (size == strlen(name) && memcmp(at, name, size) == 0) return true;
        at += size;
    }
    return false;
}

int sim_tunable(const char *name, int normal, int min)
{
    const int max = min < normal / TINY_RANGE ? min * TINY_RANGE : normal;
    uint64_t state = knob_state(name);
    const bool is_tiny = draw_below(&state, 100) < TINY_PERCENT;

    return (int)record_knob(
        name, is_tiny ? (int64_t)draw_scale(&state, (uint64_t)min, (uint64_t)max) : normal, normal,
        min, normal);
}

void choices_start(void)
{
    const struct setting *schedule = settings_find(&run_input->overrides, "schedule");

    stream = knob_state("stream") + (schedule ? (uint64_t)schedule->value << 32 : 0);
}

void sim_count(const char *name)
{
    settings_add(&run_result->counters, name)->value++;
}
