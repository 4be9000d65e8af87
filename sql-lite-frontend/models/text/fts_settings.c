/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_settings.c: the persistent settings of an fts5 table.
 *
 * A setting is stored in the index's keyspace: its key is SETTING_PREFIX and its name, and its
 * value is text. Only 'rank' and 'secure-delete' have an effect. The others tune FTS5's own
 * storage; they are validated and kept, so that a copy of the table has them too.
 */
#include <inttypes.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/models/text/fts_table.h"
#include "sql-lite-frontend/pragma/secure_delete.h"

enum { SETTING_PREFIX = INV_FIRST_FREE_PREFIX, SETTING_KEY_MAX = 16 };

static const struct setting {
    const char *name;
    bool is_text;
    int64_t min, max;
} settings[] = {
    {"automerge", false, 0, 64},
    {"crisismerge", false, 0, INT32_MAX},
    {"deletemerge", false, INT32_MIN, INT32_MAX},
    {"hashsize", false, 1, INT32_MAX},
    {"insttoken", false, 0, INT32_MAX},
    {"pgsz", false, 32, 65536},
    {"rank", true, 0, 0},
    {"secure-delete", false, 0, INT32_MAX},
    {"usermerge", false, 2, 16},
};

enum { SETTING_COUNT = sizeof settings / sizeof *settings };

static sdb_slice setting_key(const char *name, uint8_t key[SETTING_KEY_MAX])
{
    const size_t size = strlen(name);

    key[0] = SETTING_PREFIX;
    memcpy(key + 1, name, size + 1);
    return (sdb_slice){key, 1 + size};
}

/* SDB_NOTFOUND if the setting was never stored. */
static sdb_status read_setting(const struct fts_table *table, sdb_txn *txn, const char *name,
                               struct arena *arena, const char **out_text)
{
    uint8_t key[SETTING_KEY_MAX];
    sdb_slice value;

    TRY(sdb_get(txn, table->index.keyspace, setting_key(name, key), &value));
    *out_text = sdb__string_keep(arena, value.data, value.size);
    return *out_text ? SDB_OK : SDB_NOMEM;
}

sdb_status sdb__fts_setting_rank(struct fts_table *table, sdb_txn *txn, struct arena *arena,
                                 struct fts_rank *out)
{
    const char *text;
    sdb_status status;

    *out = table->config.rank;
    if (table->instance->method->is_index) return SDB_OK;
    status = read_setting(table, txn, "rank", arena, &text);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    return sdb__fts_rank_parse(arena, text, out);
}

/* Only an erasure removes terms from old segments and the log, so this turns the pragma on. */
sdb_status sdb__fts_apply_secure_delete(struct fts_table *table)
{
    const struct instance *instance = table->instance;
    const struct database *database = &instance->sql->databases[instance->database];
    const char *text;
    sdb_status status;

    if (database->secure_delete || table->config.fts3_version) return SDB_OK;
    sdb__arena_reset(&table->scratch);
    status = read_setting(table, instance->txn, "secure-delete", &table->scratch, &text);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (strcmp(text, "0") == 0) return SDB_OK;
    status = sdb__secure_delete_set(instance->sql, instance->database, SECURE_DELETE_ON);
    if (status != SDB_INVALID) return status;
    return FAIL(SDB_INVALID, "'secure-delete' of table \"%s\" needs PRAGMA secure_delete, which "
                "this database does not support; set 'secure-delete' to 0", instance->name);
}

/* Checks a value, and converts it to the text that is stored. */
static sdb_status validate(struct arena *arena, const struct setting *setting, struct value value,
                           struct value *out_text)
{
    struct fts_rank rank;
    const char *text;

    if (setting->is_text) {
        if (value.type == VALUE_NULL) value = value_text("", 0);
        TRY(sdb__value_to_text(arena, &value, out_text));
        text = sdb__string_keep(arena, out_text->data, out_text->size);
        return text ? sdb__fts_rank_parse(arena, text, &rank) : SDB_NOMEM;
    }
    if (value.type == VALUE_TEXT) TRY(sdb__value_apply(arena, AFFINITY_NUMERIC, &value));
    if (value.type == VALUE_INT && value.i >= setting->min && value.i <= setting->max)
        return sdb__value_to_text(arena, &value, out_text);
    return FAIL(SDB_INVALID, "'%s' must be an integer from %" PRId64 " to %" PRId64, setting->name,
                setting->min, setting->max);
}

sdb_status sdb__fts_setting_put(struct fts_table *table, const char *name,
                                const struct value *value)
{
    for (size_t i = 0; i < SETTING_COUNT; i++) {
        uint8_t key[SETTING_KEY_MAX];
        struct value text = value_null();

        if (ascii_casecmp(name, settings[i].name) != 0) continue;
        TRY(validate(&table->scratch, &settings[i], *value, &text));
        return sdb_put(table->instance->txn, table->index.keyspace,
                       setting_key(settings[i].name, key), (sdb_slice){text.data, text.size});
    }
    return SDB_NOTFOUND;
}

sdb_status sdb__fts_setting_next(struct fts_table *table, sdb_txn *txn, struct arena *arena,
                                 unsigned *position, struct value *out_name,
                                 struct value *out_value)
{
    while (*position < SETTING_COUNT) {
        const struct setting *setting = &settings[(*position)++];
        const char *text;
        const sdb_status status = read_setting(table, txn, setting->name, arena, &text);

        if (status == SDB_NOTFOUND) continue;
        TRY(status);
        *out_name = value_text(setting->name, strlen(setting->name));
        *out_value = value_text(text, strlen(text));
        if (!setting->is_text) *out_value = sdb__value_number(out_value);
        return SDB_OK;
    }
    return SDB_END;
}
