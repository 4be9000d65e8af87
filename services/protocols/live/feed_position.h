/* SPDX-License-Identifier: Apache-2.0 */
/* feed_position.h: positions of a change feed that are valid on every node of a cluster. */
#ifndef SDB_SERVICES_PROTOCOLS_LIVE_FEED_POSITION_H
#define SDB_SERVICES_PROTOCOLS_LIVE_FEED_POSITION_H

#include "index/kv/recovery/db_history.h"

enum { FEED_MARKS_MAX = 512 };

/* Recent positions of this node with their LSNs, as a ring. Zero it before use. */
struct feed_marks {
    struct feed_mark {
        uint64_t position, lsn;
    } items[FEED_MARKS_MAX];
    uint64_t added;
};

/* The position that a client is given for a point in the history. */
uint64_t sdb__feed_position(const struct history_point *point);
/* False if the position is an LSN. */
bool sdb__feed_position_is_replicated(uint64_t position);
/* True if `a` is of a later commit than `b`. Both must be replicated. */
bool sdb__feed_position_is_after(uint64_t a, uint64_t b);

/* Remembers a point of a replicated database, in place of the oldest one. */
void sdb__feed_marks_add(struct feed_marks *marks, const struct history_point *point);
/* The latest mark that is not after `position`, or NULL. */
const struct feed_mark *sdb__feed_marks_find(const struct feed_marks *marks, uint64_t position);

#endif
