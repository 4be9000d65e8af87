/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_inputs.c: stores each input row once for every table in FROM.
 *
 * The key for source n has n, and then the identities of all sources, rotated so that the identity
 * of n is first. Any one key thus gives the others. Only the key for source 0 has the values.
 */
#include "sql-lite-frontend/dml/matview/matview_inputs.h"

#include "engine/base/bytes.h"
#include "engine/pager/superblock.h"
#include "engine/value/record.h"
#include "index/kv/core/txn_features.h"
#include "index/model/model.h"
#include "sql-lite-frontend/method/drift.h"
#include "sql-lite-frontend/types/typed_expr.h"

enum { HEAD_BYTES = 2 }; /* the tag and the source */

static const uint8_t marker = MATVIEW_RECORDED;

/* ---- planning ----------------------------------------------------------------------------- */

static unsigned identity_columns(const struct table *table)
{
    return table->without_rowid ? table->key_count : 1;
}

static int identity_column(const struct table *table, unsigned part)
{
    if (table->without_rowid) return table->key[part].column;
    return table->rowid >= 0 ? table->rowid : (int)table->column_count;
}

static void add_identity(struct parse *p, struct select *input, struct source *source)
{
    for (unsigned i = 0; i < identity_columns(source->table) && p->status == SDB_OK; i++) {
        const int column = identity_column(source->table, i);
        struct fact *fact = &source->columns[column];
        const struct expr x = {.kind = EXPR_COLUMN, .source = source->number, .column = column,
                               .name = fact->name, .affinity = fact->affinity,
                               .collation = fact->collation, .strict = fact->strict};

        fact->used = true;
        input->result = sdb__parse_add(p, input->result, sdb__expr_clone(p, &x), (struct token){0});
        if (p->status == SDB_OK) input->result.last->name = "";
    }
}

void sdb__matview_plan_inputs(struct resolver *r, struct matview_query *query)
{
    const struct sdb_sql *sql = r->schema->sql;
    struct select *input = query->input;

    query->drift = sdb__expr_may_drift(sql, input->where) ? DRIFT_FILTER : 0;
    for (const struct item *i = input->result.first; i; i = i->next)
        if (sdb__expr_may_drift(sql, i->expr)) query->drift |= DRIFT_KEYS;
    if (!query->drift) return;
    assert(input->from.count <= UINT8_MAX);
    for (struct source *s = input->from.first; s; s = s->next) add_identity(r->p, input, s);
    if (r->p->status == SDB_OK) sdb__resolve_facts(r, input);
}

/* ---- the marker --------------------------------------------------------------------------- */

sdb_status sdb__matview_is_recorded(sdb_txn *txn, sdb_keyspace *keyspace, bool *out)
{
    const unsigned tracking = sdb__model_untracked_begin(txn);
    sdb_slice value;
    const sdb_status status = sdb_get(txn, keyspace, (sdb_slice){&marker, 1}, &value);

    sdb__model_untracked_end(txn, tracking);
    *out = status == SDB_OK;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__matview_begin_recording(sdb_txn *txn, sdb_keyspace *keyspace)
{
    TRY(sdb__txn_need_feature(txn, FEATURE_SQL_RECORDED_RESULTS));
    return sdb_put(txn, keyspace, (sdb_slice){&marker, 1}, (sdb_slice){"", 0});
}

/* ---- keys --------------------------------------------------------------------------------- */

/* An identity has a size byte. `is_row`: `values` has all columns, and not just the key. */
static sdb_status append_identity(const sdb_allocator *allocator, struct buffer *to,
                                  const struct table *table, const struct value *values,
                                  bool is_row)
{
    const size_t from = to->size + 1;

    TRY(sdb__buffer_append(allocator, to, "", 1));
    for (unsigned i = 0; i < identity_columns(table); i++)
        TRY(sdb__value_ordered(allocator, to, &values[is_row ? identity_column(table, i) : (int)i],
                               ORDERED_BYTES));
    TRY(sdb__matview_shorten(allocator, to, from));
    to->data[from - 1] = (uint8_t)(to->size - from);
    return SDB_OK;
}

/* Sets *out to the size of the first `count` identities. */
static sdb_status measure(sdb_slice identities, unsigned count, size_t *out)
{
    const uint8_t *bytes = identities.data;

    for (*out = 0; count && *out < identities.size; count--) *out += 1U + bytes[*out];
    return count || *out > identities.size ? sdb__matview_corrupt() : SDB_OK;
}

static sdb_status append_rotated(const sdb_allocator *allocator, struct buffer *to,
                                 sdb_slice identities, unsigned first)
{
    size_t at;

    TRY(measure(identities, first, &at));
    TRY(sdb__buffer_append(allocator, to, (const uint8_t *)identities.data + at,
                           identities.size - at));
    return sdb__buffer_append(allocator, to, identities.data, at);
}

static sdb_status begin_key(struct matview_inputs *x, unsigned source)
{
    const uint8_t head[HEAD_BYTES] = {MATVIEW_INPUT, (uint8_t)source};

    x->key.size = 0;
    return sdb__buffer_append(x->allocator, &x->key, head, sizeof head);
}

/* Sets x->key for x->identities. */
static sdb_status make_key(struct matview_inputs *x, unsigned source)
{
    TRY(begin_key(x, source));
    return append_rotated(x->allocator, &x->key, matview_slice(&x->identities), source);
}

/* Sets x->identities for a stored key. */
static sdb_status read_key(struct matview_inputs *x, sdb_slice key)
{
    const unsigned count = x->query->input->from.count;
    const uint8_t *bytes = key.data;

    if (key.size <= HEAD_BYTES || bytes[1] >= count) return sdb__matview_corrupt();
    x->identities.size = 0;
    return append_rotated(x->allocator, &x->identities,
                          (sdb_slice){bytes + HEAD_BYTES, key.size - HEAD_BYTES}, count - bytes[1]);
}

/* ---- rows --------------------------------------------------------------------------------- */

static unsigned input_width(const struct matview_inputs *x)
{
    return x->query->layout.key_count + x->query->layout.state_count;
}

static sdb_status store_key(struct matview_inputs *x, unsigned source)
{
    TRY(make_key(x, source));
    if (!x->checksum)
        return sdb_put(x->txn, x->keyspace, matview_slice(&x->key),
                       source ? (sdb_slice){"", 0} : matview_slice(&x->record));
    *x->checksum += sdb__digest(x->key.data, x->key.size, 0);
    return SDB_OK;
}

/* Reads the values of x->identities into x->record. */
static sdb_status get_record(struct matview_inputs *x)
{
    TRY(make_key(x, 0));
    return sdb__model_get(x->txn, x->keyspace, matview_slice(&x->key), &x->record);
}

sdb_status sdb__matview_inputs_add(void *inputs, const struct value *row)
{
    struct matview_inputs *x = inputs;
    const struct sources *from = &x->query->input->from;
    const struct value *identity = row + input_width(x);

    x->identities.size = 0;
    for (const struct source *s = from->first; s; s = s->next) {
        TRY(append_identity(x->allocator, &x->identities, s->table, identity, false));
        identity += identity_columns(s->table);
    }
    const sdb_status status = x->may_repeat ? get_record(x) : SDB_NOTFOUND;

    if (status != SDB_NOTFOUND) return status == SDB_OK ? SDB_END : status;
    x->record.size = 0;
    TRY(sdb__record_put(x->allocator, &x->record, row, input_width(x)));
    for (unsigned i = 0; i < from->count; i++) TRY(store_key(x, i));
    return SDB_OK;
}

static sdb_status encode_record(const struct matview_inputs *x, sdb_slice record,
                                struct matview_encoder *encoder, int sign)
{
    const unsigned width = input_width(x);
    struct arena *arena = &encoder->arena;

    sdb__arena_reset(arena);
    struct value *values = sdb__arena_alloc(arena, (width + 1) * sizeof *values);
    struct value **places =
        (struct value **)sdb__arena_alloc(arena, (width + 1) * sizeof(struct value *));
    uint16_t *numbers = sdb__arena_alloc(arena, (width + 1) * sizeof *numbers);

    if (!values || !places || !numbers) return SDB_NOMEM;
    for (unsigned i = 0; i < width; i++) {
        values[i] = value_null();
        places[i] = &values[i];
        numbers[i] = (uint16_t)i;
    }
    if (!sdb__record_get(record.data, record.size, numbers, width, values, places))
        return sdb__matview_corrupt();
    return sdb__matview_encode_row(encoder, &x->query->layout, values, sign);
}

static sdb_status remove_input(struct matview_inputs *x, sdb_slice key,
                               struct matview_encoder *encoder)
{
    TRY(read_key(x, key));
    const sdb_status status = get_record(x);

    TRY(status == SDB_NOTFOUND ? sdb__matview_corrupt() : status);
    for (unsigned i = 0; i < x->query->input->from.count; i++) {
        TRY(make_key(x, i));
        TRY(sdb__del_known(x->txn, x->keyspace, matview_slice(&x->key)));
    }
    return encode_record(x, matview_slice(&x->record), encoder, -1);
}

/* Removes the input rows whose keys begin with x->key. */
static sdb_status remove_inputs(struct matview_inputs *x, struct matview_encoder *encoder)
{
    sdb_cursor *cursor;
    sdb_status status;
    sdb_slice key;

    TRY(sdb_cursor_open(x->txn, x->keyspace, &(sdb_range){.prefix = matview_slice(&x->key)},
                        &cursor));
    do {
        status = sdb_cursor_next(cursor, &key, NULL);
        if (status == SDB_OK) status = remove_input(x, key, encoder);
    } while (status == SDB_OK);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__matview_inputs_remove(struct matview_inputs *inputs, const struct table *table,
                                      const struct value *row, struct matview_encoder *encoder)
{
    unsigned source = 0;

    for (const struct source *s = inputs->query->input->from.first; s; s = s->next, source++) {
        if (s->table != table) continue;
        TRY(begin_key(inputs, source));
        TRY(append_identity(inputs->allocator, &inputs->key, table, row, true));
        TRY(remove_inputs(inputs, encoder));
    }
    return SDB_OK;
}

static sdb_status replay_input(struct matview_inputs *x, sdb_slice key, sdb_slice value,
                               struct matview_encoder *encoder)
{
    TRY(read_key(x, key));
    *x->checksum += sdb__digest(key.data, key.size, 0);
    return ((const uint8_t *)key.data)[1] ? SDB_OK : encode_record(x, value, encoder, 1);
}

sdb_status sdb__matview_inputs_replay(struct matview_inputs *inputs, const struct run *run,
                                      struct matview_encoder *encoder)
{
    static const uint8_t tag = MATVIEW_INPUT;
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    assert(inputs->checksum);
    TRY(sdb_cursor_open(inputs->txn, inputs->keyspace, &(sdb_range){.prefix = {&tag, 1}}, &cursor));
    do {
        status = sdb_cursor_next(cursor, &key, &value);
        if (status == SDB_OK) status = replay_input(inputs, key, value, encoder);
        if (status == SDB_OK) status = run_check(run);
    } while (status == SDB_OK);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

void sdb__matview_inputs_done(struct matview_inputs *inputs)
{
    sdb__buffer_done(inputs->allocator, &inputs->identities);
    sdb__buffer_done(inputs->allocator, &inputs->key);
    sdb__buffer_done(inputs->allocator, &inputs->record);
}
