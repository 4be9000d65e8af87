/* SPDX-License-Identifier: Apache-2.0 */
/*
 * remote_statement.c: finds the end, the kind and the parameters of a statement.
 *
 * The client cannot prepare a statement, because the schema is on the server, so it scans the text.
 */
#include "tools/commands/server/remote_statement.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "engine/text/utf8.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "tools/common/encode.h"
#include "tools/commands/models/cypher/cypher_tool.h"

static size_t word_size(const char *text)
{
    size_t size = 0;

    while (isalnum((unsigned char)text[size]) || text[size] == '_' || text[size] & 0x80) size++;
    return size;
}

/* Moves *text past `word` and what separates it from the next token. */
static bool skip_word(const char **text, const char *word)
{
    const size_t size = word_size(*text);

    if (size != strlen(word) || strncasecmp(*text, word, size) != 0) return false;
    *text = reader_skip_comments(*text + size);
    return true;
}

/* `text` is one statement. */
static enum remote_kind classify_sql(const char *text)
{
    if (skip_word(&text, "begin")) return REMOTE_BEGIN;
    if (skip_word(&text, "prepare")) return REMOTE_PREPARE;
    if (skip_word(&text, "commit") || skip_word(&text, "end"))
        return skip_word(&text, "prepared") ? REMOTE_SQL : REMOTE_COMMIT;
    if (skip_word(&text, "rollback")) {
        if (skip_word(&text, "prepared")) return REMOTE_SQL;
        (void)skip_word(&text, "transaction");
        return skip_word(&text, "to") ? REMOTE_SQL : REMOTE_ROLLBACK;
    }
    if (!skip_word(&text, "pragma") || !skip_word(&text, "foreign_keys") ||
        (*text != '=' && *text != '('))
        return REMOTE_SQL;
    text += 1 + strspn(text + 1, " \t'\"");
    if (skip_word(&text, "on") || skip_word(&text, "1") || skip_word(&text, "true"))
        return REMOTE_FOREIGN_KEYS_ON;
    if (skip_word(&text, "off") || skip_word(&text, "0") || skip_word(&text, "false"))
        return REMOTE_FOREIGN_KEYS_OFF;
    return REMOTE_SQL;
}

sdb_client_value remote_value_of(sdb_stmt *row, unsigned column)
{
    return (sdb_client_value){sdb_stmt_type(row, column), sdb_stmt_int(row, column),
                              sdb_stmt_real(row, column), sdb_stmt_text(row, column)};
}

void remote_add_value(struct bytebuf *out, sdb_client_value value)
{
    const sdb_type type = value.type;
    const sdb_slice bytes = value.bytes;

    if (type == SDB_NULL) {
        bytebuf_add_text(out, "null");
    } else if (type == SDB_INTEGER) {
        bytebuf_add_format(out, "%" PRId64, value.integer);
    } else if (type == SDB_REAL) {
        encode_real(out, value.real);
    } else if (type == SDB_TEXT && utf8_is_valid(bytes.data, bytes.size)) {
        encode_json(out, bytes.data, bytes.size);
    } else {
        bytebuf_add_text(out, type == SDB_TEXT ? "{\"text_base64\":\"" : "{\"base64\":\"");
        encode_base64(out, bytes.data, bytes.size);
        bytebuf_add_text(out, "\"}");
    }
}

/* Gets the value by letting the shell bind it to a local query. */
static int add_parameter(struct shell *shell, const char *name, size_t size, struct bytebuf *params)
{
    struct bytebuf select = {0};
    sdb_stmt *stmt = NULL;
    sdb_status status = SDB_NOMEM;
    int done;

    bytebuf_add_text(&select, "SELECT ");
    bytebuf_add(&select, name, size);
    if (!select.failed)
        status = sdb_stmt_prepare(shell->sql, select.data, select.size, &stmt, NULL);
    bytebuf_done(&select);
    if (status != SDB_OK) return tool_fail_status(shell->tool, status);
    done = shell_parameters_bind(shell, stmt);
    if (!done && (status = sdb_stmt_step(stmt)) != SDB_OK)
        done = tool_fail_status(shell->tool, status);
    if (!done) {
        bytebuf_add_byte(params, params->size ? ',' : '{');
        encode_json(params, name, size);
        bytebuf_add_byte(params, ':');
        remote_add_value(params, remote_value_of(stmt, 0));
    }
    sdb_stmt_free(stmt);
    return done;
}

/* Returns the size of the word, quoted text, comment or other character at `at`. */
static size_t token_size(const char *at, bool is_cypher)
{
    const char *end = at + 1;

    if (strchr("'\"`", *at) || (*at == '[' && !is_cypher)) {
        const int closer = *at == '[' ? ']' : *at;

        while (*end && *end != closer)
            end += is_cypher && closer != '`' && *end == '\\' && end[1] ? 2 : 1;
        return (size_t)(end - at) + (*end != '\0');
    }
    if (strncmp(at, is_cypher ? "//" : "--", 2) == 0) return strcspn(at, "\n");
    if (strncmp(at, "/*", 2) == 0) {
        end = strstr(at + 2, "*/");
        return end ? (size_t)(end + 2 - at) : strlen(at);
    }
    return word_size(at) ? word_size(at) : 1;
}

static const char *skip_cypher_prefix(const char *text, struct bytebuf *out_graph)
{
    if (!skip_word(&text, "cypher") || strncasecmp(text, "graph=", 6) != 0) return text;
    text += 6;
    bytebuf_add(out_graph, text, word_size(text));
    return text + word_size(text);
}

/* A plain ? takes the next free number, so none is above the highest ?N plus their count. */
static int add_numbered_parameters(struct shell *shell, unsigned long max_number,
                                   struct bytebuf *params)
{
    const uint64_t limit = sdb_sql_limit(shell->sql, SDB_LIMIT_PARAM_NUMBER);
    int done = STATUS_DONE;

    for (unsigned long number = 1; !done && number <= max_number && number <= limit; number++) {
        char name[24];

        done = add_parameter(shell, name, (size_t)snprintf(name, sizeof name, "?%lu", number),
                             params);
    }
    return done;
}

int remote_statement_read(struct shell *shell, const char **text, const char *end,
                          struct remote_statement *out_statement)
{
    const bool is_cypher = cypher_starts(*text, (size_t)(end - *text));
    struct remote_statement *statement = out_statement;
    const char *start = *text, *at;
    unsigned long parameters = 0, highest_number = 0;
    bool is_whole = false, has_numbers = false, knows_dialect = is_cypher, is_standard = false;

    *statement = (struct remote_statement){.line = shell->tool->line};
    if (is_cypher) start = skip_cypher_prefix(start, &statement->graph);
    for (at = start; *at && !is_whole;) {
        size_t size;

        /* A bracket opens a list in the standard dialect, and a quoted name in SQLite's. */
        if (*at == '[' && !knows_dialect) {
            is_standard = sdb__dialect_is_standard(start, at, shell_is_standard(shell));
            knows_dialect = true;
        }
        size = *at == '[' && is_standard ? 1 : token_size(at, is_cypher);
        if (*at == '?' && !is_cypher) {
            const unsigned long number =
                isdigit((unsigned char)at[1]) ? strtoul(at + 1, NULL, 10) : 0;

            if (number > highest_number && number <= UINT32_MAX) highest_number = number;
            has_numbers = true;
            parameters++;
        } else if (strchr(is_cypher ? "$" : ":@$", *at) && word_size(at + 1)) {
            parameters++;
            size += word_size(at + 1);
            if (add_parameter(shell, at, size, &statement->params)) return STATUS_FAILED;
        }
        /* A trigger has semicolons inside. */
        is_whole = *at == ';' &&
                   (is_cypher || sdb__sql_is_whole(start, (size_t)(at + 1 - start), is_standard));
        at += size;
    }
    *text = at;
    if (has_numbers &&
        add_numbered_parameters(shell, highest_number + parameters, &statement->params))
        return STATUS_FAILED;
    bytebuf_add(&statement->text, start, (size_t)(at - start));
    if (statement->params.size) bytebuf_add_byte(&statement->params, '}');
    statement->kind = is_cypher ? REMOTE_CYPHER : classify_sql(bytebuf_text(&statement->text));
    if (statement->text.failed || statement->params.failed || statement->graph.failed)
        return tool_fail(shell->tool, "out of memory");
    return STATUS_DONE;
}

void remote_statement_done(struct remote_statement *statement)
{
    bytebuf_done(&statement->text);
    bytebuf_done(&statement->params);
    bytebuf_done(&statement->graph);
}
