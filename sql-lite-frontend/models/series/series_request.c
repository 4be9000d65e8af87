/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_request.c: which terms a scan of a series table or a rollup takes, and what they mean.
 *
 * Comparisons of the time narrow the chunks that are read, and comparisons of tags narrow the
 * series. Both are exact. Of a tag that is not text, only the equality with a number narrows the
 * series, and SQL tests it again. Everything else is left to SQL.
 */
#include <math.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/models/series/series_table.h"
#include "sql-lite-frontend/plan/cost.h"

enum { ROWS_PER_CHUNK = 512, YEAR_DIGITS = 4 };

static uint64_t count_keys(sdb_keyspace *keyspace, const struct store_key *prefix)
{
    uint64_t count = 0;

    ASIDE(sdb_count_approx(keyspace, &(sdb_range){.prefix = key_slice(prefix)}, &count));
    return count;
}

uint64_t sdb__series_estimate(struct instance *instance)
{
    const struct series_table *t = instance->self;
    struct store_key k;
    uint64_t rows;

    key_of_level(&k, 0);
    rows = count_keys(t->keyspace, &k) * ROWS_PER_CHUNK;
    key_begin(&k, PREFIX_PENDING, (sdb_slice){NULL, 0});
    rows += count_keys(t->keyspace, &k);
    /* Enough that an equality on a tag is always worth a search. */
    return (t->base ? rows / 16 : rows) + 1000;
}

static bool is_hint(const struct method_term *term, const char *name)
{
    return term->op == TERM_CALL && !term->is_user_function && strcmp(term->function, name) == 0;
}

static bool is_typed_tag(const struct series_table *t, const struct method_term *term)
{
    const struct series_column column = t->columns[term->column];

    return column.role == ROLE_TAG && t->tag_types[column.number] != STRICT_TEXT;
}

/* The fraction of the rows that pass a term, or 0 if the scan cannot take it. */
static double selectivity(const struct series_table *t, const struct method_term *term)
{
    const bool is_equality = term->op == TERM_EQ || term->op == TERM_IS;
    enum series_role role;

    if (!term->usable || term->column < 0) return 0;
    role = (enum series_role)t->columns[term->column].role;
    if (is_hint(term, TERM_SUMMARY) || is_hint(term, TERM_HEAD) || is_hint(term, TERM_TAIL))
        return 1;
    if (term->op == TERM_CALL || term->collation != ORDERED_BYTES) return 0;
    if (role == ROLE_TIME)
        return is_equality ? 0.001 : term->op >= TERM_LT && term->op <= TERM_GE ? 0.3 : 0;
    if (role != ROLE_TAG || term->converts_column) return 0;
    if (is_typed_tag(t, term) && term->op != TERM_EQ) return 0;
    return is_equality ? 0.01 : 0.5;
}

sdb_status sdb__series_plan(struct instance *instance, struct method_path *path)
{
    const struct series_table *t = instance->self;
    struct sql_text text = {.allocator = instance->allocator};
    bool has_time = false, has_tags = false;
    const char *hint = "";

    path->rows = path->table_rows;
    path->verdict = PATH_FOUND;
    for (unsigned i = 0; i < path->term_count && i < SERIES_FILTERS_MAX; i++) {
        struct method_term *term = &path->terms[i];
        const double fraction = selectivity(t, term);

        if (fraction == 0) continue;
        term->used = true;
        term->exact = !is_typed_tag(t, term);
        path->rows *= fraction;
        if (term->op == TERM_CALL) {
            path->verdict = PATH_REQUIRED;
            hint = is_hint(term, TERM_SUMMARY) ? ", aggregates" : ", limit";
        } else {
            *((unsigned)term->column == t->time_column ? &has_time : &has_tags) = true;
        }
    }
    path->rows = fmax(path->rows, 1);
    path->cost = SEGMENT_SCAN_COST + path->rows;
    sdb__text_add(&text, has_tags ? "(tags" : "(all series");
    sdb__text_add(&text, has_time ? ", time range" : "");
    sdb__text_add(&text, hint);
    sdb__text_add(&text, ")");
    return sdb__text_keep(&text, path->arena, &path->description);
}

/* ---- the terms of a scan ------------------------------------------------------------------ */

/* The first time whose text is not less than `v`, as for time >= '2024-03'. */
static int64_t first_not_less(const struct value *v)
{
    int64_t low = TIME_MIN, high = TIME_MAX + 1;

    while (low < high) {
        const int64_t middle = low + (int64_t)(time_between(low, high) / 2);
        char text[TIME_TEXT_MAX];
        const struct value time = value_text(text, sdb__time_format(middle, text));

        if (sdb__value_compare(&time, v, ORDERED_BYTES) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* As text, such a number would sort among the timestamps by its first digits. */
static bool is_epoch_number(const struct value *v)
{
    struct value number;

    return value_is_number(v) || (v->type == VALUE_TEXT && v->size > YEAR_DIGITS &&
                                  sdb__numeral_read(v->data, v->size, &number) == NUMERAL_WHOLE);
}

/*
 * The resolver normalizes the operand (resolve/time_operand.c), unless the term was pushed down
 * from a compound whose column has other values too.
 */
static sdb_status narrow_time(const struct method_term *term, struct series_request *r)
{
    const struct value *v = term->args[0];
    int64_t not_less = TIME_MAX + 1, greater = TIME_MAX + 1; /* a blob is after all text */

    if (is_epoch_number(v))
        return FAIL(SDB_INVALID, "the time of a series cannot be compared with a number; use "
                    "datetime(seconds, 'unixepoch')");
    if (v->type == VALUE_NULL) r->last = TIME_MIN - 1;
    if (v->type == VALUE_TEXT && sdb__time_parse(v->data, v->size, &not_less) != TIME_MALFORMED)
        greater = not_less + 1;
    else if (v->type == VALUE_TEXT)
        greater = not_less = first_not_less(v);
    if (term->op != TERM_LT && term->op != TERM_LE)
        r->first = time_later(r->first, term->op == TERM_GT ? greater : not_less);
    if (term->op != TERM_GT && term->op != TERM_GE)
        r->last = time_earlier(r->last, (term->op == TERM_LT ? not_less : greater) - 1);
    return SDB_OK;
}

static struct tag_filter filter_of(unsigned tag, const struct method_term *term)
{
    enum { ANY = TAG_LESS | TAG_EQUAL | TAG_GREATER };
    static const uint8_t outcomes[] = {
        [TERM_EQ] = TAG_EQUAL,     [TERM_NE] = TAG_LESS | TAG_GREATER,
        [TERM_LT] = TAG_LESS,      [TERM_LE] = TAG_LESS | TAG_EQUAL,
        [TERM_GT] = TAG_GREATER,   [TERM_GE] = TAG_GREATER | TAG_EQUAL,
        [TERM_IS] = TAG_EQUAL,     [TERM_IS_NOT] = TAG_LESS | TAG_GREATER | TAG_NULL,
        [TERM_IS_NULL] = TAG_NULL, [TERM_NOT_NULL] = ANY};
    struct tag_filter filter = {tag, outcomes[term->op], {NULL, 0}};
    const struct value *v = term->arg_count ? term->args[0] : NULL;

    if (!v) return filter;
    if (v->type == VALUE_TEXT)
        filter.value = (sdb_slice){v->data, v->size};
    else if (v->type == VALUE_NULL)
        filter.accepts = term->op == TERM_IS ? TAG_NULL : term->op == TERM_IS_NOT ? ANY : 0;
    else /* all text is greater than a number, and less than a blob */
        filter.accepts = (filter.accepts & TAG_NULL) |
                         (filter.accepts & (v->type == VALUE_BLOB ? TAG_LESS : TAG_GREATER) ? ANY
                                                                                            : 0);
    return filter;
}

static void add_number_filter(const struct series_table *t, const struct method_term *term,
                              struct series_request *r)
{
    const unsigned tag = t->columns[term->column].number, type = t->tag_types[tag];
    const struct value *v = term->args[0];

    if (term->op != TERM_EQ ||
        !(v->type == VALUE_REAL ? type == STRICT_REAL
                                : v->type == VALUE_INT &&
                                      (type == STRICT_INTEGER || type == STRICT_BOOLEAN)))
        return;
    r->filters[r->filter_count] =
        (struct tag_filter){tag, TAG_EQUAL, sdb__series_number_tag(v, r->numbers[r->filter_count])};
    r->filter_count++;
}

/* LIMIT plus OFFSET, or 0 unless both are plain counts. */
static uint64_t rows_wanted(const struct method_term *term)
{
    uint64_t rows = 0;

    for (unsigned i = 0; i < term->arg_count; i++) {
        if (term->args[i]->type != VALUE_INT || term->args[i]->i < 0) return 0;
        rows += (uint64_t)term->args[i]->i;
    }
    return rows;
}

sdb_status sdb__series_read_request(const struct series_table *t, const struct method_path *path,
                                    struct series_request *out)
{
    out->first = TIME_MIN;
    out->last = TIME_MAX;
    out->filter_count = 0;
    out->summary = NULL;
    out->head_rows = out->tail_rows = 0;
    for (const struct method_term *term = path->terms; term < path->terms + path->term_count;
         term++) {
        if (!term->used) continue;
        if (is_hint(term, TERM_SUMMARY))
            out->summary = term;
        else if (term->op == TERM_CALL)
            *(is_hint(term, TERM_HEAD) ? &out->head_rows : &out->tail_rows) = rows_wanted(term);
        else if ((unsigned)term->column == t->time_column)
            TRY(narrow_time(term, out));
        else if (is_typed_tag(t, term))
            add_number_filter(t, term, out);
        else
            out->filters[out->filter_count++] = filter_of(t->columns[term->column].number, term);
    }
    return SDB_OK;
}
