/* SPDX-License-Identifier: Apache-2.0 */
/*
 * 09-tables.c: the most frequent words of a text, by a table and a heap; alarms in a heap that
 * needs no memory; and a cache of what takes long to find out.
 *
 *     cc 09-tables.c $(pkg-config --cflags --libs sdb) -o tables && ./tables
 *
 * Prints
 *
 *     6 words
 *     the: 3
 *     and: 2
 *     after 2 minutes: bread
 *     after 4 minutes: tea
 *     counting the divisors of 5040
 *     60 divisors, 60 divisors
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/cache.h>
#include <sdb/heap.h>
#include <sdb/table.h>

enum { WORDS = 16, BEST = 2 };

struct word {
    char text[16];
    uint64_t count;
};

static void must(sdb_status status)
{
    if (status == SDB_OK) return;
    fprintf(stderr, "%s: %s\n", sdb_status_name(status), sdb_errmsg());
    exit(1);
}

static void count_words(const char *text)
{
    static struct word words[WORDS];
    struct word *best[BEST];
    sdb_table_walk walk = {0};
    int count = 0, size;
    sdb_table *table;
    sdb_heap *heap;
    void *word;

    must(sdb_table_new(NULL, &table));
    for (; sscanf(text, "%15s%n", words[count].text, &size) == 1; text += size) {
        sdb_slice key = {words[count].text, strlen(words[count].text)};
        struct word *known = sdb_table_get(table, key);

        if (!known) must(sdb_table_put(table, key, known = &words[count++], NULL));
        known->count++;
    }
    printf("%d words\n", (int)sdb_table_count(table));

    /* the heap's first is the least frequent of the best: whoever has more takes its place */
    must(sdb_heap_new(NULL, SDB_HEAP_NO_PLACE, &heap));
    while (sdb_table_next(table, &walk, NULL, &word)) {
        uint64_t least, rank = ((struct word *)word)->count;

        if (sdb_heap_count(heap) < BEST)
            must(sdb_heap_put(heap, rank, word));
        else if (sdb_heap_first(heap, &least) && rank > least)
            (void)sdb_heap_replace(heap, rank, word);
    }
    for (int i = BEST; i-- > 0;) best[i] = sdb_heap_take(heap, NULL);
    for (int i = 0; i < BEST; i++) printf("%s: %d\n", best[i]->text, (int)best[i]->count);
    sdb_heap_free(heap);
    sdb_table_free(table);
}

struct alarm {
    sdb_pairing_node node; /* the first member: a pointer to it is one to the alarm */
    const char *name;
};

/* The nodes are within the alarms, so none of this can fail, and nothing is freed. */
static void ring_alarms(void)
{
    struct alarm tea = {.name = "tea"}, eggs = {.name = "eggs"}, bread = {.name = "bread"};
    sdb_pairing alarms = {NULL};

    sdb_pairing_put(&alarms, &tea.node, 4);
    sdb_pairing_put(&alarms, &eggs.node, 7);
    sdb_pairing_put(&alarms, &bread.node, 40);
    sdb_pairing_move(&alarms, &bread.node, 2); /* it is nearly done */
    sdb_pairing_remove(&alarms, &eggs.node);   /* nobody wants any */
    while (alarms.first) {
        struct alarm *next = (struct alarm *)alarms.first;

        printf("after %d minutes: %s\n", (int)next->node.rank, next->name);
        sdb_pairing_remove(&alarms, &next->node);
    }
}

static sdb_status count_divisors(void *context, sdb_slice key, void **out_value,
                                 uint64_t *out_bytes)
{
    int number, *divisors = calloc(1, sizeof *divisors);

    (void)context;
    if (!divisors) return SDB_NOMEM;
    memcpy(&number, key.data, sizeof number);
    printf("counting the divisors of %d\n", number);
    for (int i = 1; i <= number; i++) *divisors += number % i == 0;
    *out_value = divisors;
    *out_bytes = sizeof *divisors;
    return SDB_OK;
}

static void drop(void *context, void *value)
{
    (void)context;
    free(value);
}

int main(void)
{
    sdb_cache_options options = SDB_CACHE_OPTIONS_INIT;
    sdb_cached *first, *second;
    const int number = 5040;
    sdb_slice key = {&number, sizeof number};
    sdb_cache *cache;

    count_words("the cat and the dog and the old bird");
    ring_alarms();

    options.drop = drop;
    must(sdb_cache_new(NULL, &options, &cache));
    must(sdb_cache_load(cache, key, count_divisors, NULL, &first));
    must(sdb_cache_load(cache, key, count_divisors, NULL, &second));
    printf("%d divisors, %d divisors\n", *(int *)first->value, *(int *)second->value);
    sdb_cache_unpin(cache, first);
    sdb_cache_unpin(cache, second);
    sdb_cache_free(cache);
    return 0;
}
