/* SPDX-License-Identifier: Apache-2.0 */
/* redis_import_fields.c: copies the expiry times of a hash's fields. */
#include <assert.h>

#include "services/protocols/resp/import/redis_import.h"

enum { FIELD_IS_PERMANENT = -1 };

sdb_status sdb__import_request_field_times(struct redis_import *import, struct source_key *key,
                                           sdb_slice reply, size_t count)
{
    struct resp_reply *request = &import->source.output;

    assert(key->type == RESP_HASH && !key->field_count);
    if (!import->has_field_expiry || !count) return SDB_OK;
    key->fields = sdb__arena_alloc(&import->fields, count * sizeof *key->fields);
    if (!key->fields) return FAIL(SDB_NOMEM, "out of memory for a hash");
    TRY(sdb__reply_begin(request, RESP_ARRAY, 4 + count));
    TRY(sdb__reply_text(request, "HPEXPIRETIME"));
    TRY(sdb__reply_bulk(request, key->name));
    TRY(sdb__reply_text(request, "FIELDS"));
    TRY(sdb__reply_decimal(request, count));
    for (size_t i = 0; i < count; i++) {
        struct resp_value field;

        TRY(sdb__source_take(&reply, "$", &field));
        TRY(sdb__source_skip(&reply));
        TRY(sdb__reply_bulk(request, field.text));
        TRY(sdb__import_keep(&import->fields, &field.text));
        key->fields[i] = field.text;
    }
    key->field_count = count;
    return SDB_OK;
}

sdb_status sdb__import_receive_field_times(struct redis_import *import, struct source_key *key)
{
    const size_t count = key->field_count;
    struct resp_value time;
    sdb_slice reply;

    if (!count) return SDB_OK;
    key->field_count = 0;
    TRY(sdb__source_receive(&import->source, &reply));
    TRY(sdb__source_take(&reply, "*", &time));
    for (size_t i = 0; i < count; i++) {
        TRY(sdb__source_take(&reply, ":", &time));
        if (time.integer >= 0) {
            TRY(sdb__import_run(import, WORDS(WORD("hpexpireat"), key->name, time.text,
                                              WORD("fields"), WORD("1"), key->fields[i])));
        } else if (time.integer != FIELD_IS_PERMANENT) {
            TRY(sdb__import_run(import, WORDS(WORD("hdel"), key->name, key->fields[i])));
            key->needs_pages = true;
        }
    }
    return SDB_OK;
}
