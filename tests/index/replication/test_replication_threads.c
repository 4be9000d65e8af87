/* SPDX-License-Identifier: Apache-2.0 */
/* test_replication_threads.c: blocking commits from many threads, and guests of a shared file. */
#include <glob.h>
#include <pthread.h>
#include <sdb/replication.h>
#include <sdb/sync.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/sql/sql_fixture.h"

enum { WRITERS = 4, ACCOUNTS = 5 };

struct queued {
    uint64_t term;
    sdb_slice entry;
    void *memory;
};

static struct kv_folder folder;
static sdb_db *dbs[2];
static sdb_replication *members[2];
static sdb_queue *queue;
static pthread_t applier;
static _Atomic uint64_t last_index;

static sdb_status replicate(void *context, uint64_t term, sdb_slice entry)
{
    void *copy = malloc(entry.size);
    const struct queued queued = {term, {copy, entry.size}, copy};

    (void)context;
    if (!copy) return SDB_NOMEM;
    memcpy(copy, entry.data, entry.size);
    if (sdb_queue_put(queue, &queued, 1, SDB_FOREVER)) return SDB_OK;
    free(copy);
    return SDB_BUSY;
}

/* The follower comes first, so that it has a commit when that returns. */
static void *apply_all(void *context)
{
    struct queued queued;

    while (sdb_queue_take(queue, &queued, 1, SDB_FOREVER)) {
        const sdb_position position = {queued.term, ++last_index};

        for (unsigned i = 0; i < 2; i++)
            MUST(sdb_replication_apply(members[(queued.term + i) % 2], position, queued.entry));
        free(queued.memory);
    }
    return context;
}

static sdb_db *open_shared(const char *name)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db;

    options.flags = SDB_OPEN_SHARED;
    OK(sdb_open(kv_in(&folder, name), &options, &db));
    return db;
}

/* Member 0 leads odd terms, and member 1 even ones. */
static void set_up(void)
{
    const sdb_replication_options options = {.size = sizeof options, .replicate = replicate,
                                             .timeout_ms = 60000};
    const sdb_queue_options room = {.size = sizeof room, .element_size = sizeof(struct queued),
                                    .capacity = 1024};

    kv_folder_make(&folder);
    OK(sdb_queue_new(NULL, &room, &queue));
    for (unsigned i = 0; i < 2; i++) {
        dbs[i] = open_shared(i ? "b.sdb" : "a.sdb");
        OK(sdb_replication_open(dbs[i], &options, &members[i]));
    }
    OK(sdb_replication_lead(members[0], SDB_ROLE_LEADER, 1));
    ck_assert_int_eq(pthread_create(&applier, NULL, apply_all, NULL), 0);
}

/* A leader's background merges commit too, and so use the queue until replication is closed. */
static void tear_down(void)
{
    struct queued queued;

    sdb_queue_close(queue);
    ck_assert_int_eq(pthread_join(applier, NULL), 0);
    for (unsigned i = 0; i < 2; i++) {
        sdb_replication_close(members[i]);
        OK(sdb_close(dbs[i]));
    }
    while (sdb_queue_take(queue, &queued, 1, SDB_FOREVER)) free(queued.memory);
    sdb_queue_free(queue);
    kv_folder_remove(&folder);
}

static int take_total(void *context, sdb_stmt *row)
{
    *(int64_t *)context = sdb_stmt_int(row, 0);
    return 0;
}

static void *transfer(void *context)
{
    const unsigned number = *(const unsigned *)context, rounds = suite_count(120, 1000);
    sdb_sql *sql, *follower;
    char text[256];

    MUST(sdb_sql_open(dbs[0], NULL, &sql));
    MUST(sdb_sql_open(dbs[1], NULL, &follower));
    for (unsigned i = 0; i < rounds; i++) {
        const unsigned from = (number + i) % ACCOUNTS, to = (from + 1 + i % 3) % ACCOUNTS;
        int64_t total = -1;

        (void)snprintf(text, sizeof text, "UPDATE account SET moves = moves + 1, balance = balance "
                       "+ iif(id = %u, -3, 3) WHERE id IN (%u, %u); INSERT INTO note VALUES "
                       "('moved w%u')", from, from, to, number);
        MUST(sdb_sql_exec(sql, text, NULL, NULL));
        MUST(sdb_sql_exec(follower, "SELECT sum(balance) FROM account", take_total, &total));
        ck_assert_int_eq(total, 0);
    }
    sdb_sql_close(follower);
    sdb_sql_close(sql);
    return NULL;
}

START_TEST(concurrent_writers_lose_no_update)
{
    pthread_t threads[WRITERS];
    unsigned numbers[WRITERS];
    char wanted[64];
    sdb_sql *sql;

    OK(sdb_sql_open(dbs[0], NULL, &sql));
    DO("CREATE TABLE account(id INTEGER PRIMARY KEY, balance, moves); INSERT INTO account SELECT "
       "value, 0, 0 FROM generate_series(0, 4); CREATE TABLE note(body); CREATE INDEX note_text "
       "ON note USING fulltext(body)");
    sdb_sql_close(sql);
    for (unsigned i = 0; i < WRITERS; i++) {
        numbers[i] = i;
        ck_assert_int_eq(pthread_create(&threads[i], NULL, transfer, &numbers[i]), 0);
    }
    for (unsigned i = 0; i < WRITERS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    (void)snprintf(wanted, sizeof wanted, "%u;%u", 2 * WRITERS * suite_count(120, 1000),
                   WRITERS * suite_count(120, 1000));
    OK(sdb_sql_open(dbs[1], NULL, &sql));
    GIVES("SELECT sum(moves) FROM account; SELECT count(*) FROM note WHERE note MATCH 'moved'",
          wanted);
    sdb_sql_close(sql);
}
END_TEST

START_TEST(guests_write_through_the_leader_only)
{
    static const char count[] = "SELECT count(*), sum(v) FROM s";
    sdb_db *guests[2] = {open_shared("a.sdb"), open_shared("b.sdb")};
    sdb_replication *refused;
    sdb_sql *sql, *other;

    SAYS(sdb_replication_open(guests[1], NULL, &refused), SDB_BUSY, "another process");
    OK(sdb_sql_open(guests[0], NULL, &other));
    OK(sdb_sql_open(guests[1], NULL, &sql));
    ck_assert_str_eq(sql_rows(other, "CREATE TABLE s(at TIMESTAMP, host TEXT, v INT) ENGINE = "
                                     "SERIES; INSERT INTO s VALUES ('2024-01-01', 'a', 1)"), "");
    GIVES(count, "1|1");
    ck_assert_str_eq(sql_rows(other, "INSERT INTO s VALUES ('2024-01-02', 'b', 2)"), "");
    GIVES(count, "2|3");
    BALKS("INSERT INTO s VALUES ('2024-01-03', 'c', 4)", "not the leader");
    BALKS("CREATE TABLE t(a)", "not the leader");
    sdb_replication_follow(members[0], NULL);
    OK(sdb_replication_lead(members[1], SDB_ROLE_LEADER, 2));
    DO("INSERT INTO s VALUES ('2024-01-03', 'c', 4)");
    ck_assert_str_eq(sql_rows(other, count), "3|7");
    GIVES("PRAGMA integrity_check", "ok");
    sdb_sql_close(other);
    sdb_sql_close(sql);
    OK(sdb_close(guests[0]));
    OK(sdb_close(guests[1]));
}
END_TEST

START_TEST(snapshots_of_an_in_memory_database_are_private)
{
    const mode_t old_mask = umask(0);
    char temporary[] = "transfers-XXXXXX", pattern[sizeof temporary + 2];
    sdb_transfer *incoming, *outgoing;
    sdb_replication *replication;
    sdb_transfer_info info;
    struct stat facts;
    sdb_db *memory;
    uint64_t offset;
    glob_t found;

    ck_assert_ptr_nonnull(mkdtemp(temporary));
    ck_assert_int_eq(setenv("TMPDIR", temporary, 1), 0);
    OK(sdb_open(":memory:", NULL, &memory));
    OK(sdb_replication_open(memory, NULL, &replication));
    OK(sdb_transfer_create(replication, &info, &outgoing));
    (void)snprintf(pattern, sizeof pattern, "%s/*", temporary);
    ck_assert_int_eq(glob(pattern, 0, NULL, &found), 0);
    ck_assert_int_eq(stat(found.gl_pathv[0], &facts), 0);
    ck_assert_uint_eq(facts.st_mode & 0777, 0700);
    globfree(&found);
    OK(sdb_transfer_receive(replication, info.id, info.bytes, &offset, &incoming));
    for (uint8_t chunk[512]; offset < info.bytes; offset += sizeof chunk) {
        OK(sdb_transfer_read(outgoing, offset, chunk, sizeof chunk));
        OK(sdb_transfer_write(incoming, offset, (sdb_slice){chunk, sizeof chunk}));
    }
    OK(sdb_transfer_install(incoming));
    sdb_transfer_close(incoming);
    sdb_transfer_close(outgoing);
    OK(sdb_close(memory));
    ck_assert_int_eq(rmdir(temporary), 0);
    (void)unsetenv("TMPDIR");
    (void)umask(old_mask);
}
END_TEST

static void *await_first_then_open_last(void *db)
{
    sdb_keyspace *keyspace;

    while (sdb_keyspace_open(db, "k000", SDB_KEYSPACE_MUST_EXIST, &keyspace) != SDB_OK) continue;
    MUST(sdb_keyspace_open(db, "k999", SDB_KEYSPACE_MUST_EXIST, &keyspace));
    return NULL;
}

START_TEST(the_keyspaces_of_a_snapshot_appear_together)
{
    const sdb_replication_options as_primary = {.size = sizeof as_primary, .is_primary = 1};
    sdb_replication *primary, *follower;
    sdb_db *source, *copy;
    pthread_t reader;

    OK(sdb_open(":memory:", NULL, &source));
    for (unsigned i = 0; i < 1000; i++) {
        char name[8];

        (void)snprintf(name, sizeof name, "k%03u", i);
        (void)kv_keyspace(source, name);
    }
    OK(sdb_replication_open(source, &as_primary, &primary));
    OK(sdb_backup(source, kv_in(&folder, "snapshot"), NULL, NULL));
    OK(sdb_open(":memory:", NULL, &copy));
    OK(sdb_replication_open(copy, NULL, &follower));
    ck_assert_int_eq(pthread_create(&reader, NULL, await_first_then_open_last, copy), 0);
    OK(sdb_replication_install(follower, kv_in(&folder, "snapshot"), 0));
    ck_assert_int_eq(pthread_join(reader, NULL), 0);
    sdb_replication_close(follower);
    sdb_replication_close(primary);
    OK(sdb_close(copy));
    OK(sdb_close(source));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("replication threads");
    TCase *cases = tcase_create("threads");

    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, concurrent_writers_lose_no_update);
    tcase_add_test(cases, guests_write_through_the_leader_only);
    tcase_add_test(cases, snapshots_of_an_in_memory_database_are_private);
    tcase_add_test(cases, the_keyspaces_of_a_snapshot_appear_together);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
