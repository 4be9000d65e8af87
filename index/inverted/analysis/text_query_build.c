/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_query_build.c: the query builder (text_query_build.h), and the queries that need no parser:
 * those made of free text and of LIKE and GLOB patterns.
 */
#include "index/inverted/analysis/text_query_build.h"

#include "engine/sync/stack.h"


void *sdb__query_builder_alloc(struct query_builder *builder, size_t size)
{
    void *memory = sdb__arena_alloc(&builder->query->arena, size);

    return memory ? memset(memory, 0, size) : NULL;
}

sdb_status sdb__query_builder_init(struct query_builder *builder,
                                   const struct text_query_options *options)
{
    struct arena arena = {.allocator = options->allocator};
    struct text_query *query = sdb__arena_alloc(&arena, sizeof *query);

    if (!query) return SDB_NOMEM;
    *query = (struct text_query){.column_count = options->column_count, .arena = arena};
    *builder = (struct query_builder){.options = options, .query = query};
    return SDB_OK;
}

sdb_status sdb__query_builder_count(struct query_builder *builder)
{
    if (++builder->term_count <= TEXT_QUERY_TERMS_MAX) return SDB_OK;
    return FAIL(SDB_LIMIT, "fts5: query is too large (maximum %u terms)", TEXT_QUERY_TERMS_MAX);
}

/*
 * Returns the array with room for one more element, or NULL. Its capacity is not stored: it is
 * `count` rounded up to a power of two.
 */
static void *grow(struct query_builder *builder, void *array, size_t count, size_t element_size)
{
    void *grown;

    if (count & (count - 1)) return array;
    grown = sdb__arena_alloc(&builder->query->arena, (count ? 2 * count : 1) * element_size);
    if (grown && count) memcpy(grown, array, count * element_size);
    return grown;
}

struct term_collector {
    struct query_builder *builder;
    struct text_phrase *phrase;
    uint32_t old_count;   /* the phrase's terms before this text */
    bool first_only;      /* stop after one position */
    uint32_t first_start; /* with first_only, receives the byte offset of that token */
    uint32_t min_start;   /* tokens that start earlier are skipped */
};

static sdb_status collect_term(void *context, const struct text_token *token)
{
    struct term_collector *collector = context;
    struct query_builder *builder = collector->builder;
    struct text_phrase *phrase = collector->phrase;
    struct text_term *term;
    uint8_t *copy;

    if (token->start < collector->min_start) return SDB_OK;
    if (token->colocated && phrase->term_count > collector->old_count) {
        struct text_term *last = &phrase->terms[phrase->term_count - 1];

        term = sdb__query_builder_alloc(builder, sizeof *term);
        if (!term) return SDB_NOMEM;
        term->synonym = last->synonym;
        last->synonym = term;
    } else {
        if (collector->first_only && phrase->term_count > collector->old_count) return SDB_END;
        phrase->terms = grow(builder, phrase->terms, phrase->term_count, sizeof *phrase->terms);
        if (!phrase->terms) return SDB_NOMEM;
        term = &phrase->terms[phrase->term_count++];
        *term = (struct text_term){.continues = token->continues};
        collector->first_start = token->start;
    }
    copy = sdb__arena_alloc(&builder->query->arena, token->size);
    if (!copy) return SDB_NOMEM;
    term->text = memcpy(copy, token->text, token->size);
    term->size = token->size;
    return sdb__query_builder_count(builder);
}

sdb_status sdb__query_builder_token(struct query_builder *builder, struct text_phrase *phrase,
                                    const struct text_token *token)
{
    return collect_term(&(struct term_collector){.builder = builder, .phrase = phrase}, token);
}

static sdb_status collect_terms(struct term_collector *collector, unsigned flags, const char *text,
                                size_t size)
{
    sdb_status status;

    collector->old_count = collector->phrase->term_count;
    status = sdb__tokenizer_run(collector->builder->options->tokenizer, TOKENIZE_QUERY | flags,
                                text, size, collect_term, collector);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__query_builder_terms(struct query_builder *builder, struct text_phrase *phrase,
                                    unsigned flags, const char *text, size_t size)
{
    struct term_collector collector = {.builder = builder, .phrase = phrase};

    return collect_terms(&collector, flags, text, size);
}

sdb_status sdb__query_builder_suffix(struct query_builder *builder, struct text_phrase *phrase,
                                     const char *text, size_t size)
{
    struct term_collector collector = {.builder = builder, .phrase = phrase, .first_only = true};

    TRY(collect_terms(&collector, TOKENIZE_KEEP_STOPWORDS | TOKENIZE_NO_STEMMING, text, size));
    if (phrase->term_count == collector.old_count) return SDB_OK;
    sdb__query_term_set_kind(&phrase->terms[collector.old_count], TEXT_TERM_SUFFIX, 0);
    collector.first_only = false;
    collector.min_start = collector.first_start + 1;
    return collect_terms(&collector, 0, text, size);
}

void sdb__query_term_set_kind(struct text_term *term, enum text_term_kind kind, unsigned max_edits)
{
    for (; term; term = term->synonym) {
        term->kind = kind;
        term->max_edits = max_edits;
    }
}

sdb_status sdb__query_builder_leaf(struct query_builder *builder, const uint64_t *columns,
                                   struct query_node **out)
{
    *out = sdb__query_builder_alloc(builder, sizeof **out);
    if (!*out) return SDB_NOMEM;
    (*out)->node.near_distance = TEXT_QUERY_NEAR_DEFAULT;
    (*out)->node.columns = columns;
    return SDB_OK;
}

static bool has_no_column(const struct text_node *leaf, uint32_t column_count)
{
    if (!leaf->columns) return false;
    for (size_t i = 0; i < text_columns_words(column_count); i++)
        if (leaf->columns[i]) return false;
    return true;
}

sdb_status sdb__query_builder_add_phrase(struct query_builder *builder, struct query_node *leaf,
                                         const struct text_phrase *phrase)
{
    struct text_node *node = &leaf->node;
    struct text_phrase *copy;

    if (node->phrase_count && !node->is_chain) {
        if (!phrase->term_count) return SDB_OK;
        if (!node->phrases[0]->term_count) node->phrase_count = 0;
    }
    node->phrases = grow(builder, node->phrases, node->phrase_count, sizeof(void *));
    copy = sdb__query_builder_alloc(builder, sizeof *copy);
    if (!node->phrases || !copy) return SDB_NOMEM;
    *copy = *phrase;
    copy->node = node;
    node->phrases[node->phrase_count++] = copy;
    if (phrase->term_count && !has_no_column(node, builder->query->column_count))
        node->kind = TEXT_NODE_MATCH;
    return SDB_OK;
}

/* Appends `child`, or its children if it is the same associative operator. */
static void adopt(struct query_node *parent, struct query_node *child)
{
    bool flatten = child->node.kind == parent->node.kind && child->node.kind != TEXT_NODE_NOT;
    struct query_node *first = flatten ? child->first_child : child;
    uint32_t height = child->node.height + !flatten;

    if (parent->last_child)
        parent->last_child->next_sibling = first;
    else
        parent->first_child = first;
    parent->last_child = flatten ? child->last_child : child;
    parent->node.child_count += flatten ? child->node.child_count : 1;
    if (height > parent->node.height) parent->node.height = height;
}

sdb_status sdb__query_builder_join(struct query_builder *builder, enum text_node_kind kind,
                                   struct query_node **left, struct query_node *right)
{
    struct query_node *parent = *left;

    if (!parent || (parent->only_stopwords && kind != TEXT_NODE_NOT)) {
        *left = right;
        return SDB_OK;
    }
    if (right->only_stopwords) return SDB_OK;
    if (parent->node.kind != kind || kind == TEXT_NODE_NOT) {
        parent = sdb__query_builder_alloc(builder, sizeof *parent);
        if (!parent) return SDB_NOMEM;
        parent->node.kind = kind;
        adopt(parent, *left);
        *left = parent;
    }
    adopt(parent, right);
    if (parent->node.height > TEXT_QUERY_DEPTH_MAX) return TEXT_QUERY_TOO_DEEP();
    return stack_check((size_t)parent->node.height * 640, STACK_FOR_STORAGE); /* for the search */
}

/* Fills in the child arrays, and numbers the phrases from left to right. */
static sdb_status complete(struct query_builder *builder, struct query_node *parent)
{
    struct text_query *query = builder->query;
    struct text_node *node = &parent->node;
    uint32_t count = 0;

    for (uint32_t i = 0; i < node->phrase_count; i++) {
        query->phrases = grow(builder, query->phrases, query->phrase_count, sizeof(void *));
        if (!query->phrases) return SDB_NOMEM;
        node->phrases[i]->number = query->phrase_count;
        query->phrases[query->phrase_count++] = node->phrases[i];
    }
    if (!node->child_count) return SDB_OK;
    node->children = sdb__query_builder_alloc(builder, node->child_count * sizeof(void *));
    if (!node->children) return SDB_NOMEM;
    for (struct query_node *child = parent->first_child; child; child = child->next_sibling) {
        node->children[count++] = &child->node;
        TRY(complete(builder, child));
    }
    return SDB_OK;
}

sdb_status sdb__query_builder_finish(struct query_builder *builder, sdb_status status,
                                     struct query_node *root, struct text_query **out)
{
    if (status == SDB_OK && !root) status = sdb__query_builder_leaf(builder, NULL, &root);
    if (status == SDB_OK) status = complete(builder, root);
    if (status != SDB_OK) {
        sdb__text_query_free(builder->query);
        return status;
    }
    builder->query->root = &root->node;
    *out = builder->query;
    return SDB_OK;
}

static sdb_status copy_leaf(struct query_builder *builder, struct text_phrase *const *phrases,
                            uint32_t count, struct query_node **out)
{
    const struct text_node *original = phrases[0]->node;

    TRY(sdb__query_builder_leaf(builder, original->columns, out));
    (*out)->node.near_distance = original->near_distance;
    (*out)->node.is_chain = original->is_chain;
    for (uint32_t i = 0; i < count; i++)
        TRY(sdb__query_builder_add_phrase(builder, *out, phrases[i]));
    (*out)->node.kind = original->kind;
    return SDB_OK;
}

sdb_status sdb__text_query_part(const struct text_query *query, struct text_phrase *const *phrases,
                                uint32_t count, struct text_query **out)
{
    const struct text_query_options options = {.allocator = query->arena.allocator,
                                               .column_count = query->column_count};
    struct query_builder builder;
    struct query_node *leaf = NULL;
    sdb_status status;

    TRY(sdb__query_builder_init(&builder, &options));
    status = copy_leaf(&builder, phrases, count, &leaf);
    return sdb__query_builder_finish(&builder, status, leaf, out);
}

/* The number of terms in the word that begins at term `first`. Only positions can join terms. */
static uint32_t word_length(const struct query_builder *builder, const struct text_phrase *all,
                            uint32_t first)
{
    uint32_t last = first;

    while (builder->options->detail == TEXT_QUERY_DETAIL_FULL && all->terms[last].continues &&
           last + 1 < all->term_count)
        last++;
    return last - first + 1;
}

/* Joins the tokens of `text` to *root: as one phrase, or with `split` as a leaf for each word. */
static sdb_status join_text(struct query_builder *builder, enum text_node_kind kind, bool split,
                            const char *text, size_t size, struct query_node **root)
{
    struct text_phrase all = {0};
    uint32_t step;

    TRY(sdb__query_builder_terms(builder, &all, 0, text, size));
    for (uint32_t i = 0; i < all.term_count; i += step) {
        struct text_phrase phrase = {.terms = all.terms + i};
        struct query_node *leaf;

        phrase.term_count = step = split ? word_length(builder, &all, i) : all.term_count;
        TRY(sdb__query_builder_leaf(builder, NULL, &leaf));
        TRY(sdb__query_builder_add_phrase(builder, leaf, &phrase));
        TRY(sdb__query_builder_join(builder, kind, root, leaf));
    }
    return SDB_OK;
}

sdb_status sdb__text_query_words(const struct text_query_options *options, const char *text,
                                 size_t size, struct text_query **out)
{
    bool any = options->syntax == TEXT_SYNTAX_ANY_WORDS;
    struct query_builder builder;
    struct query_node *root = NULL;
    sdb_status status;

    TRY(sdb__query_builder_init(&builder, options));
    status = join_text(&builder, any ? TEXT_NODE_OR : TEXT_NODE_AND, true, text, size, &root);
    return sdb__query_builder_finish(&builder, status, root, out);
}

/* Returns the size of the wildcard at the start of `pattern`, or 0 if it starts with a literal. */
static size_t wildcard_size(bool glob, const char *pattern, size_t size)
{
    size_t i = 1;

    if (!glob) return *pattern == '%' || *pattern == '_';
    if (*pattern != '[') return *pattern == '*' || *pattern == '?';
    if (i < size && pattern[i] == '^') i++;
    /* The first character of a set is a member even if it is a ]. */
    for (i++; i < size && pattern[i] != ']';) i++;
    return i < size ? i + 1 : size;
}

sdb_status sdb__text_query_pattern(const struct text_query_options *options, bool glob,
                                   uint32_t column, const char *pattern, size_t size,
                                   struct text_query **out)
{
    bool split = options->detail != TEXT_QUERY_DETAIL_FULL;
    struct query_builder builder;
    struct query_node *root = NULL;
    struct text_query *query = NULL;
    sdb_status status = SDB_OK;

    size = size ? strnlen(pattern, size) : 0;
    TRY(sdb__query_builder_init(&builder, options));
    for (size_t start = 0; start < size && status == SDB_OK;) {
        size_t end = start, skip = 0;

        while (end < size && !(skip = wildcard_size(glob, pattern + end, size - end))) end++;
        status = join_text(&builder, TEXT_NODE_AND, split, pattern + start, end - start, &root);
        start = end + skip;
    }
    TRY(sdb__query_builder_finish(&builder, status, root, &query));
    if (options->detail != TEXT_QUERY_DETAIL_NONE) status = sdb__text_query_restrict(query, column);
    if (status != SDB_OK || !root) {
        sdb__text_query_free(query);
        query = NULL;
    }
    if (status == SDB_OK) *out = query;
    return status;
}
