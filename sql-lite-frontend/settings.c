/* SPDX-License-Identifier: Apache-2.0 */
/*
 * settings.c: what PRAGMA sets and tells: switches of the connection, numbers that a database keeps
 * for programs, how durable its commits are, and a few figures of its file.
 *
 * One that is not known is passed over, as in SQLite: programs set many that mean nothing here.
 */
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/kv/above.h"
#include "sql-lite-frontend/catalog.h"
#include "sql-lite-frontend/nested.h"
#include "sql-lite-frontend/quota.h"
#include "sql-lite-frontend/rowsource.h"

/* ---- switches ----------------------------------------------------------------------------- */

static const struct toggle {
    const char *name;
    size_t at;     /* in struct sdb_sql */
    bool plans;    /* statements that were planned before it was turned are planned anew */
    bool is_quiet; /* it does not tell what it is */
} toggles[] = {
    {"foreign_keys", offsetof(struct sdb_sql, references), true, false},
    {"recursive_triggers", offsetof(struct sdb_sql, recursive_triggers), true, false},
    {"defer_foreign_keys", offsetof(struct sdb_sql, defer_references), false, false},
    {"query_only", offsetof(struct sdb_sql, query_only), false, false},
    {"cache_spill", offsetof(struct sdb_sql, cache_spill), false, false},
    {"count_changes", offsetof(struct sdb_sql, count_changes), true, false},
    {"legacy_alter_table", offsetof(struct sdb_sql, renames_alone), false, false},
    {"ignore_check_constraints", offsetof(struct sdb_sql, ignores_checks), true, false},
    {"writable_schema", offsetof(struct sdb_sql, bears_mistakes), false, false},
    {"case_sensitive_like", offsetof(struct sdb_sql, exact_like), true, true},
};

static const struct toggle *find_toggle(const char *name)
{
    for (size_t i = 0; i < sizeof toggles / sizeof *toggles; i++)
        if (sdb__name_compare(name, toggles[i].name) == 0) return &toggles[i];
    return NULL;
}

/* The number that a PRAGMA is told; `otherwise`: it is told something else, or nothing. */
static int64_t number_of(const struct expr *x, int64_t otherwise)
{
    struct value v = x && sdb__expr_is_literal(x) ? sdb__expr_literal(x) : value_int(otherwise);

    return sdb__value_integer(&v);
}

/* The word that it is told, in quotes or not; NULL: it is something else. */
static const char *word_of(const struct expr *x)
{
    if (x->kind == EXPR_NAME) return x->name;
    if (x->kind != EXPR_VALUE || x->value.type != VALUE_TEXT) return NULL;
    return (const char *)x->value.data;
}

static bool is_on(const struct expr *x)
{
    const char *word = word_of(x);

    if (!word) return number_of(x, 0) != 0;
    return sdb__name_compare(word, "on") == 0 || sdb__name_compare(word, "true") == 0 ||
           sdb__name_compare(word, "yes") == 0 || strtol(word, NULL, 10) != 0;
}

sdb_status sdb__session_may_write(const struct sdb_sql *sql)
{
    if (sql->query_only && !sql->depth)
        return FAIL(SDB_READONLY, "the connection may only read: PRAGMA query_only = OFF lets it "
                    "write");
    return SDB_OK;
}

/* ---- numbers that a database keeps -------------------------------------------------------- */

/* The name of a number that the database keeps; NULL: it is another setting. */
static const char *kept_name(const char *name)
{
    static const char *const names[] = {"user_version", "application_id"};

    for (int i = 0; i < 2; i++)
        if (sdb__name_compare(name, names[i]) == 0) return names[i];
    return NULL;
}

bool sdb__session_keeps(const struct statement *pragma)
{
    return pragma->expr && kept_name(pragma->name);
}

/* The database whose number a PRAGMA is about. */
static int place_of(const struct sdb_sql *sql, const struct statement *pragma)
{
    return pragma->schema ? sdb__schema_database(sql->schema, pragma->schema) : DATABASE_MAIN;
}

static sdb_status no_database(const struct statement *pragma)
{
    return FAIL(SDB_INVALID, "there is no database \"%s\"", pragma->schema);
}

/* Outside of a transaction it is a commit of its own, as durable as the connection wants them. */
static sdb_status put_setting(struct sdb_sql *sql, int place, const char *name, uint64_t number)
{
    const struct database *d = &sql->databases[place];
    sdb_keyspace *keyspace;

    TRY(sdb_keyspace_open(d->db, SQL_SETTINGS, 0, &keyspace));
    TRY(sdb_put(sql->txns[place], keyspace, (sdb_slice){name, strlen(name)},
                (sdb_slice){&number, sizeof number}));
    if (sql->txns[place] || !d->durability || d->durability == SDB_DURABILITY_NONE) return SDB_OK;
    return sdb_sync(d->db);
}

static sdb_status keep_setting(struct sdb_sql *sql, const struct statement *pragma)
{
    const char *name = kept_name(pragma->name);
    const struct expr *x = pragma->expr;
    int place = place_of(sql, pragma);
    struct value v = sdb__expr_is_literal(x) ? sdb__expr_literal(x) : value_null();

    TRY(sdb__session_may_write(sql));
    if (v.type == VALUE_TEXT) TRY(sdb__value_apply(NULL, AFFINITY_INTEGER, &v));
    if (v.type == VALUE_REAL) v = value_int(sdb__value_integer(&v));
    if (v.type != VALUE_INT || v.i > INT32_MAX || v.i < INT32_MIN)
        return FAIL(SDB_INVALID, "PRAGMA %s wants a number of 32 bits", name);
    if (place == DATABASES_MOST || !sql->databases[place].db) return no_database(pragma);
    return put_setting(sql, place, name, htole64((uint64_t)v.i));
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
static int level_of(const struct database *d)
{
    sdb_durability durability = d->durability || !d->db ? d->durability : sdb__db_durability(d->db);

    for (int i = 0; i < LEVELS; i++)
        if (levels[i].durability == durability) return d->is_extra ? LEVEL_EXTRA : i;
    return LEVEL_OFF;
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

/* Of one database, or of all. Its modes are all the same: no reader or writer is in the way. */
static sdb_status checkpoint(struct sdb_sql *sql, const struct statement *pragma)
{
    int place = sdb__schema_database(sql->schema, pragma->schema);

    if (place == DATABASES_MOST) return no_database(pragma);
    for (int i = 0; i < DATABASES_MOST; i++) {
        sdb_db *db = place == DATABASE_ANY || place == i ? sql->databases[i].db : NULL;

        if (db && i != DATABASE_TEMP && !sdb__db_is_readonly(db)) TRY(sdb_checkpoint(db));
    }
    return SDB_OK;
}

/* ---- memory and room ---------------------------------------------------------------------- */

static bool is_limit(const char *name)
{
    return sdb__name_compare(name, "soft_heap_limit") == 0;
}

/* What a limit will be that PRAGMA soft_heap_limit is told; others leave it. */
static uint64_t limit_of(const struct sdb_sql *sql, const struct expr *x)
{
    int64_t limit = number_of(x, -1);

    if (limit < 0) return sql->options.memory_bytes;
    return limit ? (uint64_t)limit : STATEMENT_MEMORY;
}

/* The pages that are read have a cache that all connections share: none takes from the others. */
static sdb_status set_cache(struct sdb_sql *sql, const struct statement *pragma)
{
    int64_t size = number_of(pragma->expr, 0);
    int place = place_of(sql, pragma);

    if (size > INT32_MAX || size < -INT32_MAX) size = 0;
    if (place < DATABASES_MOST && sql->databases[place].db)
        TRY(sdb__db_grow_cache(sql->databases[place].db, cache_size_bytes(size)));
    sql->cache_size = size;
    return SDB_OK;
}

static sdb_status set_quota(struct sdb_sql *sql, const struct statement *pragma)
{
    int64_t wanted = number_of(pragma->expr, 0);
    int place = place_of(sql, pragma);

    if (place == DATABASES_MOST) return no_database(pragma);
    if (wanted < 1) return SDB_OK;
    sql->databases[place].pages_most = sdb__quota_pages(&sql->databases[place], wanted);
    sql->has_quota = true;
    sql->settings++; /* so this statement is planned anew, and tells what was set */
    return SDB_OK;
}

sdb_status sdb__session_set(struct sdb_sql *sql, const struct statement *pragma)
{
    const struct toggle *toggle = find_toggle(pragma->name);
    bool *at = toggle ? (bool *)((char *)sql + toggle->at) : NULL;

    if (sdb__name_compare(pragma->name, "wal_checkpoint") == 0) return checkpoint(sql, pragma);
    if (!pragma->expr) return SDB_OK;
    if (sdb__name_compare(pragma->name, "synchronous") == 0) return set_level(sql, pragma);
    if (sdb__name_compare(pragma->name, "max_page_count") == 0) return set_quota(sql, pragma);
    if (sdb__session_keeps(pragma)) return keep_setting(sql, pragma);
    if (sdb__name_compare(pragma->name, "cache_size") == 0) return set_cache(sql, pragma);
    if (is_limit(pragma->name)) sql->options.memory_bytes = limit_of(sql, pragma->expr);
    /* as others have it: not within a transaction, which may have broken some */
    if (!toggle || (at == &sql->references && session_is_open(sql))) return SDB_OK;
    if (toggle->plans && *at != is_on(pragma->expr)) sql->settings++;
    *at = is_on(pragma->expr);
    return SDB_OK;
}

/* ---- answers ------------------------------------------------------------------------------ */

/* SELECT setting('name', place) AS name */
static struct select *ask_setting(struct parse *p, const char *name, int place)
{
    struct sql_text t = {.allocator = p->arena->allocator};
    char number[16];

    sdb__text_add(&t, "SELECT setting(");
    sdb__text_quote(&t, name, '\'');
    (void)snprintf(number, sizeof number, ", %d) AS ", place);
    sdb__text_add(&t, number);
    sdb__text_name(&t, name);
    return sdb__text_select(p, &t);
}

/* As SQLite tells of one that has left nothing in the log. */
static struct select *tell_checkpoint(struct parse *p)
{
    struct sql_text t = {.allocator = p->arena->allocator};

    sdb__text_add(&t, "SELECT 0 AS busy, 0 AS log, 0 AS checkpointed");
    return sdb__text_select(p, &t);
}

/* What is known of a database's file. False: it is no such figure. */
static bool find_figure(sdb_db *db, const char *name, int64_t *out)
{
    static const char *const names[] = {"page_size", "page_count", "freelist_count", "cache_size",
                                        "auto_vacuum"};
    sdb_stats s = {.size = sizeof s};
    uint64_t content_bytes;
    size_t i = 0;

    while (i < 5 && sdb__name_compare(name, names[i]) != 0) i++;
    if (i == 5 || !db || sdb_stat(db, &s) != SDB_OK) return false;
    content_bytes = sdb__db_content_pages(db, 0) * s.page_size; /* some may be in the cache only */
    if (s.used_bytes < content_bytes) s.used_bytes = content_bytes;
    if (s.file_bytes < s.used_bytes) s.file_bytes = s.used_bytes;
    switch (i) {
    case 0: *out = s.page_size; break;
    case 1: *out = (int64_t)(s.file_bytes / s.page_size); break;
    case 2: *out = (int64_t)((s.file_bytes - s.used_bytes) / s.page_size); break;
    case 3: *out = -(int64_t)((s.cache_limit_bytes + s.cache_other_bytes) / 1024); break; /* KiB */
    default: *out = 0; /* free space goes back by itself, and pages are not moved for it */
    }
    return true;
}

struct select *sdb__session_pragma(const struct sdb_sql *sql, struct parse *p,
                                   const struct statement *pragma)
{
    const struct toggle *toggle = find_toggle(pragma->name);
    const char *name = pragma->name;
    int place = place_of(sql, pragma);
    int64_t figure;

    if (!pragma->expr && kept_name(name)) return ask_setting(p, kept_name(name), place);
    if (toggle && (pragma->expr || toggle->is_quiet)) return NULL;
    if (toggle)
        return sdb__catalog_number(p, toggle->name,
                                   *(const bool *)((const char *)sql + toggle->at));
    if (is_limit(name))
        return sdb__catalog_number(p, "soft_heap_limit", (int64_t)limit_of(sql, pragma->expr));
    if (!pragma->expr && place < DATABASES_MOST && sdb__name_compare(name, "schema_version") == 0)
        return sdb__catalog_number(p, "schema_version", (int64_t)sql->schema->versions[place]);
    if (place < DATABASES_MOST && sdb__name_compare(name, "max_page_count") == 0)
        return sdb__catalog_number(p, "max_page_count",
                                   sdb__quota_pages(&sql->databases[place], 0));
    if (!pragma->expr && sdb__name_compare(name, "encoding") == 0)
        return sdb__catalog_text(p, "encoding", "UTF-8");
    if (sdb__name_compare(name, "journal_mode") == 0) /* whatever is asked for */
        return sdb__catalog_text(p, "journal_mode", "wal");
    if (sdb__name_compare(name, "wal_checkpoint") == 0) return tell_checkpoint(p);
    if (!pragma->expr && place < DATABASES_MOST && sdb__name_compare(name, "synchronous") == 0)
        return sdb__catalog_number(p, "synchronous", level_of(&sql->databases[place]));
    if (!pragma->expr && sql->cache_size && sdb__name_compare(name, "cache_size") == 0)
        return sdb__catalog_number(p, "cache_size", sql->cache_size);
    if (!pragma->expr && place < DATABASES_MOST &&
        find_figure(sql->databases[place].db, name, &figure))
        return sdb__catalog_number(p, name, figure);
    return sdb__catalog_pragma(p, sql->schema, pragma);
}

/* ---- settings in FROM --------------------------------------------------------------------- */

static sdb_status list_setting(struct run *run, struct rowset *rows,
                               const struct value *const *args, unsigned count, int which);

#define TOLD(number, name)                                                                         \
    [number] = {"pragma_" name, 0, 0, (const char *const[]){name, NULL}, 2, list_setting, number,  \
                NULL}
static const struct row_function told[] = {
    TOLD(0, "application_id"),
    TOLD(1, "auto_vacuum"),
    TOLD(2, "cache_size"),
    TOLD(3, "cache_spill"),
    TOLD(4, "count_changes"),
    TOLD(5, "defer_foreign_keys"),
    TOLD(6, "encoding"),
    TOLD(7, "foreign_keys"),
    TOLD(8, "freelist_count"),
    TOLD(9, "ignore_check_constraints"),
    TOLD(10, "journal_mode"),
    TOLD(11, "legacy_alter_table"),
    TOLD(12, "page_count"),
    TOLD(13, "page_size"),
    TOLD(14, "query_only"),
    TOLD(15, "recursive_triggers"),
    TOLD(16, "schema_version"),
    TOLD(17, "soft_heap_limit"),
    TOLD(18, "synchronous"),
    TOLD(19, "user_version"),
    TOLD(20, "writable_schema"),
    TOLD(21, "max_page_count"),
};

/* What the PRAGMA would answer now, of database main, and the number of that one row. */
static sdb_status list_setting(struct run *run, struct rowset *rows,
                               const struct value *const *args, unsigned count, int which)
{
    const char *name = told[which].columns[0];
    struct value row[] = {value_null(), value_int(1)};
    struct arena arena = {.allocator = run->allocator};
    struct parse p = {.arena = &arena};
    const struct select *answer;

    (void)args;
    (void)count;
    if (kept_name(name)) {
        TRY(sdb__setting_read(run, DATABASE_MAIN, (sdb_slice){name, strlen(name)}, row));
        return sdb__rowset_copy(rows, run, row);
    }
    answer = sdb__session_pragma(run->sql, &p, &(struct statement){.name = name});
    if (p.status == SDB_OK && answer) {
        row[0] = answer->values->items.first->expr->value;
        p.status = sdb__rowset_copy(rows, run, row);
    }
    sdb__arena_done(&arena);
    return p.status;
}

const struct row_function *sdb__setting_function(const char *name)
{
    for (size_t i = 0; i < sizeof told / sizeof *told; i++)
        if (sdb__name_compare(told[i].name, name) == 0) return &told[i];
    return NULL;
}
