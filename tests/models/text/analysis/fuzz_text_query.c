/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_text_query.c: the full-text query parsers. The first byte chooses the options; the rest is
 * parsed as a query and as a pattern. A tree must keep the promises of text_query.h, and a query
 * that is valid in FTS5's syntax must have the same tree with the extensions on.
 */
#include <stdlib.h>
#include "index/inverted/analysis/text_query.h"

#define CHECK(condition) ((condition) ? (void)0 : abort())

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Returns the number of phrases below the node. */
static uint32_t check_node(const struct text_query *query, const struct text_node *node)
{
    uint32_t phrases = node->phrase_count;

    CHECK(node->height <= TEXT_QUERY_DEPTH_MAX);
    CHECK(node->kind >= TEXT_NODE_AND ? node->child_count >= 2 : !node->child_count);
    CHECK(node->kind != TEXT_NODE_NOT || node->child_count == 2);
    CHECK(node->kind != TEXT_NODE_MATCH || phrases);
    for (uint32_t i = 0; i < node->phrase_count; i++) {
        const struct text_phrase *phrase = node->phrases[i];

        CHECK(phrase->node == node && query->phrases[phrase->number] == phrase);
        CHECK(phrase->term_count || node->kind == TEXT_NODE_NONE);
        for (uint32_t t = 0; t < phrase->term_count; t++) CHECK(phrase->terms[t].size);
    }
    for (uint32_t i = 0; i < node->child_count; i++) {
        CHECK(node->children[i]->height < node->height);
        CHECK(node->children[i]->kind != node->kind || node->kind == TEXT_NODE_NOT);
        phrases += check_node(query, node->children[i]);
    }
    return phrases;
}

/* Returns NULL for an invalid query. */
static struct text_query *parse(struct text_query_options options, enum text_query_syntax syntax,
                                const char *text, size_t size, struct buffer *formatted)
{
    struct text_query *query = NULL;
    size_t offset = 0;

    options.syntax = syntax;
    if (sdb__text_query_parse(&options, text, size, &query, &offset) != SDB_OK) {
        CHECK(offset <= size && !query);
        return NULL;
    }
    CHECK(check_node(query, query->root) == query->phrase_count);
    CHECK(sdb__text_query_format(query, NULL, options.allocator, formatted) == SDB_OK);
    return query;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const specs[] = {"unicode61", "english", "trigram", "ascii tokenchars '\"'"};
    static const char *const names[] = {"x", "y", "title"};
    struct text_query_options options = {&sdb__mem_default, NULL, names, 3, 0, 0};
    struct buffer formatted[4] = {{0}};
    struct text_query *all = NULL, *query = NULL;
    const char *text;

    if (!size--) return 0;
    text = (const char *)data + 1;
    options.detail = (enum text_query_detail)(data[0] / 4 % 3);
    CHECK(sdb__tokenizer_parse(options.allocator, NULL, specs[data[0] % 4], &options.tokenizer) ==
          SDB_OK);
    if (sdb__text_query_pattern(&options, data[0] & 16, 1, text, size, &query) == SDB_OK)
        all = query;
    for (int syntax = TEXT_SYNTAX_FTS5; syntax <= TEXT_SYNTAX_ALL_WORDS; syntax++) {
        query = parse(options, (enum text_query_syntax)syntax, text, size, &formatted[syntax]);
        if (query && data[0] & 32) CHECK(sdb__text_query_restrict(query, 2) == SDB_OK);
        (void)sdb__text_query_and(&all, query);
    }
    options.syntax = data[0] & 64 ? TEXT_SYNTAX_FTS3 : TEXT_SYNTAX_FTS4;
    if (sdb__text_query_fts3(&options, data[0] & 32 ? 1 : 3, text, size, &query) == SDB_OK) {
        CHECK(check_node(query, query->root) == query->phrase_count);
        sdb__text_query_free(query);
    }
    if (all) CHECK(check_node(all, all->root) == all->phrase_count);
    if (formatted[0].size)
        CHECK(formatted[0].size == formatted[1].size &&
              !memcmp(formatted[0].data, formatted[1].data, formatted[0].size));
    for (int i = 0; i < 4; i++) sdb__buffer_done(options.allocator, &formatted[i]);
    sdb__text_query_free(all);
    sdb__tokenizer_free(options.tokenizer);
    return 0;
}
