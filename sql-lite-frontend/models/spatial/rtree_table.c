/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_table.c: the virtual tables rtree and rtree_i32: their definition, writes and check.
 *
 * They follow SQLite's R*Tree module in their arguments, conversions and messages. There are no
 * shadow tables.
 */
#include "sql-lite-frontend/models/spatial/rtree_table.h"

#include <float.h>
#include <math.h>

#include "engine/base/status.h"
#include "engine/value/record.h"
#include "index/model/data_kind.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/parse/token.h"
#include "sql-lite-frontend/pragma/catalog_shadow.h"

/* ---- definition --------------------------------------------------------------------------- */

/* The first token of an argument names its column; the rest is ignored. */
static struct token column_token(const char *argument)
{
    const char *end = argument + strlen(argument);
    struct token token = {argument + (*argument == '+'), 0};

    while (token.text < end && sdb__token_read(token.text, end, &token.size) == TOKEN_BLANK) {
        token.text += token.size;
        token.size = 0;
    }
    return token;
}

static sdb_status count_columns(const struct instance *instance, struct rtree_table *out)
{
    if (instance->arg_count < 3) return FAIL(SDB_INVALID, "Too few columns for an rtree table");
    if (instance->arg_count > RTREE_TABLE_COLUMNS_MAX)
        return FAIL(SDB_INVALID, "Too many columns for an rtree table");
    for (unsigned i = 1; i < instance->arg_count; i++) {
        if (instance->args[i][0] == '+') out->auxiliaries++;
        else if (!out->auxiliaries) out->coordinates++;
        else return FAIL(SDB_INVALID, "Auxiliary rtree columns must be last");
    }
    if (out->coordinates < 2) return FAIL(SDB_INVALID, "Too few columns for an rtree table");
    if (out->coordinates > RTREE_COLUMNS_MAX)
        return FAIL(SDB_INVALID, "Too many columns for an rtree table");
    if (out->coordinates % 2)
        return FAIL(SDB_INVALID, "Wrong number of columns for an rtree table");
    return SDB_OK;
}

static sdb_status append_text(const sdb_allocator *a, struct buffer *to, const char *text)
{
    return sdb__buffer_append(a, to, text, strlen(text));
}

static sdb_status declare_columns(struct instance *instance, struct rtree_table *table)
{
    const sdb_allocator *a = instance->allocator;
    struct buffer *text = &table->record;

    for (unsigned i = 0; i < instance->arg_count; i++) {
        struct token name = column_token(instance->args[i]);

        TRY(append_text(a, text, i ? "," : "CREATE TABLE x("));
        TRY(sdb__buffer_append(a, text, name.text, name.size));
        if (i <= table->coordinates)
            TRY(append_text(a, text, i && !table->is_integer ? " REAL" : " INT"));
    }
    TRY(sdb__buffer_append(a, text, ")", 2));
    return sdb__method_declare(instance, (const char *)text->data);
}

static void close_table(struct instance *instance)
{
    struct rtree_table *table = instance->self;

    sdb__rtree_close(table->tree);
    sdb__buffer_done(instance->allocator, &table->record);
    sdb__mem_free(instance->allocator, table);
}

static sdb_status set_up(struct instance *instance, struct rtree_table *table, bool is_new)
{
    struct rtree_io io;

    TRY(count_columns(instance, table));
    TRY(declare_columns(instance, table));
    TRY(sdb__rtree_open(instance->keyspaces[0],
                        &(struct rtree_shape){table->coordinates / 2, 0, table->is_integer},
                        &table->tree));
    io = instance_io(instance, instance->txn, NULL);
    return is_new ? sdb__rtree_create(&io) : SDB_OK;
}

static sdb_status open_table(struct instance *instance, bool is_new)
{
    struct rtree_table *table = sdb__mem_zalloc(instance->allocator, 1, sizeof *table);
    sdb_status status;

    if (!table) return SDB_NOMEM;
    table->is_integer = instance->method == &sdb__method_rtree_i32;
    instance->self = table;
    status = set_up(instance, table, is_new);
    if (status != SDB_OK) close_table(instance);
    return status;
}

static uint64_t estimate_rows(struct instance *instance)
{
    enum { UNKNOWN_ROWS = 1024 * 1024, FEW_ROWS = 100 };
    uint64_t rows = sdb__rtree_estimate(instance_rtree(instance));

    return !rows ? UNKNOWN_ROWS : rows < FEW_ROWS ? FEW_ROWS : rows;
}

/* ---- writing ------------------------------------------------------------------------------ */

static float narrow(double value)
{
    const double overflows = 0x1.ffffffp127; /* the least that rounds to infinity */

    if (fabs(value) <= FLT_MAX) return (float)value;
    return (float)copysign(fabs(value) < overflows ? FLT_MAX : INFINITY, value);
}

/*
 * Rounds outward as SQLite does, so that queries return the same numbers: a value that the nearest
 * float would not cover is scaled by 1 ± 2^-23, which can move it by two steps.
 */
static int32_t to_coordinate(const struct rtree_table *table, const struct value *v, bool is_max)
{
    double value;
    float rounded;

    if (table->is_integer) return (int32_t)(uint32_t)sdb__value_integer(v);
    value = v->type == VALUE_REAL ? v->r : sdb__value_double(v);
    rounded = narrow(value);
    if (is_max ? rounded < value : rounded > value)
        rounded = narrow(value * (is_max == (value < 0) ? 1 - 0x1p-23 : 1 + 0x1p-23));
    return rtree_from_float(rounded);
}

/* The name of a column without its quotes. */
static struct token column_name(const struct instance *instance, unsigned column)
{
    struct token name = column_token(instance->args[column]);

    if (name.size < 2 || !strchr("\"'`[", name.text[0])) return name;
    return (struct token){name.text + 1, name.size - 2};
}

static sdb_status make_row(struct instance *instance, const struct value *values,
                           struct box_row *out)
{
    struct rtree_table *table = instance->self;

    for (unsigned c = 0; c < table->coordinates; c += 2) {
        out->box[c] = to_coordinate(table, &values[c + 1], false);
        out->box[c + 1] = to_coordinate(table, &values[c + 2], true);
        if (out->box[c] > out->box[c + 1]) {
            struct token min = column_name(instance, c + 1), max = column_name(instance, c + 2);

            return FAIL(SDB_CONSTRAINT, "rtree constraint failed: %s.(%.*s<=%.*s)", instance->name,
                        (int)min.size, min.text, (int)max.size, max.text);
        }
    }
    table->record.size = 0;
    if (table->auxiliaries)
        TRY(sdb__record_put(instance->allocator, &table->record, values + 1 + table->coordinates,
                            table->auxiliaries));
    out->payload = (sdb_slice){table->record.data, table->record.size};
    return SDB_OK;
}

static sdb_status insert_row(const struct instance *instance, const struct rtree_io *io,
                             const struct box_row *row, enum conflict conflict)
{
    sdb_status status = sdb__box_table_insert(io, row);
    struct token id;

    if (status != SDB_EXISTS) return status;
    if (conflict == CONFLICT_REPLACE) return sdb__box_table_update(io, row);
    id = column_name(instance, 0);
    return FAIL(SDB_CONSTRAINT, "UNIQUE constraint failed: %s.%.*s", instance->name, (int)id.size,
                id.text);
}

/* An earlier change of the same statement may have replaced the row. */
static sdb_status delete_row(const struct rtree_io *io, int64_t id)
{
    sdb_status status = sdb__box_table_delete(io, id);

    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* As in SQLite, the id column decides the rowid, and a value given for `rowid` is ignored. */
static sdb_status write_change(struct instance *instance, struct method_change *change)
{
    struct rtree_io io = instance_io(instance, instance->txn, change->run);
    bool is_update = change->kind == CHANGE_UPDATE;
    struct box_row row;
    sdb_status status;

    if (change->kind == CHANGE_DELETE) return delete_row(&io, change->old_rowid.i);
    TRY(make_row(instance, change->values, &row));
    if (change->values[0].type == VALUE_NULL) {
        if (is_update) TRY(delete_row(&io, change->old_rowid.i));
        is_update = false;
        TRY(sdb__box_table_new_id(&io, &row.id));
    } else {
        row.id = sdb__value_integer(&change->values[0]);
    }
    change->rowid = value_int(row.id);
    if (is_update && row.id == change->old_rowid.i) {
        status = sdb__box_table_update(&io, &row);
        return status == SDB_NOTFOUND ? sdb__box_table_insert(&io, &row) : status;
    }
    TRY(insert_row(instance, &io, &row, (enum conflict)change->conflict));
    return is_update ? delete_row(&io, change->old_rowid.i) : SDB_OK;
}

/* ---- checking ----------------------------------------------------------------------------- */

static sdb_status check_table(struct instance *instance, struct run *run, struct method_rows *rows)
{
    struct rtree_io io = instance_io(instance, instance_txn(instance, run), run);
    struct rtree_report report;

    (void)rows;
    return sdb__box_table_check(&io, &report);
}

static sdb_status text_argument(const struct call *call, const struct value *v, const char **out)
{
    struct value text;

    TRY(sdb__value_to_text(call->arena, v, &text));
    if (text.type == VALUE_NULL) return FAIL(SDB_INVALID, "rtreecheck: a name is NULL");
    *out = sdb__string_keep(call->arena, text.data, text.size);
    return *out ? SDB_OK : SDB_NOMEM;
}

/* rtreecheck([schema,] table) returns 'ok' or the problem. */
static sdb_status rtreecheck(const struct call *call, const struct value *const *args,
                             unsigned count, struct value *out)
{
    const char *schema = "main", *name = NULL, *answer;
    struct instance *instance;
    sdb_status status;

    if (count == 2) TRY(text_argument(call, args[0], &schema));
    TRY(text_argument(call, args[count - 1], &name));
    status = sdb__method_use(call->run, schema, name, &instance);
    if (status == SDB_NOTFOUND) return FAIL(SDB_INVALID, "no such rtree table: %s", name);
    TRY(status);
    status = instance->method->check == check_table
                 ? check_table(instance, call->run, NULL)
                 : FAIL(SDB_INVALID, "%s is not an rtree table", name);
    sdb__method_unuse(instance);
    if (status != SDB_OK && status != SDB_CORRUPT) return status;
    answer = status == SDB_OK ? "ok" : sdb_errmsg();
    *out = value_text(answer, strlen(answer));
    return sdb__value_keep(call->arena, out);
}

static const struct function spatial_functions[] = {
    {.name = "rtreecheck", .least = 1, .most = 2, .purity = IMPURE, .scalar = rtreecheck,
     .needs = NEEDS_TABLES},
    {.name = NULL}};

#define RTREE_TABLE_CALLBACKS                                                                      \
    .open = open_table, .close = close_table, .estimate = estimate_rows,                           \
    .plan = sdb__rtree_table_plan, .start = sdb__rtree_table_start, .next = sdb__rtree_table_next, \
    .close_cursor = sdb__rtree_table_close_cursor, .write = write_change, .check = check_table,    \
    RTREE_METHOD_BUFFERING

const struct method sdb__method_rtree = {.name = "rtree", RTREE_TABLE_CALLBACKS};
const struct method sdb__method_rtree_i32 = {.name = "rtree_i32", RTREE_TABLE_CALLBACKS};

const struct data_kind sdb__kind_rtree = {
    KIND_SQLITE_FACTS("rtree-tables"), .methods = KIND_NAMES("rtree", "rtree_i32")};

extern const struct data_kind sdb__kind_spatial;

static void add_rtree_shadows(struct parse *p, const struct schema *schema,
                              const struct table *owner, struct shadow_table **list)
{
    const struct method *method = sdb__method_of(schema->sql, owner->spec, false);

    if (method == &sdb__method_rtree || method == &sdb__method_rtree_i32)
        sdb__shadow_add(p, schema, owner, "node", SHADOW_UNREADABLE, list);
}

const struct sql_feature sdb__feature_spatial = {
    .add_shadows = add_rtree_shadows,
    .functions = spatial_functions,
    .kinds = FEATURE_KINDS(&sdb__kind_rtree, &sdb__kind_spatial),
    .methods = FEATURE_METHODS(&sdb__method_rtree, &sdb__method_rtree_i32, &sdb__method_spatial,
        &sdb__method_gist, &sdb__method_quadtree),
};
