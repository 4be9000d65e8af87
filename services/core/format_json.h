/* SPDX-License-Identifier: Apache-2.0 */
/* format_json.h: format levels (index/kv/core/format_level.h) in the replies of status routes. */
#ifndef SDB_SERVICES_CORE_FORMAT_JSON_H
#define SDB_SERVICES_CORE_FORMAT_JSON_H

#include "engine/text/text_writer.h"
#include "index/kv/core/format_level.h"

/* Writes a comma and the member `name`: the first release with that level, or null. */
static inline void write_format_level(struct text_writer *out, const char *name, unsigned level)
{
    if (level) sdb__write_format(out, ",\"%s\":\"%s\"", name, sdb__format_level_release(level));
    else sdb__write_format(out, ",\"%s\":null", name);
}

/* The same for the version of a database. It names the reader that limits it, if any. */
static inline void write_format_version(struct text_writer *out, sdb_db *db)
{
    const struct format_limit version = sdb__db_format_version(db);

    write_format_level(out, "format", version.level);
    if (!*version.reader) return;
    write_text(out, ",\"format_limited_by\":");
    write_cstring(out, version.reader);
}

#endif
