/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ids.c
 *
 * Idea: each identifier is the last one and a bit, or the time if that is more.
 *
 *     uuid7      ms 48 │ 7 │ count 12 │ 10 │ count 20 │ chance 42
 *     ulid       ms 48 │ chance 80, plus 1 within a millisecond
 *     snowflake  0 │ ms since 2020 41 │ machine 10 │ count 12
 *
 * Invariants: I1 each is greater than the one before. I2 two generators with different machines
 *   never make the same snowflake. I3 in a new millisecond the uuid's count begins in its lower
 *   half, so that 2^31 fit behind it.
 * Source: RFC 9562, 6.2, method 1, with the count as wide as method 2 would have it; ulid/spec,
 *   whose overflow is an error there and goes on into the time here; Twitter's Snowflake, 2010.
 * Not here: versions 1, 6 and 8, which are read but not made.
 */
#include "engine/base/ids.h"

#include <pthread.h>
#include <string.h>
#include <time.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/fork_watch.h"
#include "engine/base/md.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

#define EPOCH_MS UINT64_C(1577836800000) /* 2020-01-01 */

enum { COUNT_BITS = 12, MACHINE_BITS = 10 };

/* ---- steps -------------------------------------------------------------------------------- */

static void put_ms(uint64_t ms, sdb_id *id)
{
    for (unsigned i = 0; i < 6; i++) id->bytes[i] = (uint8_t)(ms >> (40 - 8 * i));
}

static uint64_t take_ms(const sdb_id *id)
{
    uint64_t ms = 0;

    for (unsigned i = 0; i < 6; i++) ms = ms << 8 | id->bytes[i];
    return ms;
}

void sdb__uuid7_pack(uint64_t ms, uint32_t count, const uint8_t random[16], sdb_id *out)
{
    memcpy(out->bytes, random, sizeof out->bytes);
    put_ms(ms, out);
    out->bytes[6] = (uint8_t)(0x70 | count >> 28);
    out->bytes[7] = (uint8_t)(count >> 20);
    out->bytes[8] = (uint8_t)(0x80 | (count >> 14 & 0x3f));
    out->bytes[9] = (uint8_t)(count >> 6);
    out->bytes[10] = (uint8_t)(count << 2 | (random[10] & 3));
}

void sdb__uuid7_next(struct id_state *s, uint64_t now_ms, const uint8_t random[16], sdb_id *out)
{
    if (now_ms > s->uuid_ms || (now_ms < s->uuid_ms && MUTANT(uuid_follows_the_clock_back))) {
        s->uuid_ms = now_ms;
        s->uuid_count = get_u32(random) & INT32_MAX;
    } else if (++s->uuid_count == 0) {
        s->uuid_ms++;
    }
    sdb__uuid7_pack(s->uuid_ms, s->uuid_count, random, out);
}

void sdb__ulid_next(struct id_state *s, uint64_t now_ms, const uint8_t random[16], sdb_id *out)
{
    if (now_ms > take_ms(&s->ulid)) {
        memcpy(s->ulid.bytes, random, sizeof s->ulid.bytes);
        put_ms(now_ms, &s->ulid);
    } else {
        for (unsigned i = sizeof s->ulid.bytes; i-- && ++s->ulid.bytes[i] == 0;) continue;
    }
    *out = s->ulid;
}

bool sdb__snowflake_next(struct id_state *s, uint64_t now_ms, unsigned machine, uint64_t *out)
{
    uint64_t now = (now_ms > EPOCH_MS ? now_ms - EPOCH_MS : 0) << COUNT_BITS;
    uint64_t next = now > s->snowflake ? now : s->snowflake + 1;

    if (next >> COUNT_BITS > now >> COUNT_BITS) {
        *out = (next >> COUNT_BITS) + EPOCH_MS;
        return false;
    }
    s->snowflake = next;
    *out = next >> COUNT_BITS << (COUNT_BITS + MACHINE_BITS) | (uint64_t)machine << COUNT_BITS |
           (next & ((1 << COUNT_BITS) - 1));
    return true;
}

/* ---- generators --------------------------------------------------------------------------- */

struct sdb_ids {
    const sdb_allocator *allocator;
    unsigned machine;
    pthread_mutex_t lock; /* what follows */
    struct id_state state;
    uint8_t chance[256];  /* asking the system costs much more than what it gives */
    unsigned left;        /* bytes of it that nobody has had */
    unsigned fork_depth;  /* of the process that filled it */
};

static uint64_t unix_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

sdb_status sdb_ids_new(const sdb_allocator *allocator, unsigned machine, sdb_ids **out_ids)
{
    sdb_ids *ids;
    uint64_t last;

    if (!out_ids) return FAIL(SDB_INVALID, "sdb_ids_new: out_ids is NULL");
    if (machine > SDB_MACHINE_MOST)
        return FAIL(SDB_INVALID, "machine id %u exceeds the maximum of %d", machine,
                    SDB_MACHINE_MOST);
    if (!allocator) allocator = &sdb__mem_default;
    ids = sdb__mem_zalloc(allocator, 1, sizeof *ids);
    if (!ids) return SDB_NOMEM;
    ids->allocator = allocator;
    ids->machine = machine;
    /* the first is of the next millisecond: another generator may have had this one */
    (void)sdb__snowflake_next(&ids->state, unix_ms(), machine, &last);
    ids->state.snowflake |= (1 << COUNT_BITS) - 1;
    (void)pthread_mutex_init(&ids->lock, NULL);
    *out_ids = ids;
    return SDB_OK;
}

void sdb_ids_free(sdb_ids *ids)
{
    if (!ids) return;
    (void)pthread_mutex_destroy(&ids->lock);
    sdb__mem_free(ids->allocator, ids);
}

static void fill_locked(sdb_ids *ids, uint8_t random[16])
{
    if (ids->fork_depth != sdb__fork_depth()) { /* the parent uses the same bytes */
        ids->fork_depth = sdb__fork_depth();
        ids->left = 0;
    }
    if (!ids->left) sdb__random_fill(ids->chance, ids->left = sizeof ids->chance);
    ids->left -= 16;
    memcpy(random, ids->chance + ids->left, 16);
    memset(ids->chance + ids->left, 0, 16);
}

/* Makes a UUID of 16 bytes. */
static void stamp(const uint8_t bytes[16], unsigned version, sdb_id *out)
{
    memcpy(out->bytes, bytes, sizeof out->bytes);
    out->bytes[6] = (uint8_t)(version << 4 | (out->bytes[6] & 0x0f));
    out->bytes[8] = (uint8_t)(0x80 | (out->bytes[8] & 0x3f));
}

void sdb_uuid4_make(sdb_ids *ids, sdb_id *out)
{
    uint8_t random[16];

    (void)pthread_mutex_lock(&ids->lock);
    fill_locked(ids, random);
    (void)pthread_mutex_unlock(&ids->lock);
    stamp(random, 4, out);
}

void sdb_uuid5_make(const sdb_id *space, const void *name, size_t size, sdb_id *out)
{
    uint8_t digest[SHA1_SIZE];

    sdb__sha1(space->bytes, sizeof space->bytes, name, size, digest);
    stamp(digest, 5, out);
}

void sdb_uuid3_make(const sdb_id *space, const void *name, size_t size, sdb_id *out)
{
    uint8_t digest[MD5_SIZE];

    sdb__md5(space->bytes, sizeof space->bytes, name, size, digest);
    stamp(digest, 3, out);
}

typedef void (*next_fn)(struct id_state *state, uint64_t now_ms, const uint8_t random[16],
                        sdb_id *out_id);

static void make(sdb_ids *ids, next_fn next, sdb_id *out)
{
    uint8_t random[16];

    (void)pthread_mutex_lock(&ids->lock);
    fill_locked(ids, random);
    next(&ids->state, unix_ms(), random, out);
    (void)pthread_mutex_unlock(&ids->lock);
}

void sdb_uuid7_make(sdb_ids *ids, sdb_id *out)
{
    make(ids, sdb__uuid7_next, out);
}

void sdb_ulid_make(sdb_ids *ids, sdb_id *out)
{
    make(ids, sdb__ulid_next, out);
}

sdb_status sdb_snowflake_make(sdb_ids *ids, uint64_t *out_id)
{
    for (;;) {
        uint64_t now, id;
        bool made;

        (void)pthread_mutex_lock(&ids->lock);
        now = unix_ms();
        made = sdb__snowflake_next(&ids->state, now, ids->machine, &id);
        (void)pthread_mutex_unlock(&ids->lock);
        if (made) {
            *out_id = id;
            return SDB_OK;
        }
        if (id - now > SDB_SNOWFLAKE_WAIT_MS)
            return FAIL(
                SDB_BUSY,
                "the clock moved backwards: it is %llu ms earlier than the last snowflake id",
                (unsigned long long)(id - now));
        sdb__clock_sleep_ns(100000);
    }
}

/* ---- what is in them ---------------------------------------------------------------------- */

unsigned sdb_uuid_version(const sdb_id *id)
{
    unsigned version = id->bytes[6] >> 4;

    return id->bytes[8] >> 6 == 2 && version <= 8 ? version : 0;
}

uint64_t sdb_uuid_time(const sdb_id *id)
{
    return sdb_uuid_version(id) == 7 ? take_ms(id) : 0;
}

uint64_t sdb_ulid_time(const sdb_id *id)
{
    return take_ms(id);
}

uint64_t sdb_snowflake_time(uint64_t id)
{
    return (id >> (COUNT_BITS + MACHINE_BITS)) + EPOCH_MS;
}

unsigned sdb_snowflake_machine(uint64_t id)
{
    return id >> COUNT_BITS & SDB_MACHINE_MOST;
}
