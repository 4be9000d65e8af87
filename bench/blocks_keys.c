/* SPDX-License-Identifier: Apache-2.0 */
/*
 * blocks_keys.c: contests of what finds keys: tables, tries, lists, filters; and of names.
 *
 * Judy's string map branches on the bytes of a key, as a trie does. GLib's tree compares keys, as a
 * skip list does. The hash table has no peer.
 */
#include "bench/blocks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/filter.h>
#include <sdb/guard.h>
#include <sdb/id.h>
#include <sdb/skiplist.h>
#include <sdb/table.h>
#include <sdb/trie.h>

#if HAVE_GLIB
#include <glib.h>
#endif
#if HAVE_JUDY
#include <Judy.h>
#endif
#if HAVE_BLOOM
#include <bloom.h>
#endif
#if HAVE_UUID
#include <uuid.h>
#endif

enum { PUT = 0, GET, MISS, WALK, DEL };

#define KEY_OPS {"put", "get", "get, not there", "next", "remove"}

static sdb_slice slice(const uint64_t *key) { return (sdb_slice){key, sizeof *key}; }

static sdb_slice long_slice(const uint64_t *key) { return (sdb_slice){key, KEY_LONG}; }

static sdb_slice text_slice(const char *text) { return (sdb_slice){text, KEY_TEXT}; }

/* A run, by what is done with the i-th key. */
#define RUN(w, ns, put, get, walk, del)                                                            \
    do {                                                                                           \
        uint64_t begin = sdb_clock_ns();                                                           \
                                                                                                   \
        for (uint64_t i = 0; i < (w)->count; i++) blocks_must(put);                                \
        (ns)[PUT] = blocks_since(w, &begin);                                                       \
        for (uint64_t i = 0; i < (w)->count; i++) (w)->sum += (get);                               \
        (ns)[GET] = blocks_since(w, &begin);                                                       \
        for (uint64_t i = (w)->count; i < 2 * (w)->count; i++) (w)->sum += (get);                  \
        (ns)[MISS] = blocks_since(w, &begin);                                                      \
        walk;                                                                                      \
        (ns)[WALK] = blocks_since(w, &begin);                                                      \
        for (uint64_t i = 0; i < (w)->count; i++) (w)->sum += (del);                               \
        (ns)[DEL] = blocks_since(w, &begin);                                                       \
    } while (0)

/* ---- tables ------------------------------------------------------------------------------- */

static uint64_t walk_table(const sdb_table *t)
{
    sdb_table_walk walk = {0};
    uint64_t sum = 0;
    void *value;

    while (sdb_table_next(t, &walk, NULL, &value)) sum += *(uint64_t *)value;
    return sum;
}

static void run_table(struct work *w, double ns[OPS_MOST])
{
    uint64_t *keys = w->keys;
    sdb_table *t;

    blocks_must(sdb_table_new(NULL, &t) == SDB_OK);
    RUN(w, ns, sdb_table_put(t, slice(&keys[i]), &keys[i], NULL) == SDB_OK,
        sdb_table_get(t, slice(&keys[i])) != NULL, w->sum += walk_table(t),
        sdb_table_del(t, slice(&keys[i])) != NULL);
    sdb_table_free(t);
}

static void run_long_table(struct work *w, double ns[OPS_MOST])
{
    uint64_t *keys = w->keys;
    sdb_table *t;

    blocks_must(sdb_table_new(NULL, &t) == SDB_OK);
    RUN(w, ns, sdb_table_put(t, long_slice(&keys[i]), &keys[i], NULL) == SDB_OK,
        sdb_table_get(t, long_slice(&keys[i])) != NULL, w->sum += walk_table(t),
        sdb_table_del(t, long_slice(&keys[i])) != NULL);
    sdb_table_free(t);
}

/* ---- in order ----------------------------------------------------------------------------- */

static uint64_t walk_trie(const sdb_trie *t)
{
    sdb_slice key = {"", 0};
    uint64_t count = 0;

    while (sdb_trie_seek(t, key, 1, &key, NULL)) count++;
    return count;
}

static void run_trie(struct work *w, double ns[OPS_MOST])
{
    sdb_trie *t;

    blocks_must(sdb_trie_new(NULL, &t) == SDB_OK);
    RUN(w, ns, sdb_trie_put(t, text_slice(w->texts[i]), &w->keys[i], NULL) == SDB_OK,
        sdb_trie_get(t, text_slice(w->texts[i])) != NULL, w->sum += walk_trie(t),
        sdb_trie_del(t, text_slice(w->texts[i])) != NULL);
    sdb_trie_free(t);
}

static uint64_t walk_skiplist(const sdb_skiplist *l)
{
    const sdb_skiplist_entry *at = sdb_skiplist_seek(l, (sdb_slice){NULL, 0});
    uint64_t count = 0;

    for (; at; at = sdb_skiplist_next(at)) count++;
    return count;
}

static void run_skiplist(struct work *w, double ns[OPS_MOST])
{
    sdb_skiplist *l;

    blocks_must(sdb_skiplist_new(NULL, &l) == SDB_OK);
    RUN(w, ns, sdb_skiplist_add(l, text_slice(w->texts[i]), slice(&w->keys[i]), NULL) == SDB_OK,
        sdb_skiplist_find(l, text_slice(w->texts[i])) != NULL, w->sum += walk_skiplist(l), 0);
    sdb_skiplist_free(l);
}

#if HAVE_GLIB
static gboolean count_text(gpointer text, gpointer key, gpointer count)
{
    (void)text;
    (void)key;
    ++*(uint64_t *)count;
    return FALSE;
}

static gint compare_texts(gconstpointer a, gconstpointer b, gpointer context)
{
    (void)context;
    return strcmp(a, b);
}

static void run_gtree(struct work *w, double ns[OPS_MOST])
{
    GTree *t = g_tree_new_full(compare_texts, NULL, NULL, NULL);

    RUN(w, ns, (g_tree_insert(t, w->texts[i], &w->keys[i]), 1),
        g_tree_lookup(t, w->texts[i]) != NULL, g_tree_foreach(t, count_text, &w->sum), 0);
    g_tree_destroy(t);
}
#else
#define run_gtree NULL
#endif

#if HAVE_JUDY
static uint64_t walk_judy(Pvoid_t judy)
{
    uint8_t key[KEY_TEXT + 1] = "";
    uint64_t count = 0;
    PPvoid_t at = JudySLFirst(judy, key, PJE0);

    for (; at; at = JudySLNext(judy, key, PJE0)) count++;
    return count;
}

static int put_judy(Pvoid_t *judy, const char *text, uint64_t *value)
{
    PPvoid_t at = JudySLIns(judy, (const uint8_t *)text, PJE0);

    if (at && at != PPJERR) *at = value;
    return at && at != PPJERR;
}

static void run_judy(struct work *w, double ns[OPS_MOST])
{
    Pvoid_t judy = NULL;

    RUN(w, ns, put_judy(&judy, w->texts[i], &w->keys[i]),
        JudySLGet(judy, (const uint8_t *)w->texts[i], PJE0) != NULL, w->sum += walk_judy(judy),
        JudySLDel(&judy, (const uint8_t *)w->texts[i], PJE0) == 1);
    (void)JudySLFreeArray(&judy, PJE0);
}
#else
#define run_judy NULL
#endif

/* ---- perhaps ------------------------------------------------------------------------------ */

static void run_filter(struct work *w, double ns[OPS_MOST])
{
    sdb_filter_options options = SDB_FILTER_OPTIONS_INIT;
    sdb_filter *f;

    options.keys = w->count;
    blocks_must(sdb_filter_new(NULL, &options, &f) == SDB_OK);
    RUN(w, ns, sdb_filter_add(f, slice(&w->keys[i])) == SDB_OK,
        (uint64_t)sdb_filter_has(f, slice(&w->keys[i])), (void)0, 0);
    sdb_filter_free(f);
}

#if HAVE_BLOOM
static void run_bloom(struct work *w, double ns[OPS_MOST])
{
    struct bloom b;

    blocks_must(bloom_init(&b, (int)w->count, 0.01) == 0);
    RUN(w, ns, bloom_add(&b, &w->keys[i], 8) >= 0, (uint64_t)bloom_check(&b, &w->keys[i], 8),
        (void)0, 0);
    bloom_free(&b);
}
#else
#define run_bloom NULL
#endif

/* ---- names -------------------------------------------------------------------------------- */

static void run_ids(struct work *w, double ns[OPS_MOST])
{
    uint64_t begin = sdb_clock_ns();
    sdb_ids *ids;
    sdb_id id;

    blocks_must(sdb_ids_new(NULL, 1, &ids) == SDB_OK);
    for (uint64_t i = 0; i < w->count; i++) {
        sdb_uuid4_make(ids, &id);
        w->sum += id.bytes[0];
    }
    ns[0] = blocks_since(w, &begin);
    for (uint64_t i = 0; i < w->count; i++) {
        sdb_uuid7_make(ids, &id);
        w->sum += id.bytes[0];
    }
    ns[1] = blocks_since(w, &begin);
    sdb_ids_free(ids);
}

#if HAVE_UUID
static void run_uuid(struct work *w, double ns[OPS_MOST])
{
    uint64_t begin = sdb_clock_ns();
    uuid_t id;

    for (uint64_t i = 0; i < w->count; i++) {
        uuid_generate_random(id);
        w->sum += id[0];
    }
    ns[0] = blocks_since(w, &begin);
}
#else
#define run_uuid NULL
#endif

const struct contest key_contests[] = {
    {"table", KEY_OPS, run_table, {{NULL, NULL}}},
    {"table 24", KEY_OPS, run_long_table, {{NULL, NULL}}},
    {"trie", KEY_OPS, run_trie, {{"Judy", run_judy}}},
    {"skiplist", {"put", "get", "get, not there", "next"}, run_skiplist, {{"glib", run_gtree}}},
    {"filter", {"add", "has", "has, not there"}, run_filter, {{"libbloom", run_bloom}}},
    {"uuid", {"version 4", "version 7"}, run_ids, {{"libuuid", run_uuid}}},
    {.name = NULL}};
