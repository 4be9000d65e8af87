/* SPDX-License-Identifier: Apache-2.0 */
/* doc_op_convert.c: types, conversions and the parts of dates. All dates are in UTC. */
#include "engine/base/c_locale.h"
#include "engine/text/calendar.h"
#include "index/document/query/doc_expr.h"
#include "index/document/value/doc_extended.h"

static doc_ref run_type(const struct doc_call *call)
{
    return sdb__doc_return_string(call, slice_of(sdb__doc_type_name(doc_type(call->args[0]))));
}

static doc_ref run_is_number(const struct doc_call *call)
{
    return doc_of_bool(doc_is_number(call->args[0]));
}

/* ---- conversions; each returns NULL if there is none -------------------------------------- */

doc_ref sdb__doc_to_string(struct doc_env *env, doc_ref v)
{
    struct doc_builder b = doc_env_builder(env);
    char text[DOC_NUMBER_TEXT];

    if (doc_is_string(v)) return v;
    sdb__doc_open(&b, TAG_STRING);
    if (doc_is_number(v)) doc_append(&b, text, sdb__number_text(v, text));
    else if (*v == TAG_DATE) doc_append(&b, text, sdb__doc_date_text(doc_integer(v), false, text));
    else if (*v == TAG_OID) sdb__doc_append_hex(&b, doc_payload(v));
    else if (doc_type(v) == DOC_BOOL) sdb__doc_print(&b, v, DOC_JSON_RELAXED);
    else return NULL;
    return doc_env_close(env, &b);
}

static doc_ref to_number(struct doc_number *n, doc_ref v, enum doc_type type)
{
    const bool wants_integer = type == DOC_INT || type == DOC_LONG;
    struct dec d;
    int64_t whole;

    if (doc_is_string(v)) {
        if (!sdb__dec_parse(doc_payload(v), &d) || (wants_integer && d.exponent)) return NULL;
        v = sdb__dec_encode(n, d);
    } else if (doc_type(v) == DOC_BOOL) {
        v = sdb__number_of_integer(n, *v == TAG_TRUE);
    } else if (*v == TAG_DATE && type != DOC_INT) {
        v = number_of_int64(n, TAG_LONG, doc_integer(v));
    }
    if (!doc_is_number(v)) return NULL;
    if (type == DOC_DOUBLE) return number_of_double(n, sdb__doc_double(v));
    if (type == DOC_DECIMAL) return sdb__dec_encode(n, sdb__dec_of(v, 15));
    if (!sdb__number_truncate(v, &whole)) return NULL;
    if (type == DOC_LONG) return number_of_int64(n, TAG_LONG, whole);
    return whole >= INT32_MIN && whole <= INT32_MAX ? sdb__number_of_integer(n, whole) : NULL;
}

/* Dates, and the values that contain one. */
static bool time_of(doc_ref v, int64_t *out_ms)
{
    if (*v == TAG_DATE) *out_ms = doc_integer(v);
    else if (*v == TAG_TIMESTAMP) *out_ms = (int64_t)get_u32(v + 5) * 1000;
    else if (*v == TAG_OID) *out_ms = (int64_t)__builtin_bswap32(get_u32(v + 1)) * 1000;
    else return false;
    return true;
}

static doc_ref to_date(struct doc_number *n, doc_ref v)
{
    int64_t ms;

    if (time_of(v, &ms) || (doc_is_string(v) && sdb__doc_parse_date(doc_payload(v), &ms)) ||
        (doc_type(v) != DOC_INT && sdb__number_truncate(v, &ms)))
        return number_of_int64(n, TAG_DATE, ms);
    return NULL;
}

static doc_ref convert(struct doc_env *env, doc_ref v, enum doc_type type)
{
    struct doc_builder b = doc_env_builder(env);
    struct doc_number n;

    if (doc_type(v) == type) return v;
    switch (type) {
    case DOC_STRING: return sdb__doc_to_string(env, v);
    case DOC_BOOL: return doc_of_bool(sdb__doc_is_true(v));
    case DOC_DATE: return sdb__doc_keep(env, to_date(&n, v));
    case DOC_OID:
        return doc_is_string(v) && sdb__doc_add_oid(&b, doc_payload(v)) ? doc_env_finish(env, &b)
                                                                        : NULL;
    case DOC_INT: case DOC_LONG: case DOC_DOUBLE: case DOC_DECIMAL:
        return sdb__doc_keep(env, to_number(&n, v, type));
    default: return NULL;
    }
}

static doc_ref cannot_convert(const struct doc_call *call, enum doc_type type)
{
    char excerpt[DOC_EXCERPT_SIZE];

    return EVAL_FAIL(call->env, "%s cannot convert %s to %s", call->name,
                     sdb__doc_excerpt(call->args[0], excerpt), sdb__doc_type_name(type));
}

static doc_ref run_to_type(const struct doc_call *call)
{
    const doc_ref v = convert(call->env, call->args[0], (enum doc_type)call->variant);

    return v ? v : cannot_convert(call, (enum doc_type)call->variant);
}

static doc_ref run_convert(const struct doc_call *call)
{
    enum { INPUT, TO, ON_ERROR, ON_NULL };
    const doc_ref to = call->args[TO];
    enum doc_type type = DOC_DECIMAL;
    int64_t code = 0;
    doc_ref v;

    (void)sdb__number_exact(to, &code);
    while (type && code != type &&
           !(doc_is_string(to) && slice_is(doc_payload(to), sdb__doc_type_name(type))))
        type--;
    if (!type && !doc_is_nullish(to)) return EVAL_FAIL(call->env, "unknown type in $convert");
    if (doc_is_nullish(call->args[INPUT]))
        return call->expr->args[ON_NULL] ? call->args[ON_NULL] : sdb__doc_null;
    v = type ? convert(call->env, call->args[INPUT], type) : sdb__doc_null;
    return v ? v : call->expr->args[ON_ERROR] ? call->args[ON_ERROR] : cannot_convert(call, type);
}

/* ---- dates -------------------------------------------------------------------------------- */

/* A part is named by its letter in a format. Returns its width there, or 0 for other letters. */
static int date_part(int64_t ms, int letter, int64_t *out)
{
    const struct doc_date d = sdb__doc_split_date(ms);
    const int64_t weekday = (d.days % 7 + 11) % 7, day_of_year = d.days - days_of(d.year, 1, 1);

    switch (letter) {
    case 'Y': *out = d.year; return 4;
    case 'm': *out = d.month; return 2;
    case 'd': *out = d.day; return 2;
    case 'H': *out = d.hour; return 2;
    case 'M': *out = d.minute; return 2;
    case 'S': *out = d.second; return 2;
    case 'L': *out = d.millisecond; return 3;
    case 'j': *out = day_of_year + 1; return 3;
    case 'w': *out = weekday + 1; return 1;
    case 'u': *out = weekday ? weekday : 7; return 1;
    case 'U': *out = (day_of_year + 7 - weekday) / 7; return 2;
    default: return 0;
    }
}

static sdb_status compile_date_part(struct doc_program *p, struct doc_expr *x, doc_ref spec)
{
    if (!doc_get(spec, "date")) return sdb__doc_expr_args(p, x, spec);
    TRY(sdb__doc_check_names(spec, x->op->name, "date"));
    return sdb__doc_expr_args(p, x, doc_get(spec, "date"));
}

static doc_ref run_date_part(const struct doc_call *call)
{
    int64_t ms, part = 0;

    if (!time_of(call->args[0], &ms)) return sdb__doc_wrong_type(call, "a date", call->args[0]);
    (void)date_part(ms, call->variant, &part);
    return sdb__doc_return_integer(call, part);
}

static doc_ref run_date_to_string(const struct doc_call *call)
{
    enum { DATE, FORMAT, ON_NULL };
    const doc_ref format = call->args[FORMAT];
    const sdb_slice text = format ? doc_payload(format) : slice_of("%Y-%m-%dT%H:%M:%S.%LZ");
    struct doc_builder b = doc_env_builder(call->env);
    int64_t ms, part = 0;

    if (doc_is_nullish(call->args[DATE]))
        return call->expr->args[ON_NULL] ? call->args[ON_NULL] : sdb__doc_null;
    if (call->expr->args[FORMAT] && doc_is_nullish(format)) return sdb__doc_null;
    if (format && !doc_is_string(format)) return sdb__doc_wrong_type(call, "a string", format);
    if (!time_of(call->args[DATE], &ms)) return sdb__doc_wrong_type(call, "a date", call->args[0]);
    sdb__doc_open(&b, TAG_STRING);
    for (const char *at = text.data, *end = at + text.size; at < end; at++) {
        char digits[DOC_NUMBER_TEXT];
        int width;

        if (*at != '%' || (++at < end && *at == '%')) {
            doc_append(&b, at, 1);
            continue;
        }
        width = at < end ? date_part(ms, *at, &part) : 0;
        if (!width)
            return EVAL_FAIL(call->env, "unsupported format of $dateToString; after %% it takes "
                             "one of Y m d H M S L j w u U %%");
        doc_append(&b, digits, (size_t)c_snprintf(digits, sizeof digits, "%0*lld", width,
                                                  (long long)part));
    }
    return doc_env_close(call->env, &b);
}

#define TO_TYPE(name, type) {(name), run_to_type, 1, 1, NULL_IF_ANY, (type), NULL, NULL}
#define DATE_PART(name, letter)                                                                    \
    {(name), run_date_part, 1, 1, NULL_IF_ANY, (letter), NULL, compile_date_part}

const struct doc_operator sdb__doc_ops_convert[] = {
    {"$type", run_type, 1, 1, .flags = 0},
    {"$isNumber", run_is_number, 1, 1, .flags = 0},
    {"$convert", run_convert, 2, 4, .names = "input to onError onNull"},
    TO_TYPE("$toString", DOC_STRING), TO_TYPE("$toBool", DOC_BOOL), TO_TYPE("$toInt", DOC_INT),
    TO_TYPE("$toLong", DOC_LONG), TO_TYPE("$toDouble", DOC_DOUBLE), TO_TYPE("$toDate", DOC_DATE),
    TO_TYPE("$toDecimal", DOC_DECIMAL), TO_TYPE("$toObjectId", DOC_OID),
    DATE_PART("$year", 'Y'), DATE_PART("$month", 'm'), DATE_PART("$dayOfMonth", 'd'),
    DATE_PART("$hour", 'H'), DATE_PART("$minute", 'M'), DATE_PART("$second", 'S'),
    DATE_PART("$millisecond", 'L'), DATE_PART("$dayOfYear", 'j'), DATE_PART("$dayOfWeek", 'w'),
    DATE_PART("$isoDayOfWeek", 'u'), DATE_PART("$week", 'U'),
    {"$dateToString", run_date_to_string, 1, 3, .names = "date format onNull"},
    {.name = NULL}};
