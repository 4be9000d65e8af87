/* SPDX-License-Identifier: Apache-2.0 */
/*
 * safety_settings.c: pragmas that a program sets to protect itself.
 *
 * One that sdb cannot obey fails, unless it asks for no more than sdb does anyway. One that only
 * tunes the log or the threads reports a warning.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/pragma/handlers.h"

struct value sdb__tell_trust(const struct asking *a)
{
    return value_int(session_has(a->sql, SDB_FEATURE_TRUSTED_SCHEMA));
}

sdb_status sdb__set_trust(struct sdb_sql *sql, const struct statement *pragma)
{
    (void)sdb_sql_feature(sql, SDB_FEATURE_TRUSTED_SCHEMA, is_on(pragma->expr));
    return SDB_OK;
}

sdb_status sdb__set_heap_limit(struct sdb_sql *sql, const struct statement *pragma)
{
    (void)sql;
    if (number_of(pragma->expr, 0) <= 0) return SDB_OK;
    return FAIL(SDB_INVALID, "PRAGMA hard_heap_limit is not supported: use PRAGMA soft_heap_limit "
                "to limit the memory of each statement");
}

sdb_status sdb__pragma_require_boolean(const struct statement *pragma)
{
    static const char *const negatives[] = {"off", "false", "no", "0"};
    const char *word = word_of(pragma->expr);

    if (!word || is_on(pragma->expr)) return SDB_OK;
    for (size_t i = 0; i < sizeof negatives / sizeof *negatives; i++)
        if (sdb__name_compare(word, negatives[i]) == 0) return SDB_OK;
    return FAIL(SDB_INVALID, "PRAGMA %s must be ON or OFF, got %.40s", pragma->name, word);
}

void sdb__pragma_warn_of_maximum(struct sdb_sql *sql, const struct statement *pragma,
                                 int64_t actual)
{
    const int64_t wanted = number_of(pragma->expr, -1);
    char message[160];

    if (wanted < 0 || (actual >= 0 && actual <= wanted)) return;
    (void)snprintf(message, sizeof message, "PRAGMA %.32s has no effect: the options that the "
                   "database was opened with set it to %" PRId64, pragma->name, actual);
    sdb_sql_warn(sql, message);
}

/* Ignoring one of these like any unknown pragma would leave the user's data in plain text. */
sdb_status sdb__refuse_key_pragma(const struct statement *pragma)
{
    static const char *const names[] = {"key", "rekey", "hexkey", "hexrekey", "textkey",
                                        "textrekey"};

    for (size_t i = 0; pragma->expr && i < sizeof names / sizeof *names; i++)
        if (sdb__name_compare(pragma->name, names[i]) == 0)
            return FAIL(SDB_INVALID, "PRAGMA %s cannot be used here: give the key when the "
                        "database is opened, with --key-file or the drop-in library's PRAGMA key, "
                        "and change it with 'sdb encrypt' or 'sdb rekey --data-key'",
                        pragma->name);
    return SDB_OK;
}
