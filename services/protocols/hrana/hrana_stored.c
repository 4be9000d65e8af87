/* SPDX-License-Identifier: Apache-2.0 */
/* hrana_stored.c: stored SQL texts, in a short unordered array. */
#include "services/protocols/hrana/hrana_stored.h"

#include "engine/base/status.h"

enum { STORED_TEXTS_MAX = 1000, STORED_OWN_MIB = 32, STORED_TOTAL_MIB = 256 };

struct hrana_stored_text {
    int32_t id;
    char *sql;
    size_t size;
};

/* Returns `count` for an unknown id. */
static size_t stored_index(const struct hrana_stored *stored, int32_t id)
{
    size_t i = 0;

    while (i < stored->count && stored->texts[i].id != id) i++;
    return i;
}

sdb_slice sdb__hrana_stored_find(const struct hrana_stored *stored, int32_t id)
{
    const size_t i = stored_index(stored, id);

    if (i == stored->count) return (sdb_slice){NULL, 0};
    return (sdb_slice){stored->texts[i].sql, stored->texts[i].size};
}

sdb_status sdb__hrana_stored_add(struct hrana_stored *stored, int32_t id, sdb_slice sql)
{
    const sdb_allocator *allocator = stored->service->server->allocator;
    const size_t size = sql.size;
    char *copy;

    if (sdb__hrana_stored_find(stored, id).data)
        return FAIL(SDB_INVALID, "sql_id %d is in use", id);
    if (stored->count == STORED_TEXTS_MAX || stored->bytes + size > (size_t)STORED_OWN_MIB << 20 ||
        stored->service->stored_bytes + size > (size_t)STORED_TOTAL_MIB << 20)
        return FAIL(SDB_LIMIT, "stored SQL is limited to %d texts and %d MiB for a client, and to "
                    "%d MiB for all", STORED_TEXTS_MAX, STORED_OWN_MIB, STORED_TOTAL_MIB);
    TRY(sdb__mem_reserve(allocator, &stored->texts, &stored->capacity, stored->count + 1,
                         sizeof *stored->texts));
    copy = sdb__mem_strdup(allocator, sql.data);
    if (!copy) return SDB_NOMEM;
    stored->texts[stored->count++] = (struct hrana_stored_text){id, copy, size};
    stored->bytes += size;
    stored->service->stored_bytes += size;
    return SDB_OK;
}

void sdb__hrana_stored_remove(struct hrana_stored *stored, int32_t id)
{
    const size_t i = stored_index(stored, id);
    size_t size;

    if (i == stored->count) return;
    size = stored->texts[i].size;
    stored->bytes -= size;
    stored->service->stored_bytes -= size;
    sdb__mem_free(stored->service->server->allocator, stored->texts[i].sql);
    stored->texts[i] = stored->texts[--stored->count];
}

void sdb__hrana_stored_clear(struct hrana_stored *stored)
{
    while (stored->count) sdb__hrana_stored_remove(stored, stored->texts[0].id);
    sdb__mem_free(stored->service->server->allocator, stored->texts);
    *stored = (struct hrana_stored){.service = stored->service};
}

void sdb__hrana_stored_write(const struct hrana_stored *stored, const struct hrana_request *request,
                             struct text_writer *out)
{
    bool is_used[STORED_TEXTS_MAX + 1] = {false};
    const char *separator = "";

    for (size_t i = 0; i < request->step_count; i++)
        if (!request->steps[i].sql.data)
            is_used[stored_index(stored, request->steps[i].sql_id)] = true;
    write_text(out, "[");
    for (size_t i = 0; i < stored->count; i++) {
        if (!is_used[i]) continue;
        sdb__write_format(out, "%s{\"sql_id\":%d,\"sql\":", separator, stored->texts[i].id);
        write_cstring(out, stored->texts[i].sql);
        write_text(out, "}");
        separator = ",";
    }
    write_text(out, "]");
}
