/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_discovery.c: the readers of service discovery and locks. The first byte selects one:
 *
 *     u, t   a DNS query over UDP or TCP; the response must be well formed
 *     j      a registration, which must survive being stored
 *     r      a stored instance
 *     a      the setting outbound.allow
 *     l      a record of the lock table: the size of its key, the key, and the value
 */
#include <sdb/lock_table.h>
#include <stdlib.h>

#include "services/cluster/discovery/discovery.h"
#include "tests/services/cluster/discovery/dns_fixture.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void ask_dns(const uint8_t *data, size_t size, bool is_tcp)
{
    static struct dns_zone zone;
    struct dns_summary summary;

    if (!zone.db) dns_fixture_open(&zone);
    (void)dns_fixture_ask(&zone, data, size, is_tcp, &summary);
}

static bool read_record(const uint8_t *data, size_t size)
{
    struct text_writer out = {.allocator = &sdb__mem_default};
    struct catalog_instance instance;
    struct url url;

    if (sdb__catalog_decode((sdb_slice){data, size}, &instance) != SDB_OK) return false;
    (void)!sdb__health_parse_target(&instance.check, &url);
    sdb__instance_write(&out, "id", &instance);
    writer_done(&out);
    return true;
}

static void read_registration(const char *text, size_t size)
{
    struct arena arena = {.allocator = &sdb__mem_default};
    struct catalog_instance instance;
    uint8_t record[CATALOG_RECORD_MAX];

    if (sdb__instance_parse(text, size, &arena, &instance) == SDB_OK &&
        sdb__catalog_encode(&instance, record, &size) == SDB_OK && !read_record(record, size))
        abort();
    sdb__arena_done(&arena);
}

static void read_allow_list(const char *data, size_t size)
{
    const struct net_address unspecified = {.port = 80};
    char *text = strndup(data, size);
    struct allow_list list;

    if (text && sdb__allow_list_parse(text, &list) == SDB_OK &&
        sdb__allow_list_permits(&list, &unspecified))
        abort();
    free(text);
}

static void read_lock_record(const uint8_t *data, size_t size)
{
    sdb_lock_table *table;

    if (!size || *data >= size || sdb_lock_table_new(NULL, &table) != SDB_OK) return;
    (void)!sdb_lock_table_restore(table, 0, (sdb_slice){data + 1, *data},
                                  (sdb_slice){data + 1 + *data, size - 1 - *data});
    sdb_lock_table_free(table);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!size--) return 0;
    switch (*data++) {
    case 'j': read_registration((const char *)data, size); break;
    case 'r': (void)read_record(data, size); break;
    case 'a': read_allow_list((const char *)data, size); break;
    case 'l': read_lock_record(data, size); break;
    default: ask_dns(data, size, data[-1] == 't'); break;
    }
    return 0;
}
