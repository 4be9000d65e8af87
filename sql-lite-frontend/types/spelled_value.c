/* SPDX-License-Identifier: Apache-2.0 */
/* spelled_value.c: what the type rules read from the value of a literal or parameter. */
#include <math.h>
#include <sdb/id.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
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
