/* SPDX-License-Identifier: Apache-2.0 */
/*
 * settings.c: what PRAGMA sets and tells: switches of the connection, numbers that a database keeps
 * for programs, how durable its commits are, and a few figures of its file.
 *
 * Idea: one table has all pragmas, with who sets and who tells each; statements, the tables
 *   pragma_… and PRAGMA pragma_list go by it. One that is not in it is passed over, as in SQLite.
 * Invariants: I1 what is told holds. A setting that sdb cannot obey is kept nowhere, and may report
 *   a warning (safety_settings.c).
 * Not here: the rows of those that list or check something (catalog.c).
 */
#include <inttypes.h>
#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/memory_limit.h"
#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "engine/text/removed_settings.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/legacy/exec/dump_mode.h"
#include "sql-lite-frontend/method/kind_list.h"
#include "sql-lite-frontend/pragma/catalog.h"
#include "sql-lite-frontend/pragma/handlers.h"
#include "sql-lite-frontend/pragma/secure_delete.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/dml/quota.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/pragma/settings.h"
#include "sql-lite-frontend/schema/file_access.h"

enum {
    PLANS = 1 << 0,       /* a switch: statements that were planned before it was turned are anew */
    ANSWERS = 1 << 1,     /* it gives its row when it is set, too */
    OF_DATABASE = 1 << 2, /* it gives none for a database that is not there */
    WHEN_RUN = 1 << 3,    /* it is told when its statement runs: it may change without a new plan */
    KEPT = 1 << 4,        /* in the file */
    LISTS = 1 << 5,       /* catalog.c has its rows */
    WRITES = 1 << 6       /* it changes the database, but is not KEPT */
};

struct pragma {
    const char *name;
    unsigned flags;
    struct value (*tell)(const struct asking *a); /* a NULL, or none: there is no row */
    sdb_status (*set)(struct sdb_sql *sql, const struct statement *pragma);
    int64_t number;   /* for those two: where a switch is in struct sdb_sql, which figure … */
    const char *word;
    struct row_function table; /* if it tells one value */
};

static const struct pragma *find_pragma(const char *name);

/* ---- switches ----------------------------------------------------------------------------- */

static struct value tell_switch(const struct asking *a)
{
    return value_int(*(const bool *)((const char *)a->sql + a->pragma->number));
}

static sdb_status set_switch(struct sdb_sql *sql, const struct statement *pragma)
{
    const struct pragma *which = find_pragma(pragma->name);
    bool *at = (bool *)((char *)sql + which->number);

    if (which->flags & PLANS && *at != is_on(pragma->expr)) session_expire_plans(sql);
    *at = is_on(pragma->expr);
    return SDB_OK;
}

static sdb_status set_query_only(struct sdb_sql *sql, const struct statement *pragma)
{
    const bool had_files = !sdb__file_access_obstacle(sql);

    TRY(sdb__pragma_require_boolean(pragma));
    TRY(set_switch(sql, pragma));
    if (had_files && sdb__file_access_obstacle(sql)) session_expire_plans(sql);
    return SDB_OK;
}

static sdb_status set_foreign_keys(struct sdb_sql *sql, const struct statement *pragma)
{
    /* as others have it: not within a transaction, which may have broken some */
    if (session_is_open(sql)) return SDB_OK;
    TRY(sdb__pragma_require_boolean(pragma));
    sql->pragmas.has_set_references = true;
    TRY(set_switch(sql, pragma));
    sdb__dump_note_foreign_keys(sql);
    return SDB_OK;
}

static struct value tell_loading_dump(const struct asking *a)
{
    return value_int(a->sql->dump.mode == DUMP_DECLARED);
}

static sdb_status set_loading_dump(struct sdb_sql *sql, const struct statement *pragma)
{
    sdb__dump_declare(sql, is_on(pragma->expr));
    return SDB_OK;
}

/* ---- numbers that a database keeps -------------------------------------------------------- */

bool sdb__session_keeps(const struct statement *pragma)
{
    const struct pragma *which = pragma->expr ? find_pragma(pragma->name) : NULL;

    return which && which->flags & (KEPT | WRITES);
}

/* The database whose number a PRAGMA is about. */
static int place_of(const struct sdb_sql *sql, const struct statement *pragma)
{
    return pragma->schema ? sdb__schema_database(sql->schema, pragma->schema) : DATABASE_MAIN;
}

/* Outside of a transaction it is a commit of its own, as durable as the connection wants them. */
static sdb_status put_setting(struct sdb_sql *sql, int place, const char *name, uint64_t number)
{
    struct database *d = &sql->databases[place];
    sdb_keyspace *keyspace;

    TRY(sdb__database_may_write(d));
    TRY(sdb_keyspace_open(d->db, SQL_SETTINGS, 0, &keyspace));
    TRY(sdb_put(sql->txns[place], keyspace, (sdb_slice){name, strlen(name)},
                (sdb_slice){&number, sizeof number}));
    if (sql->txns[place]) return SDB_OK;
    database_count(d);
    if (!d->durability || d->durability == SDB_DURABILITY_NONE) return SDB_OK;
    return sdb_sync(d->db);
}

static sdb_status keep_setting(struct sdb_sql *sql, const struct statement *pragma)
{
    const char *name = find_pragma(pragma->name)->name;
    const struct expr *x = pragma->expr;
    int place = place_of(sql, pragma);
    struct value v = sdb__expr_is_literal(x) ? sdb__expr_literal(x) : value_null();

    TRY(sdb__session_may_write(sql));
    if (v.type == VALUE_TEXT) TRY(sdb__value_apply(NULL, AFFINITY_INTEGER, &v));
    if (v.type == VALUE_REAL) v = value_int(sdb__value_integer(&v));
    if (v.type != VALUE_INT || v.i > INT32_MAX || v.i < INT32_MIN)
        return FAIL(SDB_INVALID, "PRAGMA %s requires a 32-bit integer", name);
    if (place == DATABASES_MOST || !sql->databases[place].db) return no_database(pragma);
    return put_setting(sql, place, name, htole64((uint64_t)v.i));
}

static struct value tell_dialect(const struct asking *a)
{
    const char *name =
        a->sql->schema->is_standard[a->database - a->sql->databases] ? "standard" : "sqlite";

    return value_text(name, strlen(name));
}

static sdb_status set_dialect(struct sdb_sql *sql, const struct statement *pragma)
{
    const char *word = word_of(pragma->expr);
    const bool is_standard = word && sdb__name_compare(word, "standard") == 0;
    const int place = place_of(sql, pragma);

    if (!is_standard && (!word || sdb__name_compare(word, "sqlite") != 0))
        return FAIL(SDB_INVALID, "PRAGMA dialect must be sqlite or standard");
    if (place == DATABASES_MOST || !sql->databases[place].db) return no_database(pragma);
    TRY(sdb__dialect_set(sql, place, is_standard));
    if (place == DATABASE_MAIN) sdb__dump_note_dialect(sql, is_standard);
    return SDB_OK;
}

/* ---- durability --------------------------------------------------------------------------- */

/* Of PRAGMA synchronous. Each promises at least what it does in SQLite's WAL mode. */
enum { LEVEL_OFF, LEVEL_NORMAL, LEVEL_FULL, LEVEL_EXTRA, LEVELS, LEVEL_WORDS = 5 };
static const struct level {
    sdb_durability durability;
    const char *words[LEVEL_WORDS];
} levels[LEVELS] = {
    [LEVEL_OFF] = {SDB_DURABILITY_NONE, {"0", "off", "no", "false"}},
    [LEVEL_NORMAL] = {SDB_DURABILITY_GROUP, {"1", "normal", "on", "yes", "true"}},
    [LEVEL_FULL] = {SDB_DURABILITY_FULL, {"2", "full"}},
    [LEVEL_EXTRA] = {SDB_DURABILITY_FULL, {"3", "extra"}},
};

/* The one that a PRAGMA is told; it may be none that there is. */
static int64_t find_level(const struct expr *x)
{
    const char *word = word_of(x);

    if (!word) return x->kind == EXPR_VALUE && x->value.type == VALUE_INT ? x->value.i : LEVELS;
    for (int i = 0; i < LEVELS; i++)
        for (int k = 0; k < LEVEL_WORDS && levels[i].words[k]; k++)
            if (sdb__name_compare(word, levels[i].words[k]) == 0) return i;
    return LEVELS;
}

/* Until the connection has chosen one it is that which the database was opened with. */
static struct value tell_level(const struct asking *a)
{
    const struct database *d = a->database;
    sdb_durability durability = d->durability || !d->db ? d->durability : sdb__db_durability(d->db);

    for (int i = 0; i < LEVELS; i++)
        if (levels[i].durability == durability) return value_int(d->is_extra ? LEVEL_EXTRA : i);
    return value_int(LEVEL_OFF);
}

static sdb_status set_level(struct sdb_sql *sql, const struct statement *pragma)
{
    int64_t level = find_level(pragma->expr);
    int place = place_of(sql, pragma);

    if (place == DATABASES_MOST) return no_database(pragma);
    if (level < 0 || level >= LEVELS)
        return FAIL(SDB_INVALID, "PRAGMA synchronous wants OFF, NORMAL, FULL or EXTRA, or 0 to 3");
    if (session_is_open(sql))
        return FAIL(SDB_INVALID, "PRAGMA synchronous cannot change within a transaction: COMMIT "
                    "first");
    sql->databases[place].durability = levels[level].durability;
    sql->databases[place].is_extra = level == LEVEL_EXTRA;
    return SDB_OK;
}

static bool is_noop(const struct statement *pragma)
{
    const char *mode = pragma->expr ? word_of(pragma->expr) : NULL;

    return mode && sdb__name_compare(mode, "noop") == 0;
}

/* Of one database, or of all. Its other modes are the same: no reader or writer is in the way. */
static sdb_status checkpoint(struct sdb_sql *sql, const struct statement *pragma)
{
    int place = sdb__schema_database(sql->schema, pragma->schema);

    if (place == DATABASES_MOST) return no_database(pragma);
    return sdb__checkpoint_run(sql, is_noop(pragma) ? DATABASES_MOST : place);
}

static struct value tell_secure_delete(const struct asking *a)
{
    return value_int(a->database->secure_delete);
}

static sdb_status set_secure_delete(struct sdb_sql *sql, const struct statement *pragma)
{
    const int place = sdb__schema_database(sql->schema, pragma->schema);
    const char *word = word_of(pragma->expr);
    const bool is_fast = word && sdb__name_compare(word, "fast") == 0;

    if (place == DATABASES_MOST) return no_database(pragma);
    if (!is_fast) TRY(sdb__pragma_require_boolean(pragma));
    return sdb__secure_delete_pragma(sql, place,
                                     is_fast ? SECURE_DELETE_FAST : is_on(pragma->expr));
}

/* ---- memory and room ---------------------------------------------------------------------- */

/* What a limit will be that PRAGMA soft_heap_limit is told; others leave it. */
static uint64_t limit_of(const struct sdb_sql *sql, const struct expr *x)
{
    int64_t limit = number_of(x, -1);

    if (limit < 0) return sql->options.memory_bytes;
    return limit ? (uint64_t)limit : sdb__memory_default(STATEMENT_MEMORY, 4);
}

static struct value tell_limit(const struct asking *a)
{
    return value_int((int64_t)limit_of(a->sql, a->given));
}

static sdb_status set_limit(struct sdb_sql *sql, const struct statement *pragma)
{
    const uint64_t limit = limit_of(sql, pragma->expr);

    if (limit != sql->options.memory_bytes) session_expire_plans(sql); /* plans depend on it */
    sql->options.memory_bytes = limit;
    return SDB_OK;
}

static sdb_status set_cache(struct sdb_sql *sql, const struct statement *pragma)
{
    return sdb__session_set_cache(sql, place_of(sql, pragma), number_of(pragma->expr, 0));
}

static sdb_status set_quota(struct sdb_sql *sql, const struct statement *pragma)
{
    int64_t wanted = number_of(pragma->expr, 0);
    int place = place_of(sql, pragma);

    if (place == DATABASES_MOST) return no_database(pragma);
    if (wanted < 1) return SDB_OK;
    sql->databases[place].pages_most = sdb__quota_pages(&sql->databases[place], wanted);
    sql->has_quota = true;
    session_expire_plans(sql); /* so this statement is planned anew, and tells what was set */
    return SDB_OK;
}

static struct value tell_quota(const struct asking *a)
{
    return value_int(sdb__quota_pages(a->database, 0));
}

/* ---- figures ------------------------------------------------------------------------------ */

enum figure { PAGE_BYTES, PAGES, FREE_PAGES, CACHE_KIB, CHECKPOINT_PAGES, LOG_BYTES, HELPERS };

/* What is known of a database's file, and how it was opened. */
static struct value tell_figure(const struct asking *a)
{
    sdb_db *db = a->database ? a->database->db : NULL;
    sdb_stats s = {.size = sizeof s};
    const sdb_options *o;
    uint64_t content_bytes, due_bytes;

    if (!db || sdb_stat(db, &s) != SDB_OK) return value_null();
    o = sdb__db_options(db);
    due_bytes = o->log_limit_bytes / 2;
    if (due_bytes > o->checkpoint_bytes) due_bytes = o->checkpoint_bytes;
    content_bytes = sdb__db_content_pages(db, 0) * s.page_size; /* some may be in the cache only */
    if (s.used_bytes < content_bytes) s.used_bytes = content_bytes;
    if (s.file_bytes < s.used_bytes) s.file_bytes = s.used_bytes;
    switch (a->pragma->number) {
    case PAGE_BYTES: return value_int(s.page_size);
    case PAGES: return value_int((int64_t)(s.file_bytes / s.page_size));
    case FREE_PAGES: return value_int((int64_t)((s.file_bytes - s.used_bytes) / s.page_size));
    case CACHE_KIB:
        return value_int(-(int64_t)((s.cache_limit_bytes + s.cache_other_bytes) / 1024));
    case CHECKPOINT_PAGES: /* not 0, which would say that there are none */
        return value_int((int64_t)((due_bytes + s.page_size - 1) / s.page_size));
    case LOG_BYTES:
        return value_int(o->log_limit_bytes > INT64_MAX ? -1 : (int64_t)o->log_limit_bytes);
    default: return value_int(o->scan_threads - 1);
    }
}

/* The options of the database decide these figures. */
static sdb_status set_maximum(struct sdb_sql *sql, const struct statement *pragma)
{
    const int place = place_of(sql, pragma);
    const struct value actual = tell_figure(&(struct asking){
        find_pragma(pragma->name), sql, place < DATABASES_MOST ? &sql->databases[place] : NULL,
        pragma->expr});

    if (actual.type == VALUE_INT) sdb__pragma_warn_of_maximum(sql, pragma, actual.i);
    return SDB_OK;
}

static struct value tell_cache(const struct asking *a)
{
    return a->sql->cache_size ? value_int(a->sql->cache_size) : tell_figure(a);
}

static struct value tell_schema_version(const struct asking *a)
{
    return value_int((int64_t)a->sql->schema->versions[a->database - a->sql->databases]);
}

static struct value tell_fixed(const struct asking *a)
{
    const char *word = a->pragma->word;

    return word ? value_text(word, strlen(word)) : value_int(a->pragma->number);
}

/* ---- other connections -------------------------------------------------------------------- */

/* A guest counts from a random number, which a double may not hold. SQLite's value has 32 bits. */
static struct value tell_data_version(const struct asking *a)
{
    return value_int((int64_t)(a->database->seen_commits % INT32_MAX) + 1);
}

static struct value tell_timeout(const struct asking *a)
{
    const sdb_sql_options *o = &a->sql->options;

    return value_int(o->busy_timeout ? o->busy_timeout(o->context, -1) : 0);
}

static sdb_status set_timeout(struct sdb_sql *sql, const struct statement *pragma)
{
    const sdb_sql_options *o = &sql->options;
    int64_t ms = number_of(pragma->expr, 0);

    if (o->busy_timeout)
        (void)o->busy_timeout(o->context, ms < 0 ? 0 : ms < INT_MAX ? (int)ms : INT_MAX);
    return SDB_OK;
}

static struct value tell_locking(const struct asking *a)
{
    const char *mode = sdb__locking_is_exclusive(a->database) ? "exclusive" : "normal";

    return value_text(mode, strlen(mode));
}

static sdb_status set_restored(struct sdb_sql *sql, const struct statement *pragma)
{
    return sdb__kind_calls.restore(sql, pragma);
}

static sdb_status set_locking(struct sdb_sql *sql, const struct statement *pragma)
{
    const int place = sdb__schema_database(sql->schema, pragma->schema);
    const char *word = word_of(pragma->expr);
    const bool is_exclusive = word && sdb__name_compare(word, "exclusive") == 0;

    if (place == DATABASES_MOST) return no_database(pragma);
    if (is_exclusive && !sql->locking.is_used)
        sdb_sql_warn(sql, "PRAGMA locking_mode has no effect: this connection takes no locks");
    if (is_exclusive) sdb__locking_set_mode(sql, place, true);
    if (word && sdb__name_compare(word, "normal") == 0) sdb__locking_set_mode(sql, place, false);
    return SDB_OK;
}

/* ---- all of them -------------------------------------------------------------------------- */

#define AT(field) offsetof(struct sdb_sql, field)
#define SWITCH(field) .tell = tell_switch, .set = set_switch, .number = AT(field)
#define FIGURE(which) .tell = tell_figure, .number = which
#define FIXED(value) .tell = tell_fixed, .number = value /* docs/sql.md says why it is so */
#define WORD(value) .tell = tell_fixed, .word = value

#define PRAGMAS(X)                                                                                 \
    X(analysis_limit, ANSWERS, FIXED(0))                                                           \
    X(application_id, KEPT | WHEN_RUN, .set = keep_setting)                                        \
    X(auto_vacuum, 0, FIXED(0))                                                                    \
    X(automatic_index, 0, FIXED(1))                                                                \
    X(busy_timeout, ANSWERS | WHEN_RUN, .tell = tell_timeout, .set = set_timeout)                  \
    X(cache_size, 0, .tell = tell_cache, .set = set_cache, .number = CACHE_KIB)                    \
    X(cache_spill, 0, SWITCH(cache_spill))                                                         \
    X(case_sensitive_like, PLANS, .set = set_switch, .number = AT(pragmas.exact_like))             \
    X(checkpoint_fullfsync, 0, FIXED(0))                                                           \
    X(collation_list, LISTS, .tell = NULL)                                                         \
    X(compile_options, LISTS, .tell = NULL)                                                        \
    X(count_changes, PLANS, SWITCH(pragmas.count_changes))                                         \
    X(data_version, OF_DATABASE | ANSWERS | WHEN_RUN, .tell = tell_data_version)                   \
    X(database_list, LISTS, .tell = NULL)                                                          \
    X(defer_foreign_keys, 0, SWITCH(defer_references))                                             \
    X(dialect, OF_DATABASE | WRITES, .tell = tell_dialect, .set = set_dialect)                     \
    X(disabled_optimizations, 0, .tell = sdb__tell_optimizations, .set = sdb__set_optimizations)   \
    X(empty_result_callbacks, 0, FIXED(0))                                                         \
    X(encoding, 0, WORD("UTF-8"))                                                                  \
    X(foreign_key_check, LISTS, .tell = NULL)                                                      \
    X(foreign_key_list, LISTS, .tell = NULL)                                                       \
    X(foreign_keys, PLANS, .tell = tell_switch, .set = set_foreign_keys,                           \
      .number = AT(pragmas.references))                                                            \
    X(freelist_count, OF_DATABASE, FIGURE(FREE_PAGES))                                             \
    X(full_column_names, 0, FIXED(0))                                                              \
    X(fullfsync, 0, FIXED(0))                                                                      \
    X(function_list, LISTS, .tell = NULL)                                                          \
    X(hard_heap_limit, ANSWERS, FIXED(0), .set = sdb__set_heap_limit)                              \
    X(ignore_check_constraints, PLANS, SWITCH(pragmas.ignores_checks))                             \
    X(index_info, LISTS, .tell = NULL)                                                             \
    X(index_list, LISTS, .tell = NULL)                                                             \
    X(index_xinfo, LISTS, .tell = NULL)                                                            \
    X(inline_values, KEPT | WHEN_RUN, .set = keep_setting)                                         \
    X(integrity_check, LISTS, .tell = NULL)                                                        \
    X(journal_mode, ANSWERS, WORD("wal"))                                                          \
    X(journal_size_limit, OF_DATABASE | ANSWERS, FIGURE(LOG_BYTES), .set = set_maximum)            \
    X(legacy_alter_table, 0, SWITCH(renames_alone))                                                \
    X(loading_dump, WHEN_RUN, .tell = tell_loading_dump, .set = set_loading_dump)                  \
    X(locking_mode, OF_DATABASE | ANSWERS | WHEN_RUN, .tell = tell_locking, .set = set_locking)    \
    X(max_page_count, OF_DATABASE | ANSWERS, .tell = tell_quota, .set = set_quota)                 \
    X(mmap_size, OF_DATABASE | ANSWERS | WHEN_RUN, .tell = sdb__tell_mmap, .set = sdb__set_mmap)   \
    X(module_list, LISTS, .tell = NULL)                                                            \
    X(page_count, OF_DATABASE, FIGURE(PAGES))                                                      \
    X(page_size, OF_DATABASE, FIGURE(PAGE_BYTES))                                                  \
    X(pragma_list, LISTS, .tell = NULL)                                                            \
    X(query_only, 0, .tell = tell_switch, .set = set_query_only,                                   \
      .number = AT(pragmas.query_only))                                                            \
    X(quick_check, LISTS, .tell = NULL)                                                            \
    X(read_uncommitted, 0, SWITCH(reads_uncommitted))                                              \
    X(recursive_triggers, PLANS, SWITCH(pragmas.recursive_triggers))                               \
    X(restore_entry, WRITES, .set = set_restored)                                                  \
    X(restore_keyspace, WRITES, .set = set_restored)                                               \
    X(restore_part, WRITES, .set = set_restored)                                                   \
    X(reverse_unordered_selects, 0, FIXED(0))                                                      \
    X(schema_version, OF_DATABASE, .tell = tell_schema_version)                                    \
    X(secure_delete, OF_DATABASE | ANSWERS | WHEN_RUN, .tell = tell_secure_delete,                 \
      .set = set_secure_delete)                                                                    \
    X(short_column_names, 0, FIXED(1))                                                             \
    X(soft_heap_limit, ANSWERS, .tell = tell_limit, .set = set_limit)                              \
    X(synchronous, OF_DATABASE, .tell = tell_level, .set = set_level)                              \
    X(table_engine, LISTS, .tell = NULL)                                                           \
    X(table_info, LISTS, .tell = NULL)                                                             \
    X(table_list, LISTS, .tell = NULL)                                                             \
    X(table_xinfo, LISTS, .tell = NULL)                                                            \
    X(temp_store, 0, FIXED(2))                                                                     \
    X(threads, OF_DATABASE | ANSWERS, FIGURE(HELPERS), .set = set_maximum)                         \
    X(trusted_schema, WHEN_RUN, .tell = sdb__tell_trust, .set = sdb__set_trust)                    \
    X(user_version, KEPT | WHEN_RUN, .set = keep_setting)                                          \
    X(wal_autocheckpoint, OF_DATABASE | ANSWERS, FIGURE(CHECKPOINT_PAGES))                         \
    X(wal_checkpoint, WHEN_RUN, .set = checkpoint)                                                 \
    X(writable_schema, PLANS, SWITCH(pragmas.bears_mistakes))

#define AS_NUMBER(id, ...) PRAGMA_##id,
enum { PRAGMAS(AS_NUMBER) PRAGMA_COUNT };

static sdb_status list_setting(struct run *run, struct rowset *rows,
                               const struct value *const *args, unsigned count, int which);

/* The column is called as the pragma is, but for one, as in SQLite. */
#define AS_ENTRY(id, how, ...)                                                                     \
    {.name = #id, .flags = how, __VA_ARGS__,                                                       \
     .table = {"pragma_" #id, 0, ((how) & OF_DATABASE) != 0,                                       \
               (const char *const[]){PRAGMA_##id == PRAGMA_busy_timeout ? "timeout" : #id, NULL},  \
               2, list_setting, PRAGMA_##id, NULL}},
static const struct pragma entries[] = {PRAGMAS(AS_ENTRY)};

static const struct pragma *find_pragma(const char *name)
{
    int low = 0, high = PRAGMA_COUNT;

    for (int i = 1; invariants_are_on() && i < PRAGMA_COUNT; i++)
        assert(sdb__name_compare(entries[i - 1].name, entries[i].name) < 0);
    while (low < high) {
        const int middle = (low + high) / 2, order = sdb__name_compare(name, entries[middle].name);

        if (!order) return &entries[middle];
        if (order < 0) high = middle;
        else low = middle + 1;
    }
    return NULL;
}

const char *sdb__pragma_name(int64_t number)
{
    return number < PRAGMA_COUNT ? entries[number].name : NULL;
}

static sdb_status refuse_removed(const struct sdb_sql *sql, const struct statement *pragma)
{
    const struct expr *x = pragma->expr;
    const char *word = x ? word_of(x) : NULL;
    char number[NUMERAL_MOST + 1];

    if (word && sdb__name_compare(pragma->name, "write_order") == 0 &&
        sdb__name_compare(word, sql->is_standard ? "standard" : "sqlite") == 0)
        return SDB_OK;
    if (!x || x->kind != EXPR_VALUE || !value_is_number(&x->value))
        return sdb__removed_setting_check(pragma->name, word);
    if (x->value.type == VALUE_REAL) number[sdb__numeral_write(number, x->value.r)] = 0;
    else (void)snprintf(number, sizeof number, "%" PRId64, x->value.i);
    return sdb__removed_setting_check(pragma->name, number);
}

sdb_status sdb__session_set(struct sdb_sql *sql, const struct statement *pragma)
{
    const struct pragma *which = find_pragma(pragma->name);

    if (!which) TRY(sdb__refuse_key_pragma(pragma));
    if (!which) TRY(refuse_removed(sql, pragma));
    if (sdb__name_compare(pragma->name, "shrink_memory") == 0) sdb__session_release_memory(sql);
    if (!which || !which->set || (!pragma->expr && which->set != checkpoint)) return SDB_OK;
    const sdb_status status = which->set(sql, pragma);

    session_changed(sql);
    return status;
}

/* ---- answers ------------------------------------------------------------------------------ */

/* SELECT setting('name', place) AS column */
static struct select *ask_setting(struct parse *p, const struct pragma *which, int place)
{
    struct sql_text t = {.allocator = p->arena->allocator};
    char number[16];

    sdb__text_add(&t, "SELECT setting(");
    sdb__text_quote(&t, which->name, '\'');
    (void)snprintf(number, sizeof number, ", %d) AS ", place);
    sdb__text_add(&t, number);
    sdb__text_name(&t, which->table.columns[0]);
    return sdb__text_select(p, &t);
}

static struct value tell(const struct sdb_sql *sql, const struct pragma *which, int64_t place,
                         const struct expr *given)
{
    const struct asking a = {which, sql,
                             place >= 0 && place < DATABASES_MOST ? &sql->databases[place] : NULL,
                             given};

    if (!which->tell || (which->flags & OF_DATABASE && !a.database)) return value_null();
    return which->tell(&a);
}

bool sdb__pragma_plan_is_reusable(const struct statement *pragma)
{
    const struct pragma *which = find_pragma(pragma->name);

    return which && which->flags & WHEN_RUN && which->set != checkpoint;
}

struct select *sdb__session_pragma(const struct sdb_sql *sql, struct parse *p,
                                   const struct statement *pragma)
{
    const struct pragma *which = find_pragma(pragma->name);
    int place = place_of(sql, pragma);
    struct value value;

    if (!which) return NULL;
    if (which->flags & LISTS) return sdb__catalog_pragma(p, sql->schema, pragma);
    if (which->set == checkpoint)
        return sdb__checkpoint_answer(p, is_noop(pragma) && place < DATABASES_MOST
                                      ? sql->databases[place].db : NULL);
    if (pragma->expr && !(which->flags & ANSWERS)) return NULL;
    if (which->flags & OF_DATABASE && place == DATABASES_MOST) return NULL;
    if (which->flags & WHEN_RUN) return ask_setting(p, which, place);
    value = tell(sql, which, place, pragma->expr);
    return value.type == VALUE_NULL ? NULL : sdb__catalog_value(p, which->table.columns[0], value);
}

sdb_status sdb__setting_tell(const struct run *run, int64_t place, sdb_slice name,
                             struct value *out)
{
    *out = value_null();
    for (const struct pragma *i = entries; i < entries + PRAGMA_COUNT; i++) {
        if (!(i->flags & WHEN_RUN) || strlen(i->name) != name.size ||
            memcmp(i->name, name.data, name.size) != 0)
            continue;
        if (i->flags & KEPT) return sdb__setting_read(run, place, name, out);
        *out = tell(run->sql, i, place, NULL);
        if (i->set == checkpoint) *out = value_int(sdb__checkpoint_is_busy(run->sql));
    }
    return SDB_OK;
}

/* ---- settings in FROM --------------------------------------------------------------------- */

/* What the PRAGMA would answer now, of that database or main, and the row's number. */
static sdb_status list_setting(struct run *run, struct rowset *rows,
                               const struct value *const *args, unsigned count, int which)
{
    const char *name = entries[which].name;
    struct value row[] = {value_null(), value_int(1)};
    int place;

    TRY(sdb__catalog_place(run, count ? args[0] : NULL, &place));
    if (place == DATABASE_ANY) place = DATABASE_MAIN;
    row[0] = tell(run->sql, &entries[which], place, NULL);
    if (entries[which].flags & KEPT)
        TRY(sdb__setting_read(run, place, (sdb_slice){name, strlen(name)}, row));
    return row[0].type == VALUE_NULL ? SDB_OK : sdb__rowset_copy(rows, run, row);
}

const struct row_function *sdb__setting_function(const char *name)
{
    for (const struct pragma *i = entries; i < entries + PRAGMA_COUNT; i++)
        if ((i->tell || i->flags & KEPT) && sdb__name_compare(i->table.name, name) == 0)
            return &i->table;
    return NULL;
}
