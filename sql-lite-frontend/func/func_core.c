/* SPDX-License-Identifier: Apache-2.0 */
/* func_core.c: functions of values whatever they are, and of numbers (sqlite.org/lang_corefunc). */
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <sdb/sql.h>

#include "engine/base/c_locale.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/func/round_real.h"
#include "sql-lite-frontend/parse/token.h"
#include "sql-lite-frontend/schema/connection.h"

#define ARGS                                                                                       \
    const struct call *call, const struct value *const *args, unsigned count, struct value *out

static sdb_status f_abs(ARGS)
{
    struct value x = sdb__value_number(args[0]);

    (void)call;
    (void)count;
    if (x.type == VALUE_INT && x.i == INT64_MIN) return FAIL(SDB_LIMIT, "integer overflow");
    if (x.type == VALUE_INT)
        *out = value_int(x.i < 0 ? -x.i : x.i);
    else if (x.type == VALUE_REAL)
        *out = value_real(fabs(x.r));
    if (value_is_bytes(args[0])) *out = value_real(fabs(sdb__value_double(args[0])));
    return SDB_OK;
}

static sdb_status f_nullif(ARGS)
{
    int order;

    (void)count;
    TRY(collate_compare(call->run, args[0], args[1], call->collation, &order));
    if (order) *out = *args[0];
    return SDB_OK;
}

/* What a row is grouped by counts; plan_select.c knows where not, by ROLLUP. */
static sdb_status f_grouping(ARGS)
{
    (void)call;
    (void)args;
    (void)count;
    *out = value_int(0);
    return SDB_OK;
}

/* Of several; nothing if one is nothing. Of equal ones max gives the first, min the last. */
static sdb_status choose(ARGS, int sign)
{
    const struct value *best = args[0];

    for (unsigned i = 0; i < count; i++) {
        int order;

        if (args[i]->type == VALUE_NULL) return SDB_OK;
        TRY(collate_compare(call->run, args[i], best, call->collation, &order));
        if (sign * order > 0 || (order == 0 && sign < 0)) best = args[i];
    }
    *out = *best;
    return SDB_OK;
}

static sdb_status f_max(ARGS)
{
    return choose(call, args, count, out, 1);
}

static sdb_status f_min(ARGS)
{
    return choose(call, args, count, out, -1);
}

/* Rounds |r| < 2^52 to 1 to 30 decimal places. Ties go away from zero; C takes them to even. */
static struct value round_decimal(double r, int digits)
{
    const bool is_tie = fabs(fmod(ldexp(r, digits + 1), 2)) == 1;
    char text[64];
    size_t size = (size_t)c_snprintf(text, sizeof text, "%.*f", digits + is_tie, r);
    struct value rounded;

    if (is_tie) text[--size - 1]++; /* it ends in 25 or 75, so nothing is carried */
    (void)sdb__numeral_read(text, size, &rounded);
    return rounded;
}

static sdb_status f_round(ARGS)
{
    int64_t digits = count > 1 ? sdb__value_integer(args[1]) : 0;
    struct value x;

    (void)call;
    if (args[0]->type == VALUE_NULL || (count > 1 && args[1]->type == VALUE_NULL)) return SDB_OK;
    x = value_real(sdb__value_double(args[0]));
    digits = digits < 0 ? 0 : digits > 30 ? 30 : digits;
    if (fabs(x.r) < 0x1p52) { /* others are whole */
        if (digits == 0) {
            x.r = (double)(int64_t)(x.r + (x.r < 0 ? -0.5 : 0.5));
        } else if (!round_to_places(x.r, (int)digits, &x.r)) {
            x = round_decimal(x.r, (int)digits);
        }
    }
    *out = value_real(sdb__value_double(&x));
    return SDB_OK;
}

static sdb_status f_sign(ARGS)
{
    struct value x = sdb__value_number(args[0]);

    (void)call;
    (void)count;
    if (value_is_bytes(args[0]) &&
        sdb__numeral_read(args[0]->data, args[0]->size, &x) != NUMERAL_WHOLE)
        return SDB_OK;
    if (x.type == VALUE_INT) *out = value_int((x.i > 0) - (x.i < 0));
    if (x.type == VALUE_REAL) *out = value_int((x.r > 0) - (x.r < 0));
    return SDB_OK;
}

static sdb_status f_typeof(ARGS)
{
    static const char *const names[] = {"null", "integer", "real", "text", "blob"};

    (void)call;
    (void)count;
    *out = value_text(names[args[0]->type], strlen(names[args[0]->type]));
    return SDB_OK;
}

static sdb_status f_same(ARGS)
{
    (void)call;
    (void)count;
    *out = *args[0];
    return SDB_OK;
}

static sdb_status f_random(ARGS)
{
    (void)args;
    (void)count;
    *out = value_int((int64_t)random_next(call->run->random));
    return SDB_OK;
}

static sdb_status f_randomblob(ARGS)
{
    int64_t size = sdb__value_integer(args[0]);
    uint8_t *data;

    (void)count;
    if (size < 1) size = 1;
    TRY(run_judge_size(call->run, (uint64_t)size));
    data = sdb__arena_alloc(call->arena, (size_t)size);
    if (!data) return SDB_NOMEM;
    uint64_t state = random_next(call->run->random), word;
    size_t at = 0;

    for (; at + sizeof word <= (size_t)size; at += sizeof word) {
        word = random_next(&state);
        memcpy(data + at, &word, sizeof word);
    }
    word = random_next(&state);
    memcpy(data + at, &word, (size_t)size - at);
    *out = value_blob(data, (size_t)size);
    return SDB_OK;
}

static sdb_status f_sqlite_version(ARGS)
{
    (void)call;
    (void)args;
    (void)count;
    *out = value_text(SDB_SQL_DIALECT, strlen(SDB_SQL_DIALECT));
    return SDB_OK;
}

static sdb_status f_zeroblob(ARGS)
{
    int64_t size = sdb__value_integer(args[0]);
    uint8_t *data;

    (void)count;
    if (size < 0) size = 0;
    TRY(run_judge_size(call->run, (uint64_t)size));
    data = sdb__arena_alloc(call->arena, (size_t)size + 1);
    if (!data) return SDB_NOMEM;
    *out = value_blob(memset(data, 0, (size_t)size + 1), (size_t)size);
    return SDB_OK;
}

static sdb_status f_changes(ARGS)
{
    (void)args;
    (void)count;
    *out = value_int(call->run->told);
    return SDB_OK;
}

static sdb_status f_total_changes(ARGS)
{
    (void)args;
    (void)count;
    *out = value_int(call->run->total_changes);
    return SDB_OK;
}

static sdb_status f_last_insert_rowid(ARGS)
{
    (void)args;
    (void)count;
    *out = value_int(call->run->last_rowid);
    return SDB_OK;
}

/* RAISE: how, as enum conflict, and a message. Only the grammar can call it. */
static sdb_status f_raise(ARGS)
{
    struct value text = value_text("", 0);

    (void)out;
    call->run->broken = (uint8_t)args[0]->i;
    if (args[0]->i == CONFLICT_IGNORE) {
        call->run->ignored = true;
        return SDB_END; /* ends what the trigger is doing */
    }
    if (count > 1) TRY(sdb__value_to_text(call->arena, args[1], &text));
    if (call->run->sql) call->run->sql->violation = SDB_VIOLATION_RAISE;
    return FAIL(SDB_CONSTRAINT, "%.*s", (int)text.size, (const char *)text.data);
}

const struct function sdb__functions_core[] = {
    {.name = "abs", 1, 1, PURE, f_abs},
    {.name = "changes", 0, 0, IMPURE, f_changes, .needs = NEEDS_CONNECTION},
    {.name = "coalesce", 2, ARGS_MOST, PURE, f_same, .loop = sdb__eval_coalesce},
    {.name = "grouping", 1, 63, PURE, f_grouping},
    {.name = "if", 2, ARGS_MOST, PURE, f_same, .loop = sdb__eval_case},
    {.name = "ifnull", 2, 2, PURE, f_same, .loop = sdb__eval_coalesce},
    {.name = "iif", 2, ARGS_MOST, PURE, f_same, .loop = sdb__eval_case},
    {.name = "last_insert_rowid", 0, 0, IMPURE, f_last_insert_rowid, .needs = NEEDS_CONNECTION},
    {.name = "likelihood", 2, 2, PURE, f_same},
    {.name = "likely", 1, 1, PURE, f_same},
    {.name = "max", 2, ARGS_MOST, PURE, f_max},
    {.name = "min", 2, ARGS_MOST, PURE, f_min},
    {.name = "nullif", 2, 2, PURE, f_nullif},
    {.name = "raise", 1, 2, IMPURE, f_raise},
    {.name = "random", 0, 0, IMPURE, f_random},
    {.name = "randomblob", 1, 1, IMPURE, f_randomblob},
    {.name = "round", 1, 2, PURE, f_round},
    {.name = "sign", 1, 1, PURE, f_sign},
    {.name = "sqlite_version", 0, 0, IMPURE, f_sqlite_version},
    {.name = "total_changes", 0, 0, IMPURE, f_total_changes, .needs = NEEDS_CONNECTION},
    {.name = "typeof", 1, 1, PURE, f_typeof},
    {.name = "unlikely", 1, 1, PURE, f_same},
    {.name = "zeroblob", 1, 1, PURE, f_zeroblob},
    {.name = NULL},
};

/* Room ends at the limit, so who finds some need not ask for that. */
sdb_status sdb__grown_widen(const struct call *call, struct grown *g, size_t size, uint32_t most)
{
    size_t capacity = 2 * size + 32 < most ? 2 * size + 32 : most;
    uint8_t *larger;

    if (size > most) return sdb__limit_fail(SDB_LIMIT_VALUE_BYTES, most);
    larger = sdb__arena_alloc(call->arena, capacity);
    if (!larger) return SDB_NOMEM;
    if (g->size) memcpy(larger, g->data, g->size);
    g->data = larger;
    g->capacity = capacity;
    return SDB_OK;
}

sdb_status sdb__kept_value_set(const struct call *call, struct kept_value *kept,
                               const struct value *v)
{
    kept->value = *v;
    if (!value_is_bytes(v)) return SDB_OK;
    kept->bytes.size = 0;
    TRY(sdb__grown_add(call, &kept->bytes, v->data, v->size));
    kept->value.data = v->size ? kept->bytes.data : (const uint8_t *)"";
    return SDB_OK;
}
