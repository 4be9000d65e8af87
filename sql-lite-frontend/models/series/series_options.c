/* SPDX-License-Identifier: Apache-2.0 */
/* series_options.c: the columns and the options of CREATE TABLE ... ENGINE = SERIES(...). */
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/embedding.h"
#include "sql-lite-frontend/method/method_args.h"
#include "sql-lite-frontend/models/series/series_table.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/schema/standard_table.h"

/* ---- columns ------------------------------------------------------------------------------ */

static bool type_starts_with(const struct column *column, const char *word)
{
    return ascii_ncasecmp(column->type, word, strlen(word)) == 0;
}

static bool has_type(const struct column *column, const char *name)
{
    return ascii_casecmp(column->type, name) == 0;
}

/* The type of a column without a mark. STRICT_NONE: it has none that a series stores. */
static enum strict_type stored_type(const struct column *column)
{
    const enum affinity affinity = sdb__affinity_of(column->type);

    if (type_starts_with(column, "TIMESTAMP") || type_starts_with(column, "DATETIME"))
        return STRICT_TIMESTAMP;
    if (type_starts_with(column, "BOOL")) return STRICT_BOOLEAN;
    if (affinity == AFFINITY_TEXT || has_type(column, "TAG") || has_type(column, "STRING"))
        return STRICT_TEXT;
    if (affinity == AFFINITY_INTEGER) return STRICT_INTEGER;
    if (column->is_key && has_type(column, "BLOB")) return STRICT_BLOB;
    if (column->is_key && has_type(column, "DATE")) return STRICT_DATE;
    if (column->is_key && has_type(column, "UUID")) return STRICT_UUID;
    return affinity == AFFINITY_REAL || type_starts_with(column, "NUMERIC") ||
                   type_starts_with(column, "DECIMAL")
               ? STRICT_REAL : STRICT_NONE;
}

static bool is_in_primary_key(const struct definition *table, const struct column_definition *c)
{
    for (const struct constraint *k = table->constraints.first; k; k = k->next)
        for (const struct item *i = k->columns.first; i; i = i->next)
            if (k->kind == CONSTRAINT_PRIMARY && i->expr && i->expr->kind == EXPR_NAME &&
                sdb__name_compare(i->expr->name, c->name) == 0)
                return true;
    return false;
}

bool sdb__series_decides_mark(const struct definition *table,
                              const struct column_definition *column, bool is_standard,
                              bool *out_needs_mark)
{
    const bool is_strict = table->strict || table->is_standard || is_standard;
    const char *type = column->type;
    struct column probe = {.type = type};

    if (!table->method || !table->method->is_engine ||
        sdb__engine_find(table->method->name) != &sdb__method_series)
        return false;
    probe.is_key = is_in_primary_key(table, column);
    if (sdb__embedding_find_type(type, &(struct embedding){0}))
        *out_needs_mark = stored_type(&probe) != STRICT_REAL; /* as FLOAT8(10) is */
    else
        *out_needs_mark = sdb__type_name_is_spatial(type) ||
                          sdb__type_name_is_nested(type, is_strict) ||
                          (!stored_type(&probe) && sdb__standard_column_define(&probe) &&
                           !strict_is_dynamic(probe.strict));
    return true;
}

/* Where errors are reported. A definition that the schema has kept has no statement, and none. */
static uint32_t place_of(const struct parse *p)
{
    return p->statement && p->statement->definition ? p->statement->definition->at : 0;
}

/* Whether a series stores the values of a type as they are, as text or as blobs. */
static bool is_string_type(struct strict type)
{
    return type.type == STRICT_BLOB ||
           (strict_is_own(type) && !strict_is_number(type) && type.type != STRICT_TIMESTAMP &&
            type.type != STRICT_TIMESTAMPTZ);
}

/* The tags are the columns of the PRIMARY KEY. Without one, they are the TEXT columns. */
static void define_column(struct parse *p, const struct table *table, struct column *column,
                          bool has_key)
{
    const uint32_t at = place_of(p);

    if (table->is_standard && column->strict.type == STRICT_DECIMAL)
        sdb__parse_fail(p, SDB_INVALID, at, "ENGINE = SERIES has no DECIMAL; declare %s as DOUBLE",
                        column->name);
    if (!column->is_marked || !is_string_type(column->strict)) {
        column->strict = strict_of(stored_type(column));
        column->policy = table->policy;
        column->is_spatial = false;
    }
    column->affinity = (uint8_t)sdb__strict_affinity(column->strict);
    if (column->strict.type == STRICT_NONE)
        sdb__parse_fail(p, SDB_INVALID, at, "column %s.%s must be TIMESTAMP, TEXT for a tag, or "
                        "have a type such as REAL, INTEGER or STRING for a metric; its type is "
                        "\"%.40s\"", table->name, column->name, column->type);
    if (column->collation_text && column->collation != ORDERED_BYTES)
        sdb__parse_fail(p, SDB_INVALID, at, "ENGINE = SERIES does not support COLLATE");
    column->collation = (uint8_t)sdb__strict_collation(column->strict);
    if (has_key && series_role_of(column) == ROLE_TIME && !column->is_key)
        sdb__parse_fail(p, SDB_INVALID, at, "the PRIMARY KEY of a series table must have its tags "
                        "and its time, %s", column->name);
    column->is_key |= series_role_of(column) == ROLE_TIME || has_type(column, "TAG") ||
                      (!has_key && stored_type(column) == STRICT_TEXT &&
                       !has_type(column, "STRING"));
    if (series_role_of(column) == ROLE_TIME) column->not_null = true;
}

void sdb__series_define(struct parse *p, struct table *table)
{
    const uint32_t at = place_of(p);
    unsigned counts[ROLE_STRING + 1] = {0};
    bool has_key = false;

    for (unsigned i = 0; i < table->column_count; i++) has_key |= table->columns[i].is_key;
    for (unsigned i = 0; i < table->column_count; i++) {
        define_column(p, table, &table->columns[i], has_key);
        counts[series_role_of(&table->columns[i])]++;
    }
    if (counts[ROLE_TIME] != 1)
        sdb__parse_fail(p, SDB_INVALID, at, "ENGINE = SERIES needs exactly one TIMESTAMP column, "
                        "but %s has %u", table->name, counts[ROLE_TIME]);
    if (counts[ROLE_TAG] > SERIES_TAGS_MAX ||
        counts[ROLE_METRIC] + counts[ROLE_STRING] > SERIES_METRICS_MAX)
        sdb__parse_fail(p, SDB_LIMIT, at, "a series table can have at most %d tags and %d metrics",
                        SERIES_TAGS_MAX, SERIES_METRICS_MAX);
    table->key = sdb__parse_array(p, counts[ROLE_TAG] + 1, sizeof *table->key);
    if (p->status != SDB_OK) return;
    table->strict = table->without_rowid = true;
    table->key_number = 1;
    table->key_count = counts[ROLE_TAG] + 1;
    for (unsigned i = 0, tags = 0; i < table->column_count; i++) {
        const enum series_role role = series_role_of(&table->columns[i]);

        if (!role_is_metric(role))
            table->key[role == ROLE_TAG ? tags++ : counts[ROLE_TAG]].column = (int)i;
    }
}

/* ---- options ------------------------------------------------------------------------------ */

sdb_status sdb__series_split_option(struct arena *arena, const char *text, const char **out_name,
                                    const char **out_value)
{
    const char *at = text;
    size_t size;

    while (ascii_is_alpha(*at) || *at == '_') at++;
    size = (size_t)(at - text);
    while (ascii_is_space(*at)) at++;
    *out_name = sdb__string_keep(arena, text, *at == '=' ? size : 0);
    if (*at == '=')
        for (text = at + 1; ascii_is_space(*text);) text++;
    *out_value = argument_unquote(arena, text);
    return *out_name && *out_value ? SDB_OK : SDB_NOMEM;
}

sdb_status sdb__series_option_duration(const char *name, const char *value, int64_t *out)
{
    struct time_buckets duration;

    if (!sdb__time_parse_duration(value, strlen(value), &duration) ||
        (duration.months && ascii_casecmp(name, "retention") != 0))
        return FAIL(SDB_INVALID, "%s must be a duration of up to 20 years such as '15m', '1h' or "
                    "'30d', got '%.40s'", name, value);
    *out = duration.width + (duration.months / 12 * 366 + duration.months % 12 * 31) * TIME_DAY;
    *out = time_earlier(*out, TIME_WIDTH_MAX);
    return SDB_OK;
}

static sdb_status read_duplicates(const char *value, struct series_config *config)
{
    static const char *const names[DUPLICATES_COUNT] = {"last", "first", "min",
                                                        "max",  "sum",   "reject"};

    for (config->duplicates = 0; config->duplicates < DUPLICATES_COUNT; config->duplicates++)
        if (ascii_casecmp(value, names[config->duplicates]) == 0) return SDB_OK;
    return FAIL(SDB_INVALID, "duplicates must be last, first, min, max, sum or reject, got '%.40s'",
                value);
}

/* Short partitions expire promptly. Long ones keep the chunks of sparse series full. */
static int64_t default_partition(int64_t retention)
{
    const int64_t days = retention / TIME_DAY;

    return TIME_DAY * (retention == 0 ? 364 : days < 90 ? 1 : days < 730 ? 7 : 28);
}

sdb_status sdb__series_read_options(struct arena *arena, const struct method_spec *spec,
                                    struct series_config *config, bool *out_has_policy)
{
    *out_has_policy = false;
    config->level_count = 1;
    for (unsigned i = 0; i < spec->arg_count; i++) {
        const char *name, *value;

        TRY(sdb__series_split_option(arena, spec->args[i], &name, &value));
        const bool is_policy = ascii_casecmp(name, "duplicates") == 0;

        *out_has_policy |= is_policy;
        if (ascii_casecmp(name, "retention") == 0)
            TRY(sdb__series_option_duration(name, value, &config->levels[0].retention));
        else if (ascii_casecmp(name, "partition") == 0)
            TRY(sdb__series_option_duration(name, value, &config->partition));
        else if (is_policy)
            TRY(read_duplicates(value, config));
        else
            return FAIL(SDB_INVALID, "unknown option %.60s; ENGINE = SERIES has retention, "
                        "partition and duplicates", spec->args[i]);
    }
    if (!config->partition) config->partition = default_partition(config->levels[0].retention);
    if (config->partition % TIME_SECOND)
        return FAIL(SDB_INVALID, "partition must be a whole number of seconds");
    return SDB_OK;
}

sdb_status sdb__series_has_expiry(struct arena *arena, const struct method_spec *spec,
                                  bool *out_has)
{
    struct series_config config = {0};
    bool has_policy;

    TRY(sdb__series_read_options(arena, spec, &config, &has_policy));
    *out_has = config.levels[0].retention != 0;
    return SDB_OK;
}
