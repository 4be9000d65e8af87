/* SPDX-License-Identifier: Apache-2.0 */
/* archive_fixture.c: machines, and the workload of the archive tests. */
#include "tests/services/replication/archive/archive_fixture.h"

#include <dirent.h>
#include <ftw.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "services/replication/archive/store/archive_handle.h"
#include "services/replication/archive/store/archive_restore.h"

struct memory_bucket test_bucket = {.mutex = PTHREAD_MUTEX_INITIALIZER};
static char folder[200];

static void set_up(void)
{
    const char *parent = getenv("TMPDIR");

    (void)snprintf(folder, sizeof folder, "%s/sdb-archive.XXXXXX", parent ? parent : "/tmp");
    ck_assert(mkdtemp(folder));
}

static int remove_entry(const char *path, const struct stat *facts, int type, struct FTW *place)
{
    (void)facts;
    (void)type;
    (void)place;
    return remove(path);
}

static void tear_down(void)
{
    memory_bucket_clear(&test_bucket);
    ck_assert_int_eq(nftw(folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
}

TCase *archive_case(Suite *suite, const char *name)
{
    TCase *tests = tcase_create(name);

    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_set_timeout(tests, 600);
    suite_add_tcase(suite, tests);
    return tests;
}

unsigned count_files(const char *prefix)
{
    DIR *entries = opendir(folder);
    unsigned count = 0;

    ck_assert(entries);
    for (const struct dirent *entry; (entry = readdir(entries));)
        count += strncmp(entry->d_name, prefix, strlen(prefix)) == 0;
    closedir(entries);
    return count;
}

/* ---- machines ----------------------------------------------------------------------------- */

void machine_init(struct machine *host, const char *name)
{
    *host = (struct machine){.options = SDB_OPTIONS_INIT, .archive = SDB_ARCHIVE_OPTIONS_INIT};
    (void)snprintf(host->path, sizeof host->path, "%s/%s", folder, name);
    memory_client_init(&host->client, &test_bucket);
    host->options.durability = SDB_DURABILITY_NONE;
    host->options.backend = SDB_BACKEND_POSIX;
    host->options.cache_bytes = 8 << 20;
    host->archive.interval_ms = host->archive.poll_ms = 2;
}

sdb_status machine_open(struct machine *host, sdb_archive_mode mode)
{
    host->archive.mode = mode;
    return sdb__archive_open(&host->client.store, host->path, &host->options, &host->archive,
                             &host->db);
}

void machine_start(struct machine *host, const char *name, sdb_archive_mode mode)
{
    machine_init(host, name);
    MUST(machine_open(host, mode));
}

sdb_status machine_close(struct machine *host)
{
    sdb_db *db = host->db;

    host->db = NULL;
    return sdb_close(db);
}

void machine_crash(struct machine *host)
{
    host->client.is_down = true;
    ((struct archive *)host->db->shipper)->options.close_timeout_ms = 1;
    (void)sdb__db_kill(host->db, FAIL(SDB_IO, "crashed"));
    ck_assert_int_ne(machine_close(host), SDB_OK);
    memory_client_init(&host->client, &test_bucket);
}

sdb_archive_status machine_status(const struct machine *host)
{
    sdb_archive_status status = {.size = sizeof status};

    sdb_archive_stat(host->db, &status);
    return status;
}

sdb_archive_status machine_await(const struct machine *host,
                              bool (*is_reached)(const sdb_archive_status *status))
{
    sdb_archive_status status = machine_status(host);

    for (unsigned ms = 0; !is_reached(&status); ms++, status = machine_status(host)) {
        ck_assert_msg(ms < PATIENCE_MS, "the status stays %s: %s",
                      sdb_archive_role_name(status.role), status.error);
        sdb__clock_sleep_ns(ARCHIVE_MS_NS);
    }
    return status;
}

bool is_failing(const sdb_archive_status *status)
{
    return *status->error;
}

bool is_fenced(const sdb_archive_status *status)
{
    return status->role == SDB_ARCHIVE_FENCED;
}

/* ---- the workload ------------------------------------------------------------------------- */

static uint8_t *value_of(unsigned step, size_t size)
{
    uint8_t *value = malloc(size + 8);
    uint64_t random = step;

    ck_assert(value);
    for (size_t at = 0; at < size; at += 8) put_u64(value + at, random_next(&random));
    return value;
}

static unsigned last_step(sdb_txn *txn, sdb_keyspace *keyspace)
{
    sdb_slice value;
    const sdb_status status = sdb_get(txn, keyspace, (sdb_slice){"last", 4}, &value);

    if (status == SDB_NOTFOUND) return 0;
    MUST(status);
    return get_u32(value.data);
}

sdb_status try_step(sdb_db *db, size_t size)
{
    sdb_keyspace *keyspace;
    sdb_txn *txn;
    uint8_t key[8] = "key/", *value;
    sdb_status status;
    unsigned step;

    TRY(sdb_keyspace_open(db, "steps", 0, &keyspace));
    TRY(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    step = last_step(txn, keyspace) + 1;
    put_u32(key + 4, step);
    value = value_of(step, size);
    status = sdb_put(txn, keyspace, (sdb_slice){key, sizeof key}, (sdb_slice){value, size});
    free(value);
    if (status == SDB_OK)
        status = sdb_put(txn, keyspace, (sdb_slice){"last", 4}, (sdb_slice){key + 4, 4});
    if (status == SDB_OK) return sdb_txn_commit(txn);
    sdb_txn_abort(txn);
    return status;
}

void add_steps(sdb_db *db, unsigned count, size_t size)
{
    while (count--) MUST(try_step(db, size));
}

void ship_steps(struct machine *host, unsigned count)
{
    while (count--) {
        add_steps(host->db, 1, 100);
        MUST(sdb_archive_flush(host->db, PATIENCE_MS));
    }
}

unsigned steps_in(sdb_db *db)
{
    sdb_keyspace *keyspace;
    sdb_txn *txn;
    sdb_slice value;
    uint8_t key[8] = "key/";
    unsigned last;

    if (sdb_keyspace_open(db, "steps", SDB_KEYSPACE_MUST_EXIST, &keyspace) == SDB_NOTFOUND)
        return 0;
    MUST(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    last = last_step(txn, keyspace);
    for (unsigned step = 1; step <= last; step++) {
        uint8_t *expected;

        put_u32(key + 4, step);
        MUST(sdb_get(txn, keyspace, (sdb_slice){key, sizeof key}, &value));
        expected = value_of(step, value.size);
        ck_assert(memcmp(value.data, expected, value.size) == 0);
        free(expected);
    }
    put_u32(key + 4, last + 1);
    ck_assert_int_eq(sdb_get(txn, keyspace, (sdb_slice){key, sizeof key}, &value), SDB_NOTFOUND);
    sdb_txn_abort(txn);
    return last;
}

sdb_status machine_restore(struct machine *host, const sdb_restore_options *options)
{
    return sdb__archive_restore(&host->client.store, host->path, options, NULL);
}

unsigned restored_steps(const sdb_restore_options *options)
{
    struct machine host;
    unsigned steps;

    machine_init(&host, "restored");
    MUST(machine_restore(&host, options));
    host.options.flags = SDB_OPEN_READONLY;
    MUST(sdb_open(host.path, &host.options, &host.db));
    steps = steps_in(host.db);
    MUST(machine_close(&host));
    ck_assert_int_eq(unlink(host.path), 0);
    ck_assert_uint_eq(count_files("restored"), 0);
    return steps;
}
