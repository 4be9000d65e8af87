/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cursor_batch.c: moving a cursor forward over many entries at once, to list or to count them.
 *
 * Idea: a batch is a run of ordinary entries from one source: the copied leaf (scan_step.c), or the
 *   transaction's own puts. It ends where the sources alternate or an entry needs more care. The
 *   caller then takes one step with sdb_cursor_next, and asks for the next batch.
 * Invariants: I1 a batch never fails; it may be empty. I2 it is noted in the read set as the same
 *   single steps would be.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/read/cursor.h"

enum { TAKEN_MOST = 128 };

/* Does the cursor give what the scan has in its copy, and nothing else? */
static bool is_plain(const sdb_cursor *c)
{
    return c->on_scan && c->direction && !cursor_has_own(c) && !c->scan.lsm && !c->scan.remote;
}

static bool goes_on_plainly(const sdb_cursor *c)
{
    return is_plain(c) && c->direction > 0 && c->where == AT_ENTRY;
}

/* How many of some keys, which are in order, come before the end of its range. */
static unsigned count_inside(const sdb_cursor *c, const sdb_slice *keys, unsigned count)
{
    if (!count || !cursor_is_outside(c, bytes_of(keys[count - 1]))) return count;
    for (unsigned low = 0; low < count;) {
        unsigned middle = (low + count) / 2;

        if (cursor_is_outside(c, bytes_of(keys[middle])))
            count = middle;
        else
            low = middle + 1;
    }
    return count;
}

/* Notes that `count` keys after `from`, up to and including `last`, were read. */
static void note_passed(const sdb_cursor *c, struct bytes from, struct bytes last, unsigned count)
{
    struct read_set *reads = &c->txn->reads;

    if (reads->sees) sdb__reads_see_steps(reads, c->keyspace->tree.id, from, last, (int)count);
    if (reads->active && !MUTANT(passed_keys_not_noted))
        sdb__reads_add(reads, c->keyspace->tree.id, from, READ_WITH, last);
}

unsigned sdb__cursor_take(sdb_cursor *c, sdb_slice *values, uint8_t (*keys)[8], unsigned most)
{
    struct bytes found[TAKEN_MOST];
    unsigned count;

    if (!goes_on_plainly(c)) return 0;
    count = sdb__scan_look(&c->scan, found, keys, most < TAKEN_MOST ? most : TAKEN_MOST);
    if (count && cursor_is_outside(c, (struct bytes){keys[count - 1], SHORT_KEY})) {
        for (unsigned i = 0; i < count; i++) values[i] = (sdb_slice){keys[i], SHORT_KEY};
        count = count_inside(c, values, count);
    }
    for (unsigned i = 0; i < count; i++) values[i] = slice_of(found[i]);
    if (!count) return 0;
    note_passed(c, view(&c->scan.key), (struct bytes){keys[count - 1], SHORT_KEY}, count);
    sdb__scan_pass(&c->scan, count);
    return count;
}

static bool may_pass(const sdb_cursor *c)
{
    return c->direction > 0 && c->where == AT_ENTRY;
}

unsigned sdb__cursor_list(sdb_cursor *c, sdb_slice *keys, sdb_slice *values, unsigned most,
                          uint8_t *room, size_t room_size)
{
    unsigned count;

    if (!may_pass(c) || !is_plain(c)) return 0;
    count = count_inside(c, keys, sdb__scan_list(&c->scan, keys, values, most, room, room_size));
    if (!count) return 0;
    note_passed(c, view(&c->scan.key), bytes_of(keys[count - 1]), count);
    sdb__scan_pass(&c->scan, count);
    return count;
}

/* Passes committed entries that come before the transaction's next own one. */
static unsigned skip_committed(sdb_cursor *c, unsigned most)
{
    const bool own = cursor_has_own(c);
    unsigned count;

    if (c->scan.lsm || c->scan.remote ||
        (own && writes_may_cover(&c->txn->writes, c->keyspace->tree.id)))
        return 0;
    count = sdb__scan_count(&c->scan, most, own ? &c->own.key : NULL);
    if (!count) return 0;
    sdb__scan_pass(&c->scan, count);
    /* the one step of sdb__scan_pass has left the key that it came from in `previous` */
    note_passed(c, view(&c->scan.previous), view(&c->scan.key), count);
    return count;
}

/* Whether the next own entry is a put in memory that fits into c->previous, inside the range. */
static inline bool is_own_plain(const sdb_cursor *c)
{
    const struct write_lookahead *own = &c->own;

    return own->has_entry && *write_entry_of(own->node)->link.at == OP_PUT &&
           own->key.size <= c->previous.capacity && !cursor_is_outside(c, own->key);
}

/* Passes own entries that come before the next committed one, or replace it. */
static unsigned skip_own(sdb_cursor *c, unsigned most)
{
    const struct buffer position = c->key;
    struct bytes last = {NULL, 0}, value;
    unsigned count = 0;

    if (!c->own.node || c->scan_status < SDB_OK) return 0;
    for (; count < most && is_own_plain(c); count++) {
        int order = c->scan_status == SDB_OK ? compare_keys(c->own.key, view(&c->scan.key)) : -1;

        if (order > 0 || (order == 0 && !sdb__scan_step(&c->scan, false, &value))) break;
        last = c->own.key;
        lookahead_pass(&c->own, false);
    }
    if (!count) return 0;
    note_passed(c, view(&position), last, count);
    c->key = c->previous;
    c->previous = position;
    c->key.size = last.size;
    if (last.size) memcpy(c->key.data, last.data, last.size);
    return count;
}

unsigned sdb__cursor_skip(sdb_cursor *c, unsigned most, sdb_slice *out_key)
{
    const bool own = cursor_has_own(c);
    unsigned count;

    if (!may_pass(c) || (own && !lookahead_is_valid(&c->own, &c->txn->writes))) return 0;
    count = c->on_scan ? skip_committed(c, most) : own ? skip_own(c, most) : 0;
    if (count) *out_key = slice_of(view(c->on_scan ? &c->scan.key : &c->key));
    return count;
}

bool sdb__cursor_holds(const sdb_cursor *c, const void *data)
{
    const struct scan *scan = &c->scan;

    return is_plain(c) && sdb__scan_can_step(scan, c->direction < 0) &&
           (uintptr_t)data - (uintptr_t)scan->leaf.node.data < scan->leaf.node.size;
}

sdb_status sdb_count(sdb_txn *txn, sdb_keyspace *keyspace, const sdb_range *range,
                     uint64_t *out_count)
{
    sdb_cursor *cursor;
    uint64_t count = 0;
    sdb_slice key;
    sdb_status status;

    if (!out_count) return FAIL(SDB_INVALID, "sdb_count: out_count is NULL");
    TRY(sdb_cursor_open(txn, keyspace, range, &cursor));
    while ((status = sdb_cursor_next(cursor, &key, NULL)) == SDB_OK)
        count += 1 + sdb__cursor_skip(cursor, UINT16_MAX, &key);
    sdb_cursor_close(cursor);
    if (status != SDB_END) return status;
    *out_count = count;
    return SDB_OK;
}
