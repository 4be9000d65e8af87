/* SPDX-License-Identifier: Apache-2.0 */
/* redis_format.h: how Redis keys are stored, as docs/format/redis.md specifies. */
#ifndef SDB_SERVICES_KINDS_REDIS_FORMAT_H
#define SDB_SERVICES_KINDS_REDIS_FORMAT_H

#include <sdb/kv.h>
#include <stdbool.h>

#include "engine/base/bytes.h"

#define RESP_PRIVATE_PREFIX "sdb/resp1/"
#define RESP_SHARED_KEYSPACE "sdb/resp-shared"

/* The first byte of a key of a private keyspace. */
enum resp_tag {
    RESP_TAG_HEADER = 'h',
    RESP_TAG_FIELD = 'f',
    RESP_TAG_LIMITER = 't',
    RESP_TAG_MEMBER = 'm',
    RESP_TAG_LAST_ID = 'n',
    RESP_TAG_DUE = 'x',
    RESP_TAG_EXPIRY = 'y'
};

/* The same for the shared keyspace. */
enum { RESP_TAG_CONFIG = 'c', RESP_TAG_SCRIPT = 's' };

enum resp_type {
    RESP_NONE, RESP_STRING, RESP_HASH, RESP_STREAM, RESP_LIST, RESP_UNSORTED_SET, RESP_SORTED_SET,
    RESP_TYPE_COUNT
};

/* The byte after a member's id. The sections from 1 to RESP_HEIGHT_MAX are the rank index. */
enum { RESP_SECTION_MEMBERS = 0, RESP_HEIGHT_MAX = 16, RESP_SECTION_SCORES = 's' };
/* Of a hash: the expiry of a field by its name, and the fields by their expiry. */
enum { RESP_SECTION_EXPIRIES = 'e', RESP_SECTION_DEADLINES = 'd', RESP_TIME_SIZE = 8 };

enum {
    RESP_SHORT_HEADER_SIZE = 16,
    RESP_HEADER_SIZE = 50,
    RESP_EXTENDED_HEADER_SIZE = 74,
    RESP_FIELD_PREFIX_SIZE = 5,
    RESP_MEMBER_PREFIX_SIZE = 10,
    RESP_SCORE_SIZE = 8,
    RESP_CHUNK_SIZE = 1024
};

/* What a key holds. */
struct resp_entry {
    enum resp_type type;
    sdb_slice key;
    sdb_slice value;  /* of a plain string; valid until the next read or change */
    uint64_t count;   /* of members, or of a string's bytes */
    uint64_t changes; /* differs after each change */
    uint64_t id;      /* of its members; 0 for a plain string, a small hash or a stream */
    /* The rest needs an id. */
    uint64_t first; /* a list's first position, or the nodes on the top level of a rank index */
    uint64_t bytes; /* of all members */
    uint64_t expiry_ms;
    unsigned height; /* of the rank index */
    /* Of a hash. Like `count`, these include expired fields until they are removed. */
    uint64_t expiring_fields, first_field_ms, last_field_ms;
};

static inline const char *resp_type_name(enum resp_type type)
{
    static const char *const names[] = {"none", "string", "hash", "stream", "list", "set", "zset"};

    return names[type];
}

static inline void resp_put_ordered(uint8_t *to, uint64_t number)
{
    put_u64(to, __builtin_bswap64(number));
}

static inline uint64_t resp_get_ordered(const void *from)
{
    return __builtin_bswap64(get_u64(from));
}

/* The bytes sort as the scores do. -0 becomes 0. */
static inline void resp_put_score(uint8_t to[RESP_SCORE_SIZE], double score)
{
    uint64_t bits = 0;

    if (score != 0) memcpy(&bits, &score, sizeof bits);
    resp_put_ordered(to, bits >> 63 ? ~bits : bits | UINT64_C(1) << 63);
}

static inline double resp_get_score(const void *from)
{
    uint64_t bits = resp_get_ordered(from);
    double score;

    bits = bits >> 63 ? bits & INT64_MAX : ~bits;
    memcpy(&score, &bits, sizeof score);
    return score;
}

static inline void resp_put_member_prefix(uint8_t to[RESP_MEMBER_PREFIX_SIZE], uint64_t id,
                                          unsigned section)
{
    to[0] = RESP_TAG_MEMBER;
    resp_put_ordered(to + 1, id);
    to[9] = (uint8_t)section;
}

/* The earlier of two expiries, where 0 means never. */
static inline uint64_t resp_earlier_expiry(uint64_t a_ms, uint64_t b_ms)
{
    return !a_ms || (b_ms && b_ms < a_ms) ? b_ms : a_ms;
}

/* A hash also ends with its last field. */
static inline uint64_t resp_header_expiry(const struct resp_entry *entry)
{
    return resp_earlier_expiry(entry->expiry_ms,
                               entry->expiring_fields == entry->count ? entry->last_field_ms : 0);
}

static inline bool resp_has_expired_fields(const struct resp_entry *entry, uint64_t now_ms)
{
    return entry->first_field_ms && entry->first_field_ms <= now_ms;
}

/* Gives entry->count without the fields that have expired. */
static inline sdb_status resp_count_live(sdb_txn *txn, sdb_keyspace *keyspace,
                                         const struct resp_entry *entry, uint64_t now_ms,
                                         uint64_t *out_count)
{
    uint8_t end[RESP_MEMBER_PREFIX_SIZE + RESP_TIME_SIZE];
    const sdb_slice upper = {end, sizeof end};
    const sdb_range range = {.prefix = {end, RESP_MEMBER_PREFIX_SIZE}, .upper = &upper};
    sdb_status status = SDB_OK;
    uint64_t expired = 0;

    if (resp_has_expired_fields(entry, now_ms)) {
        resp_put_member_prefix(end, entry->id, RESP_SECTION_DEADLINES);
        resp_put_ordered(end + RESP_MEMBER_PREFIX_SIZE, now_ms + 1);
        status = sdb_count(txn, keyspace, &range, &expired);
    }
    *out_count = entry->count - expired;
    return status;
}

/* Returns the size. */
static inline size_t resp_encode_header(const struct resp_entry *entry,
                                        uint8_t to[RESP_EXTENDED_HEADER_SIZE])
{
    const uint64_t numbers[] = {entry->count, entry->changes, entry->id,
                                entry->first, entry->bytes,   entry->expiry_ms};

    for (size_t i = 0; i < 6; i++) put_u64(to + 8 * i, numbers[i]);
    to[48] = (uint8_t)entry->type;
    to[49] = (uint8_t)entry->height;
    if (!entry->expiring_fields) return entry->id ? RESP_HEADER_SIZE : RESP_SHORT_HEADER_SIZE;
    put_u64(to + 50, entry->expiring_fields);
    put_u64(to + 58, entry->first_field_ms);
    put_u64(to + 66, entry->last_field_ms);
    return RESP_EXTENDED_HEADER_SIZE;
}

/* Returns false if the header is damaged. */
static inline bool resp_decode_header(sdb_slice key, sdb_slice header, struct resp_entry *out)
{
    const uint8_t *from = header.data;

    *out = (struct resp_entry){.type = RESP_HASH, .key = key, .value = {"", 0}};
    if (header.size == RESP_EXTENDED_HEADER_SIZE) {
        out->expiring_fields = get_u64(from + 50);
        out->first_field_ms = get_u64(from + 58);
        out->last_field_ms = get_u64(from + 66);
        if (from[48] != RESP_HASH || !out->expiring_fields || !out->first_field_ms) return false;
    } else if (header.size != RESP_SHORT_HEADER_SIZE && header.size != RESP_HEADER_SIZE) {
        return false;
    }
    out->count = get_u64(from);
    out->changes = get_u64(from + 8);
    if (header.size == RESP_SHORT_HEADER_SIZE) return out->count > 0;
    out->id = get_u64(from + 16);
    out->first = get_u64(from + 24);
    out->bytes = get_u64(from + 32);
    out->expiry_ms = get_u64(from + 40);
    out->height = from[49];
    if (from[48] == RESP_NONE || from[48] == RESP_STREAM || from[48] >= RESP_TYPE_COUNT)
        return false;
    out->type = (enum resp_type)from[48];
    return out->count && out->count <= INT64_MAX && out->id && out->height <= RESP_HEIGHT_MAX;
}

#endif
