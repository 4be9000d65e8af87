/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spool.c
 *
 * Idea: a row is its values as they are in memory, and behind them what they point to, counted from
 *   the row's beginning: nobody else ever reads it.
 * Costs: a row is copied twice, beside what the sorter does; while rows are put in, an eighth of
 *   the statement's memory, or a quarter of what is left of it.
 */
#include "sql-lite-frontend/exec/spool.h"

#include <sdb/encryption.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/extras/sorter.h"
#include "sql-lite-frontend/exec/spill_policy.h"
#include "sql-lite-frontend/schema/connection.h"

enum { MEMORY_LEAST = 65536 }; /* bytes that a sorter gathers */
enum { BATCH_MOST = 1 << 20 }; /* bytes of a batch, unless a row is larger */

bool sdb__spill_would_expose(const sdb_sql *sql)
{
    for (int i = DATABASE_ATTACHED; i < DATABASES_MOST; i++)
        if (sql->databases[i].db && sdb_is_encrypted(sql->databases[i].db))
            return !sdb_is_encrypted(sql->databases[DATABASE_MAIN].db);
    return false;
}

bool sdb__run_has_file(const struct run *run)
{
    return sdb__sorter_has_file(run->sql->databases[DATABASE_MAIN].db) &&
           !sdb__spill_would_expose(run->sql);
}

static sdb_status ensure_sorter(struct spool *s, struct run *run)
{
    const struct sdb_sql *sql = run->sql;
    uint64_t left = run->memory < run->memory_most ? run->memory_most - run->memory : 0;
    uint64_t memory = left / 4 < run->memory_most / 8 ? left / 4 : run->memory_most / 8;

    if (s->sorter) return SDB_OK;
    s->run = run;
    s->texts.allocator = run->allocator;
    if (memory < MEMORY_LEAST) memory = MEMORY_LEAST;
    TRY(sdb__run_hold(run, &s->counted, memory));
    return sdb__sorter_new(sql->databases[DATABASE_MAIN].db, memory, sql->options.file_bytes,
                           &s->sorter);
}

/* Adds the row whose values s->row begins with. */
static sdb_status add(struct spool *s, struct run *run, sdb_slice key, unsigned width)
{
    s->row.size = width * sizeof(struct value);
    for (unsigned i = 0; i < width; i++) {
        struct value v;

        memcpy(&v, s->row.data + i * sizeof v, sizeof v);
        if (!value_is_bytes(&v) || !v.size) continue;
        size_t at = s->row.size;

        TRY(sdb__buffer_append(run->allocator, &s->row, v.data, v.size));
        v.i = (int64_t)at;
        memcpy(s->row.data + i * sizeof v, &v, sizeof v);
    }
    return sdb__sorter_add(s->sorter, key, (sdb_slice){s->row.data, s->row.size});
}

sdb_status sdb__spool_add(struct spool *s, struct run *run, sdb_slice key,
                          const struct binding *bindings, unsigned width, unsigned row)
{
    TRY(ensure_sorter(s, run));
    TRY(sdb__buffer_reserve(run->allocator, &s->row, (width + 1) * sizeof(struct value)));
    for (unsigned i = 0; i < width; i++)
        memcpy(s->row.data + i * sizeof(struct value),
               &bindings[i].values[row & bindings[i].mask], sizeof(struct value));
    return add(s, run, key, width);
}

sdb_status sdb__spool_add_values(struct spool *s, struct run *run, sdb_slice key,
                                 const struct value *values, unsigned width)
{
    TRY(ensure_sorter(s, run));
    TRY(sdb__buffer_reserve(run->allocator, &s->row, (width + 1) * sizeof *values));
    if (width) memcpy(s->row.data, values, width * sizeof *values);
    return add(s, run, key, width);
}

/* A row as values again, behind those in s->texts. */
static sdb_status unpack(struct spool *s, sdb_slice row, const struct value **out_values)
{
    uint8_t *copy = sdb__arena_alloc(&s->texts, row.size + 1);
    struct value *values = (void *)copy;
    size_t end = row.size;

    if (!copy) return SDB_NOMEM;
    if (row.size) memcpy(copy, row.data, row.size);
    for (size_t i = 0; i * sizeof *values < end; i++) {
        struct value *v = &values[i];

        if (!value_is_bytes(v) || !v->size) continue;
        if (end == row.size) end = (size_t)v->i; /* the first text begins behind the last value */
        v->data = copy + v->i;
    }
    *out_values = values;
    return SDB_OK;
}

static sdb_status note(struct spool *s, sdb_slice key)
{
    s->only.size = 0;
    return sdb__buffer_append(s->run->allocator, &s->only, key.data, key.size);
}

static bool is_noted(const struct spool *s, sdb_slice key)
{
    return compare_bytes(key.data, key.size, s->only.data, s->only.size) == 0;
}

/* Of texts that begin alike for 64 KiB it is not known which comes first (sorter.h). */
static sdb_status judge_order(struct spool *s, sdb_slice key)
{
    const size_t sure = SDB_KEY_MAX - 2 * sizeof(uint64_t);

    if (s->only.size && memcmp(s->only.data, key.data, sure) == 0 &&
        memcmp(s->only.data, key.data, key.size) != 0)
        return FAIL(SDB_LIMIT, "an external sort cannot order keys whose first 64 KiB are equal; "
                    "raise memory_bytes");
    return note(s, key);
}

sdb_status sdb__spool_open(struct spool *s)
{
    if (!s->sorter || s->is_open) return SDB_OK;
    TRY(sdb__sorter_open(s->sorter));
    s->is_open = true;
    s->only.size = 0;
    return sdb__run_hold(s->run, &s->counted, MEMORY_LEAST / 4); /* it gathers no more */
}

static sdb_status read_row(struct spool *s, sdb_slice *out_key, const struct value **out_values)
{
    sdb_slice row;
    sdb_status status;

    if (!s->sorter || s->is_over) return SDB_END;
    TRY(sdb__spool_open(s));
    do {
        status = sdb__sorter_next(s->sorter, out_key, &row);
    } while (status == SDB_OK && s->is_distinct && !s->has_only && is_noted(s, *out_key));
    s->is_over = status == SDB_END || (status == SDB_OK && s->has_only && !is_noted(s, *out_key));
    if (s->is_over) return SDB_END;
    TRY(status);
    if (s->sorts && out_key->size == SDB_KEY_MAX) TRY(judge_order(s, *out_key));
    if (s->is_distinct && !MUTANT(spooled_value_twice)) TRY(note(s, *out_key));
    return unpack(s, row, out_values);
}

sdb_status sdb__spool_next(struct spool *s, sdb_slice *out_key, const struct value **out_values)
{
    sdb__arena_reset(&s->texts);
    return read_row(s, out_key, out_values);
}

sdb_status sdb__spool_seek(struct spool *s, const sdb_slice *key)
{
    sdb_status status;
    sdb_slice kept;

    if (!s->sorter) return SDB_OK;
    s->has_only = key != NULL;
    s->is_open = s->has_only;
    s->is_over = false;
    if (!key) return SDB_OK;
    TRY(sdb__sorter_key(s->sorter, *key, &kept));
    TRY(note(s, kept));
    status = sdb__sorter_find(s->sorter, kept);
    s->is_over = status == SDB_END;
    return s->is_over ? SDB_OK : status;
}

sdb_status sdb__spool_seek_from(struct spool *s, sdb_slice key)
{
    s->has_only = s->is_over = false;
    s->is_open = true;
    return sdb__sorter_seek(s->sorter, key);
}

sdb_status sdb__spool_read(struct spool *s, const struct binding *bindings, unsigned width,
                           unsigned *out_count)
{
    unsigned count;
    const struct value *values;
    sdb_slice key;
    sdb_status status = SDB_OK;

    sdb__arena_reset(&s->texts);
    for (count = 0; count < ROWS; count++) {
        if (count && s->texts.used_bytes > BATCH_MOST) break; /* they are large */
        status = read_row(s, &key, &values);
        if (status != SDB_OK) break;
        for (unsigned i = 0; i < width; i++) /* others are the same for all rows */
            if (bindings[i].mask) bindings[i].values[count] = values[i];
    }
    *out_count = count;
    return status == SDB_END && count ? SDB_OK : status;
}

void sdb__spool_done(struct spool *s)
{
    const sdb_allocator *a;

    if (!s->run) return;
    a = s->run->allocator;
    sdb__sorter_free(s->sorter);
    sdb__buffer_done(a, &s->row);
    sdb__buffer_done(a, &s->only);
    sdb__arena_done(&s->texts);
    s->run->memory -= s->counted;
    *s = (struct spool){0};
}

/* ---- lists -------------------------------------------------------------------------------- */

sdb_status sdb__rowlist_add(struct rowlist *list, struct run *run, const struct binding *bindings,
                            unsigned row)
{
    if (!list->rest.sorter && !run_is_short(run, list->rows.counted))
        return sdb__rowset_add(&list->rows, run, bindings, row);
    return sdb__spool_add(&list->rest, run, (sdb_slice){NULL, 0}, bindings, list->rows.width, row);
}

sdb_status sdb__rowlist_next(struct rowlist *list, const struct value **out_row)
{
    sdb_slice key;

    if (list->at == list->rows.count)
        return list->rest.sorter ? sdb__spool_next(&list->rest, &key, out_row) : SDB_END;
    *out_row = list->rows.rows[list->at++];
    return SDB_OK;
}

sdb_status sdb__rowlist_rewind(struct rowlist *list)
{
    list->at = 0;
    return sdb__spool_seek(&list->rest, NULL);
}

void sdb__rowlist_done(struct rowlist *list, struct run *run)
{
    sdb__rowset_done(&list->rows, run);
    sdb__spool_done(&list->rest);
    list->at = 0;
}
