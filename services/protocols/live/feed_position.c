/* SPDX-License-Identifier: Apache-2.0 */
/*
 * feed_position.c: positions of a change feed that are valid on every node of a cluster.
 *
 * Each node has its own LSNs, so a replicated database names a commit by what all nodes share: its
 * sequence number, and its checksum, which covers the whole history before it. A restore, a forced
 * new cluster or a promotion that loses commits reuses sequence numbers with other checksums.
 *
 *     bits 19...52   the sequence number, modulo 2^34
 *     bits 0...18    bits of the checksum; bit 2 is always set, which it never is in an LSN
 *
 * To resume, a node reads its log from the nearest earlier mark until it finds that commit.
 */
#include "services/protocols/live/feed_position.h"

#include "engine/base/mutant.h"

#define CHECKSUM_BITS 19
#define CHECKSUM_MASK ((UINT64_C(1) << CHECKSUM_BITS) - 1)
#define SEQUENCE_MASK ((UINT64_C(1) << 34) - 1)
#define REPLICATED_BIT UINT64_C(4)

uint64_t sdb__feed_position(const struct history_point *point)
{
    const uint64_t checksum = MUTANT(feed_position_lacks_checksum) ? 0 : point->checksum;

    if (!point->is_replicated) return point->lsn;
    return (point->sequence & SEQUENCE_MASK) << CHECKSUM_BITS | (checksum & CHECKSUM_MASK) |
           REPLICATED_BIT;
}

bool sdb__feed_position_is_replicated(uint64_t position)
{
    return (position & REPLICATED_BIT) && position >> CHECKSUM_BITS <= SEQUENCE_MASK;
}

bool sdb__feed_position_is_after(uint64_t a, uint64_t b)
{
    const uint64_t distance = ((a >> CHECKSUM_BITS) - (b >> CHECKSUM_BITS)) & SEQUENCE_MASK;

    return distance && distance <= SEQUENCE_MASK / 2;
}

void sdb__feed_marks_add(struct feed_marks *marks, const struct history_point *point)
{
    if (!point->is_replicated) return;
    marks->items[marks->added++ % FEED_MARKS_MAX] =
        (struct feed_mark){sdb__feed_position(point), point->lsn};
}

const struct feed_mark *sdb__feed_marks_find(const struct feed_marks *marks, uint64_t position)
{
    for (uint64_t age = 1; age <= marks->added && age <= FEED_MARKS_MAX; age++) {
        const struct feed_mark *mark = &marks->items[(marks->added - age) % FEED_MARKS_MAX];

        if (!sdb__feed_position_is_after(mark->position, position)) return mark;
    }
    return NULL;
}
