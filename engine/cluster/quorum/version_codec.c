/* SPDX-License-Identifier: Apache-2.0 */
/* version_codec.c: encodes and validates version sets and contexts (docs/format/sync.md). */
#include <sdb/crdt.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/cluster/clock/vector_clock.h"
#include "engine/cluster/quorum/version_set.h"
#include "engine/text/hex.h"

enum { KEY_SHOWN_MAX = 64, CHECKSUM_SIZE = 4 };
enum { CONTEXT_BYTES_MAX = (SDB_VCLOCK_ACTORS_MAX + 1) * 2 * VARINT_MAX };

sdb_status sdb__slice_keep(struct arena *arena, sdb_slice *slice)
{
    char *copy = sdb__arena_alloc(arena, slice->size + 1);

    if (!copy) return SDB_NOMEM;
    if (slice->size) memcpy(copy, slice->data, slice->size);
    copy[slice->size] = '\0';
    slice->data = copy;
    return SDB_OK;
}

sdb_status sdb__writer_keep(struct arena *arena, struct varint_writer *writer, sdb_slice *out)
{
    sdb_slice bytes = {writer->bytes.data, writer->bytes.size};
    const sdb_status status = writer->status ? writer->status : sdb__slice_keep(arena, &bytes);

    if (status == SDB_OK) *out = bytes;
    sdb__buffer_done(writer->allocator, &writer->bytes);
    return status;
}

sdb_status sdb__message_end(const struct varint_reader *reader)
{
    return varint_is_complete(reader) ? SDB_OK : FAIL(SDB_INVALID, "malformed replication message");
}

sdb_slice sdb__key_read(struct varint_reader *reader)
{
    const sdb_slice key = sdb__varint_read_string(reader);

    varint_require(reader, key.size <= SDB_VERSIONED_KEY_MAX);
    return reader->failed ? (sdb_slice){"", 0} : key;
}

sdb_status sdb__key_error(sdb_status status, sdb_slice key)
{
    char shown[KEY_SHOWN_MAX + 1] = "";

    if (status >= SDB_OK) return status;
    for (size_t i = 0; i < key.size && i < KEY_SHOWN_MAX; i++) {
        shown[i] = ((const char *)key.data)[i];
        if (!ascii_is_print(shown[i])) shown[i] = '?';
    }
    (void)sdb__status_add(status, "key \"%s%s\"", shown, key.size > KEY_SHOWN_MAX ? "..." : "");
    return status;
}

sdb_status sdb__sibling_check(sdb_conflict_policy policy, sdb_slice key, const sdb_sibling *content,
                              size_t value_max)
{
    if (key.size > SDB_VERSIONED_KEY_MAX)
        return FAIL(SDB_LIMIT, "a replicated key can have at most %d bytes, got %zu",
                    SDB_VERSIONED_KEY_MAX, key.size);
    if (content->is_deleted) return SDB_OK;
    if (content->value.size > value_max)
        return FAIL(SDB_LIMIT, "a replicated value can have at most %zu bytes, got %zu", value_max,
                    content->value.size);
    return policy == SDB_POLICY_CRDT ? sdb_crdt_validate(content->value, NULL) : SDB_OK;
}

void sdb__sibling_write(struct varint_writer *writer, const sdb_sibling *content)
{
    sdb__varint_write(writer, content->timestamp);
    sdb__varint_write(writer, content->is_deleted);
    if (content->is_deleted) return;
    sdb__varint_write(writer, content->expiry_ms);
    sdb__varint_write_string(writer, content->value);
}

sdb_sibling sdb__sibling_read(struct varint_reader *reader)
{
    sdb_sibling content = {.timestamp = sdb__varint_read(reader, TIMESTAMP_MAX)};

    content.is_deleted = sdb__varint_read(reader, 1);
    if (content.is_deleted) return content;
    content.expiry_ms = sdb__varint_read(reader, UINT64_MAX);
    content.value = sdb__varint_read_string(reader);
    return content;
}

static void write_dot(struct varint_writer *writer, sdb_dot dot, uint64_t timestamp)
{
    if (dot.counter > SDB_DOT_COUNTER_MAX || timestamp > TIMESTAMP_MAX)
        writer->status = FAIL(SDB_LIMIT, "the clock of the key has reached its maximum");
    sdb__varint_write(writer, dot.actor);
    sdb__varint_write(writer, dot.counter);
}

static sdb_dot read_dot(struct varint_reader *reader)
{
    sdb_dot dot = {.actor = sdb__varint_read(reader, UINT64_MAX)};

    dot.counter = sdb__varint_read(reader, SDB_DOT_COUNTER_MAX);
    varint_require(reader, dot.actor && dot.counter);
    return dot;
}

sdb_status sdb__vset_encode(struct arena *arena, const struct version_set *set, sdb_slice *out)
{
    struct varint_writer writer = {.allocator = arena->allocator};

    if (set->count) {
        sdb__varint_write(&writer, set->history_count);
        sdb__varint_write(&writer, set->count);
    }
    for (size_t i = 0; i < set->history_count; i++) {
        write_dot(&writer, set->history[i].dot, set->history[i].timestamp);
        sdb__varint_write(&writer, set->history[i].timestamp);
    }
    for (size_t i = 0; i < set->count; i++) {
        write_dot(&writer, set->versions[i].dot, set->versions[i].content.timestamp);
        sdb__sibling_write(&writer, &set->versions[i].content);
    }
    if (writer.bytes.size > VERSION_SET_BYTES_MAX)
        writer.status = FAIL(SDB_LIMIT, "the siblings of a key can have at most %d bytes together",
                             VERSION_SET_BYTES_MAX);
    return sdb__writer_keep(arena, &writer, out);
}

sdb_status sdb__vset_decode(struct version_rules rules, sdb_slice bytes,
                            struct version_set *out_set)
{
    const bool keeps_last = rules.policy == SDB_POLICY_LAST_WRITER;
    struct varint_reader reader = {.rest = bytes};
    struct version_set set = {0};

    *out_set = set;
    if (!bytes.size) return SDB_OK;
    set.history_count = (size_t)sdb__varint_read(&reader, keeps_last ? 0 : HISTORY_MAX);
    set.count = (size_t)sdb__varint_read(&reader, VERSIONS_MAX);
    set.history = sdb__arena_alloc(rules.arena, (set.history_count + 1) * sizeof *set.history);
    set.versions = sdb__arena_alloc(rules.arena, (set.count + 1) * sizeof *set.versions);
    if (!set.history || !set.versions) return SDB_NOMEM;
    for (size_t i = 0; i < set.history_count; i++) {
        set.history[i].dot = read_dot(&reader);
        set.history[i].timestamp = sdb__varint_read(&reader, TIMESTAMP_MAX);
        varint_require(&reader, !i || set.history[i - 1].dot.actor < set.history[i].dot.actor);
    }
    for (size_t i = 0; i < set.count; i++) {
        const sdb_dot dot = read_dot(&reader);

        set.versions[i] = (struct key_version){dot, sdb__sibling_read(&reader)};
        varint_require(&reader, dot.counter > sdb__vset_superseded(&set, dot.actor));
        if (!i) continue;
        varint_require(&reader, sdb__vset_compare(&set.versions[i - 1], &set.versions[i]) < 0);
        varint_require(&reader, !keeps_last || !newest_timestamp(&set));
    }
    if (!varint_is_complete(&reader) || !set.count || bytes.size > VERSION_SET_BYTES_MAX)
        return FAIL(SDB_INVALID, "malformed version set");
    *out_set = set;
    return SDB_OK;
}

sdb_status sdb__vset_receive(struct version_rules rules, sdb_slice bytes,
                             struct version_set *out_set)
{
    TRY(sdb__vset_decode(rules, bytes, out_set));
    for (size_t i = 0; i < out_set->count; i++)
        TRY(sdb__sibling_check(rules.policy, (sdb_slice){NULL, 0}, &out_set->versions[i].content,
                               VERSION_SET_BYTES_MAX));
    return SDB_OK;
}

static uint32_t context_checksum(sdb_slice key, const uint8_t *clock, size_t size)
{
    return (uint32_t)sdb__digest(clock, size, sdb__digest(key.data, key.size, 0));
}

sdb_status sdb__context_format(struct arena *arena, sdb_slice key, const struct version_set *set,
                               const char **out_text)
{
    struct varint_writer writer = {.allocator = arena->allocator};
    uint8_t checksum[CHECKSUM_SIZE];
    sdb_slice bytes = {NULL, 0};
    sdb_vclock clock;
    char *text;

    TRY(sdb__vset_clock(set, &clock));
    sdb__vclock_write(&writer, &clock);
    put_u32(checksum, context_checksum(key, writer.bytes.data, writer.bytes.size));
    sdb__varint_write_raw(&writer, checksum, sizeof checksum);
    TRY(sdb__writer_keep(arena, &writer, &bytes));
    *out_text = text = sdb__arena_alloc(arena, 2 * bytes.size + 1);
    if (!text) return SDB_NOMEM;
    hex_encode(bytes.data, bytes.size, text);
    return SDB_OK;
}

sdb_status sdb__context_parse(sdb_slice key, const char *text, sdb_vclock *out_clock)
{
    uint8_t bytes[CONTEXT_BYTES_MAX];
    size_t size = strspn(text, HEX_LOWER) / 2;

    if (text[2 * size] || size <= CHECKSUM_SIZE || size > sizeof bytes)
        return FAIL(SDB_INVALID, "malformed context");
    hex_decode(text, 2 * size, bytes);
    size -= CHECKSUM_SIZE;
    if (get_u32(bytes + size) != context_checksum(key, bytes, size))
        return FAIL(SDB_INVALID, "the context does not come from a read of this key");
    return sdb_vclock_decode((sdb_slice){bytes, size}, out_clock);
}
