/* SPDX-License-Identifier: Apache-2.0 */
/* analysis_fixture.h: helpers for the tests of tokenizers, text queries and highlights. */
#ifndef SDB_TESTS_MODELS_TEXT_ANALYSIS_ANALYSIS_FIXTURE_H
#define SDB_TESTS_MODELS_TEXT_ANALYSIS_ANALYSIS_FIXTURE_H

#include "index/inverted/analysis/highlight.h"
#include "tests/lib/suite.h"

#define COUNT_OF(array) (sizeof(array) / sizeof *(array))
#define ASSERT_OK(call) ck_assert_msg((call) == SDB_OK, "%s", sdb_errmsg())

static inline struct tokenizer *new_tokenizer(const char *spec)
{
    struct tokenizer *tokenizer = NULL;

    ASSERT_OK(sdb__tokenizer_parse(&sdb__mem_default, NULL, spec, &tokenizer));
    return tokenizer;
}

static inline void append_bytes(struct buffer *buffer, const void *bytes, size_t size)
{
    ASSERT_OK(sdb__buffer_append(&sdb__mem_default, buffer, bytes, size));
}

static inline void append_text(struct buffer *buffer, const char *text)
{
    append_bytes(buffer, text, strlen(text));
}

/* Returns the buffer's contents as a string, which is valid until the buffer changes. */
static inline const char *buffer_text(struct buffer *buffer)
{
    append_bytes(buffer, "", 1);
    buffer->size--;
    return (const char *)buffer->data;
}

/* A text_token_fn that appends "text@start-end " to a buffer, after "=" if it is colocated. */
static inline sdb_status append_token(void *buffer, const struct text_token *token)
{
    char range[32];

    (void)snprintf(range, sizeof range, "@%u-%u ", token->start, token->end);
    if (token->colocated) append_text(buffer, "=");
    append_bytes(buffer, token->text, token->size);
    append_text(buffer, range);
    return SDB_OK;
}

/* A tokenizer named "synonyms": ascii, with "1st" colocated with each "first". */
struct synonym_tokenizer {
    struct tokenizer base, *inner;
    text_token_fn emit;
    void *context;
};

static inline sdb_status synonym_emit(void *context, const struct text_token *token)
{
    const struct synonym_tokenizer *self = context;
    struct text_token synonym = {(const uint8_t *)"1st", 3, token->start, token->end, true,
                                 false};
    sdb_status status = self->emit(self->context, token);

    if (status != SDB_OK || token->size != 5 || memcmp(token->text, "first", 5) != 0) return status;
    return self->emit(self->context, &synonym);
}

static inline sdb_status synonym_run(struct tokenizer *base, unsigned flags, const uint8_t *text,
                                     uint32_t size, text_token_fn emit, void *context)
{
    struct synonym_tokenizer *self = (struct synonym_tokenizer *)base;

    self->emit = emit;
    self->context = context;
    return sdb__tokenizer_run(self->inner, flags, text, size, synonym_emit, self);
}

static inline void synonym_free(struct tokenizer *base)
{
    sdb__tokenizer_free(((struct synonym_tokenizer *)base)->inner);
    free(base);
}

static inline sdb_status synonym_create(void *context, const sdb_allocator *allocator,
                                        const char *const *words, size_t count,
                                        struct tokenizer **out)
{
    static const struct tokenizer_methods methods = {synonym_run, synonym_free};
    struct synonym_tokenizer *self;

    (void)context;
    if (count != 1 || strcmp(words[0], "synonyms") != 0) return SDB_NOTFOUND;
    self = calloc(1, sizeof *self);
    if (!self) return SDB_NOMEM;
    self->base = (struct tokenizer){.methods = &methods, .allocator = allocator};
    self->inner = new_tokenizer("ascii");
    *out = &self->base;
    return SDB_OK;
}

/* As new_tokenizer, with "synonyms" registered. */
static inline struct tokenizer *new_registered_tokenizer(const char *spec)
{
    struct tokenizer_registry registry = {.create = synonym_create};
    struct tokenizer *tokenizer = NULL;

    ASSERT_OK(sdb__tokenizer_parse(&sdb__mem_default, &registry, spec, &tokenizer));
    return tokenizer;
}

#endif
