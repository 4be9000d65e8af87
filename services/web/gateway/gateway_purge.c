/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gateway_purge.c: passes cache purges to all nodes, as a short numbered log in the database.
 * A node that has missed an entry empties its whole cache.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/status.h"
#include "engine/net/url.h"
#include "services/web/gateway/gateway.h"

enum { KEPT_PURGES = 64 };

/* Returns the path in the form that cache entries have. */
static sdb_status read_path(const struct json_field *field, struct arena *arena,
                            const char **out_path)
{
    const char *text = NULL;
    char *path;
    size_t size;

    TRY(sdb__field_text(field, arena, &text));
    if (!text) return SDB_OK;
    if (strpbrk(text, "?*"))
        return FAIL(SDB_INVALID, "\"%s\" cannot have a query or a wildcard", field->name);
    TRY(sdb__gateway_normalize_keeping_slashes(text, strlen(text), arena, &path));
    *out_path = path;
    return sdb__url_decode(path, strlen(path), false, path, &size);
}

static sdb_status parse_purge(sdb_slice json, struct arena *arena, struct gateway_purge *purge)
{
    enum { ROUTE, PATH, PREFIX, TAG, FIELDS };
    struct json_field fields[FIELDS] = {
        {.name = "route"}, {.name = "path"}, {.name = "prefix"}, {.name = "tag"}};

    TRY(sdb__fields_of_body(json.data, json.size, fields, FIELDS));
    TRY(sdb__field_text(&fields[ROUTE], arena, &purge->route));
    TRY(read_path(&fields[PATH], arena, &purge->path));
    TRY(read_path(&fields[PREFIX], arena, &purge->prefix));
    return sdb__field_text(&fields[TAG], arena, &purge->tag);
}

static sdb_status note_number(void *out_number, const char *name, sdb_slice json)
{
    (void)json;
    *(uint64_t *)out_number = strtoull(name, NULL, 16);
    return SDB_OK;
}

sdb_status sdb__gateway_purge_store(const struct stored_config *config, sdb_slice json,
                                    struct arena *arena)
{
    uint64_t number = 0;
    char name[17];

    TRY(parse_purge(json, arena, &(struct gateway_purge){0}));
    TRY(sdb__stored_scan(config, "purge", note_number, &number));
    (void)snprintf(name, sizeof name, "%016" PRIx64, ++number);
    TRY(sdb__stored_put(config, "purge", name, json));
    if (number <= KEPT_PURGES) return SDB_OK;
    (void)snprintf(name, sizeof name, "%016" PRIx64, number - KEPT_PURGES);
    return sdb__stored_delete(config, "purge", name);
}

static sdb_status apply_purge(void *context, const char *name, sdb_slice json)
{
    struct gateway *gateway = context;
    const uint64_t number = strtoull(name, NULL, 16);
    struct arena arena = {.allocator = gateway->server->allocator};
    struct gateway_purge purge = {0};

    if (number <= gateway->cache.last_purge) return SDB_OK;
    if (number != gateway->cache.last_purge + 1 || parse_purge(json, &arena, &purge) != SDB_OK)
        purge = (struct gateway_purge){0};
    sdb__gateway_cache_purge(&gateway->cache, &purge);
    gateway->cache.last_purge = number;
    sdb__arena_done(&arena);
    return SDB_OK;
}

sdb_status sdb__gateway_purge_load(void *gateway, const struct stored_copy *copy)
{
    return sdb__stored_copy_scan(copy, "purge", apply_purge, gateway);
}
