/* SPDX-License-Identifier: Apache-2.0 */
/* series_line_expiry.c: refuses an expired line of which no rollup would keep a value. */
#include "sql-lite-frontend/models/series/series_line_expiry.h"

#include "sql-lite-frontend/models/series/series_line_batch.h"
#include "sql-lite-frontend/models/series/series_table.h"

bool sdb__measurement_has_only_strings(const struct measurement *m, const struct line *line)
{
    bool has_string = false;

    for (size_t i = 0; i < line->count; i++) {
        if (m->places[i] < 0 || m->columns[m->places[i]].is_tag) continue;
        if (line->items[i].kind != LINE_STRING) return false;
        has_string = true;
    }
    return has_string;
}

sdb_status sdb__measurement_refuse_expired(struct measurement *m, int64_t time)
{
    if (m->import->is_influx) {
        m->import->result.skipped_lines++;
        return SDB_OK;
    }
    m->import->is_line_bad = true;
    return time < m->oldest_kept
               ? sdb__series_fail_expired(SDB_INVALID, m->name, time, m->oldest_kept)
               : sdb__series_fail_expired_strings(SDB_INVALID, m->name, time, m->cutoff);
}
