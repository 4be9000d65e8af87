/* SPDX-License-Identifier: Apache-2.0 */
/*
 * blocks.c: what an operation of the building blocks costs, in nanoseconds, beside the best of
 * those that others have.
 *
 *     blocks [COUNT [NAME]]       of keys, or operations; 1000000. NAME: only this contest
 *
 * Each line is the median of RUNS runs, in which sdb and its peers take turns.
 */
#include "bench/blocks.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>
#include <sdb/guard.h>
#include <sdb/table.h>

#include "engine/base/clock.h"

enum { RUNS = 5, SLOW_NS = 50000 };

double blocks_since(const struct work *work, uint64_t *begin)
{
    uint64_t before = *begin;

    *begin = sdb_clock_ns();
    return (double)(*begin - before) / (double)work->count;
}

void blocks_must(int good)
{
    if (good) return;
    fprintf(stderr, "blocks: %s\n", sdb_errmsg());
    exit(1);
}

/* ---- the report --------------------------------------------------------------------------- */

static int compare(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

static double median(double runs[RUNS][OPS_MOST], int op)
{
    double ns[RUNS];

    for (int i = 0; i < RUNS; i++) ns[i] = runs[i][op];
    qsort(ns, RUNS, sizeof *ns, compare);
    return ns[RUNS / 2];
}

static void report(const struct contest *c, struct work *work)
{
    double ours[RUNS][OPS_MOST] = {{0}}, theirs[PEERS_MOST][RUNS][OPS_MOST] = {{{0}}};

    for (int i = 0; i < RUNS; i++) {
        c->ours(work, ours[i]);
        for (int k = 0; k < PEERS_MOST; k++)
            if (c->peers[k].run) c->peers[k].run(work, theirs[k][i]);
    }
    for (int op = 0; op < OPS_MOST && c->ops[op]; op++) {
        double our = median(ours, op), best = 0;
        const char *name = NULL;

        for (int k = 0; k < PEERS_MOST; k++) {
            double their = c->peers[k].run ? median(theirs[k], op) : 0;

            if (their == 0 || (name && their > best)) continue;
            best = their;
            name = c->peers[k].name;
        }
        printf("%-10s %-18s %8.1f", c->name, c->ops[op], our);
        if (name) printf("   %-10s %8.1f   ratio %.2f", name, best, best / our);
        printf("\n");
    }
}

/* ---- the slowest put ---------------------------------------------------------------------- */

/* Fills a table, and keeps the least time that each put has taken so far. */
static void time_puts(sdb_table *t, uint64_t count, uint32_t *least_ns)
{
    for (uint64_t i = 0; i < count; i++) {
        uint64_t begin = sdb_clock_ns(), ns;

        blocks_must(sdb_table_put(t, (sdb_slice){&i, sizeof i}, t, NULL) == SDB_OK);
        ns = sdb_clock_ns() - begin;
        if (ns < least_ns[i]) least_ns[i] = (uint32_t)ns;
    }
}

static void print_slowest(const char *what, const uint32_t *ns, uint64_t count)
{
    uint32_t longest = 0, slow = 0;

    for (uint64_t i = 0; i < count; i++) {
        if (ns[i] > longest) longest = ns[i];
        slow += ns[i] > SLOW_NS;
    }
    printf("%-10s %-18s %8" PRIu32 "   %" PRIu32 " above %d\n", "growing", what, longest, slow,
           SLOW_NS);
}

/*
 * Any call may be interrupted for milliseconds, but not the same one each time. Copies of this
 * process fill copies of one table, which has one secret, and so grows at the same puts.
 */
static void report_slowest(uint64_t count)
{
    const size_t size = count * sizeof(uint32_t);
    uint32_t *least_ns = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANON, -1, 0);
    sdb_table *t = NULL;

    blocks_must(least_ns != MAP_FAILED && sdb_table_new(NULL, &t) == SDB_OK);
    memset(least_ns, 0xff, size);
    for (int run = 0, status; run < RUNS; run++) {
        if (fork() == 0) {
            time_puts(t, count, least_ns);
            _exit(0);
        }
        blocks_must(wait(&status) > 0 && status == 0);
        if (run == 0) print_slowest("longest put, 1 run", least_ns, count);
    }
    print_slowest("each at its best", least_ns, count);
    sdb_table_free(t);
    (void)munmap(least_ns, size);
}

/* False: there is not enough memory. */
static int make_keys(struct work *work)
{
    uint64_t random = 1, count = 2 * work->count;

    work->keys = malloc((count + KEY_LONG / 8 - 1) * sizeof *work->keys);
    work->texts = malloc(count * sizeof *work->texts);
    if (!work->keys || !work->texts) return 0;
    for (uint64_t i = 0; i < count + KEY_LONG / 8 - 1; i++) work->keys[i] = random_next(&random);
    for (uint64_t i = 0; i < count; i++)
        (void)snprintf(work->texts[i], sizeof *work->texts, "%016llx",
                       (unsigned long long)work->keys[i]);
    return 1;
}

int main(int argc, char **argv)
{
    static const struct contest *const all[] = {key_contests, cache_contests, sync_contests,
                                                lone_contests};
    struct work work = {.count = argc > 1 ? strtoull(argv[1], NULL, 10) : 1000000};
    const char *only = argc > 2 ? argv[2] : NULL;

    if (!work.count || !make_keys(&work)) {
        fprintf(stderr, "usage: blocks [COUNT [NAME]], and COUNT keys must fit into memory\n");
        return 2;
    }
    printf("%llu keys, or operations; ns for each, medians of %d runs; the best peer beside it\n",
           (unsigned long long)work.count, RUNS);
    /* first, while the allocator has nothing to tidy up */
    if (!only || strcmp(only, "growing") == 0) report_slowest(work.count);
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        for (const struct contest *c = all[i]; c->name; c++)
            if (!only || strcmp(only, c->name) == 0) report(c, &work);
    free(work.keys);
    free(work.texts);
    return 0;
}
