/* SPDX-License-Identifier: Apache-2.0 */
/* resp_value.c: the parser of replies. */
#include "services/protocols/resp/resp_value.h"

#include "engine/base/status.h"
#include "services/protocols/resp/resp_parse.h"

#define MALFORMED() FAIL(SDB_INVALID, "a reply does not follow the Redis protocol")

sdb_status sdb__resp_take_value(sdb_slice *input, struct resp_value *out_value)
{
    const char *start = input->data;
    const char *line_end = input->size ? memchr(start, '\n', input->size) : NULL;
    size_t size;

    *out_value = (struct resp_value){0};
    if (!line_end) return input->size > RESP_INLINE_MAX ? MALFORMED() : SDB_END;
    size = (size_t)(line_end + 1 - start);
    if (size < 3 || line_end[-1] != '\r' || !*start || !strchr("+-:$=*%~,#_", *start))
        return MALFORMED();
    out_value->kind = *start;
    out_value->text = (sdb_slice){start + 1, size - 3};
    if (strchr(":$=*%~", *start) && !sdb__resp_parse_integer(out_value->text, &out_value->integer))
        return MALFORMED();
    if (strchr("$=*%~", *start) && (out_value->integer < -1 || out_value->integer > INT32_MAX))
        return MALFORMED();
    if (*start != ':' && out_value->integer < 0) {
        out_value->kind = '_';
    } else if (*start == '$' || *start == '=') {
        out_value->text = (sdb_slice){line_end + 1, (size_t)out_value->integer};
        size += out_value->text.size + 2;
        if (size > input->size) return SDB_END;
        if (memcmp(start + size - 2, "\r\n", 2) != 0) return MALFORMED();
    } else if (*start != ':') {
        out_value->children = (size_t)out_value->integer * (*start == '%' ? 2 : 1);
    }
    *input = (sdb_slice){start + size, input->size - size};
    return SDB_OK;
}
