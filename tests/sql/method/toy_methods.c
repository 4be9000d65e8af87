/* SPDX-License-Identifier: Apache-2.0 */
/* toy_methods.c */
#include "tests/sql/method/toy_methods.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/schema/rowkey.h"

struct toy_counts toy_counts;

struct toy_write {
    int64_t rowid, value;
    bool deletes;
};

struct toy_buffer {
    struct toy_write writes[TOY_BUFFER];
    unsigned count;
};

struct toy {
    struct toy_buffer buffer, at_mark;
};

struct toy_cursor {
    struct instance *instance;
    sdb_cursor *cursor;
    bool is_descending, has_operand;
    int64_t operand, scale;
};

static sdb_status toy_open(struct instance *instance, bool is_new)
{
    (void)is_new;
    if (instance->arg_count)
        return FAIL(SDB_INVALID, "unexpected argument [%s]", instance->args[0]);
    TRY(sdb__method_declare(instance, instance->method->is_index
                                          ? "CREATE TABLE x(tens)"
                                          : "CREATE TABLE x(v INTEGER, scale HIDDEN)"));
    instance->self = sdb__mem_zalloc(instance->allocator, 1, sizeof(struct toy));
    if (!instance->self) return SDB_NOMEM;
    toy_counts.open_instances++;
    return SDB_OK;
}

static void toy_close(struct instance *instance)
{
    toy_counts.open_instances--;
    sdb__mem_free(instance->allocator, instance->self);
}

/* ---- writing ------------------------------------------------------------------------------ */

static sdb_status toy_flush(struct instance *instance)
{
    struct toy_buffer *buffer = &((struct toy *)instance->self)->buffer;

    toy_counts.flushes += buffer->count > 0;
    for (const struct toy_write *w = buffer->writes; w < buffer->writes + buffer->count; w++) {
        uint8_t bytes[ROW_NUMBER_SIZE];
        const sdb_slice key = {bytes, sizeof bytes}, value = {&w->value, sizeof w->value};
        sdb_status status;

        put_row_number(bytes, w->rowid);
        status = w->deletes ? sdb_del(instance->txn, instance->keyspaces[1], key)
                            : sdb_put(instance->txn, instance->keyspaces[1], key, value);
        if (status < SDB_OK) return status;
    }
    buffer->count = 0;
    return SDB_OK;
}

static sdb_status buffer_write(struct instance *instance, struct toy_write write)
{
    struct toy_buffer *buffer = &((struct toy *)instance->self)->buffer;

    if (buffer->count == TOY_BUFFER) TRY(toy_flush(instance));
    buffer->writes[buffer->count++] = write;
    return SDB_OK;
}

static sdb_status toy_write(struct instance *instance, struct method_change *change)
{
    const int64_t value = change->values ? sdb__value_integer(change->values) : 0;

    if (change->kind != CHANGE_DELETE && value < 0)
        return FAIL(SDB_CONSTRAINT, "%s takes no negative values", instance->name);
    if (change->rowid.type == VALUE_NULL) change->rowid = value_int(value);
    if (change->kind != CHANGE_INSERT)
        TRY(buffer_write(instance, (struct toy_write){change->old_rowid.i, 0, true}));
    if (change->kind == CHANGE_DELETE) return SDB_OK;
    return buffer_write(instance, (struct toy_write){change->rowid.i, value, false});
}

static void toy_mark(struct instance *instance)
{
    struct toy *toy = instance->self;

    toy->at_mark = toy->buffer;
}

static void toy_rollback(struct instance *instance)
{
    struct toy *toy = instance->self;

    toy->buffer = toy->at_mark;
}

static void toy_discard(struct instance *instance)
{
    ((struct toy *)instance->self)->buffer.count = 0;
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status toy_plan(struct instance *instance, struct method_path *path)
{
    const bool is_index = instance->method->is_index;

    path->rows = path->cost = path->table_rows;
    for (struct method_term *term = path->terms; term < path->terms + path->term_count; term++) {
        const bool is_argument = !is_index && term->column == 1;

        if (term->op != TERM_EQ || (!is_argument && term->column != (is_index ? 0 : ROWID)))
            continue;
        if (is_argument && !term->usable) {
            path->verdict = PATH_IMPOSSIBLE;
            return SDB_OK;
        }
        if (!term->usable) continue;
        term->used = true;
        term->exact = !is_index;
        if (!is_argument) path->rows = path->cost = 1;
        path->verdict = PATH_FOUND;
    }
    if (path->order_count && path->orders[0].column == ROWID && !is_index) path->sorted = 1;
    path->description = path->rows > 1 ? "all" : "lookup";
    return SDB_OK;
}

static void toy_close_cursor(void *cursor)
{
    struct toy_cursor *c = cursor;

    toy_counts.open_cursors--;
    sdb_cursor_close(c->cursor);
    sdb__mem_free(c->instance->allocator, c);
}

static sdb_status toy_start(struct instance *instance, const struct method_scan *scan,
                            void **cursor)
{
    const struct method_path *path = scan->path;
    struct toy_cursor *c;

    if (*cursor) toy_close_cursor(*cursor);
    *cursor = c = sdb__mem_alloc(instance->allocator, sizeof *c);
    if (!c) return SDB_NOMEM;
    toy_counts.open_cursors++;
    toy_counts.last_limit = scan->limit;
    *c = (struct toy_cursor){.instance = instance, .scale = 1,
                             .is_descending = path->sorted && path->orders[0].descending};
    for (const struct method_term *t = path->terms; t < path->terms + path->term_count; t++) {
        if (!t->used) continue;
        *(t->column == 1 ? &c->scale : &c->operand) = sdb__value_integer(t->args[0]);
        c->has_operand = c->has_operand || t->column != 1;
    }
    return sdb_cursor_open(scan->txn, instance->keyspaces[1], NULL, &c->cursor);
}

static sdb_status toy_next(void *cursor, struct method_batch *batch)
{
    struct toy_cursor *c = cursor;
    const bool is_index = c->instance->method->is_index;
    sdb_status status = SDB_OK;

    while (batch->count < batch->want) {
        sdb_slice key, bytes;
        int64_t rowid, value;

        status = (c->is_descending ? sdb_cursor_prev : sdb_cursor_next)(c->cursor, &key, &bytes);
        if (status != SDB_OK) break;
        rowid = get_row_number(key.data);
        memcpy(&value, bytes.data, sizeof value);
        if (c->has_operand && (is_index ? value / 10 != c->operand / 10 : rowid != c->operand))
            continue;
        toy_counts.rows_read++;
        if (batch->columns[0]) batch->columns[0][batch->count] = value_int(value * c->scale);
        if (batch->columns[1])
            batch->columns[1][batch->count] = value_int(is_index ? value / 10 : c->scale);
        batch->rowids[batch->count++] = rowid;
    }
    return status == SDB_END && batch->count ? SDB_OK : status;
}

static const void *toy_find_function(struct instance *instance, const char *name, unsigned count,
                                     int column, struct arena *arena)
{
    (void)arena;
    return strcmp(name, "twice") == 0 && count == 1 && column == 0 ? instance->method : NULL;
}

/* Returns 2 * v, with the rowid as the fraction. */
static sdb_status toy_call(struct instance *instance, const struct method_call *call,
                           struct value *out)
{
    (void)instance;
    *out = call->rowid ? value_real(2.0 * (double)call->args[0]->i + (double)call->rowid->i / 100)
                       : value_null();
    return SDB_OK;
}

static sdb_status tens_clear(struct instance *instance)
{
    toy_discard(instance);
    return sdb_del_range(instance->txn, instance->keyspaces[1], NULL);
}

static sdb_status tens_check(struct instance *instance, struct run *run, struct method_rows *rows)
{
    sdb_txn *txn = instance_txn(instance, run);
    const struct value *keys, *again;
    uint64_t count = 0, stored;
    int64_t rowid;
    sdb_status status;

    while ((status = sdb__method_rows_next(rows, &rowid, &keys)) == SDB_OK) {
        const int64_t key = sdb__value_integer(keys);
        uint8_t bytes[ROW_NUMBER_SIZE];
        sdb_slice value;

        put_row_number(bytes, rowid);
        TRY(sdb__method_read_keys(instance, run, rowid, &again));
        status = sdb_get(txn, instance->keyspaces[1], (sdb_slice){bytes, sizeof bytes}, &value);
        if (status < SDB_OK) return status;
        if (status != SDB_OK || memcmp(value.data, &key, sizeof key) != 0 ||
            sdb__value_integer(again) != key)
            return FAIL(SDB_CORRUPT, "row %lld differs", (long long)rowid);
        count++;
    }
    if (status != SDB_END) return status;
    TRY(sdb_count(txn, instance->keyspaces[1], NULL, &stored));
    return stored == count ? SDB_OK : FAIL(SDB_CORRUPT, "it has too many entries");
}

#define TOY_CALLBACKS                                                                              \
    .extra_keyspaces = 1, .open = toy_open, .close = toy_close, .plan = toy_plan,                  \
    .start = toy_start, .next = toy_next, .close_cursor = toy_close_cursor, .write = toy_write,    \
    .flush = toy_flush, .mark = toy_mark, .rollback_to_mark = toy_rollback, .discard = toy_discard

const struct method toy_bag = {.name = "bag", .computes_hidden = true, TOY_CALLBACKS,
                               .find_function = toy_find_function, .call = toy_call};
const struct method toy_tens = {.name = "tens", .is_index = true, TOY_CALLBACKS,
                                .clear = tens_clear, .check = tens_check};
