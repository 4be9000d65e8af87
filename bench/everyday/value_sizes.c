/* SPDX-License-Identifier: Apache-2.0 */
/*
 * value_sizes.c: gets and cursors for values of 16 bytes to 1 MiB, beside LMDB and RocksDB.
 *
 *     value_sizes FOLDER MEGABYTES
 *
 * For each size, each engine loads that much data (16-byte keys, at most COUNT_MAX entries) without
 * syncing, and gets a cache that holds it. An untimed pass verifies every byte and warms the cache.
 * The engines then take turns at timed phases, and the table has the medians of the rounds:
 * random gets in one read transaction that read one byte of each cache line, the same gets reading
 * only 8 bytes, and scans that read 8 bytes of each value. The last phase is a first pass: the
 * database is reopened, with its file in the kernel's cache, and each value is read once, whole.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bench/engine.h"
#include "bench/generator.h"
#include "bench/measure.h"

enum { KEY_SIZE = 16, COUNT_MAX = 1000000, BATCH_BYTES = 1 << 20, CACHE_LINE = 64, ROUNDS = 5 };
enum { SHORT_READS = 200000, MEGABYTES_MAX = 4096 };
enum phase { GET_ALL, GET_START, SCAN_START, GET_FIRST, PHASES };

extern const bench_engine bench_engine_sdb, bench_engine_lmdb, bench_engine_rocksdb;

static const bench_engine *const engines[] = {
    &bench_engine_sdb,
#ifdef HAVE_LMDB
    &bench_engine_lmdb,
#endif
#ifdef HAVE_ROCKSDB
    &bench_engine_rocksdb,
#endif
};
enum { ENGINES = sizeof engines / sizeof(const bench_engine *) };

static const size_t value_sizes[] = {16, 256, 1024, 4096, 32768, 262144, 1048576};
static const char *const phase_names[PHASES] = {"get, read all", "get, read 8 bytes",
                                                "cursor, read 8 bytes", "get, first pass"};

struct store {
    const bench_engine *engine;
    char folder[4096];
    bench_db *db;
    bench_session *session;
    double ns[PHASES][ROUNDS]; /* for one operation */
};

static void check(bench_answer answer)
{
    if (answer == BENCH_OK) return;
    (void)fprintf(stderr, "value_sizes: %s\n",
                  answer == BENCH_END ? "an entry is missing" : bench_errmsg());
    exit(1);
}

static void load(const struct store *s, const bench_generator *data)
{
    static unsigned char value[BENCH_VALUE_MAX];
    unsigned char key[KEY_SIZE];

    for (uint64_t i = 0; i < data->count;) {
        check(s->engine->write_begin(s->session));
        for (size_t bytes = 0; bytes < BATCH_BYTES && i < data->count; i++) {
            bench_generator_key(data, i, key);
            bench_generator_value(data, i, 1, value);
            check(s->engine->put(s->session, (bench_bytes){key, sizeof key},
                                 (bench_bytes){value, data->value_size}));
            bytes += KEY_SIZE + data->value_size;
        }
        check(s->engine->write_commit(s->session));
    }
}

static void verify(const struct store *s, const bench_generator *data)
{
    static unsigned char expected[BENCH_VALUE_MAX];
    unsigned char key[KEY_SIZE];
    bench_bytes value;

    check(s->engine->read_begin(s->session));
    for (uint64_t i = 0; i < data->count; i++) {
        bench_generator_key(data, i, key);
        bench_generator_value(data, i, 1, expected);
        check(s->engine->get(s->session, (bench_bytes){key, sizeof key}, &value));
        if (value.size != data->value_size || memcmp(value.data, expected, value.size) != 0)
            check(bench_fail("%s returned a wrong value", s->engine->name));
    }
    s->engine->read_end(s->session);
}

static void open_store(struct store *s, const bench_generator *data)
{
    const uint64_t bytes = data->count * (KEY_SIZE + data->value_size);
    const bench_setup setup = {.directory = s->folder, .cache_policy = "", .threads = 1,
                               .cache_bytes = 4 * bytes + (64 << 20), .data_bytes = bytes,
                               .value_size = data->value_size, .durability = BENCH_DURABILITY_NONE};

    check(s->engine->open(&setup, &s->db));
    check(s->engine->session_open(s->db, &s->session));
}

static void create_store(struct store *s, const bench_generator *data)
{
    if (!bench_directory_make(s->folder)) check(bench_fail("cannot create %s", s->folder));
    open_store(s, data);
    load(s, data);
    s->engine->session_close(s->session);
    check(s->engine->settle(s->db));
    check(s->engine->session_open(s->db, &s->session));
    verify(s, data);
}

static void close_store(struct store *s)
{
    s->engine->session_close(s->session);
    check(s->engine->close(s->db));
}

static void remove_store(struct store *s)
{
    close_store(s);
    if (!bench_directory_remove(s->folder)) check(bench_fail("cannot remove %s", s->folder));
}

static inline uint64_t look_at(bench_bytes value, bool reads_all)
{
    uint64_t sum;

    memcpy(&sum, value.data, sizeof sum);
    for (size_t at = CACHE_LINE; reads_all && at < value.size; at += CACHE_LINE)
        sum += ((const unsigned char *)value.data)[at];
    return sum + value.size;
}

/* The phases return their number of operations, and add what they have read to *sum. */
static uint64_t get_at_random(const struct store *s, const bench_generator *data, bool reads_all,
                              unsigned stream, uint64_t *sum)
{
    const uint64_t count = reads_all && data->count < SHORT_READS ? data->count : SHORT_READS;
    unsigned char key[KEY_SIZE];
    bench_bytes value;

    check(s->engine->read_begin(s->session));
    for (uint64_t i = 0; i < count; i++) {
        bench_generator_key(data, bench_generator_random(data, stream, i) % data->count, key);
        check(s->engine->get(s->session, (bench_bytes){key, sizeof key}, &value));
        *sum += look_at(value, reads_all);
    }
    s->engine->read_end(s->session);
    return count;
}

static uint64_t get_each_once(const struct store *s, const bench_generator *data, unsigned round,
                              uint64_t *sum)
{
    unsigned char key[KEY_SIZE];
    bench_order order;
    bench_bytes value;

    bench_order_init(&order, data, round, false);
    check(s->engine->read_begin(s->session));
    for (uint64_t i = 0; i < data->count; i++) {
        bench_generator_key(data, bench_order_at(&order, i), key);
        check(s->engine->get(s->session, (bench_bytes){key, sizeof key}, &value));
        *sum += look_at(value, true);
    }
    s->engine->read_end(s->session);
    return data->count;
}

static uint64_t scan(const struct store *s, uint64_t *sum)
{
    const bench_bytes none = {NULL, 0};
    uint64_t count = 0;

    while (count < SHORT_READS) {
        bench_answer answer;
        bench_entry entry;

        check(s->engine->cursor_open(s->session));
        check(s->engine->cursor_move(s->session, BENCH_FIRST, none, &entry));
        do {
            *sum += look_at(entry.value, false);
            count++;
        } while ((answer = s->engine->cursor_move(s->session, BENCH_NEXT, none, &entry)) ==
                 BENCH_OK);
        if (answer != BENCH_END) check(answer);
        s->engine->cursor_close(s->session);
    }
    return count;
}

static void run_phase(struct store stores[ENGINES], const bench_generator *data, enum phase phase,
                      unsigned round)
{
    uint64_t sums[ENGINES] = {0};

    for (unsigned e = 0; e < ENGINES; e++) {
        struct store *s = &stores[e];
        uint64_t start, count;

        if (phase == GET_FIRST) {
            close_store(s);
            open_store(s, data);
        }
        start = bench_now_ns();
        if (phase == SCAN_START) count = scan(s, &sums[e]);
        else if (phase == GET_FIRST) count = get_each_once(s, data, round, &sums[e]);
        else count = get_at_random(s, data, phase == GET_ALL, phase * ROUNDS + round, &sums[e]);
        s->ns[phase][round] = (double)(bench_now_ns() - start) / (double)count;
        if (sums[e] != sums[0]) check(bench_fail("%s and sdb disagree", engines[e]->name));
    }
}

static void print_row(struct store stores[ENGINES], size_t value_size, enum phase phase)
{
    printf("| %zu | %s ", value_size, phase_names[phase]);
    for (unsigned e = 0; e < ENGINES; e++) {
        const double ns = bench_median(stores[e].ns[phase], ROUNDS);

        printf("| %.0f ", ns);
        if (e) printf("| %.2f ", ns / bench_median(stores[0].ns[phase], ROUNDS));
    }
    printf("|\n");
    (void)fflush(stdout);
}

static void print_header(void)
{
    char version[100];

    printf("| value, bytes | work | sdb, ns ");
    for (unsigned e = 1; e < ENGINES; e++) {
        engines[e]->version(version, sizeof version);
        printf("| %s %s, ns | ratio ", engines[e]->name, version);
    }
    printf("|\n|--:|---|--:|");
    for (unsigned e = 1; e < ENGINES; e++) printf("--:|--:|");
    printf("\n");
}

int main(int argc, char **argv)
{
    static struct store stores[ENGINES];
    char *end = NULL;
    const uint64_t megabytes = argc == 3 ? strtoull(argv[2], &end, 10) : 0;

    if (!end || *end || megabytes < 1 || megabytes > MEGABYTES_MAX) {
        (void)fprintf(stderr, "usage: value_sizes FOLDER MEGABYTES, up to %d\n", MEGABYTES_MAX);
        return 2;
    }
    print_header();
    for (size_t i = 0; i < sizeof value_sizes / sizeof *value_sizes; i++) {
        const uint64_t count = (megabytes << 20) / value_sizes[i];
        const bench_generator data = {.seed = bench_new_seed(),
                                      .count = count < COUNT_MAX ? count : COUNT_MAX,
                                      .key_size = KEY_SIZE, .value_size = value_sizes[i]};

        for (unsigned e = 0; e < ENGINES; e++) {
            stores[e].engine = engines[e];
            (void)snprintf(stores[e].folder, sizeof stores[e].folder, "%s/%s", argv[1],
                           engines[e]->name);
            create_store(&stores[e], &data);
        }
        for (enum phase phase = GET_ALL; phase < PHASES; phase++) {
            for (unsigned round = 0; round < ROUNDS; round++)
                run_phase(stores, &data, phase, round);
            print_row(stores, value_sizes[i], phase);
        }
        for (unsigned e = 0; e < ENGINES; e++) remove_store(&stores[e]);
    }
    return 0;
}
