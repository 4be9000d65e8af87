/* SPDX-License-Identifier: Apache-2.0 */
/*
 * attach.c: the databases of a connection: the one that it was opened on, the temporary one, and
 * those of ATTACH; and their copies, by VACUUM INTO.
 *
 * Idea: they are all alike, and stand at places whose numbers tables know (schema.h). The temporary
 *   one is in memory, made with the first definition that is for it, and ends with the connection.
 * Invariants: I1 while a transaction is open, each database has one of its own in sql->txns: who is
 *   attached meanwhile begins it, and sets the savepoints that there are. I2 no database stands at
 *   two places: it would wait for its own commit.
 * Not here: which database a name means (resolve.c, ddl.c).
 */
#include <sdb/backup.h>
#include <sdb/encryption.h>
#include <sdb/share.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/platform/os.h"
#include "engine/text/uri_key.h"
#include "index/kv/core/above.h"
#include "index/kv/core/cache_size.h"
#include "index/kv/core/handle_state.h"
#include "index/kv/core/no_log.h"
#include "index/kv/core/turns.h"
#include "index/kv/db/remove_unused.h"
#include "index/kv/extras/db_access.h"
#include "sql-lite-frontend/api/attach_key.h"
#include "sql-lite-frontend/api/clean_backup.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/method/kind_list.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/plan/sample.h"
#include "sql-lite-frontend/pragma/secure_delete.h"
#include "sql-lite-frontend/pragma/settings.h"
#include "sql-lite-frontend/schema/file_access.h"
#include "sql-lite-frontend/schema/held_reads.h"
#include "sql-lite-frontend/schema/session_calls.h"

enum { TEMPORARY_CACHE = 16 * 1024 * 1024 }; /* bytes of pages at hand; the rest is packed away */

/* The other databases of a connection are encrypted if the main one is. */
static const sdb_encryption_key *main_key(const struct sdb_sql *sql)
{
    return sdb__db_options(sql->databases[DATABASE_MAIN].db)->encryption_key;
}

/* The KEY of an ATTACH. */
struct key_clause {
    const struct sdb_sql *sql;
    const sdb_encryption_key *key; /* NULL: no encryption */
};

/* While this thread runs an attach callback, whose signature has no room for it; or NULL. */
static _Thread_local const struct key_clause *callback_clause;

int sdb_sql_attach_key(const sdb_sql *sql, const sdb_encryption_key **out_key)
{
    if (!callback_clause || callback_clause->sql != sql) return 0;
    if (out_key) *out_key = callback_clause->key;
    return 1;
}

static sdb_status open_through_callback(const sdb_sql_options *options, const char *path,
                                        const struct key_clause *clause, sdb_db **out)
{
    const struct key_clause *outer = callback_clause;
    sdb_status status;

    callback_clause = clause;
    status = options->attach(options->context, path, out);
    callback_clause = outer;
    return status;
}

static sdb_status open_memory(const sdb_encryption_key *key, uint64_t cache_bytes, sdb_db **out)
{
    sdb_options options = SDB_OPTIONS_INIT;

    options.flags = SDB_OPEN_NO_THREADS;
    options.cache_bytes = cache_bytes;
    options.encryption_key = key;
    return sdb_open(":memory:", &options, out);
}

/* Statements are traced and logged. Earlier releases took such a name for that of a file. */
static sdb_status refuse_uri_key(const char *path)
{
    if (!uri_has_key(path) || access(path, F_OK) == 0) return SDB_OK;
    return FAIL(SDB_INVALID, "a URI in a statement cannot have a key; use ATTACH ... KEY. "
                             "VACUUM INTO keeps the key of its source");
}

static bool is_memory_name(const char *path)
{
    return !*path || strcmp(path, ":memory:") == 0;
}

/* `clause` may be NULL. */
static sdb_status open_database(const struct sdb_sql *sql, const char *path,
                                const struct key_clause *clause, sdb_db **out)
{
    const sdb_encryption_key *key = clause ? clause->key : main_key(sql);
    const sdb_sql_options *o = &sql->options;
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_status opened;

    TRY(refuse_uri_key(path));
    if (o->attach) return open_through_callback(o, path, clause, out);
    if (is_memory_name(path)) return open_memory(key, 0, out);
    EACH_FEATURE(feature) {
        const sdb_status status =
            (*feature)->open_file ? (*feature)->open_file(path, key, out) : SDB_END;

        if (status != SDB_END) return status;
    }
    options.flags = SDB_OPEN_READONLY_FALLBACK | SDB_OPEN_EMPTY_OK |
                    (sdb__db_options(sql->databases[DATABASE_MAIN].db)->flags &
                     (SDB_OPEN_SHARED | SDB_OPEN_TAKE_TURNS | SDB_OPEN_LAZY));
    options.backend = sdb__db_options(sql->databases[DATABASE_MAIN].db)->backend;
    options.memory_budget = sdb__db_options(sql->databases[DATABASE_MAIN].db)->memory_budget;
    options.encryption_key = key;
    opened = sdb_open(path, &options, out);
    if (opened != SDB_WRONG_KEY || !key || clause || sdb_file_is_encrypted(path)) return opened;
    options.encryption_key = NULL;
    options.flags |= SDB_OPEN_READONLY; /* so that nothing is written as plain text */
    return sdb_open(path, &options, out);
}

static sdb_status close_database(const struct sdb_sql *sql, sdb_db *db)
{
    if (!sql->options.detach) return sdb_close(db);
    sql->options.detach(sql->options.context, db);
    return SDB_OK;
}

/* ---- an open transaction ------------------------------------------------------------------ */

static struct mark *turn_round(struct mark *list)
{
    struct mark *turned = NULL;

    while (list) {
        struct mark *next = list->next;

        list->next = turned;
        turned = list;
        list = next;
    }
    return turned;
}

/* Has a database take part in the transaction that is open, if one is. */
static sdb_status join(struct sdb_sql *sql, int place)
{
    sdb_status status = SDB_OK;

    if (!session_is_open(sql) || sql->txns[place]) return SDB_OK;
    TRY(sdb__txns_begin_one(sql, place, sdb__session_writing(sql), &sql->txns[place]));
    sql->marks = turn_round(sql->marks); /* the oldest first */
    for (struct mark *m = sql->marks; m && status == SDB_OK; m = m->next)
        status = sdb_savepoint_set(sql->txns[place], &m->savepoints[place]);
    sql->marks = turn_round(sql->marks);
    if (status == SDB_OK) return SDB_OK;
    sdb_txn_abort(sql->txns[place]);
    sql->txns[place] = NULL;
    return status;
}

/* ---- coming and going --------------------------------------------------------------------- */

static sdb_status take_place(struct sdb_sql *sql, int place, const char *name, sdb_db *db)
{
    struct database *d = &sql->databases[place];

    d->name = sdb__mem_strdup(sql->allocator, name);
    d->db = db;
    d->is_exclusive = sql->locking.is_exclusive;
    return d->name ? SDB_OK : SDB_NOMEM;
}

static void report_sql_counters(const void *state, sdb_stats *stats)
{
    const struct sql_counters *counters = state;

    stats->plan_hits = counters->plan_hits;
    stats->plan_misses = counters->plan_misses;
    stats->scan_parts = counters->morsels;
}

static const struct handle_state_type sql_counters_type = {.size = sizeof(struct sql_counters),
                                                           .stat = report_sql_counters};

/*
 * What else is to be done with a database that has its place. Others may be within a definition:
 * only the first one knows that nobody is, and only of the keyspaces from before it came. What
 * became of those is in a schema that is read afterwards.
 */
static sdb_status enter(struct sdb_sql *sql, int place, uint64_t mmap_bytes)
{
    struct database *d = &sql->databases[place];
    const sdb_sql_options *o = &sql->options;
    const uint32_t mark = sdb__keyspaces_mark(d->db);
    const bool asks = place == DATABASE_MAIN ? o->asks_about_main != 0 : place != DATABASE_TEMP;
    void *counters;
    bool is_first;

    TRY(sdb__handle_state(d->db, &sql_counters_type, &counters));
    d->counters = counters;
    held_reads_forget(sql, place);
    TRY(sdb__cache_request(d->db, d->cache_bytes));
    d->has_cache_request = true;
    TRY(sdb__session_set_mmap(sql, place, mmap_bytes));
    d->is_readonly = sdb__db_is_readonly(d->db) ||
                     (asks && o->reads_only && o->reads_only(o->context, d->db));
    d->is_counted = !d->is_readonly;
    is_first = d->is_counted && atomic_fetch_add(&d->counters->writers, 1) == 0 &&
               !sdb__db_has_other_writers(d->db) && !sdb__db_has_prepared(d->db);
    session_expire_schema(sql);
    if (place >= DATABASE_ATTACHED)
        TRY(sdb__secure_delete_set(sql, place, sql->databases[DATABASE_MAIN].secure_delete));
    TRY(join(sql, place));
    TRY(sdb__session_look(sql));
    return is_first ? sdb__session_sweep(sql, place, mark) : SDB_OK;
}

/* Its keyspaces go with it. One that is nobody's is found by its next connection. */
static void forget_loose(struct sdb_sql *sql, int place)
{
    for (struct loose **at = &sql->loose, *loose; (loose = *at);) {
        if (loose->database != place) {
            at = &loose->next;
            continue;
        }
        *at = loose->next;
        sdb__keyspace_release(loose->keyspace);
        sdb__mem_free(sql->allocator, loose);
    }
}

/* For a database that has lost its place. The schemas that refer to it are outdated. */
static void undo_enter(struct sdb_sql *sql, const struct database *d)
{
    bool is_still_used = false;

    EACH_DATABASE(i) is_still_used |= sql->databases[i].db == d->db;
    for (struct schema *s = sql->schemas; s && !is_still_used; s = s->next)
        sdb__keyspace_holds_end(&s->keyspaces, d->db, false);
    if (d->is_counted) atomic_fetch_sub(&d->counters->writers, 1);
    if (d->has_cache_request) sdb__cache_withdraw(d->db, d->cache_bytes);
    if (d->mmap_bytes) ASIDE(sdb__mmap_request(d->db, d->mmap_bytes, 0));
}

/* Closes a database, and frees its place. */
static sdb_status leave(struct sdb_sql *sql, int place)
{
    const struct database d = sql->databases[place];

    ASIDE(sdb__secure_delete_set(sql, place, SECURE_DELETE_OFF)); /* which cannot fail */
    sdb__instances_retire(sql, place, NULL);
    forget_loose(sql, place);
    sdb_txn_abort(sql->txns[place]);
    sql->txns[place] = NULL;
    sql->databases[place] = (struct database){0};
    session_expire_schema(sql);
    undo_enter(sql, &d);
    sdb__exclusion_free(d.db, d.exclusion);
    sdb__mem_free(sql->allocator, d.name);
    if (place == DATABASE_MAIN || !d.db) return SDB_OK; /* whoever opened that closes it */
    return place == DATABASE_TEMP ? sdb_close(d.db) : close_database(sql, d.db);
}

sdb_status sdb__databases_begin(struct sdb_sql *sql, sdb_db *db)
{
    sdb_status status = take_place(sql, DATABASE_MAIN, "main", db);

    if (status == SDB_OK) status = take_place(sql, DATABASE_TEMP, "temp", NULL);
    if (status == SDB_OK) status = enter(sql, DATABASE_MAIN, 0);
    if (status != SDB_OK) sdb__databases_end(sql);
    return status;
}

void sdb__databases_end(struct sdb_sql *sql)
{
    for (int i = 0; i < DATABASES_MOST; i++) ASIDE(leave(sql, i)); /* nobody is there to be told */
}

static bool is_read(const struct sdb_sql *sql)
{
    for (const struct sdb_stmt *s = sql->stmts; s; s = s->next)
        if (s->state == STMT_ROWS && s->rows && !s->kept) return true;
    return false;
}

sdb_status sdb__attach_temporary(struct sdb_sql *sql)
{
    sdb_status status;
    sdb_db *db;

    if (sql->databases[DATABASE_TEMP].db) return join(sql, DATABASE_TEMP);
    TRY(open_memory(main_key(sql), TEMPORARY_CACHE, &db));
    sql->databases[DATABASE_TEMP].db = db;
    status = enter(sql, DATABASE_TEMP, 0);
    if (status == SDB_OK) return SDB_OK;
    ASIDE(leave(sql, DATABASE_TEMP));
    return take_place(sql, DATABASE_TEMP, "temp", NULL) == SDB_OK ? status : SDB_NOMEM;
}

/* A place for a database; below DATABASE_ATTACHED: its name is taken. */
static int find_place(const struct sdb_sql *sql, const char *name)
{
    int place = DATABASES_MOST;

    for (int i = DATABASES_MOST; i-- > 0;) {
        const char *there = sql->databases[i].name;

        if (there && sdb__name_compare(there, name) == 0) return DATABASE_MAIN;
        if (!there) place = i;
    }
    return place;
}

static unsigned count_attached(const struct sdb_sql *sql)
{
    unsigned count = 0;

    for (int i = DATABASE_ATTACHED; i < DATABASES_MOST; i++) count += sql->databases[i].db != NULL;
    return count;
}

/* Several read-only handles of one file can be open at once. */
static bool is_same_database(const sdb_db *a, const sdb_db *b)
{
    return a == b || (sdb_is_readonly(b) && os_is_absolute(sdb_path(b)) &&
                      strcmp(sdb_path(a), sdb_path(b)) == 0);
}

/* A database that ATTACH has created is as private as the main one, whose rows it may get. */
static sdb_status narrow_new_database(const struct sdb_sql *sql, sdb_db *db)
{
    sdb_stats stats = {.size = sizeof stats};
    struct stat source, created;

    if (!sdb__db_stat_file(sql->databases[DATABASE_MAIN].db, &source) || sdb_is_readonly(db) ||
        !sdb__db_stat_file(db, &created) || created.st_uid != geteuid())
        return SDB_OK;
    TRY(sdb_stat(db, &stats)); /* a URI does not show whether its file has existed */
    return stats.commit_sequence ? SDB_OK : sdb__db_narrow_access(db, &source);
}

static sdb_status attach_database(struct sdb_sql *sql, const char *path, const char *name,
                                  const struct key_clause *clause)
{
    int place = find_place(sql, name);
    sdb_status status;
    sdb_db *db;

    if (place < DATABASE_ATTACHED)
        return FAIL(SDB_INVALID, "database %s is already in use",
                    name);
    TRY(limit_judge(sql->limits, SDB_LIMIT_ATTACHED, count_attached(sql) + 1));
    assert(place < DATABASES_MOST);
    if (!is_memory_name(path)) TRY(sdb__file_access_check_database(sql, "ATTACH"));
    const bool may_be_new = !is_memory_name(path) && access(path, F_OK) != 0;

    TRY(open_database(sql, path, clause, &db));
    status = sdb_is_inherited(db) ? fail_inherited() : SDB_OK;
    if (status == SDB_OK && clause && sql->options.attach) /* the callback may ignore the key */
        status = sdb_encryption_key_check(db, clause->key);
    for (int i = 0; i < DATABASES_MOST; i++)
        if (sql->databases[i].db && is_same_database(sql->databases[i].db, db))
            status = FAIL(SDB_INVALID, "database is already attached; %s is open as \"%s\"", path,
                          sql->databases[i].name);
    if (status == SDB_OK && may_be_new) status = narrow_new_database(sql, db);
    sql->databases[place].db = db;
    if (status == SDB_OK) status = take_place(sql, place, name, db);
    if (status == SDB_OK) status = enter(sql, place, sql->mmap_bytes);
    if (status != SDB_OK) ASIDE(leave(sql, place));
    return status;
}

sdb_status sdb__attach(struct sdb_sql *sql, const char *path, const char *name)
{
    return attach_database(sql, path, name, NULL);
}

sdb_status sdb__attach_with_key(sdb_sql *sql, const char *path, const char *name,
                                const sdb_encryption_key *key)
{
    return attach_database(sql, path, name, &(struct key_clause){sql, key});
}

sdb_status sdb__detach(struct sdb_sql *sql, const char *name)
{
    int place = sdb__schema_database(sql->schema, name);

    if (place == DATABASES_MOST)
        return FAIL(SDB_INVALID, "no such database: %s", name);
    if (place < DATABASE_ATTACHED)
        return FAIL(SDB_INVALID, "cannot detach database %s",
                    name);
    if (is_read(sql) || (sql->txns[place] && sdb__txn_has_changed(sql->txns[place])) ||
        sdb__methods_have_written(sql, place))
        return FAIL(SDB_BUSY, "database %s is locked; finish the statements that read it and the "
                    "transaction that changed it", name);
    const struct database *d = &sql->databases[place];
    /* The program's `detach` cannot report that the commits of a handle without a log are lost. */
    const sdb_status synced = db_skips_log(d->db) && !d->is_readonly ? sdb_sync(d->db) : SDB_OK;

    if (synced == SDB_FULL || synced == SDB_NOMEM) return synced;
    sdb__secure_delete_before_close(sql, place);
    TRY(leave(sql, place));
    return synced == SDB_OK ? SDB_OK
                            : FAIL(synced, "the database was detached, but it had failed, and its "
                                           "commits since the last checkpoint are lost");
}

sdb_status sdb_sql_replace(sdb_sql *sql, const char *database, sdb_db *db)
{
    struct database old, *d;
    sdb_status status;
    int place;

    if (!sql || !database || !db) return FAIL(SDB_INVALID, "sdb_sql_replace: an argument is NULL");
    TRY(session_check_process(sql));
    place = sdb__schema_database(sql->schema, database);
    if (place == DATABASES_MOST || place == DATABASE_TEMP)
        return FAIL(SDB_INVALID, "no such database: %s", database);
    if (session_is_open(sql) || sql->running || sql->blobs || is_read(sql))
        return FAIL(SDB_BUSY, "database %s is locked; finish the statements and the transaction "
                    "that use it", database);
    d = &sql->databases[place];
    old = *d;
    sdb__instances_retire(sql, place, NULL);
    forget_loose(sql, place);
    /* Plans and samples are cached by keyspace, and the new handle may reuse those addresses. */
    sdb__samples_free(sql->samples, sql->allocator);
    sql->samples = NULL;
    sql->last_changer = NULL;
    session_expire_plans(sql);
    *d = (struct database){.name = old.name, .db = db, .durability = old.durability,
                           .is_extra = old.is_extra, .cache_bytes = old.cache_bytes};
    status = enter(sql, place, old.mmap_bytes);
    if (status != SDB_OK) {
        const struct database refused = *d;

        *d = old;
        undo_enter(sql, &refused);
        session_expire_schema(sql);
        ASIDE(sdb__session_look(sql));
        return status;
    }
    undo_enter(sql, &old);
    sdb__exclusion_free(old.db, old.exclusion);
    if (place != DATABASE_MAIN) ASIDE(close_database(sql, old.db));
    return SDB_OK;
}

/* ---- VACUUM INTO -------------------------------------------------------------------------- */

static sdb_status judge_target(const sdb_db *db, const char *path)
{
    if (strcmp(sdb_path(db), ":memory:") == 0)
        return FAIL(SDB_INVALID, "VACUUM INTO requires a file name, got \"%s\"", path);
    if (!sdb__db_is_unused(db))
        return FAIL(SDB_INVALID, "output file already exists; remove %s or choose another name",
                    path);
    if (sdb__db_is_readonly(db)) return FAIL(SDB_READONLY,
                                             "cannot write to %s: the file is read-only", path);
    return SDB_OK;
}

/*
 * The file is opened as ATTACH would: a program that refuses paths there, or leads them elsewhere,
 * does so here without knowing of this. *out_path is where it is: sdb__mem_free.
 */
static sdb_status find_target(const struct sdb_sql *sql, const char *path, char **out_path)
{
    sdb_status status;
    sdb_db *db;

    TRY(limit_judge(sql->limits, SDB_LIMIT_ATTACHED, count_attached(sql) + 1));
    TRY(open_database(sql, path, NULL, &db));
    status = judge_target(db, path);
    if (status == SDB_OK) {
        *out_path = sdb__mem_strdup(sql->allocator, sdb_path(db));
        if (*out_path) return close_database(sql, db);
        status = SDB_NOMEM;
    }
    ASIDE(close_database(sql, db));
    return status;
}

struct copying {
    struct run *run;
    sdb_status stopped; /* why the statement may not go on */
};

static int may_copy(void *context, uint64_t done, uint64_t total)
{
    struct copying *c = context;

    (void)done;
    (void)total;
    c->stopped = run_check(c->run);
    return c->stopped != SDB_OK;
}

sdb_status sdb__vacuum_into(struct run *run, const char *name, const char *path)
{
    struct sdb_sql *sql = run->sql;
    struct copying copying = {run, SDB_OK};
    int place = sdb__schema_database(sql->schema, name);
    char *target = NULL;
    sdb_status status;

    if (session_is_open(sql))
        return FAIL(SDB_INVALID, "cannot VACUUM from within a transaction");
    if (place == DATABASES_MOST) return FAIL(SDB_INVALID, "unknown database %s", name);
    TRY(sdb__session_may_write(sql));
    TRY(sdb__file_access_check_database(sql, "VACUUM INTO"));
    if (!sql->databases[place].db) TRY(sdb__attach_temporary(sql));
    TRY(sdb__kind_calls.require_local(sql->databases[place].db));
    TRY(refuse_uri_key(path));
    status = find_target(sql, path, &target);
    if (status == SDB_OK)
        status = sdb__db_remove_unused(
            sql->allocator, target, sdb_file_is_encrypted(target) ? main_key(sql) : NULL);
    if (status == SDB_OK)
        status = sdb__backup_clean(sql->databases[place].db, !sql->databases[place].is_readonly,
                                   target, may_copy, &copying);
    if (status == SDB_END) {
        sdb__session_calls.warn(sql, sdb_errmsg());
        status = SDB_OK;
    }
    if (status == SDB_OK && sql->hooks.omission)
        status = sdb__kind_calls.omitted(sql->databases[place].db, SDB_COPY_BACKUP,
                                         sql->hooks.omission, sql->hooks.omission_context);
    sdb__mem_free(sql->allocator, target);
    return copying.stopped == SDB_OK ? status : copying.stopped;
}
