/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_query_fts3.c: the parser of FTS3's enhanced query syntax (sqlite.org/fts3.html, section 3).
 *
 *     query:   operands joined by OR, AND (or nothing), NOT and NEAR[/N], in rising precedence
 *     operand: [column:][^]word[*]  |  "words"  |  (query)
 *
 * The tokenizer decides where a word ends, and other punctuation is ignored: `e-mail` is `e AND
 * mail`. Empty parentheses are ignored too. Both sides of NEAR must be phrases.
 */
#include "engine/sync/stack.h"
#include "index/inverted/analysis/text_query_build.h"

enum { QUOTED_QUERY_MAX = 400 }; /* bytes of the query in an error message */

/* The operators come first, by rising precedence. */
enum fts3_symbol { SYMBOL_OR, SYMBOL_AND, SYMBOL_NOT, SYMBOL_NEAR, SYMBOL_OPERAND, SYMBOL_CLOSE,
                   SYMBOL_END };

struct fts3_parser {
    struct query_builder builder;
    const char *text, *at, *end;
    const char *words_end; /* the next quote or parenthesis, if it is after `at` */
    uint32_t default_column;
    unsigned nesting;
    /* The symbol that ends at `at`. A query in parentheses is one operand. */
    enum fts3_symbol symbol;
    struct query_node *operand;
    uint32_t distance;
};

static sdb_status malformed_query(const struct fts3_parser *p)
{
    const ptrdiff_t size = p->end - p->text;

    return FAIL(SDB_INVALID, "malformed MATCH expression: [%.*s]",
                size < QUOTED_QUERY_MAX ? (int)size : QUOTED_QUERY_MAX, p->text);
}

/* ---- phrases ------------------------------------------------------------------------------ */

struct phrase_reader {
    struct query_builder *builder;
    const char *text;
    size_t size, used;
    bool is_quoted;
    bool is_impossible; /* a term other than the first is anchored */
    struct text_phrase phrase;
};

static sdb_status take_phrase_term(void *context, const struct text_token *token)
{
    struct phrase_reader *r = context;
    const bool may_anchor = r->is_quoted || r->builder->options->syntax == TEXT_SYNTAX_FTS4;
    const bool is_prefix = token->end < r->size && r->text[token->end] == '*';

    if (may_anchor && token->start && r->text[token->start - 1] == '^')
        *(r->phrase.term_count ? &r->is_impossible : &r->phrase.anchored) = true;
    TRY(sdb__query_builder_token(r->builder, &r->phrase, token));
    if (is_prefix) r->phrase.terms[r->phrase.term_count - 1].kind = TEXT_TERM_PREFIX;
    if (r->is_quoted) return SDB_OK;
    r->used = (size_t)token->end + is_prefix;
    return SDB_END;
}

/* Reads a quoted phrase up to `end`, or the first word before it if there is one. */
static sdb_status read_fts3_phrase(struct fts3_parser *p, const char *end, bool is_quoted,
                                   uint32_t column)
{
    const struct text_query_options *options = p->builder.options;
    const size_t size = (size_t)(end - p->at);
    struct phrase_reader r = {&p->builder, p->at, size, size, .is_quoted = is_quoted};
    const sdb_status status =
        sdb__tokenizer_run(options->tokenizer, TOKENIZE_QUERY, r.text, size, take_phrase_term, &r);
    uint64_t *columns = NULL;

    if (status != SDB_END) TRY(status);
    p->at += r.used + is_quoted;
    if (!r.phrase.term_count && !is_quoted) return SDB_OK;
    if (!r.phrase.term_count) TRY(sdb__query_builder_count(&p->builder));
    if (column < options->column_count) {
        columns = sdb__query_builder_alloc(
            &p->builder, text_columns_words(options->column_count) * sizeof *columns);
        if (!columns) return SDB_NOMEM;
        columns[column / 64] = (uint64_t)1 << column % 64;
    }
    TRY(sdb__query_builder_leaf(&p->builder, columns, &p->operand));
    TRY(sdb__query_builder_add_phrase(&p->builder, p->operand, &r.phrase));
    if (r.is_impossible) p->operand->node.kind = TEXT_NODE_NONE;
    return SDB_OK;
}

static bool ends_words(const struct fts3_parser *p, const char *at)
{
    return at == p->end || *at == '"' || *at == '(' || *at == ')';
}

static uint32_t read_column_prefix(struct fts3_parser *p)
{
    const struct text_query_options *options = p->builder.options;

    for (uint32_t i = 0; i < options->column_count; i++) {
        const size_t size = strlen(options->column_names[i]);

        if (size >= (size_t)(p->end - p->at) || p->at[size] != ':' ||
            ascii_ncasecmp(p->at, options->column_names[i], size) != 0)
            continue;
        p->at += size + 1;
        return i;
    }
    return p->default_column;
}

static sdb_status read_fts3_word(struct fts3_parser *p)
{
    const uint32_t column = read_column_prefix(p);

    /* FTS3 ends the query at a column name that is not followed by a word. */
    if (ends_words(p, p->at)) {
        p->symbol = SYMBOL_END;
        return SDB_OK;
    }
    if (p->words_end < p->at) p->words_end = p->at;
    while (!ends_words(p, p->words_end)) p->words_end++;
    return read_fts3_phrase(p, p->words_end, false, column);
}

/* ---- symbols ------------------------------------------------------------------------------ */

static const char *read_near_distance(struct fts3_parser *p, const char *at)
{
    uint64_t distance = 0;

    p->distance = TEXT_QUERY_NEAR_DEFAULT;
    if (p->end - at < 2 || *at != '/' || !ascii_is_digit(at[1])) return at;
    for (at++; at < p->end && ascii_is_digit(*at); at++)
        if (distance < INT32_MAX) distance = distance * 10 + (uint64_t)(*at - '0');
    p->distance = distance < INT32_MAX ? (uint32_t)distance : INT32_MAX;
    return at;
}

static bool read_fts3_operator(struct fts3_parser *p)
{
    static const char *const keywords[] = {"OR", "AND", "NOT", "NEAR"};

    for (int symbol = SYMBOL_OR; symbol <= SYMBOL_NEAR; symbol++) {
        const size_t size = strlen(keywords[symbol]);
        const char *end;

        if ((size_t)(p->end - p->at) < size || memcmp(p->at, keywords[symbol], size) != 0) continue;
        end = symbol == SYMBOL_NEAR ? read_near_distance(p, p->at + size) : p->at + size;
        if (!ends_words(p, end) && !ascii_is_space(*end)) return false;
        p->at = end;
        p->symbol = (enum fts3_symbol)symbol;
        return true;
    }
    return false;
}

static sdb_status parse_fts3_until(struct fts3_parser *p, enum fts3_symbol last,
                                   struct query_node **out);

/* Leaves p->operand NULL for text that is ignored. */
static sdb_status read_fts3_operand(struct fts3_parser *p)
{
    struct query_node *group = NULL;

    if (*p->at == '"') {
        const char *end = memchr(p->at + 1, '"', (size_t)(p->end - p->at - 1));

        p->at++;
        return end ? read_fts3_phrase(p, end, true, p->default_column) : malformed_query(p);
    }
    if (*p->at != '(') return read_fts3_word(p);
    if (++p->nesting > TEXT_QUERY_NESTING_MAX)
        return FAIL(SDB_LIMIT, "FTS expression tree is too large (maximum depth %d)",
                    TEXT_QUERY_NESTING_MAX);
    TRY(stack_check_level((int)p->nesting));
    p->at++;
    TRY(parse_fts3_until(p, SYMBOL_CLOSE, &group));
    p->nesting--;
    p->symbol = SYMBOL_OPERAND;
    p->operand = group;
    return SDB_OK;
}

static sdb_status next_fts3_symbol(struct fts3_parser *p)
{
    p->symbol = SYMBOL_OPERAND;
    for (p->operand = NULL; p->symbol == SYMBOL_OPERAND && !p->operand;) {
        while (p->at < p->end && ascii_is_space(*p->at)) p->at++;
        if (p->at == p->end) {
            p->symbol = SYMBOL_END;
        } else if (*p->at == ')') {
            p->symbol = SYMBOL_CLOSE;
            p->at++;
        } else if (!read_fts3_operator(p)) {
            TRY(read_fts3_operand(p));
        }
    }
    return SDB_OK;
}

/* ---- operators ---------------------------------------------------------------------------- */

/* The phrases of a chain lie in one column, so a filter on any of them applies to all. */
static sdb_status extend_chain(struct fts3_parser *p, struct query_node *chain,
                               const struct text_node *link, uint32_t distance)
{
    const size_t bytes = text_columns_words(p->builder.options->column_count) * sizeof(uint64_t);
    struct text_node *node = &chain->node;
    const bool can_match =
        node->kind == TEXT_NODE_MATCH && link->kind == TEXT_NODE_MATCH &&
        (!node->columns || !link->columns || memcmp(node->columns, link->columns, bytes) == 0);

    node->is_chain = true;
    if (link->columns) node->columns = link->columns;
    link->phrases[0]->chain_distance = distance;
    TRY(sdb__query_builder_add_phrase(&p->builder, chain, link->phrases[0]));
    if (!can_match) node->kind = TEXT_NODE_NONE;
    return SDB_OK;
}

static bool is_at_phrase(const struct fts3_parser *p)
{
    return p->operand && p->operand->node.phrase_count == 1;
}

static sdb_status parse_fts3_chain(struct fts3_parser *p, struct query_node **out)
{
    const bool is_phrase = is_at_phrase(p);

    *out = p->operand;
    if (!*out) return malformed_query(p);
    TRY(next_fts3_symbol(p));
    while (p->symbol == SYMBOL_NEAR) {
        const uint32_t distance = p->distance;

        TRY(next_fts3_symbol(p));
        if (!is_phrase || !is_at_phrase(p)) return malformed_query(p);
        TRY(extend_chain(p, *out, &p->operand->node, distance));
        TRY(next_fts3_symbol(p));
    }
    return SDB_OK;
}

static sdb_status parse_fts3_level(struct fts3_parser *p, enum fts3_symbol level,
                                   struct query_node **out)
{
    static const enum text_node_kind kinds[] = {TEXT_NODE_OR, TEXT_NODE_AND, TEXT_NODE_NOT};

    if (level >= SYMBOL_NEAR) return parse_fts3_chain(p, out);
    for (;;) {
        struct query_node *right = NULL;

        TRY(parse_fts3_level(p, (enum fts3_symbol)(level + 1), &right));
        TRY(sdb__query_builder_join(&p->builder, kinds[level], out, right));
        if (p->symbol == level)
            TRY(next_fts3_symbol(p));
        else if (level != SYMBOL_AND || p->symbol != SYMBOL_OPERAND)
            return SDB_OK;
    }
}

/* *out stays NULL for an empty query. */
static sdb_status parse_fts3_until(struct fts3_parser *p, enum fts3_symbol last,
                                   struct query_node **out)
{
    TRY(next_fts3_symbol(p));
    if (p->symbol != last) TRY(parse_fts3_level(p, SYMBOL_OR, out));
    return p->symbol == last ? SDB_OK : malformed_query(p);
}

sdb_status sdb__text_query_fts3(const struct text_query_options *options, uint32_t default_column,
                                const char *text, size_t size, struct text_query **out)
{
    struct fts3_parser p = {.text = text, .at = text, .end = text + strnlen(text, size),
                            .words_end = text, .default_column = default_column};
    struct query_node *root = NULL;
    sdb_status status;

    TRY(sdb__query_builder_init(&p.builder, options));
    status = parse_fts3_until(&p, SYMBOL_END, &root);
    return sdb__query_builder_finish(&p.builder, status, root, out);
}
