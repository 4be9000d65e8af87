/* SPDX-License-Identifier: Apache-2.0 */
/* hive_path.c: a key has a type only if that keeps the text of its values, so month=01 is text. */
#include "engine/formats/tabular/hive_path.h"

#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/platform/os.h"
#include "engine/text/percent.h"

static char *decode_folder_text(struct arena *arena, const char *from, const char *end)
{
    char *text = sdb__string_keep(arena, from, (size_t)(end - from)), *to = text;

    if (!text) return NULL;
    for (; from < end; from++) {
        const int byte = percent_escape_at(from, (size_t)(end - from));

        *to++ = (char)(byte > 0 ? byte : *from);
        if (byte > 0) from += 2;
    }
    *to = '\0';
    return text;
}

sdb_status sdb__hive_next(struct arena *arena, const char **at, struct hive_key *out)
{
    for (const char *from = *at, *end; *(end = from + os_name_size(from)); from = end + 1) {
        const char *equals = memchr(from, '=', (size_t)(end - from));

        if (!equals || equals == from) continue;
        *at = end + 1;
        out->name = decode_folder_text(arena, from, equals);
        out->value = decode_folder_text(arena, equals + 1, end);
        if (!out->name || !out->value) return SDB_NOMEM;
        if ((end - equals == 5 && ascii_ncasecmp(equals, "=NULL", 5) == 0) ||
            strcmp(out->value, "__HIVE_DEFAULT_PARTITION__") == 0)
            out->value = NULL;
        return SDB_OK;
    }
    return SDB_END;
}

static uint8_t type_of_key_value(const char *value)
{
    const size_t size = strlen(value);
    struct moment moment;
    struct value number;
    char digits[24];

    if (sdb__numeral_read(value, size, &number) == NUMERAL_WHOLE && number.type == VALUE_INT) {
        (void)snprintf(digits, sizeof digits, "%lld", (long long)number.i);
        return strcmp(digits, value) == 0 ? SDB_READER_INTEGER : SDB_READER_TEXT;
    }
    if (!size || !sdb__moment_parse(value, size, 0, &moment) || moment.traits & MOMENT_RESPELLED)
        return SDB_READER_TEXT;
    return moment.traits & MOMENT_TIME ? SDB_READER_TIMESTAMP : SDB_READER_DATE;
}

uint8_t sdb__hive_widen(uint8_t type, const char *value)
{
    const uint8_t own = value ? type_of_key_value(value) : type;

    return type == TYPE_INFERRED || type == own ? own : (uint8_t)SDB_READER_TEXT;
}

bool sdb__hive_is_two_digits(const char *value)
{
    return ascii_is_digit(value[0]) && ascii_is_digit(value[1]) && !value[2];
}
