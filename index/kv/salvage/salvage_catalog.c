/* SPDX-License-Identifier: Apache-2.0 */
/* salvage_catalog.c: lists the keyspaces of a damaged file, with their trees and settings. */
#include <stdlib.h>

#include "engine/base/status.h"
#include "index/kv/core/dict.h"
#include "index/kv/core/packing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/salvage/salvage_rebuild.h"

/* Dictionaries come first, then the trees from oldest to newest, then the TTL. */
#define ORDER_RUN (UINT64_C(1) << 32)
#define ORDER_MAIN (UINT64_C(2) << 32)

static sdb_status parse_keyspace(struct salvage *s, struct bytes name, struct bytes value,
                                 struct salvage_entry *entry)
{
    if (value.size != CATALOG_VALUE || name.size > SDB_KEYSPACE_NAME_MAX ||
        sdb__keyspace_judge_name(name) || !sdb__packing_is_known(get_u32(value.data + 4)))
        return SDB_CORRUPT;
    entry->keyspace = get_u32(value.data);
    entry->packing = get_u32(value.data + 4);
    entry->root = get_u64(value.data + 8);
    entry->order = ORDER_MAIN;
    entry->name = sdb__salvage_keep(s, name.data, name.size);
    sdb__salvage_reference(s, entry->root, entry->keyspace, true);
    return entry->name ? SDB_OK : SDB_NOMEM;
}

static sdb_status parse_lsm_table(struct salvage *s, struct bytes key, struct bytes value,
                                  struct salvage_entry *entry)
{
    struct lsm_table table;

    if (sdb__lsm_parse(key, value, &table)) return SDB_CORRUPT;
    entry->root = table.tree.root;
    entry->filter_root = table.filter_root;
    entry->order = ORDER_RUN + table.run;
    entry->data.data = sdb__salvage_keep(s, table.lower, table.lower_size);
    entry->data.size = table.lower_size;
    sdb__salvage_reference(s, entry->root, entry->keyspace, true);
    sdb__salvage_reference(s, table.filter_root, entry->keyspace, false);
    return entry->data.data ? SDB_OK : SDB_NOMEM;
}

static sdb_status parse_dictionary(struct salvage *s, struct bytes key, struct bytes value,
                                   struct salvage_entry *entry)
{
    const struct dictionary *dictionary;
    uint32_t number;

    if (!sdb__dict_parse(key, &entry->keyspace, &number) || value.size < DICTIONARY_LEAST ||
        value.size > DICTIONARY_MOST)
        return SDB_CORRUPT;
    TRY(sdb__dictionaries_add(&s->dictionaries, number, value.data, value.size, 0, &dictionary));
    TRY(sdb__dictionary_ready(dictionary));
    entry->order = number;
    entry->data = (struct bytes){sdb__salvage_keep(s, value.data, value.size), value.size};
    return entry->data.data ? SDB_OK : SDB_NOMEM;
}

/* A tree that waits to be freed, or a table of a bulk load. */
static sdb_status parse_detached_tree(struct salvage *s, struct bytes key, struct bytes value,
                                      struct salvage_entry *entry)
{
    entry->keyspace = get_u32(value.data);
    entry->root = be64toh(get_u64(key.data + 1));
    sdb__salvage_reference(s, entry->root, entry->keyspace, true);
    if (value.size != CUT_MOST) return SDB_END;
    entry->order = get_u64(value.data + 5);
    return SDB_OK;
}

/* SDB_END: the entry is valid, and there is nothing to copy. */
static sdb_status parse_entry(struct salvage *s, struct bytes key, struct bytes value,
                              struct salvage_entry *entry)
{
    entry->type = (char)key.data[0];
    if (key.size >= 5) entry->keyspace = be32toh(get_u32(key.data + 1));
    if (entry->type == 'k')
        return parse_keyspace(s, (struct bytes){key.data + 1, key.size - 1}, value, entry);
    if (entry->type == 'l') return parse_lsm_table(s, key, value, entry);
    if (entry->type == 'z') return parse_dictionary(s, key, value, entry);
    if (entry->type == 'n') return SDB_END;
    if (entry->type == 'c' && key.size == 9 && is_cut_size(value.size))
        return parse_detached_tree(s, key, value, entry);
    if (key.size != 5 || value.size < 8) return SDB_CORRUPT;
    switch (entry->type) {
    case 'b':
        entry->root = get_u64(value.data);
        entry->order = ORDER_MAIN + 1;
        sdb__salvage_reference(s, entry->root, entry->keyspace | LSM_LARGE, true);
        return SDB_OK;
    case 't':
        entry->ttl_ms = get_u64(value.data);
        entry->order = ORDER_MAIN + 2;
        return entry->keyspace & LSM_LARGE ? SDB_END : SDB_OK; /* its values recreate it */
    case 'd': sdb__salvage_reference(s, get_u64(value.data), entry->keyspace, true); return SDB_END;
    default: return SDB_CORRUPT;
    }
}

static sdb_status list_entry(struct salvage *s, struct salvage_entry entry)
{
    TRY(sdb__mem_reserve(s->options.allocator, &s->entries, &s->entry_capacity, s->entry_count + 1,
                         sizeof entry));
    s->entries[s->entry_count++] = entry;
    return SDB_OK;
}

static sdb_status visit_entry(void *context, struct bytes key, struct bytes value, uint64_t expiry,
                              enum salvage_trust trust)
{
    struct salvage *s = context;
    struct salvage_entry entry = {.trust = trust};
    const sdb_status status = key.size ? parse_entry(s, key, value, &entry) : SDB_CORRUPT;

    (void)expiry;
    if (status == SDB_END) return SDB_OK;
    if (status == SDB_NOMEM) return status;
    if (status != SDB_OK || entry.keyspace == CATALOG_TREE || entry.keyspace >= LSM_LARGE - 1) {
        if (s->is_rehearsal) return SDB_OK;
        s->has_bad_catalog = true;
        return sdb__salvage_report(s, (sdb_finding){SDB_FINDING_LOST, .message =
            "an entry of the keyspace catalog is invalid"});
    }
    return list_entry(s, entry);
}

static int compare_catalog_entries(const void *left, const void *right)
{
    const struct salvage_entry *a = left, *b = right;

    if (a->keyspace != b->keyspace) return a->keyspace < b->keyspace ? -1 : 1;
    if (a->order != b->order) return a->order < b->order ? -1 : 1;
    if (a->weight != b->weight) return a->weight - 1 > b->weight - 1 ? -1 : 1; /* 0 is first */
    return compare_keys(a->data, b->data);
}

static void sort_catalog_entries(struct salvage *s)
{
    if (s->entry_count)
        qsort(s->entries, s->entry_count, sizeof *s->entries, compare_catalog_entries);
}

/* Fills s->entries and s->dictionaries anew, and surveys the pages that those make readable. */
static sdb_status read_catalog(struct salvage *s)
{
    const struct salvage_tree catalog = {.root = s->superblock.catalog_root, .id = CATALOG_TREE,
                                         .content = SALVAGE_CATALOG, .visit = visit_entry,
                                         .context = s};
    const size_t dictionaries = s->dictionaries.count;

    s->entry_count = 0;
    sdb__salvage_forget_dictionaries(s);
    sdb__dictionaries_done(&s->dictionaries);
    sdb__dictionaries_init(&s->dictionaries, s->options.allocator);
    for (uint64_t id = 0; id < s->superblock.page_limit; id++) s->ids[id].is_visited = false;
    sdb__salvage_reference(s, catalog.root, CATALOG_TREE, true);
    TRY(sdb__salvage_survey(s));
    TRY(sdb__salvage_walk(s, &catalog));
    if (s->dictionaries.count != dictionaries) s->is_scanned = false;
    sort_catalog_entries(s);
    return sdb__salvage_survey(s);
}

/* ---- trees whose entry is lost ------------------------------------------------------------ */

static uint32_t tree_weight(unsigned level, unsigned cells)
{
    return (level << 16 | cells) + 1;
}

/*
 * Nothing in a tree tells its age. Compaction makes older runs larger, so the tree is placed after
 * the last of the first `known` entries whose root is at least as heavy. SDB_END: it has no place.
 */
static sdb_status place_orphan(struct salvage *s, size_t known, struct salvage_entry *orphan)
{
    const struct node n = {sdb__pack_room_page(s->room, 0), s->superblock.page_size};

    for (size_t i = 0; i < known; i++) {
        const struct salvage_entry *entry = &s->entries[i];
        sdb_status status;

        if (entry->keyspace != orphan->keyspace) continue;
        if (entry->type == 'k' && !packing_engine(entry->packing)) return SDB_END;
        if (entry->type == 'b' && orphan->type == 'b') return SDB_END;
        if (entry->type != 'l' || orphan->type != 'l') continue;
        status = sdb__salvage_page(s, entry->root, n.data);
        if (status != SDB_CORRUPT) TRY(status);
        if (status == SDB_CORRUPT || tree_weight(node_level(n), node_count(n)) >= orphan->weight)
            orphan->order = entry->order;
    }
    return SDB_OK;
}

/* Lists the roots that a damaged catalog no longer names. */
static sdb_status adopt_orphans(struct salvage *s)
{
    const size_t known = s->entry_count;

    for (size_t i = 0; i < s->orphans.count; i++) {
        const struct salvage_page *root = &s->orphans.items[i];
        const bool is_large = root->tree & LSM_LARGE;
        struct salvage_entry entry = {is_large ? 'b' : 'l', root->tree & ~LSM_LARGE,
                                      .order = is_large ? ORDER_MAIN + 1 : ORDER_RUN - 1,
                                      .root = root->id, .trust = SALVAGE_UNCONFIRMED,
                                      .weight = tree_weight(root->level, root->cells)};
        sdb_status status;

        if (entry.keyspace == CATALOG_TREE || entry.keyspace >= LSM_LARGE - 1 || !root->is_last ||
            root->lower.size)
            continue;
        status = place_orphan(s, known, &entry);
        if (status != SDB_END) TRY(status == SDB_OK ? list_entry(s, entry) : status);
    }
    sort_catalog_entries(s);
    return SDB_OK;
}

sdb_status sdb__salvage_name(struct salvage *s, uint32_t keyspace, const char *name,
                             const char *reason)
{
    TRY(list_entry(s, (struct salvage_entry){'k', keyspace, .name = name, .reason = reason}));
    sort_catalog_entries(s);
    return SDB_OK;
}

sdb_status sdb__salvage_catalog(struct salvage *s)
{
    sdb_status status;

    TRY(sdb__salvage_rebuild_map(s, read_catalog));
    TRY(read_catalog(s));
    if (!s->has_bad_catalog) return SDB_OK;
    status = sdb__salvage_adopt_dictionary(s);
    if (status != SDB_END) TRY(status == SDB_OK ? sdb__salvage_survey(s) : status);
    TRY(adopt_orphans(s));
    /* A damaged catalog may name a root wrongly. Then only a walk shows that a tree is in use. */
    for (size_t i = 0; i < s->entry_count; i++)
        if (s->entries[i].type != 'c' && s->entries[i].root < s->superblock.page_limit)
            s->ids[s->entries[i].root].is_referenced = false;
    return sdb__salvage_survey(s);
}
