/* SPDX-License-Identifier: Apache-2.0 */
/*
 * job_settings.h: the settings of a connection that change what a job's SQL does.
 *
 * They are stored with the job as text (docs/format/scheduler.md), and are in effect on the
 * runner's connection for one attempt. The text has no word for a right, such as access to files or
 * to the schema table, and cannot lift a restriction of the runner's connection.
 */
#ifndef SDB_SERVICES_MESSAGING_SCHEDULER_SQL_JOB_SETTINGS_H
#define SDB_SERVICES_MESSAGING_SCHEDULER_SQL_JOB_SETTINGS_H

#include "sql-lite-frontend/schema/connection.h"

struct job_settings {
    struct sql_pragmas pragmas;
    bool renames_alone;
    bool had_compatibility; /* the text has that removed setting, which is ignored */
};

static inline struct job_settings job_settings_of(const sdb_sql *sql)
{
    return (struct job_settings){.pragmas = sql->pragmas, .renames_alone = sql->renames_alone};
}

/* The text of the settings, in the arena. */
sdb_status sdb__job_settings_write(const struct job_settings *settings, struct arena *arena,
                                   const char **out_text);
/* The same for a connection, with the names that the program has defined. */
sdb_status sdb__job_settings_describe(const sdb_sql *sql, struct arena *arena,
                                      const char **out_text);
/* Lays the job's settings over a runner's. SDB_INVALID: the text has an unknown word. */
sdb_status sdb__job_settings_read(const char *text, struct job_settings *settings);
/* Outside a transaction. It changes nothing of the database, or of its other connections. */
void sdb__job_settings_apply(sdb_sql *sql, const struct job_settings *settings);

/* Whether an error says that a name is missing which the scheduling connection had defined. */
bool sdb__job_settings_explain(const char *text, const char *error);

#endif
