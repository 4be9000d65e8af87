/* SPDX-License-Identifier: Apache-2.0 */
/* zip_library.h: the functions of libzip, which is loaded at first use. */
#ifndef SDB_ENGINE_FORMATS_XLSX_ZIP_LIBRARY_H
#define SDB_ENGINE_FORMATS_XLSX_ZIP_LIBRARY_H

#include "engine/base/status.h"

#ifdef HAVE_ZIP
#include <zip.h>

#define ZIP_FUNCTIONS(X)                                                                           \
    X(fdopen) X(discard) X(name_locate) X(fopen_index) X(fread) X(fclose) X(strerror)              \
    X(file_strerror) X(open_from_source) X(close) X(file_add) X(set_file_compression)              \
    X(source_buffer_create) X(source_function_create) X(source_keep) X(source_free)                \
    X(source_open) X(source_read) X(source_stat) X(stat_init)

struct zip_functions {
#define X(name) __typeof__(zip_##name) *zip_##name;
    ZIP_FUNCTIONS(X)
#undef X
};

/* Valid after sdb__zip_load has succeeded. */
const struct zip_functions *sdb__zip(void);
#endif

/* SDB_INVALID, with a message that starts with `purpose`, if libzip is missing. */
SDB_MUST_USE sdb_status sdb__zip_load(const char *purpose);

#endif
