/* SPDX-License-Identifier: Apache-2.0 */
/* failure_states.c: see failure_states.h. Faults come from replacing three system calls. */
#include "tests/safety/failure_states.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sdb/snapshot.h>
#include <sdb/sql.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "index/kv/share/share_host.h"

enum { VALUE_BYTES = 200 };

const char *const state_keyspaces[STATE_KEYSPACES] = {"tree", "lsm", "loaded"};
_Atomic bool disk_is_full;
_Atomic int syncs_to_fail;

/* ---- faults ------------------------------------------------------------------------------- */

static bool is_on_disk(int fd)
{
    char link[32], path[PATH_MAX] = {0};

    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/disk/a.sdb");
}

/* The log can fill the segment that it has, but the database has no free block. */
static bool lacks_room(int fd, off_t offset, off_t size)
{
    struct stat about, database;

    if (!disk_is_full || !is_on_disk(fd) || fstat(fd, &about) != 0) return false;
    if (stat(STATE_PATH, &database) == 0 && database.st_ino == about.st_ino)
        return offset >= (off_t)SUPERBLOCK_SLOTS * SUPERBLOCK_SIZE;
    return offset + size > about.st_size;
}

static int fail_with(int error)
{
    errno = error;
    return -1;
}

#define REPLACEMENT __attribute__((visibility("default")))

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
REPLACEMENT ssize_t pwrite(int fd, const void *data, size_t size, off_t offset)
{
    if (lacks_room(fd, offset, (off_t)size)) return fail_with(ENOSPC);
    return syscall(SYS_pwrite64, fd, data, size, offset);
}

REPLACEMENT int fallocate(int fd, int mode, off_t offset, off_t size)
{
    if (!(mode & FALLOC_FL_PUNCH_HOLE) && lacks_room(fd, offset, size)) return fail_with(ENOSPC);
    return (int)syscall(SYS_fallocate, fd, mode, offset, size);
}

/* The tests do not cut the power, so a sync that succeeds need not wait for the disk. */
REPLACEMENT int fdatasync(int fd)
{
    if (syncs_to_fail <= 0 || !is_on_disk(fd)) return 0;
    return atomic_fetch_sub(&syncs_to_fail, 1) > 0 ? fail_with(EIO) : 0;
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

/* ---- the data ----------------------------------------------------------------------------- */

sdb_options state_options(unsigned flags)
{
    sdb_options options = SDB_OPTIONS_INIT;

    options.flags = SDB_OPEN_SHARED | flags;
    options.backend = SDB_BACKEND_POSIX;
    options.cache_bytes = UINT64_C(4) * MIB;
    return options;
}

sdb_db *state_open(unsigned flags)
{
    const sdb_options options = state_options(flags);
    sdb_db *db = NULL;

    OK(sdb_open(STATE_PATH, &options, &db));
    return db;
}

sdb_slice state_key(uint32_t number, uint8_t room[4])
{
    for (unsigned i = 0; i < 4; i++) room[i] = (uint8_t)(number >> (24 - 8 * i));
    return (sdb_slice){room, 4};
}

static sdb_slice value_of(uint32_t number, unsigned generation, uint8_t room[VALUE_BYTES])
{
    kv_fill(room, VALUE_BYTES, (uint64_t)number * 4 + generation);
    return (sdb_slice){room, VALUE_BYTES};
}

bool state_is_value(sdb_slice value, uint32_t number, unsigned generation)
{
    return value.size == VALUE_BYTES &&
           kv_is_filled(value.data, value.size, (uint64_t)number * 4 + generation);
}

static sdb_status put_keys(sdb_keyspace *keyspace, uint32_t first, uint32_t end,
                           unsigned generation)
{
    uint8_t key[4], value[VALUE_BYTES];
    sdb_txn *txn = kv_begin(keyspace->db, SDB_TXN_BATCH);

    for (uint32_t i = first; i < end; i++)
        MUST(sdb_put(txn, keyspace, state_key(i, key), value_of(i, generation, value)));
    return sdb_txn_commit(txn);
}

static void load_keys(sdb_keyspace *keyspace, uint32_t end, unsigned generation)
{
    uint8_t key[4], value[VALUE_BYTES];
    sdb_load *load;

    OK(sdb_load_begin(keyspace, &load));
    for (uint32_t i = 0; i < end; i++)
        MUST(sdb_load_put(load, state_key(i, key), value_of(i, generation, value)));
    OK(sdb_load_commit(load));
}

static void run_sql(sdb_db *db, const char *text)
{
    sdb_sql *sql;

    OK(sdb_sql_open(db, NULL, &sql));
    OK(sdb_sql_exec(sql, text, NULL, NULL));
    sdb_sql_close(sql);
}

void state_fill(sdb_db *db)
{
    sdb_keyspace *tree = kv_keyspace(db, "tree"), *lsm = kv_make(db, "lsm", SDB_ENGINE_LSM);
    sdb_keyspace *loaded = kv_make(db, "loaded", SDB_ENGINE_LSM);

    (void)kv_keyspace(db, "other");
    run_sql(db, "CREATE TABLE t(generation); INSERT INTO t VALUES (1)");
    OK(put_keys(tree, 0, STATE_EARLY_KEYS, GENERATION_EARLY));
    OK(put_keys(lsm, 0, STATE_EARLY_KEYS, GENERATION_EARLY));
    OK(put_keys(loaded, 0, STATE_EARLY_KEYS, GENERATION_EARLY));
    OK(sdb_snapshot_make(db, "early"));
    load_keys(loaded, STATE_KEYS, GENERATION_LAST);
    OK(put_keys(tree, 0, STATE_KEYS, GENERATION_LAST));
    OK(put_keys(lsm, 0, STATE_KEYS, GENERATION_LAST));
    run_sql(db, "UPDATE t SET generation = 2");
}

/* ---- the states --------------------------------------------------------------------------- */

static void join_guest(struct scene *scene)
{
    scene->guest = state_open(0);
    scene->reader = kv_begin(scene->guest, SDB_TXN_READ);
}

static void running(struct scene *scene)
{
    scene->owner = state_open(0);
    state_fill(scene->owner);
    join_guest(scene);
}

static void crashed(struct scene *scene)
{
    sdb_db *db = state_open(0);

    (void)scene;
    state_fill(db);
    safety_crash(db);
}

static void crashed_and_full(struct scene *scene)
{
    crashed(scene);
    disk_is_full = true;
}

static void recovery_deferred(struct scene *scene)
{
    crashed_and_full(scene);
    scene->owner = state_open(0);
    ck_assert(db_is_deferred(scene->owner));
    join_guest(scene);
}

static void recovery_deferred_with_room(struct scene *scene)
{
    recovery_deferred(scene);
    disk_is_full = false;
}

/* Small commits go on until the dirty pages have filled the cache. */
static void disk_full(struct scene *scene)
{
    enum { STEP = 20, KEYS = 40000 };
    sdb_keyspace *other;
    sdb_status status = SDB_OK;
    uint8_t key[4];

    running(scene);
    other = kv_keyspace(scene->owner, "other");
    OK(put_keys(other, 0, KEYS, 0));
    OK(sdb_checkpoint(scene->owner));
    OK(put_keys(kv_keyspace(scene->owner, "tree"), 0, 1, GENERATION_LAST));
    disk_is_full = true;
    for (uint32_t i = 0; i < KEYS && status == SDB_OK; i += STEP)
        status = sdb_del(NULL, other, state_key(i, key));
    IS(status, SDB_FULL);
}

static void disk_full_before_a_checkpoint(struct scene *scene)
{
    running(scene);
    disk_is_full = true;
}

/* A background thread may take the first failure for a sync that no commit depends on. */
static void sync_failed_in_the_owner(struct scene *scene)
{
    sdb_status status = SDB_OK;

    running(scene);
    for (int tries = 0; tries < 2 && status == SDB_OK && syncs_to_fail <= 0; tries++) {
        syncs_to_fail = 1;
        status = put_keys(kv_keyspace(scene->owner, "other"), 0, 1, 0);
    }
    IS(status, SDB_IO);
}

static void sync_failed_in_a_checkpoint(struct scene *scene)
{
    running(scene);
    syncs_to_fail = 1;
    IS(sdb_checkpoint(scene->owner), SDB_IO);
}

/* The next owner finds the commit in the log, so it succeeds. */
static void sync_failed_for_a_guest(struct scene *scene)
{
    running(scene);
    syncs_to_fail = 1;
    OK(put_keys(kv_keyspace(scene->guest, "other"), 0, 1, 0));
}

static void sync_failed_on_a_full_disk(struct scene *scene)
{
    sync_failed_in_the_owner(scene);
    disk_is_full = true;
}

/* Such an owner cannot be deposed by another process. */
static void sync_failed_after_a_deferred_recovery(struct scene *scene)
{
    recovery_deferred_with_room(scene);
    OK(put_keys(kv_keyspace(scene->owner, "other"), 0, 1, 0));
    syncs_to_fail = 1;
    IS(put_keys(kv_keyspace(scene->owner, "other"), 0, 1, 0), SDB_IO);
}

static void deposed(struct scene *scene)
{
    running(scene);
    scene->owner->host->board->has_deposed = true;
    while (!sdb__write_lease_revoke(scene->owner->io->lease.state)) (void)usleep(1000);
}

static void closed(struct scene *scene)
{
    running(scene);
    OK(sdb_close(scene->owner));
    scene->owner = NULL;
}

static void killed(struct scene *scene)
{
    int ready[2];
    pid_t child;
    char byte = 0;

    SYSTEM_OK(pipe(ready));
    child = fork();
    if (child == 0) {
        state_fill(state_open(0));
        if (write(ready[1], &byte, 1) == 1) (void)pause();
        _exit(1);
    }
    SYSTEM_OK(close(ready[1]));
    ck_assert_int_eq(read(ready[0], &byte, 1), 1);
    SYSTEM_OK(close(ready[0]));
    join_guest(scene);
    SYSTEM_OK(kill(child, SIGKILL));
    ck_assert_int_eq(waitpid(child, NULL, 0), child);
}

static void killed_on_a_full_disk(struct scene *scene)
{
    killed(scene);
    disk_is_full = true;
}

#define STATE(function) .name = #function, .enter = (function)

const struct failure_state failure_states[] = {
    {STATE(running)},
    {STATE(crashed)},
    {STATE(crashed_and_full)},
    {STATE(recovery_deferred)},
    {STATE(recovery_deferred_with_room)},
    {STATE(disk_full), .owner_lacks_room = true},
    {STATE(disk_full_before_a_checkpoint), .owner_lacks_room = true},
    {STATE(sync_failed_in_the_owner), .owner_error = SDB_IO},
    {STATE(sync_failed_in_a_checkpoint), .owner_error = SDB_IO},
    {STATE(sync_failed_for_a_guest), .owner_error = SDB_IO},
    {STATE(sync_failed_on_a_full_disk), .owner_error = SDB_IO},
    {STATE(sync_failed_after_a_deferred_recovery), .owner_error = SDB_IO},
    {STATE(deposed)},
    {STATE(closed)},
    {STATE(killed)},
    {STATE(killed_on_a_full_disk)},
};
const int failure_state_count = sizeof failure_states / sizeof *failure_states;
