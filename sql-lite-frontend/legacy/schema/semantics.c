/* SPDX-License-Identifier: Apache-2.0 */
/* semantics.c: searches the text of a definition for what it stores. See semantics.h. */
#include "sql-lite-frontend/legacy/schema/semantics.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "engine/text/embedding.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/schema_entry.h"

static bool is_word(struct token token, const char *word)
{
    return token.size == strlen(word) && ascii_ncasecmp(token.text, word, token.size) == 0;
}

/* Spares most tables the tokenizer: a generated column has "AS (", perhaps around a comment. */
static bool may_have_generated_column(const char *text)
{
    const char *line_comment = strstr(text, "--");

    for (const char *open = strchr(text, '('); open; open = strchr(open + 1, '(')) {
        const char *end = open;

        for (; end > text && ascii_is_space(end[-1]); end--)
            if (end[-1] != ' ' && line_comment && line_comment < end) return true;
        if (end - text >= 2 &&
            (ascii_ncasecmp(end - 2, "as", 2) == 0 || memcmp(end - 2, "*/", 2) == 0))
            return true;
    }
    return false;
}

/* Spares most indexes the search for calls: their only parenthesis opens the list of columns. */
static bool may_have_call(const char *text)
{
    const char *open = text ? strchr(text, '(') : NULL;

    return open && strchr(open + 1, '(');
}

typedef int (*token_score_fn)(const void *context, struct token token, struct token next);

/* The highest score of any token in the stored expressions of a definition. */
static int highest_score(const char *kind, const char *text, token_score_fn score,
                         const void *context)
{
    const bool is_index = strcmp(kind, "index") == 0;
    const char *end;
    struct token token, next;
    int needed = 0;
    size_t depth = 0; /* of parentheses within stored expressions; 0: outside of them */
    bool begins = is_index; /* the next parenthesis opens them */
    bool has_lists;

    if (!text || (!is_index && (strcmp(kind, "table") != 0 || !may_have_generated_column(text))))
        return 0;
    end = text + strlen(text);
    has_lists = sdb__dialect_is_standard(text, end, false);
    for (token = next_word(&text, end); token.size; token = next) {
        next = sdb__next_word_in(&text, end, has_lists);
        if (!depth) {
            depth = begins && is_word(token, "(");
            begins = is_index || is_word(token, "as");
        } else if (is_word(token, "(")) {
            depth++;
        } else if (is_word(token, ")")) {
            if (!is_index) depth--; /* the WHERE of an index follows its columns */
        } else {
            int version = score(context, token, next);

            if (version > needed) needed = version;
        }
    }
    return needed;
}

/* Every open runs this on each definition, so it compares only around the word's third letter. */
bool sdb__semantics_mentions(const char *text, const char *word)
{
    const char letters[] = {word[2], (char)ascii_to_upper(word[2]), '\0'};

    for (const char *at = text; at && (at = strpbrk(at, letters)) != NULL; at++)
        if (at - text >= 2 && ascii_ncasecmp(at - 2, word, strlen(word)) == 0) return true;
    return false;
}

/* ---- names that became built-in ----------------------------------------------------------- */

static bool is_quotable_word(struct token token, const char *word)
{
    if (token.size > 2 && strchr("\"`['", *token.text))
        token = (struct token){token.text + 1, token.size - 2};
    return is_word(token, word);
}

static int is_call_of(const void *name, struct token token, struct token next)
{
    return is_quotable_word(token, name) && is_word(next, "(");
}

static int is_call_of_new_name(const void *context, struct token token, struct token next)
{
    (void)context;
    for (size_t i = 0; is_word(next, "(") && sdb__analytic_lists[i]; i++)
        for (const struct function *f = sdb__analytic_lists[i]; f->name; f++)
            if (is_call_of(f->name, token, next)) return NEW_NAMES_ANALYTIC;
    return 0;
}

static int is_call_of_nested_name(const void *context, struct token token, struct token next)
{
    (void)context;
    for (size_t i = 0; is_word(next, "(") && !is_word(token, "||") && sdb__nested_lists[i]; i++)
        for (const struct function *f = sdb__nested_lists[i]; f->name; f++)
            if (is_call_of(f->name, token, next)) return NEW_NAMES_NESTED;
    return 0;
}

/* They are listed here because a build without them must mark its entries in the same way. */
static const char *const vector_names[] = {
    "binary_quantize", "cosine_distance", "hamming_distance", "inner_product", "jaccard_distance",
    "l1_distance", "l2_distance", "l2_norm", "l2_normalize", "subvector", "vector", "vector16",
    "vector1bit", "vector32", "vector64", "vector8", "vector_concat", "vector_dims",
    "vector_distance_cos", "vector_distance_dot", "vector_distance_l2", "vector_extract",
    "vector_from_blob", "vector_int8", "vector_negative_inner_product", "vector_norm",
    "vector_slice", "vectorb16", NULL};

bool sdb__semantics_is_vector_name(const char *function)
{
    for (const char *const *name = vector_names; *name; name++)
        if (sdb__name_compare(*name, function) == 0) return true;
    return false;
}

static int is_call_of_vector_name(const void *context, struct token token, struct token next)
{
    (void)context;
    for (const char *const *name = vector_names; *name && is_word(next, "("); name++)
        if (is_call_of(*name, token, next)) return NEW_NAMES_VECTOR;
    return 0;
}

uint8_t sdb__semantics_calls_new_name(const struct entry *entry)
{
    const bool has_vector_type = entry->text && strcmp(entry->kind, "table") == 0 &&
                                 sdb__embedding_mentions_checked_type(entry->text);

    if (!may_have_call(entry->text)) return has_vector_type ? NEW_NAMES_VECTOR_TYPE : 0;
    return (uint8_t)((has_vector_type ? NEW_NAMES_VECTOR_TYPE : 0) |
                     highest_score(entry->kind, entry->text, is_call_of_new_name, NULL) |
                     highest_score(entry->kind, entry->text, is_call_of_nested_name, NULL) |
                     highest_score(entry->kind, entry->text, is_call_of_vector_name, NULL));
}

const char *sdb__semantics_find_caller(const struct schema *schema, const char *function)
{
    const struct token name = {function, (uint32_t)strlen(function)}, open = {"(", 1};
    const int group = sdb__semantics_is_vector_name(function) ? NEW_NAMES_VECTOR
                      : is_call_of_nested_name(NULL, name, open) ? NEW_NAMES_NESTED
                                                              : NEW_NAMES_ANALYTIC;

    for (int database = 0; database < DATABASES_MOST; database++)
        for (size_t i = 0; i < schema->made[database].count; i++) {
            const struct made *made = &schema->made[database].items[i];

            if (made->needs_program & group &&
                highest_score(made->entry.kind, made->entry.text, is_call_of, function))
                return made->entry.name;
        }
    return NULL;
}

/* ---- stored results ----------------------------------------------------------------------- */

/* In a plain list of columns, each name is followed by a separator, an order or a collation. */
static int is_expression_token(const void *context, struct token token, struct token next)
{
    (void)context;
    return !is_word(token, ",") && !is_word(token, "collate") && !is_word(next, ",") &&
           !is_word(next, ")") && !is_word(next, "asc") && !is_word(next, "desc") &&
           !is_word(next, "collate");
}

static bool is_maintained_view(const struct entry *entry)
{
    const char *at = entry->text, *end = strchr(at, 0);

    if (!entry->keyspace) return false;
    for (struct token token = next_word(&at, end), next; token.size; token = next) {
        if (is_word(token, "as")) break;
        next = next_word(&at, end);
        if (is_word(token, "on") && is_word(next, "demand")) return false;
    }
    return true;
}

bool sdb__semantics_is_full_text(const struct entry *entry)
{
    static const char virtual_table[] = "CREATE VIRTUAL";
    const bool is_index = strcmp(entry->kind, "index") == 0;
    const char *at = entry->text, *end;
    struct token token;

    if (!at || (is_index ? !sdb__semantics_mentions(at, "fulltext")
                         : ascii_ncasecmp(at, virtual_table, strlen(virtual_table)) != 0))
        return false;
    end = strchr(at, 0);
    do token = next_word(&at, end);
    while (token.size && !is_word(token, "using"));
    token = next_word(&at, end);
    return is_index ? is_quotable_word(token, "fulltext")
                    : is_quotable_word(token, "fts3") || is_quotable_word(token, "fts4") ||
                          is_quotable_word(token, "fts5");
}

bool sdb__semantics_may_store_results(const struct entry *entry)
{
    if (!entry->text) return false;
    if (sdb__semantics_is_full_text(entry)) return true;
    if (strcmp(entry->kind, "table") == 0) return may_have_generated_column(entry->text);
    if (strcmp(entry->kind, "view") == 0) return is_maintained_view(entry);
    return highest_score(entry->kind, entry->text, is_expression_token, NULL);
}

bool sdb__time_keys_are_possible(const char *table_text, bool is_index)
{
    return sdb__semantics_mentions(table_text, "timestamp") &&
           (sdb__semantics_mentions(table_text, "strict") ||
            sdb__semantics_mentions(table_text, "typed")) &&
           (is_index || sdb__semantics_mentions(table_text, "without"));
}
