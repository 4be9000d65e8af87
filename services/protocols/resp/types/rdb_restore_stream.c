/* SPDX-License-Identifier: Apache-2.0 */
/* rdb_restore_stream.c: builds a stream and its groups from an RDB payload. */
#include <stdlib.h>

#include "services/protocols/resp/resp_stream.h"
#include "services/protocols/resp/types/rdb.h"

enum { ENTRY_IS_DELETED = 1, ENTRY_SHARES_NAMES = 2 };

struct stream_restore {
    struct resp_call *call;
    sdb_slice *input;
    enum rdb_type type;
    struct topic_log log;

    /* The node that is being read. The two arrays hold names and values in turn. */
    struct rdb_pack pack;
    struct entry_id base;
    sdb_slice *shared, *own;
    uint64_t shared_fields, own_capacity;
};

static sdb_status take_entry_id(sdb_slice *input, struct entry_id *out_id)
{
    TRY(sdb__rdb_take_length(input, &out_id->ms));
    return sdb__rdb_take_length(input, &out_id->sequence);
}

static sdb_status take_raw_id(sdb_slice *input, struct entry_id *out_id)
{
    sdb_slice bytes;

    TRY(sdb__rdb_take_bytes(input, RDB_ID_SIZE, &bytes));
    out_id->ms = resp_get_ordered(bytes.data);
    out_id->sequence = resp_get_ordered((const uint8_t *)bytes.data + 8);
    return SDB_OK;
}

static sdb_status unpack_field_count(struct rdb_pack *pack, uint64_t *out_count)
{
    TRY(sdb__rdb_unpack_number(pack, out_count));
    return *out_count <= pack->rest.size ? SDB_OK : rdb_fail_malformed();
}

static sdb_status restore_stream_entry(struct stream_restore *r)
{
    uint64_t flags, elements, fields = r->shared_fields;
    sdb_slice *texts = r->shared;
    struct entry_id id;

    TRY(sdb__rdb_unpack_number(&r->pack, &flags));
    TRY(sdb__rdb_unpack_number(&r->pack, &id.ms));
    TRY(sdb__rdb_unpack_number(&r->pack, &id.sequence));
    id = (struct entry_id){id.ms + r->base.ms, id.sequence + r->base.sequence};
    if (!(flags & ENTRY_SHARES_NAMES)) {
        TRY(unpack_field_count(&r->pack, &fields));
        if (fields > r->own_capacity) {
            r->own_capacity = fields;
            TRY(sdb__resp_alloc(r->call, 2 * fields, sizeof *r->own, &r->own));
        }
        texts = r->own;
    }
    for (uint64_t i = 0; i < 2 * fields; i++)
        if (i % 2 || !(flags & ENTRY_SHARES_NAMES)) TRY(sdb__rdb_unpack_text(&r->pack, &texts[i]));
    TRY(sdb__rdb_unpack_number(&r->pack, &elements));
    if (flags & ENTRY_IS_DELETED) return SDB_OK;
    if (!entry_id_less(r->log.head.last_id, id)) return rdb_fail_malformed();
    if (r->log.head.bytes > r->call->reply->max_size)
        return FAIL(SDB_LIMIT, "the restored stream is larger than resp.max_reply (%zu bytes)",
                    r->call->reply->max_size);
    return sdb__topic_append(&r->log, id, texts, fields, &r->call->service->value);
}

static sdb_status restore_stream_node(struct stream_restore *r)
{
    const uint64_t before = r->log.head.messages;
    uint64_t entries, unused;
    sdb_slice base;

    TRY(sdb__rdb_take_string(r->call, r->input, &base));
    TRY(take_raw_id(&base, &r->base));
    TRY(sdb__rdb_take_pack(r->call, r->input, RDB_IN_LISTPACK, &r->pack));
    TRY(sdb__rdb_unpack_number(&r->pack, &entries));
    TRY(sdb__rdb_unpack_number(&r->pack, &unused)); /* the deleted entries */
    TRY(unpack_field_count(&r->pack, &r->shared_fields));
    TRY(sdb__resp_alloc(r->call, 2 * r->shared_fields, sizeof *r->shared, &r->shared));
    for (uint64_t i = 0; i < r->shared_fields; i++)
        TRY(sdb__rdb_unpack_text(&r->pack, &r->shared[2 * i]));
    TRY(sdb__rdb_unpack_number(&r->pack, &unused)); /* the terminator */
    while (r->pack.rest.size) TRY(restore_stream_entry(r));
    return !base.size && r->log.head.messages - before == entries ? SDB_OK : rdb_fail_malformed();
}

/* ---- groups ------------------------------------------------------------------------------- */

/* A payload lists a group's pending entries first, and then the ids that each consumer owns. */
struct group_restore {
    struct stream_group group;
    struct pending_entry *pending; /* ordered by id */
    uint64_t count, assigned;
};

static int compare_id_to_pending(const void *wanted, const void *pending)
{
    const struct entry_id a = *(const struct entry_id *)wanted;
    const struct entry_id b = ((const struct pending_entry *)pending)->id;

    return entry_id_less(b, a) - entry_id_less(a, b);
}

static sdb_status read_pending_list(struct stream_restore *r, struct group_restore *g)
{
    TRY(sdb__rdb_take_length(r->input, &g->count));
    if (g->count > r->input->size / RDB_ID_SIZE) return rdb_fail_malformed();
    TRY(sdb__resp_alloc(r->call, g->count, sizeof *g->pending, &g->pending));
    for (uint64_t i = 0; i < g->count; i++) {
        struct pending_entry *pending = &g->pending[i];
        struct topic_entry entry;
        sdb_status status;

        *pending = (struct pending_entry){0};
        TRY(take_raw_id(r->input, &pending->id));
        if (i && !entry_id_less(pending[-1].id, pending->id)) return rdb_fail_malformed();
        TRY(sdb__rdb_take_fixed(r->input, 8, &pending->record.delivered_ms));
        TRY(sdb__rdb_take_length(r->input, &pending->record.deliveries));
        status = sdb__xstream_find_entry(&r->log, pending->id, &entry);
        TRY(topic_errors_only(status));
        pending->record.offset = status == SDB_OK ? entry.offset : UINT64_MAX; /* it was deleted */
    }
    return SDB_OK;
}

static sdb_status assign_listed(struct stream_restore *r, struct group_restore *g, sdb_slice name)
{
    uint64_t count;

    TRY(sdb__rdb_take_length(r->input, &count));
    for (; count; count--, g->assigned++) {
        struct pending_entry *pending;
        struct entry_id id;

        TRY(take_raw_id(r->input, &id));
        pending = bsearch(&id, g->pending, g->count, sizeof *pending, compare_id_to_pending);
        if (!pending || pending->consumer.data) return rdb_fail_malformed();
        TRY(sdb__xgroup_assign(&g->group, pending, name));
        pending->consumer = name;
    }
    return SDB_OK;
}

static sdb_status restore_consumer(struct stream_restore *r, struct group_restore *g)
{
    uint64_t seen_ms, active_ms;
    sdb_slice name;

    TRY(sdb__rdb_take_string(r->call, r->input, &name));
    TRY(sdb__rdb_take_fixed(r->input, 8, &seen_ms));
    if (r->type >= RDB_STREAM_3) TRY(sdb__rdb_take_fixed(r->input, 8, &active_ms));
    TRY(sdb__xgroup_see_consumer(&g->group, name));
    TRY(assign_listed(r, g, name));
    if (seen_ms) g->group.consumer.seen_ms = seen_ms;
    return SDB_OK;
}

static sdb_status restore_group(struct stream_restore *r)
{
    uint64_t entries_read = UINT64_MAX, consumers;
    struct group_restore g = {0};
    sdb_slice name;

    TRY(sdb__rdb_take_string(r->call, r->input, &name));
    TRY(sdb__xgroup_open(r->call, r->call->args[1], name, &g.group));
    if (g.group.exists) return rdb_fail_malformed();
    TRY(take_entry_id(r->input, &g.group.record.last_id));
    if (r->type != RDB_STREAM_1) TRY(sdb__rdb_take_length(r->input, &entries_read));
    g.group.record.next_read = entries_read + 1;
    TRY(read_pending_list(r, &g));
    TRY(sdb__rdb_take_length(r->input, &consumers));
    for (; consumers; consumers--) TRY(restore_consumer(r, &g));
    /* The entries that XNACK has released. XPENDING shows them with an empty consumer name. */
    if (r->type >= RDB_STREAM_5) TRY(assign_listed(r, &g, RESP_EMPTY));
    g.group.has_new_consumer = false;
    return g.assigned == g.count ? sdb__xgroup_save(&g.group) : rdb_fail_malformed();
}

/* The state of XADD's option IDMP: two settings, the producers with their ids, and two counters. */
static sdb_status check_no_producers(sdb_slice *input)
{
    uint64_t producers, unused;

    for (int i = 0; i < 2; i++) TRY(sdb__rdb_take_length(input, &unused));
    TRY(sdb__rdb_take_length(input, &producers));
    if (producers) return FAIL(SDB_INVALID, "sdb cannot restore the idempotency IDs of a stream");
    for (int i = 0; i < 2; i++) TRY(sdb__rdb_take_length(input, &unused));
    return SDB_OK;
}

sdb_status sdb__rdb_restore_stream(struct resp_call *call, sdb_slice *input, enum rdb_type type)
{
    struct stream_restore r = {.call = call, .input = input, .type = type};
    struct partition_head *head = &r.log.head;
    const sdb_slice key = call->args[1];
    const sdb_status status = sdb__xstream_open(call, key, &r.log);
    struct entry_id id;
    uint64_t count;

    TRY(topic_errors_only(status));
    if (status != SDB_OK || r.log.topic.id)
        return FAIL(SDB_INVALID, "a topic named '%.*s' exists", QUOTE(key));
    TRY(sdb__xstream_create(call, key, &r.log));
    TRY(sdb__rdb_take_length(input, &count));
    for (; count; count--) TRY(restore_stream_node(&r));
    TRY(sdb__rdb_take_length(input, &count));
    TRY(take_entry_id(input, &id));
    if (count != head->messages || entry_id_less(id, head->last_id)) return rdb_fail_malformed();
    head->last_id = id;
    if (type != RDB_STREAM_1) {
        TRY(take_entry_id(input, &id)); /* the first entry's */
        TRY(take_entry_id(input, &head->max_deleted_id));
        TRY(sdb__rdb_take_length(input, &count));
        TRY(sdb__xstream_set_added(&r.log, count));
    }
    TRY(sdb__topic_save_head(&r.log));
    TRY(sdb__rdb_take_length(input, &count));
    for (; count; count--) TRY(restore_group(&r));
    return type >= RDB_STREAM_4 ? check_no_producers(input) : SDB_OK;
}
