/* SPDX-License-Identifier: Apache-2.0 */
/*
 * filter.c: filters as programs have them: made, grown, written out and read in.
 *
 * Idea: the kinds know cells (filterpart.h); here is what they stand in. A filter of kind BLOOM
 *   that is full gets another part, four times as large, with a quarter of the errors: all together
 *   stay below what was asked for, however many parts there are.
 * Costs: an XXH3 of the key, and what its kind costs, for each part: one, if the number of keys was
 *   guessed well.
 * Source: growing: Almeida et al., Scalable Bloom filters, 2007. docs/format/filter.md.
 */
#include "engine/base/bytes.h"
#include "engine/base/filterpart.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"

enum { PARTS_MOST = 8, GROWTH = 4, LINE = 64, KINDS = 4 };
enum { HEAD = 16, PART_HEAD = 40, TAIL = 8, FORMAT = 1 }; /* of a file, in bytes */

static const struct filter_kind *const kinds[KINDS] = {&sdb__filter_bloom, &sdb__filter_fuse,
                                                       &sdb__filter_cuckoo, &sdb__filter_counting};
static const uint8_t magic[4] = {'s', 'd', 'b', 'f'};

struct sdb_filter {
    const sdb_allocator *allocator;
    sdb_filter_kind kind;
    double wrong;
    unsigned part_count; /* FUSE: 0 until it is sealed */
    struct filter_part parts[PARTS_MOST];
    void *memory[PARTS_MOST]; /* what the allocator gave: cells are aligned within it */
    uint64_t *hashes;    /* FUSE: of the keys so far */
    size_t hash_count, hash_capacity;
};

/* Gives a planned part its cells, all 0. */
static sdb_status add_part(sdb_filter *f, const struct filter_part *part)
{
    uint64_t size = kinds[f->kind]->size(part);
    void *memory;

    if (!size)
        return FAIL(SDB_LIMIT, "a filter for %llu keys would exceed the maximum filter size",
                    (unsigned long long)part->room);
    memory = sdb__mem_zalloc(f->allocator, 1, size + LINE + FILTER_SPARE);
    if (!memory) return SDB_NOMEM;
    f->memory[f->part_count] = memory;
    f->parts[f->part_count] = *part;
    f->parts[f->part_count++].cells =
        (uint8_t *)(((uintptr_t)memory + LINE - 1) & ~(uintptr_t)(LINE - 1));
    return SDB_OK;
}

/* Adds a part for `room` keys. */
static sdb_status grow(sdb_filter *f, uint64_t room)
{
    struct filter_part part = {.room = room};
    double wrong = f->wrong;

    if (f->kind == SDB_FILTER_BLOOM) {
        wrong *= 1 - 1.0 / GROWTH;
        for (unsigned i = 0; i < f->part_count; i++) wrong /= GROWTH;
    }
    kinds[f->kind]->plan(&part, wrong);
    return add_part(f, &part);
}

static sdb_filter *new_filter(const sdb_allocator *allocator, sdb_filter_kind kind, double wrong)
{
    sdb_filter *f;

    if (!allocator) allocator = &sdb__mem_default;
    f = sdb__mem_zalloc(allocator, 1, sizeof *f);
    if (f) *f = (sdb_filter){.allocator = allocator, .kind = kind, .wrong = wrong};
    return f;
}

static bool is_rate(double wrong) { return wrong >= SDB_FILTER_WRONG_LEAST && wrong <= 0.5; }

sdb_status sdb_filter_new(const sdb_allocator *allocator, const sdb_filter_options *options,
                          sdb_filter **out_filter)
{
    const sdb_filter_options *o = options;
    sdb_status status = SDB_OK;
    sdb_filter *f;

    if (!o || !out_filter) return FAIL(SDB_INVALID, "sdb_filter_new: an argument is NULL");
    if (o->size != sizeof *o)
        return FAIL(
            SDB_INVALID,
            "sdb_filter_new: options.size is %zu, not %zu: initialize with SDB_FILTER_OPTIONS_INIT",
            o->size, sizeof *o);
    if ((unsigned)o->kind >= KINDS)
        return FAIL(SDB_INVALID, "unknown filter kind %d", (int)o->kind);
    if (!o->keys || o->keys > SDB_FILTER_KEYS_MOST)
        return FAIL(SDB_INVALID, "filter capacity must be between 1 and 2^31 keys, got %llu",
                    (unsigned long long)o->keys);
    if (o->wrong != 0 && !is_rate(o->wrong))
        return FAIL(SDB_INVALID, "false-positive rate must be between 0.0001 and 0.5, got %g",
                    o->wrong);
    f = new_filter(allocator, o->kind, o->wrong != 0 ? o->wrong : 0.01);
    if (!f) return SDB_NOMEM;
    if (f->kind != SDB_FILTER_FUSE) status = grow(f, o->keys);
    if (status == SDB_OK)
        *out_filter = f;
    else
        sdb_filter_free(f);
    return status;
}

void sdb_filter_free(sdb_filter *f)
{
    if (!f) return;
    for (unsigned i = 0; i < f->part_count; i++) sdb__mem_free(f->allocator, f->memory[i]);
    sdb__mem_free(f->allocator, f->hashes);
    sdb__mem_free(f->allocator, f);
}

/* ---- keys --------------------------------------------------------------------------------- */

static sdb_status collect(sdb_filter *f, uint64_t hash)
{
    if (f->part_count) return FAIL(SDB_LIMIT, "the filter is sealed and accepts no more keys");
    if (f->hash_count == SDB_FILTER_KEYS_MOST)
        return FAIL(SDB_LIMIT, "the filter has reached the maximum of 2^31 keys");
    TRY(sdb__mem_reserve(f->allocator, &f->hashes, &f->hash_capacity, f->hash_count + 1,
                         sizeof *f->hashes));
    f->hashes[f->hash_count++] = hash;
    return SDB_OK;
}

sdb_status sdb_filter_add(sdb_filter *f, sdb_slice key)
{
    uint64_t hash = sdb__digest(key.data, key.size, 0);
    struct filter_part *last;

    if (f->kind == SDB_FILTER_FUSE) return collect(f, hash);
    last = &f->parts[f->part_count - 1];
    if (f->kind == SDB_FILTER_BLOOM && last->count >= last->room) {
        if (f->part_count == PARTS_MOST)
            return FAIL(
                SDB_LIMIT,
                "the filter has grown to 20,000 times its initial capacity: create a larger one");
        TRY(grow(f, last->room * GROWTH));
        last++;
    }
    if (!kinds[f->kind]->add(last, hash))
        return FAIL(SDB_LIMIT, "the filter is full: it was created for %llu keys and holds %llu",
                    (unsigned long long)last->room, (unsigned long long)last->count);
    last->count++;
    return SDB_OK;
}

int sdb_filter_has(const sdb_filter *f, sdb_slice key)
{
    uint64_t hash = sdb__digest(key.data, key.size, 0);

    for (unsigned i = f->part_count; i-- > 0;)
        if (kinds[f->kind]->has(&f->parts[i], hash)) return 1;
    return !f->part_count;
}

sdb_status sdb_filter_del(sdb_filter *f, sdb_slice key)
{
    if (!kinds[f->kind]->del)
        return FAIL(SDB_INVALID, "this kind of filter does not support deleting keys");
    if (!kinds[f->kind]->del(&f->parts[0], sdb__digest(key.data, key.size, 0)))
        return SDB_NOTFOUND;
    f->parts[0].count -= f->parts[0].count != 0;
    return SDB_OK;
}

sdb_status sdb_filter_seal(sdb_filter *f)
{
    sdb_status status;

    if (f->kind != SDB_FILTER_FUSE || f->part_count) return SDB_OK;
    TRY(grow(f, f->hash_count));
    status = sdb__fuse_make(f->allocator, &f->parts[0], f->hashes, f->hash_count);
    if (status != SDB_OK) {
        sdb__mem_free(f->allocator, f->memory[--f->part_count]);
        return status;
    }
    f->parts[0].count = f->hash_count;
    sdb__mem_free(f->allocator, f->hashes);
    f->hashes = NULL;
    return SDB_OK;
}

uint64_t sdb_filter_count(const sdb_filter *f)
{
    uint64_t count = f->part_count ? 0 : f->hash_count;

    for (unsigned i = 0; i < f->part_count; i++) count += f->parts[i].count;
    return count;
}

/* ---- written out -------------------------------------------------------------------------- */

size_t sdb_filter_size(const sdb_filter *f)
{
    size_t size = HEAD + TAIL;

    for (unsigned i = 0; i < f->part_count; i++)
        size += PART_HEAD + kinds[f->kind]->size(&f->parts[i]);
    return size;
}

sdb_status sdb_filter_save(const sdb_filter *f, void *to)
{
    uint8_t *at = to;
    uint64_t wrong;

    if (!f->part_count) return FAIL(SDB_INVALID, "the filter has not been sealed");
    memcpy(&wrong, &f->wrong, sizeof wrong);
    memcpy(at, magic, sizeof magic);
    put_u32(at + 4, FORMAT | (uint32_t)f->kind << 8 | f->part_count << 16);
    put_u64(at + 8, wrong);
    at += HEAD;
    for (unsigned i = 0; i < f->part_count; i++, at += PART_HEAD) {
        const struct filter_part *part = &f->parts[i];

        put_u64(at, part->count);
        put_u64(at + 8, part->room);
        put_u64(at + 16, part->units);
        put_u64(at + 24, part->stray);
        put_u32(at + 32, part->grade);
        put_u32(at + 36, part->stray_tag);
    }
    for (unsigned i = 0; i < f->part_count; i++) {
        size_t size = kinds[f->kind]->size(&f->parts[i]);

        memcpy(at, f->parts[i].cells, size);
        at += size;
    }
    put_u64(at, sdb__digest(to, (size_t)(at - (uint8_t *)to), 0));
    return SDB_OK;
}

static sdb_status damaged(const char *what)
{
    return FAIL(SDB_CORRUPT, "invalid serialized filter: %s; rebuild it from its keys", what);
}

/* Reads the heads of all parts, whose cells are the `left` bytes that follow. */
static sdb_status read_parts(sdb_filter *f, const uint8_t *at, unsigned count, uint64_t left)
{
    uint64_t sizes = 0;

    for (unsigned i = 0; i < count; i++, at += PART_HEAD) {
        struct filter_part part = {.count = get_u64(at), .room = get_u64(at + 8),
                                   .units = get_u64(at + 16), .stray = get_u64(at + 24),
                                   .grade = get_u32(at + 32), .stray_tag = get_u32(at + 36)};
        uint64_t size = kinds[f->kind]->size(&part);

        if (!size || size > left - sizes || part.room > UINT64_MAX / GROWTH)
            return damaged("a segment has an invalid size");
        sizes += size;
        TRY(add_part(f, &part));
    }
    return sizes == left ? SDB_OK : damaged("trailing bytes after the last segment");
}

sdb_status sdb_filter_load(const sdb_allocator *allocator, sdb_slice bytes, sdb_filter **out_filter)
{
    const uint8_t *at = bytes.data;
    uint32_t kind, count;
    sdb_status status;
    double wrong;
    sdb_filter *f;

    if (!out_filter) return FAIL(SDB_INVALID, "sdb_filter_load: out_filter is NULL");
    if (bytes.size < HEAD + PART_HEAD + TAIL || memcmp(at, magic, sizeof magic) != 0)
        return damaged("bad magic number");
    if (get_u64(at + bytes.size - TAIL) != sdb__digest(at, bytes.size - TAIL, 0))
        return damaged("checksum mismatch");
    if (at[4] != FORMAT)
        return FAIL(SDB_INVALID, "unsupported filter format %d; this library reads format 1",
                    at[4]);
    kind = at[5];
    count = get_u16(at + 6);
    memcpy(&wrong, &(uint64_t){get_u64(at + 8)}, sizeof wrong);
    if (kind >= KINDS || !count || count > (kind == SDB_FILTER_BLOOM ? PARTS_MOST : 1u) ||
        !is_rate(wrong) || bytes.size < HEAD + TAIL + count * PART_HEAD)
        return damaged("invalid header");
    f = new_filter(allocator, (sdb_filter_kind)kind, wrong);
    if (!f) return SDB_NOMEM;
    at += HEAD;
    status = read_parts(f, at, count, bytes.size - HEAD - TAIL - count * PART_HEAD);
    at += count * PART_HEAD;
    for (unsigned i = 0; status == SDB_OK && i < count; i++) {
        size_t size = kinds[kind]->size(&f->parts[i]);

        memcpy(f->parts[i].cells, at, size);
        at += size;
    }
    if (status == SDB_OK)
        *out_filter = f;
    else
        sdb_filter_free(f);
    return status;
}
