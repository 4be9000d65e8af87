/* SPDX-License-Identifier: Apache-2.0 */
/* spelled_value.c: what the type rules read from the value of a literal or parameter. */
#include <math.h>
#include <sdb/id.h>

#include "engine/base/ascii.h"
#include "engine/base/c_locale.h"
#include "engine/base/status.h"
#include "engine/text/timestamp.h"
#include "sql-lite-frontend/types/type_operand.h"
#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/types/typed_value.h"

static bool is_word(const struct value *v, const char *word)
{
    return v->size == strlen(word) && ascii_ncasecmp((const char *)v->data, word, v->size) == 0;
}

enum strict_type sdb__spelled_type(const struct value *v)
{
    struct value number;
    struct interval span;
    struct datetime t;
    sdb_status status;
    sdb_id uuid;

    if (v->type != VALUE_TEXT) return STRICT_NONE;
    if (sdb__numeral_read(v->data, v->size, &number) == NUMERAL_WHOLE) {
        if (number.type == VALUE_INT) return STRICT_INTEGER;
        return fabs(number.r) < (double)INT64_MAX ? STRICT_DECIMAL : STRICT_REAL;
    }
    if (sdb__time_literal_read(v, &t))
        return memchr(v->data, ':', v->size) ? STRICT_TIMESTAMP : STRICT_DATE;
    if (sdb__time_of_day_parse(v->data, v->size, &t)) return STRICT_TIME;
    if (sdb__interval_parse(v->data, v->size, &span)) return STRICT_INTERVAL;
    if (v->size > 2 && v->data[0] == '{' && v->data[1] == '"') return STRICT_JSON;
    if (v->size > 1 && v->data[0] == '[' && v->data[v->size - 1] == ']') return STRICT_LIST;
    if (is_word(v, "true") || is_word(v, "false")) return STRICT_BOOLEAN;
    ASIDE(status = sdb_uuid_parse((const char *)v->data, v->size, &uuid));
    return status == SDB_OK ? STRICT_UUID : STRICT_TEXT;
}

/* The digits from the first to the last that is not 0. More than `max` count as max + 1. */
static size_t significant_digits(const char *text, size_t size, char *out, size_t max)
{
    size_t count = 0, zeros = 0;

    for (size_t i = 0; i < size && text[i] != 'e' && text[i] != 'E'; i++) {
        if (text[i] == '0') zeros += count > 0;
        if (text[i] < '1' || text[i] > '9') continue;
        if (count + zeros >= max) return max + 1;
        for (; zeros; zeros--) out[count++] = '0';
        out[count++] = text[i];
    }
    return count;
}

static bool exceeds_real(const struct value *v)
{
    enum { DIGITS_MAX = 17 };
    const int64_t exact_max = INT64_C(1) << 53;
    char given[DIGITS_MAX], kept[DIGITS_MAX], printed[NUMERAL_MOST];
    struct value number = *v;

    if (v->type == VALUE_TEXT && (v->size <= REAL_EXACT_DIGITS ||
                                  sdb__numeral_read(v->data, v->size, &number) != NUMERAL_WHOLE))
        return false;
    if (number.type == VALUE_INT) return number.i > exact_max || number.i < -exact_max;
    if (v->type != VALUE_TEXT) return false;
    const size_t count = significant_digits((const char *)v->data, v->size, given, DIGITS_MAX);

    if (count <= REAL_EXACT_DIGITS || count > DIGITS_MAX) return count > DIGITS_MAX;
    const int size = c_snprintf(printed, sizeof printed, "%.*e", (int)count - 1, number.r);

    return significant_digits(printed, (size_t)size, kept, DIGITS_MAX) != count ||
           memcmp(given, kept, count) != 0;
}

enum value_excess sdb__value_excess(const struct value *v)
{
    struct timestamp time;

    if (v->type == VALUE_TEXT && sdb__timestamp_parse(v->data, v->size, TIMESTAMP_EXACT, &time))
        return time.has_offset ? EXCESS_ZONE : EXCESS_NONE;
    return exceeds_real(v) ? EXCESS_DIGITS : EXCESS_NONE;
}
