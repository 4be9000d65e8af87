/* SPDX-License-Identifier: Apache-2.0 */
/*
 * form_parser.h: a streaming parser of multipart/form-data (RFC 7578). It does no I/O.
 *
 * It keeps the fields before the one named "file", passes that one's content through without a
 * copy, and skips the rest, as S3 does.
 */
#ifndef SDB_SERVICES_OBJECTS_S3_FORM_PARSER_H
#define SDB_SERVICES_OBJECTS_S3_FORM_PARSER_H

#include <sdb/kv.h>

#include "engine/net/http.h"

enum {
    FORM_FIELDS_MAX = 100,
    FORM_TEXT_MAX = 32 * 1024, /* bytes before the file's content, and again after it */
    FORM_BOUNDARY_MAX = 70
};

enum form_state { FORM_PREAMBLE, FORM_DELIMITER, FORM_HEAD, FORM_VALUE, FORM_FILE, FORM_EPILOGUE };

struct form_parser {
    enum form_state state;
    struct http_header fields[FORM_FIELDS_MAX]; /* the names are unique and in lower case */
    size_t field_count;
    const char *filename; /* set when the file begins, perhaps to "" */

    char delimiter[FORM_BOUNDARY_MAX + sizeof "\r\n--"];
    size_t delimiter_size, matched; /* `matched` bytes of the delimiter are held back */
    char first_after_delimiter;
    size_t overhead;                /* bytes that count against FORM_TEXT_MAX */
    size_t start, used;             /* of the current item in `text` */
    char text[FORM_TEXT_MAX + 1];
};

/* SDB_INVALID unless the type, which may be NULL, is multipart/form-data with a boundary. */
sdb_status sdb__form_init(struct form_parser *parser, const char *content_type);
/*
 * Takes one step, which consumes a prefix of `input` and may return some content of the file. The
 * step that sets `filename` returns none. SDB_INVALID: malformed. SDB_LIMIT.
 */
sdb_status sdb__form_next(struct form_parser *parser, sdb_slice *input, sdb_slice *out_content);

static inline const char *form_field(const struct form_parser *parser, const char *name)
{
    return sdb__http_find_header(parser->fields, parser->field_count, name);
}

#endif
