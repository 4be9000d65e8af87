/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_warnings.c: tells a user of `sdb doc` where a text index differs from MongoDB's.
 *
 * Programs for 0.2.0 rely on BM25 scores and on `language` being an ordinary field, so the results
 * cannot change. A check that fails does not fail the command, which has already committed.
 */
#include <string.h>

#include "tools/commands/models/document/cmd_doc.h"

#define TEXT_INDEX_QUERY                                                                           \
    "SELECT 1 FROM doc_indexes(?1), json_each(definition, '$.key') WHERE value = 'text'"

static const char language_warning[] =
    "sdb: warning: a field named \"language\" does not choose a document's language, as it does in "
    "MongoDB; the text index uses its default_language, so use a collection for each language";

static bool operands_mention(const struct args *args, const char *text)
{
    for (size_t i = 2; i < args->count; i++)
        if (strstr(args->operand[i].text, text)) return true;
    return false;
}

/* The query's parameter is the name of the collection. */
static bool query_has_row(const struct doc_session *s, const char *collection, const char *query)
{
    sdb_stmt *stmt = NULL;
    sdb_status status = sdb_stmt_prepare_sqlite(s->sql, query, SDB_SQL_WHOLE, &stmt, NULL);

    if (status == SDB_OK) status = sdb_stmt_bind_text(stmt, 1, collection, strlen(collection));
    if (status == SDB_OK) status = sdb_stmt_step(stmt);
    if (status < SDB_OK) tool_note("sdb: warning: cannot examine the text index: %s", sdb_errmsg());
    sdb_stmt_free(stmt);
    return status == SDB_OK;
}

void doc_warn_of_scores(const struct doc_session *s, const struct args *args)
{
    static const char score[] = "\"textScore\"";
    const char *sort = args_value(args, "sort"), *name = args->operand[1].text;

    if ((operands_mention(args, score) || (sort && strstr(sort, score))) &&
        query_has_row(s, name, TEXT_INDEX_QUERY " AND definition ->> 'scoring' IS NULL"))
        tool_note("sdb: warning: textScore is BM25; for MongoDB's scores, create the text index as "
                  "{key: {...}, scoring: \"mongodb\"}; scoring: \"bm25\" turns this warning off");
}

void doc_warn_of_imported_languages(const struct doc_session *s, const char *collection)
{
    if (query_has_row(s, collection, TEXT_INDEX_QUERY)) tool_note("%s", language_warning);
}

void doc_warn_of_new_languages(const struct doc_session *s, const struct args *args)
{
    if (operands_mention(args, "\"language\""))
        doc_warn_of_imported_languages(s, args->operand[1].text);
}

void doc_warn_of_stored_languages(const struct doc_session *s, const struct args *args)
{
    const char *name = args->operand[1].text;

    if (operands_mention(args, "\"text\"") && query_has_row(s, name, TEXT_INDEX_QUERY) &&
        query_has_row(s, name, "SELECT 1 FROM doc_find(?1, '{}') "
                               "WHERE instr(doc, '\"language\":\"') LIMIT 1"))
        tool_note("%s", language_warning);
}
