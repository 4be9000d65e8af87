/* SPDX-License-Identifier: Apache-2.0 */
/* xlsx_package.h: the XML parts of a workbook's ZIP archive, read through libzip and expat. */
#ifndef SDB_ENGINE_FORMATS_XLSX_XLSX_PACKAGE_H
#define SDB_ENGINE_FORMATS_XLSX_XLSX_PACKAGE_H

#include <stdbool.h>

#include "engine/formats/xlsx/xlsx.h"

enum { XLSX_PART_NAME_MAX = 1024 };

struct xlsx_package {
    const struct xlsx_request *request;
    struct zip *archive;
};

/* Element names come without their namespace prefix. */
struct xlsx_handler {
    sdb_status (*start)(void *context, const char *name, const char **attributes);
    /* May be NULL. `text` is the character data since the last tag. */
    sdb_status (*end)(void *context, const char *name, const char *text);
    bool is_optional; /* a missing part counts as empty */
    bool is_sheet;
};

SDB_MUST_USE sdb_status sdb__xlsx_open(struct xlsx_package *package);
void sdb__xlsx_close(struct xlsx_package *package); /* also after a failure to open */
SDB_MUST_USE sdb_status sdb__xlsx_parse(struct xlsx_package *package, const char *part,
                                        const struct xlsx_handler *handler, void *context);

/* The value of the attribute with this name after any prefix, or "". */
const char *sdb__xlsx_attribute(const char **attributes, const char *name);
/*
 * SDB_LIMIT if so many bytes of XML or CSV are out of proportion to the size of the file. A sheet
 * may expand further than the other parts, because it is not kept in memory.
 */
SDB_MUST_USE sdb_status sdb__xlsx_check_expansion(uint64_t file_size, uint64_t bytes,
                                                  bool is_sheet);
/* Fails with SDB_INVALID. */
sdb_status sdb__xlsx_fail_damaged(const char *reason);

#endif
