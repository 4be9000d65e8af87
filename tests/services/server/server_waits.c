/* SPDX-License-Identifier: Apache-2.0 */
/* server_waits.c: the loop goes on while other threads wait. */
#include <errno.h>
#include <sdb/changes.h>

#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "services/core/server_parts.h"
#include "tests/services/server/scheduler_lock.h"
#include "tests/services/server/server_fixture.h"

START_TEST(the_loop_passes_a_worker_that_looks_for_a_job)
{
    server_start(NULL, "");
    (void)pthread_mutex_lock(scheduler_lock(served.server));
    ck_assert_int_eq(client_call(ADMIN, "PUT /v1/jobs/j",
                                 "{\"cron\":\"0 0 1 1 *\",\"sql\":\"SELECT tick()\"}").status / 100,
                     2);
    ck_assert_int_eq(client_call(ADMIN, "POST /v1/jobs/j/run", "{}").status / 100, 2);
    for (int i = 0; i < 3; i++) EXPECT(client_call(READER, "GET /health", ""), 200, "");
    ck_assert_int_eq(served.ticks, 0);
    (void)pthread_mutex_unlock(scheduler_lock(served.server));
    WAIT_UNTIL(served.ticks == 1);
    server_finish();
}
END_TEST

/* Stands in for the lease of a database in Ceph. tests/engine/rados checks the real one. */
static _Atomic enum { LEASE_HELD, LEASE_EXPIRED, LEASE_TAKEN } lease_state;

static sdb_status check_test_lease(struct io *io, bool may_wait)
{
    (void)io;
    if (lease_state == LEASE_TAKEN) return sdb__status_system(ESTALE, FAIL(SDB_IO, "taken over"));
    return lease_state == LEASE_EXPIRED && !may_wait ? FAIL(SDB_BUSY, "lease expired") : SDB_OK;
}

START_TEST(a_server_without_its_lease_is_not_ready_and_does_not_read)
{
    static struct io_backend leased;
    sdb_keyspace *prices;
    sdb_changes *changes;
    sdb_committed commit;
    sdb_txn *txn;
    sdb_db *db;
    struct io *io;
    const char *cause = _i ? "lost its lease" : "taken over";
    char price[8];
    size_t size;

    lease_state = LEASE_HELD;
    ck_assert_int_eq(sdb__io_new_memory(&sdb__mem_default, &io), SDB_OK);
    leased = *io->backend;
    leased.check_current = check_test_lease;
    io->backend = &leased;
    ck_assert_int_eq(sdb__db_open(io, "leased.sdb", NULL, &db), SDB_OK);
    server_start(db, _i ? "" : "auth = off\n");
    EXPECT(client_call(WRITER, "PUT /v1/kv/prices/tea", "3"), 204, "");
    ck_assert_int_eq(sdb_keyspace_open(db, "prices", 0, &prices), SDB_OK);
    ck_assert_int_eq(sdb_changes_open(db, 0, 0, &changes), SDB_OK);

    lease_state = LEASE_EXPIRED;
    EXPECT(client_call(READER, "GET /ready", ""), 503, "no_lease");
    EXPECT(client_call(READER, "GET /health", ""), 200, "");
    EXPECT(client_call(READER, "GET /v1/kv/prices/tea", ""), 503, "lease");
    EXPECT(client_sql(READER, "SELECT 1"), 503, "lease");
    ck_assert_int_eq(sdb_changes_next(changes, 0, &commit), SDB_TIMEOUT);

    lease_state = LEASE_HELD;
    EXPECT(client_call(READER, "GET /ready", ""), 200, "");
    EXPECT(client_call(READER, "GET /v1/kv/prices/tea", ""), 200, "3");

    lease_state = LEASE_TAKEN;
    EXPECT(client_call(READER, "GET /ready", ""), 503, "fenced");
    EXPECT(client_call(READER, "GET /health", ""), 503, "");
    EXPECT(client_call(READER, "GET /v1/kv/prices/tea", ""), 503, cause);
    EXPECT(client_call(READER, "GET /v1/kv/prices/tea?consistency=stale", ""), 503, cause);
    ck_assert_int_eq(sdb_txn_begin(db, SDB_TXN_READ, &txn), SDB_IO);
    ck_assert_int_eq(sdb_get_copy(prices, (sdb_slice){"tea", 3}, price, sizeof price, &size),
                     SDB_IO);
    ck_assert_int_eq(sdb_changes_next(changes, 0, &commit), SDB_IO);

    lease_state = LEASE_HELD;
    sdb_changes_close(changes);
    server_finish();
    sdb__io_free(io);
}
END_TEST

void add_wait_tests(Suite *suite)
{
    TCase *tcase = tcase_create("waits");

    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, the_loop_passes_a_worker_that_looks_for_a_job);
    tcase_add_loop_test(tcase, a_server_without_its_lease_is_not_ready_and_does_not_read, 0, 2);
    suite_add_tcase(suite, tcase);
}
