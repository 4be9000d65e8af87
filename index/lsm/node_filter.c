/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_filter.c
 *
 * Idea: of a 64-bit hash the upper half chooses the page and the line; from a mixture of all of it
 *   come PROBES numbers of nine bits, each a bit of the line.
 * Invariants: I1 bits stand between a node's header and its fences, where no cell is; a node
 *   without cells says nothing of them.
 * Costs: what bits a key are asked for, 16 % more than that where pages are cut to lines. Making
 *   one: its bytes in memory, and some microseconds a page.
 * Not here: who asks, and when.
 */
#include "index/lsm/node_filter.h"

#include <string.h>

#include "engine/base/bloom.h"
#include "engine/base/digest.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/optimistic.h"

enum { LINE = BLOOM_LINE, PROBES = 6, FLAG_FILTER = 2, CHILD_ROOM = 32 };

uint64_t sdb__filter_hash(struct bytes key) { return sdb__digest(key.data, key.size, 0); }

bool sdb__filter_is_page(const uint8_t *data) { return (data[1] & FLAG_FILTER) != 0; }

/* Lines of a page: without the first, which has the header, and the last, which has the fences. */
static uint32_t lines_of(uint32_t page_size) { return page_size / LINE - 2; }

/* The upper half of `hash` as a number below `limit`; what it did not say stays in the rest. */
static uint32_t choose(uint64_t *hash, uint32_t limit)
{
    uint64_t product = (*hash >> 32) * limit;

    *hash = product << 32 | (*hash & UINT32_MAX);
    return (uint32_t)(product >> 32);
}

/* Where a key's line stands: a page's number, and the offset in it. */
static unsigned place_of(uint64_t hash, unsigned pages, uint32_t page_size, size_t *out_offset)
{
    unsigned page = choose(&hash, pages);

    *out_offset = (size_t)(1 + choose(&hash, lines_of(page_size))) * LINE;
    return page;
}

/* The best is as many errors as bytes: a bit more for each factor of 1.6, which is 1 / e^-ln²2. */
unsigned sdb__filter_bits(uint64_t bytes, uint64_t all)
{
    unsigned bits = FILTER_BITS_LEAST;

    for (; bits < FILTER_BITS_MOST && bytes < all / 2; bytes += bytes / 8 * 5) bits++;
    return bits;
}

/* How many pages a filter of so many bits has: no more than one root can lead to. */
static unsigned pages_for(size_t bits, uint32_t page_size)
{
    size_t page_bits = (size_t)lines_of(page_size) * LINE * 8, most = page_size / CHILD_ROOM;
    size_t pages = (bits + page_bits - 1) / page_bits;

    if (pages < 1) pages = 1;
    return (unsigned)(pages < most ? pages : most);
}

/* The key at which page `i` of a filter begins among its nodes. */
static struct bytes node_key(unsigned i, uint8_t room[2])
{
    room[0] = (uint8_t)(i >> 8);
    room[1] = (uint8_t)i;
    return (struct bytes){room, i ? 2 : 0};
}

/* Makes page `i` of `count` out of its bits. */
static sdb_status make_page(struct bulk *bulk, uint32_t id, const uint8_t *bits, unsigned i,
                            unsigned count, uint64_t *out_id)
{
    uint32_t size = sdb__pager_page_size(bulk->pager);
    uint8_t lower[2], upper[2];
    struct bytes end = node_key(i + 1, upper);
    struct page page;

    TRY(sdb__bulk_page(bulk, &page));
    sdb__node_init((struct node){page.data, size}, 0, id, page.id, node_key(i, lower),
                   i + 1 < count ? &end : NULL);
    page.data[1] |= FLAG_FILTER;
    memcpy(page.data + LINE, bits + LINE, size - 2 * LINE);
    *out_id = page.id;
    return SDB_OK;
}

/* Makes the root that leads to all pages. */
static sdb_status make_root(struct bulk *bulk, uint32_t id, const uint64_t *ids, unsigned count,
                            uint64_t *out_root)
{
    struct node n = {.size = sdb__pager_page_size(bulk->pager)};
    struct page page;

    TRY(sdb__bulk_page(bulk, &page));
    n.data = page.data;
    sdb__node_init(n, 1, id, page.id, (struct bytes){NULL, 0}, NULL);
    for (unsigned i = 0; i < count; i++) {
        uint8_t key[2], child[NODE_CHILD];

        put_u64(child, ids[i]);
        sdb__node_insert(n, i, node_key(i, key), NODE_INLINE,
                         (struct bytes){child, sizeof child});
    }
    *out_root = page.id;
    return SDB_OK;
}

sdb_status sdb__filter_make(const sdb_allocator *allocator, struct bulk *bulk, uint32_t id,
                            const uint64_t *hashes, size_t count, unsigned bits_a_key,
                            uint64_t *out_root)
{
    uint32_t size = sdb__pager_page_size(bulk->pager);
    unsigned pages = pages_for(count * bits_a_key, size);
    uint8_t *bits = sdb__mem_zalloc(allocator, pages, size);
    uint64_t *ids = sdb__mem_alloc(allocator, pages * sizeof *ids);
    sdb_status status = bits && ids ? SDB_OK : SDB_NOMEM;

    for (size_t i = 0; status == SDB_OK && i < count; i++) {
        size_t offset;
        uint8_t *line = bits + (size_t)place_of(hashes[i], pages, size, &offset) * size;

        bloom_set(line + offset, hashes[i], PROBES);
    }
    for (unsigned i = 0; status == SDB_OK && i < pages; i++)
        status = make_page(bulk, id, bits + (size_t)i * size, i, pages, &ids[i]);
    if (status == SDB_OK && pages == 1)
        *out_root = ids[0];
    else if (status == SDB_OK)
        status = make_root(bulk, id, ids, pages, out_root);
    sdb__mem_free(allocator, ids);
    sdb__mem_free(allocator, bits);
    return status;
}

sdb_status sdb__filter_open(const sdb_allocator *allocator, struct pager *pager, uint32_t id,
                            uint64_t root, struct filter *out)
{
    struct node n = {.size = sdb__pager_page_size(pager)};
    sdb_status status = SDB_OK;
    struct page page;

    TRY(sdb__pager_latch_shared(pager, root, &page));
    n.data = page.data;
    *out = (struct filter){.pager = pager, .count = node_level(n) ? node_count(n) : 1};
    if (node_tree(n) != id || node_level(n) > 1)
        status = FAIL(SDB_CORRUPT,
                      "page %llu is not a Bloom filter page: run sdb check, then restore a backup",
                      (unsigned long long)root);
    if (status == SDB_OK) out->pages = sdb__mem_alloc(allocator, out->count * sizeof *out->pages);
    if (status == SDB_OK && !out->pages) status = SDB_NOMEM;
    for (unsigned i = 0; status == SDB_OK && i < out->count; i++)
        out->pages[i] = node_level(n) ? node_child(n, i) : root;
    sdb__pager_unlatch_shared(pager, &page);
    return status;
}

void sdb__filter_close(const sdb_allocator *allocator, struct filter *filter)
{
    sdb__mem_free(allocator, filter->pages);
    filter->pages = NULL;
}

void sdb__filter_near(const struct filter *filter, uint64_t hash, unsigned step)
{
    const struct resident *at = resident_of(filter->pager);
    const uint64_t *id;
    uint64_t frame;
    size_t offset;

    if (!filter->pages) return;
    id = &filter->pages[place_of(hash, filter->count, at->page_size, &offset)];
    if (step == 0) {
        __builtin_prefetch(id);
    } else if (step == 1) {
        if (*id < at->word_limit) __builtin_prefetch((const void *)resident_word(at, *id));
    } else if (*id < at->word_limit) {
        frame = atomic_load(resident_word(at, *id)) & WORD_FRAME_MASK;
        if (frame) __builtin_prefetch(resident_frame(at, (uint32_t)frame - 1) + offset);
    }
}

uint64_t sdb__filter_missing(const struct filter *filter, uint64_t hash)
{
    size_t offset;
    uint64_t id;

    if (!filter->pages) return PAGE_NONE;
    id = filter->pages[place_of(hash, filter->count, sdb__pager_page_size(filter->pager),
                                &offset)];
    return sdb__pager_is_here(filter->pager, id) ? PAGE_NONE : id;
}

sdb_status sdb__filter_ask(const struct filter *filter, uint64_t hash, bool *out_maybe)
{
    struct optimistic seen;
    uint64_t id;
    struct page page;
    size_t offset;
    sdb_status status;

    *out_maybe = true;
    if (!filter->pages) return SDB_OK;
    id = filter->pages[place_of(hash, filter->count, sdb__pager_page_size(filter->pager),
                                &offset)];
    if (sdb__optimistic_look(filter->pager, id, &seen)) {
        *out_maybe = sdb__bloom_has(seen.data + offset, hash, PROBES);
        if (sdb__optimistic_holds(filter->pager, &seen)) {
            sdb__optimistic_count(filter->pager, 1);
            return SDB_OK;
        }
    }
    status = sdb__pager_latch_shared(filter->pager, id, &page);
    *out_maybe = !MUTANT(filter_error_taken_for_no);
    if (status != SDB_OK) return status == SDB_CORRUPT ? SDB_OK : status; /* the table can tell */
    *out_maybe = sdb__bloom_has(page.data + offset, hash, PROBES);
    sdb__pager_unlatch_shared(filter->pager, &page);
    return SDB_OK;
}

bool sdb__filter_has(const uint8_t *pages, unsigned count, uint32_t page_size, uint64_t hash)
{
    size_t offset, page = place_of(hash, count, page_size, &offset);

    return sdb__bloom_has(pages + page * page_size + offset, hash, PROBES);
}

/* ---- in memory ---------------------------------------------------------------------------- */

struct live_filter {
    uint32_t line_count;
    size_t first; /* where lines begin in `words`, so that each is one of memory's */
    _Atomic uint64_t words[];
};

struct live_filter *sdb__live_new(const sdb_allocator *allocator, size_t bytes)
{
    uint32_t lines = (uint32_t)(bytes / LINE ? bytes / LINE : 1);
    struct live_filter *f = sdb__mem_zalloc(allocator, 1, sizeof *f + ((size_t)lines + 1) * LINE);

    if (!f) return NULL;
    f->line_count = lines;
    f->first = (LINE - (uintptr_t)f->words % LINE) % LINE / 8;
    return f;
}

static size_t live_line(const struct live_filter *f, uint64_t hash)
{
    return f->first + (size_t)choose(&hash, f->line_count) * BLOOM_WORDS;
}

void sdb__live_add(struct live_filter *f, uint64_t hash)
{
    _Atomic uint64_t *line = f->words + live_line(f, hash);
    struct bloom_places places = {.hash = hash};

    for (unsigned i = 0; i < PROBES; i++) {
        unsigned place = bloom_next(&places);
        uint64_t word = atomic_load_explicit(&line[place / 64], memory_order_relaxed);

        atomic_store_explicit(&line[place / 64], word | UINT64_C(1) << place % 64,
                              memory_order_relaxed);
    }
}

bool sdb__live_ask(const struct live_filter *f, uint64_t hash)
{
    const _Atomic uint64_t *line = f->words + live_line(f, hash);
    struct bloom_places places = {.hash = hash};
    uint64_t all = 1;

    for (unsigned i = 0; i < PROBES; i++) {
        unsigned place = bloom_next(&places);

        all &= atomic_load_explicit(&line[place / 64], memory_order_relaxed) >> place % 64;
    }
    return all;
}

void sdb__live_near(const struct live_filter *f, uint64_t hash)
{
    __builtin_prefetch((const void *)(f->words + live_line(f, hash)));
}
