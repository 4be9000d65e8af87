/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ordered_bench.c: an ordered load, full scans and short range reads, on sdb and LMDB.
 *
 *     ordered_bench FOLDER COUNT
 *
 * In each of ROUNDS rounds, each engine loads COUNT entries (16-byte keys, 100-byte values) into a
 * new database in batches of 1,000, without syncing. LMDB gets MDB_APPEND. An untimed scan then
 * verifies every byte, which also warms the cache and LMDB's mapping. The timed reads follow in the
 * same process: full scans, and random seeks that each open a read transaction and read 10 more
 * entries. They check the sizes and 8 bytes of each key and value. A phase is timed as a whole, and
 * the table has the medians of the rounds.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bench/engine.h"
#include "bench/generator.h"
#include "bench/measure.h"

enum { KEY_SIZE = 16, VALUE_SIZE = 100, BATCH = 1000, NEXTS = 10, SCANS = 5, ROUNDS = 5 };
enum { ENTRIES_PER_SEEK = 4, COUNT_MIN = 100, COUNT_MAX = 100000000, CACHE_BYTES_PER_ENTRY = 512 };
enum phase { LOAD, SCAN, SEEK, PHASES };

extern const bench_engine bench_engine_sdb, bench_engine_lmdb;

static const bench_engine *const engines[] = {
    &bench_engine_sdb,
#ifdef HAVE_LMDB
    &bench_engine_lmdb,
#endif
};
enum { ENGINES = sizeof engines / sizeof(const bench_engine *) };

static const struct {
    const char *name;
    double target;
} phases[PHASES] = {{"ordered load in batches of 1,000", 1.2},
                    {"full scan", 1.2},
                    {"seek and 10 next, in a new read transaction", 1.5}};

/* The data, and what reading it must add up to. */
struct data {
    bench_generator generator;
    uint64_t seeks;
    uint64_t digest, scan_sum, seek_sum;
};

struct timing {
    double rate[ROUNDS], cpu_ns[ROUNDS]; /* operations a second; CPU time of one */
};

static void check(bench_answer answer)
{
    if (answer == BENCH_OK) return;
    (void)fprintf(stderr, "ordered_bench: %s\n",
                  answer == BENCH_END ? "an entry is missing" : bench_errmsg());
    exit(1);
}

static void check_sum(const bench_engine *engine, uint64_t sum, uint64_t expected)
{
    if (sum != expected) check(bench_fail("%s returned wrong entries", engine->name));
}

static inline uint64_t sample(const bench_entry *entry)
{
    uint64_t key, value;

    if (entry->key.size != KEY_SIZE || entry->value.size != VALUE_SIZE) return 0;
    memcpy(&key, (const char *)entry->key.data + KEY_SIZE - sizeof key, sizeof key);
    memcpy(&value, entry->value.data, sizeof value);
    return key ^ value;
}

static uint64_t seek_target(const struct data *data, uint64_t i)
{
    return bench_generator_random(&data->generator, 0, i) % (data->generator.count - NEXTS);
}

static void compute_sums(struct data *data)
{
    unsigned char key[KEY_SIZE], value[VALUE_SIZE];
    const bench_entry entry = {{key, sizeof key}, {value, sizeof value}};
    uint64_t *before = calloc(data->generator.count + 1, sizeof *before);

    if (!before) check(bench_fail("out of memory"));
    for (uint64_t i = 0; before && i < data->generator.count; i++) {
        data->digest += bench_generator_digest(&data->generator, 2 * i, 1, key, value);
        data->scan_sum += sample(&entry);
        before[i + 1] = data->scan_sum;
    }
    for (uint64_t i = 0; before && i < data->seeks; i++)
        data->seek_sum += before[seek_target(data, i) + NEXTS + 1] - before[seek_target(data, i)];
    free(before);
}

/* ---- phases: each returns its number of operations ----------------------------------------- */

static uint64_t load(const bench_engine *engine, bench_session *session, const struct data *data)
{
    bench_answer (*put)(bench_session *, bench_bytes, bench_bytes) =
        engine->append ? engine->append : engine->put;
    unsigned char key[KEY_SIZE], value[VALUE_SIZE];
    const uint64_t count = data->generator.count;

    for (uint64_t i = 0; i < count;) {
        check(engine->write_begin(session));
        for (unsigned k = 0; k < BATCH && i < count; k++, i++) {
            bench_generator_key(&data->generator, i, key);
            bench_generator_value(&data->generator, i, 1, value);
            check(put(session, (bench_bytes){key, sizeof key}, (bench_bytes){value, sizeof value}));
        }
        check(engine->write_commit(session));
    }
    return count;
}

/* Adds up the digests of all entries, or only their samples. */
static inline uint64_t scan_once(const bench_engine *engine, bench_session *session, bool digests)
{
    const bench_bytes none = {NULL, 0};
    bench_entry e;
    bench_answer answer;
    uint64_t sum = 0;

    check(engine->cursor_open(session));
    for (answer = engine->cursor_move(session, BENCH_FIRST, none, &e); answer == BENCH_OK;
         answer = engine->cursor_move(session, BENCH_NEXT, none, &e))
        sum += digests ? bench_digest(e.key.data, e.key.size, e.value.data, e.value.size)
                       : sample(&e);
    if (answer != BENCH_END) check(answer);
    engine->cursor_close(session);
    return sum;
}

static uint64_t scan(const bench_engine *engine, bench_session *session, const struct data *data)
{
    for (unsigned i = 0; i < SCANS; i++)
        check_sum(engine, scan_once(engine, session, false), data->scan_sum);
    return SCANS * data->generator.count;
}

static uint64_t seek(const bench_engine *engine, bench_session *session, const struct data *data)
{
    unsigned char key[KEY_SIZE];
    bench_entry entry;
    uint64_t sum = 0;

    for (uint64_t i = 0; i < data->seeks; i++) {
        bench_generator_key(&data->generator, seek_target(data, i), key);
        check(engine->cursor_open(session));
        for (unsigned k = 0; k <= NEXTS; k++) {
            check(engine->cursor_move(session, k ? BENCH_NEXT : BENCH_SEEK,
                                      (bench_bytes){key, sizeof key}, &entry));
            sum += sample(&entry);
        }
        engine->cursor_close(session);
    }
    check_sum(engine, sum, data->seek_sum);
    return data->seeks;
}

/* ---- running and reporting ---------------------------------------------------------------- */

static void run_round(const bench_engine *engine, const char *folder, const struct data *data,
                      unsigned round, struct timing timings[PHASES])
{
    static uint64_t (*const run[PHASES])(const bench_engine *, bench_session *,
                                         const struct data *) = {load, scan, seek};
    const uint64_t count = data->generator.count;
    const bench_setup setup = {.directory = folder, .cache_policy = "", .threads = 1,
                               .cache_bytes = count * CACHE_BYTES_PER_ENTRY + (64 << 20),
                               .data_bytes = count * (KEY_SIZE + VALUE_SIZE),
                               .value_size = VALUE_SIZE, .durability = BENCH_DURABILITY_NONE};
    bench_session *session;
    bench_db *db;

    if (!bench_directory_make(folder)) check(bench_fail("cannot create %s", folder));
    check(engine->open(&setup, &db));
    for (unsigned phase = 0; phase < PHASES; phase++) {
        uint64_t wall, cpu;
        double operations;

        if (phase == SCAN) check(engine->settle(db));
        check(engine->session_open(db, &session));
        if (phase == SCAN) check_sum(engine, scan_once(engine, session, true), data->digest);
        wall = bench_now_ns();
        cpu = bench_clock(CLOCK_PROCESS_CPUTIME_ID);
        operations = (double)run[phase](engine, session, data);
        timings[phase].cpu_ns[round] =
            (double)(bench_clock(CLOCK_PROCESS_CPUTIME_ID) - cpu) / operations;
        timings[phase].rate[round] = operations * 1e9 / (double)(bench_now_ns() - wall);
        engine->session_close(session);
    }
    check(engine->close(db));
    if (!bench_directory_remove(folder)) check(bench_fail("cannot remove %s", folder));
}

static void report(const struct data *data, struct timing timings[ENGINES][PHASES])
{
    printf("%llu entries, medians of %d rounds. CPU time per operation is in parentheses.\n\n"
           "| operations per second | sdb | LMDB | ratio | target |\n|---|--:|--:|--:|--:|\n",
           (unsigned long long)data->generator.count, ROUNDS);
    for (unsigned phase = 0; phase < PHASES; phase++) {
        printf("| %s ", phases[phase].name);
        for (unsigned e = 0; e < ENGINES; e++)
            printf("| %.2fM (%.1f ns) ", bench_median(timings[e][phase].rate, ROUNDS) / 1e6,
                   bench_median(timings[e][phase].cpu_ns, ROUNDS));
        if (ENGINES > 1)
            printf("| %.2f ", bench_median(timings[0][phase].rate, ROUNDS) /
                                  bench_median(timings[ENGINES - 1][phase].rate, ROUNDS));
        else
            printf("| skipped: built without LMDB | ");
        printf("| %.1f |\n", phases[phase].target);
    }
}

int main(int argc, char **argv)
{
    struct data data = {.generator = {.seed = 1, .key_size = KEY_SIZE, .value_size = VALUE_SIZE}};
    struct timing timings[ENGINES][PHASES];
    char folder[4096], *end = NULL;

    if (argc == 3) data.generator.count = strtoull(argv[2], &end, 10);
    if (!end || *end || data.generator.count < COUNT_MIN || data.generator.count > COUNT_MAX ||
        snprintf(folder, sizeof folder, "%s/ordered", argv[1]) >= (int)sizeof folder) {
        (void)fprintf(stderr, "usage: ordered_bench FOLDER COUNT, with COUNT from %d to %d\n",
                      COUNT_MIN, COUNT_MAX);
        return 2;
    }
    data.seeks = data.generator.count / ENTRIES_PER_SEEK;
    compute_sums(&data);
    for (unsigned round = 0; round < ROUNDS; round++)
        for (unsigned e = 0; e < ENGINES; e++)
            run_round(engines[e], folder, &data, round, timings[e]);
    report(&data, timings);
    return 0;
}
