/* SPDX-License-Identifier: Apache-2.0 */
/*
 * params.c: what a statement is given: its parameters, and its text with them.
 *
 * Each parameter has memory of its own, which it keeps: a statement that is run a million times
 * needs no more than the longest of its values.
 */
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/api/stmt_checks.h"
#include "sql-lite-frontend/types/type_param.h"

sdb_status sdb__params_begin(struct sdb_stmt *stmt)
{
    const sdb_allocator *a = stmt->sql->allocator;
    size_t count = (size_t)stmt->parse.params;

    if (!count) return SDB_OK;
    stmt->run.params = sdb__mem_zalloc(a, 2 * count, sizeof *stmt->run.params);
    stmt->bound = sdb__mem_zalloc(a, 2 * count, sizeof *stmt->bound);
    stmt->param_types = sdb__mem_zalloc(a, count, sizeof *stmt->param_types);
    if (!stmt->run.params || !stmt->bound || !stmt->param_types) return SDB_NOMEM;
    for (size_t i = 0; i < count; i++) stmt->param_types[i].owner.allocator = a;
    stmt->run.param_count = (unsigned)count;
    return SDB_OK;
}

void sdb__params_done(struct sdb_stmt *stmt)
{
    const sdb_allocator *a = stmt->sql->allocator;

    for (unsigned i = 0; i < run_param_slots(&stmt->run); i++) sdb__buffer_done(a, &stmt->bound[i]);
    for (unsigned i = 0; i < stmt->run.param_count; i++)
        sdb__arena_done(&stmt->param_types[i].owner);
    sdb__mem_free(a, stmt->bound);
    sdb__mem_free(a, stmt->param_types);
    sdb__mem_free(a, stmt->run.params);
}

void sdb__params_clear(struct sdb_stmt *stmt)
{
    for (unsigned i = 0; i < stmt->run.param_count; i++) {
        stmt->run.params[i] = value_null();
        stmt->param_types[i].bound = (struct bound_type){.storage = VALUE_NULL};
    }
    stmt->has_new_types = true;
}

void sdb__params_begin_plan(struct sdb_stmt *stmt)
{
    for (unsigned i = 0; i < stmt->run.param_count; i++)
        stmt->param_types[i] = (struct param_type){
            .bound = stmt->param_types[i].bound,
            .owner = stmt->param_types[i].owner,
            .value = &stmt->run.params[i],
            .is_unbound = !stmt->param_types[i].value,
            .planned.nested = stmt->param_types[i].bound.nested};
    stmt->parse.param_types = stmt->language ? NULL : stmt->param_types;
}

bool sdb__params_change_plan(const struct sdb_stmt *stmt)
{
    for (unsigned i = 0; i < stmt->run.param_count; i++)
        if (param_type_has_changed(&stmt->param_types[i])) return true;
    return false;
}

/* ---- parameters --------------------------------------------------------------------------- */

unsigned sdb_stmt_params(const sdb_stmt *stmt)
{
    return stmt->run.param_count;
}

unsigned sdb_stmt_param(const sdb_stmt *stmt, const char *name)
{
    for (const struct param_name *p = stmt->parse.names; p; p = p->next)
        if (strcmp(p->name, name) == 0) return (unsigned)p->number;
    return 0;
}

const char *sdb_stmt_param_name(const sdb_stmt *stmt, unsigned number)
{
    for (const struct param_name *p = stmt->parse.names; p; p = p->next)
        if ((unsigned)p->number == number) return p->name;
    return NULL;
}

static INLINE sdb_status fill_slot(struct sdb_stmt *stmt, unsigned slot, struct value value)
{
    if (value_is_bytes(&value)) {
        struct buffer *bound = &stmt->bound[slot];

        bound->size = 0;
        TRY(sdb__buffer_append(stmt->sql->allocator, bound, value.data, value.size));
        value.data = value.size ? bound->data : (const uint8_t *)"";
    }
    stmt->run.params[slot] = value;
    return SDB_OK;
}

/* The next execution compares the plan with the parameter's type. */
static APART sdb_status bind_new_type(struct sdb_stmt *stmt, unsigned number, struct value value)
{
    TRY(session_check_process(stmt->sql));
    if (stmt->state == STMT_ROWS)
        return FAIL(SDB_INVALID, "cannot bind to a running statement; call sdb_stmt_reset first");
    if (number < 1 || number > stmt->run.param_count)
        return FAIL(SDB_INVALID,
                    "parameter index %u is out of range; the statement has %u parameters", number,
                    stmt->run.param_count);
    TRY(fill_slot(stmt, number - 1, value));
    stmt->param_types[number - 1].bound = (struct bound_type){.storage = value.type};
    stmt->has_new_types = true;
    return SDB_OK;
}

static INLINE sdb_status bind(struct sdb_stmt *stmt, unsigned number, struct value value)
{
    if (SELDOM(!stmt_is_checked(stmt) || stmt->state == STMT_ROWS ||
               number - 1 >= stmt->run.param_count))
        return bind_new_type(stmt, number, value);
    const struct bound_type *bound = &stmt->param_types[number - 1].bound;

    if (SELDOM(bound->storage != value.type || bound->type || bound->nested.nested))
        return bind_new_type(stmt, number, value);
    return fill_slot(stmt, number - 1, value);
}

sdb_status sdb__stmt_bind_typed(struct sdb_stmt *stmt, unsigned number, struct value plain,
                                struct value typed, unsigned type)
{
    enum { DATE_TEXT_SIZE = 10 };
    struct bound_type *bound;
    sdb_status status;

    TRY(bind(stmt, number, plain));
    if (!type) return SDB_OK;
    stmt->has_new_types = true;
    bound = &stmt->param_types[number - 1].bound;
    status = fill_slot(stmt, stmt->run.param_count + number - 1, typed);
    if (status != SDB_OK) { /* without its type, the value could mean something else */
        stmt->run.params[number - 1] = value_null();
        bound->storage = VALUE_NULL;
        return status;
    }
    bound->type = (uint8_t)type;
    bound->has_letter_t = strict_is_datetime(strict_of(type)) && plain.size > DATE_TEXT_SIZE &&
                          plain.data[DATE_TEXT_SIZE] == 'T';
    if (type == STRICT_DECIMAL && plain.type == VALUE_INT) bound->storage = VALUE_REAL;
    if (type == STRICT_DECIMAL && typed.size <= STRICT_PRECISION_PORTABLE) {
        const uint8_t *point = memchr(typed.data, '.', typed.size);

        bound->places = (uint8_t)(point ? typed.data + typed.size - point : 1);
    }
    return SDB_OK;
}

sdb_status sdb__stmt_copy_binding(const struct sdb_stmt *from, struct sdb_stmt *to, unsigned number)
{
    const struct value *plain = &from->run.params[number - 1];

    assert(number >= 1 && number <= from->run.param_count);
    TRY(sdb__stmt_bind_typed(to, number, *plain, plain[from->run.param_count],
                             from->param_types[number - 1].bound.type));
    to->has_new_types = true;
    return sdb__param_set_nested(&to->param_types[number - 1],
                                 from->param_types[number - 1].bound.nested);
}

sdb_status sdb__stmt_bind(struct sdb_stmt *stmt, unsigned number, struct value value)
{
    return bind(stmt, number, value);
}

sdb_status sdb_stmt_bind_null(sdb_stmt *stmt, unsigned number)
{
    return bind(stmt, number, value_null());
}

sdb_status sdb_stmt_bind_int(sdb_stmt *stmt, unsigned number, int64_t value)
{
    return bind(stmt, number, value_int(value));
}

sdb_status sdb_stmt_bind_real(sdb_stmt *stmt, unsigned number, double value)
{
    return bind(stmt, number, value_real(value));
}

sdb_status sdb_stmt_bind_text(sdb_stmt *stmt, unsigned number, const char *text, size_t size)
{
    TRY(run_judge_size(&stmt->run, size));
    return bind(stmt, number, value_text(text, size));
}

sdb_status sdb_stmt_bind_blob(sdb_stmt *stmt, unsigned number, const void *data, size_t size)
{
    TRY(run_judge_size(&stmt->run, size));
    return bind(stmt, number, value_blob(data, size));
}

sdb_status sdb_stmt_copy_bindings(const sdb_stmt *from, sdb_stmt *to)
{
    if (from->run.param_count != to->run.param_count)
        return FAIL(SDB_INVALID, "the statements have different numbers of parameters");
    for (unsigned i = 0; from != to && i < from->run.param_count; i++)
        TRY(sdb__stmt_copy_binding(from, to, i + 1));
    return SDB_OK;
}

/* ---- its text, with them -------------------------------------------------------------------- */

/* The number of the parameter that is written so; *last: of the highest before it. */
static int number_of(const struct sdb_stmt *s, struct token token, int *last)
{
    struct value number = value_int(*last + 1);
    const struct param_name *p;

    if (token.text[0] == '?') {
        if (token.size > 1) (void)sdb__numeral_read(token.text + 1, token.size - 1, &number);
    } else {
        for (p = s->parse.names; p; p = p->next)
            if (strlen(p->name) == token.size && memcmp(p->name, token.text, token.size) == 0)
                number = value_int(p->number);
    }
    if (number.i > *last) *last = (int)number.i;
    return (int)number.i;
}

static sdb_status add_value(const struct call *call, struct grown *to, const struct value *value)
{
    struct value text = value_null();
    bool exists;

    TRY(sdb__function_find(NULL, "quote", 1, &exists)->scalar(call, &value, 1, &text));
    return sdb__grown_add(call, to, text.data, text.size);
}

sdb_slice sdb_stmt_show(sdb_stmt *stmt)
{
    uint32_t highest[LIMITS]; /* a log wants all of it */
    struct run run = {.sql = stmt->sql, .allocator = stmt->run.allocator, .limits = highest};
    const struct call call = {&run, &stmt->texts, 0, NULL};
    const char *at = stmt->text, *end = at + stmt->size;
    struct grown to = {0};
    sdb_status status = SDB_OK;
    int last = 0;

    if (stmt->language) return (sdb_slice){stmt->text, stmt->size};
    sdb__limits_init(highest);
    for (struct token t = {at, 0}; at < end && status == SDB_OK; at += t.size) {
        int code = sdb__token_read(at, end, &t.size);

        t.text = at;
        if (code > 0 && strchr("?:@$", *at))
            status = add_value(&call, &to, &stmt->run.params[number_of(stmt, t, &last) - 1]);
        else
            status = sdb__grown_add(&call, &to, at, t.size);
    }
    if (status == SDB_OK) status = sdb__grown_add(&call, &to, "", 1);
    return status == SDB_OK ? (sdb_slice){to.data, to.size - 1} : (sdb_slice){NULL, 0};
}
