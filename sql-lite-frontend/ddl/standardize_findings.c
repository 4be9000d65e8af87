/* SPDX-License-Identifier: Apache-2.0 */
/* standardize_findings.c: the result rows of a conversion, which spill to a file like any. */
#include <stdio.h>

#include "engine/text/utf8.h"
#include "sql-lite-frontend/ddl/standardize.h"
#include "sql-lite-frontend/ddl/standardize_job.h"

static const char *const finding_columns[] = {"severity", "type",  "name",  "key",
                                              "column",   "value", "reason"};
enum { FINDING_WIDTH = sizeof finding_columns / sizeof *finding_columns };

void sdb__standardize_plan(struct sdb_stmt *stmt)
{
    struct fact *facts = sdb__parse_array(&stmt->parse, FINDING_WIDTH, sizeof *facts);

    if (!facts) return;
    for (unsigned i = 0; i < FINDING_WIDTH; i++) facts[i].name = finding_columns[i];
    stmt->columns = facts;
    stmt->column_count = FINDING_WIDTH;
}

static void note_obstacle(struct standardizer *z, const struct subject *s, const struct finding *f)
{
    if (z->obstacles++) return;
    (void)snprintf(z->first_obstacle, sizeof z->first_obstacle, "%s %.40s%s%.40s: %.170s",
                   subject_kind_name(s), s->name, f->key ? ", row " : "", f->key ? f->key : "",
                   f->reason);
    z->first_obstacle[utf8_valid_size(z->first_obstacle, strlen(z->first_obstacle))] = '\0';
}

sdb_status sdb__standardize_report(struct standardizer *z, const struct subject *s,
                                   struct finding finding)
{
    static const char *const severities[] = {"note", "change", "error"};
    const char *const texts[FINDING_WIDTH] = {severities[finding.severity], subject_kind_name(s),
                                              s->name, finding.key, finding.column, finding.value,
                                              finding.reason};
    struct value values[FINDING_WIDTH];
    struct binding bindings[FINDING_WIDTH];

    if (finding.severity >= (z->is_forced ? SEVERITY_ERROR : SEVERITY_CHANGE))
        note_obstacle(z, s, &finding);
    for (unsigned i = 0; i < FINDING_WIDTH; i++) {
        values[i] = texts[i] ? value_text(texts[i], utf8_valid_size(texts[i], strlen(texts[i])))
                             : value_null();
        bindings[i] = (struct binding){.values = &values[i]};
    }
    if (z->stmt->parse.statement->definition->alter != ALTER_DIALECT_DRY_RUN && z->obstacles)
        return SDB_OK; /* the statement will fail, and return no rows */
    return sdb__rowlist_add(&z->stmt->returned, &z->stmt->run, bindings, 0);
}

sdb_status sdb__standardize_report_status(struct standardizer *z, const struct subject *s,
                                          const char *key, sdb_status status)
{
    char reason[300];

    if (!status_is_finding(status)) return status;
    (void)snprintf(reason, sizeof reason, "%.*s", (int)strcspn(sdb_errmsg(), "\n"), sdb_errmsg());
    return sdb__standardize_report(
        z, s, (struct finding){.severity = SEVERITY_ERROR, .key = key, .reason = reason});
}

static void write_bytes_excerpt(const struct value *value, char out[EXCERPT_SIZE])
{
    enum { CHARACTER_MAX = 4, ROOM = EXCERPT_SIZE - CHARACTER_MAX - sizeof "'..." };
    const bool is_text = value->type == VALUE_TEXT &&
                         (!value->size || !memchr(value->data, 0, value->size)) &&
                         utf8_valid_size(value->data, value->size) == value->size;
    size_t size = (size_t)snprintf(out, EXCERPT_SIZE, "%s", is_text ? "'" : "x'");
    uint32_t i = 0;

    for (; i < value->size && (size < ROOM || (is_text && (value->data[i] & 0xc0) == 0x80)); i++) {
        if (!is_text) size += (size_t)snprintf(out + size, 3, "%02x", value->data[i]);
        else out[size++] = (char)value->data[i];
        if (is_text && value->data[i] == '\'') out[size++] = '\'';
    }
    (void)snprintf(out + size, EXCERPT_SIZE - size, "%s", i < value->size ? "'..." : "'");
}

const char *sdb__standardize_excerpt(const struct value *value, char out[EXCERPT_SIZE])
{
    if (value->type == VALUE_NULL) {
        (void)snprintf(out, EXCERPT_SIZE, "NULL");
    } else if (value->type == VALUE_INT) {
        (void)snprintf(out, EXCERPT_SIZE, "%lld", (long long)value->i);
    } else if (value->type == VALUE_REAL) {
        (void)sdb__numeral_write(out, value->r);
    } else {
        write_bytes_excerpt(value, out);
    }
    return out;
}
