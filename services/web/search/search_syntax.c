/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_syntax.c: turns the text of a search box into a full-text query.
 *
 *     any     = all { "OR" all }
 *     all     = { ["AND"] ["NOT" | "-"] [FIELD ":"] operand }
 *     operand = "(" any ")" | '"' words '"' | word ["~" ["1" | "2"]]
 *
 * Stray operators, quotes and punctuation are ignored. Wildcard and fuzzy words are looked up among
 * the words as written, and become the list of their stems: `*ing` finds "brewing", although the
 * index holds "brew". search_exact.c then rules out the other words with those stems.
 */
#include "engine/base/ascii.h"
#include "index/inverted/analysis/text_query_build.h"
#include "services/web/search/search_query.h"

enum { NESTING_MAX = 32, EXPANSION_MAX = 4096 };

#define SPACES " \t\n\v\f\r"

struct syntax_parser {
    struct query_run *run;
    struct query_builder builder;
    const char *at;
    unsigned depth, negations, patterns;
    bool checks_exclusion; /* a phrase, or a wildcard with a check, is negated */
    bool omits_exclusions;
    /* For the current operand: */
    struct text_phrase phrase;
    unsigned max_edits;
    sdb_slice prefix; /* stems that start with it are matched already */
    struct tally words, stems;
    bool has_new_stem; /* the last word has a stem that `prefix` does not cover */
};

static bool has_wildcard(const void *text, size_t size)
{
    return memchr(text, '*', size) || memchr(text, '?', size);
}

static sdb_status add_stem(void *context, const struct text_token *token)
{
    struct syntax_parser *p = context;
    const sdb_slice stem = {token->text, token->size};

    if (p->prefix.size && slice_starts_with(stem, p->prefix)) return SDB_OK;
    p->has_new_stem = true;
    if (p->stems.count == EXPANSION_MAX)
        return FAIL(SDB_LIMIT, "a wildcard or fuzzy word matches more than %d words; make it more "
                    "specific", EXPANSION_MAX);
    return sdb__tally_add(&p->stems, stem, 1, 0);
}

/* Puts a term at the head of a list of synonyms. */
static sdb_status push_term(struct syntax_parser *p, sdb_slice text, struct text_term **list)
{
    struct text_term *term = sdb__query_builder_alloc(&p->builder, sizeof *term + text.size);

    if (!term) return SDB_NOMEM;
    term->text = memcpy(term + 1, text.data, text.size);
    term->size = (uint32_t)text.size;
    term->synonym = *list;
    *list = term;
    return SDB_OK;
}

static sdb_status expand(struct syntax_parser *p, sdb_slice pattern, struct text_term *term)
{
    const bool needs_check = !p->max_edits && !p->omits_exclusions;
    struct pattern_check check = {.prefix = {p->prefix.data, (uint32_t)p->prefix.size,
                                             .kind = TEXT_TERM_PREFIX}};

    sdb__tally_done(&p->words);
    sdb__tally_done(&p->stems);
    TRY(sdb__site_find_words(p->run, pattern, p->max_edits, &p->words));
    for (size_t i = 0; i < p->words.count; i++) {
        const sdb_slice word = p->words.items[i]->text;

        p->has_new_stem = false;
        TRY(sdb__tokenizer_run(p->run->stemmer, TOKENIZE_QUERY, word.data, word.size, add_stem, p));
        if (p->has_new_stem && needs_check) TRY(push_term(p, word, &check.words));
    }
    for (size_t i = 0; i < p->stems.count; i++)
        TRY(push_term(p, p->stems.items[i]->text, &term->synonym));
    if (!check.words) return SDB_OK;
    p->run->checks[p->run->check_count++] = check;
    p->checks_exclusion |= p->negations > 0;
    return SDB_OK;
}

/* Adds one token of a word that has a wildcard or is fuzzy. */
static sdb_status add_pattern(void *context, const struct text_token *token)
{
    struct syntax_parser *p = context;
    const char *text = (const char *)token->text;
    const uint32_t count = p->phrase.term_count;
    size_t size = token->size;
    struct text_term *term;
    bool is_prefix;

    while (size > 1 && text[size - 1] == '?') size--; /* a question ends within the phrase */
    is_prefix = !p->max_edits && !has_wildcard(text, size - 1) && text[size - 1] == '*';
    if (!p->max_edits && !has_wildcard(text, size))
        return sdb__query_builder_terms(&p->builder, &p->phrase, 0, text, size);
    TRY(sdb__query_builder_terms(&p->builder, &p->phrase,
                                 TOKENIZE_KEEP_STOPWORDS | TOKENIZE_NO_STEMMING, text, size));
    if (p->phrase.term_count == count) return SDB_OK; /* wildcards alone */
    if (++p->patterns > QUERY_PATTERNS_MAX)
        return FAIL(SDB_LIMIT, "a query may have at most %d wildcard or fuzzy words",
                    QUERY_PATTERNS_MAX);
    if (is_prefix && p->phrase.term_count > count + 1) { /* the index splits it, as for CJK */
        p->phrase.terms[p->phrase.term_count - 1].kind = TEXT_TERM_PREFIX;
        return SDB_OK;
    }
    p->phrase.term_count = count + 1;
    term = &p->phrase.terms[count];
    p->prefix = (sdb_slice){term->text, is_prefix ? term->size : 0};
    if (is_prefix) term->kind = TEXT_TERM_PREFIX;
    else *term = (struct text_term){.text = (const uint8_t *)"\xff", .size = 1}; /* in no text */
    return expand(p, (sdb_slice){text, size}, term);
}

static bool uses_trigrams(const char *tokenizer)
{
    for (const char *at = tokenizer; *at; at++)
        if (ascii_ncasecmp(at, "trigram", strlen("trigram")) == 0) return true;
    return false;
}

static sdb_status add_words(struct syntax_parser *p, const char *text, size_t size)
{
    struct query_run *run = p->run;
    /* A pattern would expand to trigrams or pairs, any one of which would count as a match. */
    const bool has_words =
        !uses_trigrams(run->index->options.tokenizer) &&
        !(sdb__site_splits_unspaced(run->index) && sdb__text_has_unspaced(text, size));

    while (size && strchr("?!.,;", text[size - 1])) size--; /* the end of a sentence */
    p->max_edits = 0;
    if (has_words && size > 2 && text[size - 2] == '~' && strchr("12", text[size - 1])) {
        p->max_edits = (unsigned)(text[size - 1] - '0');
        size -= 2;
    } else if (size > 1 && text[size - 1] == '~') {
        p->max_edits = 1;
    }
    if (has_words && (p->max_edits || has_wildcard(text, size)))
        return sdb__tokenizer_run(run->splitter, TOKENIZE_QUERY, text, size, add_pattern, p);
    if (!p->negations && run->plain_count < sizeof run->plain / sizeof *run->plain)
        run->plain[run->plain_count++] = (sdb_slice){text, size};
    return sdb__query_builder_terms(&p->builder, &p->phrase, 0, text, size);
}

/* The size of a straight or typographic double quote, or 0. */
static size_t quote_size(const char *at)
{
    if (!strncmp(at, "\xe2\x80", 2) && at[2] && strchr("\x9c\x9d\x9e", at[2])) return 3;
    return *at == '"';
}

static sdb_status add_leaf(struct syntax_parser *p, sdb_slice text, const uint64_t *columns,
                           struct query_node **out)
{
    size_t check = p->run->check_count;

    p->phrase = (struct text_phrase){0};
    TRY(add_words(p, text.data, text.size));
    if (!p->phrase.term_count) return SDB_OK;
    p->run->has_phrases |= p->phrase.term_count > 1;
    p->checks_exclusion |= p->phrase.term_count > 1 && p->negations;
    TRY(sdb__query_builder_leaf(&p->builder, columns, out));
    for (; check < p->run->check_count; check++) p->run->checks[check].leaf = &(*out)->node;
    return sdb__query_builder_add_phrase(&p->builder, *out, &p->phrase);
}

/* Whether the user may still be typing these words, which end at p->at. */
static bool is_unfinished(const struct syntax_parser *p, sdb_slice text)
{
    const struct query_run *run = p->run;

    return run->parameters.completes_last_word && !*p->at && !p->negations && text.size &&
           text.size < QUERY_WORD_BYTES && (ascii_is_alnum(p->at[-1]) || p->at[-1] & 0x80) &&
           !has_wildcard(text.data, text.size) && !p->max_edits &&
           !uses_trigrams(run->index->options.tokenizer);
}

static sdb_status parse_phrase(struct syntax_parser *p, const uint64_t *columns,
                               struct query_node **out)
{
    const size_t quote = quote_size(p->at);
    const char *start = p->at += quote;
    struct query_node *completions = NULL;
    char pattern[QUERY_WORD_BYTES];
    sdb_slice text;

    while (*p->at && !quote_size(p->at) && (quote || !strchr(SPACES "()", *p->at))) p->at++;
    text = (sdb_slice){start, (size_t)(p->at - start)};
    TRY(add_leaf(p, text, columns, out));
    if (is_unfinished(p, text)) {
        memcpy(pattern, start, text.size);
        pattern[text.size] = '*';
        TRY(add_leaf(p, (sdb_slice){pattern, text.size + 1}, columns, &completions));
    }
    if (quote) p->at += quote_size(p->at);
    if (!completions) return SDB_OK;
    return sdb__query_builder_join(&p->builder, TEXT_NODE_OR, out, completions);
}

static sdb_status parse_any(struct syntax_parser *p, const uint64_t *columns,
                            struct query_node **out, struct query_node **excluded);

/* NAME:word is plain text if NAME is no field. In a strict query it is an error. */
static sdb_status check_unknown_field(const struct syntax_parser *p)
{
    const struct query_parameters *parameters = &p->run->parameters;
    const char *end = p->at;

    if (!query_is_strict(parameters, p->run->index) &&
        parameters->unknown_members != UNKNOWN_REPORTED)
        return SDB_OK;
    while (ascii_is_alnum(*end) || *end == '_' || *end == '.') end++;
    /* 12:30, "Note: ", std::map and URLs are text. */
    if (!ascii_is_alpha(*p->at) || *end != ':' || !end[1] || strchr(SPACES ":/\\", end[1]))
        return SDB_OK;
    return FAIL(SDB_INVALID, "'%.*s' is not in the index's option \"fields\"; use a filter, or "
                "quotes to search for the text itself", (int)(end - p->at), p->at);
}

static sdb_status parse_operand(struct syntax_parser *p, const uint64_t *columns,
                                struct query_node **out, struct query_node **excluded)
{
    const sdb_slice name = {p->at, strcspn(p->at, SPACES ":()")};
    const int column = p->at[name.size] == ':' ? sdb__site_column(p->run->index, name) : -1;

    if (column >= 0) {
        uint64_t *bitmap = sdb__query_builder_alloc(&p->builder, sizeof *bitmap);

        if (!bitmap) return SDB_NOMEM;
        *bitmap = UINT64_C(1) << column;
        columns = bitmap;
        p->at += name.size + 1;
        p->at += strspn(p->at, SPACES);
    } else {
        TRY(check_unknown_field(p));
    }
    if (*p->at != '(') return parse_phrase(p, columns, out);
    if (++p->depth > NESTING_MAX)
        return FAIL(SDB_LIMIT, "parentheses may be nested at most %d levels deep", NESTING_MAX);
    p->at++;
    TRY(parse_any(p, columns, out, excluded));
    p->at += *p->at == ')';
    p->depth--;
    return SDB_OK;
}

static bool is_at_keyword(struct syntax_parser *p, const char *keyword)
{
    p->at += strspn(p->at, p->depth ? SPACES : SPACES ")");
    return slices_equal((sdb_slice){p->at, strcspn(p->at, SPACES "(\"")}, text_slice(keyword));
}

static bool take_keyword(struct syntax_parser *p, const char *keyword)
{
    if (!is_at_keyword(p, keyword)) return false;
    p->at += strlen(keyword);
    p->at += strspn(p->at, SPACES);
    return true;
}

static sdb_status join(struct syntax_parser *p, enum text_node_kind kind, struct query_node **left,
                       struct query_node *right)
{
    return right ? sdb__query_builder_join(&p->builder, kind, left, right) : SDB_OK;
}

static sdb_status parse_all(struct syntax_parser *p, const uint64_t *columns,
                            struct query_node **out, struct query_node **excluded)
{
    struct query_node *chain = NULL; /* operands that AND connects */

    while (!is_at_keyword(p, "OR") && *p->at && *p->at != ')') {
        const bool is_required = take_keyword(p, "AND") || !p->run->parameters.matches_any;
        bool is_negated = take_keyword(p, "NOT");
        struct query_node *node = NULL;

        if (is_at_keyword(p, "AND") || is_at_keyword(p, "OR")) continue; /* a stray operator */
        if (*p->at == '-' && p->at[1] != '-') { /* --option is a word */
            is_negated = true;
            p->at++;
        }
        p->negations += is_negated;
        TRY(parse_operand(p, columns, &node, is_negated ? NULL : excluded));
        p->negations -= is_negated;
        if (is_negated) {
            if (!p->omits_exclusions) TRY(join(p, TEXT_NODE_OR, excluded, node));
        } else if (is_required) {
            TRY(join(p, TEXT_NODE_AND, &chain, node));
        } else if (node) {
            p->run->has_alternatives |= chain && !p->negations;
            TRY(join(p, TEXT_NODE_OR, out, chain));
            chain = node;
        }
    }
    return join(p, TEXT_NODE_OR, out, chain);
}

/* A group that only excludes, as in `a AND (NOT b)`, adds to `excluded`, which may be NULL. */
static sdb_status parse_any(struct syntax_parser *p, const uint64_t *columns,
                            struct query_node **out, struct query_node **excluded)
{
    do {
        struct query_node *wanted = NULL, *unwanted = NULL;

        TRY(parse_all(p, columns, &wanted, &unwanted));
        if (unwanted && !wanted) {
            if (excluded && !*out && !is_at_keyword(p, "OR"))
                return join(p, TEXT_NODE_OR, excluded, unwanted);
            return FAIL(SDB_INVALID, "NOT and '-' need a word to search for beside them; use "
                        "quotes to search for the text itself");
        }
        TRY(join(p, TEXT_NODE_NOT, &wanted, unwanted));
        p->run->has_alternatives |= *out && wanted && !p->negations;
        TRY(join(p, TEXT_NODE_OR, out, wanted));
    } while (take_keyword(p, "OR"));
    return SDB_OK;
}

static sdb_status parse_query(struct syntax_parser *p)
{
    const sdb_search *index = p->run->index;
    const struct text_query_options options = {index->allocator, p->run->stemmer,
                                               .column_count = index->text->index.column_count};
    struct query_node *root = NULL;
    sdb_status status;

    p->words.arena.allocator = p->stems.arena.allocator = index->allocator;
    p->run->plain_count = 0;
    TRY(sdb__query_builder_init(&p->builder, &options));
    status = parse_any(p, NULL, &root, NULL);
    sdb__tally_done(&p->words);
    sdb__tally_done(&p->stems);
    return sdb__query_builder_finish(&p->builder, status, root, &p->run->query);
}

sdb_status sdb__site_parse(struct query_run *run, const char *text)
{
    struct syntax_parser p = {run, .at = text};

    run->check_count = 0;
    run->has_alternatives = run->has_phrases = false;
    TRY(parse_query(&p));
    if (!p.checks_exclusion) return SDB_OK;
    /* The index would exclude too much for a wildcard or phrase, so the checks decide alone. */
    run->whole_query = run->query;
    run->query = NULL;
    return parse_query(&(struct syntax_parser){run, .at = text, .omits_exclusions = true});
}
