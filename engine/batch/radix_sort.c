/* SPDX-License-Identifier: Apache-2.0 */
/*
 * radix_sort.c: all threads split a large range into buckets, which are then sorted independently,
 * so there is no merge. A digit starts at the highest bit in which the items of its range differ.
 */
#include "engine/batch/radix_sort.h"

#include <assert.h>

#include "engine/base/status.h"

enum { DIGIT_BITS = 11, DIGITS = 1 << DIGIT_BITS, INSERTION_ITEMS = 24, AHEAD_ITEMS = 32 };
/* A range is shared if it has over a LARGE_SHARE-th of all items, and at least SHARED_ITEMS_MIN. */
enum { LARGE_SHARE = 8, SHARED_ITEMS_MIN = 4096, STRIPES = 16, DIGITS_PER_TASK = 8 };

struct radix_sort {
    const struct radix_keys *keys;
    sdb_workers *threads;
    uint64_t *items, *scratch;
    uint8_t *breaks;
    unsigned row_bits;
    size_t large;
    /* The range that is being shared. */
    struct radix_range range;
    uint64_t next_position;
    unsigned shift;
    uint64_t differences[STRIPES];
    bool is_unsorted[STRIPES];
    uint32_t (*counts)[DIGITS]; /* by stripe */
    uint32_t *starts;           /* by digit, and one more */
};

static unsigned bit_width(uint64_t n) { return n ? 64 - (unsigned)__builtin_clzll(n) : 0; }

/* ---- one window --------------------------------------------------------------------------- */

static void sort_by_insertion(uint64_t *items, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        const uint64_t item = items[i];
        size_t at = i;

        for (; at && items[at - 1] > item; at--) items[at] = items[at - 1];
        items[at] = item;
    }
}

/* It is not inlined, so that the recursion does not hold its counts on the stack. */
__attribute__((noinline)) static void distribute(uint64_t *items, uint64_t *scratch, size_t count,
                                                 unsigned shift, unsigned bits)
{
    const uint32_t mask = (1u << bits) - 1;
    uint32_t starts[DIGITS], sum = 0;

    memset(starts, 0, (mask + 1) * sizeof *starts);
    for (size_t i = 0; i < count; i++) starts[items[i] >> shift & mask]++;
    for (uint32_t digit = 0; digit <= mask; digit++) {
        const uint32_t size = starts[digit];

        starts[digit] = sum;
        sum += size;
    }
    for (size_t i = 0; i < count; i++) scratch[starts[items[i] >> shift & mask]++] = items[i];
    memcpy(items, scratch, count * sizeof *items);
}

/* Items with equal windows are in the order of their rows, before and after. */
static void sort_windows(uint64_t *items, uint64_t *scratch, size_t count, unsigned row_bits)
{
    uint64_t differences = 0;
    bool is_unsorted = false;
    unsigned top, bits = bit_width(count), shift;

    if (count <= INSERTION_ITEMS) {
        sort_by_insertion(items, count);
        return;
    }
    for (size_t i = 1; i < count; i++) {
        differences |= items[i] ^ items[i - 1];
        is_unsorted |= items[i] < items[i - 1];
    }
    if (!is_unsorted) return;
    top = bit_width(differences);
    assert(top > row_bits);
    if (bits > DIGIT_BITS) bits = DIGIT_BITS;
    if (bits > top - row_bits) bits = top - row_bits;
    shift = top - bits;
    distribute(items, scratch, count, shift, bits);
    if (shift == row_bits) return;
    /* Large buckets are sorted first. One insertion sort then finishes all the small ones. */
    for (size_t first = 0; first + INSERTION_ITEMS < count;) {
        const uint64_t digit = items[first] >> shift;
        size_t end = first + INSERTION_ITEMS;

        if (items[end] >> shift != digit) {
            first++;
            continue;
        }
        while (end < count && items[end] >> shift == digit) end++;
        sort_windows(items + first, scratch + first, end - first, row_bits);
        first = end;
    }
    sort_by_insertion(items, count);
}

/* ---- all windows -------------------------------------------------------------------------- */

/* Notes the break before an item, given the bits in which its window differs from the last. */
static void mark_break(const struct radix_sort *s, const uint64_t *item, uint64_t position,
                       uint64_t difference)
{
    position += (unsigned)__builtin_clzll(difference);
    s->breaks[item - s->items] = position < s->keys->partition_end ? BREAK_PARTITION
                                 : position < s->keys->peers_end   ? BREAK_PEERS
                                                                   : BREAK_NONE;
}

static void sort_ties(const struct radix_sort *s, struct radix_range r);

/* Prefetches the next windows of the items from *ahead to before `end` that have ties. */
static void prefetch_ties(const struct radix_sort *s, const uint64_t *items, size_t *ahead,
                          size_t end, uint64_t position)
{
    const uint64_t row_mask = (UINT64_C(1) << s->row_bits) - 1;

    for (size_t at = *ahead; at + 1 < end; *ahead = ++at)
        if ((items[at] ^ items[at + 1]) <= row_mask || (items[at] ^ items[at - 1]) <= row_mask)
            s->keys->prefetch(s->keys->context, items[at] & row_mask, position);
}

/* Sorts filled items, and their ties except for the largest run, which it returns. */
static struct radix_range sort_filled(const struct radix_sort *s, struct radix_range r,
                                      uint64_t next_position)
{
    struct radix_range largest = {r.items, 1, next_position};
    size_t ahead = 1;

    sort_windows(r.items, s->scratch + (r.items - s->items), r.count, s->row_bits);
    for (size_t first = 0, end; first < r.count; first = end) {
        struct radix_range run = {r.items + first, 0, next_position};
        uint64_t difference = 0;

        for (end = first + 1; end < r.count; end++)
            if ((difference = r.items[end] ^ r.items[first]) >> s->row_bits) break;
        if (s->breaks && end < r.count) mark_break(s, &r.items[end], r.position, difference);
        run.count = end - first;
        if (run.count > 1 && run.count < AHEAD_ITEMS) {
            if (ahead < end) ahead = end;
            prefetch_ties(s, r.items, &ahead,
                          r.count - end > AHEAD_ITEMS ? end + AHEAD_ITEMS : r.count, next_position);
        }
        if (run.count > largest.count) {
            const struct radix_range smaller = largest;

            largest = run;
            run = smaller;
        }
        if (run.count > 1) sort_ties(s, run);
    }
    return largest;
}

/* The loop takes the largest run, so the depth of the recursion is logarithmic. */
static void sort_ties(const struct radix_sort *s, struct radix_range r)
{
    const struct radix_keys *keys = s->keys;

    while (r.count > 1 && keys->skip(keys->context, &r, s->row_bits))
        r = sort_filled(s, r, keys->fill(keys->context, r, s->row_bits));
}

/* ---- large ranges ------------------------------------------------------------------------- */

static struct radix_range stripe_of(const struct radix_sort *s, size_t stripe)
{
    const size_t first = s->range.count * stripe / STRIPES;

    return (struct radix_range){s->range.items + first,
                                s->range.count * (stripe + 1) / STRIPES - first, s->range.position};
}

static sdb_status run_parts(struct radix_sort *s, size_t count, sdb_fan_fn part)
{
    sdb_fan fan = SDB_FAN_INIT;

    fan.count = count;
    fan.part = part;
    fan.context = s;
    return sdb_fan_run(s->threads, &fan);
}

static sdb_status fill_stripe(void *context, size_t stripe, unsigned seat)
{
    struct radix_sort *s = context;
    struct radix_range r = stripe_of(s, stripe);

    (void)seat;
    for (size_t left = r.count; left; left -= r.count, r.items += r.count) {
        uint64_t next;

        r.count = left < SHARED_ITEMS_MIN ? left : SHARED_ITEMS_MIN; /* so they stay in the cache */
        next = s->keys->fill(s->keys->context, r, s->row_bits);
        if (!stripe) s->next_position = next;
    }
    return SDB_OK;
}

static sdb_status survey_stripe(void *context, size_t stripe, unsigned seat)
{
    struct radix_sort *s = context;
    const struct radix_range r = stripe_of(s, stripe);
    uint64_t differences = 0;
    bool is_unsorted = false;

    (void)seat;
    for (const uint64_t *item = r.items + !stripe; item < r.items + r.count; item++) {
        differences |= item[0] ^ item[-1];
        is_unsorted |= item[0] < item[-1];
    }
    s->differences[stripe] = differences;
    s->is_unsorted[stripe] = is_unsorted;
    return SDB_OK;
}

static sdb_status count_stripe(void *context, size_t stripe, unsigned seat)
{
    const struct radix_sort *s = context;
    const struct radix_range r = stripe_of(s, stripe);
    uint32_t *counts = s->counts[stripe];
    const unsigned shift = s->shift;

    (void)seat;
    memset(counts, 0, sizeof *s->counts);
    for (size_t i = 0; i < r.count; i++) counts[r.items[i] >> shift & (DIGITS - 1)]++;
    return SDB_OK;
}

static sdb_status scatter_stripe(void *context, size_t stripe, unsigned seat)
{
    const struct radix_sort *s = context;
    const struct radix_range r = stripe_of(s, stripe);
    uint64_t *to = s->scratch + (s->range.items - s->items);
    uint32_t *next = s->counts[stripe];
    const unsigned shift = s->shift;

    (void)seat;
    for (size_t i = 0; i < r.count; i++)
        to[next[r.items[i] >> shift & (DIGITS - 1)]++] = r.items[i];
    return SDB_OK;
}

static struct radix_range bucket_of(const struct radix_sort *s, size_t digit)
{
    return (struct radix_range){s->range.items + s->starts[digit],
                                s->starts[digit + 1] - s->starts[digit], s->range.position};
}

static sdb_status sort_buckets(void *context, size_t task, unsigned seat)
{
    const struct radix_sort *s = context;

    (void)seat;
    for (size_t digit = task * DIGITS_PER_TASK; digit < (task + 1) * DIGITS_PER_TASK; digit++) {
        const struct radix_range r = bucket_of(s, digit);

        if (s->is_unsorted[0])
            memcpy(r.items, s->scratch + (r.items - s->items), r.count * sizeof *r.items);
        if (r.count > 1 && r.count <= s->large) sort_ties(s, sort_filled(s, r, s->next_position));
    }
    return SDB_OK;
}

/* Turns the counts into the place of each stripe's next item, and marks where buckets begin. */
static void place_buckets(struct radix_sort *s)
{
    uint32_t sum = 0, last = 0;

    for (uint32_t digit = 0; digit < DIGITS; digit++) {
        s->starts[digit] = sum;
        for (unsigned stripe = 0; stripe < STRIPES; stripe++) {
            const uint32_t size = s->counts[stripe][digit];

            s->counts[stripe][digit] = sum;
            sum += size;
        }
        if (sum == s->starts[digit]) continue;
        if (s->breaks && s->starts[digit])
            mark_break(s, s->range.items + s->starts[digit], s->range.position,
                       (uint64_t)(digit ^ last) << s->shift);
        last = digit;
    }
    s->starts[DIGITS] = sum;
}

/* Sorts s->range, which is filled, except for its large buckets. SDB_END: its keys are equal. */
static sdb_status split_range(struct radix_sort *s)
{
    uint64_t differences = 0;
    unsigned top;

    for (;;) {
        TRY(run_parts(s, STRIPES, survey_stripe));
        for (unsigned i = 0; i < STRIPES; i++) {
            differences |= s->differences[i];
            s->is_unsorted[0] |= s->is_unsorted[i];
        }
        top = bit_width(differences);
        if (top > s->row_bits) break;
        s->range.position = s->next_position;
        if (!s->keys->skip(s->keys->context, &s->range, s->row_bits)) return SDB_END;
        TRY(run_parts(s, STRIPES, fill_stripe));
    }
    s->shift = top > s->row_bits + DIGIT_BITS ? top - DIGIT_BITS : s->row_bits;
    TRY(run_parts(s, STRIPES, count_stripe));
    place_buckets(s);
    if (s->is_unsorted[0]) TRY(run_parts(s, STRIPES, scatter_stripe));
    return run_parts(s, DIGITS / DIGITS_PER_TASK, sort_buckets);
}

static sdb_status sort_shared(struct radix_sort *s)
{
    struct {
        struct radix_range range;
        uint64_t next_position;
    } pending[LARGE_SHARE];
    unsigned count = 0;

    if (!s->keys->skip(s->keys->context, &s->range, s->row_bits)) return SDB_OK;
    TRY(run_parts(s, STRIPES, fill_stripe));
    for (;;) {
        const sdb_status status = split_range(s);

        if (status < SDB_OK) return status;
        for (size_t digit = 0; status == SDB_OK && digit < DIGITS; digit++) {
            if (bucket_of(s, digit).count <= s->large) continue;
            assert(count < LARGE_SHARE);
            pending[count].range = bucket_of(s, digit);
            pending[count++].next_position = s->next_position;
        }
        if (!count) return SDB_OK;
        s->range = pending[--count].range;
        s->next_position = pending[count].next_position;
    }
}

static sdb_status sort_items(struct radix_sort *s, const sdb_allocator *a)
{
    sdb_status status = SDB_NOMEM;

    if (s->range.count <= s->large) {
        sort_ties(s, s->range);
        return SDB_OK;
    }
    s->counts = sdb__mem_alloc(a, STRIPES * sizeof *s->counts);
    s->starts = sdb__mem_alloc(a, (DIGITS + 1) * sizeof *s->starts);
    if (s->counts && s->starts) status = sort_shared(s);
    sdb__mem_free(a, s->counts);
    sdb__mem_free(a, s->starts);
    return status;
}

sdb_status sdb__radix_sort(const sdb_allocator *a, sdb_workers *threads,
                           const struct radix_keys *keys, uint32_t count, uint8_t *breaks,
                           uint32_t **out_rows)
{
    const size_t size = ((size_t)count + 1) * sizeof(uint64_t);
    struct radix_sort s = {.keys = keys, .threads = threads, .breaks = breaks,
                           .items = sdb__mem_alloc(a, size), .scratch = sdb__mem_alloc(a, size),
                           .row_bits = bit_width(count | 1), .large = count / LARGE_SHARE};
    const uint64_t row_mask = (UINT64_C(1) << s.row_bits) - 1;
    sdb_status status = s.items && s.scratch ? SDB_OK : SDB_NOMEM;
    uint32_t *rows = NULL;

    if (s.large < SHARED_ITEMS_MIN) s.large = SHARED_ITEMS_MIN;
    if (!threads && count < 64 * SHARED_ITEMS_MIN) s.large = count;
    s.range = (struct radix_range){s.items, count, 0};
    for (uint32_t i = 0; status == SDB_OK && i < count; i++) s.items[i] = i;
    if (breaks && count) {
        memset(breaks, BREAK_NONE, count);
        breaks[0] = BREAK_PARTITION;
    }
    if (status == SDB_OK) status = sort_items(&s, a);
    sdb__mem_free(a, s.scratch);
    if (status == SDB_OK && !(rows = sdb__mem_alloc(a, size / 2))) status = SDB_NOMEM;
    for (uint32_t i = 0; rows && i < count; i++) rows[i] = (uint32_t)(s.items[i] & row_mask);
    sdb__mem_free(a, s.items);
    *out_rows = rows;
    return status;
}
