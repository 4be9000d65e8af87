/* SPDX-License-Identifier: Apache-2.0 */
/* sql_edits.c: see sql_edits.h. */
#include "sql-lite-frontend/ddl/sql_edits.h"

#include "engine/base/ascii.h"
#include "engine/base/invariant.h"
#include "sql-lite-frontend/parse/dialect.h"

sdb_status sdb__edits_init(struct sql_edits *edits, struct arena *arena, const char *text)
{
    const char *at = text, *end = text + strlen(text);
    const bool is_standard = sdb__dialect_is_standard(text, end, false);

    *edits = (struct sql_edits){.text = text, .count = 1};
    while (sdb__next_word_in(&at, end, is_standard).size) edits->count++;
    edits->tokens = sdb__arena_alloc(arena, edits->count * sizeof *edits->tokens);
    if (!edits->tokens) return SDB_NOMEM;
    at = text;
    for (size_t i = 0; i < edits->count; i++)
        edits->tokens[i] = (struct edited_token){.token = sdb__next_word_in(&at, end, is_standard)};
    return SDB_OK;
}

struct edited_token *sdb__edits_at(const struct sql_edits *edits, size_t at)
{
    size_t low = 0, high = edits->count - 1;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if ((size_t)(edits->tokens[middle].token.text - edits->text) < at) low = middle + 1;
        else high = middle;
    }
    return &edits->tokens[low];
}

bool sdb__edits_is(const struct edited_token *token, const char *words)
{
    while (*words) {
        const size_t size = strcspn(words, " ");

        if (size == token->token.size && ascii_ncasecmp(words, token->token.text, size) == 0)
            return true;
        words += size + (words[size] == ' ');
    }
    return false;
}

struct edited_token *sdb__edits_seek(struct edited_token *from, const char *words)
{
    for (size_t depth = 0; from->token.size; from++) {
        if (!depth && (sdb__edits_is(from, ")") || sdb__edits_is(from, words))) break;
        if (sdb__edits_is(from, "(")) depth++;
        if (sdb__edits_is(from, ")")) depth--;
    }
    return from;
}

void sdb__edits_remove(struct edited_token *first, const struct edited_token *end)
{
    for (; first < end; first++) first->replacement = "";
}

static bool joins_words(char c)
{
    return ascii_is_alnum(c) || c == '"' || c == '\'' || c == '_';
}

void sdb__edits_write(const struct edited_token *first, const struct edited_token *end,
                      struct sql_text *to)
{
    assert(first <= end);
    for (const struct edited_token *t = first; t < end; t++) {
        const char *gap = t == first ? t->token.text : t[-1].token.text + t[-1].token.size;
        const char *text = t->replacement ? t->replacement : t->token.text;
        const size_t size = (size_t)(t->token.text - gap);

        if (!t->replacement || *text || strspn(gap, " ") < size) sdb__text_add_bytes(to, gap, size);
        if (t->prefix) sdb__text_add(to, t->prefix);
        /* An edited token must not merge with its neighbor. */
        if (t > first && (t->replacement || t[-1].replacement || t[-1].suffix) &&
            to->buffer.size && joins_words((char)to->buffer.data[to->buffer.size - 1]) &&
            joins_words(*text))
            sdb__text_add(to, " ");
        sdb__text_add_bytes(to, text, t->replacement ? strlen(text) : t->token.size);
        if (t->suffix) sdb__text_add(to, t->suffix);
    }
}
