/* SPDX-License-Identifier: Apache-2.0 */
/* search_tally.c: a hash table of counters, with an array for sorting them. */
#include "services/web/search/search_tally.h"

#include <inttypes.h>
#include <stdlib.h>

sdb_status sdb__tally_add(struct tally *tally, sdb_slice text, uint64_t count, uint64_t source)
{
    struct tally_item *item;

    if (!tally->table) TRY(sdb_table_new(tally->arena.allocator, &tally->table));
    item = sdb_table_get(tally->table, text);
    if (!item) {
        if (tally->count == TALLY_MAX)
            return FAIL(SDB_LIMIT, "a facet or a word pattern has more than %d values", TALLY_MAX);
        TRY(sdb__mem_reserve(tally->arena.allocator, (void *)&tally->items, &tally->capacity,
                             tally->count + 1, sizeof(void *)));
        item = sdb__arena_alloc(&tally->arena, sizeof *item + text.size);
        if (!item) return SDB_NOMEM;
        *item = (struct tally_item){.text = {memcpy(item + 1, text.data, text.size), text.size}};
        TRY(sdb_table_put(tally->table, text, item, NULL));
        tally->items[tally->count++] = item;
    }
    if (!source || item->source != source) item->count += count;
    item->source = source;
    return SDB_OK;
}

static int compare_items(const void *left, const void *right)
{
    const struct tally_item *a = *(struct tally_item *const *)left;
    const struct tally_item *b = *(struct tally_item *const *)right;

    if (a->count != b->count) return a->count > b->count ? -1 : 1;
    return compare_bytes(a->text.data, a->text.size, b->text.data, b->text.size);
}

void sdb__tally_sort(struct tally *tally)
{
    if (tally->count) qsort((void *)tally->items, tally->count, sizeof(void *), compare_items);
}

void sdb__tally_write(struct tally *tally, uint64_t limit, struct text_writer *out)
{
    sdb__tally_sort(tally);
    write_text(out, "[");
    for (size_t i = 0; i < tally->count && i < limit; i++) {
        write_text(out, i ? ",{\"value\":" : "{\"value\":");
        sdb__write_string(out, tally->items[i]->text.data, tally->items[i]->text.size);
        sdb__write_format(out, ",\"count\":%" PRIu64 "}", tally->items[i]->count);
    }
    write_text(out, "]");
}

void sdb__tally_done(struct tally *tally)
{
    const sdb_allocator *allocator = tally->arena.allocator;

    sdb_table_free(tally->table);
    if (tally->items) sdb__mem_free(allocator, (void *)tally->items);
    sdb__arena_done(&tally->arena);
    *tally = (struct tally){.arena.allocator = allocator};
}
