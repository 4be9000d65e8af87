/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_shrink.c: turns a failing run into a smaller one that fails in the same way.
 *
 * It sets one knob at a time to its simplest value, or else halfway there. Any change leads to
 * another schedule, in which the failure may not show, so each candidate gets several schedules.
 */
#include <string.h>
#include <time.h>

#include "tests/engine/sim/kernel/run.h"

enum { SCHEDULES = 6, HALVING_MIN = 8 };

struct shrinker {
    struct run_input *input;
    struct run_result *result;
    time_t end;
};

static bool try_value(struct shrinker *s, const char *name, int64_t value)
{
    static struct run_input candidate;
    static struct run_result result;

    candidate = *s->input;
    candidate.is_silent = candidate.is_shrinking = true;
    candidate.prints_trace = false;
    settings_add(&candidate.overrides, name)->value = value;
    for (unsigned i = 0; i < SCHEDULES && time(NULL) < s->end; i++) {
        run_once(&candidate, &result);
        if (!result.has_passed && strcmp(result.failure_kind, s->result->failure_kind) == 0) {
            s->input->overrides = candidate.overrides;
            *s->result = result;
            return true;
        }
        settings_add(&candidate.overrides, "schedule")->value++;
    }
    return false;
}

static bool shrink_each_knob(struct shrinker *s, bool halves)
{
    static struct settings knobs;
    bool has_shrunk = false;

    knobs = s->result->knobs;
    for (unsigned i = 0; i < knobs.count; i++) {
        const struct setting *knob = settings_find(&s->result->knobs, knobs.items[i].name);

        if (!knob || knob->value == knob->simplest) continue;
        const int64_t distance = knob->value - knob->simplest;

        if (halves && distance < HALVING_MIN) continue;
        has_shrunk |=
            try_value(s, knobs.items[i].name, knob->simplest + (halves ? distance / 2 : 0));
    }
    return has_shrunk;
}

void shrink(struct run_input *input, struct run_result *result, unsigned seconds)
{
    struct shrinker s = {input, result, time(NULL) + seconds};

    for (bool has_shrunk = true; has_shrunk;) {
        has_shrunk = shrink_each_knob(&s, false);
        has_shrunk |= shrink_each_knob(&s, true);
    }
}
