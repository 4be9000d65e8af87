/* SPDX-License-Identifier: Apache-2.0 */
/* doc_date_parse.c: $dateFromString, which reads ISO 8601 or a given format. */
#include "engine/base/ascii.h"
#include "engine/text/calendar.h"
#include "index/document/query/doc_local_time.h"

struct date_reader {
    const char *at, *end;
    int year, month, day, hour, minute, second, millisecond; /* the first three: -1 if not read */
    int32_t offset_s;
    bool has_offset;
};

static bool take_char(struct date_reader *r, char c)
{
    if (r->at == r->end || *r->at != c) return false;
    r->at++;
    return true;
}

static bool take_digits(struct date_reader *r, int min_count, int max_count, int *out)
{
    int count = 0;

    for (*out = 0; count < max_count && r->at < r->end && ascii_is_digit(*r->at); count++)
        *out = *out * 10 + (*r->at++ - '0');
    return count >= min_count;
}

static bool take_fraction(struct date_reader *r, int max_count)
{
    const char *start = r->at;

    if (!take_digits(r, 1, 3, &r->millisecond)) return false;
    for (ptrdiff_t count = r->at - start; count < 3; count++) r->millisecond *= 10;
    while (r->at - start < max_count && r->at < r->end && ascii_is_digit(*r->at)) r->at++;
    return true;
}

static bool take_month_name(struct date_reader *r)
{
    size_t size = 0;

    while (r->at + size < r->end && ascii_is_alpha(r->at[size])) size++;
    for (int i = 0; i < 12; i++)
        if ((size == 3 || size == strlen(sdb__doc_month_names[i])) &&
            ascii_ncasecmp(r->at, sdb__doc_month_names[i], size) == 0) {
            r->at += size;
            r->month = i + 1;
            return true;
        }
    return false;
}

static bool take_zone(struct date_reader *r)
{
    r->has_offset = true;
    return take_char(r, 'Z') || sdb__doc_read_offset(&r->at, r->end, &r->offset_s);
}

static bool take_offset_minutes(struct date_reader *r)
{
    const int sign = take_char(r, '-') ? -1 : take_char(r, '+');
    int minutes;

    r->has_offset = true;
    if (!take_digits(r, 1, 4, &minutes)) return false;
    r->offset_s = sign * minutes * 60;
    return sign != 0;
}

static bool take_specifier(struct date_reader *r, char letter)
{
    switch (letter) {
    case 'Y': return take_digits(r, 4, 4, &r->year);
    case 'm': return take_digits(r, 1, 2, &r->month);
    case 'd': return take_digits(r, 1, 2, &r->day);
    case 'H': return take_digits(r, 1, 2, &r->hour);
    case 'M': return take_digits(r, 2, 2, &r->minute);
    case 'S': return take_digits(r, 2, 2, &r->second);
    case 'L': return take_fraction(r, 3);
    case 'b': case 'B': return take_month_name(r);
    case 'z': return take_zone(r);
    case 'Z': return take_offset_minutes(r);
    default: return take_char(r, '%');
    }
}

static bool is_supported_format(sdb_slice format)
{
    for (const char *at = format.data, *end = at + format.size; at < end; at++)
        if (*at == '%' && (++at == end || !*at || !strchr("YmdHMSLbBzZ%", *at))) return false;
    return true;
}

static bool take_format(struct date_reader *r, sdb_slice format)
{
    for (const char *at = format.data, *end = at + format.size; at < end; at++)
        if (!(*at == '%' ? take_specifier(r, *++at) : take_char(r, *at))) return false;
    return true;
}

static bool take_iso(struct date_reader *r)
{
    if (!take_format(r, slice_of("%Y-%m-%d"))) return false;
    if (r->at == r->end) return true;
    if (!(take_char(r, 'T') || take_char(r, ' ')) || !take_format(r, slice_of("%H:%M")) ||
        (take_char(r, ':') &&
         (!take_specifier(r, 'S') || (take_char(r, '.') && !take_fraction(r, 30)))))
        return false;
    (void)take_char(r, ' ');
    return r->at == r->end || take_zone(r);
}

static bool is_valid_time(const struct date_reader *r)
{
    return r->year >= 0 && r->month >= 1 && r->month <= 12 && r->day >= 1 &&
           days_of(r->year, r->month, r->day) < days_of(r->year, r->month + 1, 1) && r->hour < 24 &&
           r->minute < 60 && r->second < 60;
}

static bool has_digit(sdb_slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (ascii_is_digit(((const char *)text.data)[i])) return true;
    return false;
}

doc_ref sdb__doc_date_from_string(const struct doc_call *call)
{
    enum { TEXT, FORMAT, ZONE, ON_ERROR, ON_NULL };
    const struct doc_expr *const *given = call->expr->args;
    const doc_ref format = call->args[FORMAT];
    struct date_reader r = {.year = -1, .month = -1, .day = -1};
    char excerpt[DOC_EXCERPT_SIZE];
    struct doc_zone zone;
    sdb_slice text = slice_of("");
    bool is_read;
    int64_t time;

    if (doc_is_nullish(call->args[TEXT]))
        return given[ON_NULL] ? call->args[ON_NULL] : sdb__doc_null;
    if ((given[FORMAT] && doc_is_nullish(format)) || !sdb__doc_zone_arg(call, ZONE, &zone))
        return sdb__doc_null;
    if (format && (!doc_is_string(format) || !is_supported_format(doc_payload(format))))
        return EVAL_FAIL(call->env, "unsupported format of $dateFromString: %s; after %% it takes "
                         "one of Y m d H M S L b B z Z %%", sdb__doc_excerpt(format, excerpt));
    if (doc_is_string(call->args[TEXT])) text = doc_payload(call->args[TEXT]);
    r.at = text.data;
    r.end = r.at + text.size;
    is_read = (format ? take_format(&r, doc_payload(format)) : take_iso(&r)) && r.at == r.end;
    /* MongoDB reads many other forms, so onError must not hide that sdb does not. */
    if (!is_read && !format && has_digit(text))
        return EVAL_FAIL(call->env, "$dateFromString needs a format for %s, which is not ISO 8601",
                         sdb__doc_excerpt(call->args[TEXT], excerpt));
    if (!is_read || !is_valid_time(&r) || (r.has_offset && given[ZONE]))
        return given[ON_ERROR] ? call->args[ON_ERROR]
                               : EVAL_FAIL(call->env, "$dateFromString cannot read %s%s",
                                           sdb__doc_excerpt(call->args[TEXT], excerpt),
                                           is_read && r.has_offset ? " with a timezone" : "");
    if (r.has_offset) zone.offset_s = r.offset_s;
    time = ((r.hour * INT64_C(60) + r.minute) * 60 + r.second) * 1000 + r.millisecond;
    return sdb__doc_return_date(
        call, sdb__doc_zone_to_utc(&zone, days_of(r.year, r.month, r.day) * MS_PER_DAY + time));
}
