/* SPDX-License-Identifier: Apache-2.0 */
/* semantics.c: the functions whose results have changed, and the search for them in definitions. */
#include "sql-lite-frontend/schema/semantics.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/parse/sql_text.h"

enum use { AS_CALL, AS_OPERATOR, AS_CALL_PREFIX };

static const struct change_of_result {
    const char *name;
    enum use use;
    int version;
} changes[] = {
    {"->", AS_OPERATOR, 1},    {"->>", AS_OPERATOR, 1},      {"glob", AS_OPERATOR, 1},
    {"like", AS_OPERATOR, 1},  {"json", AS_CALL_PREFIX, 1},  {"date", AS_CALL, 1},
    {"datetime", AS_CALL, 1},  {"format", AS_CALL, 1},       {"julianday", AS_CALL, 1},
    {"ltrim", AS_CALL, 1},     {"printf", AS_CALL, 1},       {"quote", AS_CALL, 1},
    {"replace", AS_CALL, 1},   {"round", AS_CALL, 1},        {"rtrim", AS_CALL, 1},
    {"soundex", AS_CALL, 1},   {"strftime", AS_CALL, 1},     {"substr", AS_CALL, 1},
    {"substring", AS_CALL, 1}, {"time", AS_CALL, 1},         {"timediff", AS_CALL, 1},
    {"trim", AS_CALL, 1},      {"unhex", AS_CALL, 1},        {"unicode", AS_CALL, 1},
    {"unistr", AS_CALL, 1},    {"unistr_quote", AS_CALL, 1}, {"unixepoch", AS_CALL, 1},
};

enum { CAST_NUMERIC_VERSION = 1, SEPARATED_INT64_MIN_VERSION = 1, INT64_DIGITS = 19 };

static bool starts_with(struct token token, const char *word)
{
    return token.size >= strlen(word) && ascii_ncasecmp(token.text, word, strlen(word)) == 0;
}

static bool is_word(struct token token, const char *word)
{
    return token.size == strlen(word) && starts_with(token, word);
}

/* Is a CAST to this type certainly not one to NUMERIC? */
static bool is_plain_type(struct token type)
{
    return starts_with(type, "int") || is_word(type, "text") || is_word(type, "real") ||
           is_word(type, "blob");
}

/* The version that changed what a token of an expression stands for, or 0. */
static int version_of(struct token token, struct token next)
{
    if (is_word(token, "as")) return is_plain_type(next) ? 0 : CAST_NUMERIC_VERSION;
    if (ascii_is_digit(*token.text) && token.size > INT64_DIGITS &&
        memchr(token.text, '_', token.size))
        return SEPARATED_INT64_MIN_VERSION;
    if (token.size > 2 && strchr("\"`[", *token.text))
        token = (struct token){token.text + 1, token.size - 2};
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        const struct change_of_result *c = &changes[i];

        if (c->use != AS_OPERATOR && !is_word(next, "(")) continue;
        if (c->use == AS_CALL_PREFIX ? starts_with(token, c->name) : is_word(token, c->name))
            return c->version;
    }
    return 0;
}

/* Spares most tables the tokenizer: a generated column has "AS (", perhaps around a comment. */
static bool may_have_generated_column(const char *text)
{
    for (const char *open = strchr(text, '('); open; open = strchr(open + 1, '(')) {
        const char *end = open;

        while (end > text && ascii_is_space(end[-1])) end--;
        if (end - text >= 2 && ascii_ncasecmp(end - 2, "as", 2) == 0) return true;
    }
    return strstr(text, "--") || strstr(text, "/*");
}

int sdb__semantics_needed(const char *kind, const char *text)
{
    const bool is_index = strcmp(kind, "index") == 0;
    const char *end;
    struct token token, next;
    int needed = 0;
    size_t depth = 0; /* of parentheses within stored expressions; 0: outside of them */
    bool begins = is_index; /* the next parenthesis opens them */

    if (!text || (!is_index && (strcmp(kind, "table") != 0 || !may_have_generated_column(text))))
        return 0;
    end = text + strlen(text);
    for (token = next_word(&text, end); token.size; token = next) {
        next = next_word(&text, end);
        if (!depth) {
            depth = begins && is_word(token, "(");
            begins = is_index || is_word(token, "as");
        } else if (is_word(token, "(")) {
            depth++;
        } else if (is_word(token, ")")) {
            if (!is_index) depth--; /* the WHERE of an index follows its columns */
        } else {
            int version = version_of(token, next);

            if (version > needed) needed = version;
        }
    }
    return needed;
}
