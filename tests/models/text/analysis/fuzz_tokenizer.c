/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_tokenizer.c: tokenizers, highlights and snippets. The first line describes the tokenizer and
 * the rest is a document. Phrase instances are derived from its bytes, so they need not agree with
 * its tokens. Without markers a highlight must equal the document, and a snippet be a part of it.
 */
#include <stdlib.h>
#include "index/inverted/analysis/highlight.h"

#define CHECK(condition) ((condition) ? (void)0 : abort())

enum { INSTANCE_MAX = 32 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct progress {
    size_t size;
    uint32_t last_start;
};

static sdb_status check_token(void *context, const struct text_token *token)
{
    struct progress *progress = context;

    CHECK(token->size >= 1 && token->size <= TEXT_TOKEN_MAX);
    CHECK(!memchr(token->text, 0, token->size));
    CHECK(progress->last_start <= token->start && token->start < token->end);
    CHECK(token->end <= progress->size);
    progress->last_start = token->start;
    return SDB_OK;
}

static void check_highlights(struct tokenizer *tokenizer, const uint8_t *text, size_t size)
{
    struct text_phrase phrases[3] = {{.term_count = 1}, {.term_count = 2}, {.term_count = 5}};
    struct text_phrase *pointers[3] = {&phrases[0], &phrases[1], &phrases[2]};
    struct text_query query = {.phrases = pointers, .phrase_count = 3, .column_count = 2};
    struct text_instance instances[INSTANCE_MAX];
    struct text_highlight highlight = {.allocator = &sdb__mem_default, .tokenizer = tokenizer,
                                       .query = &query, .instances = instances};
    sdb_slice texts[2] = {{text, size}, {text, size}};
    int max_tokens = text[size - 1] % 16 - 2;
    struct buffer out = {0};
    uint32_t position = 0;

    for (uint32_t i = 0; i < INSTANCE_MAX && i < size / 4; i++) {
        position = i == INSTANCE_MAX / 2 ? 0 : position + text[i] / 4 % 8;
        instances[highlight.instance_count++] =
            (struct text_instance){text[i] % 3, i >= INSTANCE_MAX / 2, position};
    }
    CHECK(sdb__text_highlight(&highlight, 0, texts[0], &out) == SDB_OK);
    CHECK(out.size == size && !memcmp(out.data, text, size));
    out.size = 0;
    CHECK(sdb__text_snippet(&highlight, -1, texts, NULL, max_tokens, &out, NULL) == SDB_OK);
    CHECK(!out.size || memmem(text, size, out.data, out.size));
    out.size = 0;
    highlight.open = "<";
    highlight.close = ">";
    highlight.escape_html = true;
    CHECK(sdb__text_snippet(&highlight, -1, texts, "...", max_tokens, &out, NULL) == SDB_OK);
    position = 0; /* now the number of open markers */
    for (size_t i = 0; i < out.size; i++) {
        if (out.data[i] == '<') CHECK(position++ == 0);
        if (out.data[i] == '>') CHECK(position-- == 1);
    }
    CHECK(!position);
    sdb__buffer_done(&sdb__mem_default, &out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *newline = size ? memchr(data, '\n', size) : NULL;
    struct tokenizer *tokenizer = NULL;
    struct progress progress = {0};
    char *spec;

    if (!newline || !(spec = strndup((const char *)data, (size_t)(newline - data)))) return 0;
    progress.size = size - (size_t)(newline + 1 - data);
    if (sdb__tokenizer_parse(&sdb__mem_default, NULL, spec, &tokenizer) == SDB_OK &&
        progress.size &&
        sdb__tokenizer_run(tokenizer, TOKENIZE_QUERY | TOKENIZE_PREFIX, newline + 1, progress.size,
                           check_token, &progress) == SDB_OK)
        check_highlights(tokenizer, newline + 1, progress.size);
    sdb__tokenizer_free(tokenizer);
    free(spec);
    return 0;
}
