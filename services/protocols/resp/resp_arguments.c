/* SPDX-License-Identifier: Apache-2.0 */
/* resp_arguments.c: reads the numbers, options and key positions that several commands share. */
#include <errno.h>
#include <math.h>

#include "engine/base/ascii.h"
#include "engine/base/c_locale.h"
#include "services/protocols/resp/resp_stream.h"

sdb_status sdb__resp_integer_arg(struct resp_call *call, size_t at, int64_t *out_value)
{
    *out_value = 0;
    if (sdb__resp_parse_integer(call->args[at], out_value)) return SDB_OK;
    return REFUSE(call, RESP_NOT_INTEGER);
}

sdb_status sdb__resp_count_arg(struct resp_call *call, size_t at, int64_t min, const char *error,
                               uint64_t *out_count)
{
    int64_t value;

    *out_count = 0;
    if (!sdb__resp_parse_integer(call->args[at], &value) || value < min)
        return REFUSE(call, "%s", error);
    *out_count = (uint64_t)value;
    return SDB_OK;
}

bool sdb__resp_parse_double(sdb_slice text, double *out_value)
{
    char copy[RESP_NUMBER_MAX], *end;
    int64_t integer;

    *out_value = 0;
    if (sdb__resp_parse_integer(text, &integer)) {
        *out_value = (double)integer;
        return true;
    }
    if (!text.size || text.size >= sizeof copy) return false;
    memcpy(copy, text.data, text.size);
    copy[text.size] = '\0';
    errno = 0;
    *out_value = c_strtod(copy, &end);
    if (errno == ERANGE && (isinf(*out_value) || *out_value == 0)) return false;
    return !ascii_is_space(copy[0]) && end == copy + text.size && !isnan(*out_value);
}

sdb_status sdb__resp_double_arg(struct resp_call *call, size_t at, const char *error,
                                double *out_value)
{
    return sdb__resp_parse_double(call->args[at], out_value) ? SDB_OK : REFUSE(call, "%s", error);
}

const char *sdb__resp_pop_timeout(const struct resp_call *call, uint64_t *out_timeout_ms)
{
    const size_t at = call->command->flags & RESP_KEY_COUNT_AT_2 ? 1 : call->count - 1;
    double seconds;

    if (!sdb__resp_parse_double(call->args[at], &seconds))
        return "ERR timeout is not a float or out of range";
    if (seconds < 0) return "ERR timeout is negative";
    if (seconds > 9e15) return "ERR timeout is out of range";
    *out_timeout_ms = (uint64_t)ceil(seconds * 1000);
    return NULL;
}

sdb_status sdb__resp_multi_pop_args(struct resp_call *call, const char *first_word,
                                    const char *last_word, struct resp_multi_pop *out_pop)
{
    const size_t at = call->command->flags & RESP_KEY_COUNT_AT_2 ? 2 : 1;
    uint64_t keys;

    *out_pop = (struct resp_multi_pop){.first = at + 1, .count = 1};
    TRY(sdb__resp_count_arg(call, at, 1, "ERR numkeys should be greater than 0", &keys));
    if (keys >= call->count - out_pop->first) return REFUSE(call, RESP_SYNTAX_ERROR);
    out_pop->end = out_pop->first + keys;
    out_pop->is_last = resp_arg_is(call, out_pop->end, last_word);
    if (!out_pop->is_last && !resp_arg_is(call, out_pop->end, first_word))
        return REFUSE(call, RESP_SYNTAX_ERROR);
    if (out_pop->end + 1 == call->count) return SDB_OK;
    if (out_pop->end + 2 == call->count || !resp_arg_is(call, out_pop->end + 1, "count"))
        return REFUSE(call, RESP_SYNTAX_ERROR);
    TRY(sdb__resp_count_arg(call, out_pop->end + 2, 1, "ERR count should be greater than 0",
                            &out_pop->count));
    return out_pop->end + 3 == call->count ? SDB_OK : REFUSE(call, RESP_SYNTAX_ERROR);
}

bool sdb__resp_find_keys(struct resp_call *call, struct resp_keys *out_keys)
{
    const struct resp_command *command = call->command;
    int64_t count;

    *out_keys = (struct resp_keys){.step = 1};
    if (command->flags & (RESP_KEY_COUNT_AT_1 | RESP_KEY_COUNT_AT_2)) {
        const size_t at = command->flags & RESP_KEY_COUNT_AT_1 ? 1 : 2;

        if (!sdb__resp_parse_integer(call->args[at], &count) || count < 0 ||
            (uint64_t)count >= call->count - at)
            return false;
        *out_keys =
            (struct resp_keys){(size_t)command->first_key, at + 1, at + 1 + (size_t)count, 1};
    } else if (command->first_key) {
        out_keys->first = (size_t)command->first_key;
        out_keys->end = command->last_key < 0 ? call->count + 1 - (size_t)-command->last_key
                                              : (size_t)command->last_key + 1;
        out_keys->step = (size_t)command->key_step;
    } else if (resp_is_stream_command(command) && command->flags & RESP_MAY_BLOCK) {
        return sdb__xread_find_keys(call, &out_keys->first, &out_keys->end);
    } else if (resp_is_stream_command(command) && call->count > 2) {
        *out_keys = (struct resp_keys){.first = 2, .end = 3, .step = 1};
    }
    return true;
}

sdb_status sdb__resp_alloc(struct resp_call *call, uint64_t count, size_t size, void *out_pointer)
{
    struct arena *arena = &call->service->arena;
    const size_t max_size = call->reply->max_size;
    void *memory = NULL;

    memcpy(out_pointer, &memory, sizeof memory);
    if (count > max_size / size || arena->used_bytes + count * size > max_size)
        return FAIL(SDB_LIMIT, "the command needs more memory than resp.max_reply (%zu bytes)",
                    max_size);
    memory = sdb__arena_alloc(arena, count ? count * size : 1);
    memcpy(out_pointer, &memory, sizeof memory);
    return memory ? SDB_OK : FAIL(SDB_NOMEM, "out of memory for a command");
}

sdb_status sdb__resp_copy_text(struct resp_call *call, sdb_slice *text)
{
    uint8_t *copy;

    TRY(sdb__resp_alloc(call, text->size, 1, &copy));
    if (text->size) memcpy(copy, text->data, text->size);
    text->data = copy;
    return SDB_OK;
}
