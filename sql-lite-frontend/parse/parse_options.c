/* SPDX-License-Identifier: Apache-2.0 */
/* parse_options.c: words that are no keywords, and say how a table or column is kept (parse.h). */
#include "sql-lite-frontend/parse/parse.h"

int sdb__parse_option(struct parse *p, struct token name, const char *known, int bit)
{
    if (sdb__name_compare(sdb__parse_name(p, name), known) != 0)
        sdb__parse_fail(p, SDB_INVALID, (uint32_t)(name.text - p->text),
                        "unknown table option: %.*s; use WITHOUT ROWID, STRICT, TYPED or ENGINE",
                        token_shown(name), name.text);
    return bit;
}

struct table_options sdb__parse_typing_option(struct parse *p, struct token name)
{
    if (sdb__name_compare(sdb__parse_name(p, name), "typed") == 0)
        return (struct table_options){.is_typed = true};
    if (sdb__name_compare(sdb__parse_name(p, name), "unchecked") == 0)
        return (struct table_options){.is_unchecked = true};
    return (struct table_options){.strict = sdb__parse_option(p, name, "strict", 1)};
}

struct table_options sdb__parse_engine(struct parse *p, struct token word, struct token name,
                                       struct token arguments)
{
    static const char *const names[] = {
        [SDB_ENGINE_BTREE] = "btree", [SDB_ENGINE_LSM] = "lsm",
        [SDB_ENGINE_LSM_LEVELED] = "lsm_leveled", [SDB_ENGINE_LSM_TIERED] = "lsm_tiered"};
    const char *wanted = sdb__parse_name(p, name);
    struct table_options options = {.has_engine = true};

    (void)sdb__parse_option(p, word, "engine", 0);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (sdb__name_compare(wanted, names[i]) != 0) continue;
        if (arguments.size)
            sdb__parse_fail(p, SDB_INVALID, (uint32_t)(arguments.text - p->text),
                            "ENGINE = %s takes no arguments", names[i]);
        options.engine = (uint8_t)i;
        return options;
    }
    options.method = sdb__parse_method(p, name, arguments);
    options.method->is_engine = true;
    return options;
}

struct table_options sdb__parse_join_options(struct parse *p, struct table_options a,
                                             struct token comma, struct table_options b)
{
    if (a.has_engine && b.has_engine && (a.method || b.method))
        sdb__parse_fail(p, SDB_INVALID, (uint32_t)(comma.text - p->text),
                        "a table can have only one ENGINE");
    return (struct table_options){a.without_rowid || b.without_rowid, a.strict || b.strict,
                                  a.is_typed || b.is_typed, a.has_engine || b.has_engine,
                                  a.engine | b.engine, a.is_unchecked || b.is_unchecked,
                                  a.method ? a.method : b.method};
}

void sdb__parse_set_options(struct definition *definition, struct table_options options)
{
    definition->without_rowid = options.without_rowid;
    definition->strict = options.strict;
    definition->is_typed = options.is_typed;
    definition->is_unchecked = options.is_unchecked;
    definition->engine = options.engine;
    definition->method = options.method;
}

int sdb__parse_stored(struct parse *p, struct token word)
{
    const char *name = sdb__parse_name(p, word);
    bool stored = sdb__name_compare(name, "stored") == 0;

    if (!stored && sdb__name_compare(name, "virtual") != 0)
        sdb__parse_fail(p, SDB_INVALID, (uint32_t)(word.text - p->text),
                        "a generated column must be STORED or VIRTUAL");
    return stored;
}
