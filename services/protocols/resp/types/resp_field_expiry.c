/* SPDX-License-Identifier: Apache-2.0 */
/* resp_field_expiry.c: stores the expiries of a hash's fields, both by field and by time. */
#include "services/protocols/resp/resp_field_expiry.h"

#include <assert.h>

#include "index/kv/core/above.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/format_level.h"
#include "index/kv/core/txn_expiry.h"
#include "index/kv/core/txn_features.h"

#define EXPIRIES_DAMAGED() FAIL(SDB_CORRUPT, "the field expiries of a Redis hash are damaged")

enum { DEADLINE_FIELD_AT = RESP_MEMBER_PREFIX_SIZE + RESP_TIME_SIZE };

sdb_status sdb__field_get_expiry(struct resp_call *call, const struct resp_entry *hash,
                                 sdb_slice field, uint64_t *out_ms)
{
    sdb_slice time;

    *out_ms = 0;
    if (!hash->expiring_fields) return SDB_OK;
    TRY(sdb__member_get(call, hash, RESP_SECTION_EXPIRIES, field, &time));
    if (!time.data) return SDB_OK;
    if (time.size != RESP_TIME_SIZE) return EXPIRIES_DAMAGED();
    *out_ms = resp_get_ordered(time.data);
    return SDB_OK;
}

/* Builds the name in service->split_bound, which is free between changes to the rank index. */
static sdb_status deadline_name(struct resp_call *call, uint64_t expiry_ms, sdb_slice field,
                                sdb_slice *out_name)
{
    struct buffer *to = &call->service->split_bound;
    const size_t size = RESP_TIME_SIZE + field.size;

    *out_name = RESP_EMPTY;
    if (field.size > SDB_KEY_MAX - DEADLINE_FIELD_AT)
        return FAIL(SDB_LIMIT, "a field with an expiry may have at most %u bytes",
                    SDB_KEY_MAX - DEADLINE_FIELD_AT);
    if (sdb__buffer_reserve(call->service->server->allocator, to, size) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a field");
    resp_put_ordered(to->data, expiry_ms);
    if (field.size) memcpy(to->data + RESP_TIME_SIZE, field.data, field.size);
    *out_name = (sdb_slice){to->data, size};
    return SDB_OK;
}

sdb_status sdb__field_set_expiry(struct resp_call *call, struct resp_entry *hash, sdb_slice field,
                                 uint64_t expiry_ms)
{
    uint64_t old_ms;
    sdb_slice name;

    TRY(sdb__field_get_expiry(call, hash, field, &old_ms));
    if (old_ms == expiry_ms) return SDB_OK;
    assert(hash->type == RESP_HASH && hash->id);
    if (!hash->expiring_fields) TRY(sdb__txn_need_feature(call->txn, FEATURE_FIELD_EXPIRY));
    if (old_ms) {
        TRY(deadline_name(call, old_ms, field, &name));
        TRY(sdb__member_delete(call, hash, RESP_SECTION_DEADLINES, name));
        hash->expiring_fields--;
    }
    if (!expiry_ms) return sdb__member_delete(call, hash, RESP_SECTION_EXPIRIES, field);
    hash->expiring_fields++;
    sdb__txn_sets_deadline(call->txn, expiry_ms);
    TRY(deadline_name(call, expiry_ms, field, &name));
    TRY(sdb__member_put(call, hash, RESP_SECTION_DEADLINES, name, RESP_EMPTY));
    return sdb__member_put(call, hash, RESP_SECTION_EXPIRIES, field,
                           (sdb_slice){name.data, RESP_TIME_SIZE});
}

sdb_status sdb__field_remove(struct resp_call *call, struct resp_entry *hash, sdb_slice field,
                             size_t value_size)
{
    TRY(sdb__field_set_expiry(call, hash, field, 0));
    return sdb__rank_remove(call, hash, field, value_size);
}

/* ---- reads -------------------------------------------------------------------------------- */

static bool has_due_fields(const struct resp_call *call, const struct resp_entry *entry)
{
    return entry->expiring_fields && resp_has_expired_fields(entry, sdb__txn_expiry_ms(call->txn));
}

sdb_status sdb__field_is_live(struct resp_call *call, const struct resp_entry *entry,
                              sdb_slice field, bool *out_is_live)
{
    uint64_t expiry_ms = 0;

    *out_is_live = true;
    if (has_due_fields(call, entry)) TRY(sdb__field_get_expiry(call, entry, field, &expiry_ms));
    if (expiry_ms) *out_is_live = expiry_ms > sdb__txn_expiry_ms(call->txn);
    return SDB_OK;
}

sdb_status sdb__field_get(struct resp_call *call, const struct resp_entry *hash, sdb_slice field,
                          sdb_slice *out_value)
{
    bool is_live;

    *out_value = (sdb_slice){NULL, 0};
    TRY(sdb__field_is_live(call, hash, field, &is_live));
    return is_live ? sdb__member_get(call, hash, RESP_SECTION_MEMBERS, field, out_value) : SDB_OK;
}

sdb_status sdb__field_count_live(struct resp_call *call, const struct resp_entry *entry,
                                 uint64_t *out_count)
{
    *out_count = entry->count;
    if (!entry->expiring_fields) return SDB_OK;
    return resp_count_live(call->txn, call->keyspaces[RESP_PRIVATE], entry,
                           sdb__txn_expiry_ms(call->txn), out_count);
}

/* ---- the fields by time ------------------------------------------------------------------- */

static sdb_status open_deadlines(struct resp_call *call, uint64_t id, sdb_cursor **out_cursor)
{
    uint8_t prefix[RESP_MEMBER_PREFIX_SIZE];

    assert(id && call->keyspaces[RESP_PRIVATE]);
    resp_put_member_prefix(prefix, id, RESP_SECTION_DEADLINES);
    return sdb_cursor_open(call->txn, call->keyspaces[RESP_PRIVATE],
                           &(sdb_range){.prefix = {prefix, sizeof prefix}}, out_cursor);
}

static sdb_status read_deadline(sdb_cursor *cursor, bool is_last, uint64_t *out_ms,
                                sdb_slice *out_field)
{
    const uint8_t *bytes;
    sdb_slice key;

    *out_ms = 0;
    *out_field = RESP_EMPTY;
    TRY((is_last ? sdb_cursor_last : sdb_cursor_next)(cursor, &key, NULL));
    if (key.size < DEADLINE_FIELD_AT) return EXPIRIES_DAMAGED();
    bytes = key.data;
    *out_ms = resp_get_ordered(bytes + RESP_MEMBER_PREFIX_SIZE);
    *out_field = (sdb_slice){bytes + DEADLINE_FIELD_AT, key.size - DEADLINE_FIELD_AT};
    return SDB_OK;
}

static sdb_status outer_deadline(struct resp_call *call, uint64_t id, bool is_last,
                                 uint64_t *out_ms)
{
    sdb_cursor *cursor;
    sdb_status status;
    sdb_slice field;

    TRY(open_deadlines(call, id, &cursor));
    status = read_deadline(cursor, is_last, out_ms, &field);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__field_first_expiry(struct resp_call *call, uint64_t id, uint64_t *out_ms)
{
    return outer_deadline(call, id, false, out_ms);
}

sdb_status sdb__field_update_header(struct resp_call *call, struct resp_entry *hash)
{
    uint64_t first_ms = 0;

    TRY(outer_deadline(call, hash->id, false, &first_ms));
    TRY(outer_deadline(call, hash->id, true, &hash->last_field_ms));
    if (!first_ms != !hash->expiring_fields) return EXPIRIES_DAMAGED();
    if (first_ms == hash->first_field_ms) return SDB_OK;
    TRY(sdb__expiry_record(call, hash, false));
    hash->first_field_ms = first_ms;
    return sdb__expiry_record(call, hash, true);
}

/* SDB_END: no further field has expired. */
static sdb_status remove_next_expired(struct resp_call *call, struct resp_entry *hash,
                                      sdb_cursor *cursor)
{
    sdb_slice field, value;
    uint64_t expiry_ms;

    TRY(read_deadline(cursor, false, &expiry_ms, &field));
    if (expiry_ms > sdb__txn_expiry_ms(call->txn)) return SDB_END;
    TRY(sdb__resp_keep(call, &call->service->value, &field));
    TRY(sdb__member_get(call, hash, RESP_SECTION_MEMBERS, field, &value));
    return value.data ? sdb__field_remove(call, hash, field, value.size) : EXPIRIES_DAMAGED();
}

sdb_status sdb__field_remove_expired(struct resp_call *call, struct resp_entry *hash,
                                     uint64_t *budget)
{
    sdb_status status = SDB_OK;
    sdb_cursor *cursor;

    if (!has_due_fields(call, hash)) return SDB_OK;
    TRY(open_deadlines(call, hash->id, &cursor));
    while (*budget && (status = remove_next_expired(call, hash, cursor)) == SDB_OK) --*budget;
    sdb_cursor_close(cursor);
    if (status != SDB_END) TRY(status);
    return sdb__resp_save_event(call, hash, "hexpired");
}
