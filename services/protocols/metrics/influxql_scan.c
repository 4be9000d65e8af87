/* SPDX-License-Identifier: Apache-2.0 */
/*
 * influxql_scan.c: reads the rows of a measurement through SQL, and evaluates expressions on them.
 *
 * In a condition, a tag that a row lacks is the empty string. A comparison with a missing field, or
 * of different types, is false.
 */
#include <assert.h>
#include <math.h>
#include <stdlib.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/text/regex.h"
#include "engine/value/value.h"
#include "index/series/series_store.h"
#include "services/protocols/metrics/influxql_query.h"

enum { INFO_NAME = 1, INFO_TYPE = 2, INFO_KEY = 5, FIRST_TAG_PARAMETER = 3, PUSHED_TAGS_MAX = 8 };

void *sdb__iql_new(struct iql_query *q, size_t count, size_t size)
{
    void *memory = sdb__arena_alloc(&q->job->arena, count * size + 1);

    return memory ? memset(memory, 0, count * size) : NULL;
}

static sdb_status search_regex(struct iql_query *q, struct iql_expr *pattern, sdb_slice text,
                               bool *out_found)
{
    const sdb_allocator *allocator = q->job->server->allocator;

    if (!pattern->regex) {
        TRY(sdb__buffer_reserve(allocator, &q->regexes, q->regexes.size + sizeof(void *)));
        TRY(sdb__regex_new(allocator, (sdb_slice){pattern->name, strlen(pattern->name)},
                           REGEX_STRICT_DOLLAR, &pattern->regex));
        TRY(sdb__buffer_append(allocator, &q->regexes, (const void *)&pattern->regex,
                               sizeof(void *)));
    }
    return sdb__regex_match(pattern->regex, text, 0, (struct cancel_check){api_job_poll, q->job},
                            out_found);
}

sdb_status sdb__iql_selects(struct iql_query *q, struct iql_expr *pattern, const char *name,
                            bool *out_selects)
{
    *out_selects = pattern->kind == IQL_WILDCARD || strcmp(pattern->name, name) == 0;
    if (pattern->kind != IQL_REGEX) return SDB_OK;
    return search_regex(q, pattern, (sdb_slice){name, strlen(name)}, out_selects);
}

/* ---- columns ------------------------------------------------------------------------------ */

static int compare_columns(const void *a, const void *b)
{
    return strcmp(((const struct iql_column *)a)->name, ((const struct iql_column *)b)->name);
}

static sdb_status describe_column(struct iql_query *q, struct iql_measurement *m, sdb_stmt *info)
{
    const sdb_slice name = sdb_stmt_text(info, INFO_NAME), type = sdb_stmt_text(info, INFO_TYPE);
    const char *own = sdb__string_keep(&q->job->arena, name.data, name.size);
    char *declared = sdb__arena_alloc(&q->job->arena, type.size + 1);
    const bool is_key = sdb_stmt_int(info, INFO_KEY) > 0;
    bool is_text;

    if (!own || !declared) return SDB_NOMEM;
    for (size_t i = 0; i < type.size; i++)
        declared[i] = (char)ascii_to_upper(((const char *)type.data)[i]);
    declared[type.size] = '\0';
    if (is_key && (strstr(declared, "TIMESTAMP") || strstr(declared, "DATETIME"))) {
        m->time = own;
        return SDB_OK;
    }
    is_text = !strstr(declared, "INT") &&
              (strstr(declared, "TEXT") || strstr(declared, "CHAR") ||
               strstr(declared, "CLOB") || !ascii_casecmp(declared, "STRING") ||
               !ascii_casecmp(declared, "TAG"));
    m->columns[m->column_count++] = (struct iql_column){
        own, is_key || is_text           ? IQL_STRING
             : strstr(declared, "BOOL") ? IQL_BOOLEAN
             : strstr(declared, "INT")  ? IQL_INTEGER : IQL_FLOAT,
        is_key, is_key && is_text, -1};
    return SDB_OK;
}

sdb_status sdb__iql_describe(struct iql_query *q, struct iql_measurement *m)
{
    struct text_writer sql = {.arena = &q->job->arena};
    size_t count = 0;
    sdb_status status;
    sdb_stmt *info;

    write_text(&sql, "PRAGMA table_xinfo(");
    sdb__metrics_write_name(&sql, m->table);
    write_text(&sql, ")");
    TRY(sdb__metrics_prepare(q->job, &sql, &info));
    while ((status = sdb_stmt_step(info)) == SDB_OK) count++;
    sdb_stmt_reset(info);
    m->columns = sdb__iql_new(q, count, sizeof *m->columns);
    if (status == SDB_END) status = m->columns ? SDB_OK : SDB_NOMEM;
    while (status == SDB_OK && count-- && (status = sdb_stmt_step(info)) == SDB_OK)
        status = describe_column(q, m, info);
    sdb_stmt_free(info);
    if (status < SDB_OK) return status;
    if (m->columns) qsort(m->columns, m->column_count, sizeof *m->columns, compare_columns);
    return m->time ? SDB_OK : SDB_NOTFOUND;
}

int sdb__iql_find_column(const struct iql_measurement *m, const char *name, enum iql_cast cast)
{
    const struct iql_column wanted = {.name = name};
    const struct iql_column *c = bsearch(&wanted, m->columns, m->column_count, sizeof *c,
                                         compare_columns);

    return c && (cast == IQL_ANY || c->is_tag == (cast == IQL_TAG)) ? (int)(c - m->columns) : -1;
}

/* ---- the time range ----------------------------------------------------------------------- */

static bool is_time_name(const struct iql_expr *x)
{
    return x->kind == IQL_NAME && ascii_casecmp(x->name, "time") == 0;
}

static bool uses_time(const struct iql_expr *x)
{
    return x && (is_time_name(x) || uses_time(x->left) || uses_time(x->right));
}

static sdb_status evaluate_time(const struct iql_query *q, const struct iql_expr *x, int64_t *out)
{
    int64_t left = 0, right = 0;

    *out = x->kind == IQL_NOW ? q->now : x->value.integer;
    if (x->kind == IQL_NOW || (x->kind == IQL_LITERAL && x->value.type == IQL_INTEGER))
        return SDB_OK;
    if (x->kind == IQL_LITERAL && x->value.type == IQL_STRING &&
        sdb__time_parse(x->value.text.data, x->value.text.size, out) != TIME_MALFORMED)
        return SDB_OK;
    if (x->kind == IQL_ADD || x->kind == IQL_SUBTRACT) {
        TRY(evaluate_time(q, x->left, &left));
        TRY(evaluate_time(q, x->right, &right));
        if (!(x->kind == IQL_ADD ? __builtin_add_overflow(left, right, out)
                                 : __builtin_sub_overflow(left, right, out)))
            return SDB_OK;
    }
    return FAIL(SDB_INVALID, "time must be compared with now(), an RFC 3339 time in single quotes "
                "or an integer, plus or minus a duration");
}

static sdb_status narrow_range(struct iql_query *q, const struct iql_expr *x)
{
    struct iql_scan *scan = &q->scan;
    bool is_left, is_lower, is_upper;
    int64_t time;

    if (!uses_time(x)) return SDB_OK;
    if (x->kind == IQL_AND) {
        TRY(narrow_range(q, x->left));
        return narrow_range(q, x->right);
    }
    if (x->kind < IQL_EQ || x->kind > IQL_GE || x->kind == IQL_NE ||
        is_time_name(x->left) == is_time_name(x->right))
        return FAIL(SDB_INVALID, "a condition on time with OR, != or arithmetic is not supported");
    is_left = is_time_name(x->left);
    TRY(evaluate_time(q, is_left ? x->right : x->left, &time));
    time = time_later(time_earlier(time, TIME_MAX + 1), TIME_MIN - 1);
    is_lower = x->kind == IQL_EQ || (x->kind >= IQL_GT) == is_left;
    is_upper = x->kind == IQL_EQ || !is_lower;
    if (x->kind == IQL_LT || x->kind == IQL_GT) time += is_lower ? 1 : -1;
    if (is_lower) scan->first = time_later(scan->first, time);
    if (is_upper) scan->last = time_earlier(scan->last, time);
    scan->has_first |= is_lower;
    scan->has_last |= is_upper;
    return SDB_OK;
}

/* ---- scans -------------------------------------------------------------------------------- */

void sdb__iql_scan_need(struct iql_query *q, struct iql_expr *x)
{
    struct iql_measurement *m = q->scan.measurement;

    if (!x) return;
    if (x->kind == IQL_NAME) x->column = sdb__iql_find_column(m, x->name, x->cast);
    if (x->kind == IQL_NAME && x->column >= 0) m->columns[x->column].place = 0;
    sdb__iql_scan_need(q, x->left);
    sdb__iql_scan_need(q, x->right);
}

static bool has_call(const struct iql_expr *x)
{
    return x && (x->kind == IQL_CALL || x->kind == IQL_WILDCARD || has_call(x->left) ||
                 has_call(x->right));
}

sdb_status sdb__iql_scan_begin(struct iql_query *q, struct iql_measurement *m)
{
    sdb_stmt_free(q->scan.stmt);
    q->scan = (struct iql_scan){.measurement = m, q->statement->where, TIME_MIN, TIME_MAX};
    for (unsigned i = 0; i < m->column_count; i++) m->columns[i].place = -1;
    if (has_call(q->scan.where)) return FAIL(SDB_INVALID, "invalid function call in condition");
    sdb__iql_scan_need(q, q->scan.where);
    return narrow_range(q, q->scan.where);
}

/* Lists the equalities of tags that every row must satisfy, which SQL has an index for. */
static void find_equalities(const struct iql_scan *scan, const struct iql_expr *x,
                            const struct iql_expr **found, unsigned *count)
{
    if (x && x->kind == IQL_AND) {
        find_equalities(scan, x->left, found, count);
        find_equalities(scan, x->right, found, count);
    } else if (x && x->kind == IQL_EQ && *count < PUSHED_TAGS_MAX && x->left->kind == IQL_NAME &&
               x->left->column >= 0 && scan->measurement->columns[x->left->column].is_text_tag &&
               x->right->kind == IQL_LITERAL && x->right->value.type == IQL_STRING &&
               x->right->value.text.size) {
        found[(*count)++] = x;
    }
}

static void write_range(struct text_writer *sql, const struct iql_measurement *m)
{
    write_text(sql, " FROM ");
    sdb__metrics_write_name(sql, m->table);
    write_text(sql, " WHERE ");
    sdb__metrics_write_name(sql, m->time);
    write_text(sql, " >= ?1 AND ");
    sdb__metrics_write_name(sql, m->time);
    write_text(sql, " <= ?2");
}

static void write_order(struct text_writer *sql, const struct iql_query *q,
                        const struct iql_expr *tags, bool only_series)
{
    const struct iql_measurement *m = q->scan.measurement;
    const char *direction = q->statement->is_descending ? " DESC" : "";

    write_text(sql, " ORDER BY ");
    for (; tags; tags = tags->next) {
        if (tags->column < 0) continue;
        write_text(sql, "CAST(");
        sdb__metrics_write_name(sql, tags->name);
        sdb__write_format(sql, " AS TEXT)%s, ", direction);
    }
    sdb__write_format(sql, "1%s", direction);
    for (unsigned i = 0; !only_series && i < m->column_count; i++) {
        if (!m->columns[i].is_tag) continue;
        write_text(sql, ", ");
        sdb__metrics_write_name(sql, m->columns[i].name);
        /* In the order of series keys, a=1,b=2 comes before b=1. */
        write_text(sql, *direction ? " DESC NULLS FIRST" : " NULLS LAST");
    }
}

sdb_status sdb__iql_scan_open(struct iql_query *q, const struct iql_expr *tags, bool only_series)
{
    struct iql_scan *scan = &q->scan;
    const struct iql_measurement *m = scan->measurement;
    struct text_writer sql = {.arena = &q->job->arena};
    const struct iql_expr *equalities[PUSHED_TAGS_MAX];
    unsigned count = 0;
    int places = 1;

    write_text(&sql, only_series ? "SELECT DISTINCT 0" : "SELECT epoch_ns(");
    if (!only_series) sdb__metrics_write_name(&sql, m->time);
    if (!only_series) write_text(&sql, ")");
    for (struct iql_column *c = m->columns; c < m->columns + m->column_count; c++) {
        if (only_series && !c->is_tag && c->place >= 0)
            return FAIL(SDB_INVALID, "fields not supported in this WHERE clause");
        if (only_series ? !c->is_tag : c->place < 0) continue;
        c->place = places++;
        write_text(&sql, ", ");
        sdb__metrics_write_name(&sql, c->name);
    }
    write_range(&sql, m);
    find_equalities(scan, scan->where, equalities, &count);
    for (unsigned i = 0; i < count; i++) {
        write_text(&sql, " AND ");
        sdb__metrics_write_name(&sql, equalities[i]->left->name);
        sdb__write_format(&sql, " = ?%u", FIRST_TAG_PARAMETER + i);
    }
    write_order(&sql, q, tags, only_series);
    TRY(sdb__metrics_prepare(q->job, &sql, &scan->stmt));
    for (unsigned i = 0; i < count; i++)
        TRY(sdb_stmt_bind_text(scan->stmt, FIRST_TAG_PARAMETER + i,
                               equalities[i]->right->value.text.data,
                               equalities[i]->right->value.text.size));
    TRY(sdb__metrics_bind_time(scan->stmt, 1, scan->first));
    return sdb__metrics_bind_time(scan->stmt, 2, scan->last);
}

static sdb_status test_condition(struct iql_query *q, struct iql_expr *x, bool *out_passes);

sdb_status sdb__iql_scan_next(struct iql_query *q)
{
    bool passes = !q->scan.where;

    if (q->scan.first > q->scan.last) return SDB_END;
    do {
        TRY(sdb_stmt_step(q->scan.stmt));
        q->scan.time = sdb_stmt_int(q->scan.stmt, 0);
        if (q->scan.where) TRY(test_condition(q, q->scan.where, &passes));
    } while (!passes);
    return SDB_OK;
}

struct iql_value sdb__iql_column(const struct iql_query *q, int column)
{
    const struct iql_column *c = column >= 0 ? &q->scan.measurement->columns[column] : NULL;
    struct iql_value v = {.type = IQL_NULL};
    sdb_stmt *row = q->scan.stmt;

    assert(!c || c->place > 0);
    if (!c || sdb_stmt_type(row, (unsigned)c->place) == SDB_NULL) return v;
    v.type = c->type;
    if (v.type == IQL_STRING)
        v.text = sdb_stmt_text(row, (unsigned)c->place);
    else if (v.type == IQL_FLOAT)
        v.real = sdb_stmt_real(row, (unsigned)c->place);
    else
        v.integer = sdb_stmt_int(row, (unsigned)c->place);
    return v;
}

sdb_status sdb__iql_delete_series(struct iql_query *q)
{
    const struct iql_measurement *m = q->scan.measurement;
    struct text_writer sql = {.allocator = q->job->server->allocator};
    unsigned number = FIRST_TAG_PARAMETER;
    sdb_stmt *stmt = NULL;
    sdb_status status;

    write_text(&sql, "DELETE");
    write_range(&sql, m);
    for (const struct iql_column *c = m->columns; c < m->columns + m->column_count; c++) {
        if (!c->is_tag) continue;
        write_text(&sql, c->is_text_tag ? " AND (" : " AND CAST(");
        sdb__metrics_write_name(&sql, c->name);
        sdb__write_format(&sql, "%s) IS ?%u", c->is_text_tag ? "" : " AS TEXT", number++);
    }
    status = sdb__metrics_prepare(q->job, &sql, &stmt);
    writer_done(&sql);
    number = FIRST_TAG_PARAMETER;
    for (unsigned i = 0; status == SDB_OK && i < m->column_count; i++) {
        const struct iql_value v = sdb__iql_column(q, m->columns[i].is_tag ? (int)i : -1);

        if (v.type == IQL_STRING)
            status = sdb_stmt_bind_text(stmt, number, v.text.size ? v.text.data : "", v.text.size);
        number += m->columns[i].is_tag;
    }
    if (status == SDB_OK) status = sdb__metrics_bind_time(stmt, 1, q->scan.first);
    if (status == SDB_OK) status = sdb__metrics_bind_time(stmt, 2, q->scan.last);
    if (status == SDB_OK) status = sdb_stmt_step(stmt);
    sdb_stmt_free(stmt);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- expressions -------------------------------------------------------------------------- */

static bool is_iql_number(struct iql_value v)
{
    return v.type == IQL_INTEGER || v.type == IQL_FLOAT;
}

int sdb__iql_compare(struct iql_value a, struct iql_value b)
{
    if (a.type == IQL_STRING) return compare_bytes(a.text.data, a.text.size, b.text.data,
                                                   b.text.size);
    if (a.type != IQL_FLOAT && b.type != IQL_FLOAT)
        return (a.integer > b.integer) - (a.integer < b.integer);
    return (iql_real(a) > iql_real(b)) - (iql_real(a) < iql_real(b));
}

/* Integers wrap around, a quotient is a float, and a division by zero gives 0. */
static struct iql_value calculate(enum iql_kind kind, struct iql_value a, struct iql_value b)
{
    const double x = iql_real(a), y = iql_real(b);
    const uint64_t i = (uint64_t)a.integer, j = (uint64_t)b.integer;

    if (kind != IQL_DIVIDE && a.type == IQL_INTEGER && b.type == IQL_INTEGER)
        return (struct iql_value){
            IQL_INTEGER,
            .integer = kind == IQL_MODULO ? (b.integer && b.integer != -1 ? a.integer % b.integer
                                                                          : 0)
                                          : (int64_t)(kind == IQL_ADD        ? i + j
                                                      : kind == IQL_SUBTRACT ? i - j : i * j)};
    return (struct iql_value){IQL_FLOAT, .real = kind == IQL_ADD        ? x + y
                                                 : kind == IQL_SUBTRACT ? x - y
                                                 : kind == IQL_MULTIPLY ? x * y
                                                 : kind == IQL_MODULO   ? fmod(x, y)
                                                 : y == 0               ? 0 : x / y};
}

sdb_status sdb__iql_evaluate(struct iql_query *q, struct iql_expr *x, const struct iql_value *calls,
                             struct iql_value *out)
{
    struct iql_value left = {.type = IQL_NULL}, right = {.type = IQL_NULL};

    *out = x->kind == IQL_NAME            ? sdb__iql_column(q, x->column)
           : x->kind == IQL_CALL && calls ? calls[x->column] : x->value;
    if (x->kind == IQL_NOW) *out = (struct iql_value){IQL_INTEGER, .integer = q->now};
    if (x->kind < IQL_OR) return SDB_OK;
    if (x->kind < IQL_ADD) return FAIL(SDB_INVALID, "a condition is not supported as a value");
    TRY(sdb__iql_evaluate(q, x->left, calls, &left));
    TRY(sdb__iql_evaluate(q, x->right, calls, &right));
    if (is_iql_number(left) && is_iql_number(right)) *out = calculate(x->kind, left, right);
    return SDB_OK;
}

static sdb_status evaluate_operand(struct iql_query *q, struct iql_expr *x, struct iql_value *out)
{
    TRY(sdb__iql_evaluate(q, x, NULL, out));
    if (out->type == IQL_NULL && x->kind == IQL_NAME && x->cast != IQL_FIELD &&
        (x->column < 0 || q->scan.measurement->columns[x->column].is_tag))
        *out = (struct iql_value){IQL_STRING, .text = {"", 0}};
    return SDB_OK;
}

static sdb_status test_condition(struct iql_query *q, struct iql_expr *x, bool *out_passes)
{
    struct iql_value left = {.type = IQL_NULL}, right = {.type = IQL_NULL};
    int order;

    if (x->kind == IQL_OR || x->kind == IQL_AND) {
        TRY(test_condition(q, x->left, out_passes));
        return *out_passes == (x->kind == IQL_OR) ? SDB_OK
                                                  : test_condition(q, x->right, out_passes);
    }
    *out_passes = x->kind == IQL_LITERAL && x->value.integer;
    if (x->kind == IQL_LITERAL && x->value.type == IQL_BOOLEAN) return SDB_OK;
    if (x->kind < IQL_EQ || x->kind > IQL_NO_MATCH)
        return FAIL(SDB_INVALID, "invalid condition expression: expected a comparison");
    *out_passes = is_time_name(x->left) || is_time_name(x->right); /* the range has it */
    if (*out_passes) return SDB_OK;
    TRY(evaluate_operand(q, x->left, &left));
    if (x->kind >= IQL_MATCH) {
        if (left.type == IQL_STRING) TRY(search_regex(q, x->right, left.text, out_passes));
        *out_passes = left.type == IQL_STRING && *out_passes == (x->kind == IQL_MATCH);
        return SDB_OK;
    }
    TRY(evaluate_operand(q, x->right, &right));
    if (!(is_iql_number(left) && is_iql_number(right)) &&
        (left.type != right.type || left.type == IQL_NULL || x->kind > IQL_NE))
        return SDB_OK;
    order = sdb__iql_compare(left, right);
    *out_passes = order < 0   ? x->kind == IQL_NE || x->kind == IQL_LT || x->kind == IQL_LE
                  : order > 0 ? x->kind == IQL_NE || x->kind >= IQL_GT
                              : x->kind == IQL_EQ || x->kind == IQL_LE || x->kind == IQL_GE;
    return SDB_OK;
}
