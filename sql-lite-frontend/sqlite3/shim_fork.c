/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_fork.c: connections that a child process has inherited through fork().
 *
 * Idea: the child has copies of the parent's mutexes, but not the threads that held them. The fork
 *   handler resets the global ones and counts the fork. A connection is examined on its first use
 *   after that. It stays usable only if all its databases are in memory and no call was running on
 *   it. Otherwise its calls return SQLITE_MISUSE, and closing it does nothing: its state may be
 *   half-updated, and its files are the parent's. A database in memory keeps its name.
 * Invariants: I1 no lock is taken before the fork. The table of databases stays locked during
 *   sdb_open and sdb_close, and waiting for it could deadlock with libsdb's own fork handler.
 * Costs: one comparison per call. The child never frees an unusable connection's memory.
 */
#include "engine/platform/os.h"
#include "sql-lite-frontend/sqlite3/shim.h"
#include "sql-lite-frontend/sqlite3/shim_reader.h"

unsigned shim_forks;
static pthread_mutex_t adoption_mutex = PTHREAD_MUTEX_INITIALIZER;

static void reset_in_child(void)
{
    shim_forks++;
    (void)pthread_mutex_init(&adoption_mutex, NULL);
    shim_databases_after_fork();
    shim_process_after_fork();
    shim_readers_after_fork();
    shim_vfs_after_fork();
}

__attribute__((constructor)) static void watch_forks(void)
{
    (void)pthread_atfork(NULL, NULL, reset_in_child);
}

static bool has_inherited_file(const sqlite3 *db)
{
    sdb_db *handle;

    for (unsigned i = 0; db->sql && sdb_sql_database(db->sql, i, &handle); i++)
        if (handle && sdb_is_inherited(handle)) return true;
    return false;
}

void shim_adopt(sqlite3 *db)
{
    (void)pthread_mutex_lock(&adoption_mutex);
    if (atomic_load(&db->forks) != shim_forks) {
        if (pthread_mutex_trylock(&db->mutex) == 0) {
            db->inherited = db->inherited || has_inherited_file(db);
            shim_unlock(db);
        } else {
            db->inherited = true;
            shim_init_mutex(db);
        }
        atomic_store(&db->forks, shim_forks);
    }
    (void)pthread_mutex_unlock(&adoption_mutex);
}

static bool was_unlocked(pthread_mutex_t *mutex)
{
    return pthread_mutex_trylock(mutex) == 0 && pthread_mutex_unlock(mutex) == 0;
}

/* A write that was running during the fork would never end. */
bool shim_adopt_database(struct database *d)
{
    if (strncmp(d->name, MEMORY_NAME_PREFIX, strlen(MEMORY_NAME_PREFIX)) != 0 || !d->uses ||
        !was_unlocked(&d->mutex) || d->committers ||
        (d->writer && (d->writer->steps || !was_unlocked(&d->writer->mutex))))
        return false;
    return sdb__os_cond_init(&d->freed); /* which forgets the parent's waiters */
}

int shim_fail_inherited(sqlite3 *db)
{
    shim_lock(db);
    (void)shim_fail(db, SQLITE_MISUSE, "a connection opened before fork() cannot be used in the "
                    "child process: open a new one");
    shim_unlock(db);
    return SQLITE_MISUSE;
}
