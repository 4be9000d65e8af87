/* SPDX-License-Identifier: Apache-2.0 */
/* replication_probe.h: an entry that shows whether a follower knows some file features. */
#ifndef SDB_INDEX_KV_REPLICATION_PROBE_H
#define SDB_INDEX_KV_REPLICATION_PROBE_H

#include <sdb/replication.h>

enum { PROBE_ENTRY_BYTES = 64 };

struct probe_entry {
    uint64_t term, sequence, checksum; /* of the follower's last commit */
    uint32_t features;
};

/*
 * Encodes the empty first entry of a commit that has no further ones. A follower accepts it only if
 * it knows the features, and drops it with the next commit. The result is in `room`.
 */
sdb_slice sdb__replication_probe_entry(const struct probe_entry *probe,
                                       uint8_t room[PROBE_ENTRY_BYTES], uint64_t *out_checksum);

#endif
