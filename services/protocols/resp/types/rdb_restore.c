/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rdb_restore.c: RESTORE, which builds a key from an RDB payload.
 *
 * Members are stored as they are parsed. A payload that is malformed in spite of its checksum
 * therefore fails the command, which undoes its changes.
 */
#include <math.h>

#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/resp_field_expiry.h"
#include "services/protocols/resp/types/rdb.h"
#include "services/protocols/resp/types/resp_list.h"
#include "services/protocols/resp/types/resp_zset.h"

enum { LIST_NODE_PLAIN = 1, LIST_NODE_PACKED = 2 };

static const struct rdb_layout {
    enum resp_type type;
    enum rdb_packing packing;
} rdb_layouts[] = {[RDB_STRING] = {RESP_STRING, RDB_UNPACKED},
                   [RDB_LIST] = {RESP_LIST, RDB_UNPACKED},
                   [RDB_SET] = {RESP_UNSORTED_SET, RDB_UNPACKED},
                   [RDB_HASH] = {RESP_HASH, RDB_UNPACKED},
                   [RDB_ZSET] = {RESP_SORTED_SET, RDB_UNPACKED},
                   [RDB_INTSET] = {RESP_UNSORTED_SET, RDB_IN_INTSET},
                   [RDB_ZSET_ZIPLIST] = {RESP_SORTED_SET, RDB_IN_ZIPLIST},
                   [RDB_HASH_ZIPLIST] = {RESP_HASH, RDB_IN_ZIPLIST},
                   [RDB_LIST_ZIPLISTS] = {RESP_LIST, RDB_IN_ZIPLIST},
                   [RDB_STREAM_1] = {RESP_STREAM, RDB_IN_LISTPACK},
                   [RDB_HASH_LISTPACK] = {RESP_HASH, RDB_IN_LISTPACK},
                   [RDB_ZSET_LISTPACK] = {RESP_SORTED_SET, RDB_IN_LISTPACK},
                   [RDB_LIST_LISTPACKS] = {RESP_LIST, RDB_IN_LISTPACK},
                   [RDB_STREAM_2] = {RESP_STREAM, RDB_IN_LISTPACK},
                   [RDB_SET_LISTPACK] = {RESP_UNSORTED_SET, RDB_IN_LISTPACK},
                   [RDB_STREAM_3] = {RESP_STREAM, RDB_IN_LISTPACK},
                   [RDB_VALKEY_EXPIRING_HASH] = {RESP_HASH, RDB_UNPACKED},
                   [RDB_EXPIRING_HASH] = {RESP_HASH, RDB_UNPACKED},
                   [RDB_EXPIRING_HASH_LISTPACK] = {RESP_HASH, RDB_IN_LISTPACK},
                   [RDB_STREAM_4] = {RESP_STREAM, RDB_IN_LISTPACK},
                   [RDB_STREAM_5] = {RESP_STREAM, RDB_IN_LISTPACK}};

struct restore {
    struct resp_call *call;
    sdb_slice input;
    enum rdb_type type;
    bool replaces;
    int64_t expiry_ms;
    struct resp_entry entry;
    uint64_t base_ms; /* of the fields' expiries */
};

/* In these functions, `pack` is NULL for a member that stands directly in the payload. */
static sdb_status take_member_text(struct restore *r, struct rdb_pack *pack, sdb_slice *out_text)
{
    return pack ? sdb__rdb_unpack_text(pack, out_text)
                : sdb__rdb_take_string(r->call, &r->input, out_text);
}

/* Sets 0 for a field that does not expire. Valkey's own 0 is a time that has passed. */
static sdb_status take_valkey_expiry(struct restore *r, uint64_t *out_expiry_ms)
{
    TRY(sdb__rdb_take_fixed(&r->input, 8, out_expiry_ms));
    if (*out_expiry_ms == VALKEY_NO_EXPIRY) *out_expiry_ms = 0;
    else if (!*out_expiry_ms) *out_expiry_ms = 1;
    else if (*out_expiry_ms > FIELD_EXPIRY_MAX_MS && *out_expiry_ms <= INT64_MAX)
        return FAIL(SDB_LIMIT, "a field expires after the latest supported time (%llu ms)",
                    (unsigned long long)FIELD_EXPIRY_MAX_MS);
    return SDB_OK;
}

static sdb_status restore_field(struct restore *r, struct rdb_pack *pack)
{
    sdb_slice field, value, old;
    uint64_t expiry_ms = 0;

    if (r->type == RDB_EXPIRING_HASH) TRY(sdb__rdb_take_length(&r->input, &expiry_ms));
    if (expiry_ms) expiry_ms += r->base_ms - 1;
    TRY(take_member_text(r, pack, &field));
    TRY(take_member_text(r, pack, &value));
    if (r->type == RDB_EXPIRING_HASH_LISTPACK) TRY(sdb__rdb_unpack_number(pack, &expiry_ms));
    if (r->type == RDB_VALKEY_EXPIRING_HASH) TRY(take_valkey_expiry(r, &expiry_ms));
    TRY(sdb__field_get(r->call, &r->entry, field, &old));
    if (old.data || expiry_ms > FIELD_EXPIRY_MAX_MS) return rdb_fail_malformed();
    if (expiry_ms && expiry_ms <= (uint64_t)sdb__resp_start_ms(r->call)) return SDB_OK;
    TRY(sdb__rank_insert(r->call, &r->entry, field, value));
    return sdb__field_set_expiry(r->call, &r->entry, field, expiry_ms);
}

static sdb_status take_member_score(struct restore *r, struct rdb_pack *pack, double *out_score)
{
    sdb_slice text;
    uint64_t bits;

    if (pack) {
        TRY(sdb__rdb_unpack_text(pack, &text));
        return sdb__resp_parse_double(text, out_score) ? SDB_OK : rdb_fail_malformed();
    }
    TRY(sdb__rdb_take_fixed(&r->input, sizeof bits, &bits));
    memcpy(out_score, &bits, sizeof bits);
    return isnan(*out_score) ? rdb_fail_malformed() : SDB_OK;
}

static sdb_status restore_member(struct restore *r, struct rdb_pack *pack)
{
    double score = 1, old;
    sdb_slice name;

    /* A small compressed payload can hold many members, which need no memory here. */
    if (r->entry.count > r->call->reply->max_size / RESP_MEMBER_PREFIX_SIZE)
        return FAIL(SDB_LIMIT, "the restored key is larger than resp.max_reply (%zu bytes)",
                    r->call->reply->max_size);
    if (r->entry.type == RESP_HASH) return restore_field(r, pack);
    TRY(take_member_text(r, pack, &name));
    if (r->entry.type == RESP_LIST) return sdb__list_push(r->call, &r->entry, true, name);
    if (r->entry.type == RESP_SORTED_SET) TRY(take_member_score(r, pack, &score));
    TRY(sdb__zset_score(r->call, &r->entry, name, &old));
    return isnan(old) ? sdb__zset_insert(r->call, &r->entry, name, score) : rdb_fail_malformed();
}

/* A part is one member, or one packed sequence of them. */
static sdb_status restore_part(struct restore *r, enum rdb_packing packing)
{
    uint64_t node = LIST_NODE_PACKED;
    struct rdb_pack pack;

    if (r->type == RDB_LIST_LISTPACKS) TRY(sdb__rdb_take_length(&r->input, &node));
    if (packing == RDB_UNPACKED || node == LIST_NODE_PLAIN) return restore_member(r, NULL);
    if (node != LIST_NODE_PACKED) return rdb_fail_malformed();
    TRY(sdb__rdb_take_pack(r->call, &r->input, packing, &pack));
    while (pack.rest.size) TRY(restore_member(r, &pack));
    return SDB_OK;
}

static sdb_status restore_value(struct restore *r)
{
    const struct rdb_layout layout = rdb_layouts[r->type];
    const bool has_base = r->type == RDB_EXPIRING_HASH || r->type == RDB_EXPIRING_HASH_LISTPACK;
    struct resp_call *call = r->call;
    uint64_t parts = 1;
    sdb_slice text;

    if (layout.type == RESP_STREAM) return sdb__rdb_restore_stream(call, &r->input, r->type);
    if (layout.type == RESP_STRING) {
        TRY(sdb__rdb_take_string(call, &r->input, &text));
        return sdb__resp_put_string(call, call->args[1], text, RESP_DEFAULT_EXPIRY);
    }
    r->entry = (struct resp_entry){.type = layout.type, .key = call->args[1]};
    if (layout.type == RESP_HASH) TRY(sdb__member_new_id(call, &r->entry));
    if (has_base) TRY(sdb__rdb_take_fixed(&r->input, 8, &r->base_ms));
    if (layout.packing == RDB_UNPACKED || layout.type == RESP_LIST)
        TRY(sdb__rdb_take_length(&r->input, &parts));
    for (; parts; parts--) TRY(restore_part(r, layout.packing));
    if (r->entry.count) return sdb__resp_save(call, &r->entry);
    return has_base || r->type == RDB_VALKEY_EXPIRING_HASH ? SDB_OK : rdb_fail_malformed();
}

/* IDLETIME and FREQ are hints for eviction, and are only checked. */
static sdb_status read_restore_options(struct restore *r)
{
    struct resp_call *call = r->call;
    unsigned form = RESP_IN_MS;
    uint64_t hint;
    int64_t time;

    for (size_t i = 4; i < call->count; i++) {
        if (resp_arg_is(call, i, "replace")) r->replaces = true;
        else if (resp_arg_is(call, i, "absttl")) form |= RESP_ABSOLUTE;
        else if (i + 1 < call->count &&
                 (resp_arg_is(call, i, "idletime") || resp_arg_is(call, i, "freq")))
            TRY(sdb__resp_count_arg(call, ++i, 0, RESP_NOT_POSITIVE, &hint));
        else return REFUSE(call, RESP_SYNTAX_ERROR);
    }
    TRY(sdb__resp_integer_arg(call, 2, &time));
    if (time < 0) return REFUSE(call, "ERR Invalid TTL value, must be >= 0");
    if (!time || sdb__resp_deadline(r->call, time, form, &r->expiry_ms)) return SDB_OK;
    return REFUSE(call, RESP_BAD_EXPIRY, call->command->name);
}

static bool is_known_type(unsigned type, unsigned version)
{
    if (type >= sizeof rdb_layouts / sizeof *rdb_layouts || !rdb_layouts[type].type) return false;
    if (type <= RDB_STREAM_3) return true;
    return (type == RDB_VALKEY_EXPIRING_HASH) == (version >= VERSION_OF_VALKEY_9);
}

static sdb_status open_payload(struct restore *r, sdb_slice payload)
{
    const uint8_t *bytes = payload.data, *end = bytes + payload.size;
    unsigned version;

    if (payload.size <= RDB_FOOTER_SIZE ||
        get_u64(end - 8) != sdb__rdb_checksum((sdb_slice){bytes, payload.size - 8}))
        return REFUSE(r->call, "ERR DUMP payload version or checksum are wrong");
    version = get_u16(end - RDB_FOOTER_SIZE);
    if (!is_known_type(*bytes, version))
        return REFUSE(r->call, "ERR sdb cannot restore type %d of RDB version %u", *bytes, version);
    r->type = (enum rdb_type)bytes[0];
    r->input = (sdb_slice){bytes + 1, payload.size - 1 - RDB_FOOTER_SIZE};
    return SDB_OK;
}

static sdb_status restore_key(struct resp_call *call)
{
    const sdb_slice key = call->args[1];
    struct restore r = {.call = call};
    struct resp_entry entry;
    bool existed;

    TRY(read_restore_options(&r));
    TRY(sdb__resp_find(call, key, &entry));
    if (entry.type != RESP_NONE && !r.replaces)
        return REFUSE(call, "BUSYKEY Target key name already exists.");
    TRY(open_payload(&r, call->args[3]));
    if (rdb_layouts[r.type].type == RESP_STREAM) TRY(sdb__resp_require_stream(call, key, true));
    TRY(resp_check_room(call));
    TRY(sdb__resp_delete(call, key, &existed));
    if (!r.expiry_ms || r.expiry_ms > sdb__resp_start_ms(call)) {
        TRY(restore_value(&r));
        if (r.input.size) return rdb_fail_malformed();
    }
    TRY(sdb__resp_find(call, key, &entry));
    if (entry.type != RESP_NONE) {
        if (r.expiry_ms) TRY(sdb__resp_set_expiry(call, &entry, (uint64_t)r.expiry_ms));
        TRY(sdb__resp_notify(call, 'g', "restore", key));
    } else if (existed) {
        TRY(sdb__resp_notify(call, 'g', "del", key));
    }
    return sdb__reply_simple(call->reply, "OK");
}

RESP_COMMAND(restore_key)

const struct resp_command sdb__resp_dump_commands[] = {
    {"dump", sdb__resp_dump, 2, RESP_READ, 1, 1, 1, 0},
    {"restore", run_restore_key, -4, RESP_WRITE, 1, 1, 1, 0},
    {0}};
