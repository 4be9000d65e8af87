/* SPDX-License-Identifier: Apache-2.0 */
/* sample.c */
#include "sql-lite-frontend/plan/sample.h"

#include <endian.h>
#include <math.h>
#include <stdlib.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/value/record.h"
#include "sql-lite-frontend/exec/compile/compile.h"
#include "index/kv/read/key_sampler.h"
#include "sql-lite-frontend/expr/literal_slot.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/method/uncommitted_rows.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/large_row.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/schema/connection.h"

enum { TEXT_MOST = 256, KEY_MOST = 64 }; /* bytes: kept of a text; that a place is made of */

/* ---- reading them ------------------------------------------------------------------------- */

/* Decodes a record. If it was omitted, the first *out_outlined columns may be only outlined. */
static sdb_status decode_sampled(struct large_row *large, sdb_slice record,
                                 const struct record_columns *columns, unsigned *out_outlined)
{
    if (!record.size && large->txn) {
        sdb_status status = sdb__large_row_open(large);

        if (status == SDB_OK)
            status = large->has_checksums ? sdb__large_row_outline(large, columns, out_outlined)
                                          : SDB_END;
        if (status != SDB_END) return status;
        TRY(sdb_get(large->txn, large->keyspace, large->key, &record));
    }
    *out_outlined = 0;
    return sdb__record_get_stored(record, columns) ? SDB_OK : SDB_CORRUPT;
}

static sdb_status add_row(struct sample *s, const struct table *table, sdb_txn *reader,
                          sdb_slice key, sdb_slice record)
{
    struct large_row large = {.txn = reader, .keyspace = table->keyspace, .key = key};
    unsigned width = table->column_count, outlined;
    struct value *row = sdb__arena_alloc(&s->arena, (width + 1) * sizeof *row);
    struct value **out = sdb__arena_alloc(&s->arena, width * sizeof *out);
    struct value *missing = sdb__arena_alloc(&s->arena, width * sizeof *missing);
    uint16_t *wanted = sdb__arena_alloc(&s->arena, width * sizeof *wanted);

    if (!row || !out || !missing || !wanted) return SDB_NOMEM;
    for (unsigned i = 0; i < width; i++) {
        out[i] = &row[i];
        missing[i] = table->columns[i].missing;
        wanted[i] = (uint16_t)i;
    }
    TRY(decode_sampled(&large, record, &(struct record_columns){wanted, width, missing, out},
                       &outlined));
    row[width] = value_null();
    if (!table->without_rowid && key.size == ROW_NUMBER_SIZE)
        row[width] = value_int(get_row_number(key.data));
    if (table->rowid >= 0) row[table->rowid] = row[width];
    for (unsigned i = 0; i < width; i++) {
        char digest[sizeof "0123456789abcdef"];

        if (value_is_bytes(&row[i])) s->bytes[i] += row[i].size;
        if (value_is_reference(&row[i])) { /* its digest tells it from other values, unread */
            (void)snprintf(digest, sizeof digest, "%016llx", (unsigned long long)row[i].i);
            row[i] = (struct value){.data = (const uint8_t *)digest, .size = sizeof digest - 1,
                                    .type = row[i].type};
        }
        if (value_is_bytes(&row[i]) && row[i].size > TEXT_MOST) row[i].size = TEXT_MOST;
        TRY(i < outlined ? sdb__large_row_load(&large, &s->arena, &row[i])
                         : sdb__value_keep(&s->arena, &row[i]));
    }
    s->rows[s->count++] = row;
    return SDB_OK;
}

/* The key `part` of the way from the first one to the last. Returns its size. */
static size_t place_at(sdb_slice first, sdb_slice last, double part, uint8_t to[KEY_MOST])
{
    uint8_t ends[2][KEY_MOST + 8] = {{0}};
    size_t same = 0;
    uint64_t words[2];

    memcpy(ends[0], first.data, first.size < KEY_MOST ? first.size : KEY_MOST);
    memcpy(ends[1], last.data, last.size < KEY_MOST ? last.size : KEY_MOST);
    while (same < KEY_MOST - 8 && ends[0][same] == ends[1][same]) same++;
    memcpy(to, ends[0], same);
    for (unsigned i = 0; i < 2; i++) {
        memcpy(&words[i], ends[i] + same, sizeof words[i]);
        words[i] = be64toh(words[i]);
    }
    words[0] = htobe64(words[0] + (uint64_t)((double)(words[1] - words[0]) * part));
    memcpy(to + same, words, sizeof *words);
    return same + sizeof *words;
}

/* Reads a few rows at each of the places; or all of them, if there are no more than that. */
static sdb_status read_rows(struct sample *s, const struct table *table, struct key_sampler *keys,
                            unsigned places, unsigned each)
{
    uint8_t first[KEY_MOST], last[KEY_MOST], place[KEY_MOST];
    sdb_slice key, record, ends[2] = {{first, 0}, {last, 0}};
    sdb_txn *reader = sdb__sampler_omit_large(keys);
    sdb_status status = SDB_OK;

    for (unsigned i = 0; i < 2; i++) {
        TRY(i ? sdb__sampler_last(keys, &key) : sdb__sampler_seek(keys, ends[0], &key, NULL));
        ends[i].size = key.size < KEY_MOST ? key.size : KEY_MOST;
        memcpy(i ? last : first, key.data, ends[i].size);
    }
    for (unsigned i = 0; i < places && status == SDB_OK; i++) {
        size_t size = place_at(ends[0], ends[1], (double)i / places, place);

        if (!s->whole || !i)
            status = sdb__sampler_seek(keys, (sdb_slice){place, size}, &key, &record);
        for (unsigned k = 0; k < each && status == SDB_OK; k++) {
            TRY(add_row(s, table, reader, key, record));
            status = sdb__sampler_next(keys, &key, &record);
        }
    }
    return status == SDB_END || status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status read_sample(struct sample *s, const struct table *table, unsigned places,
                              unsigned each)
{
    const size_t by_column = (table->column_count + 1) * sizeof(double);
    struct key_sampler *keys;
    sdb_status status;

    s->whole = table->rows <= (uint64_t)places * each;
    s->rows = sdb__arena_alloc(&s->arena, (size_t)places * each * sizeof *s->rows);
    s->distinct = sdb__arena_alloc(&s->arena, by_column);
    s->bytes = sdb__arena_alloc(&s->arena, by_column);
    if (!s->rows || !s->distinct || !s->bytes) return SDB_NOMEM;
    memset(s->distinct, 0, by_column);
    memset(s->bytes, 0, by_column);
    TRY(sdb__sampler_open(table->keyspace, sdb__uncommitted_writer(table, table->keyspace), &keys));
    status = read_rows(s, table, keys, places, each);
    sdb__sampler_close(keys);
    return status;
}

double sdb__sample_result_bytes(const struct planner *planner, const struct source *source,
                                const struct items *result)
{
    enum { PLACES = 8, EACH = 3 };
    const struct table *table = source->table;
    struct sample s = {.arena = {.allocator = planner->run->allocator}};
    sdb_status status = SDB_OK;
    double bytes = 0;

    for (const struct item *i = result->first; i && status == SDB_OK; i = i->next) {
        const struct expr *x = i->expr;

        if (!x || x->kind != EXPR_COLUMN || x->source != source->number ||
            (unsigned)x->column >= table->column_count || x->affinity >= AFFINITY_INTEGER)
            continue;
        if (!s.rows) ASIDE(status = read_sample(&s, table, PLACES, EACH));
        if (status == SDB_OK && s.count) bytes += s.bytes[x->column] / s.count;
    }
    sdb__arena_done(&s.arena);
    return bytes;
}

/* ---- those of a connection ---------------------------------------------------------------- */

static void free_one(struct sample *s, const sdb_allocator *allocator)
{
    sdb__arena_done(&s->arena);
    sdb__mem_free(allocator, s);
}

void sdb__samples_free(struct sample *samples, const sdb_allocator *allocator)
{
    while (samples) {
        struct sample *next = samples->next;

        free_one(samples, allocator);
        samples = next;
    }
}

/* Takes out of the list the one of a table, or the last one if there are too many. */
static struct sample *take_out(struct sample **list, const struct table *table)
{
    struct sample **at = list, *found;
    unsigned count = 0;

    while (*at && ((*at)->table != table->id || (*at)->database != table->database) &&
           (++count < SAMPLES_MOST || (*at)->next))
        at = &(*at)->next;
    found = *at;
    if (found) *at = found->next;
    return found;
}

struct sample *sdb__sample(struct planner *planner, const struct table *table)
{
    struct sdb_sql *sql = planner->run->sql;
    const sdb_allocator *allocator = planner->run->allocator;
    uint64_t version = planner->schema->versions[table->database];
    struct sample *s = take_out(&sql->samples, table);
    double rows = (double)table->rows;

    if (s && (s->table != table->id || s->database != table->database || s->version != version ||
              s->attached != sql->attached || rows > 2 * s->of || s->of > 2 * rows)) {
        free_one(s, allocator);
        s = NULL;
    }
    if (!s) {
        sdb_status status;

        s = sdb__mem_zalloc(allocator, 1, sizeof *s);
        if (!s) return NULL;
        *s = (struct sample){.version = version, .attached = sql->attached, .table = table->id,
                             .database = table->database, .arena = {.allocator = allocator},
                             .of = rows};
        ASIDE(status = read_sample(s, table, SAMPLE_PLACES, SAMPLE_EACH));
        if (status != SDB_OK || !s->count) {
            free_one(s, allocator);
            return NULL;
        }
    }
    s->next = sql->samples;
    return sql->samples = s;
}

/* ---- what they say ------------------------------------------------------------------------ */

static int compare_hashes(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;

    return (*x > *y) - (*x < *y);
}

/* Of sorted hashes, how many there are, and how many stand alone. */
static unsigned count_kinds(uint64_t *hashes, unsigned count, unsigned *out_alone)
{
    unsigned kinds = 0;

    *out_alone = 0;
    qsort(hashes, count, sizeof *hashes, compare_hashes);
    for (unsigned i = 0, end; i < count; i = end, kinds++) {
        for (end = i + 1; end < count && hashes[end] == hashes[i];) end++;
        *out_alone += end == i + 1;
    }
    return kinds;
}

/*
 * Rows that stand beside each other are often alike, so one of each place speaks for how many
 * values there are. If hardly any came twice, they are many: then as many a row as beside each
 * other. Else by Charikar et al., Towards estimation error guarantees for distinct values, 2000.
 */
static double count_distinct(const struct sample *s, unsigned column)
{
    uint64_t hashes[SAMPLE_ROWS];
    unsigned count = 0, kinds, alone, step = s->whole ? 1 : SAMPLE_EACH;

    for (unsigned i = 0; i < s->count; i += step) {
        const struct value *v = &s->rows[i][column];

        hashes[count++] = value_is_bytes(v) ? sdb__digest(v->data, v->size, v->type)
                                            : sdb__digest(&v->i, sizeof v->i, v->type);
    }
    kinds = count_kinds(hashes, count, &alone);
    if (s->whole) return kinds;
    if (kinds * 10 >= count * 9) return s->of * kinds / count;
    return sqrt(s->of / count) * alone + (kinds - alone) + 1;
}

double sdb__sample_distinct(struct sample *s, unsigned column)
{
    if (s->distinct[column] <= 0) s->distinct[column] = count_distinct(s, column);
    return s->distinct[column];
}

struct knowing {
    const struct planner *planner;
    int source;
};

bool sdb__planner_may_evaluate(const struct planner *planner, const struct expr *x)
{
    bool exists;

    expr_pin_literal(x);
    if (x->select || x->window) return false;
    if (x->kind != EXPR_CALL) return !collation_is_own(x->collation);
    return x->function && x->function->scalar && x->function->purity == PURE &&
           sdb__function_own(planner->schema->functions, x->name, x->list.count, false, &exists) !=
               x->function;
}

/* Has it the same value whenever it is asked, and nobody notices? */
static bool is_known(void *context, struct expr *x)
{
    const struct knowing *k = context;

    if (x->kind == EXPR_COLUMN) return x->source == k->source;
    return x->kind != EXPR_PARAM && sdb__planner_may_evaluate(k->planner, x);
}

/* Puts rows from `from` on into a batch; returns how many. */
static unsigned fill(const struct sample *s, const struct source *source, unsigned from,
                     const struct binding *bindings, unsigned width)
{
    unsigned count = s->count - from < ROWS ? s->count - from : ROWS;
    unsigned columns = source->table->column_count;

    for (unsigned i = 0; i < width; i++) {
        unsigned column = (unsigned)bindings[i].column < columns ? (unsigned)bindings[i].column
                                                                 : columns;

        for (unsigned row = 0; row < count; row++)
            bindings[i].values[row] = s->rows[from + row][column];
    }
    return count;
}

bool sdb__sample_try(struct planner *planner, const struct source *source,
                     const struct sample *s, const struct expr *condition,
                     uint64_t passes[SAMPLE_WORDS])
{
    struct knowing knowing = {planner, source->number};
    struct eval e = {planner->run, {.allocator = planner->run->allocator}};
    struct binding *bindings;
    struct scope scope = {0};
    struct code *code;
    uint16_t rows[ROWS];
    sdb_status status = SDB_OK;

    if (!sdb__expr_walk((struct expr *)(uintptr_t)condition, is_known, &knowing)) return false;
    bindings = sdb__scan_bindings(planner, source, &scope.count);
    scope.bindings = bindings;
    if (!bindings || sdb__compile(planner, condition, &scope, &code) != SDB_OK) return false;
    memset(passes, 0, SAMPLE_WORDS * sizeof *passes);
    for (unsigned from = 0; from < s->count && status == SDB_OK; from += ROWS) {
        unsigned count = fill(s, source, from, bindings, scope.count);

        memcpy(rows, sdb__all_rows, sizeof rows);
        sdb__arena_reset(&e.texts);
        ASIDE(status = sdb__code_filter(code, &e, rows, &count));
        for (unsigned i = 0; i < count && status == SDB_OK; i++)
            passes[(from + rows[i]) / 64] |= UINT64_C(1) << (from + rows[i]) % 64;
    }
    sdb__arena_done(&e.texts);
    return status == SDB_OK;
}

double sdb__sample_part(unsigned count, const uint64_t passes[SAMPLE_WORDS])
{
    unsigned passed = 0;

    for (unsigned i = 0; i < SAMPLE_WORDS; i++) passed += (unsigned)__builtin_popcountll(passes[i]);
    return passed >= count ? 1 : (passed + 0.5) / (count + 1);
}
