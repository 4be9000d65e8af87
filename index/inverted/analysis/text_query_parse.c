/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_query_parse.c: a recursive descent parser for FTS5's query language.
 *
 *     or      = and {"OR" and}
 *     and     = not {"AND" not}
 *     not     = operand {"NOT" operand}
 *     operand = [filter] "(" or ")" | leaf {leaf}
 *     leaf    = [filter] (["^"] phrase | "NEAR" "(" phrase {phrase} ["," number] ")")
 *     filter  = ["-"] (string | "{" string {string} "}") ":"
 *     phrase  = part {"+" part}
 *     part    = string ["*"] | "*" string | string "~"[digit]
 *
 * The last two forms of a part are sdb's extensions. Neither is valid in FTS5. In particular, a
 * star that follows a string always makes that string a prefix: `a *b` is `a* b`.
 *
 * Like FTS5's LALR parser, this one reads one token ahead and checks a construct as soon as it is
 * complete, so a query with several errors gets the same message from both.
 */
#include "engine/base/mutant.h"
#include "engine/sync/stack.h"
#include "index/inverted/analysis/text_query_build.h"

/* Punctuation is its own character. */
enum { SYMBOL_END = 0, SYMBOL_STRING = 256, SYMBOL_AND, SYMBOL_OR, SYMBOL_NOT };

struct symbol {
    int kind;
    const char *text; /* as written, with quotes */
    size_t size;
};

struct query_parser {
    struct query_builder builder;
    const char *end;
    bool extended;
    struct symbol next;      /* the lookahead */
    const char *error;       /* where the error is, if that is not at `next` */
    const uint64_t *columns; /* what the enclosing filters allow; NULL: all */
    unsigned depth;          /* open parentheses */
};

static int print_size(const struct symbol *symbol)
{
    return symbol->size < 400 ? (int)symbol->size : 400;
}

static sdb_status syntax_error(struct query_parser *parser, const struct symbol *symbol)
{
    parser->error = symbol->text;
    return FAIL(SDB_INVALID, "fts5: syntax error near \"%.*s\"", print_size(symbol), symbol->text);
}

static bool symbol_is(const struct symbol *symbol, const char *word)
{
    return symbol->size == strlen(word) && !memcmp(symbol->text, word, symbol->size);
}

/* Reads the next symbol into the lookahead. */
static sdb_status advance(struct query_parser *parser)
{
    struct symbol *next = &parser->next;
    const char *at = next->text + next->size, *end = parser->end;

    while (at < end && (*at == ' ' || *at == '\t' || *at == '\n' || *at == '\r')) at++;
    *next = (struct symbol){SYMBOL_END, at, 0};
    if (at == end) return SDB_OK;
    if (text_is_bareword((unsigned char)*at)) {
        while (at < end && text_is_bareword((unsigned char)*at)) at++;
        next->size = (size_t)(at - next->text);
        next->kind = symbol_is(next, "AND")   ? SYMBOL_AND
                     : symbol_is(next, "OR")  ? SYMBOL_OR
                     : symbol_is(next, "NOT") ? SYMBOL_NOT
                                              : SYMBOL_STRING;
    } else if (*at == '"') {
        do {
            at = memchr(at + 1, '"', (size_t)(end - at - 1));
            if (!at) return FAIL(SDB_INVALID, "unterminated string");
        } while (++at < end && *at == '"');
        *next = (struct symbol){SYMBOL_STRING, next->text, (size_t)(at - next->text)};
    } else if (*at == '~' && parser->extended) {
        for (at++; at < end && text_is_bareword((unsigned char)*at);) at++;
        *next = (struct symbol){'~', next->text, (size_t)(at - next->text)};
    } else {
        *next = (struct symbol){*at, at, 1};
        if (!strchr("(){}:,+*-^", *at)) return syntax_error(parser, next);
    }
    return SDB_OK;
}

/* Consumes a symbol of the given kind, and copies it to *out unless that is NULL. */
static sdb_status expect(struct query_parser *parser, int kind, struct symbol *out)
{
    if (out) *out = parser->next;
    if (parser->next.kind != kind) return syntax_error(parser, &parser->next);
    return advance(parser);
}

/* Returns a string's value: without its quotes, and with "" turned into ". */
static sdb_status unquote(struct query_parser *parser, const struct symbol *string,
                          struct symbol *out)
{
    char *copy;

    *out = *string;
    if (string->text[0] != '"') return SDB_OK;
    out->text++;
    out->size -= 2;
    if (!memchr(out->text, '"', out->size)) return SDB_OK;
    copy = sdb__query_builder_alloc(&parser->builder, out->size);
    if (!copy) return SDB_NOMEM;
    *out = (struct symbol){SYMBOL_STRING, copy, 0};
    for (size_t i = 1; i < string->size - 1; i += string->text[i] == '"' ? 2 : 1)
        copy[out->size++] = string->text[i];
    return SDB_OK;
}

static sdb_status add_column(struct query_parser *parser, const struct symbol *string,
                             uint64_t *columns)
{
    const struct text_query_options *options = parser->builder.options;
    struct symbol name;

    TRY(sdb__query_builder_count(&parser->builder));
    TRY(unquote(parser, string, &name));
    for (uint32_t i = 0; i < options->column_count; i++) {
        const char *candidate = options->column_names[i];

        if (!ascii_ncasecmp(candidate, name.text, name.size) && !candidate[name.size]) {
            columns[i / 64] |= (uint64_t)1 << i % 64;
            return SDB_OK;
        }
    }
    parser->error = string->text;
    return FAIL(SDB_INVALID, "no such column: %.*s", print_size(&name), name.text);
}

/*
 * Parses a column filter and narrows parser->columns to it. `name` is its only column if the caller
 * has already consumed that, and otherwise NULL.
 */
static sdb_status parse_filter(struct query_parser *parser, const struct symbol *name)
{
    uint32_t column_count = parser->builder.options->column_count;
    size_t words = text_columns_words(column_count);
    uint64_t *columns = sdb__query_builder_alloc(&parser->builder, (words + 1) * sizeof *columns);
    bool inverted = !name && parser->next.kind == '-', list;
    struct symbol string;

    if (!columns) return SDB_NOMEM;
    if (inverted) TRY(advance(parser));
    list = !name && parser->next.kind == '{';
    if (list) TRY(advance(parser));
    do {
        if (!name) TRY(expect(parser, SYMBOL_STRING, &string));
        TRY(add_column(parser, name ? name : &string, columns));
    } while (list && parser->next.kind != '}');
    if (list) TRY(advance(parser));
    for (size_t i = 0; i < words; i++) {
        if (inverted) columns[i] = ~columns[i];
        if (parser->columns && !MUTANT(inner_column_filter_wins)) columns[i] &= parser->columns[i];
    }
    columns[column_count / 64] &= ((uint64_t)1 << column_count % 64) - 1;
    parser->columns = columns;
    return expect(parser, ':', NULL);
}

static sdb_status check_filter_allowed(struct query_parser *parser, const char *start)
{
    if (parser->builder.options->detail != TEXT_QUERY_DETAIL_NONE) return SDB_OK;
    parser->error = start;
    return FAIL(SDB_INVALID, "fts5: column queries are not supported (detail=none)");
}

/* Appends the fuzzy term `value` to a phrase. The lookahead is its ~. */
static sdb_status parse_fuzzy(struct query_parser *parser, const struct symbol *value,
                              struct text_phrase *phrase)
{
    const struct symbol *tilde = &parser->next;
    unsigned edits = tilde->size == 1 ? 1 : (unsigned)(tilde->text[1] - '0');
    uint32_t first = phrase->term_count;

    TRY(sdb__query_builder_terms(&parser->builder, phrase, TOKENIZE_KEEP_STOPWORDS, value->text,
                                 value->size));
    if (phrase->term_count > first + 1)
        return FAIL(SDB_INVALID, "fts5: ~ applies to a single token; use NEAR for proximity");
    if (tilde->size > 2 || edits > TEXT_QUERY_EDITS_MAX)
        return FAIL(SDB_INVALID, "fts5: edit distance must be between 0 and %u, got \"%.*s\"",
                    TEXT_QUERY_EDITS_MAX, print_size(tilde) - 1, tilde->text + 1);
    if (phrase->term_count > first && edits)
        sdb__query_term_set_kind(&phrase->terms[first], TEXT_TERM_FUZZY, edits);
    return advance(parser);
}

static sdb_status stop_at_token(void *context, const struct text_token *token)
{
    (void)context;
    (void)token;
    return SDB_END;
}

/* Appends a string with an optional star to a phrase. */
static sdb_status parse_plain(struct query_parser *parser, const struct symbol *value,
                              struct query_node *leaf, struct text_phrase *phrase)
{
    bool prefix = parser->next.kind == '*';
    uint32_t first = phrase->term_count;
    struct text_term *last;

    if (prefix) TRY(advance(parser));
    TRY(sdb__query_builder_terms(&parser->builder, phrase, prefix ? TOKENIZE_PREFIX : 0,
                                 value->text, value->size));
    if (phrase->term_count == first) {
        sdb_status status = sdb__tokenizer_run(parser->builder.options->tokenizer,
                                               TOKENIZE_QUERY | TOKENIZE_KEEP_STOPWORDS,
                                               value->text, value->size, stop_at_token, NULL);

        if (status == SDB_END) leaf->only_stopwords = true;
        if (status != SDB_OK || !first) return status == SDB_END ? SDB_OK : status;
    }
    /* As in FTS5, an empty string passes its star, or the lack of one, to the term before it. */
    last = &phrase->terms[phrase->term_count - 1];
    if (last->kind == TEXT_TERM_EXACT || last->kind == TEXT_TERM_PREFIX)
        sdb__query_term_set_kind(last, prefix ? TEXT_TERM_PREFIX : TEXT_TERM_EXACT, 0);
    return SDB_OK;
}

/* Parses a phrase and adds it to a leaf. `string` is its first string if that was consumed. */
static sdb_status parse_phrase(struct query_parser *parser, const struct symbol *string,
                               bool anchored, struct query_node *leaf)
{
    struct text_phrase phrase = {0};

    for (;; string = NULL) {
        bool suffix = !string && parser->extended && parser->next.kind == '*';
        uint32_t old_count = phrase.term_count;
        struct symbol written, value;

        if (suffix) TRY(advance(parser));
        if (!string) TRY(expect(parser, SYMBOL_STRING, &written));
        TRY(unquote(parser, string ? string : &written, &value));
        if (suffix && parser->next.kind == '*') return syntax_error(parser, &parser->next);
        if (suffix)
            TRY(sdb__query_builder_suffix(&parser->builder, &phrase, value.text, value.size));
        else if (parser->next.kind == '~')
            TRY(parse_fuzzy(parser, &value, &phrase));
        else
            TRY(parse_plain(parser, &value, leaf, &phrase));
        if (phrase.term_count == old_count) TRY(sdb__query_builder_count(&parser->builder));
        if (parser->next.kind != '+') break;
        TRY(advance(parser));
    }
    phrase.anchored = anchored && phrase.term_count;
    return sdb__query_builder_add_phrase(&parser->builder, leaf, &phrase);
}

static bool starts_phrase(const struct query_parser *parser)
{
    return parser->next.kind == SYMBOL_STRING || (parser->extended && parser->next.kind == '*');
}

/* Parses a NEAR group from its opening parenthesis on. `keyword` is the string before that. */
static sdb_status parse_near(struct query_parser *parser, const struct symbol *keyword,
                             struct query_node *leaf)
{
    struct symbol distance = {0};
    uint64_t value = 0;

    TRY(advance(parser));
    do {
        TRY(parse_phrase(parser, NULL, false, leaf));
    } while (starts_phrase(parser));
    if (parser->next.kind == ',') {
        TRY(advance(parser));
        TRY(expect(parser, SYMBOL_STRING, &distance));
    }
    TRY(expect(parser, ')', NULL));
    if (!symbol_is(keyword, "NEAR")) return syntax_error(parser, keyword);
    for (size_t i = 0; i < distance.size; i++) {
        if (!ascii_is_digit(distance.text[i])) {
            parser->error = distance.text;
            return FAIL(SDB_INVALID, "expected integer, got \"%.*s\"", print_size(&distance),
                        distance.text);
        }
        value = value * 10 + (uint64_t)(distance.text[i] - '0');
        if (value > INT32_MAX) value = INT32_MAX;
    }
    if (distance.size) leaf->node.near_distance = (uint32_t)value;
    return SDB_OK;
}

/* Parses a leaf after its filter. `string` is its first string if that was consumed. */
static sdb_status parse_leaf(struct query_parser *parser, const struct symbol *string,
                             struct query_node **out)
{
    const char *start = string ? string->text : parser->next.text;
    bool anchored = !string && parser->next.kind == '^';
    const struct text_node *node;
    struct symbol first;

    TRY(sdb__query_builder_leaf(&parser->builder, parser->columns, out));
    if (anchored) {
        TRY(advance(parser));
    } else if (!string && parser->next.kind == SYMBOL_STRING) {
        TRY(expect(parser, SYMBOL_STRING, &first));
        string = &first;
    }
    if (string && parser->next.kind == '(')
        TRY(parse_near(parser, string, *out));
    else
        TRY(parse_phrase(parser, string, anchored, *out));
    node = &(*out)->node;
    if (node->phrases[0]->term_count) (*out)->only_stopwords = false;
    if (parser->builder.options->detail == TEXT_QUERY_DETAIL_FULL ||
        (node->phrase_count == 1 && node->phrases[0]->term_count < 2 &&
         !node->phrases[0]->anchored))
        return SDB_OK;
    parser->error = start;
    return FAIL(SDB_INVALID, "fts5: %s queries are not supported (detail!=full)",
                node->phrase_count == 1 ? "phrase" : "NEAR");
}

static sdb_status parse_operator(struct query_parser *parser, int level, struct query_node **out);

static sdb_status parse_parentheses(struct query_parser *parser, struct query_node **out)
{
    if (++parser->depth > TEXT_QUERY_NESTING_MAX)
        return FAIL(SDB_LIMIT, "fts5: parser stack overflow (maximum %d nested parentheses)",
                    TEXT_QUERY_NESTING_MAX);
    TRY(stack_check_level((int)parser->depth));
    TRY(advance(parser));
    TRY(parse_operator(parser, 0, out));
    parser->depth--;
    return expect(parser, ')', NULL);
}

/*
 * Parses an optional filter, and then a leaf. If `out_parentheses` is not NULL, an expression in
 * parentheses may stand for the leaf.
 */
static sdb_status parse_filtered(struct query_parser *parser, bool *out_parentheses,
                                 struct query_node **out)
{
    const uint64_t *outer_columns = parser->columns;
    struct symbol first = parser->next;
    const struct symbol *string = NULL;
    bool filtered = first.kind == '-' || first.kind == '{';

    if (first.kind == SYMBOL_STRING) {
        TRY(advance(parser));
        string = &first;
        filtered = parser->next.kind == ':';
    }
    if (filtered) {
        TRY(parse_filter(parser, string));
        string = NULL;
    }
    if (out_parentheses && !string && parser->next.kind == '(') {
        *out_parentheses = true;
        TRY(parse_parentheses(parser, out));
    } else {
        TRY(parse_leaf(parser, string, out));
    }
    parser->columns = outer_columns;
    return filtered ? check_filter_allowed(parser, first.text) : SDB_OK;
}

static bool is_empty_leaf(const struct query_node *leaf)
{
    return leaf->node.phrase_count && !leaf->node.phrases[0]->term_count;
}

/* Adjacent leaves are joined by an implicit AND which, unlike the operator, skips empty phrases. */
static sdb_status parse_operand(struct query_parser *parser, struct query_node **out)
{
    bool parentheses = false;

    TRY(parse_filtered(parser, &parentheses, out));
    while (!parentheses && (starts_phrase(parser) || parser->next.kind == '^' ||
                            parser->next.kind == '-' || parser->next.kind == '{')) {
        struct query_node *leaf;

        TRY(parse_filtered(parser, NULL, &leaf));
        if (is_empty_leaf(leaf)) continue;
        if (is_empty_leaf(*out)) *out = NULL;
        TRY(sdb__query_builder_join(&parser->builder, TEXT_NODE_AND, out, leaf));
    }
    return SDB_OK;
}

/* Parses a chain of the operator at one precedence level; level 0 binds least tightly. */
static sdb_status parse_operator(struct query_parser *parser, int level, struct query_node **out)
{
    static const int symbols[] = {SYMBOL_OR, SYMBOL_AND, SYMBOL_NOT};
    static const enum text_node_kind kinds[] = {TEXT_NODE_OR, TEXT_NODE_AND, TEXT_NODE_NOT};

    for (*out = NULL;;) {
        struct query_node *right;

        TRY(level == 2 ? parse_operand(parser, &right) : parse_operator(parser, level + 1, &right));
        TRY(sdb__query_builder_join(&parser->builder, kinds[level], out, right));
        if (parser->next.kind != symbols[level]) return SDB_OK;
        TRY(advance(parser));
    }
}

static sdb_status parse_query(struct query_parser *parser, const struct text_query_options *options,
                              struct text_query **out)
{
    struct query_node *root = NULL;
    sdb_status status;

    TRY(sdb__query_builder_init(&parser->builder, options));
    status = advance(parser);
    if (status == SDB_OK) status = parse_operator(parser, 0, &root);
    if (status == SDB_OK) status = expect(parser, SYMBOL_END, NULL);
    return sdb__query_builder_finish(&parser->builder, status, root, out);
}

sdb_status sdb__text_query_parse(const struct text_query_options *options, const char *text,
                                 size_t size, struct text_query **out, size_t *out_error_offset)
{
    struct query_parser parser = {.extended = options->syntax == TEXT_SYNTAX_EXTENDED};
    char message[480];
    sdb_status status;
    size_t offset;

    if (!size) text = "";
    size = strnlen(text, size);
    parser.next.text = text;
    parser.end = text + size;
    if (parser.extended || options->syntax == TEXT_SYNTAX_FTS5)
        status = parse_query(&parser, options, out);
    else
        status = sdb__text_query_words(options, text, size, out);
    if (status == SDB_OK) return SDB_OK;
    offset = (size_t)((parser.error ? parser.error : parser.next.text) - text);
    if (out_error_offset) *out_error_offset = offset;
    if (out_error_offset || (status != SDB_INVALID && status != SDB_LIMIT)) return status;
    size = strnlen(sdb_errmsg(), sizeof message);
    memcpy(message, sdb_errmsg(), size);
    return FAIL(status, "%.*s (at byte %zu of the query)", (int)size, message, offset);
}
