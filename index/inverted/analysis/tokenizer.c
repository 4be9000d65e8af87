/* SPDX-License-Identifier: Apache-2.0 */
/* tokenizer.c: creates a chain of tokenizers from its description; see tokenizer.h. */
#include "index/inverted/analysis/tokenizer.h"

#include "engine/base/ascii.h"
#include "engine/base/mem.h"
#include "index/inverted/analysis/tokenizer_builtin.h"

struct chain {
    const sdb_allocator *allocator;
    const struct tokenizer_registry *registry;
};

typedef sdb_status (*constructor_fn)(const sdb_allocator *allocator, const char *const *options,
                                     size_t count, struct tokenizer **out);

static const struct {
    const char *name;
    constructor_fn create, create_as_sqlite;
} base_tokenizers[] = {
    {"unicode61", sdb__tokenizer_unicode61, sdb__tokenizer_sqlite_unicode61},
    {"ascii", sdb__tokenizer_ascii, sdb__tokenizer_ascii},
    {"trigram", sdb__tokenizer_trigram, sdb__tokenizer_sqlite_trigram},
    {"english", sdb__tokenizer_english, sdb__tokenizer_english},
};

bool sdb__tokenizer_is_builtin(const char *name)
{
    for (size_t i = 0; i < sizeof base_tokenizers / sizeof *base_tokenizers; i++)
        if (!ascii_casecmp(name, base_tokenizers[i].name)) return true;
    return !ascii_casecmp(name, "porter") || !ascii_casecmp(name, "snowball") ||
           !ascii_casecmp(name, "stopwords") || !ascii_casecmp(name, "unspaced");
}

sdb_status sdb__tokenizer_option_digit(const char *name, const char *value, unsigned max,
                                       unsigned *out)
{
    if (!ascii_is_digit(value[0]) || value[1] || (unsigned)(value[0] - '0') > max)
        return TOKENIZER_FAIL("%s must be between 0 and %u, got \"%s\"", name, max, value);
    *out = (unsigned)(value[0] - '0');
    return SDB_OK;
}

sdb_status sdb__tokenizer_option_diacritics(const char *name, const char *value, unsigned *out)
{
    if (ascii_casecmp(value, "all") != 0) return sdb__tokenizer_option_digit(name, value, 2, out);
    *out = DIACRITICS_ALL_SCRIPTS;
    return SDB_OK;
}

static sdb_status create(const struct chain *chain, const char *const *words, size_t count,
                         unsigned depth, struct tokenizer **out);

static sdb_status create_wrapper(const struct chain *chain, const char *const *words, size_t count,
                                 unsigned depth, struct tokenizer **out)
{
    bool porter = !ascii_casecmp(words[0], "porter");
    bool snowball = !ascii_casecmp(words[0], "snowball");
    bool unspaced = !ascii_casecmp(words[0], "unspaced");
    size_t own = porter || unspaced ? 1 : 2;
    struct tokenizer *tokenizer = NULL;
    sdb_status status;

    if (!sdb__tokenizer_is_builtin(words[0]))
        return FAIL(SDB_INVALID, "no such tokenizer: %s", words[0]);
    if (count < own)
        return TOKENIZER_FAIL("%s needs %s", words[0],
                              snowball ? "a language" : "\"english\" or a list of words");
    TRY(create(chain, words + own, count - own, depth + 1, &tokenizer));
    if (porter)
        status = sdb__tokenizer_wrap_porter(&tokenizer);
    else if (unspaced)
        status = sdb__tokenizer_wrap_unspaced(&tokenizer);
    else if (snowball)
        status = sdb__tokenizer_wrap_snowball(&tokenizer, words[1]);
    else
        status = sdb__tokenizer_wrap_stopwords(&tokenizer, words[1]);
    if (status == SDB_OK)
        *out = tokenizer;
    else
        sdb__tokenizer_free(tokenizer);
    return status;
}

static sdb_status create(const struct chain *chain, const char *const *words, size_t count,
                         unsigned depth, struct tokenizer **out)
{
    static const char *const default_words[] = {"unicode61"};

    if (depth == TOKENIZER_DEPTH_MAX)
        return FAIL(SDB_LIMIT, "error in tokenizer constructor: more than %d tokenizers in a chain",
                    TOKENIZER_DEPTH_MAX);
    if (!count) {
        words = default_words;
        count = 1;
    }
    if (chain->registry && chain->registry->create) {
        const struct tokenizer_registry *registry = chain->registry;
        sdb_status status =
            registry->create(registry->context, chain->allocator, words, count, out);

        if (status != SDB_NOTFOUND) return status;
    }
    for (size_t i = 0; i < sizeof base_tokenizers / sizeof *base_tokenizers; i++) {
        if (ascii_casecmp(words[0], base_tokenizers[i].name) != 0) continue;
        if (count % 2 == 0) return TOKENIZER_FAIL("option \"%s\" has no value", words[count - 1]);
        const constructor_fn construct = chain->registry && chain->registry->has_sqlite_unicode
                                             ? base_tokenizers[i].create_as_sqlite
                                             : base_tokenizers[i].create;

        return construct(chain->allocator, words + 1, count - 1, out);
    }
    return create_wrapper(chain, words, count, depth, out);
}

sdb_status sdb__tokenizer_new(const sdb_allocator *allocator,
                              const struct tokenizer_registry *registry, const char *const *words,
                              size_t count, struct tokenizer **out)
{
    return create(&(struct chain){allocator, registry}, words, count, 0, out);
}

/* Copies one word and a NUL to *to, and advances both pointers. Returns false if malformed. */
static bool copy_word(const char **from, char **to)
{
    const char *in = *from;
    char *out = *to;

    if (*in == '\'') {
        for (in++; *in != '\'' || *++in == '\''; in++) {
            if (!*in) return false;
            *out++ = *in;
        }
    } else {
        while (text_is_bareword((unsigned char)*in)) *out++ = *in++;
        if (in == *from) return false;
    }
    *out++ = '\0';
    *from = in;
    *to = out;
    return true;
}

sdb_status sdb__tokenizer_parse(const sdb_allocator *allocator,
                                const struct tokenizer_registry *registry, const char *spec,
                                struct tokenizer **out)
{
    size_t size = spec ? strlen(spec) : 0, count = 0;
    sdb_status status = SDB_OK;
    const char **words;
    char *text;

    if (!size) return sdb__tokenizer_new(allocator, registry, NULL, 0, out);
    /* Each byte starts at most one word, and takes at most two bytes with the word's NUL. */
    words = sdb__mem_zalloc(allocator, size, sizeof *words + 2);
    if (!words) return SDB_NOMEM;
    text = (char *)(words + size);
    while (status == SDB_OK) {
        while (ascii_is_space(*spec)) spec++;
        if (!*spec) break;
        words[count++] = text;
        if (!copy_word(&spec, &text))
            status = FAIL(SDB_INVALID, "parse error in tokenize directive");
    }
    if (status == SDB_OK) status = sdb__tokenizer_new(allocator, registry, words, count, out);
    sdb__mem_free(allocator, words);
    return status;
}

void sdb__tokenizer_free(struct tokenizer *tokenizer)
{
    if (tokenizer) tokenizer->methods->free(tokenizer);
}

sdb_status sdb__tokenizer_run(struct tokenizer *tokenizer, unsigned flags, const void *text,
                              size_t size, text_token_fn emit, void *context)
{
    if (size > TEXT_INPUT_MAX)
        return FAIL(SDB_LIMIT, "cannot tokenize %zu bytes: the limit is %u", size, TEXT_INPUT_MAX);
    if (!size) return SDB_OK;
    return tokenizer->methods->run(tokenizer, flags, text, (uint32_t)size, emit, context);
}

bool sdb__tokenizer_may_drift(const struct tokenizer *tokenizer, const void *text, size_t size)
{
    const uint8_t *bytes = text;

    for (size_t i = 0; tokenizer->drift == TOKENIZER_DRIFT_NON_ASCII && i < size; i++)
        if (bytes[i] >= 0x80) return true;
    return size && tokenizer->drift == TOKENIZER_DRIFT_ANY;
}
