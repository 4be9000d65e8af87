/* SPDX-License-Identifier: Apache-2.0 */
/* import_config.h: the options of one import, with their defaults, and the wording of messages. */
#ifndef SDB_ENGINE_FORMATS_TABULAR_IMPORT_CONFIG_H
#define SDB_ENGINE_FORMATS_TABULAR_IMPORT_CONFIG_H

#include <stdbool.h>
#include <sdb/import.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"

enum { FOOTER_LINES_MAX = 1000, NOTICE_BYTES = 512 };

/* A flag for the library's own use. It makes SDB_IMPORT_SQL_MESSAGES write DECIMAL 'comma'. */
enum { IMPORT_COPY_MESSAGES = 1 << 30 };

/*
 * Copies `given`, which may be NULL or of an older size, and fills in the allocator, the row limit
 * and the name. The name may then point to `path`.
 */
SDB_MUST_USE sdb_status sdb__import_configure(const sdb_import_options *given, const char *path,
                                              sdb_import_options *out);

/* Sends "NAME: text" to the notice callback. */
void sdb__import_notify(const sdb_import_options *options, sdb_import_notice kind,
                        const char *format, ...) __attribute__((format(printf, 3, 4), cold));

/* How the file was read. A doubt about that is an error, never a notice. */
#define IMPORT_DESCRIBE(options, ...)                                                              \
    sdb__import_notify((options), SDB_NOTICE_DETECTED, __VA_ARGS__)
/* What an option has done. */
#define IMPORT_WARN(options, ...) sdb__import_notify((options), SDB_NOTICE_WARNING, __VA_ARGS__)
/* FAIL with "NAME: " before the message. */
#define IMPORT_FAIL(options, status, ...)                                                          \
    ((void)sdb__status_add(sdb__status_fail((status), __VA_ARGS__), "%s", (options)->name),        \
     (sdb_status)(status))

/* Part of a message. It is returned by value, so it lasts until the end of the expression. */
struct phrase {
    char text[112];
};

/* An option as the user would type it: --decimal comma, or decimal='comma'. `value` may be NULL. */
struct phrase sdb__import_option(const sdb_import_options *options, const char *name,
                                 const char *value);
/* The start of a text from the file, in double quotes and safe to print. */
struct phrase sdb__import_excerpt(const char *text, size_t size);
/* A separator as it is typed: ';' or tab. */
struct phrase sdb__import_separator(char separator);

#define OPTION(options, name, value) (sdb__import_option((options), (name), (value)).text)
#define EXCERPT(data, size) (sdb__import_excerpt((data), (size)).text)
#define SEPARATOR(separator) (sdb__import_separator(separator).text)

static inline const char *plural(uint64_t count)
{
    return count == 1 ? "" : "s";
}

/* Does the path end in `extension` (".csv"), in any case, perhaps followed by .gz or .zst? */
bool sdb__path_has_extension(const char *path, const char *extension);
bool sdb__path_is_geojson(const char *path);

#endif
