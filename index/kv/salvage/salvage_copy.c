/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage_copy.c: writes the readable keyspaces of a damaged file to a new database.
 *
 * Entries are applied directly, as in log replay, so they get no log records or edit stamps.
 * Keyspace ids and the commit number stay the same, which lets the old log continue the copy.
 */
#include <stdio.h>
#include <string.h>

#include "engine/base/status.h"
#include "engine/pager/archive_mark.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/above.h"
#include "index/kv/core/dict.h"
#include "index/kv/core/schema_keyspace.h"
#include "index/kv/extras/unlogged_copy.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/recovery/db_history.h"
#include "index/kv/salvage/salvage_copy.h"

enum { COPY_BATCH_BYTES = 256 * 1024 };

static sdb_status copy_cell(void *context, struct bytes key, struct bytes value, uint64_t expiry,
                            enum salvage_trust trust)
{
    struct salvage_copy *c = context;
    struct kv_op op = {.code = OP_DEL, .keyspace = c->keyspace->tree.id, .key = key};

    (void)trust;
    if (compare_keys(key, c->lower) < 0) return SDB_OK;
    c->cells++;
    if (expiry != EXPIRY_DELETED) {
        op.code = OP_PUT;
        op.value = value;
        op.time = expiry;
        c->s->result.entries++;
    }
    TRY(sdb__writes_add_timed(&c->writes, &op, false));
    return c->writes.bytes < COPY_BATCH_BYTES ? SDB_OK : sdb__flush_unlogged(c->db, &c->writes);
}

/* SQL verifies both again: a definition must parse, and chunks must match their row's digest. */
static enum salvage_content content_of(const char *keyspace)
{
    const char *mark = strrchr(keyspace, '+');

    if (strcmp(keyspace, SCHEMA_KEYSPACE) == 0) return SALVAGE_SCHEMA;
    return strncmp(keyspace, "sql/", 4) == 0 && mark && strcmp(mark, "+chunks") == 0
               ? SALVAGE_CHUNKS : SALVAGE_OPAQUE;
}

sdb_status sdb__salvage_copy_tree(struct salvage_copy *c, struct salvage_tree tree,
                                  struct bytes lower)
{
    tree.keyspace = c->keyspace->name;
    tree.content = content_of(tree.keyspace);
    tree.visit = copy_cell;
    tree.lose = sdb__salvage_withdraw_older;
    tree.context = c;
    c->lower = lower;
    TRY(sdb__salvage_walk(c->s, &tree));
    return sdb__flush_unlogged(c->db, &c->writes);
}

static sdb_keyspace *keyspace_named(const struct salvage_copy *c, const char *name)
{
    return sdb_trie_get(c->db->names, (sdb_slice){name, strlen(name)});
}

static sdb_status create_keyspace(struct salvage_copy *c, uint32_t id, const char *name,
                                  uint32_t packing)
{
    TRY(sdb__keyspace_apply_make(c->db, id, (struct bytes){(const uint8_t *)name, strlen(name)},
                                 packing, c->db->last_commit));
    c->keyspace = sdb__keyspace_by_id(c->db, id);
    c->s->result.keyspaces++;
    return SDB_OK;
}

/* Creates keyspace `id` in lost+found/ for data of tree `tree`, and reports it. */
static sdb_status create_numbered(struct salvage_copy *c, uint32_t id, uint32_t tree,
                                  const char *message)
{
    char name[64];
    unsigned serial = 0;

    do {
        (void)snprintf(name, sizeof name, LOST_AND_FOUND "%u%s%.0u", tree, serial ? "." : "",
                       serial);
        serial++;
    } while (keyspace_named(c, name));
    TRY(create_keyspace(c, id, name, 0));
    return sdb__salvage_report(c->s, (sdb_finding){SDB_FINDING_UNCERTAIN, message,
                                                   .keyspace = name});
}

static sdb_status create_nameless(struct salvage_copy *c, uint32_t id, uint32_t tree)
{
    return create_numbered(c, id, tree, c->s->has_bad_catalog
        ? "it holds entries whose keyspace is unknown"
        : "it holds the tails of long keys whose beginning is lost, with their values");
}

static sdb_status create_keyspaces(struct salvage_copy *c)
{
    for (size_t i = 0; i < c->s->entry_count; i++) {
        const struct salvage_entry *entry = &c->s->entries[i];

        if (entry->type != 'k' || sdb__keyspace_by_id(c->db, entry->keyspace)) continue;
        TRY(keyspace_named(c, entry->name)
                ? create_nameless(c, entry->keyspace, entry->keyspace)
                : create_keyspace(c, entry->keyspace, entry->name, entry->packing));
    }
    return SDB_OK;
}

/* An outdated entry may name a dropped keyspace, or LSM keys that have been deleted since. */
static sdb_status report_unconfirmed_entries(struct salvage_copy *c)
{
    const sdb_keyspace *reported = NULL;

    for (size_t i = 0; i < c->s->entry_count; i++) {
        const sdb_keyspace *keyspace = sdb__keyspace_by_id(c->db, c->s->entries[i].keyspace);

        if (c->s->entries[i].trust == SALVAGE_CURRENT || !keyspace || keyspace == reported)
            continue;
        TRY(sdb__salvage_report(c->s, (sdb_finding){SDB_FINDING_UNCERTAIN,
            "its catalog entries may be outdated: it may have been dropped, or have deleted keys",
            .keyspace = keyspace->name}));
        reported = keyspace;
    }
    return SDB_OK;
}

static sdb_status copy_dictionary(struct salvage_copy *c, struct bytes data)
{
    const struct dictionary *dictionary;

    TRY(sdb__dict_keep(c->keyspace, data.data, data.size, &dictionary));
    sdb__dict_use(c->keyspace, dictionary); /* no checkpoint of an unfinished copy is ever used */
    return SDB_OK;
}

/* `oldest` is the first tree of the keyspace. */
static sdb_status copy_listed_tree(struct salvage_copy *c, const struct salvage_entry *entry,
                                   const struct salvage_entry *oldest)
{
    struct salvage_tree tree = {entry->root, entry->filter_root, .id = entry->keyspace};
    const uint64_t cells = c->cells;

    if (!c->keyspace) TRY(create_nameless(c, entry->keyspace, entry->keyspace));
    if (entry == oldest) c->filled_trees = 0;
    if (c->s->has_bad_catalog && tree.root < c->s->superblock.page_limit &&
        c->s->ids[tree.root].is_visited)
        return SDB_OK; /* an outdated entry names the same tree */
    if (entry->type == 'b') tree.id |= LSM_LARGE;
    tree.hides_older = oldest->order < entry->order || (entry->weight && entry != oldest);
    TRY(sdb__salvage_copy_tree(c, tree, entry->data));
    if (c->cells == cells || entry->type == 'b' || ++c->filled_trees != 2 || !c->s->has_bad_catalog)
        return SDB_OK;
    return sdb__salvage_report(c->s, (sdb_finding){SDB_FINDING_UNCERTAIN,
        "the order of its LSM tables is not certain: keys may be outdated or undeleted",
        .keyspace = c->keyspace->name});
}

static sdb_status copy_entries(struct salvage_copy *c)
{
    const struct salvage_entry *oldest = NULL; /* the first tree of the current keyspace */

    for (size_t i = 0; i < c->s->entry_count; i++) {
        const struct salvage_entry *entry = &c->s->entries[i];

        c->keyspace = sdb__keyspace_by_id(c->db, entry->keyspace);
        if (entry->type == 'z') {
            if (c->keyspace) TRY(copy_dictionary(c, entry->data));
        } else if (entry->type == 't') {
            if (c->keyspace) TRY(sdb__keyspace_apply_ttl(c->keyspace, entry->ttl_ms));
        } else if (entry->reason) {
            TRY(sdb__salvage_report(c->s, (sdb_finding){SDB_FINDING_UNCERTAIN, entry->reason,
                                                        .keyspace = entry->name}));
        } else if (entry->type != 'c') { /* the log decides whether a bulk load was committed */
            if (!oldest || oldest->keyspace != entry->keyspace) oldest = entry;
            TRY(copy_listed_tree(c, entry, oldest));
        }
    }
    return SDB_OK;
}

/*
 * Saves the subtrees that nothing names any more: those below a lost root that a damaged catalog
 * does not name either, and the tails of long keys whose beginning is lost. Before the replay, they
 * get their own ids, which the log may use. Those whose id is taken get new ones after it.
 */
static sdb_status copy_orphans(struct salvage_copy *c, bool is_replayed)
{
    uint32_t current = CATALOG_TREE;

    for (size_t i = 0; i < c->s->orphans.count; i++) {
        const struct salvage_page *orphan = &c->s->orphans.items[i];
        const uint32_t id = orphan->tree & ~LSM_LARGE;

        if (id == CATALOG_TREE || !orphan->cells || c->s->ids[orphan->id].is_visited) continue;
        if (!c->s->has_bad_catalog &&
            (!orphan->is_last || orphan->lower.size || !sdb__keyspace_by_id(c->db, id)))
            continue;
        if (id != current) {
            if (!is_replayed && sdb__keyspace_by_id(c->db, id)) continue;
            TRY(create_nameless(c, is_replayed ? c->db->next_keyspace : id, id));
            current = id;
        }
        TRY(sdb__salvage_copy_tree(c, (struct salvage_tree){.root = orphan->id, .id = orphan->tree},
                                   (struct bytes){0}));
    }
    return SDB_OK;
}

/* Writes the values that sdb__salvage_withdraw_older has collected to lost+found/. */
static sdb_status save_withdrawn(struct salvage_copy *c)
{
    uint32_t current = CATALOG_TREE;

    for (const struct salvage_withdrawn *w = c->withdrawn; w; w = w->next) {
        if (w->keyspace != current) {
            TRY(create_numbered(c, c->db->next_keyspace, w->keyspace,
                                "it holds older values of LSM keys whose last change may be lost"));
            current = w->keyspace;
        }
        TRY(sdb__writes_add_timed(&c->writes, &(struct kv_op){.code = OP_PUT,
            .keyspace = c->keyspace->tree.id, .key = w->key, .value = w->value}, false));
        TRY(sdb__flush_unlogged(c->db, &c->writes));
    }
    return SDB_OK;
}

/* A copy that may lack data must not claim a position in a replicated log. */
static sdb_status forget_replication(struct salvage_copy *c)
{
    const sdb_keyspace *keyspace = atomic_load(&c->db->replication_keyspace);

    if (!keyspace) return SDB_OK;
    TRY(sdb__writes_add_range(&c->writes, keyspace->tree.id, (struct bytes){0}, NULL));
    TRY(sdb__flush_unlogged(c->db, &c->writes));
    return sdb__salvage_report(c->s, (sdb_finding){SDB_FINDING_OMITTED, .message =
        "the replication position: the new database is not a cluster member or a replica"});
}

/* The copy has a new id, so it takes no commit until a writer names the archive again. */
static void inherit_archive(struct salvage_copy *c)
{
    struct archive_link link = c->s->superblock.archive;

    memset(link.database, 0, sizeof link.database);
    sdb__pager_set_archive(c->db->pager, &link);
}

static sdb_status fill_database(struct salvage_copy *c)
{
    const uint32_t sql_features = SUPERBLOCK_FEATURES & ~FILE_LOCAL_FEATURES;
    const struct superblock *super = &c->s->superblock;

    c->db->last_commit = super->sequence ? super->commit : 1; /* it is unknown if guessed */
    atomic_store(&c->db->visible, c->db->last_commit);
    sdb__pager_need_feature(c->db->pager, super->features & sql_features);
    TRY(create_keyspaces(c));
    TRY(report_unconfirmed_entries(c));
    TRY(copy_entries(c));
    TRY(copy_orphans(c, false));
    TRY(sdb__salvage_replay(c));
    TRY(copy_orphans(c, true));
    TRY(save_withdrawn(c));
    TRY(forget_replication(c));
    inherit_archive(c);
    if (!super->kept_count) return SDB_OK;
    return sdb__salvage_report(c->s, (sdb_finding){SDB_FINDING_OMITTED, .message =
        "named snapshots: copy each with sdb backup --snapshot NAME"});
}

static sdb_status copy_once(struct salvage_copy *c, struct io *io, const char *path)
{
    sdb_options options = c->s->options;
    sdb_status status;

    options.page_size = c->s->superblock.page_size;
    TRY(sdb__db_open(io, path, &options, &c->db));
    sdb__log_archive_ignore(c->db);
    sdb__writes_init(&c->writes, options.allocator, false);
    status = fill_database(c);
    sdb__writes_done(&c->writes);
    if (status == SDB_OK) status = sdb__history_begin(c->db); /* the copy may lack commits */
    if (status == SDB_OK) return sdb_close(c->db);
    if (status == SDB_END && sdb__io_truncate(c->db->file, 0) != SDB_OK) status = SDB_IO;
    sdb__db_free(c->db);
    return status;
}

sdb_status sdb__salvage_copy(struct salvage *s, struct io *io, const char *path)
{
    const size_t findings = s->finding_count;
    uint64_t log_until = UINT64_MAX;
    sdb_status status;

    do {
        struct salvage_copy c = {.s = s, .log_until = log_until};

        s->finding_count = findings;
        s->guesses = NULL;
        s->result = (sdb_recover_result){0};
        for (uint64_t id = 0; id < s->superblock.page_limit; id++) s->ids[id].is_visited = false;
        status = copy_once(&c, io, path);
        log_until = c.log_until;
    } while (status == SDB_END);
    return status;
}
