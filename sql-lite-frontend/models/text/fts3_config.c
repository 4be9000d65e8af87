/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts3_config.c: parses the arguments of USING fts3 and USING fts4.
 *
 * An argument is the tokenizer, in FTS4 an option (anything that contains "="), or else a column.
 * Only the first word of a column counts, so types and constraints are ignored.
 */
#include "engine/base/status.h"
#include "index/inverted/store/inv_index.h"
#include "sql-lite-frontend/method/method_args.h"
#include "sql-lite-frontend/models/text/fts_config.h"

static bool is_fts3_name_byte(char c)
{
    return ascii_is_alnum(c) || c == '_' || c == '$' || c & 0x80;
}

/* Copies the next bare or quoted word, and returns where it ends. NULL: there is none. */
static const char *copy_fts3_word(const char *at, char *to)
{
    while (*at && !is_fts3_name_byte(*at) && !arg_is_quote(*at)) at++;
    if (!*at) return NULL;
    if (arg_is_quote(*at)) return arg_copy_quoted(at, to);
    while (is_fts3_name_byte(*at)) *to++ = *at++;
    *to = '\0';
    return at;
}

static sdb_status split_fts3_words(struct arena *arena, const char *text, const char ***out_words,
                                   unsigned *out_count)
{
    const size_t size = strlen(text) + 1;
    char *room = sdb__arena_alloc(arena, 2 * size);

    *out_words = sdb__arena_alloc(arena, size * sizeof(const char *));
    if (!room || !*out_words) return SDB_NOMEM;
    for (*out_count = 0; (text = copy_fts3_word(text, room)) != NULL; room += strlen(room) + 1)
        (*out_words)[(*out_count)++] = room;
    return SDB_OK;
}

static bool starts_with_word(const char *argument, const char *word)
{
    return ascii_ncasecmp(argument, word, strlen(word)) == 0;
}

/* Prefix queries read the term dictionary, so the lengths are only checked and counted. */
static sdb_status count_fts4_prefixes(struct fts_config *config, const char *value)
{
    enum { LENGTH_MAX = 10000000 }; /* FTS4 ignores a longer one, and 0 */

    config->prefix_count = 0;
    for (const char *at = value; *value; at++) {
        long length = 0;

        if (!ascii_is_digit(*at))
            return FAIL(SDB_INVALID, "error parsing prefix parameter: %s", value);
        for (; ascii_is_digit(*at) && length <= LENGTH_MAX; at++) length = length * 10 + *at - '0';
        config->prefix_count += length && length <= LENGTH_MAX;
        at = strchr(at, ',');
        if (!at) break;
    }
    return SDB_OK;
}

static sdb_status add_fts4_option(struct fts_config *config, const char *option, const char *value)
{
    if (!value) return SDB_NOMEM;
    if (starts_with_word(option, "prefix=")) return count_fts4_prefixes(config, value);
    if (starts_with_word(option, "content=")) {
        config->content_table = value;
        config->content = *value ? FTS_CONTENT_EXTERNAL : FTS_CONTENT_NONE;
    } else if (starts_with_word(option, "languageid=")) {
        config->language = value;
    } else if (starts_with_word(option, "notindexed=")) {
        config->notindexed[config->notindexed_count++] = value;
    } else if (starts_with_word(option, "matchinfo=")) {
        config->columnsize = false;
        if (ascii_casecmp(value, "fts3") != 0)
            return FAIL(SDB_INVALID, "unrecognized matchinfo: %s", value);
    } else if (starts_with_word(option, "order=")) {
        config->is_descending = ascii_casecmp(value, "desc") == 0;
        if (!config->is_descending && ascii_casecmp(value, "asc") != 0)
            return FAIL(SDB_INVALID, "unrecognized order: %s", value);
    } else if (starts_with_word(option, "compress=") || starts_with_word(option, "uncompress=")) {
        return FAIL(SDB_INVALID, "the FTS4 options compress and uncompress are not supported");
    } else {
        return FAIL(SDB_INVALID, "unrecognized parameter: %s", option);
    }
    return SDB_OK;
}

sdb_status sdb__fts3_config_columns(struct arena *arena, const char *const *names, unsigned count,
                                    struct fts_config *config)
{
    static const char *const default_names[] = {"content"};
    bool *unindexed = sdb__arena_alloc(arena, (size_t)count + 1);

    if (!unindexed) return SDB_NOMEM;
    if (count > INV_COLUMNS_MAX)
        return FAIL(SDB_LIMIT, "a full-text table has at most %d columns", INV_COLUMNS_MAX);
    config->names = count ? names : default_names;
    config->column_count = count ? count : 1;
    config->unindexed = memset(unindexed, 0, config->column_count);
    for (unsigned i = 0; i < config->notindexed_count; i++) {
        unsigned column = 0;

        while (ascii_casecmp(config->notindexed[i], config->names[column]) != 0)
            if (++column == config->column_count)
                return FAIL(SDB_INVALID, "no such column: %s", config->notindexed[i]);
        unindexed[column] = true;
    }
    return SDB_OK;
}

sdb_status sdb__fts3_config(struct arena *arena, unsigned version, const char *const *args,
                            unsigned arg_count, struct fts_config *out)
{
    const size_t keyword = strlen("tokenize");
    const char **names = sdb__arena_alloc(arena, (2 * (size_t)arg_count + 1) * sizeof(char *));
    unsigned count = 0;

    if (!names) return SDB_NOMEM;
    *out = (struct fts_config){.fts3_version = version, .columnsize = version == 4,
                               .content_rowid = "rowid", .notindexed = names + arg_count};
    for (unsigned i = 0; i < arg_count; i++) {
        const char *text = args[i], *equals = strchr(text, '='), **words;
        unsigned word_count;

        if (!out->tokenizer_words && starts_with_word(text, "tokenize") && text[keyword] &&
            !is_fts3_name_byte(text[keyword])) {
            TRY(split_fts3_words(arena, text + keyword, &out->tokenizer_words,
                                 &out->tokenizer_word_count));
        } else if (equals && version == 4) {
            TRY(add_fts4_option(out, text, argument_unquote(arena, equals + 1)));
        } else if (*text) {
            TRY(split_fts3_words(arena, text, &words, &word_count));
            names[count++] = word_count ? words[0] : "";
        }
    }
    if (!count && out->content == FTS_CONTENT_EXTERNAL) return SDB_OK;
    return sdb__fts3_config_columns(arena, names, count, out);
}
