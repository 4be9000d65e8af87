/* SPDX-License-Identifier: Apache-2.0 */
/* shell_names.c: completes names in SQL, and suggests one in place of a misspelled name. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "tools/shell/lexeme.h"
#include "tools/shell/shell.h"

/* ---- the catalog -------------------------------------------------------------------------- */

/* A list of names is a buffer in which each ends with a NUL. */
#define EACH_NAME(name, list)                                                                      \
    for (const char *(name) = bytebuf_text(list); *(name); (name) += strlen(name) + 1)

static int collect_name(void *context, sdb_stmt *row)
{
    const sdb_slice name = sdb_stmt_text(row, 0);

    if (name.size)
        bytebuf_add_format(context, "%.*s%c", (int)name.size, (const char *)name.data, 0);
    return 0;
}

/* A failure only shortens the list. The user's own statement reports what cannot be read. */
static bool query_names(struct shell *shell, const char *select, struct bytebuf *out)
{
    const struct shell_backend *backend = shell->tool->backend;

    if (!shell->db || shell_sql_open(shell)) return false;
    if (backend) return backend->query(shell, select, collect_name, out) == STATUS_DONE;
    return sdb_sql_exec(shell->sql, select, collect_name, out) == SDB_OK;
}

static void list_table_names(struct shell *shell, struct bytebuf *out)
{
    (void)query_names(shell, DIALECT_SQLITE "SELECT name FROM pragma_table_list WHERE type <> "
                             "'shadow' AND name NOT GLOB 'sqlite_*'", out);
}

/* Lists the columns of the tables that `text` names, or of all tables if it names none. */
static void list_column_names(struct shell *shell, const char *text, struct bytebuf *out)
{
#define COLUMNS_WHERE                                                                              \
    DIALECT_SQLITE "SELECT c.name FROM pragma_table_list t, pragma_table_xinfo(t.name, t.schema) " \
                   "c WHERE "
    enum { MENTIONS_MAX = 1000 };
    const size_t before = out->size, size = strlen(text);
    struct bytebuf select = {0};

    bytebuf_add_text(&select, COLUMNS_WHERE "t.name COLLATE NOCASE IN (''");
    for (size_t at = 0, count = 0; at < size && count < MENTIONS_MAX;) {
        const struct lexeme word = lexeme_read(text + at, size - at);
        const size_t quote = word.kind == LEXEME_QUOTED_NAME && !word.is_open;

        at += word.size;
        if (word.kind != LEXEME_NAME && !quote) continue;
        bytebuf_add_byte(&select, ',');
        bytebuf_add_quoted(&select, word.text + quote, word.size - 2 * quote, '\'');
        count++;
    }
    bytebuf_add_byte(&select, ')');
    if (!select.failed && query_names(shell, select.data, out) && out->size == before)
        (void)query_names(shell, COLUMNS_WHERE "t.type IN ('table', 'view') AND t.name NOT GLOB "
                                               "'sqlite_*'", out);
    bytebuf_done(&select);
}

/* Appends a name as SQL. Without `quote`, it gets double quotes only if it needs them. */
static void add_sql_name(struct bytebuf *out, const char *name, char quote)
{
    const struct lexeme word = lexeme_read(name, strlen(name));

    if (!quote && word.kind == LEXEME_NAME && !name[word.size] && *name != '$')
        bytebuf_add_text(out, name);
    else
        bytebuf_add_quoted_text(out, name, (char)(quote ? quote : '"'));
}

/* ---- completion --------------------------------------------------------------------------- */

static bool extends_lexeme(struct lexeme typed, const char *word)
{
    return strncasecmp(word, typed.text, typed.size) == 0;
}

void shell_offer_keywords(struct candidates *out, const char *typed, size_t size)
{
    const char *keyword;

    for (size_t i = 0; size && (keyword = lexeme_keyword(i)) != NULL; i++) {
        char word[32];

        if (strncasecmp(keyword, typed, size) != 0) continue;
        (void)snprintf(word, sizeof word, "%s", keyword);
        for (char *at = word; *typed >= 'a' && *at; at++) *at = (char)ascii_to_lower(*at);
        candidates_add(out, size, word);
    }
}

static void offer_listed(struct candidates *out, struct lexeme typed, const struct bytebuf *names)
{
    const char quote = (char)(typed.kind == LEXEME_QUOTED_NAME ? *typed.text : 0);
    struct bytebuf word = {0};

    EACH_NAME(name, names) {
        bytebuf_clear(&word);
        add_sql_name(&word, name, quote);
        if (!word.failed && extends_lexeme(typed, quote ? word.data : name))
            candidates_add(out, typed.size, word.data);
    }
    bytebuf_done(&word);
}

static void offer_functions(struct shell *shell, struct candidates *out, struct lexeme typed,
                            struct lexeme previous, bool wants_table)
{
    struct bytebuf names = {0};
    const char *select = wants_table ? "SELECT name || '(' FROM pragma_module_list"
                                     : "SELECT name || '(' FROM pragma_function_list";

    if (lexeme_is(previous, "pragma")) select = "SELECT name FROM pragma_pragma_list";
    (void)query_names(shell, select, &names);
    EACH_NAME(name, &names)
        if (extends_lexeme(typed, name)) candidates_add(out, typed.size, name);
    bytebuf_done(&names);
}

static bool precedes_table(struct lexeme word)
{
    static const char *const words[] = {"from",  "join",     "into",      "update",
                                        "table", "describe", "summarize", "references"};

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (lexeme_is(word, words[i])) return true;
    return false;
}

/* Offers the first group that has a match: the schema's names come before built-in words. */
static void offer_after(struct shell *shell, struct candidates *out, const char *text,
                        struct lexeme previous, struct lexeme typed)
{
    const bool wants_table = precedes_table(previous), is_pragma = lexeme_is(previous, "pragma");
    struct bytebuf names = {0};

    if (previous.kind == LEXEME_SYMBOL ? strchr(");", *previous.text) != NULL
                                       : previous.kind != LEXEME_KEYWORD)
        shell_offer_keywords(out, typed.text, typed.size);
    if (out->count) return;
    if (!wants_table && !is_pragma) list_column_names(shell, text, &names);
    if (lexeme_is(previous, ".")) offer_listed(out, typed, &names);
    if (!out->count && !is_pragma) list_table_names(shell, &names);
    offer_listed(out, typed, &names);
    bytebuf_done(&names);
    if (out->count || !typed.size) return;
    if (!is_pragma) shell_offer_keywords(out, typed.text, typed.size);
    if (!out->count || !lexeme_is(previous, "*"))
        offer_functions(shell, out, typed, previous, wants_table);
}

const char *shell_complete_sql(struct shell *shell, const char *text, size_t size,
                               struct candidates *out)
{
    struct lexeme previous = {LEXEME_SPACE, text, 0, false};
    struct lexeme typed = {LEXEME_NAME, text + size, 0, false};

    for (size_t at = 0; at < size;) {
        const struct lexeme next = lexeme_read(text + at, size - at);

        at += next.size;
        if (next.kind == LEXEME_SPACE) continue;
        if (at == size && next.kind != LEXEME_SYMBOL)
            typed = next;
        else if (next.kind != LEXEME_COMMENT)
            previous = next;
    }
    if (typed.kind == LEXEME_STRING) return typed.is_open ? typed.text : NULL;
    if (typed.kind != LEXEME_COMMENT) offer_after(shell, out, text, previous, typed);
    return NULL;
}

/* ---- suggestions -------------------------------------------------------------------------- */

static void fold_names(struct bytebuf *names)
{
    for (size_t i = 0; i < names->size; i++) names->data[i] = (char)ascii_to_lower(names->data[i]);
}

static void suggest_nearest(const char *wrong, const struct bytebuf *names)
{
    struct bytebuf folded = {0}, shown = {0};
    const char *best = NULL;

    bytebuf_add(&folded, names->data, names->size);
    fold_names(&folded);
    EACH_NAME(name, &folded)
        best = tool_nearest(wrong, (const char *const[]){name, best, NULL});
    /* If the name exists, the mistake is its qualifier or its place. */
    if (best && strcmp(best, wrong) != 0) {
        add_sql_name(&shown, bytebuf_text(names) + (best - folded.data), 0);
        tool_note("Did you mean %s?", bytebuf_text(&shown));
    }
    bytebuf_done(&folded);
    bytebuf_done(&shown);
}

void shell_suggest_name(struct shell *shell, const char *message, const char *text)
{
    static const char *const markers[] = {"no such table: ", "no such column: ",
                                          "has no column named "};
    struct bytebuf names = {0}, wrong = {0};

    for (size_t i = 0; i < sizeof markers / sizeof *markers; i++) {
        const char *name = strstr(message, markers[i]), *dot;

        if (!name) continue;
        name += strlen(markers[i]);
        bytebuf_add(&wrong, name, strcspn(name, ";")); /* a query overwrites `message` */
        fold_names(&wrong);
        if (i == 0)
            list_table_names(shell, &names);
        else
            list_column_names(shell, text, &names);
        dot = strrchr(bytebuf_text(&wrong), '.');
        suggest_nearest(dot ? dot + 1 : bytebuf_text(&wrong), &names);
        break;
    }
    bytebuf_done(&names);
    bytebuf_done(&wrong);
}
