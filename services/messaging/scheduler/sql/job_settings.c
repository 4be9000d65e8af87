/* SPDX-License-Identifier: Apache-2.0 */
/* job_settings.c: writes, reads and applies the settings of a SQL job. See job_settings.h. */
#include "services/messaging/scheduler/sql/job_settings.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/status.h"
#include "engine/text/text_writer.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/method/instance.h"

#define FUNCTION "function="
#define COLLATION "collation="
#define MODULE "module="
#define KEYS_ON "foreign_keys"
#define KEYS_OFF "no_foreign_keys"
/* These are only read, in records of release 0.6.0. The dialect now decides the last two. */
#define COMPATIBILITY "compatibility="
#define DIGITS "fp_digits="
#define WRITE_ORDER "sqlite_write_order"

enum { NAME_BYTES = 256 };

#define AT(field) offsetof(struct job_settings, field)
static const struct job_switch {
    const char *word;
    size_t offset;
} job_switches[] = {
    {"recursive_triggers", AT(pragmas.recursive_triggers)},
    {"case_sensitive_like", AT(pragmas.exact_like)},
    {"ignore_check_constraints", AT(pragmas.ignores_checks)},
    {"legacy_alter_table", AT(renames_alone)}};
#undef AT

/* Each word turns a feature off. */
static const struct job_feature {
    const char *word;
    sdb_feature feature;
} job_features[] = {
    {"no_triggers", SDB_FEATURE_TRIGGERS},
    {"no_views", SDB_FEATURE_VIEWS},
    {"no_trusted_schema", SDB_FEATURE_TRUSTED_SCHEMA},
    {"no_foreign_key_actions", SDB_FEATURE_FOREIGN_KEY_ACTIONS},
    {"no_quoted_strings", SDB_FEATURE_QUOTED_STRINGS}};

enum {
    JOB_SWITCHES = sizeof job_switches / sizeof *job_switches,
    JOB_FEATURES = sizeof job_features / sizeof *job_features
};

/* ---- words -------------------------------------------------------------------------------- */

static bool take_setting_word(const char **text, sdb_slice *out_word)
{
    *text += strspn(*text, " ");
    *out_word = (sdb_slice){*text, strcspn(*text, " ")};
    *text += out_word->size;
    return out_word->size > 0;
}

static bool is_setting_word(sdb_slice word, const char *expected)
{
    return word.size == strlen(expected) && memcmp(word.data, expected, word.size) == 0;
}

static bool has_setting_key(sdb_slice word, const char *key)
{
    return word.size >= strlen(key) && memcmp(word.data, key, strlen(key)) == 0;
}

/* Copies what follows `key` in the word. False: it has another key, or the value is too long. */
static bool read_setting_value(sdb_slice word, const char *key, char *out, size_t capacity)
{
    const size_t size = strlen(key);

    if (!has_setting_key(word, key) || word.size - size >= capacity) return false;
    memcpy(out, (const char *)word.data + size, word.size - size);
    out[word.size - size] = '\0';
    return true;
}

/* ---- writing ------------------------------------------------------------------------------ */

static void write_job_settings(struct text_writer *out, const struct job_settings *settings)
{
    if (settings->pragmas.has_set_references)
        sdb__write_format(out, " %s", settings->pragmas.references ? KEYS_ON : KEYS_OFF);
    for (size_t i = 0; i < JOB_SWITCHES; i++)
        if (*(const bool *)((const char *)settings + job_switches[i].offset))
            sdb__write_format(out, " %s", job_switches[i].word);
    for (size_t i = 0; i < JOB_FEATURES; i++)
        if (settings->pragmas.disabled & 1u << job_features[i].feature)
            sdb__write_format(out, " %s", job_features[i].word);
}

static sdb_status finish_job_settings(struct text_writer *out, const char **out_text)
{
    sdb__write_bytes(out, "", 1);
    if (out->failed) return SDB_NOMEM;
    *out_text = (const char *)out->buffer.data + (out->buffer.size > 1);
    return SDB_OK;
}

sdb_status sdb__job_settings_write(const struct job_settings *settings, struct arena *arena,
                                   const char **out_text)
{
    struct text_writer out = {.arena = arena};

    write_job_settings(&out, settings);
    return finish_job_settings(&out, out_text);
}

static void write_defined_name(struct text_writer *out, const char *key, const char *name)
{
    if (!strchr(name, ' ') && strlen(name) < NAME_BYTES) sdb__write_format(out, " %s%s", key, name);
}

/* All of them, because a trigger, a view or an index may come to use any. */
static void write_defined_names(struct text_writer *out, const sdb_sql *sql)
{
    static const char collation[] = "collate ";
    const char *name;

    for (const struct own_function *f = sql->functions; f; f = f->next) {
        if (f->removed) continue;
        name = f->own.name;
        if (!strncmp(name, collation, sizeof collation - 1))
            write_defined_name(out, COLLATION, name + sizeof collation - 1);
        else
            write_defined_name(out, FUNCTION, name);
    }
    for (unsigned i = 0; sql->methods.registrations && (name = sdb__method_name(sql, i)); i++)
        if (sdb__method_is_registered(sql, name)) write_defined_name(out, MODULE, name);
}

sdb_status sdb__job_settings_describe(const sdb_sql *sql, struct arena *arena,
                                      const char **out_text)
{
    struct job_settings settings = job_settings_of(sql);
    struct text_writer out = {.arena = arena};

    /* A client of a server, which cannot turn off checks, may have created the trigger. */
    if (sql->trigger_depth) settings.pragmas.ignores_checks = false;
    write_job_settings(&out, &settings);
    write_defined_names(&out, sql);
    return finish_job_settings(&out, out_text);
}

/* ---- reading ------------------------------------------------------------------------------ */

static bool read_setting_word(sdb_slice word, struct job_settings *settings)
{
    char value[NAME_BYTES];

    if (is_setting_word(word, KEYS_ON) || is_setting_word(word, KEYS_OFF)) {
        const bool runner_insists =
            settings->pragmas.has_set_references && settings->pragmas.references;

        settings->pragmas.references = runner_insists || is_setting_word(word, KEYS_ON);
        settings->pragmas.has_set_references = true;
        return true;
    }
    for (size_t i = 0; i < JOB_SWITCHES; i++) {
        if (!is_setting_word(word, job_switches[i].word)) continue;
        *(bool *)((char *)settings + job_switches[i].offset) = true;
        return true;
    }
    for (size_t i = 0; i < JOB_FEATURES; i++) {
        if (!is_setting_word(word, job_features[i].word)) continue;
        settings->pragmas.disabled |= 1u << job_features[i].feature;
        return true;
    }
    if (has_setting_key(word, COMPATIBILITY)) {
        settings->had_compatibility = true;
        return true;
    }
    return read_setting_value(word, FUNCTION, value, NAME_BYTES) ||
           read_setting_value(word, COLLATION, value, NAME_BYTES) ||
           read_setting_value(word, MODULE, value, NAME_BYTES) ||
           read_setting_value(word, DIGITS, value, sizeof "23") ||
           is_setting_word(word, WRITE_ORDER);
}

sdb_status sdb__job_settings_read(const char *text, struct job_settings *settings)
{
    for (sdb_slice word; take_setting_word(&text, &word);)
        if (!read_setting_word(word, settings))
            return FAIL(SDB_INVALID, "this release does not know the setting %.*s",
                        (int)(word.size < 80 ? word.size : 80), (const char *)word.data);
    return SDB_OK;
}

void sdb__job_settings_apply(sdb_sql *sql, const struct job_settings *settings)
{
    struct sql_pragmas pragmas = settings->pragmas;

    if (!pragmas.has_set_references) pragmas.references = sql->is_standard;
    sql->pragmas.has_set_references = pragmas.has_set_references; /* no plan depends on it */
    if (memcmp(&sql->pragmas, &pragmas, sizeof pragmas) != 0) session_expire_plans(sql);
    sql->pragmas = pragmas;
    sql->renames_alone = settings->renames_alone;
}

/* ---- the program's own names -------------------------------------------------------------- */

static bool lists_defined_name(const char *text, const char *key, const char *start)
{
    char missing[NAME_BYTES], name[NAME_BYTES];

    (void)snprintf(missing, sizeof missing, "%.*s", (int)strcspn(start, "; \n"), start);
    for (sdb_slice word; take_setting_word(&text, &word);)
        if (read_setting_value(word, key, name, sizeof name) && !sdb__name_compare(name, missing))
            return true;
    return false;
}

bool sdb__job_settings_explain(const char *text, const char *error)
{
    static const struct {
        const char *message, *key;
    } kinds[] = {{"no such function: ", FUNCTION}, {"no such collation sequence: ", COLLATION},
                 {"no such module: ", MODULE}, {"no such table: ", MODULE}};

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        const char *cause = strstr(error, kinds[i].message); /* it may follow a position */

        if (cause) return lists_defined_name(text, kinds[i].key, cause + strlen(kinds[i].message));
    }
    return false;
}
