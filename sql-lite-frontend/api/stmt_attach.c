/* SPDX-License-Identifier: Apache-2.0 */
/* stmt_attach.c: runs ATTACH, DETACH and VACUUM INTO. */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/api/attach_key.h"
#include "sql-lite-frontend/api/stmt_plan.h"

/* What ATTACH, DETACH or VACUUM INTO is told, as a text of its own: sdb__mem_free. */
static sdb_status read_word(struct sdb_stmt *s, unsigned column, char **out)
{
    const struct binding *b = &s->databases->bindings[column];
    sdb_slice text = sdb__value_slice(&s->texts, &b->values[0]);

    if (is_copy(s) && b->values[0].type != VALUE_TEXT)
        return FAIL(SDB_INVALID, "non-text filename; VACUUM INTO requires a file name");
    if (b->values[0].type == VALUE_NULL)
        return FAIL(SDB_INVALID, "the file name and schema name of a database must not be NULL");
    *out = sdb__mem_zalloc(s->sql->allocator, 1, text.size + 1);
    if (!*out) return SDB_NOMEM;
    memcpy(*out, text.data, text.size);
    return SDB_OK;
}

/* As in SQLCipher, KEY NULL is the same as no KEY, and an empty key means no encryption. */
static sdb_status read_attach_key(struct sdb_stmt *s, bool *out_has_key, sdb_encryption_key **out)
{
    enum { KEY_COLUMN = 2 };

    if (s->parse.statement->select->result.count <= KEY_COLUMN) return SDB_OK;
    const struct value *value = &s->databases->bindings[KEY_COLUMN].values[0];

    if (value->type == VALUE_NULL) return SDB_OK;
    if (value->type != VALUE_TEXT && value->type != VALUE_BLOB)
        return FAIL(SDB_INVALID, "the KEY of ATTACH must be text or a blob");
    const sdb_slice text = sdb__value_slice(&s->texts, value);

    *out_has_key = true;
    return text.size ? sdb_encryption_key_from_text(text.data, text.size, out) : SDB_OK;
}

/* Reads it, and then does it: by then nothing of the statement reads a database any more. */
sdb_status sdb__stmt_attach(struct sdb_stmt *s, sdb_status status)
{
    bool attaches = s->parse.statement->kind == STATEMENT_ATTACH;
    char *first = NULL, *name = NULL;
    sdb_encryption_key *key = NULL;
    bool has_key = false;

    if (status == SDB_OK && s->is_ignored) {
        sdb__stmt_stop(s, false);
        return SDB_OK;
    }
    if (status == SDB_OK && sdb__session_is_called(s->sql))
        status = FAIL(SDB_BUSY,
                      "cannot run ATTACH, DETACH or VACUUM INTO from within an SQL function");
    if (status == SDB_OK) status = op_open(s->databases);
    if (status == SDB_OK) status = op_next(s->databases, 1);
    if (status == SDB_OK) status = read_word(s, 0, &first);
    if (status == SDB_OK && attaches) status = read_word(s, 1, &name);
    if (status == SDB_OK && attaches) status = read_attach_key(s, &has_key, &key);
    sdb__stmt_stop(s, false);
    if (status == SDB_OK && is_copy(s))
        status = sdb__vacuum_into(&s->run, s->parse.statement->name ? s->parse.statement->name
                                                                    : "main", first);
    else if (status == SDB_OK && has_key)
        status = sdb__attach_with_key(s->sql, first, name, key);
    else if (status == SDB_OK)
        status = attaches ? sdb__attach(s->sql, first, name) : sdb__detach(s->sql, first);
    sdb_encryption_key_free(key);
    sdb__mem_free(s->sql->allocator, first);
    sdb__mem_free(s->sql->allocator, name);
    return status;
}
