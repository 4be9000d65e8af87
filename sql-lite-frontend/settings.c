/* SPDX-License-Identifier: Apache-2.0 */
/*
 * settings.c: what PRAGMA sets and tells: switches of the connection, numbers that a database keeps
 * for programs, and a few figures of its file.
 *
 * One that is not known is passed over, as in SQLite: programs set many that mean nothing here.
 */
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/catalog.h"
#include "sql-lite-frontend/nested.h"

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
    {"count_changes", offsetof(struct sdb_sql, count_changes), true, false},
    {"legacy_alter_table", offsetof(struct sdb_sql, renames_alone), false, false},
    {"case_sensitive_like", offsetof(struct sdb_sql, exact_like), true, true},
};

static const struct toggle *find_toggle(const char *name)
{
    for (size_t i = 0; i < sizeof toggles / sizeof *toggles; i++)
        if (sdb__name_compare(name, toggles[i].name) == 0) return &toggles[i];
    return NULL;
}

static bool is_on(const struct expr *x)
{
    struct value v = sdb__expr_is_literal(x) ? sdb__expr_literal(x) : value_null();
    const char *word = x->kind == EXPR_NAME ? x->name : v.type == VALUE_TEXT ? (const char *)v.data
                                                                             : NULL;

    if (!word) return sdb__value_integer(&v) != 0;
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

static sdb_status keep_setting(struct sdb_sql *sql, const struct statement *pragma)
{
    const char *name = kept_name(pragma->name);
    const struct expr *x = pragma->expr;
    int place = place_of(sql, pragma);
    struct value v = sdb__expr_is_literal(x) ? sdb__expr_literal(x) : value_null();
    uint64_t number = htole64((uint64_t)sdb__value_integer(&v));
    sdb_keyspace *keyspace;

    TRY(sdb__session_may_write(sql));
    if (v.type == VALUE_TEXT) TRY(sdb__value_apply(NULL, AFFINITY_INTEGER, &v));
    if (v.type == VALUE_REAL) v = value_int(sdb__value_integer(&v));
    if (v.type != VALUE_INT || v.i > INT32_MAX || v.i < INT32_MIN)
        return FAIL(SDB_INVALID, "PRAGMA %s wants a number of 32 bits", name);
    if (place == DATABASES_MOST || !sql->databases[place].db)
        return FAIL(SDB_INVALID, "there is no database \"%s\"", pragma->schema);
    TRY(sdb_keyspace_open(sql->databases[place].db, SQL_SETTINGS, 0, &keyspace));
    return sdb_put(sql->txns[place], keyspace, (sdb_slice){name, strlen(name)},
                   (sdb_slice){&number, sizeof number});
}

/* ---- memory ------------------------------------------------------------------------------- */

/* The number that a PRAGMA is told; `otherwise`: it is told something else, or nothing. */
static int64_t number_of(const struct expr *x, int64_t otherwise)
{
    struct value v = x && sdb__expr_is_literal(x) ? sdb__expr_literal(x) : value_int(otherwise);

    return sdb__value_integer(&v);
}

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

static void set_cache(struct sdb_sql *sql, const struct expr *x)
{
    int64_t size = number_of(x, 0);

    sql->cache_size = size > INT32_MAX || size < -INT32_MAX ? 0 : size;
}

sdb_status sdb__session_set(struct sdb_sql *sql, const struct statement *pragma)
{
    const struct toggle *toggle = find_toggle(pragma->name);
    bool *at = toggle ? (bool *)((char *)sql + toggle->at) : NULL;

    if (sdb__session_keeps(pragma)) return keep_setting(sql, pragma);
    if (sdb__name_compare(pragma->name, "cache_size") == 0) set_cache(sql, pragma->expr);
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

/* What is known of a database's file. False: it is no such figure. */
static bool find_figure(sdb_db *db, const char *name, int64_t *out)
{
    static const char *const names[] = {"page_size", "page_count", "freelist_count", "cache_size",
                                        "auto_vacuum"};
    sdb_stats s = {.size = sizeof s};
    size_t i = 0;

    while (i < 5 && sdb__name_compare(name, names[i]) != 0) i++;
    if (i == 5 || !db || sdb_stat(db, &s) != SDB_OK) return false;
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
    if (!pragma->expr && sdb__name_compare(name, "schema_version") == 0)
        return sdb__catalog_number(p, "schema_version",
                                   (int64_t)sql->schema->versions[DATABASE_MAIN]);
    if (!pragma->expr && sdb__name_compare(name, "encoding") == 0)
        return sdb__catalog_text(p, "encoding", "UTF-8");
    if (sdb__name_compare(name, "journal_mode") == 0) /* whatever is asked for */
        return sdb__catalog_text(p, "journal_mode", "wal");
    if (!pragma->expr && sql->cache_size && sdb__name_compare(name, "cache_size") == 0)
        return sdb__catalog_number(p, "cache_size", sql->cache_size);
    if (!pragma->expr && place < DATABASES_MOST &&
        find_figure(sql->databases[place].db, name, &figure))
        return sdb__catalog_number(p, name, figure);
    return sdb__catalog_pragma(p, sql->schema, pragma);
}
