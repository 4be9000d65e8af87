/* SPDX-License-Identifier: Apache-2.0 */
/* load_record.h: reads the value of an OP_LOAD. load.c describes the format. */
#ifndef SDB_INDEX_KV_EXTRAS_LOAD_RECORD_H
#define SDB_INDEX_KV_EXTRAS_LOAD_RECORD_H

#include "engine/base/bytes.h"
#include "index/kv/writeset/ops.h"

struct load_record {
    uint64_t id;           /* which the catalog entries of its tables have too */
    uint64_t first_expiry; /* 0: no key expires */
    size_t table_count;
    const uint8_t *next;
};

/* Returns false if `value` is malformed, or has no table. */
bool sdb__load_record_parse(struct bytes value, struct load_record *out);

/* Returns the next table, for sdb__lsm_read. Call it at most `table_count` times. */
static inline struct bytes load_record_next(struct load_record *record)
{
    const struct bytes entry = {record->next + 2, get_u16(record->next)};

    record->next = entry.data + entry.size;
    return entry;
}

#endif
