/* SPDX-License-Identifier: Apache-2.0 */
#include "services/web/balancer/config_store.h"

#include <stdio.h>
#include <stdlib.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/record_version.h"
#include "engine/base/status.h"
#include "index/kv/read/cached_read.h"
#include "services/core/log.h"

/* Only commits of this process send a wake-up. Followers and read replicas rely on the poll. */
#define POLL_NS (250 * NET_MS)

enum { FORMAT_VERSION = 1, HEADER_SIZE = 9, KEY_SIZE = STORED_KIND_MAX + STORED_NAME_MAX + 2 };

static const sdb_slice header_key = {"!", 1};

sdb_status sdb__stored_check_name(const char *kind, sdb_slice name)
{
    const char *text = name.data;
    bool is_valid = name.size && name.size <= STORED_NAME_MAX;

    for (size_t i = 0; is_valid && i < name.size; i++)
        is_valid = ascii_is_alnum(text[i]) || text[i] == '.' || text[i] == '_' || text[i] == '-';
    if (is_valid) return SDB_OK;
    return FAIL(SDB_INVALID, "a %s name must have 1 to %d letters, digits, '.', '_' or '-'", kind,
                STORED_NAME_MAX);
}

static sdb_slice make_key(const char *kind, const char *name, char out[KEY_SIZE])
{
    (void)snprintf(out, KEY_SIZE, "%s/%s", kind, name);
    return (sdb_slice){out, strlen(out)};
}

static sdb_status open_existing(const struct stored_config *config, sdb_keyspace **out_keyspace)
{
    return sdb_keyspace_open(config->db, config->keyspace, SDB_KEYSPACE_MUST_EXIST, out_keyspace);
}

static sdb_status read_revision(const struct stored_config *config, sdb_keyspace *keyspace,
                                uint64_t *out_revision)
{
    sdb_slice value;
    const sdb_status status = sdb_get(config->txn, keyspace, header_key, &value);

    *out_revision = 0;
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    TRY(record_check_version(value.data, value.size, FORMAT_VERSION, config->keyspace));
    if (value.size != HEADER_SIZE || *(const uint8_t *)value.data != FORMAT_VERSION)
        return FAIL(SDB_CORRUPT, "the keyspace %s is damaged", config->keyspace);
    *out_revision = get_u64((const uint8_t *)value.data + 1);
    return SDB_OK;
}

static sdb_status begin_change(const struct stored_config *config, sdb_keyspace **out_keyspace)
{
    uint8_t header[HEADER_SIZE] = {FORMAT_VERSION};
    uint64_t revision;

    TRY(sdb_keyspace_open(config->db, config->keyspace, 0, out_keyspace));
    TRY(read_revision(config, *out_keyspace, &revision));
    put_u64(header + 1, revision + 1);
    TRY(sdb_put(config->txn, *out_keyspace, header_key, (sdb_slice){header, sizeof header}));
    return sdb__signal_on_commit(config->txn, config->keyspace);
}

sdb_status sdb__stored_put(const struct stored_config *config, const char *kind, const char *name,
                           sdb_slice document)
{
    sdb_keyspace *keyspace;
    char key[KEY_SIZE];

    TRY(sdb__stored_check_name(kind, (sdb_slice){name, strlen(name)}));
    TRY(begin_change(config, &keyspace));
    return sdb_put(config->txn, keyspace, make_key(kind, name, key), document);
}

sdb_status sdb__stored_delete(const struct stored_config *config, const char *kind,
                              const char *name)
{
    sdb_keyspace *keyspace;
    sdb_slice document;
    char key[KEY_SIZE];

    TRY(sdb__stored_get(config, kind, name, &document));
    TRY(begin_change(config, &keyspace));
    return sdb_del(config->txn, keyspace, make_key(kind, name, key));
}

sdb_status sdb__stored_get(const struct stored_config *config, const char *kind, const char *name,
                           sdb_slice *out_document)
{
    sdb_keyspace *keyspace;
    sdb_status status = open_existing(config, &keyspace);
    char key[KEY_SIZE];

    if (status == SDB_OK)
        status = sdb_get(config->txn, keyspace, make_key(kind, name, key), out_document);
    return status == SDB_NOTFOUND ? FAIL(status, "no such %s: %s", kind, name) : status;
}

bool sdb__stored_get_cached(sdb_db *db, const char *keyspace, const char *kind, const char *name,
                            void *buffer, size_t capacity, size_t *out_size)
{
    sdb_keyspace *found = NULL;
    char key[KEY_SIZE];

    return sdb__keyspace_cached(db, keyspace, &found) == SDB_OK &&
           sdb__get_cached(found, make_key(kind, name, key), buffer, capacity, out_size) == SDB_OK;
}

typedef sdb_status stored_entry_fn(void *context, sdb_slice key, sdb_slice value);

static sdb_status scan_entries(const struct stored_config *config, sdb_slice prefix,
                               stored_entry_fn *fn, void *context)
{
    const sdb_range range = {.prefix = prefix};
    sdb_keyspace *keyspace;
    sdb_cursor *cursor;
    sdb_slice key, value;
    sdb_status status = open_existing(config, &keyspace);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    TRY(sdb_cursor_open(config->txn, keyspace, &range, &cursor));
    while (status == SDB_OK && (status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK)
        status = fn(context, key, value);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

struct kind_scan {
    const char *kind;
    stored_document_fn *fn;
    void *context;
};

/* Skips the entries of other kinds. */
static sdb_status visit_document(void *context, sdb_slice key, sdb_slice value)
{
    const struct kind_scan *scan = context;
    const size_t size = strlen(scan->kind);
    const char *text = key.data;
    char name[STORED_NAME_MAX + 1] = "";
    sdb_slice rest;

    if (key.size <= size || memcmp(text, scan->kind, size) != 0 || text[size] != '/') return SDB_OK;
    rest = (sdb_slice){text + size + 1, key.size - size - 1};
    TRY(sdb__stored_check_name(scan->kind, rest));
    return scan->fn(scan->context, memcpy(name, rest.data, rest.size), value);
}

sdb_status sdb__stored_scan(const struct stored_config *config, const char *kind,
                            stored_document_fn *fn, void *context)
{
    char prefix[KEY_SIZE];

    return scan_entries(config, make_key(kind, "", prefix), visit_document,
                        &(struct kind_scan){kind, fn, context});
}

/* ---- copies ------------------------------------------------------------------------------- */

struct copied_document {
    sdb_slice key, value; /* the key is also NUL-terminated */
};

static sdb_status copy_entry(void *context, sdb_slice key, sdb_slice value)
{
    struct stored_copy *copy = context;
    char *bytes = sdb__arena_alloc(&copy->arena, key.size + 1 + value.size);

    if (!bytes) return SDB_NOMEM;
    TRY(sdb__mem_reserve(copy->arena.allocator, &copy->documents, &copy->capacity, copy->count + 1,
                         sizeof *copy->documents));
    if (key.size) memcpy(bytes, key.data, key.size);
    bytes[key.size] = '\0';
    if (value.size) memcpy(bytes + key.size + 1, value.data, value.size);
    copy->documents[copy->count++] =
        (struct copied_document){{bytes, key.size}, {bytes + key.size + 1, value.size}};
    return SDB_OK;
}

static int compare_copied_key(const void *key, const void *document)
{
    return strcmp(key, ((const struct copied_document *)document)->key.data);
}

sdb_slice sdb__stored_copy_get(const struct stored_copy *copy, const char *kind, const char *name)
{
    const struct copied_document *found = NULL;
    char key[KEY_SIZE];

    if (copy->count)
        found = bsearch(make_key(kind, name, key).data, copy->documents, copy->count, sizeof *found,
                        compare_copied_key);
    return found ? found->value : (sdb_slice){NULL, 0};
}

sdb_status sdb__stored_copy_scan(const struct stored_copy *copy, const char *kind,
                                 stored_document_fn *fn, void *context)
{
    struct kind_scan scan = {kind, fn, context};

    for (size_t i = 0; i < copy->count; i++)
        TRY(visit_document(&scan, copy->documents[i].key, copy->documents[i].value));
    return SDB_OK;
}

/* ---- reloading ---------------------------------------------------------------------------- */

static sdb_status copy_if_changed(void *context)
{
    struct stored_watch *watch = context;
    struct stored_config config = {watch->server->db, NULL, watch->keyspace};
    struct stored_copy *copy = &watch->copy;
    sdb_keyspace *keyspace;
    sdb_status status = open_existing(&config, &keyspace);

    *copy = (struct stored_copy){.arena.allocator = watch->server->allocator};
    if (status == SDB_NOTFOUND) return watch->revision ? SDB_OK : SDB_END;
    TRY(status);
    TRY(sdb_txn_begin(config.db, SDB_TXN_READ, &config.txn));
    status = read_revision(&config, keyspace, &copy->revision);
    if (status == SDB_OK && copy->revision == watch->revision) status = SDB_END;
    if (status == SDB_OK) status = scan_entries(&config, (sdb_slice){NULL, 0}, copy_entry, copy);
    sdb_txn_abort(config.txn);
    return status;
}

static uint64_t load_copy(void *context, sdb_status status)
{
    struct stored_watch *watch = context;

    if (status == SDB_OK) status = watch->load(watch->context, &watch->copy);
    if (status == SDB_OK) watch->revision = watch->copy.revision;
    sdb__mem_free(watch->server->allocator, watch->copy.documents);
    sdb__arena_done(&watch->copy.arena);
    if (status == SDB_OK || status == SDB_END || status == SDB_CANCELLED) return POLL_NS;
    SERVER_LOG(watch->server, LEVEL_ERROR, "cannot load the stored configuration",
               LOG_TEXT("keyspace", watch->keyspace),
               LOG_TEXT("error", status == SDB_NOMEM ? "out of memory" : sdb_errmsg()));
    return NET_SECOND;
}

static void on_wakeup(void *refresher)
{
    sdb__refresher_run(refresher, NULL);
}

void sdb__stored_watch_start(sdb_server *server, struct stored_watch *watch, const char *keyspace,
                             stored_load_fn *load, void *context)
{
    static const struct refresher_type type = {.read = copy_if_changed, .apply = load_copy};

    *watch = (struct stored_watch){
        .server = server, .keyspace = keyspace, .load = load, .context = context};
    sdb__refresher_start(server, &watch->refresher, &type, watch);
    sdb__wakeup_start(server, &watch->wakeup, keyspace, on_wakeup, &watch->refresher);
    sdb__refresher_run_here(&watch->refresher);
}

void sdb__stored_watch_stop(struct stored_watch *watch)
{
    sdb__wakeup_stop(&watch->wakeup);
    sdb__refresher_stop(&watch->refresher);
}
