/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_periods.c: finds the periods of time within which a call has one result.
 *
 * strftime('%Y-%m', t) and dayname(t) depend only on the day of t, and strftime('%H', t) only on
 * its hour of the day. vector_memo.c then calls the function once for each period, so that the
 * calendar and the formats are not written a second time. An unknown call has no periods.
 */
#include "engine/base/ascii.h"
#include "engine/text/duration.h"
#include "sql-lite-frontend/batch/vector_calls.h"
#include "sql-lite-frontend/func/analytics/date_fields.h"

#define PERIOD(part) (sdb__date_unit_lengths[PART_##part])

static bool is_among(uint8_t c, const char *letters) { return c && strchr(letters, c); }

/* The codes of SQLite's strftime() and of DuckDB's. */
static struct periods periods_of_format(const struct value *format)
{
    struct periods periods = {.micros = PERIOD(DAY), .repeats_daily = true};

    for (size_t i = 0; i + 1 < format->size; i++) {
        int64_t micros = 1;
        uint8_t code;

        if (format->data[i] != '%') continue;
        if (format->data[i + 1] == '-' && i + 2 < format->size) i++;
        code = format->data[++i];
        if (is_among(code, "YyGmdejwuVUWFxaAbBhzZ%")) micros = PERIOD(DAY);
        if (is_among(code, "HIklpP")) micros = PERIOD(HOUR);
        if (is_among(code, "MR")) micros = PERIOD(MINUTE);
        if (micros < periods.micros) periods.micros = micros;
        if (!is_among(code, "HIklpPMR%")) periods.repeats_daily = false;
    }
    return periods;
}

static bool begins_with(const struct value *text, const char *start)
{
    return text->size >= strlen(start) &&
           ascii_ncasecmp((const char *)text->data, start, strlen(start)) == 0;
}

/* The unit of a modifier that moves all times of such a unit alike. Otherwise 1. */
static int64_t modifier_unit(const struct value *text)
{
    struct value unit = *text;
    size_t at = text->size && (*text->data == '+' || *text->data == '-');

    if (begins_with(text, "start of ") || begins_with(text, "weekday ")) return PERIOD(DAY);
    while (at < text->size && ascii_is_digit(text->data[at])) at++;
    if (at == text->size || text->data[at] != ' ') return 1;
    unit.data += at + 1;
    unit.size -= (uint32_t)at + 1;
    if (begins_with(&unit, "day") || begins_with(&unit, "month") || begins_with(&unit, "year"))
        return PERIOD(DAY);
    if (begins_with(&unit, "hour")) return PERIOD(HOUR);
    return begins_with(&unit, "minute") ? PERIOD(MINUTE) : 1;
}

/* From the periods of the result, back through the modifiers, to those of the time. */
static struct periods before_modifiers(const struct node *node, struct periods periods)
{
    for (unsigned i = node->arg_count - 1; i > (unsigned)node->varying; i--) {
        const struct value *text = constant_arg(node, i, VALUE_TEXT);

        if (!text) return (struct periods){.micros = 1};
        periods.repeats_daily = false;
        if (begins_with(text, "start of "))
            periods.micros = PERIOD(DAY);
        else if (i == (unsigned)node->varying + 1 && begins_with(text, "unixepoch"))
            periods.takes_seconds = true;
        else if (modifier_unit(text) < periods.micros)
            periods.micros = modifier_unit(text);
    }
    return periods;
}

bool sdb__vector_bucket_width(const struct node *node, int64_t *out_width)
{
    const struct value *seconds = constant_arg(node, 0, VALUE_INT);
    const struct value *text = constant_arg(node, 0, VALUE_TEXT);
    const struct value *origin = constant_arg(node, 2, VALUE_TEXT);
    struct duration length;
    struct interval span;
    double micros = -1;

    if (node->arg_count > 2 && (!origin || !origin->size || !ascii_is_digit(*origin->data)))
        return false;
    if (seconds && seconds->i > 0)
        micros = (double)seconds->i * 1e6;
    else if (text && sdb__duration_parse(text->data, text->size, 0, &length))
        micros = (double)length.ms * 1e3 + (double)length.ns / 1e3;
    else if (text && sdb__interval_parse(text->data, text->size, &span))
        micros = span.days * 864e8 + (double)span.micros;
    if (micros < 0 || micros > 1e15 || micros != floor(micros)) return false;
    *out_width = (int64_t)micros;
    return true;
}

/* A prefix of the text of a timestamp. */
static int64_t prefix_unit(int64_t size)
{
    if (size < 0 || size > 17) return 1;
    return size <= 11 ? PERIOD(DAY) : size <= 14 ? PERIOD(HOUR) : PERIOD(MINUTE);
}

static bool is_named(const struct function *f, const char *names)
{
    const char *at = strstr(names, f->name);

    return at && at[-1] == ' ' && at[strlen(f->name)] == ' ';
}

static int64_t unit_of_call(const struct node *node, const struct function *f)
{
    const struct value *name = constant_arg(node, 0, VALUE_TEXT);
    const struct value *from = constant_arg(node, 1, VALUE_INT);
    const struct value *size = constant_arg(node, 2, VALUE_INT);
    const enum date_part part = name ? sdb__date_part_named(name) : PART_UNKNOWN;
    int64_t width;

    if (is_named(f, " dayname monthname last_day ")) return PERIOD(DAY);
    if (is_named(f, " date_part date_trunc datetrunc ") && node->arg_count == 2)
        return part >= PART_DAY && part < PART_EPOCH ? PERIOD(DAY) : 1;
    if (is_named(f, " time_bucket ") && node->arg_count == 2)
        return sdb__vector_bucket_width(node, &width) && !width ? PERIOD(DAY) : 1;
    if (is_named(f, " left ") && from) return prefix_unit(from->i);
    if (is_named(f, " substr substring ") && from && size && from->i > 0 && from->i < 20 &&
        size->i >= 0 && size->i < 20)
        return prefix_unit(from->i - 1 + size->i);
    return 1;
}

void sdb__vector_bind_periods(struct node *node)
{
    const struct function *f = node_function(node);
    const bool is_typed = f == &sdb__function_typed_strftime;
    const struct value *format = constant_arg(node, is_typed, VALUE_TEXT);

    node->periods = (struct periods){.micros = 1};
    if (!f || node->varying < 0) return;
    if (is_typed && format)
        node->periods = periods_of_format(format);
    else if (is_named(f, " strftime ") && !is_typed && format && node->varying == 1)
        node->periods = before_modifiers(node, periods_of_format(format));
    else if (is_named(f, " date ") && node->varying == 0)
        node->periods = before_modifiers(node, (struct periods){.micros = PERIOD(DAY)});
    else if (is_named(f, " datetime julianday time unixepoch ") && node->varying == 0)
        node->periods = before_modifiers(node, node->periods);
    else
        node->periods.micros = unit_of_call(node, f);
}
