/* SPDX-License-Identifier: Apache-2.0 */
/* func_strftime.c: strftime(time, format) with DuckDB's codes. SQLite's has the format first. */
#include "sql-lite-frontend/func/analytics/date_fields.h"

const char *sdb__time_format_expansion(int code)
{
    if (code == 'c') return "%Y-%m-%d %H:%M:%S";
    if (code == 'x' || code == 'F') return "%Y-%m-%d";
    return code == 'X' || code == 'T' ? "%H:%M:%S" : NULL;
}

struct format_number {
    int64_t value;
    size_t width; /* 0: the code is not that of a number */
};

static struct format_number format_number_of(int code, struct datetime t)
{
    switch (code) {
    case 'Y': return (struct format_number){sdb__date_part_of(PART_YEAR, t), 4};
    case 'y': return (struct format_number){sdb__date_part_of(PART_YEAR, t) % 100, 2};
    case 'G': return (struct format_number){sdb__date_part_of(PART_ISOYEAR, t), 4};
    case 'm': return (struct format_number){sdb__date_part_of(PART_MONTH, t), 2};
    case 'd': return (struct format_number){sdb__date_part_of(PART_DAY, t), 2};
    case 'j': return (struct format_number){sdb__date_part_of(PART_DOY, t), 3};
    case 'w': return (struct format_number){sdb__date_part_of(PART_DOW, t), 1};
    case 'u': return (struct format_number){sdb__date_part_of(PART_ISODOW, t), 1};
    case 'V': return (struct format_number){sdb__date_part_of(PART_WEEK, t), 2};
    case 'U':
        return (struct format_number){
            (sdb__date_part_of(PART_DOY, t) + 6 - sdb__date_part_of(PART_DOW, t)) / 7, 2};
    case 'W':
        return (struct format_number){
            (sdb__date_part_of(PART_DOY, t) + 7 - sdb__date_part_of(PART_ISODOW, t)) / 7, 2};
    case 'H': return (struct format_number){sdb__date_part_of(PART_HOUR, t), 2};
    case 'I': return (struct format_number){(sdb__date_part_of(PART_HOUR, t) + 11) % 12 + 1, 2};
    case 'M': return (struct format_number){sdb__date_part_of(PART_MINUTE, t), 2};
    case 'S': return (struct format_number){sdb__date_part_of(PART_SECOND, t), 2};
    case 'g': return (struct format_number){t.nanos / 1000000, 3};
    case 'f': return (struct format_number){t.nanos / 1000, 6};
    case 'n': return (struct format_number){t.nanos, 9};
    default: return (struct format_number){0, 0};
    }
}

struct time_writer {
    const struct call *call;
    struct datetime time;
    bool has_zone;
    struct grown text;
};

static const char *format_word_of(const struct time_writer *w, int code)
{
    switch (code) {
    case 'a':
    case 'A': return sdb__weekday_names[sdb__date_part_of(PART_DOW, w->time)];
    case 'b':
    case 'h':
    case 'B': return sdb__month_names[sdb__date_part_of(PART_MONTH, w->time) - 1];
    case 'p': return sdb__date_part_of(PART_HOUR, w->time) < 12 ? "AM" : "PM";
    case 'z': return "+00";
    case 'Z': return w->has_zone ? "UTC" : "";
    case '%': return "%";
    default: return NULL;
    }
}

/* SDB_END: the code is unknown. */
static sdb_status write_time_field(struct time_writer *w, int code, bool is_padded)
{
    const struct format_number number = format_number_of(code, w->time);
    const char *word = format_word_of(w, code);
    int64_t rest = number.value < 0 ? -number.value : number.value;
    char digits[24];
    size_t size = 0;

    if (word)
        return sdb__grown_add(w->call, &w->text, word, strchr("abh", code) ? 3 : strlen(word));
    if (!number.width) return SDB_END;
    for (; rest || size < (is_padded ? number.width : 1); rest /= 10)
        digits[sizeof digits - ++size] = (char)('0' + rest % 10);
    if (number.value < 0) digits[sizeof digits - ++size] = '-';
    return sdb__grown_add(w->call, &w->text, digits + sizeof digits - size, size);
}

static sdb_status write_time_format(struct time_writer *w, struct value format)
{
    for (size_t at = 0; at < format.size; at++) {
        const char *expansion;
        bool is_padded;

        if (format.data[at] != '%') {
            TRY(sdb__grown_add(w->call, &w->text, format.data + at, 1));
            continue;
        }
        is_padded = ++at == format.size || format.data[at] != '-';
        at += !is_padded;
        if (at == format.size) return SDB_END;
        expansion = sdb__time_format_expansion(format.data[at]);
        TRY(expansion ? write_time_format(w, value_text(expansion, strlen(expansion)))
                      : write_time_field(w, format.data[at], is_padded));
    }
    return SDB_OK;
}

static sdb_status format_typed_time(SCALAR_PARAMS)
{
    struct time_writer w = {.call = call};
    struct value format;
    sdb_status status;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__arg_datetime(call, args[0], &w.time));
    TRY(sdb__args_texts(call, args + 1, 1, &format));
    w.has_zone = memchr(args[0]->data, '+', args[0]->size) != NULL;
    status = write_time_format(&w, format);
    *out = grown_as_text(&w.text);
    if (status != SDB_END) return status;
    return FAIL_CALL(call, "the format '%.*s' has an unsupported %% code", TEXT_SHOWN(format));
}

const struct function sdb__function_typed_strftime = {
    PURE_SCALAR("strftime", 2, 2, format_typed_time, STRICT_TEXT)};
