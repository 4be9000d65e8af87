/* SPDX-License-Identifier: Apache-2.0 */
/*
 * module_scan.c: plans and runs scans of a table that a program's module implements.
 *
 * Planning. The module sees the subset of the planner's request that sdb/module.h can express:
 * terms with at most one operand, and an order of plain columns with the default NULL
 * placement. SQL evaluates the rest. The module's answer is validated before it is used.
 *
 * Scanning. The module returns a row at a time, and this file fills batches. The cursor is advanced
 * only when another row is wanted, so a scan under LIMIT does not read past its last row.
 */
#include <math.h>
#include <sdb/connection.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/module/registered.h"
#include "sql-lite-frontend/parse/parse.h"

#define DEFAULT_ESTIMATE 1e6
#define MAX_ESTIMATE 1e100 /* so that products of estimates stay finite */
#define LIMIT_TERM UINT32_MAX

/* What `start` needs. It is the `data` of a path. */
struct chosen {
    int number;
    const char *text;
    unsigned arg_count;
    uint32_t terms[]; /* by argument: the index of its term in the path, or LIMIT_TERM */
};

/* One question to the module. Its arrays are in `arena`. */
struct request {
    struct instance *instance;
    struct method_path *path;
    struct arena arena;
    sdb_scan_plan plan;
    sdb_term *terms;
    unsigned term_count;
    unsigned char *is_list, *wants_list;
    uint32_t *origins; /* by public term: as chosen.terms */
    const struct value **literals;
    sdb_order *orders;
    unsigned order_count;
};

static const struct value null = {.type = VALUE_NULL};

/* ---- planning ----------------------------------------------------------------------------- */

static const char *collation_name(const struct instance *instance, unsigned collation)
{
    return collation_is_own(collation)
               ? instance->sql->collations.items[collation - COLLATION_FIRST_OWN].name
               : sdb__collation_name((enum ordered_text)collation);
}

static bool is_infix(const char *function)
{
    return strcmp(function, "match") == 0 || strcmp(function, "like") == 0 ||
           strcmp(function, "glob") == 0 || strcmp(function, "regexp") == 0;
}

static bool can_offer(const struct method_term *term)
{
    return term->op != TERM_CALL ||
           (term->arg_count == 1 && term->position == (is_infix(term->function) ? 1 : 0));
}

static void add_term(struct request *r, sdb_term term, uint32_t origin, const struct value *literal)
{
    term.is_literal = literal != NULL;
    r->terms[r->term_count] = term;
    r->origins[r->term_count] = origin;
    r->is_list[r->term_count] = origin != LIMIT_TERM && r->path->terms[origin].is_list;
    r->wants_list[r->term_count] = 0;
    r->literals[r->term_count++] = literal ? literal : &null;
}

static sdb_term_op public_op(const struct method_term *term)
{
    static const sdb_term_op ops[] = {
        [TERM_EQ] = SDB_TERM_EQ,           [TERM_NE] = SDB_TERM_NE,
        [TERM_LT] = SDB_TERM_LT,           [TERM_LE] = SDB_TERM_LE,
        [TERM_GT] = SDB_TERM_GT,           [TERM_GE] = SDB_TERM_GE,
        [TERM_IS] = SDB_TERM_IS,           [TERM_IS_NOT] = SDB_TERM_IS_NOT,
        [TERM_IS_NULL] = SDB_TERM_IS_NULL, [TERM_NOT_NULL] = SDB_TERM_NOT_NULL,
        [TERM_CALL] = SDB_TERM_CALL};
    const bool has_null = term->arg_count && term->args[0] && term->args[0]->type == VALUE_NULL;

    if (has_null && term->op == TERM_IS) return SDB_TERM_IS_NULL;
    return has_null && term->op == TERM_IS_NOT ? SDB_TERM_NOT_NULL : ops[term->op];
}

static void offer_terms(struct request *r)
{
    for (uint32_t i = 0; i < r->path->term_count; i++) {
        const struct method_term *term = &r->path->terms[i];
        const sdb_term_op op = public_op(term);

        if (!can_offer(term)) continue;
        add_term(r, (sdb_term){.column = term->column, .op = op, .usable = term->usable,
                               .function = op == SDB_TERM_CALL ? term->function : NULL,
                               .collation = collation_name(r->instance, term->collation)},
                 i, op == SDB_TERM_IS_NULL || op == SDB_TERM_NOT_NULL ? NULL : term->args[0]);
    }
}

/* Offers the whole order or none of it. */
static void offer_orders(struct request *r)
{
    for (unsigned i = 0; i < r->path->order_count; i++) {
        const struct method_term *order = &r->path->orders[i];

        if (order->op != TERM_COLUMN ||
            (order->nulls_last != order->descending && order->column != ROWID))
            return;
        r->orders[i] = (sdb_order){order->column, order->descending};
    }
    r->order_count = r->path->order_count;
}

static sdb_status ask(struct request *r, bool with_limit)
{
    const struct method_path *path = r->path;
    const sdb_module *module = &registered_of(r->instance)->module;
    const struct call context = module_call(r->instance, path->run, &r->arena);
    struct sdb_call call = {.call = &context, .args = r->literals};

    r->term_count = 0;
    offer_terms(r);
    offer_orders(r);
    if (with_limit && r->term_count == path->term_count && r->order_count == path->order_count)
        add_term(r, (sdb_term){.op = SDB_TERM_LIMIT, .usable = 1, .collation = "BINARY"},
                 LIMIT_TERM, NULL);
    call.count = r->term_count;
    r->plan = (sdb_scan_plan){
        .size = sizeof r->plan, .terms = r->terms, .term_count = r->term_count,
        .orders = r->orders, .order_count = r->order_count,
        .needed = (const unsigned char *)path->needed, .column_count = r->instance->column_count,
        .rows = DEFAULT_ESTIMATE, .cost = DEFAULT_ESTIMATE,
        .is_list = r->is_list, .wants_list = r->wants_list};
    if (!module->plan) return SDB_OK;
    return sdb__module_result(r->instance, "plan",
                              module->plan(r->instance->self, &call, &r->plan));
}

/* Did the module take the limit, although SQL must still filter, sort or merge its rows? */
static bool misuses_limit(const struct request *r)
{
    const unsigned last = r->term_count - 1;

    if (!r->term_count || r->origins[last] != LIMIT_TERM || !r->terms[last].arg) return false;
    for (unsigned i = 0; i < last; i++)
        if (!r->terms[i].arg || !r->terms[i].exact || (r->is_list[i] && !r->wants_list[i]))
            return true;
    return r->order_count && !r->plan.sorted;
}

static sdb_status fail_numbering(const struct request *r)
{
    return FAIL(SDB_INVALID, "%s.xBestIndex malfunction; a plan must number its arguments 1, 2, "
                "3... and use only usable terms", r->instance->name);
}

static sdb_status take_terms(const struct request *r, struct chosen *chosen)
{
    const uint32_t unset = LIMIT_TERM - 1;

    for (unsigned i = 0; i < r->term_count; i++) chosen->terms[i] = unset;
    for (unsigned i = 0; i < r->term_count; i++) {
        const unsigned arg = r->terms[i].arg;
        struct method_term *term =
            r->origins[i] == LIMIT_TERM ? NULL : &r->path->terms[r->origins[i]];

        if (!arg) continue;
        if (arg > r->term_count || chosen->terms[arg - 1] != unset || (term && !term->usable))
            return fail_numbering(r);
        chosen->terms[arg - 1] = r->origins[i];
        chosen->arg_count++;
        if (!term) continue;
        term->used = true;
        term->wants_list = r->wants_list[i] != 0;
        term->exact = r->terms[i].exact != 0 || MUTANT(module_trusts_inexact_term);
    }
    for (unsigned i = 0; i < chosen->arg_count; i++)
        if (chosen->terms[i] == unset) return fail_numbering(r);
    return SDB_OK;
}

static double bounded(double estimate)
{
    return isnan(estimate) || estimate > MAX_ESTIMATE ? MAX_ESTIMATE : estimate < 0 ? 0 : estimate;
}

/* "number:text", as SQLite's EXPLAIN QUERY PLAN shows a plan. It also holds the copy of `text`. */
static sdb_status describe(const struct request *r, struct chosen *chosen)
{
    const char *text = r->plan.text ? r->plan.text : "";
    const size_t size = strlen(text) + sizeof "-2147483648:";
    char *description = sdb__arena_alloc(r->path->arena, size);

    if (!description) return SDB_NOMEM;
    (void)snprintf(description, size, "%d:%s", r->plan.number, text);
    r->path->description = description;
    chosen->number = r->plan.number;
    chosen->text = r->plan.text ? strchr(description, ':') + 1 : NULL;
    if (r->plan.text && r->plan.text_size) {
        void *aligned = sdb__arena_alloc(r->path->arena, r->plan.text_size);

        if (!aligned) return SDB_NOMEM;
        chosen->text = memcpy(aligned, text, r->plan.text_size);
    }
    return SDB_OK;
}

static sdb_status take_plan(const struct request *r)
{
    struct method_path *path = r->path;
    struct chosen *chosen;

    path->verdict = r->plan.impossible ? PATH_IMPOSSIBLE : PATH_FOUND;
    if (r->plan.impossible) return SDB_OK;
    chosen = sdb__arena_alloc(path->arena, sizeof *chosen + r->term_count * sizeof *chosen->terms);
    if (!chosen) return SDB_NOMEM;
    chosen->arg_count = 0;
    TRY(take_terms(r, chosen));
    path->data = chosen;
    path->sorted = r->plan.sorted || MUTANT(module_assumes_order) ? r->order_count : 0;
    path->rows = bounded(r->plan.rows);
    path->cost = bounded(r->plan.cost);
    return describe(r, chosen);
}

static sdb_status plan(struct request *r)
{
    const size_t terms = (size_t)r->path->term_count + 1, orders = (size_t)r->path->order_count + 1;

    r->terms = sdb__arena_alloc(&r->arena, terms * sizeof *r->terms);
    r->origins = sdb__arena_alloc(&r->arena, terms * sizeof *r->origins);
    r->literals = sdb__arena_alloc(&r->arena, terms * sizeof(struct value *));
    r->orders = sdb__arena_alloc(&r->arena, orders * sizeof *r->orders);
    r->is_list = sdb__arena_alloc(&r->arena, 2 * terms);
    if (!r->terms || !r->origins || !r->literals || !r->orders || !r->is_list) return SDB_NOMEM;
    r->wants_list = r->is_list + terms;
    TRY(ask(r, r->path->has_limit));
    if (misuses_limit(r)) TRY(ask(r, false));
    return take_plan(r);
}

sdb_status sdb__module_plan(struct instance *instance, struct method_path *path)
{
    struct request r = {.instance = instance, .path = path,
                        .arena = {.allocator = instance->allocator}};
    const sdb_status status = plan(&r);

    sdb__arena_done(&r.arena);
    return status;
}

/* ---- scanning ----------------------------------------------------------------------------- */

struct module_cursor {
    struct instance *instance;
    const sdb_module *module;
    struct run *run;
    const bool *carried; /* of the path */
    void *self;          /* the module's cursor */
    struct arena arena;  /* for the arguments of `start` */
    int64_t row;         /* rows returned by this scan */
    bool at_end;
};

/* The values of IN. The argument that stands for them is a pointer value to `call`. */
struct list_argument {
    struct sdb_call call;
    sdb_pointer pointer;
};

static const char list_type[] = "sdb_arg_list"; /* compared by its address, so it is not forged */

sdb_call *sdb_arg_list(const sdb_call *call, unsigned arg)
{
    const sdb_pointer *pointer = sdb_arg_pointer(call, arg);

    return pointer && pointer->type == list_type ? pointer->object : NULL;
}

/* NULL: out of memory. */
static const struct value *argument_of(const struct call *context, const struct method_term *term)
{
    struct list_argument *list;

    if (!term->arg_count) return &null;
    if (!term->wants_list) return term->parameter ? term->parameter : term->args[0];
    list = sdb__arena_alloc(context->arena, sizeof *list);
    if (!list) return NULL;
    *list = (struct list_argument){{.call = context, .count = (unsigned)term->list->count,
                                    .args = (const struct value *const *)term->list->rows},
                                   {&list->call, list_type}};
    sdb_give_pointer(&list->call, &list->pointer);
    return &list->call.out;
}

static sdb_status start(struct module_cursor *c, const struct method_scan *scan)
{
    const struct chosen *chosen = scan->path->data;
    const struct value limit =
        value_int(scan->limit && scan->limit <= INT64_MAX ? (int64_t)scan->limit : -1);
    const struct value **args =
        sdb__arena_alloc(&c->arena, (chosen->arg_count + 1) * sizeof(struct value *));
    const struct call context = module_call(c->instance, c->run, &c->arena);
    struct sdb_call call = {.call = &context, .args = args, .count = chosen->arg_count};

    if (!args) return SDB_NOMEM;
    for (unsigned i = 0; i < chosen->arg_count; i++) {
        const struct method_term *term =
            chosen->terms[i] == LIMIT_TERM ? NULL : &scan->path->terms[chosen->terms[i]];

        args[i] = term ? argument_of(&context, term) : &limit;
        if (!args[i]) return SDB_NOMEM;
    }
    return sdb__module_result(c->instance, "start", c->module->start(c->instance->self, &call,
                                                                     chosen->number, chosen->text,
                                                                     &c->self));
}

sdb_status sdb__module_start(struct instance *instance, const struct method_scan *scan,
                             void **cursor)
{
    struct module_cursor *c = *cursor;

    if (!c) {
        *cursor = c = sdb__mem_zalloc(instance->allocator, 1, sizeof *c);
        if (!c) return SDB_NOMEM;
        c->instance = instance;
        c->module = &registered_of(instance)->module;
        c->arena.allocator = instance->allocator;
    }
    sdb__arena_reset(&c->arena);
    c->run = scan->run;
    c->carried = scan->path->carried;
    c->row = 0;
    c->at_end = false;
    return start(c, scan);
}

int sdb_call_is_unchanged(const sdb_call *call)
{
    return call->is_unchanged;
}

static sdb_status read_rowid(const struct module_cursor *c, int64_t *out)
{
    *out = c->row;
    if (!c->module->rowid || c->instance->without_rowid) return SDB_OK;
    return sdb__module_result(c->instance, "rowid", c->module->rowid(c->self, out));
}

static sdb_status read_row(struct module_cursor *c, struct method_batch *batch)
{
    const struct call context = module_call(c->instance, c->run, batch->texts);
    const unsigned row = batch->count;

    c->row++;
    if (batch->needs_rowids) TRY(read_rowid(c, &batch->rowids[row]));
    for (unsigned i = 0; i < c->instance->column_count; i++) {
        struct sdb_call call;

        if (!batch->columns[i]) continue;
        call = (struct sdb_call){.call = &context, .is_unchanged = c->carried[i]};
        TRY(sdb__module_result(c->instance, "column", c->module->column(c->self, &call, i)));
        TRY(call.status);
        batch->columns[i][row] = call.out;
    }
    return SDB_OK;
}

sdb_status sdb__module_next(void *cursor, struct method_batch *batch)
{
    struct module_cursor *c = cursor;

    while (!c->at_end && batch->count < batch->want) {
        const sdb_status status = c->module->next(c->self);

        c->at_end = status == SDB_END;
        if (c->at_end) break;
        TRY(sdb__module_result(c->instance, "next", status));
        TRY(read_row(c, batch));
        batch->count++;
    }
    return batch->count ? SDB_OK : SDB_END;
}

void sdb__module_close_cursor(void *cursor)
{
    struct module_cursor *c = cursor;

    if (c->self && c->module->close_cursor) c->module->close_cursor(c->self);
    sdb__arena_done(&c->arena);
    sdb__mem_free(c->instance->allocator, c);
}
