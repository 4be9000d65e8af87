/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_expiry.c: an index of keys by their expiry.
 *
 * The storage engine hides an expired header or string by itself. This index finds what is left to
 * do afterwards: delete the members, and report the event. It has every expiring key with an id.
 * The others are in it only while events or the size limit need them, and then a second record, by
 * the key's digest, tells which record a later change has to remove.
 */
#include "index/kv/core/txn_expiry.h"
#include "services/protocols/resp/resp_field_expiry.h"

enum { DUE_DIGEST_AT = 17, NOTE_SIZE = 9 };

static sdb_slice due_key(uint8_t to[RESP_DUE_SIZE], uint64_t expiry_ms, uint64_t id, sdb_slice key)
{
    to[0] = RESP_TAG_DUE;
    resp_put_ordered(to + 1, expiry_ms);
    resp_put_ordered(to + RESP_DUE_ID_AT, id);
    put_u64(to + DUE_DIGEST_AT, sdb__digest(key.data, key.size, 0));
    return (sdb_slice){to, RESP_DUE_SIZE};
}

static sdb_slice note_key(uint8_t to[NOTE_SIZE], sdb_slice key)
{
    to[0] = RESP_TAG_EXPIRY;
    put_u64(to + 1, sdb__digest(key.data, key.size, 0));
    return (sdb_slice){to, NOTE_SIZE};
}

static sdb_status drop_record(struct resp_call *call, sdb_slice key)
{
    const sdb_status status = sdb_del(call->txn, call->keyspaces[RESP_PRIVATE], key);

    return status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__expiry_record(struct resp_call *call, const struct resp_entry *entry, bool adds)
{
    const uint64_t due_ms = resp_earlier_expiry(entry->expiry_ms, entry->first_field_ms);
    uint8_t bytes[RESP_DUE_SIZE];
    sdb_keyspace *keyspace;
    sdb_slice due;

    if (!entry->id || !due_ms) return SDB_OK;
    TRY(sdb__resp_open_to_write(call, RESP_PRIVATE, &keyspace));
    due = due_key(bytes, due_ms, entry->id, entry->key);
    if (!adds) return drop_record(call, due);
    resp_expect_expiry(call->service, due_ms);
    return sdb_put(call->txn, keyspace, due, entry->key);
}

/* Gives 0 if the key has no record. */
static sdb_status noted_expiry(struct resp_call *call, sdb_slice key, uint64_t *out_ms)
{
    uint8_t bytes[NOTE_SIZE];
    sdb_keyspace *keyspace;
    sdb_status status;
    sdb_slice value;

    *out_ms = 0;
    TRY(sdb__resp_open(call, RESP_PRIVATE, &keyspace));
    if (!keyspace) return SDB_OK;
    status = sdb_get(call->txn, keyspace, note_key(bytes, key), &value);
    if (status == SDB_OK && value.size == 8) *out_ms = get_u64(value.data);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__expiry_note(struct resp_call *call, sdb_slice key)
{
    uint8_t due[RESP_DUE_SIZE], note[NOTE_SIZE], time[8];
    uint64_t old_ms, new_ms = 0;
    struct resp_entry entry;
    sdb_keyspace *keyspace;

    TRY(sdb__resp_find(call, key, &entry));
    if (entry.type != RESP_NONE && !entry.id) TRY(sdb__resp_get_expiry(call, &entry, &new_ms));
    TRY(noted_expiry(call, key, &old_ms));
    if (old_ms == new_ms) return SDB_OK;
    TRY(sdb__resp_open_to_write(call, RESP_PRIVATE, &keyspace));
    /* A record that is due stays, because its key did expire. */
    if (old_ms > sdb__txn_expiry_ms(call->txn))
        TRY(drop_record(call, due_key(due, old_ms, 0, key)));
    if (!new_ms) return drop_record(call, note_key(note, key));
    resp_expect_expiry(call->service, new_ms);
    put_u64(time, new_ms);
    TRY(sdb_put(call->txn, keyspace, note_key(note, key), (sdb_slice){time, sizeof time}));
    return sdb_put(call->txn, keyspace, due_key(due, new_ms, 0, key), key);
}

sdb_status sdb__expiry_first(struct resp_call *call, uint64_t from_ms,
                             uint8_t out_due[RESP_DUE_SIZE], sdb_slice *out_key)
{
    uint8_t from[RESP_DUE_ID_AT] = {RESP_TAG_DUE};
    const sdb_range range = {.prefix = {from, 1}, .lower = &(sdb_slice){from, sizeof from}};
    sdb_keyspace *keyspace;
    sdb_cursor *cursor;
    sdb_status status;
    sdb_slice due;

    TRY(sdb__resp_open(call, RESP_PRIVATE, &keyspace));
    if (!keyspace) return SDB_END;
    resp_put_ordered(from + 1, from_ms);
    TRY(sdb_cursor_open(call->txn, keyspace, &range, &cursor));
    status = sdb_cursor_next(cursor, &due, out_key);
    if (status == SDB_OK && due.size != RESP_DUE_SIZE)
        status = FAIL(SDB_CORRUPT, "the expiry index of the Redis keys is damaged");
    if (status == SDB_OK) {
        memcpy(out_due, due.data, RESP_DUE_SIZE);
        status = sdb__resp_keep(call, &call->service->name, out_key);
    }
    sdb_cursor_close(cursor);
    return status;
}

sdb_status sdb__expiry_next(struct resp_call *call, uint64_t *out_ms)
{
    uint8_t due[RESP_DUE_SIZE] = {0};
    sdb_slice key;
    const sdb_status status = sdb__expiry_first(call, 0, due, &key);

    *out_ms = status == SDB_OK ? resp_get_ordered(due + 1) : UINT64_MAX;
    return status == SDB_END ? SDB_OK : status;
}

/* The header gets a tombstone, so that a node whose clock is behind does not still see it. */
static sdb_status drop_expired(struct resp_call *call, sdb_slice key, uint64_t id)
{
    struct resp_entry now;
    sdb_slice header;

    TRY(sdb__resp_find_header(call, key, &now));
    if (now.type == RESP_NONE || now.id == id) {
        TRY(sdb__resp_private_key(call, RESP_TAG_HEADER, key, RESP_EMPTY, &header));
        TRY(sdb_put(call->txn, call->keyspaces[RESP_PRIVATE], header, RESP_EMPTY));
        TRY(drop_record(call, header));
    }
    return sdb__member_drop_all(call, id, UINT64_MAX);
}

/* SDB_END: the key has not expired, because its expiry was changed without an event. */
static sdb_status forget_note(struct resp_call *call, sdb_slice key, uint64_t expiry_ms)
{
    uint8_t note[NOTE_SIZE];
    struct resp_entry now;
    uint64_t noted_ms;

    TRY(noted_expiry(call, key, &noted_ms));
    if (noted_ms != expiry_ms) return SDB_OK;
    TRY(drop_record(call, note_key(note, key)));
    TRY(sdb__resp_find(call, key, &now));
    return now.type == RESP_NONE ? SDB_OK : SDB_END;
}

static sdb_status end_expired_key(struct resp_call *call, sdb_slice key, uint64_t id,
                                  uint64_t expiry_ms)
{
    uint64_t field_ms = 0;
    sdb_status status;

    if (id) TRY(sdb__field_first_expiry(call, id, &field_ms));
    status = id ? drop_expired(call, key, id) : forget_note(call, key, expiry_ms);
    if (status != SDB_OK) return topic_errors_only(status);
    sdb__resp_touch(call, key);
    if (field_ms != expiry_ms) return sdb__resp_notify(call, 'x', "expired", key);
    TRY(sdb__resp_notify(call, 'h', "hexpired", key));
    return sdb__resp_notify(call, 'g', "del", key);
}

sdb_status sdb__expiry_sweep(struct resp_call *call, unsigned *budget)
{
    const uint64_t now_ms = sdb__txn_expiry_ms(call->txn);

    while (*budget) {
        struct resp_entry hash = {0};
        uint64_t left = *budget;
        uint8_t due[RESP_DUE_SIZE] = {0};
        sdb_slice key = RESP_EMPTY;
        sdb_status status = sdb__expiry_first(call, 1, due, &key);
        const uint64_t expiry_ms = resp_get_ordered(due + 1),
                       id = resp_get_ordered(due + RESP_DUE_ID_AT);

        if (status != SDB_OK || expiry_ms > now_ms) return status == SDB_END ? SDB_OK : status;
        if (id) TRY(sdb__resp_find_header(call, key, &hash));
        if (hash.id == id && hash.first_field_ms == expiry_ms) {
            TRY(sdb__field_remove_expired(call, &hash, &left));
        } else {
            TRY(drop_record(call, (sdb_slice){due, sizeof due}));
            TRY(end_expired_key(call, key, id, expiry_ms));
        }
        *budget = left < *budget ? (unsigned)left : *budget - 1;
    }
    return SDB_OK;
}
