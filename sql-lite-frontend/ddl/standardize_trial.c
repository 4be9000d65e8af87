/* SPDX-License-Identifier: Apache-2.0 */
/*
 * standardize_trial.c: tries the converted definitions on empty tables in the temporary database.
 *
 * There they hide the old ones of the same names, so views and triggers are planned as they will
 * be. A savepoint undoes it all. The file itself is only read, and gets no feature bit.
 */
#include <stdio.h>

#include "sql-lite-frontend/ddl/rename.h"
#include "sql-lite-frontend/ddl/standardize_job.h"
#include "sql-lite-frontend/method/instance.h"

sdb_status sdb__standardize_undone(const struct standardizer *z, bool is_definition,
                                   sdb_status (*fn)(void *context), void *context)
{
    struct sdb_sql *sql = z->sql;
    uint64_t savepoints[DATABASES_MOST];
    sdb_status status, undone = SDB_OK;

    TRY(sdb__methods_begin_statement(sql, is_definition));
    status = sdb__txns_mark(sql->txns, savepoints);
    if (status == SDB_OK) {
        status = fn(context);
        ASIDE(undone = sdb__txns_rollback(sql->txns, savepoints));
    }
    sql->last_changer = NULL;
    sdb__methods_end_statement(sql, false);
    return undone == SDB_OK ? status : undone;
}

sdb_status sdb__standardize_check_plan(const struct standardizer *z, const struct subject *s,
                                       int database)
{
    const struct trigger *trigger = NULL;
    const struct table *table;

    TRY(sdb__session_schema(z->sql, z->sql->txns));
    TRY(sdb__schema_parse(z->sql->schema, NULL));
    if (s->trigger) trigger = sdb__schema_trigger(z->sql->schema, database, s->name);
    table = trigger ? trigger->table : sdb__schema_table(z->sql->schema, database, s->name);
    assert(table);
    return sdb__rename_check_plan(z->stmt, table, trigger);
}

static sdb_status note_validity(struct standardizer *z, struct subject *s)
{
    const sdb_status status = sdb__standardize_check_plan(z, s, z->database);
    char reason[300];

    s->is_valid = status == SDB_OK;
    if (!status_is_finding(status)) return status;
    (void)snprintf(reason, sizeof reason, "it cannot be checked: %.*s",
                   (int)strcspn(sdb_errmsg(), "\n"), sdb_errmsg());
    return sdb__standardize_report(z, s,
                                   (struct finding){.severity = SEVERITY_CHANGE, .reason = reason});
}

static sdb_status create_in_trial(struct standardizer *z, struct subject *s)
{
    sdb_status status;

    if (s->kind == SUBJECT_TABLE && !s->new && !s->is_standard) return SDB_OK; /* was reported */
    if (s->index && !sdb__standardize_subject(z, s->table)->exists_in_trial) return SDB_OK;
    status = sdb__standardize_create(z, s, DATABASE_TEMP);
    s->exists_in_trial = status == SDB_OK;
    return sdb__standardize_report_status(z, s, NULL, status);
}

static sdb_status try_subject(struct standardizer *z, struct subject *s)
{
    TRY(create_in_trial(z, s));
    if (!s->exists_in_trial) return SDB_OK;
    if (s->new) TRY(sdb__standardize_check_rows(z, s));
    return s->new || s->index ? sdb__standardize_check_keys(z, s) : SDB_OK;
}

static sdb_status try_subjects(void *context)
{
    struct standardizer *z = context;

    for (enum subject_kind kind = SUBJECT_TABLE; kind <= SUBJECT_TRIGGER; kind++)
        for (struct subject *s = z->subjects; s; s = s->next)
            if (s->is_selected && s->kind == kind) TRY(try_subject(z, s));
    for (const struct subject *s = z->subjects; s; s = s->next)
        if (s->is_valid && s->exists_in_trial)
            TRY(sdb__standardize_report_status(z, s, NULL,
                                               sdb__standardize_check_plan(z, s, DATABASE_TEMP)));
    return SDB_OK;
}

sdb_status sdb__standardize_trial(struct standardizer *z)
{
    for (struct subject *s = z->subjects; s; s = s->next)
        if (s->is_selected && s->kind >= SUBJECT_VIEW) TRY(note_validity(z, s));
    TRY(sdb__standardize_undone(z, true, try_subjects, z));
    return sdb__session_schema(z->sql, z->sql->txns);
}
