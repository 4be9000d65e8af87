/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_config.c: parses the arguments of full-text tables and indexes, and rank functions.
 *
 * An argument is one or two words, bare or quoted, with an optional "=" between them: a column
 * (`title`, `url UNINDEXED`) or an option (`tokenize = 'porter'`). FTS5 accepts any prefix of an
 * option's name and takes the first option that fits, so `c=t` means `content=t`.
 */
#include "sql-lite-frontend/models/text/fts_config.h"

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/hex.h"
#include "index/inverted/store/inv_index.h"
#include "sql-lite-frontend/method/method_args.h"

enum { PREFIX_LENGTH_MAX = 999 };

/* ---- words -------------------------------------------------------------------------------- */

static const char *skip_spaces(const char *at)
{
    while (ascii_is_space(*at)) at++;
    return at;
}

static const char *skip_digits(const char *at)
{
    while (ascii_is_digit(*at)) at++;
    return at;
}

static const char *skip_bare_word(const char *at)
{
    while (ascii_is_alnum(*at) || *at == '_' || *at == 0x1a || (unsigned char)*at >= 0x80) at++;
    return at;
}

/* The same for a bare or quoted word. NULL: there is no word. */
static const char *copy_word(const char *at, char *to)
{
    const char *end;

    if (arg_is_quote(*at)) return arg_copy_quoted(at, to);
    end = skip_bare_word(at);
    memcpy(to, at, (size_t)(end - at));
    to[end - at] = '\0';
    return end == at ? NULL : end;
}

struct argument {
    const char *first, *second; /* second: NULL if there is none */
    bool is_option;
};

static sdb_status split_argument(struct arena *arena, const char *text, struct argument *out)
{
    const size_t size = strlen(text) + 1;
    char *first = sdb__arena_alloc(arena, 2 * size);
    const char *at;

    if (!first) return SDB_NOMEM;
    *out = (struct argument){.first = first};
    at = copy_word(text, first);
    if (at) {
        at = skip_spaces(at);
        out->is_option = *at == '=' && !arg_is_quote(*text);
        at = skip_spaces(at + out->is_option);
    }
    if (at && *at) {
        out->second = first + size;
        at = copy_word(at, first + size);
    }
    if (at && !*at) return SDB_OK;
    return FAIL(SDB_INVALID, "parse error in \"%s\"", text);
}

static bool abbreviates(const char *word, const char *name)
{
    return ascii_ncasecmp(word, name, strlen(word)) == 0;
}

/* ---- rank functions ----------------------------------------------------------------------- */

/* Each reader returns where its literal ends, or NULL. `room` is as large as the text. */
static const char *read_blob(const char *at, uint8_t *room, struct value *out)
{
    const size_t size = hex_decode(at + 2, SIZE_MAX, room);

    at += 2 + 2 * size;
    *out = value_blob(room, size);
    return *at == '\'' ? at + 1 : NULL;
}

static const char *read_number(const char *at, struct value *out)
{
    const char *digits = at + (*at == '+' || *at == '-');
    const char *end = skip_digits(digits);

    if (end[0] == '.' && ascii_is_digit(end[1])) end = skip_digits(end + 1);
    if (end == digits) return NULL;
    (void)sdb__numeral_read(at, (size_t)(end - at), out);
    return end;
}

static const char *read_literal(const char *at, char *room, struct value *out)
{
    if (ascii_ncasecmp(at, "null", 4) == 0) {
        *out = value_null();
        return at + 4;
    }
    if (ascii_ncasecmp(at, "x'", 2) == 0) return read_blob(at, (uint8_t *)room, out);
    if (*at != '\'') return read_number(at, out);
    at = arg_copy_quoted(at, room);
    if (at) *out = value_text(room, strlen(room));
    return at;
}

/* Reads literals separated by commas. *out_end is what follows them, or NULL after an error. */
static sdb_status read_literals(struct arena *arena, const char *text, struct fts_rank *rank,
                                const char **out_end)
{
    char *room = sdb__arena_alloc(arena, strlen(text) + 1);
    const char *at = text;
    struct value *args;
    size_t max = 1;

    for (const char *c = text; *c && max < FTS_RANK_ARGS_MAX; c++) max += *c == ',';
    args = sdb__arena_alloc(arena, max * sizeof *args);
    if (!room || !args) return SDB_NOMEM;
    rank->args = args;
    for (rank->arg_count = 0;; at++) {
        if (rank->arg_count == max)
            return FAIL(SDB_LIMIT, "a rank function has at most %d arguments", FTS_RANK_ARGS_MAX);
        at = skip_spaces(at);
        at = read_literal(at, room + (at - text), &args[rank->arg_count++]);
        if (at) at = skip_spaces(at);
        if (!at || *at != ',') break;
    }
    *out_end = at;
    return SDB_OK;
}

sdb_status sdb__fts_rank_parse(struct arena *arena, const char *text, struct fts_rank *out)
{
    const char *start = skip_spaces(text), *end = skip_bare_word(start);
    const char *at = skip_spaces(end);
    char *name = sdb__string_keep(arena, start, (size_t)(end - start));

    if (!name) return SDB_NOMEM;
    for (char *c = name; *c; c++) *c = (char)ascii_to_lower(*c);
    *out = (struct fts_rank){.function = name};
    if (*name && *at == '(') {
        at = skip_spaces(at + 1);
        if (*at != ')') TRY(read_literals(arena, at, out, &at));
        if (at && *at == ')') return SDB_OK;
    }
    return FAIL(SDB_INVALID, "parse error in rank function: %s", text);
}

/* ---- USING fts5 --------------------------------------------------------------------------- */

struct table_parser {
    struct fts_config *config;
    const char **names;
    bool *unindexed;
};

static sdb_status malformed(const char *option)
{
    return FAIL(SDB_INVALID, "malformed %s=... directive", option);
}

static sdb_status set_once(const char **field, const char *option, const char *value)
{
    if (*field) return FAIL(SDB_INVALID, "multiple %s=... directives", option);
    *field = value;
    return SDB_OK;
}

static sdb_status set_flag(bool *field, const char *option, const char *value)
{
    if ((value[0] != '0' && value[0] != '1') || value[1]) return malformed(option);
    *field = value[0] == '1';
    return SDB_OK;
}

static sdb_status set_detail(struct fts_config *config, const char *value)
{
    if (!*value) return malformed("detail");
    if (abbreviates(value, "full"))
        config->detail = TEXT_QUERY_DETAIL_FULL;
    else if (abbreviates(value, "columns"))
        config->detail = TEXT_QUERY_DETAIL_COLUMN;
    else if (abbreviates(value, "none"))
        config->detail = TEXT_QUERY_DETAIL_NONE;
    else
        return malformed("detail");
    return SDB_OK;
}

/* Prefix queries read the term dictionary, so only fts5_segment.c uses the lengths. */
static sdb_status add_prefixes(struct fts_config *config, const char *value)
{
    const char *at = skip_spaces(value);

    while (*at) {
        int length = 0;

        if (!ascii_is_digit(*at)) return malformed("prefix");
        if (config->prefix_count == FTS_PREFIXES_MAX)
            return FAIL(SDB_INVALID, "too many prefix indexes (max %d)", FTS_PREFIXES_MAX);
        for (; ascii_is_digit(*at) && length <= PREFIX_LENGTH_MAX; at++)
            length = length * 10 + (*at - '0');
        if (!length || length > PREFIX_LENGTH_MAX)
            return FAIL(SDB_INVALID, "prefix length out of range (max %d)", PREFIX_LENGTH_MAX);
        config->prefix_lengths[config->prefix_count++] = (uint16_t)length;
        at = skip_spaces(at);
        if (*at != ',') continue;
        at = skip_spaces(at + 1);
        if (!*at) return malformed("prefix");
    }
    return SDB_OK;
}

static sdb_status add_option(struct table_parser *parser, const char *name, const char *value)
{
    struct fts_config *config = parser->config;

    if (abbreviates(name, "prefix")) return add_prefixes(config, value);
    if (abbreviates(name, "tokenize")) return set_once(&config->tokenize, "tokenize", value);
    if (abbreviates(name, "content")) return set_once(&config->content_table, "content", value);
    if (abbreviates(name, "contentless_delete"))
        return set_flag(&config->contentless_delete, "contentless_delete", value);
    if (abbreviates(name, "contentless_unindexed"))
        return set_flag(&config->contentless_unindexed, "contentless_unindexed", value);
    if (abbreviates(name, "content_rowid"))
        return set_once(&config->content_rowid, "content_rowid", value);
    if (abbreviates(name, "columnsize")) return set_flag(&config->columnsize, "columnsize", value);
    if (abbreviates(name, "locale")) return set_flag(&config->locale, "locale", value);
    if (abbreviates(name, "detail")) return set_detail(config, value);
    if (abbreviates(name, "tokendata")) return set_flag(&config->tokendata, "tokendata", value);
    return FAIL(SDB_INVALID, "unrecognized option: \"%s\"", name);
}

static sdb_status add_column(struct table_parser *parser, const struct argument *argument)
{
    const unsigned column = parser->config->column_count;

    if (!ascii_casecmp(argument->first, "rank") || !ascii_casecmp(argument->first, "rowid"))
        return FAIL(SDB_INVALID, "reserved fts5 column name: %s", argument->first);
    if (argument->second && ascii_casecmp(argument->second, "unindexed") != 0)
        return FAIL(SDB_INVALID, "unrecognized column option: %s", argument->second);
    if (column == INV_COLUMNS_MAX)
        return FAIL(SDB_LIMIT, "an fts5 table has at most %d columns", INV_COLUMNS_MAX);
    parser->names[column] = argument->first;
    parser->unindexed[column] = argument->second != NULL;
    parser->config->column_count++;
    return SDB_OK;
}

static sdb_status finish_table(struct fts_config *config, const char *table)
{
    if (config->content_table)
        config->content = *config->content_table ? FTS_CONTENT_EXTERNAL : FTS_CONTENT_NONE;
    if (!config->content_rowid) config->content_rowid = "rowid";
    if (config->contentless_delete && config->content != FTS_CONTENT_NONE)
        return FAIL(SDB_INVALID, "contentless_delete=1 requires a contentless table");
    if (config->contentless_delete && !config->columnsize)
        return FAIL(SDB_INVALID, "contentless_delete=1 is incompatible with columnsize=0");
    if (config->contentless_unindexed && config->content != FTS_CONTENT_NONE)
        return FAIL(SDB_INVALID, "contentless_unindexed=1 requires a contentless table");
    if (!config->column_count)
        return FAIL(SDB_INVALID, "fts5 table %s needs at least one column", table);
    return SDB_OK;
}

sdb_status sdb__fts_config_table(struct arena *arena, const char *table, const char *const *args,
                                 unsigned arg_count, struct fts_config *out)
{
    struct table_parser parser = {.config = out};

    parser.names = sdb__arena_alloc(arena, ((size_t)arg_count + 1) * sizeof(const char *));
    parser.unindexed = sdb__arena_alloc(arena, (size_t)arg_count + 1);
    if (!parser.names || !parser.unindexed) return SDB_NOMEM;
    *out = (struct fts_config){.names = parser.names, .unindexed = parser.unindexed,
                               .columnsize = true, .rank.function = "bm25"};
    if (!ascii_casecmp(table, "rank"))
        return FAIL(SDB_INVALID, "reserved fts5 table name: %s", table);
    for (unsigned i = 0; i < arg_count; i++) {
        struct argument argument;

        if (!*args[i]) continue;
        TRY(split_argument(arena, args[i], &argument));
        TRY(argument.is_option
                ? add_option(&parser, argument.first, argument.second ? argument.second : "")
                : add_column(&parser, &argument));
    }
    return finish_table(out, table);
}

/* ---- USING fulltext ----------------------------------------------------------------------- */

static sdb_status set_weights(struct arena *arena, struct fts_config *config, const char *text)
{
    const char *end = NULL;
    bool is_valid;

    TRY(read_literals(arena, text, &config->rank, &end));
    is_valid = end && !*end && config->rank.arg_count == config->column_count;
    for (unsigned i = 0; is_valid && i < config->rank.arg_count; i++)
        is_valid = value_is_number(&config->rank.args[i]) &&
                   sdb__value_double(&config->rank.args[i]) >= 0;
    if (is_valid) return SDB_OK;
    return FAIL(SDB_INVALID, "weights must list one number of 0 or more for each of the %u indexed "
                "columns, as in '10, 1'; got '%s'", config->column_count, text);
}

static sdb_status set_ranking(struct fts_config *config, const char *name)
{
    if (!ascii_casecmp(name, "tfidf"))
        config->rank.function = "tfidf";
    else if (ascii_casecmp(name, "bm25") != 0)
        return FAIL(SDB_INVALID, "ranking must be 'bm25' or 'tfidf', got '%s'", name);
    return SDB_OK;
}

sdb_status sdb__fts_config_index(struct arena *arena, const char *const *keys, unsigned key_count,
                                 const char *const *args, unsigned arg_count,
                                 struct fts_config *out)
{
    bool *unindexed = sdb__arena_alloc(arena, (size_t)key_count + 1);
    const char *ranking = NULL, *weights = NULL;

    if (!unindexed) return SDB_NOMEM;
    memset(unindexed, 0, key_count);
    *out = (struct fts_config){.column_count = key_count, .names = keys, .unindexed = unindexed,
                               .content = FTS_CONTENT_INDEXED, .rank.function = "bm25"};
    if (!key_count || key_count > INV_COLUMNS_MAX)
        return FAIL(SDB_LIMIT, "a fulltext index has 1 to %d columns", INV_COLUMNS_MAX);
    for (unsigned i = 0; i < key_count; i++)
        if (!keys[i])
            return FAIL(SDB_INVALID, "key %u of a fulltext index is an expression; index a "
                        "generated column instead", i + 1);
    for (unsigned i = 0; i < arg_count; i++) {
        struct argument option;

        TRY(split_argument(arena, args[i], &option));
        if (!option.is_option || !option.second)
            return FAIL(SDB_INVALID, "a fulltext option is name = 'value', got %s", args[i]);
        if (!ascii_casecmp(option.first, "tokenize"))
            TRY(set_once(&out->tokenize, "tokenize", option.second));
        else if (!ascii_casecmp(option.first, "ranking"))
            TRY(set_once(&ranking, "ranking", option.second));
        else if (!ascii_casecmp(option.first, "weights"))
            TRY(set_once(&weights, "weights", option.second));
        else
            return FAIL(SDB_INVALID, "unrecognized option: \"%s\"; a fulltext index takes "
                        "tokenize, ranking and weights", option.first);
    }
    if (ranking) TRY(set_ranking(out, ranking));
    return weights ? set_weights(arena, out, weights) : SDB_OK;
}
