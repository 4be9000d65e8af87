/* SPDX-License-Identifier: Apache-2.0 */
/* text_query.c: operations on a parsed text query; see text_query.h. */
#include "index/inverted/analysis/text_query.h"

#include <stdio.h>
#include "index/inverted/analysis/text_query_build.h"

void sdb__text_query_free(struct text_query *query)
{
    while (query) {
        struct text_query *next = query->merged;
        struct arena arena = query->arena; /* the query itself is in it */

        sdb__arena_done(&arena);
        query = next;
    }
}

sdb_status sdb__text_query_restrict(struct text_query *query, uint32_t column)
{
    size_t words = text_columns_words(query->column_count);
    uint64_t *bitmaps; /* the one column, then no column */

    if (column >= query->column_count)
        return FAIL(SDB_INVALID, "no column %u in a full-text index of %u columns", column,
                    query->column_count);
    bitmaps = sdb__arena_alloc(&query->arena, 2 * words * sizeof *bitmaps);
    if (!bitmaps) return SDB_NOMEM;
    memset(bitmaps, 0, 2 * words * sizeof *bitmaps);
    bitmaps[column / 64] = (uint64_t)1 << column % 64;
    for (uint32_t i = 0; i < query->phrase_count; i++) {
        struct text_node *leaf = query->phrases[i]->node;
        bool allowed = text_node_has_column(leaf, column);

        leaf->columns = allowed ? bitmaps : bitmaps + words;
        if (!allowed) leaf->kind = TEXT_NODE_NONE;
    }
    return SDB_OK;
}

/* Appends `child` to an AND node, or its children if it is an AND too. */
static void append_conjunct(struct text_node *parent, struct text_node *child)
{
    bool flatten = child->kind == TEXT_NODE_AND;

    if (child->height + !flatten > parent->height) parent->height = child->height + !flatten;
    if (!flatten) parent->children[parent->child_count++] = child;
    for (uint32_t i = 0; flatten && i < child->child_count; i++)
        parent->children[parent->child_count++] = child->children[i];
}

static sdb_status conjoin(struct text_query *query, struct text_query *other)
{
    size_t child_max = (size_t)query->root->child_count + other->root->child_count + 2;
    size_t phrase_count = (size_t)query->phrase_count + other->phrase_count;
    struct text_phrase **phrases;
    struct text_node *root;

    if (phrase_count > TEXT_QUERY_TERMS_MAX)
        return FAIL(SDB_LIMIT, "fts5: query is too large (maximum %u terms)", TEXT_QUERY_TERMS_MAX);
    root = sdb__arena_alloc(&other->arena, sizeof *root + child_max * sizeof(void *));
    phrases = sdb__arena_alloc(&other->arena, (phrase_count + 1) * sizeof(void *));
    if (!root || !phrases) return SDB_NOMEM;
    *root = (struct text_node){.kind = TEXT_NODE_AND, .children = (struct text_node **)(root + 1)};
    append_conjunct(root, query->root);
    append_conjunct(root, other->root);
    if (root->height > TEXT_QUERY_DEPTH_MAX) return TEXT_QUERY_TOO_DEEP();
    for (uint32_t i = 0; i < phrase_count; i++) {
        phrases[i] =
            i < other->phrase_count ? other->phrases[i] : query->phrases[i - other->phrase_count];
        phrases[i]->number = i;
    }
    query->root = root;
    query->phrases = phrases;
    query->phrase_count = (uint32_t)phrase_count;
    return SDB_OK;
}

sdb_status sdb__text_query_and(struct text_query **query, struct text_query *other)
{
    struct text_query *last = other;
    sdb_status status;

    if (!*query || !other) {
        if (other) *query = other;
        return SDB_OK;
    }
    status = conjoin(*query, other);
    if (status != SDB_OK) {
        sdb__text_query_free(other);
        return status;
    }
    while (last->merged) last = last->merged;
    last->merged = (*query)->merged;
    (*query)->merged = other;
    return SDB_OK;
}

struct formatter {
    const struct text_query *query;
    const char *const *column_names;
    const sdb_allocator *allocator;
    struct buffer *out;
    sdb_status status; /* the first error; nothing is appended after it */
};

static void put_bytes(struct formatter *f, const void *bytes, size_t size)
{
    if (f->status == SDB_OK) f->status = sdb__buffer_append(f->allocator, f->out, bytes, size);
}

static void put(struct formatter *f, const char *text)
{
    put_bytes(f, text, strlen(text));
}

static void put_number(struct formatter *f, uint32_t number)
{
    char digits[12];

    (void)snprintf(digits, sizeof digits, "%u", number);
    put(f, digits);
}

static void put_quoted(struct formatter *f, const void *text, size_t size)
{
    put(f, "\"");
    for (const char *c = text; size--; c++) {
        if (*c == '"') put(f, "\"");
        put_bytes(f, c, 1);
    }
    put(f, "\"");
}

/* Synonyms have no syntax; they are shown separated by |. */
static void put_phrase(struct formatter *f, const struct text_phrase *phrase)
{
    if (phrase->anchored) put(f, "^");
    if (!phrase->term_count) put(f, "\"\"");
    for (uint32_t i = 0; i < phrase->term_count; i++) {
        const struct text_term *term = &phrase->terms[i];

        if (i) put(f, " + ");
        if (term->kind == TEXT_TERM_SUFFIX) put(f, "*");
        for (const struct text_term *word = term; word; word = word->synonym) {
            put_quoted(f, word->text, word->size);
            if (word->synonym) put(f, "|");
        }
        if (term->kind == TEXT_TERM_PREFIX) put(f, "*");
        if (term->kind == TEXT_TERM_FUZZY) {
            put(f, "~");
            put_number(f, term->max_edits);
        }
    }
}

static void put_columns(struct formatter *f, const struct text_node *leaf)
{
    const char *separator = "";

    put(f, "{");
    for (uint32_t i = 0; i < f->query->column_count; i++) {
        if (!text_node_has_column(leaf, i)) continue;
        put(f, separator);
        separator = " ";
        if (f->column_names)
            put_quoted(f, f->column_names[i], strlen(f->column_names[i]));
        else
            put_number(f, i);
    }
    put(f, "} : ");
}

static void put_leaf(struct formatter *f, const struct text_node *leaf)
{
    if (leaf->columns) put_columns(f, leaf);
    if (leaf->phrase_count > 1) put(f, "NEAR(");
    if (!leaf->phrase_count) put(f, "\"\"");
    for (uint32_t i = 0; i < leaf->phrase_count; i++) {
        if (i) put(f, " ");
        put_phrase(f, leaf->phrases[i]);
    }
    if (leaf->phrase_count > 1) {
        put(f, ", ");
        put_number(f, leaf->near_distance);
        put(f, ")");
    }
}

static void put_node(struct formatter *f, const struct text_node *node)
{
    const char *name = node->kind == TEXT_NODE_AND  ? " AND "
                       : node->kind == TEXT_NODE_OR ? " OR "
                                                    : " NOT ";

    if (!node->child_count) put_leaf(f, node);
    for (uint32_t i = 0; i < node->child_count; i++) {
        const struct text_node *child = node->children[i];

        if (i) put(f, name);
        if (child->child_count) put(f, "(");
        put_node(f, child);
        if (child->child_count) put(f, ")");
    }
}

sdb_status sdb__text_query_format(const struct text_query *query, const char *const *column_names,
                                  const sdb_allocator *allocator, struct buffer *out)
{
    struct formatter formatter = {query, column_names, allocator, out, SDB_OK};

    put_node(&formatter, query->root);
    return formatter.status;
}
