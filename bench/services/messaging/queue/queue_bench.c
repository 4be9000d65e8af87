/* SPDX-License-Identifier: Apache-2.0 */
/*
 * queue_bench.c: the C API of work queues, on one thread, with bodies of 100 bytes.
 *
 *     queue_bench NEW_FILE [BACKLOG]
 *
 * The first table times a receive and its acknowledgement, as two commits without a sync, while
 * untimed sends keep the backlog constant. The second has rates with a sync in every commit.
 */
#include <sdb/message_queue.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>

enum { BODY_BYTES = 100, CACHE_MIB = 64, SMALL_BACKLOG = 1000, TAKES = 50000, ROUND = 100 };

static sdb_db *db;

static void check(sdb_status status)
{
    if (status == SDB_OK) return;
    (void)fprintf(stderr, "queue_bench: %s: %s\n", sdb_status_name(status), sdb_errmsg());
    exit(1);
}

static double seconds(clockid_t clock)
{
    struct timespec now;

    clock_gettime(clock, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void send_batch(unsigned count)
{
    static uint64_t noise = 1;
    uint64_t body[BODY_BYTES / 8 + 1];
    sdb_txn *txn;

    check(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    while (count--) {
        for (size_t i = 0; i < sizeof body / sizeof *body; i++)
            body[i] = noise = noise * 6364136223846793005u + 1;
        check(sdb_mq_send(db, txn, "work", (sdb_slice){body, BODY_BYTES}, NULL, NULL));
    }
    check(sdb_txn_commit(txn));
}

static void consume_batch(unsigned count)
{
    sdb_mq_batch *batch;
    sdb_txn *txn;

    check(sdb_mq_receive(db, NULL, "work", count, 0, &batch));
    check(sdb_mq_batch_count(batch) == count ? SDB_OK : SDB_END);
    check(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    for (unsigned i = 0; i < count; i++)
        check(sdb_mq_ack(db, txn, "work", sdb_mq_batch_at(batch, i)->receipt));
    check(sdb_txn_commit(txn));
    sdb_mq_batch_free(batch);
}

static void reopen(const char *path, sdb_durability durability)
{
    const sdb_options options = {.size = sizeof options, .cache_bytes = CACHE_MIB << 20,
                                 .durability = durability};

    if (db) check(sdb_close(db));
    check(sdb_open(path, &options, &db));
    check(sdb_mq_create(db, NULL, "work", NULL));
}

static void report_backlog(const char *path, unsigned backlog)
{
    double elapsed = 0, cpu = 0;
    struct rusage usage;
    struct stat file;

    check(sdb_checkpoint(db));
    for (unsigned taken = 0; taken < TAKES; taken += ROUND) {
        elapsed -= seconds(CLOCK_MONOTONIC);
        cpu -= seconds(CLOCK_PROCESS_CPUTIME_ID);
        for (unsigned i = 0; i < ROUND; i++) consume_batch(1);
        cpu += seconds(CLOCK_PROCESS_CPUTIME_ID);
        elapsed += seconds(CLOCK_MONOTONIC);
        send_batch(ROUND);
    }
    check(getrusage(RUSAGE_SELF, &usage) || stat(path, &file) ? SDB_IO : SDB_OK);
    printf("| %u | %.1f | %.1f | %ld | %ld |\n", backlog, elapsed * 1e6 / TAKES, cpu * 1e6 / TAKES,
           usage.ru_maxrss >> 10, (long)(file.st_size >> 20));
}

static double rate(void (*run)(unsigned count), unsigned batch)
{
    enum { COMMITS = 200 };
    const double start = seconds(CLOCK_MONOTONIC);

    for (unsigned i = 0; i < COMMITS; i++) run(batch);
    return COMMITS * batch / (seconds(CLOCK_MONOTONIC) - start);
}

int main(int argc, char **argv)
{
    const unsigned long wanted = argc > 2 ? strtoul(argv[2], NULL, 10) : 10000000;
    unsigned backlog = SMALL_BACKLOG;

    if (argc < 2) {
        (void)fprintf(stderr, "usage: queue_bench NEW_FILE [BACKLOG]\n");
        return 2;
    }
    printf("| queue backlog | receive and ack, µs | CPU µs | peak RSS with a %d MiB cache, MiB | "
           "file, MiB |\n|---:|---:|---:|---:|---:|\n", CACHE_MIB);
    reopen(argv[1], SDB_DURABILITY_NONE);
    send_batch(SMALL_BACKLOG);
    report_backlog(argv[1], backlog);
    for (; backlog < wanted; backlog += SMALL_BACKLOG) send_batch(SMALL_BACKLOG);
    report_backlog(argv[1], backlog);

    printf("\n| messages per synced commit | sent/s | received and acknowledged/s |\n"
           "|---:|---:|---:|\n");
    reopen(argv[1], SDB_DURABILITY_FULL);
    for (unsigned batch = 1; batch <= SDB_MQ_BATCH_MAX; batch *= 10) {
        printf("| %u | %.0f |", batch, rate(send_batch, batch));
        printf(" %.0f |\n", rate(consume_batch, batch));
    }
    check(sdb_close(db));
    return 0;
}
