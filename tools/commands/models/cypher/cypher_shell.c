/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_shell.c: tells Cypher from SQL and from the shell's own commands, by the first words. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "tools/commands/models/cypher/cypher_tool.h"

struct words_left {
    const char *at, *end;
};

static bool is_space(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

static bool is_name_byte(char c)
{
    return (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '_' ||
           (unsigned char)c >= 0x80;
}

static void skip_space(struct words_left *text)
{
    while (text->at < text->end && is_space(*text->at)) text->at++;
}

static size_t name_size(const struct words_left *text)
{
    const char *end = text->at;

    while (end < text->end && is_name_byte(*end)) end++;
    return (size_t)(end - text->at);
}

/* Consumes the next word if it is `word`, or with NULL any name. */
static bool take_word(struct words_left *text, const char *word)
{
    const size_t size = name_size(text);

    if (!size || (word && (size != strlen(word) || strncasecmp(text->at, word, size) != 0)))
        return false;
    text->at += size;
    skip_space(text);
    return true;
}

static bool is_at(const struct words_left *text, char c)
{
    return text->at < text->end && *text->at == c;
}

/* After CREATE INDEX: [name] [IF NOT EXISTS] FOR, or ON :Label. */
static bool continues_index(struct words_left *text)
{
    for (int words = 0; words < 5; words++) {
        if (take_word(text, "for")) return is_at(text, '(');
        if (take_word(text, "on")) return is_at(text, ':');
        if (!take_word(text, NULL)) break;
    }
    return false;
}

bool cypher_starts(const char *text, size_t size)
{
    static const char *const verbs[] = {"cypher", "match", "optional", "unwind", "return",
                                        "foreach", "profile"};
    struct words_left rest = {text, text + size};
    const bool is_explained = take_word(&rest, "explain");

    /* In lower case, `explain match KEY` and `merge (KEY) add 1` are commands of the shell. */
    if (is_explained && *text == 'e' && !memchr(text, '(', size)) return false;
    for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++)
        if (take_word(&rest, verbs[i])) return true;
    if (take_word(&rest, "load")) return take_word(&rest, "csv");
    if (take_word(&rest, "call"))
        return is_at(&rest, '{') || is_at(&rest, '(') ||
               (take_word(&rest, "db") && is_at(&rest, '.'));
    if (take_word(&rest, "show"))
        return take_word(&rest, "indexes") || take_word(&rest, "constraints");
    if (take_word(&rest, "merge"))
        return is_at(&rest, '(') && (*text != 'm' || memchr(text, ';', size));
    if (*text == 'D' && take_word(&rest, "drop")) return take_word(&rest, "constraint");
    if (!take_word(&rest, "create")) return false;
    if (take_word(&rest, "index")) return continues_index(&rest);
    if (take_word(&rest, "constraint")) return take_word(&rest, NULL);
    return is_at(&rest, '(');
}

bool cypher_is_plan(const sdb_stmt *stmt)
{
    const char *type = sdb_stmt_declared(stmt, 0);

    return type && strcmp(type, "PLAN") == 0;
}

void cypher_plan_style(struct sheet_style *style)
{
    if (!sheet_is_grid(style->mode)) return;
    sheet_choose(style, SHEET_LIST);
    style->headers = false;
}

sdb_status cypher_shell_prepare(sdb_sql *sql, bool as_json, const char **text, const char *end,
                                sdb_stmt **out_stmt, size_t *out_size)
{
    sdb_cypher_options options = SDB_CYPHER_OPTIONS_INIT;
    struct words_left rest = {*text, end};
    char *graph = NULL;
    sdb_status status;

    if (take_word(&rest, "cypher") && end - rest.at > 6 && strncasecmp(rest.at, "graph=", 6) == 0) {
        rest.at += 6;
        graph = strndup(rest.at, name_size(&rest));
        if (!graph) return SDB_NOMEM;
        (void)take_word(&rest, NULL);
    }
    if (graph || rest.at == end || *rest.at < '0' || *rest.at > '9') /* not CYPHER 25 */
        *text = rest.at;
    options.graph = graph;
    options.notation = as_json ? SDB_CYPHER_JSON : SDB_CYPHER_DISPLAY;
    status = sdb_cypher_prepare(sql, &options, *text, (size_t)(end - *text), out_stmt, out_size);
    free(graph);
    return status;
}
