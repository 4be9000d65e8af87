/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_table.c: read-only virtual tables whose rows come from a JavaScript generator.
 *
 * A table's parameters are its first columns, which are hidden. The number of a plan has one bit
 * for each parameter that the query supplies.
 */
#include <stdlib.h>
#include <sdb/module.h>

#include "bindings/node/src/node_session.h"

struct js_table {
    struct target target; /* first, for target_free */
    unsigned parameters, columns;
};

struct js_scan {
    struct target target; /* first, for target_free */
    unsigned columns;
    struct wire_buffer row;
    struct wire_value values[];
};

static sdb_status open_table(void *context, sdb_vtab_info *info, void **out_table)
{
    const struct target *module = context;
    struct wire_writer *out = callback_begin(module->session, CALLBACK_OPEN_TABLE, module->id);
    struct wire_reader answer;
    struct js_table *table;
    sdb_status status;

    put_string(out, info->module);
    put_string(out, info->database);
    put_string(out, info->name);
    for (unsigned i = 0; i < info->arg_count; i++) put_string(out, info->args[i]);
    PROPAGATE(callback_send(module->session, &answer));
    table = malloc(sizeof *table);
    if (!table) return out_of_memory();
    table->target = (struct target){module->session, take_count(&answer)};
    table->parameters = (unsigned)take_count(&answer);
    table->columns = (unsigned)take_count(&answer);
    info->direct_only = take_flag(&answer);
    status = sdb_vtab_declare(info, take_string(&answer));
    if (status == SDB_OK) *out_table = table;
    else target_free(table);
    return status;
}

static sdb_status plan_scan(void *object, sdb_call *call, sdb_scan_plan *plan)
{
    const struct js_table *table = object;
    unsigned supplied = 0, count = 0;

    (void)call;
    for (unsigned parameter = 0; parameter < table->parameters; parameter++) {
        const unsigned bit = 1u << parameter;
        bool is_constrained = false;

        for (sdb_term *term = plan->terms; term < plan->terms + plan->term_count; term++) {
            if (term->op == SDB_TERM_LIMIT || term->column != (int)parameter) continue;
            if (term->op != SDB_TERM_EQ)
                return sdb_call_fail(NULL, SDB_INVALID,
                                     "a virtual table's parameter can only be compared with =");
            is_constrained = true;
            if (!term->usable || supplied & bit) continue;
            term->arg = ++count;
            term->exact = 1;
            supplied |= bit;
        }
        if (is_constrained && !(supplied & bit)) plan->impossible = 1;
    }
    plan->number = (int)supplied;
    plan->cost = plan->rows = plan->rows / (count + 1);
    return SDB_OK;
}

static void close_scan(void *object)
{
    struct js_scan *scan = object;

    free(scan->row.data);
    target_free(scan);
}

static sdb_status start_scan(void *object, sdb_call *call, int number, const char *text,
                             void **cursor)
{
    const struct js_table *table = object;
    struct session *s = table->target.session;
    struct wire_reader answer;
    struct js_scan *scan;

    (void)text;
    if (*cursor) close_scan(*cursor);
    *cursor = scan = calloc(1, sizeof *scan + table->columns * sizeof *scan->values);
    if (!scan) return out_of_memory();
    scan->target.session = s;
    scan->columns = table->columns;
    put_int(callback_begin(s, CALLBACK_START_SCAN, table->target.id), number);
    put_arguments(&s->callback, call);
    PROPAGATE(callback_send(s, &answer));
    scan->target.id = take_count(&answer);
    return SDB_OK;
}

static sdb_status next_row(void *object)
{
    struct js_scan *scan = object;
    struct wire_reader row;

    (void)callback_begin(scan->target.session, CALLBACK_NEXT_ROW, scan->target.id);
    PROPAGATE(callback_send(scan->target.session, &row));
    if (row.at == row.end) return SDB_END;
    wire_clear(&scan->row);
    wire_append(&scan->row, row.at, (size_t)(row.end - row.at));
    if (scan->row.is_short) return out_of_memory();
    row = (struct wire_reader){scan->row.data, scan->row.data + scan->row.size};
    for (unsigned i = 0; i < scan->columns; i++) scan->values[i] = take_value(&row);
    return SDB_OK;
}

static sdb_status read_column(void *object, sdb_call *call, unsigned column)
{
    const struct js_scan *scan = object;

    if (column < scan->columns) give_value(call, scan->values[column]);
    return SDB_OK;
}

/* id, name, whether the table exists without CREATE VIRTUAL TABLE */
static sdb_status define_module(struct session *s, struct wire_reader *in)
{
    sdb_module module = {
        .size = sizeof module, .done = target_free, .open = open_table, .close = target_free,
        .plan = plan_scan, .start = start_scan, .next = next_row, .column = read_column,
        .close_cursor = close_scan,
    };

    module.context = target_new(s, take_count(in));
    module.name = take_string(in);
    module.flags = take_flag(in) ? SDB_MODULE_EPONYMOUS_ONLY : 0;
    return module.context ? sdb_module_register(s->sql, &module) : out_of_memory();
}

const struct operation table_operations[] = {
    {"defineModule", define_module, ACCESS_NONE},
    {0},
};
