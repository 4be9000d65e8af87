/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tokenizer.h: tokenizers, which split text into the terms of a full-text index.
 *
 * A tokenizer is created from a list of words: its name, then its arguments.
 *
 *   unicode61 [remove_diacritics 0|1|2] [categories 'L* N* Co'] [tokenchars S] [separators S]
 *   ascii [tokenchars S] [separators S]
 *   trigram [case_sensitive 0|1] [remove_diacritics 0|1|2]
 *   porter [TOKENIZER...]                      FTS5's Porter stemmer
 *   snowball LANGUAGE [TOKENIZER...]           a Snowball stemmer
 *   stopwords english|'WORDS' [TOKENIZER...]   drops the listed words
 *   unspaced [TOKENIZER...]                    finds words in Chinese, Japanese and Thai text
 *   english [remove_diacritics 0|1|2]          Lucene's EnglishAnalyzer
 *
 * An empty list means unicode61, also as the inner tokenizer of a wrapper.
 *
 * The position of a token is the number of tokens before it that are not colocated. A stop word
 * takes no position, so positions have no gaps, in documents and in phrases alike.
 *
 * Any bytes are valid input. A tokenizer has buffers and caches: one thread uses it at a time, and
 * its callback must not run it again.
 */
#ifndef SDB_INDEX_INVERTED_ANALYSIS_TOKENIZER_H
#define SDB_INDEX_INVERTED_ANALYSIS_TOKENIZER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sdb/db.h>
#include "engine/base/ascii.h"

#define TEXT_TOKEN_MAX 32768u      /* bytes; a longer token is truncated, as in FTS5 */
#define TEXT_INPUT_MAX 0x7fffffffu /* bytes of one text */
#define TOKENIZER_DEPTH_MAX 8      /* tokenizers in one chain */

struct text_token {
    const uint8_t *text; /* folded and stemmed; borrowed until the callback returns */
    uint32_t size;       /* 1 to TEXT_TOKEN_MAX */
    uint32_t start, end; /* the byte range [start, end) of the input that it came from */
    bool colocated;      /* a synonym: it has the position of the token before it */
    bool continues;      /* in a query: the next token belongs to the same word */
};

/* Receives each token in order. Any status but SDB_OK stops the tokenizer, which returns it. */
typedef sdb_status (*text_token_fn)(void *context, const struct text_token *token);

/* Why text is tokenized. The first four have the values of FTS5_TOKENIZE_*. */
enum {
    TOKENIZE_QUERY = 1,
    TOKENIZE_PREFIX = 2, /* with QUERY: the last token is a prefix */
    TOKENIZE_DOCUMENT = 4,
    TOKENIZE_AUX = 8,                /* for a highlight or snippet */
    TOKENIZE_KEEP_STOPWORDS = 0x100, /* with QUERY */
    TOKENIZE_NO_STEMMING = 0x200,    /* with QUERY */
};

/* The SQL pattern operators that a tokenizer's index can serve; see sdb__text_query_pattern. */
enum tokenizer_pattern {
    TOKENIZER_PATTERN_NONE,
    TOKENIZER_PATTERN_LIKE, /* LIKE and GLOB */
    TOKENIZER_PATTERN_GLOB, /* GLOB only */
};

/* The texts for which another build may return other tokens. */
enum tokenizer_drift {
    TOKENIZER_DRIFT_ANY,       /* it calls a Snowball stemmer, or the program */
    TOKENIZER_DRIFT_NON_ASCII, /* it reads Unicode tables */
    TOKENIZER_DRIFT_NONE,
};

struct tokenizer;
struct tokenizer_methods {
    sdb_status (*run)(struct tokenizer *tokenizer, unsigned flags, const uint8_t *text,
                      uint32_t size, text_token_fn emit, void *context);
    void (*free)(struct tokenizer *tokenizer);
};

/* The first member of each implementation. */
struct tokenizer {
    const struct tokenizer_methods *methods;
    const sdb_allocator *allocator;
    enum tokenizer_pattern pattern;
    enum tokenizer_drift drift;
    const char *locale; /* of the text, or NULL; the caller sets it for a run and then clears it */
};

/*
 * Tokenizers that a program has registered. `create` is asked before the built-in names, for the
 * outer tokenizer and for each inner one. words[0] is the name. It returns SDB_NOTFOUND for a name
 * that it does not know. It may be NULL.
 */
struct tokenizer_registry {
    sdb_status (*create)(void *context, const sdb_allocator *allocator, const char *const *words,
                         size_t count, struct tokenizer **out);
    void *context;
    bool has_sqlite_unicode; /* unicode61 and trigram classify and fold exactly as SQLite does */
};

/*
 * Creates a tokenizer. `registry` may be NULL, and `words` are not kept. SDB_INVALID: "no such
 * tokenizer: NAME", or "error in tokenizer constructor: REASON". SDB_LIMIT: the chain is too long.
 */
sdb_status sdb__tokenizer_new(const sdb_allocator *allocator,
                              const struct tokenizer_registry *registry, const char *const *words,
                              size_t count, struct tokenizer **out);

/*
 * The same from the value of FTS5's `tokenize` option, without its outer quotes: bare words and
 * 'quoted strings', separated by spaces. NULL means unicode61. SDB_INVALID also for "parse error in
 * tokenize directive".
 */
sdb_status sdb__tokenizer_parse(const sdb_allocator *allocator,
                                const struct tokenizer_registry *registry, const char *spec,
                                struct tokenizer **out);

bool sdb__tokenizer_is_builtin(const char *name);

/* Whether the text has a character of a script that the unspaced wrapper splits. */
bool sdb__text_has_unspaced(const char *text, size_t size);

/* Whether another build may return other tokens for this text. */
bool sdb__tokenizer_may_drift(const struct tokenizer *tokenizer, const void *text, size_t size);

/* Accepts NULL. */
void sdb__tokenizer_free(struct tokenizer *tokenizer);

/* Calls `emit` for each token of `text`. SDB_LIMIT if `size` exceeds TEXT_INPUT_MAX. */
sdb_status sdb__tokenizer_run(struct tokenizer *tokenizer, unsigned flags, const void *text,
                              size_t size, text_token_fn emit, void *context);

/* Whether a byte may be part of an unquoted word, in a query or in a tokenizer's description. */
static inline bool text_is_bareword(unsigned char c)
{
    return c >= 0x80 || ascii_is_alnum(c) || c == '_' || c == 0x1a;
}

#endif
