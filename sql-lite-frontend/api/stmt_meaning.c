/* SPDX-License-Identifier: Apache-2.0 */
/* stmt_meaning.c: see stmt_meaning.h. */
#include "sql-lite-frontend/api/stmt_meaning.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/exec/stmt_state.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/pragma/handlers.h"

enum stmt_meaning sdb__stmt_meaning(const sdb_stmt *stmt)
{
    const struct statement *s = stmt->parse.statement;

    if (s->explain || s->analyze) return MEANS_EXPLAIN;
    if (s->kind == STATEMENT_VACUUM) return MEANS_VACUUM;
    if (s->kind == STATEMENT_COMMIT || s->kind == STATEMENT_RELEASE) return MEANS_COMMIT;
    if (s->kind == STATEMENT_PRAGMA && s->expr && !is_on(s->expr) &&
        sdb__name_compare(s->name, "writable_schema") == 0)
        return MEANS_PROTECT_SCHEMA;
    return MEANS_OTHER;
}

/* Skips a name, quoted or not, if it is `name`. */
static bool take_name(const char **at, const char *end, const char *name)
{
    const char *after = *at;
    const struct token word = next_word(&after, end);
    char plain[32];

    if (word.size < 2 || word.size >= sizeof plain) return false;
    if (strchr("\"'`[", *word.text))
        (void)sdb__token_unquote(word, plain);
    else
        (void)snprintf(plain, sizeof plain, "%.*s", (int)word.size, word.text);
    if (sdb__name_compare(plain, name) != 0) return false;
    *at = after;
    return true;
}

static bool take_phrase(const char **at, const char *end, const char *phrase)
{
    const char *after = sdb__phrase_match(*at, end, phrase);

    if (after) *at = after;
    return after != NULL;
}

/* The VALUES clause of a statement that inserts a whole row into sqlite_schema, or NULL. */
static const char *values_of(const char *at, const char *end)
{
    static const char *const columns[] = {"type", "name", "tbl_name", "rootpage", "sql"};

    if (!take_phrase(&at, end, "insert into")) return NULL;
    if (take_name(&at, end, "main") && !take_phrase(&at, end, ".")) return NULL;
    if (!take_name(&at, end, "sqlite_schema") && !take_name(&at, end, "sqlite_master")) return NULL;
    if (!sdb__phrase_match(at, end, "(")) return at;
    for (size_t i = 0; i < sizeof columns / sizeof *columns; i++)
        if (!take_phrase(&at, end, i ? "," : "(") || !take_name(&at, end, columns[i])) return NULL;
    return take_phrase(&at, end, ")") ? at : NULL;
}

const char *sdb__schema_insert_values(const char *text, const char *end)
{
    const char *values = values_of(text, end), *at = values;

    return at && take_phrase(&at, end, "values (") && take_name(&at, end, "table") &&
                   take_phrase(&at, end, ",") ? values : NULL;
}
