/* SPDX-License-Identifier: Apache-2.0 */
/* service_catalog.c: encodes the records of service discovery, and reads them from a snapshot. */
#include "services/cluster/discovery/service_catalog.h"

#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/record_version.h"
#include "engine/base/status.h"

enum { RECORD_VERSION = 1, RECORD_HEAD = 23 };
enum { MAX_STRINGS = 3 + CATALOG_MAX_TAGS + 2 * CATALOG_MAX_META };

sdb_status sdb__catalog_check_name(const char *what, sdb_slice name)
{
    const char *text = name.data;
    size_t at = 0;

    while (at < name.size && (ascii_is_lower(text[at]) || ascii_is_digit(text[at]) ||
                              (at && (text[at] == '-' || text[at] == '_'))))
        at++;
    if (at && at == name.size && at <= CATALOG_NAME_MAX) return SDB_OK;
    return FAIL(SDB_INVALID, "%s must be 1 to %d lower-case letters, digits, '-' or '_', and start "
                "with a letter or digit", what, CATALOG_NAME_MAX);
}

/* ---- encoding ----------------------------------------------------------------------------- */

static sdb_status fail_damaged(void)
{
    return FAIL(SDB_CORRUPT, "a record of " CATALOG_KEYSPACE " is damaged");
}

sdb_slice sdb__catalog_key(const char *service, const char *id, char out[CATALOG_KEY_MAX])
{
    (void)snprintf(out, CATALOG_KEY_MAX, "%c%s%s%s",
                   id ? CATALOG_KEY_INSTANCE : CATALOG_KEY_SERVICE, service, id ? "/" : "",
                   id ? id : "");
    return (sdb_slice){out, strlen(out)};
}

/* Lists the strings in their stored order, and returns their number. */
static size_t list_strings(struct catalog_instance *instance, const char **out[MAX_STRINGS])
{
    size_t count = 0;

    out[count++] = &instance->address;
    out[count++] = &instance->check.target;
    out[count++] = &instance->output;
    for (size_t i = 0; i < instance->tag_count; i++) out[count++] = &instance->tags[i];
    for (size_t i = 0; i < 2 * instance->meta_count; i++)
        out[count++] = &instance->meta[i / 2][i % 2];
    return count;
}

sdb_status sdb__catalog_encode(const struct catalog_instance *instance,
                               uint8_t out[CATALOG_RECORD_MAX], size_t *out_size)
{
    struct catalog_instance copy = *instance;
    const char **strings[MAX_STRINGS];
    const size_t count = list_strings(&copy, strings);
    const size_t limit = RECORD_HEAD + CATALOG_TEXT_MAX + strnlen(copy.output, CATALOG_OUTPUT_MAX);
    size_t size = RECORD_HEAD;

    out[0] = RECORD_VERSION;
    out[1] = (uint8_t)copy.health;
    out[2] = (uint8_t)copy.check.type;
    out[3] = copy.check.successes;
    out[4] = copy.check.failures;
    out[5] = (uint8_t)copy.tag_count;
    out[6] = (uint8_t)copy.meta_count;
    put_u16(out + 7, copy.port);
    put_u16(out + 9, copy.weight);
    put_u32(out + 11, copy.ttl_ms);
    put_u32(out + 15, copy.check.interval_ms);
    put_u32(out + 19, copy.check.timeout_ms);
    for (size_t i = 0; i < count; i++) {
        const size_t length = strlen(*strings[i]) + 1;

        if (length > limit - size)
            return FAIL(SDB_LIMIT, "the address, tags, metadata and check of an instance may have "
                        "at most %d bytes together", CATALOG_TEXT_MAX);
        memcpy(out + size, *strings[i], length);
        size += length;
    }
    *out_size = size;
    return SDB_OK;
}

sdb_status sdb__catalog_decode(sdb_slice value, struct catalog_instance *out_instance)
{
    const uint8_t *at = value.data, *end;
    const char **strings[MAX_STRINGS];

    TRY(record_check_version(at, value.size, RECORD_VERSION, "a record of " CATALOG_KEYSPACE));
    if (value.size < RECORD_HEAD || at[0] != RECORD_VERSION || at[1] > HEALTH_FAILING ||
        at[2] > CHECK_TCP || at[5] > CATALOG_MAX_TAGS || at[6] > CATALOG_MAX_META ||
        (at[2] != CHECK_NONE && !get_u32(at + 15)))
        return fail_damaged();
    out_instance->health = (enum instance_health)at[1];
    out_instance->check = (struct check_spec){(enum check_type)at[2], NULL, get_u32(at + 15),
                                              get_u32(at + 19), at[3], at[4]};
    out_instance->tag_count = at[5];
    out_instance->meta_count = at[6];
    out_instance->port = get_u16(at + 7);
    out_instance->weight = get_u16(at + 9);
    out_instance->ttl_ms = get_u32(at + 11);
    end = at + value.size;
    at += RECORD_HEAD;
    for (size_t i = 0, count = list_strings(out_instance, strings); i < count; i++) {
        *strings[i] = (const char *)at;
        at = memchr(at, 0, (size_t)(end - at));
        if (!at) return fail_damaged();
        at++;
    }
    return at == end ? SDB_OK : fail_damaged();
}

sdb_status sdb__catalog_decode_numbers(sdb_slice value, uint64_t *out_numbers, size_t count)
{
    if (value.size != count * sizeof *out_numbers) return fail_damaged();
    for (size_t i = 0; i < count; i++)
        out_numbers[i] = get_u64((const uint8_t *)value.data + i * sizeof *out_numbers);
    return SDB_OK;
}

/* ---- reading ------------------------------------------------------------------------------ */

/* Leaves the numbers unchanged if the key is absent. */
static sdb_status read_numbers(const struct catalog *catalog, sdb_slice key, uint64_t *numbers,
                               size_t count)
{
    sdb_slice value = {NULL, 0};
    const sdb_status status =
        catalog->keyspace ? sdb_get(catalog->txn, catalog->keyspace, key, &value) : SDB_NOTFOUND;

    if (status == SDB_OK) return sdb__catalog_decode_numbers(value, numbers, count);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__catalog_open(sdb_db *db, struct catalog *out_catalog)
{
    const char key = CATALOG_KEY_GLOBAL;
    uint64_t numbers[2] = {1, 1};
    sdb_status status;

    *out_catalog = (struct catalog){0};
    status = sdb_keyspace_open(db, CATALOG_KEYSPACE, SDB_KEYSPACE_MUST_EXIST,
                               &out_catalog->keyspace);
    if (status == SDB_OK) status = sdb_txn_begin(db, SDB_TXN_READ, &out_catalog->txn);
    if (status < SDB_OK) return status;
    TRY(read_numbers(out_catalog, (sdb_slice){&key, 1}, numbers, 2));
    out_catalog->index = numbers[0];
    out_catalog->removal_index = numbers[1];
    return SDB_OK;
}

void sdb__catalog_close(struct catalog *catalog)
{
    sdb_txn_abort(catalog->txn);
    catalog->txn = NULL;
}

sdb_status sdb__catalog_service(const struct catalog *catalog, const char *name,
                                struct catalog_service *out_service)
{
    uint64_t numbers[3] = {catalog->removal_index, 0, 0};
    char key[CATALOG_KEY_MAX];

    TRY(read_numbers(catalog, sdb__catalog_key(name, NULL, key), numbers, 3));
    *out_service = (struct catalog_service){numbers[0], numbers[1], numbers[2]};
    return SDB_OK;
}

struct catalog_scan {
    const struct catalog_filter *filter; /* NULL for services */
    catalog_instance_fn *on_instance;
    catalog_service_fn *on_service;
    void *context;
};

static bool has_tag(const struct catalog_instance *instance, const char *tag)
{
    for (size_t i = 0; i < instance->tag_count; i++)
        if (ascii_casecmp(instance->tags[i], tag) == 0) return true;
    return false;
}

static sdb_status visit(const struct catalog_scan *scan, const char *name, sdb_slice value)
{
    const struct catalog_filter *filter = scan->filter;
    struct catalog_instance instance;
    uint64_t numbers[3];

    if (!filter) {
        TRY(sdb__catalog_decode_numbers(value, numbers, 3));
        return scan->on_service(scan->context, name,
                                &(struct catalog_service){numbers[0], numbers[1], numbers[2]});
    }
    TRY(sdb__catalog_decode(value, &instance));
    if ((instance.health != HEALTH_PASSING && !filter->includes_unhealthy) ||
        (filter->tag && !has_tag(&instance, filter->tag)))
        return SDB_OK;
    return scan->on_instance(scan->context, name, &instance);
}

static sdb_status scan_prefix(const struct catalog *catalog, sdb_slice prefix,
                              const struct catalog_scan *scan)
{
    const sdb_range range = {.prefix = prefix};
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    if (!catalog->keyspace) return SDB_OK;
    TRY(sdb_cursor_open(catalog->txn, catalog->keyspace, &range, &cursor));
    while ((status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK) {
        const sdb_slice rest = {(const char *)key.data + prefix.size, key.size - prefix.size};
        char name[CATALOG_NAME_MAX + 1] = "";

        status = sdb__catalog_check_name("", rest) == SDB_OK ? SDB_OK : fail_damaged();
        if (status != SDB_OK) break;
        memcpy(name, rest.data, rest.size);
        status = visit(scan, name, value);
        if (status != SDB_OK) break;
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__catalog_scan_instances(const struct catalog *catalog,
                                       const struct catalog_filter *filter,
                                       catalog_instance_fn *fn, void *context)
{
    const struct catalog_scan scan = {filter, fn, NULL, context};
    char bytes[CATALOG_KEY_MAX];
    const sdb_slice key = sdb__catalog_key(filter->service, filter->id ? filter->id : "", bytes);
    sdb_slice value;
    sdb_status status;

    if (!filter->id || !catalog->keyspace) return scan_prefix(catalog, key, &scan);
    status = sdb_get(catalog->txn, catalog->keyspace, key, &value);
    if (status == SDB_OK) return visit(&scan, filter->id, value);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__catalog_scan_services(const struct catalog *catalog, catalog_service_fn *fn,
                                      void *context)
{
    const struct catalog_scan scan = {NULL, NULL, fn, context};
    const char prefix = CATALOG_KEY_SERVICE;

    return scan_prefix(catalog, (sdb_slice){&prefix, 1}, &scan);
}
