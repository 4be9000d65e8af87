/* SPDX-License-Identifier: Apache-2.0 */
/* test_embedded_member.c: programs that embed the server form a cluster, and use the C API. */
#include <pthread.h>
#include <sdb/server.h>
#include <stdio.h>
#include <unistd.h>

#include "tests/index/kv/kv_fixture.h"

struct member {
    sdb_db *db;
    sdb_server *server;
    pthread_t thread;
    sdb_status status;
};

static void *run_server(void *context)
{
    struct member *member = context;

    member->status = sdb_server_run(member->server);
    return NULL;
}

static void start_member(struct member *member, const char *path, const char *name,
                         const char *value)
{
    const char *const settings[][2] = {{"listen", "127.0.0.1:0"},
                                       {"auth", "off"},
                                       {"cluster.listen", "127.0.0.1:0"},
                                       {"cluster.heartbeat", "10ms"},
                                       {"cluster.election_timeout", "5s"},
                                       {name, value}};
    sdb_server_options options = {.size = sizeof options};
    sdb_server_config *config;

    OK(sdb_server_config_new(&config));
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
        OK(sdb_server_config_set(config, settings[i][0], settings[i][1]));
    options.config = config;
    OK(sdb_open(path, NULL, &member->db));
    OK(sdb_server_open(member->db, &options, &member->server));
    sdb_server_config_free(config);
    ck_assert_int_eq(pthread_create(&member->thread, NULL, run_server, member), 0);
}

static void stop_member(struct member *member)
{
    sdb_server_stop(member->server);
    ck_assert_int_eq(pthread_join(member->thread, NULL), 0);
    OK(member->status);
    sdb_server_close(member->server);
    OK(sdb_close(member->db));
}

static sdb_status run_sql(sdb_db *db, const char *text)
{
    sdb_sql *sql;
    sdb_status status;

    OK(sdb_sql_open(db, NULL, &sql));
    status = sdb_sql_exec(sql, text, NULL, NULL);
    sdb_sql_close(sql);
    return status;
}

/* The test's timeout ends a wait that never succeeds. */
static void wait_for_key(sdb_db *db, const char *key)
{
    sdb_keyspace *keyspace;
    char value[8];
    size_t size;

    while (sdb_keyspace_open(db, "a", SDB_KEYSPACE_MUST_EXIST, &keyspace) != SDB_OK ||
           sdb_get_copy(keyspace, (sdb_slice){key, strlen(key)}, value, sizeof value, &size))
        (void)usleep(1000);
}

START_TEST(the_leader_commits_and_a_follower_reads)
{
    struct member first, second;
    struct kv_folder folder;

    kv_folder_make(&folder);
    ck_assert_int_eq(chdir(kv_in(&folder, ".")), 0);
    start_member(&first, "first.sdb", "cluster.bootstrap", "on");
    ck_assert(sdb_server_is_leader(first.server));
    OK(run_sql(first.db, "CREATE TABLE t(a UNIQUE); INSERT INTO t VALUES (1)"));
    start_member(&second, "second.sdb", "cluster.join",
                 sdb_server_address(first.server, "cluster"));
    kv_put_text(kv_keyspace(first.db, "a"), "after", "joining");
    wait_for_key(second.db, "after");
    ck_assert(!sdb_server_is_leader(second.server));
    OK(run_sql(second.db, "SELECT a FROM t"));
    IS(run_sql(second.db, "INSERT INTO t VALUES (2)"), SDB_READONLY);
    IS(run_sql(first.db, "INSERT INTO t VALUES (1)"), SDB_CONSTRAINT);
    stop_member(&second);
    stop_member(&first);

    /* Without its server, a member's file can be read, but it cannot diverge. */
    OK(sdb_open("first.sdb", NULL, &first.db));
    wait_for_key(first.db, "after");
    IS(run_sql(first.db, "INSERT INTO t VALUES (3)"), SDB_READONLY);
    OK(sdb_close(first.db));
    kv_folder_remove(&folder);
}
END_TEST

START_TEST(a_database_without_a_log_is_not_served)
{
    const sdb_options options = {.size = sizeof options, .flags = SDB_OPEN_NO_LOG};
    struct kv_folder own;
    sdb_server *server;
    sdb_db *db;

    kv_folder_make(&own);
    OK(sdb_open(kv_in(&own, KV_PATH), &options, &db));
    SAYS(sdb_server_open(db, NULL, &server), SDB_INVALID, "the server needs a log");
    OK(sdb_close(db));
    kv_folder_remove(&own);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("embedded_member");
    TCase *tcase = tcase_create("core");

    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, the_leader_commits_and_a_follower_reads);
    tcase_add_test(tcase, a_database_without_a_log_is_not_served);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
