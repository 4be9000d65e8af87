/* SPDX-License-Identifier: Apache-2.0 */
/* semantics.c: the functions whose results have changed, and the search for them in definitions. */
#include "sql-lite-frontend/legacy/schema/semantics.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "engine/text/embedding.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/legacy/schema/corrections.h"
#include "sql-lite-frontend/legacy/schema/entry_semantics.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/legacy/schema/comparisons.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "sql-lite-frontend/schema/schema_entry.h"

#define QUERY "query" /* as a kind of definition: all of its text is stored expressions */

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
static int version_of(const void *context, struct token token, struct token next)
{
    (void)context;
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
    const bool is_query = strcmp(kind, QUERY) == 0;
    const bool is_index = is_query || strcmp(kind, "index") == 0;
    const char *end;
    struct token token, next;
    int needed = 0;
    size_t depth = is_query; /* of parentheses within stored expressions; 0: outside of them */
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

int sdb__semantics_needed(const char *kind, const char *text)
{
    return highest_score(kind, text, version_of, NULL);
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

static int is_call_of(const void *name, struct token token, struct token next)
{
    if (token.size > 2 && strchr("\"`[", *token.text))
        token = (struct token){token.text + 1, token.size - 2};
    return is_word(token, name) && is_word(next, "(");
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

/* ---- typed expressions -------------------------------------------------------------------- */

/* In a plain list of columns, each name is followed by a separator, an order or a collation. */
static int is_expression_token(const void *context, struct token token, struct token next)
{
    (void)context;
    return !is_word(token, ",") && !is_word(token, "collate") && !is_word(next, ",") &&
           !is_word(next, ")") && !is_word(next, "asc") && !is_word(next, "desc") &&
           !is_word(next, "collate");
}

bool sdb__semantics_stores_expressions(const char *kind, const char *text)
{
    if (strcmp(kind, "table") == 0) return text && may_have_generated_column(text);
    return highest_score(kind, text, is_expression_token, NULL);
}

uint16_t sdb__semantics_name_slot(struct token name)
{
    uint32_t hash = 0;

    for (size_t i = 0; i < name.size; i++)
        if (!strchr("\"'`[]", name.text[i]))
            hash = 31 * hash + (uint8_t)ascii_to_lower(name.text[i]);
    return (uint16_t)(hash % NAME_SLOTS);
}

static int is_typed_name(const void *is_typed, struct token token, struct token next)
{
    (void)next;
    return ((const bool *)is_typed)[sdb__semantics_name_slot(token)];
}

static bool is_own_type_word(struct token word)
{
    static const char *const starts[] = {"bool", "date", "time", "decimal", "uuid", "json",
                                         "interval"};

    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
        if (starts_with(word, starts[i])) return true;
    return false;
}

/* The types that SEMANTICS_COMPARISONS affects. */
static bool is_compared_type_word(struct token word)
{
    return is_word(word, "timestamp") || is_word(word, "boolean") || is_word(word, "decimal");
}

static struct token without_quotes(struct token word)
{
    if (word.size <= 2 || !strchr("\"'`[", *word.text)) return word;
    return (struct token){word.text + 1, word.size - 2};
}

/* Whether the stored expressions name a typed column whose type begins with such a word. */
static bool uses_typed_column(const char *kind, const char *text, const char *table_text,
                              bool (*is_type_word)(struct token word))
{
    const char *end = table_text + strlen(table_text);
    const bool has_lists = sdb__dialect_is_standard(table_text, end, false);
    bool is_typed[NAME_SLOTS] = {false}, keeps_types = false, begins_column = false;
    int depth = 0;

    for (struct token token = next_word(&table_text, end), next; token.size; token = next) {
        next = sdb__next_term(&table_text, end, has_lists);
        if (begins_column && is_type_word(without_quotes(next)))
            is_typed[sdb__semantics_name_slot(token)] = true;
        depth += is_word(token, "(") - is_word(token, ")");
        begins_column = depth == 1 && (is_word(token, "(") || is_word(token, ","));
        keeps_types |= !depth && (is_word(token, "strict") || is_word(token, "typed") ||
                                  is_word(token, "engine"));
    }
    return keeps_types && highest_score(kind, text, is_typed_name, is_typed);
}

static int is_geo_call(const void *context, struct token token, struct token next)
{
    (void)context;
    return starts_with(token, "st_") && is_word(next, "(");
}

/* Whether the stored expressions call an ST_ function, in a table that has a geography column. */
static bool may_measure_geography(const char *kind, const char *text, const char *table_text)
{
    const char *end = table_text + strlen(table_text);
    const bool has_lists = sdb__dialect_is_standard(table_text, end, false);
    struct token token;

    if (!may_have_call(text)) return false;
    do token = sdb__next_word_in(&table_text, end, has_lists);
    while (token.size && !is_word(token, "geography"));
    return token.size && highest_score(kind, text, is_geo_call, NULL);
}

/* Whether a token may compare values or choose among them. IS [NOT] NULL does neither. */
static int is_comparison_token(const void *context, struct token token, struct token next)
{
    static const char *const calls[] = {"coalesce", "greatest", "if",  "ifnull", "iif",
                                        "least",    "max",      "min", "nullif"};

    (void)context;
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++)
        if (is_call_of(calls[i], token, next)) return true;
    if (is_word(token, "is") || is_word(token, "not"))
        return !is_word(next, "not") && !is_word(next, "null");
    return strchr("=<>!", *token.text) || is_word(token, "in") || is_word(token, "between") ||
           is_word(token, "case");
}

bool sdb__semantics_compares_typed_column(const struct entry *entry, const char *table_text)
{
    return uses_typed_column(entry->kind, entry->text, table_text, is_compared_type_word) &&
           highest_score(entry->kind, entry->text, is_comparison_token, NULL);
}

int sdb__semantics_before_comparisons(const struct entry *entry, const char *table_text)
{
    const char *kind = entry->kind, *text = entry->text;

    if (may_measure_geography(kind, text, table_text)) return SEMANTICS_GEOGRAPHY;
    if (uses_typed_column(kind, text, table_text, is_own_type_word)) return SEMANTICS_TYPES;
    return sdb__semantics_needed(kind, text);
}

/* ---- date modifiers and conversions of format() ------------------------------------------- */

struct definition_text {
    const char *end;
    bool has_lists;
};

/* The outermost tokens of an argument. */
struct argument_tokens {
    struct token first, before_last, last;
    size_t count;
};

/* Reads one argument, and the comma or parenthesis after it. Returns whether another follows. */
static bool read_argument(const struct definition_text *text, const char **at,
                          struct argument_tokens *out)
{
    *out = (struct argument_tokens){0};
    for (size_t depth = 0;;) {
        const struct token token = sdb__next_term(at, text->end, text->has_lists);

        if (!token.size || (!depth && is_word(token, ")"))) return false;
        if (!depth && is_word(token, ",")) return true;
        if (is_word(token, "(")) depth++;
        if (is_word(token, ")")) depth--;
        if (!out->count++) out->first = token;
        out->before_last = out->last;
        out->last = token;
    }
}

static bool is_string_argument(const struct argument_tokens *a)
{
    return a->count == 1 && *a->first.text == '\'';
}

/* A computed modifier may be any, unless it is an offset such as '+' || n or n || ' days'. */
static bool may_be_new_modifier(const struct argument_tokens *a)
{
    if (is_string_argument(a))
        return starts_with(a->first, "'end of ") ||
               (starts_with(a->first, "'weekday ") && memchr(a->first.text, '-', a->first.size));
    if (starts_with(a->first, "'+") || starts_with(a->first, "'-")) return false;
    return !is_word(a->before_last, "||") || *a->last.text != '\'' || a->last.size < 3 ||
           ascii_to_lower(a->last.text[a->last.size - 2]) != 's';
}

/* Whether a format may have the conversion %j or %J. */
static bool may_convert_to_json(const struct argument_tokens *a)
{
    bool is_in_conversion = false;

    if (!is_string_argument(a)) return true;
    for (size_t i = 0; i < a->first.size; i++) {
        const char c = a->first.text[i];

        if (is_in_conversion && ascii_to_lower(c) == 'j') return true;
        is_in_conversion = c == '%' || (is_in_conversion && strchr("-+ #,!.*l0123456789", c));
    }
    return false;
}

/* The number of the first argument of a call that is a date modifier, or 0. */
static unsigned first_modifier(struct token token, struct token next)
{
    static const char *const names[] = {"date", "datetime", "julianday", "time", "unixepoch"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (is_call_of(names[i], token, next)) return 1;
    return is_call_of("strftime", token, next) ? 2 : 0;
}

/* CORRECTED_OTHER, the higher score, if the new modifier is a literal. */
static int is_call_with_new_modifier(const void *text, struct token token, struct token next)
{
    const bool is_format = is_call_of("format", token, next) || is_call_of("printf", token, next);
    const unsigned first = first_modifier(token, next);
    const char *at = next.text + next.size;
    bool has_more = is_format || first;
    int score = 0;

    for (unsigned i = 0; has_more && score != CORRECTED_OTHER; i++) {
        struct argument_tokens argument;

        has_more = read_argument(text, &at, &argument) && !is_format;
        if (!argument.count) break;
        if (is_format ? may_convert_to_json(&argument)
                      : i >= first && may_be_new_modifier(&argument))
            score = is_string_argument(&argument) ? CORRECTED_OTHER : CORRECTED_COMPUTED_MODIFIER;
    }
    return score;
}

static unsigned find_new_modifiers(const char *kind, const char *text)
{
    struct definition_text whole;

    if (!may_have_call(text) && strcmp(kind, QUERY) != 0) return 0;
    whole.end = text + strlen(text);
    whole.has_lists = sdb__dialect_is_standard(text, whole.end, false);
    return (unsigned)highest_score(kind, text, is_call_with_new_modifier, &whole);
}

/* ---- vectors as text ---------------------------------------------------------------------- */

static int is_cast_to_text(const void *is_standard, struct token token, struct token next)
{
    return (is_word(token, "::") || (is_word(token, "as") && *(const bool *)is_standard)) &&
           (is_word(next, "text") || is_word(next, "string") || starts_with(next, "char") ||
            starts_with(next, "varchar"));
}

/* Whether the stored expressions may cast a vector to text, which used to return its bytes. */
static bool may_print_vector(const char *kind, const char *text, const char *table_text)
{
    const bool is_standard = text && sdb__dialect_is_standard(text, strchr(text, 0), false);

    if (!text || (!is_standard && !strstr(text, "::")) ||
        !highest_score(kind, text, is_cast_to_text, &is_standard))
        return false;
    return sdb__semantics_mentions(text, "vector") || sdb__semantics_mentions(text, "halfvec") ||
           highest_score(kind, text, is_call_of_vector_name, NULL) ||
           (table_text && (sdb__embedding_mentions_checked_type(table_text) ||
                           sdb__semantics_mentions(table_text, "bit(") ||
                           sdb__semantics_mentions(table_text, "float8(")));
}

/* ---- numbers that were compared or stored as text ----------------------------------------- */

static int is_number_in_quotes(const void *context, struct token token, struct token next)
{
    struct value number;

    (void)context;
    (void)next;
    return *token.text == '\'' && token.size > 2 &&
           sdb__numeral_read(token.text + 1, token.size - 2, &number) == NUMERAL_WHOLE;
}

/* In the standard dialect, '30' stayed text beside a number that has no static type. */
static bool may_compare_quoted_number(const char *kind, const char *text)
{
    return text && strchr(text, '\'') && sdb__dialect_is_standard(text, strchr(text, 0), false) &&
           highest_score(kind, text, is_number_in_quotes, NULL) &&
           highest_score(kind, text, is_comparison_token, NULL);
}

static bool may_generate_decimal_text(const char *kind, const char *text)
{
    return text && strcmp(kind, "table") == 0 && may_have_generated_column(text) &&
           (sdb__semantics_mentions(text, "dec") || sdb__semantics_mentions(text, "numeric")) &&
           sdb__generated_may_copy_decimal(&sdb__mem_default, text);
}

/* ---- operands whose type was ignored ------------------------------------------------------ */

static int is_boolean_in_quotes(const void *context, struct token token, struct token next)
{
    static const char *const words[] = {"'true'", "'false'", "'t'", "'f'",
                                        "'yes'",  "'no'",    "'y'", "'n'"};

    (void)context;
    (void)next;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (is_word(token, words[i])) return true;
    return false;
}

static int is_cast_of_null(const void *context, struct token token, struct token next)
{
    (void)context;
    return is_word(token, "null") && (is_word(next, "as") || starts_with(next, ":"));
}

static int is_concatenation(const void *context, struct token token, struct token next)
{
    (void)context;
    (void)next;
    return is_word(token, "||");
}

static int is_negated_truth(const void *context, struct token token, struct token next)
{
    (void)context;
    return is_word(token, "not") && (is_word(next, "true") || is_word(next, "false"));
}

static bool may_have_blob(const char *text)
{
    return sdb__semantics_mentions(text, "blob") || sdb__semantics_mentions(text, "bytea") ||
           sdb__semantics_mentions(text, "binary") || sdb__semantics_mentions(text, "unhex");
}

/* As in coalesce(day, NULL::TIMESTAMP), or a standard coalesce(flag, 'true') or blob || blob. */
static unsigned find_ignored_types(const char *kind, const char *text, const char *table_text)
{
    const bool compares = text && highest_score(kind, text, is_comparison_token, NULL);

    if (compares && highest_score(kind, text, is_cast_of_null, NULL)) return CORRECTED_OTHER;
    if (compares && table_text && strstr(text, "'[") && /* coalesce(v, w) = '[1, 2]' */
        sdb__embedding_mentions_checked_type(table_text))
        return CORRECTED_OTHER;
    if (!text || !sdb__dialect_is_standard(text, strchr(text, 0), false)) return 0;
    if (highest_score(kind, text, is_negated_truth, NULL) && /* it was printed as a digit */
        (highest_score(kind, text, is_cast_to_text, &(bool){true}) || strstr(text, "||") ||
         sdb__semantics_mentions(text, "concat") || sdb__semantics_mentions(text, "json")))
        return CORRECTED_OTHER;
    const bool quotes_boolean = compares && highest_score(kind, text, is_boolean_in_quotes, NULL);
    const bool joins_blob = (may_have_blob(text) || may_have_blob(table_text)) &&
                            highest_score(kind, text, is_concatenation, NULL);

    return (quotes_boolean ? CORRECTED_QUOTED_VALUE : 0U) |
           (joins_blob ? CORRECTED_BYTES_AS_TEXT : 0U);
}

/* ---- differences of times ----------------------------------------------------------------- */

static int is_given_word(const void *word, struct token token, struct token next)
{
    (void)next;
    return is_word(token, word);
}

/* `stop - start > 0` compared only the years. */
static bool may_compare_time_difference(const char *kind, const char *text, const char *table_text)
{
    return text && strchr(text, '-') && sdb__semantics_mentions(table_text, "time") &&
           (sdb__semantics_mentions(table_text, "strict") ||
            sdb__semantics_mentions(table_text, "typed")) &&
           highest_score(kind, text, is_given_word, "-") &&
           highest_score(kind, text, is_given_word, "0") &&
           highest_score(kind, text, is_comparison_token, NULL);
}

/* ---- JSON with a shape -------------------------------------------------------------------- */

struct shaped_names {
    bool is_shaped[NAME_SLOTS];
    const char *end;
    const char **document; /* the first argument of the last call that reads it as plain JSON */
};

static int is_use_of_shape(const void *context, struct token token, struct token next)
{
    const struct shaped_names *names = context;
    const char *after = next.text + next.size;

    if (is_call_of("json_extract", token, next) || is_call_of("json_array_length", token, next))
        *names->document = next_word(&after, names->end).text;
    if (is_word(token, "*")) return is_word(next, ",") || is_word(next, "from");
    return names->is_shaped[sdb__semantics_name_slot(token)] && !starts_with(next, "->") &&
           (token.text != *names->document || !(is_word(next, ",") || is_word(next, ")")));
}

bool sdb__semantics_reads_shape(const char *kind, const char *text, const char *table_text)
{
    if (!text || !table_text || !strstr(table_text, SHAPE_NOTE_START)) return false;
    struct shaped_names names = {.end = strchr(text, 0), .document = &(const char *){NULL}};
    const char *const end = strchr(table_text, 0);
    const bool has_lists = sdb__dialect_is_standard(table_text, end, false);

    for (struct token name; (name = sdb__next_term(&table_text, end, has_lists)).size;)
        if (starts_with(sdb__note_after(table_text, end), SHAPE_NOTE_START))
            names.is_shaped[sdb__semantics_name_slot(name)] = true;
    return highest_score(strcmp(kind, "view") == 0 ? QUERY : kind, text, is_use_of_shape, &names);
}

/* ---- schema entries ----------------------------------------------------------------------- */

unsigned sdb__semantics_corrections(const struct entry *entry, const char *table_text,
                                    bool is_exact)
{
    const char *kind = entry->kind, *text = entry->text;
    unsigned possible = find_new_modifiers(kind, text) | find_ignored_types(kind, text, table_text);

    if (may_print_vector(kind, text, table_text)) possible |= CORRECTED_BYTES_AS_TEXT;
    if (may_compare_quoted_number(kind, text)) possible |= CORRECTED_QUOTED_VALUE;
    if (may_compare_time_difference(kind, text, table_text)) possible |= CORRECTED_TIME_DIFFERENCE;
    if (may_generate_decimal_text(kind, text) ||
        highest_score(kind, text, is_call_of, "any") || /* these ignored affinity and collation */
        highest_score(kind, text, is_call_of, "some") ||
        highest_score(kind, text, is_call_of, "all"))
        possible |= CORRECTED_OTHER;
    return is_exact ? sdb__corrections_confirm(possible, text, table_text) : possible;
}

int sdb__semantics_before_corrections(const struct entry *entry, const char *table_text)
{
    const char *text = entry->text;

    if (!table_text) return sdb__semantics_needed(entry->kind, text);
    if (sdb__semantics_compares_typed_column(entry, table_text) &&
        sdb__comparisons_changed(&sdb__mem_default, table_text, text == table_text ? NULL : text))
        return SEMANTICS_COMPARISONS;
    return sdb__semantics_before_comparisons(entry, table_text);
}

static int is_bucket_call(const void *context, struct token token, struct token next)
{
    (void)context;
    return is_call_of("time_bucket", token, next);
}

static int is_comparison_operator(const void *context, struct token token, struct token next)
{
    return !is_call_of("min", token, next) && !is_call_of("max", token, next) &&
           is_comparison_token(context, token, next);
}

/* Unlike an index, a view compared the time_bucket() of a plain table as text. */
unsigned sdb__semantics_of_view(const char *text, const struct entry *table, bool is_exact)
{
    const struct entry query = {.kind = QUERY, .text = text};
    const bool compares_bucket =
        !sdb__dialect_is_standard(table->text, strchr(table->text, 0), false) &&
        highest_score(QUERY, text, is_bucket_call, NULL) &&
        highest_score(QUERY, text, is_comparison_operator, NULL);
    const unsigned possible = sdb__semantics_corrections(&query, table->text, false) |
                              (compares_bucket ? CORRECTED_BUCKET : 0U);

    if (sdb__semantics_stores_expressions(table->kind, table->text) &&
        sdb__semantics_corrections(table, table->text, is_exact))
        return CORRECTED_OTHER;
    return is_exact ? sdb__corrections_confirm(possible, text, table->text) : possible;
}
