/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rdb.h: Redis's serialization of one value (RDB), which DUMP writes and RESTORE reads.
 *
 * A payload is a type byte, the value, a version (u16) and a CRC-64. The writer uses the plain
 * encodings, which Redis converts as it loads them. The reader also knows the packed ones.
 */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_TYPES_RDB_H
#define SDB_SERVICES_PROTOCOLS_RESP_TYPES_RDB_H

#include "services/protocols/resp/resp_store.h"

enum rdb_type {
    RDB_STRING = 0, RDB_LIST = 1, RDB_SET = 2, RDB_HASH = 4, RDB_ZSET = 5, RDB_INTSET = 11,
    RDB_ZSET_ZIPLIST = 12, RDB_HASH_ZIPLIST = 13, RDB_LIST_ZIPLISTS = 14, RDB_STREAM_1 = 15,
    RDB_HASH_LISTPACK = 16, RDB_ZSET_LISTPACK = 17, RDB_LIST_LISTPACKS = 18, RDB_STREAM_2 = 19,
    RDB_SET_LISTPACK = 20, RDB_STREAM_3 = 21, RDB_VALKEY_EXPIRING_HASH = 22,
    RDB_EXPIRING_HASH = 24, RDB_EXPIRING_HASH_LISTPACK = 25, RDB_STREAM_4 = 26, RDB_STREAM_5 = 27
};

/* From this version on, the types after RDB_STREAM_3 are Valkey's, and differ from Redis's. */
enum { VERSION_OF_VALKEY_9 = 80 };
/* Valkey puts 8 bytes after the value of each field: a Unix time in milliseconds, or this. */
#define VALKEY_NO_EXPIRY UINT64_MAX

enum { RDB_FOOTER_SIZE = 10, RDB_ID_SIZE = 16, RDB_LENGTH_32 = 0x80, RDB_LENGTH_64 = 0x81 };
enum { LISTPACK_HEAD = 6, LISTPACK_STRING_32 = 0xf0, LISTPACK_INT_64 = 0xf4, PACK_END = 0xff };

static inline sdb_status rdb_fail_malformed(void)
{
    (void)FAIL(SDB_INVALID, "Bad data format");
    return SDB_INVALID;
}

/* Each element of a listpack ends with its size, in this many bytes. */
static inline unsigned listpack_trailer_size(uint64_t size)
{
    return 1U + (size > 127) + (size >= 16383) + (size >= 2097151) + (size >= 268435455);
}

/* ---- rdb_decode.c: these take from the start of *input, or fail with SDB_INVALID ---------- */

uint64_t sdb__rdb_checksum(sdb_slice bytes);
sdb_status sdb__rdb_take_bytes(sdb_slice *input, uint64_t size, sdb_slice *out_bytes);
/* A little-endian number of 1 to 8 bytes. */
sdb_status sdb__rdb_take_fixed(sdb_slice *input, unsigned size, uint64_t *out_number);
sdb_status sdb__rdb_take_length(sdb_slice *input, uint64_t *out_length);
/* The text is valid until the command ends. */
sdb_status sdb__rdb_take_string(struct resp_call *call, sdb_slice *input, sdb_slice *out_text);

enum rdb_packing { RDB_UNPACKED, RDB_IN_LISTPACK, RDB_IN_ZIPLIST, RDB_IN_INTSET };

/* The elements that are packed into one string. */
struct rdb_pack {
    struct resp_call *call;
    enum rdb_packing packing;
    sdb_slice rest; /* empty after the last element */
    unsigned width; /* of an intset's numbers */
};

sdb_status sdb__rdb_take_pack(struct resp_call *call, sdb_slice *input, enum rdb_packing packing,
                              struct rdb_pack *out_pack);
sdb_status sdb__rdb_unpack_text(struct rdb_pack *pack, sdb_slice *out_text);
sdb_status sdb__rdb_unpack_number(struct rdb_pack *pack, uint64_t *out_number);

/* ---- rdb_dump.c and rdb_restore_stream.c -------------------------------------------------- */

sdb_status sdb__resp_dump(struct resp_call *call);
/* Creates the stream args[1], which must not exist. */
sdb_status sdb__rdb_restore_stream(struct resp_call *call, sdb_slice *input, enum rdb_type type);

#endif
