/* SPDX-License-Identifier: Apache-2.0 */
/* hrana_encode.h: writes the JSON of columns, rows and errors. Any thread may call it. */
#ifndef SDB_SERVICES_PROTOCOLS_HRANA_HRANA_ENCODE_H
#define SDB_SERVICES_PROTOCOLS_HRANA_HRANA_ENCODE_H

#include <sdb/sql.h>

#include "engine/text/text_writer.h"

/* The code that libSQL's clients know for a statement's failure. */
const char *sdb__hrana_error_code(sdb_status status);
/* The same for the failure of a whole call. */
const char *sdb__hrana_call_error_code(sdb_status status);
/* sdb_errmsg(), which a lack of memory does not always set. */
const char *sdb__hrana_error_message(sdb_status status);
void sdb__hrana_write_error(struct text_writer *out, const char *code, const char *message);

/* These two write the members "cols" and "params". */
void sdb__hrana_write_columns(struct text_writer *out, const sdb_stmt *stmt);
void sdb__hrana_write_parameters(struct text_writer *out, const sdb_stmt *stmt);
/* Fails with SDB_LIMIT if `out` would exceed `max_size`, or SDB_INVALID for text without UTF-8. */
sdb_status sdb__hrana_write_row(struct text_writer *out, sdb_stmt *stmt, size_t max_size);

#endif
