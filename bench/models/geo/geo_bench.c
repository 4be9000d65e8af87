/* SPDX-License-Identifier: Apache-2.0 */
/*
 * geo_bench.c: make bench-geo. Usage: geo_bench FOLDER COUNT [BOOST_PLUGIN]
 *
 * Each engine gets COUNT small rectangles, uniform in the unit square and in random order, in one
 * transaction. It then answers windows of 0.01 % of the area, and queries for the 10 nearest. Last,
 * engines with a file commit COUNT / 20 more rectangles, one to a transaction, and answer the
 * windows again.
 *
 * Times are the CPU time of the whole process. The time of a write phase ends only when the process
 * has gone idle and made a checkpoint, so it includes all background work. The answers of all
 * engines must agree.
 */
#include <dlfcn.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "bench/models/geo/geo_bench.h"

enum { QUERIES = 100000, WARM_UP_QUERIES = 20000, NEAREST = 10, COMMIT_SHARE = 20 };
enum { SDB_SQL, SQLITE, SDB_API, BOOST, SDB_PACKED, BOOST_PACKED, ENGINES };
enum { INSERT, WINDOW, NEAR, COMMIT, LATER_WINDOW, PHASES };

#define WINDOW_SIDE 0.01
#define RECTANGLE_SIDE_MAX 0.0002

struct workload {
    size_t count, commits;
    struct rectangle *rectangles, *windows;
};

struct result {
    const struct geo_engine *engine; /* NULL: skipped */
    double us[PHASES];               /* for one operation; 0: not run */
    struct geo_answer answers[PHASES];
    double longest_commit_ms, bytes;
};

static double now_us(clockid_t clock)
{
    struct timespec t;

    (void)clock_gettime(clock, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

static double cpu_us(void) { return now_us(CLOCK_PROCESS_CPUTIME_ID); }

static struct rectangle *random_rectangles(size_t count, double min_side, double max_side,
                                           unsigned short seed)
{
    struct rectangle *all = calloc(count, sizeof *all);
    unsigned short state[3] = {seed, 2, 3};

    if (!all) exit(1);
    for (size_t i = 0; i < count; i++) {
        double width = min_side + erand48(state) * (max_side - min_side);
        double height = min_side + erand48(state) * (max_side - min_side);
        double x = erand48(state) * (1 - width), y = erand48(state) * (1 - height);

        all[i] = (struct rectangle){(float)x, (float)(x + width), (float)y, (float)(y + height)};
    }
    return all;
}

/* Waits until the process uses under 1 % of a processor for 300 ms, then makes a checkpoint. */
static void finish_writing(const struct geo_engine *engine, void *self)
{
    enum { PAUSE_US = 300000 };
    double before;

    if (!engine->is_stored) return;
    do {
        before = cpu_us();
        (void)nanosleep(&(struct timespec){0, PAUSE_US * 1000L}, NULL);
    } while (cpu_us() - before > PAUSE_US / 100.0);
    engine->checkpoint(self);
}

static void run_queries(const struct workload *w, void *self, int phase, struct result *r)
{
    double start = 0;

    for (size_t i = 0; i < WARM_UP_QUERIES + QUERIES; i++) {
        const struct rectangle *window = &w->windows[i];

        if (i == WARM_UP_QUERIES) start = cpu_us();
        if (phase == NEAR)
            r->engine->nearest(self, window->min_x, window->min_y, NEAREST, &r->answers[phase]);
        else
            r->engine->window(self, window, &r->answers[phase]);
    }
    r->us[phase] = (cpu_us() - start) / QUERIES;
}

static void run_commits(const struct workload *w, void *self, struct result *r)
{
    double start = cpu_us();

    for (size_t i = 0; i < w->commits; i++) {
        double before = now_us(CLOCK_MONOTONIC);

        r->engine->insert(self, w->rectangles, w->count + i, 1);
        r->longest_commit_ms = fmax(r->longest_commit_ms, (now_us(CLOCK_MONOTONIC) - before) / 1e3);
    }
    finish_writing(r->engine, self);
    r->us[COMMIT] = (cpu_us() - start) / (double)w->commits;
}

static void run_engine(const struct workload *w, const char *path, bool commits, struct result *r)
{
    const struct geo_engine *engine = r->engine;
    void *self = engine->open(path);
    double start = cpu_us();

    engine->insert(self, w->rectangles, 0, w->count);
    finish_writing(engine, self);
    r->us[INSERT] = (cpu_us() - start) / (double)w->count;
    run_queries(w, self, WINDOW, r);
    if (engine->nearest) run_queries(w, self, NEAR, r);
    if (commits) run_commits(w, self, r);
    if (commits) run_queries(w, self, LATER_WINDOW, r);
    r->bytes = (double)engine->close(self) / (double)(w->count + (commits ? w->commits : 0));
}

static void print_cell(double value)
{
    if (value > 0) printf(" %9.2f", value);
    else printf(" %9s", "-");
}

static void print_row(const struct result *r)
{
    printf("%-18s", r->engine->name);
    for (int phase = 0; phase < PHASES; phase++) print_cell(r->us[phase]);
    print_cell(r->longest_commit_ms);
    print_cell(r->bytes);
    printf("\n");
    (void)fflush(stdout);
}

/* Boost computes distances from floats, so their sums may differ slightly. */
static bool answers_agree(const struct result *results)
{
    bool agree = true;

    for (int phase = 0; phase < PHASES; phase++) {
        const struct geo_answer *ours = &results[SDB_API].answers[phase];

        for (int e = 0; e < ENGINES; e++) {
            const struct geo_answer *a = &results[e].answers[phase];

            if (!(results[e].us[phase] > 0) ||
                (a->count == ours->count &&
                 fabs(a->sum - ours->sum) <= (phase == NEAR ? 1e-7 * ours->sum : 0)))
                continue;
            printf("the answers of %s differ from those of sdb's C API\n", results[e].engine->name);
            agree = false;
        }
    }
    return agree;
}

static void print_goals(const struct result *results)
{
    static const struct {
        const char *kind, *what;
        int ours, peer, phase;
        double ratio;
    } goals[] = {{"required", "insert, against SQLite", SDB_SQL, SQLITE, INSERT, 2},
                 {"required", "window, against SQLite", SDB_SQL, SQLITE, WINDOW, 2},
                 {"target", "insert, against SQLite", SDB_SQL, SQLITE, INSERT, 6},
                 {"target", "window, against Boost", SDB_API, BOOST, WINDOW, 1},
                 {"target", "10 nearest, against Boost", SDB_API, BOOST, NEAR, 1},
                 {"target", "window, both packed", SDB_PACKED, BOOST_PACKED, WINDOW, 1},
                 {"target", "10 nearest, both packed", SDB_PACKED, BOOST_PACKED, NEAR, 1}};

    for (size_t i = 0; i < sizeof goals / sizeof *goals; i++) {
        double ratio = results[goals[i].peer].us[goals[i].phase] /
                       results[goals[i].ours].us[goals[i].phase];

        printf("%-8s %.0fx  %-26s ", goals[i].kind, goals[i].ratio, goals[i].what);
        if (!results[goals[i].peer].engine) printf("skipped\n");
        else printf("%5.2fx  %s\n", ratio, ratio >= goals[i].ratio ? "met" : "NOT MET");
    }
}

static const struct geo_engine *load_boost(const char *path)
{
    void *plugin = dlopen(path, RTLD_NOW);
    const struct geo_engine *engines = plugin ? dlsym(plugin, "geo_boost") : NULL;

    if (engines) return engines;
    (void)fprintf(stderr, "geo_bench: %s\n", dlerror());
    exit(1);
}

int main(int argc, char **argv)
{
    struct result results[ENGINES] = {
        [SDB_SQL].engine = &geo_sdb_sql, [SQLITE].engine = geo_sqlite(),
        [SDB_API].engine = &geo_sdb_api, [SDB_PACKED].engine = &geo_sdb_api_packed};
    struct workload w = {.count = argc > 2 ? strtoul(argv[2], NULL, 10) : 0};
    bool agree;

    if (w.count < COMMIT_SHARE || argc > 4) {
        (void)fprintf(stderr, "usage: geo_bench FOLDER COUNT [BOOST_PLUGIN]\n");
        return 2;
    }
    if (argc == 4) {
        results[BOOST].engine = load_boost(argv[3]);
        results[BOOST_PACKED].engine = results[BOOST].engine + 1;
    }
    w.commits = w.count / COMMIT_SHARE;
    w.rectangles = random_rectangles(w.count + w.commits, 0, RECTANGLE_SIDE_MAX, 1);
    w.windows = random_rectangles(WARM_UP_QUERIES + QUERIES, WINDOW_SIDE, WINDOW_SIDE, 2);
    printf("%zu rectangles; microseconds of CPU time for one operation\n", w.count);
    printf("%-18s %9s %9s %9s %9s %9s %9s %9s\n", "", "", "", "10", "1-row", "window", "longest",
           "bytes");
    printf("%-18s %9s %9s %9s %9s %9s %9s %9s\n", "", "insert", "window", "nearest", "commit",
           "after", "commit ms", "an entry");
    for (int e = 0; e < ENGINES; e++) {
        char path[4096];

        if (!results[e].engine) continue;
        (void)snprintf(path, sizeof path, "%s/%d.db", argv[1], e);
        run_engine(&w, path, e <= SDB_API, &results[e]);
        print_row(&results[e]);
    }
    if (!results[SQLITE].engine) printf("SQLite: skipped, not installed with R*Tree\n");
    if (!results[BOOST].engine) printf("Boost: skipped, not installed\n");
    agree = answers_agree(results);
    if (agree) printf("all answers agree\n");
    print_goals(results);
    free(w.rectangles);
    free(w.windows);
    return !agree;
}
