/* SPDX-License-Identifier: Apache-2.0 */
/* sheet_blob.c: blobs and vectors in a form that a person can read. */
#include "engine/text/embedding.h"
#include "tools/common/encode.h"
#include "tools/output/sheet.h"

bool sheet_is_vector(const sdb_stmt *stmt, unsigned column)
{
    const char *declared = sdb_stmt_declared(stmt, column);
    struct embedding type;

    return declared && sdb__embedding_find_type(declared, &type);
}

static bool add_vector_text(struct bytebuf *to, sdb_slice blob, const char *declared)
{
    struct arena arena = {.allocator = &sdb__mem_default};
    struct value json;
    const sdb_status status = sdb__embedding_column_json(declared, blob, &arena, &json);

    if (status == SDB_OK) bytebuf_add(to, json.data, json.size);
    if (status == SDB_NOMEM) to->failed = BYTEBUF_NOMEM;
    sdb__arena_done(&arena);
    return status == SDB_OK;
}

void sheet_add_blob(struct bytebuf *to, sdb_slice blob, const char *declared)
{
    /* The vector column of an old table can hold any blob. */
    if (declared && add_vector_text(to, blob, declared)) return;
    bytebuf_add_text(to, "X'");
    encode_hex(to, blob.data, blob.size);
    bytebuf_add_byte(to, '\'');
}
