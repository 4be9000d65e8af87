/* SPDX-License-Identifier: Apache-2.0 */
/* parse_options.c: words that are no keywords, and say how a table or column is kept (parse.h). */
#include "sql-lite-frontend/parse/parse.h"

int sdb__parse_option(struct parse *p, struct token name, const char *known, int bit)
{
    if (sdb__name_compare(sdb__parse_name(p, name), known) != 0)
        sdb__parse_fail(p, SDB_INVALID, (uint32_t)(name.text - p->text),
                        "unknown table option: %.*s; use WITHOUT ROWID, STRICT or ENGINE",
                        token_shown(name), name.text);
    return bit;
}

int sdb__parse_engine(struct parse *p, struct token word, struct token name)
{
    static const char *const names[] = {
        [SDB_ENGINE_BTREE] = "btree", [SDB_ENGINE_LSM] = "lsm",
        [SDB_ENGINE_LSM_LEVELED] = "lsm_leveled", [SDB_ENGINE_LSM_TIERED] = "lsm_tiered"};
    const char *wanted = sdb__parse_name(p, name);

    (void)sdb__parse_option(p, word, "engine", 0);
    for (int i = 0; i < (int)(sizeof names / sizeof *names); i++)
        if (sdb__name_compare(wanted, names[i]) == 0) return i;
    sdb__parse_fail(p, SDB_INVALID, (uint32_t)(name.text - p->text),
                    "unknown storage engine; use btree, lsm, lsm_leveled or lsm_tiered");
    return 0;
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
