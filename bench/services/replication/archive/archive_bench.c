/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_bench.c URL: write throughput with and without an archive, and the lag of a replica.
 *
 * All archive settings are the defaults. A workload runs on two open databases, one of which has an
 * archive, in alternating slices, so that a drift of the disk hits both alike. Each slice of the
 * archived one includes the wait until its last commit is in the bucket. The archive is then
 * restored, and must have every row. Keys are 16 bytes in random order; values are 100 bytes, of
 * which half is random.
 */
#include <pthread.h>
#include <sdb/archive.h>
#include <sdb/sdb.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { SLICES = 10, THREADS_MAX = 8, LAG_SAMPLES = 400, PATIENCE_MS = 60000 };

static const double slice_seconds = 1.0;

struct workload {
    const char *name;
    sdb_durability durability;
    unsigned threads, rows; /* rows in each commit */
};

static const struct workload workloads[] = {
    {"durable commits of 1 row, 1 thread", SDB_DURABILITY_FULL, 1, 1},
    {"durable commits of 1 row, 8 threads", SDB_DURABILITY_FULL, THREADS_MAX, 1},
    {"durable commits of 100 rows", SDB_DURABILITY_FULL, 1, 100},
    {"commits of 1 row, synced every 100 ms", SDB_DURABILITY_GROUP, 1, 1},
};

struct subject {
    const struct workload *workload;
    sdb_db *db;
    sdb_keyspace *keyspace;
    _Atomic uint64_t rows;
    double stop, seconds;
};

static void check(sdb_status status)
{
    if (status == SDB_OK) return;
    (void)fprintf(stderr, "archive_bench: %s\n", sdb_errmsg());
    exit(EXIT_FAILURE);
}

static double now(void)
{
    struct timespec time;

    (void)clock_gettime(CLOCK_MONOTONIC, &time);
    return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

static uint64_t scramble(uint64_t n)
{
    n = (n ^ n >> 31) * 0x9e3779b97f4a7c15u;
    return n ^ n >> 29;
}

static void commit_rows(struct subject *subject, unsigned count)
{
    const uint64_t first = atomic_fetch_add(&subject->rows, count);
    uint64_t value[13] = {0};
    sdb_txn *txn;

    check(sdb_txn_begin(subject->db, SDB_TXN_BATCH, &txn));
    for (uint64_t row = first; row < first + count; row++) {
        const uint64_t key[2] = {scramble(row), row};

        for (unsigned i = 0; i < 6; i++) value[i] = scramble(scramble(row * 6 + i));
        check(sdb_put(txn, subject->keyspace, (sdb_slice){key, sizeof key},
                      (sdb_slice){value, 100}));
    }
    check(sdb_txn_commit(txn));
}

static uint64_t count_rows(sdb_db *db)
{
    sdb_keyspace *keyspace;
    sdb_txn *txn;
    uint64_t count;

    check(sdb_keyspace_open(db, "rows", SDB_KEYSPACE_MUST_EXIST, &keyspace));
    check(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    check(sdb_count(txn, keyspace, NULL, &count));
    sdb_txn_abort(txn);
    return count;
}

/* `url` may be NULL. */
static void open_subject(struct subject *subject, const char *path, const char *url)
{
    sdb_archive_options archive = SDB_ARCHIVE_OPTIONS_INIT;
    sdb_options options = SDB_OPTIONS_INIT;

    options.durability = subject->workload->durability;
    archive.url = url;
    check(url ? sdb_archive_open(path, &options, &archive, &subject->db)
              : sdb_open(path, &options, &subject->db));
    check(sdb_keyspace_open(subject->db, "rows", 0, &subject->keyspace));
}

/* ---- throughput --------------------------------------------------------------------------- */

static void *write_rows(void *context)
{
    struct subject *subject = context;

    while (now() < subject->stop) commit_rows(subject, subject->workload->rows);
    return NULL;
}

static void run_slice(struct subject *subject, bool is_archived)
{
    const unsigned count = subject->workload->threads;
    const double begun = now();
    pthread_t threads[THREADS_MAX];

    subject->stop = begun + slice_seconds;
    for (unsigned i = 0; i < count; i++)
        if (pthread_create(&threads[i], NULL, write_rows, subject) != 0) exit(EXIT_FAILURE);
    for (unsigned i = 0; i < count; i++) (void)pthread_join(threads[i], NULL);
    check(is_archived ? sdb_archive_flush(subject->db, PATIENCE_MS) : sdb_sync(subject->db));
    subject->seconds += now() - begun;
}

static void verify_archive(const char *url, uint64_t rows)
{
    sdb_db *db;

    check(sdb_archive_restore(url, NULL, "restored.sdb", NULL, NULL));
    check(sdb_open("restored.sdb", NULL, &db));
    if (count_rows(db) != rows) {
        (void)fprintf(stderr, "archive_bench: %s does not have all rows\n", url);
        exit(EXIT_FAILURE);
    }
    check(sdb_close(db));
    (void)remove("restored.sdb");
}

static void measure_throughput(const struct workload *workload, const char *url)
{
    struct subject plain = {.workload = workload}, archived = {.workload = workload};
    sdb_archive_status status = {.size = sizeof status};
    double without, with;

    open_subject(&plain, "plain.sdb", NULL);
    open_subject(&archived, "archived.sdb", url);
    for (unsigned i = 0; i < 2 * SLICES; i++) {
        const bool is_archived = (i + i / 2) % 2; /* each goes first in turn */

        run_slice(is_archived ? &archived : &plain, is_archived);
    }
    sdb_archive_stat(archived.db, &status);
    check(sdb_close(plain.db));
    check(sdb_close(archived.db));
    (void)remove("plain.sdb");
    (void)remove("archived.sdb");
    verify_archive(url, archived.rows);
    without = (double)plain.rows / plain.seconds;
    with = (double)archived.rows / archived.seconds;
    (void)printf("| %s | %.0f | %.0f | %.1f %% | %.1f |\n", workload->name, without, with,
                 100 * (1 - with / without), (double)status.bytes / archived.seconds / 1e6);
    (void)fflush(stdout);
}

/* ---- lag ---------------------------------------------------------------------------------- */

static int compare_doubles(const void *left, const void *right)
{
    const double *a = left, *b = right;

    return (*a > *b) - (*a < *b);
}

/* One commit every 10 ms. The lag runs from its return until a read on the replica finds it. */
static void measure_lag(const char *url)
{
    const struct timespec pause = {0, 1000000};
    sdb_archive_options archive = SDB_ARCHIVE_OPTIONS_INIT;
    struct subject writer = {.workload = &workloads[0]};
    double times[LAG_SAMPLES] = {0}, begun;
    sdb_db *replica;

    open_subject(&writer, "writer.sdb", url);
    check(sdb_archive_flush(writer.db, PATIENCE_MS));
    archive.url = url;
    archive.mode = SDB_ARCHIVE_FOLLOW;
    check(sdb_archive_open("replica.sdb", NULL, &archive, &replica));
    begun = now();
    for (uint64_t seen = 0; seen < LAG_SAMPLES; (void)nanosleep(&pause, NULL)) {
        if (writer.rows < LAG_SAMPLES && now() >= begun + (double)writer.rows * 0.01) {
            commit_rows(&writer, 1);
            times[writer.rows - 1] = now();
        }
        for (const uint64_t count = count_rows(replica); seen < count; seen++)
            times[seen] = now() - times[seen];
        if (now() > begun + PATIENCE_MS / 1e3) check(sdb_archive_flush(replica, 0));
    }
    check(sdb_close(replica));
    check(sdb_close(writer.db));
    qsort(times, LAG_SAMPLES, sizeof *times, compare_doubles);
    (void)printf("\n| Replica lag, 100 commits/s | Median | 99th percentile | Max |\n"
                 "|---|--:|--:|--:|\n| seconds | %.3f | %.3f | %.3f |\n", times[LAG_SAMPLES / 2],
                 times[LAG_SAMPLES * 99 / 100], times[LAG_SAMPLES - 1]);
}

int main(int argc, char **argv)
{
    char url[1024];

    if (argc != 2) {
        (void)fputs("usage: archive_bench s3://BUCKET[/PREFIX], in an empty folder\n", stderr);
        return 2;
    }
    (void)puts("| Workload | Rows/s, no archive | Rows/s, archived | Cost | MB/s uploaded |\n"
               "|---|--:|--:|--:|--:|");
    for (size_t i = 0; i < sizeof workloads / sizeof *workloads; i++) {
        (void)snprintf(url, sizeof url, "%s/throughput-%zu", argv[1], i);
        measure_throughput(&workloads[i], url);
    }
    (void)snprintf(url, sizeof url, "%s/lag", argv[1]);
    measure_lag(url);
    return EXIT_SUCCESS;
}
