/* SPDX-License-Identifier: Apache-2.0 */
/* resp_stream_text.c: ids and entries in the arguments and replies of stream commands. */
#include "engine/base/ascii.h"
#include "services/protocols/resp/resp_stream.h"

enum { ID_TEXT_MAX = 127 };

/* Returns the end of the digits, or NULL if there are none or they overflow. */
static const char *read_digits(const char *at, const char *end, uint64_t *out_number)
{
    const char *start = at;
    uint64_t number = 0;

    for (; at < end && ascii_is_digit(*at); at++)
        if (__builtin_mul_overflow(number, 10, &number) ||
            __builtin_add_overflow(number, (uint64_t)(*at - '0'), &number))
            return NULL;
    *out_number = number;
    return at == start ? NULL : at;
}

bool sdb__xstream_parse_id(sdb_slice text, uint64_t default_sequence, struct entry_id *out_id)
{
    const char *at = text.data, *end;

    *out_id = (struct entry_id){0, default_sequence};
    if (!text.size || text.size > ID_TEXT_MAX) return false;
    end = at + text.size;
    at = read_digits(at, end, &out_id->ms);
    if (at && at < end && *at == '-') at = read_digits(at + 1, end, &out_id->sequence);
    return at == end;
}

sdb_status sdb__xstream_id_arg(struct resp_call *call, size_t at, struct entry_id *out_id)
{
    return sdb__xstream_parse_id(call->args[at], 0, out_id) ? SDB_OK : REFUSE(call, STREAM_BAD_ID);
}

sdb_status sdb__xstream_bound_arg(struct resp_call *call, size_t at, bool is_end,
                                  struct entry_id *out_id)
{
    sdb_slice text = call->args[at];
    const bool is_exclusive = text.size > 1 && *(const char *)text.data == '(';

    if (topic_text_is(text, "-") || topic_text_is(text, "+")) {
        *out_id = topic_text_is(text, "+") ? LAST_ENTRY_ID : (struct entry_id){0, 0};
        return SDB_OK;
    }
    if (is_exclusive) text = (sdb_slice){(const char *)text.data + 1, text.size - 1};
    if (!sdb__xstream_parse_id(text, is_end ? UINT64_MAX : 0, out_id))
        return REFUSE(call, STREAM_BAD_ID);
    if (!is_exclusive || (is_end ? entry_id_decrement(out_id) : entry_id_increment(out_id)))
        return SDB_OK;
    return REFUSE(call, "ERR invalid %s ID for the interval", is_end ? "end" : "start");
}

sdb_status sdb__xstream_count_arg(struct resp_call *call, size_t at, const char *error,
                                  uint64_t *out_count)
{
    int64_t number;

    if (!sdb__resp_parse_integer(call->args[at], &number)) return REFUSE(call, "%s", error);
    *out_count = number < 0 ? 0 : (uint64_t)number;
    return SDB_OK;
}

static char *prepend_digits(char *at, uint64_t number)
{
    do {
        *--at = (char)('0' + number % 10);
        number /= 10;
    } while (number);
    return at;
}

sdb_status sdb__reply_entry_id(struct resp_reply *reply, struct entry_id id)
{
    char text[ID_TEXT_MAX], *end = text + sizeof text, *at = prepend_digits(end, id.sequence);

    *--at = '-';
    at = prepend_digits(at, id.ms);
    return sdb__reply_bulk(reply, (sdb_slice){at, (size_t)(end - at)});
}

sdb_status sdb__reply_entry(struct resp_reply *reply, const struct topic_entry *entry)
{
    sdb_slice rest = entry->fields, text;

    TRY(sdb__reply_begin(reply, RESP_ARRAY, 2));
    TRY(sdb__reply_entry_id(reply, entry->id));
    TRY(sdb__reply_begin(reply, RESP_ARRAY, 2 * entry->field_count));
    while (topic_next_text(&rest, &text)) TRY(sdb__reply_bulk(reply, text));
    return SDB_OK;
}
