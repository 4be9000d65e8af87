/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verify_lsm.c: whether the trees that the catalog names go together, and whether a table of an LSM
 * keyspace has only keys that it may have, and that reads find there.
 *
 * Idea: the pages of a table's filter are walked first, and kept; then each key of the table is
 *   asked for as a read would.
 * Costs: a hash for each key of a table, and its filter in memory: two bytes a key.
 * Not here: walking (verify_tree.c).
 */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/verify/verify_run.h"

static_assert(sizeof((struct verify_tree *)0)->name >= LSM_LOWER_MOST, "a key is a table's name");

/* ---- trees together ----------------------------------------------------------------------- */

/* The key at which a table begins. */
static struct bytes begin_of(const struct verify_tree *tree)
{
    return (struct bytes){(const uint8_t *)tree->name, tree->lower_size};
}

static int compare_trees(const void *a, const void *b)
{
    const struct verify_tree *x = a, *y = b;

    if (x->id != y->id) return x->id < y->id ? -1 : 1;
    if (x->is_cut != y->is_cut) return x->is_cut - y->is_cut;
    if (x->is_table != y->is_table) return x->is_table - y->is_table; /* behind the keyspace */
    if (x->run != y->run) return x->run < y->run ? -1 : 1;
    return compare_keys(begin_of(x), begin_of(y));
}

/* The keyspace of that number, or where it has its large values; NULL: there is none. */
static const struct verify_tree *find_tree(const struct verify_tree *trees, size_t count,
                                           uint32_t id)
{
    const struct verify_tree like = {.id = id, .is_table = id & LSM_LARGE};

    return bsearch(&like, trees, count, sizeof like, compare_trees);
}

/* Does an LSM keyspace have what it must, or a part of one its keyspace? */
static bool is_complete(const struct verify_tree *trees, size_t count,
                        const struct verify_tree *tree)
{
    const struct verify_tree *owner;

    if (!tree->is_table) return !tree->is_lsm || find_tree(trees, count, tree->id | LSM_LARGE);
    owner = find_tree(trees, count, tree->id & ~LSM_LARGE);
    return owner && owner->is_lsm;
}

void sdb__verify_order(struct verify_tree *trees, size_t count)
{
    if (count) qsort(trees, count, sizeof *trees, compare_trees);
}

void sdb__verify_named(struct verify_run *run, const struct verify_tree *trees, size_t count,
                       uint64_t next_keyspace)
{
    for (size_t i = 0; i < count; i++) {
        const struct verify_tree *tree = &trees[i];

        if (!is_complete(trees, count, tree))
            sdb__verify_problem(
                run,
                "the catalog: LSM keyspace %" PRIu32
                " has incomplete entries: the database cannot be opened; restore a backup",
                tree->id & ~LSM_LARGE);
        if (tree->id == CATALOG_TREE || (tree->id & ~LSM_LARGE) >= next_keyspace)
            sdb__verify_problem(run,
                                "the catalog: keyspace '%s' has the invalid id %" PRIu32
                                ": the database cannot be opened; restore a backup",
                                tree->is_table ? "" : tree->name, tree->id);
        if (i && tree->id == trees[i - 1].id && !tree->is_cut && !tree->is_table)
            sdb__verify_problem(run,
                                "the catalog: keyspaces '%s' and '%s' have the same id %" PRIu32
                                ": the database cannot be opened; restore a backup",
                                trees[i - 1].name, tree->name, tree->id);
    }
}

/* ---- one table ---------------------------------------------------------------------------- */

void sdb__verify_table_begin(struct verify_table *table, const struct verify_tree *trees,
                             size_t count, size_t i)
{
    const struct verify_tree *tree = &trees[i], *next = i + 1 < count ? tree + 1 : NULL;
    const struct verify_tree *owner = tree->is_table ? find_tree(trees, count, tree->id) : NULL;

    table->lower = begin_of(tree);
    table->is_clipped = tree->is_clipped;
    table->has_upper = next && next->is_table && next->id == tree->id && next->run == tree->run;
    if (table->has_upper) table->upper = begin_of(next);
    table->prefix = owner ? owner->prefix : 0;
    table->filter_pages = 0;
}

sdb_status sdb__verify_filter_page(const sdb_allocator *allocator, struct verify_table *table,
                                   struct node n)
{
    TRY(sdb__mem_reserve(allocator, &table->filter, &table->capacity,
                         (table->filter_pages + 1) * n.size, 1));
    memcpy(table->filter + table->filter_pages++ * n.size, n.data, n.size);
    return SDB_OK;
}

static bool is_known(const struct verify_table *table, uint32_t page_size, struct bytes key)
{
    return sdb__filter_has(table->filter, (unsigned)table->filter_pages, page_size,
                           sdb__filter_hash(key));
}

const char *sdb__verify_table_key(const struct verify_table *table, uint32_t page_size,
                                  struct bytes key)
{
    const struct bytes prefix = {key.data, table->prefix};

    if (!table->is_clipped && compare_keys(key, table->lower) < 0)
        return "that is below the lower bound of its LSM table: restore a backup";
    if (table->has_upper && compare_keys(key, table->upper) >= 0)
        return "that belongs in the next LSM table: restore a backup";
    if (table->filter_pages == 0) return NULL;
    if (!is_known(table, page_size, key) ||
        (prefix.size && key.size >= prefix.size && !is_known(table, page_size, prefix)))
        return "that is missing from its table's Bloom filter: lookups may miss it; export, and "
               "import into a new file";
    return NULL;
}
