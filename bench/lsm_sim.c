/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_sim.c: what an LSM keyspace will write, read and store, without data.
 *
 * Idea: the plan that merges go by (index/lsm/plan.h) sees sizes only. What a merge comes to
 *   follows from the keys being random: two runs that have the parts a and b of all keys have
 *   1−(1−a)(1−b) of them together. Those that were new once are in one run only. So a trillion keys
 *   take a second.
 * Costs: a step for each time that the memory is full.
 * Not here: time. A merge is over before the next one is due; in life they fall behind, and there
 *   are more runs meanwhile.
 */
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "index/lsm/plan.h"

enum { RUNS_MOST = 4096, ENTRY_COST = 24 /* of memory, beside key and value: lsm_top.c */ };

static const char *const names[LSM_STRATEGIES] = {"lazy", "leveled", "tiered"};

static const char usage[] =
    "Usage: lsm_sim [--keys=N] [--entry=BYTES] [--memory=BYTES] [--rounds=N] [--idle=0|1]\n"
    "Tells for each strategy of LSM keyspaces what merges would write, how many runs a read would\n"
    "look into, and what the file would take.\n"
    "\n"
    "--keys entries (20000000) of --entry bytes (116) are put in random order, then all are given\n"
    "new values --rounds times (1), in random order; --memory is lsm_memory_bytes (67108864).\n"
    "With --idle=1, each phase ends with the compaction that an idle keyspace runs.\n"
    "\n"
    "Prints a line for each strategy and phase: written and stored are in units of the data, of\n"
    "runs and space the mean and the most. The log is not counted.\n";

/* What happened since the phase began. */
struct phase {
    double written, runs, space;
    size_t runs_most;
    double space_most, space_last;
    uint64_t fills;
};

struct simulation {
    enum lsm_strategy strategy;
    uint64_t memory;     /* lsm_memory_bytes */
    uint64_t fill_bytes; /* of keys and values, that it holds */
    double all; /* bytes of all keys */
    struct run {
        double first;  /* part of all keys that came for the first time in it */
        double random; /* part of all keys that came again */
    } runs[RUNS_MOST];
    size_t count;
    bool ends_idle;
    bool again; /* keys come that are there already */
};

static double part_of(const struct run *run)
{
    return run->first + (1 - run->first) * run->random;
}

/* The newest `count` runs become one. */
static void merge(struct simulation *s, size_t count, struct phase *phase)
{
    double first = 0, missing = 1;

    for (size_t i = 0; i < count; i++) {
        missing *= 1 - s->runs[i].random;
        first += s->runs[i].first;
    }
    s->runs[0] = (struct run){fmin(1, first), 1 - missing};
    memmove(s->runs + 1, s->runs + count, (s->count - count) * sizeof *s->runs);
    s->count -= count - 1;
    phase->written += part_of(&s->runs[0]) * s->all;
}

static size_t plan(const struct simulation *s, bool is_idle)
{
    static struct lsm_size sizes[RUNS_MOST];
    double older = 0;

    for (size_t i = s->count; i-- > 0; older += s->runs[i].first)
        sizes[i] = (struct lsm_size){(uint64_t)(part_of(&s->runs[i]) * s->all),
                                     (uint64_t)(s->runs[i].random * older * s->all)};
    if (is_idle) return sdb__lsm_plan_idle(s->strategy, s->memory, sizes, s->count, true);
    return sdb__lsm_plan(s->strategy, s->memory, sizes, s->count, true);
}

/* The memory is full once more. */
static void fill(struct simulation *s, struct phase *phase, bool is_last)
{
    double space = 0;
    size_t taken;

    if (s->count == RUNS_MOST) {
        (void)fprintf(stderr, "lsm_sim: more than %d runs\n", RUNS_MOST);
        exit(1);
    }
    memmove(s->runs + 1, s->runs, s->count++ * sizeof *s->runs);
    s->runs[0] = (struct run){0};
    *(s->again ? &s->runs[0].random : &s->runs[0].first) =
        fmin(1, (double)s->fill_bytes / s->all);
    phase->written += (double)s->fill_bytes;
    while ((taken = plan(s, is_last && s->ends_idle)) != 0) merge(s, taken, phase);
    for (size_t i = 0; i < s->count; i++) space += part_of(&s->runs[i]) * s->all;
    phase->fills++;
    phase->runs += (double)s->count;
    phase->space += space;
    phase->space_last = space;
    if (s->count > phase->runs_most) phase->runs_most = s->count;
    phase->space_most = fmax(phase->space_most, space);
}

static void show(const struct simulation *s, const char *name, const struct phase *phase)
{
    double fills = (double)phase->fills, put = fills * (double)s->fill_bytes;

    printf("strategy=%s phase=%s written=%.2f runs=%.1f runs_most=%zu runs_last=%zu",
           names[s->strategy], name, phase->written / put, phase->runs / fills, phase->runs_most,
           s->count);
    if (s->again)
        printf(" space=%.2f space_most=%.2f space_last=%.2f", phase->space / fills / s->all,
               phase->space_most / s->all, phase->space_last / s->all);
    printf("\n");
}

static void simulate(struct simulation s, uint64_t rounds)
{
    uint64_t fills = (uint64_t)(s.all / (double)s.fill_bytes) + 1;
    struct phase first = {0}, then = {0};

    for (uint64_t i = 0; i < fills; i++) fill(&s, &first, i + 1 == fills);
    show(&s, "fill", &first);
    s.again = true;
    for (uint64_t i = 0; i < fills * rounds; i++) fill(&s, &then, i + 1 == fills * rounds);
    if (rounds) show(&s, "overwrite", &then);
}

int main(int argc, char **argv)
{
    uint64_t keys = 20000000, entry = 116, memory = 64 << 20, rounds = 1, idle = 0;
    const struct {
        const char *name;
        uint64_t *value;
    } options[] = {{"--keys=", &keys}, {"--entry=", &entry}, {"--memory=", &memory},
                   {"--rounds=", &rounds}, {"--idle=", &idle}};

    for (int i = 1; i < argc; i++) {
        char *end = NULL;

        if (strcmp(argv[i], "--help") == 0) return fputs(usage, stdout) < 0;
        for (size_t k = 0; k < sizeof options / sizeof *options && !end; k++) {
            size_t size = strlen(options[k].name);

            if (strncmp(argv[i], options[k].name, size) == 0)
                *options[k].value = strtoull(argv[i] + size, &end, 10);
        }
        if (!end || *end || end[-1] == '=') {
            (void)fprintf(stderr, "lsm_sim: %s is not understood\n%s", argv[i], usage);
            return 2;
        }
    }
    if (!keys || !entry || !memory) {
        (void)fprintf(stderr, "lsm_sim: keys, entry and memory must not be 0\n");
        return 2;
    }
    for (int s = 0; s < LSM_STRATEGIES; s++)
        simulate((struct simulation){.strategy = (enum lsm_strategy)s, .memory = memory,
                                     .ends_idle = idle != 0,
                                     .fill_bytes = memory / (entry + ENTRY_COST) * entry,
                                     .all = (double)keys * (double)entry}, rounds);
    return 0;
}
