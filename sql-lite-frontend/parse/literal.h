/* SPDX-License-Identifier: Apache-2.0 */
/*
 * literal.h: reads a plain literal without the grammar, and to the same value.
 *
 * A plain literal is NULL, a string, a well-formed blob, or a decimal number without digit
 * separators. A minus sign directly before a number belongs to it. Callers leave all other text,
 * and with it every error, to the parser.
 */
#ifndef SDB_SQL_PARSE_LITERAL_H
#define SDB_SQL_PARSE_LITERAL_H

#include "engine/value/value.h"
#include "sql-lite-frontend/parse/token.h"

/* What the type rules can tell about a literal without reading its value. */
enum literal_class {
    LITERAL_NULL,
    LITERAL_INTEGER, /* of up to 18 digits, so that it fits */
    LITERAL_DECIMAL, /* with a point and no exponent, and so short that a real keeps its digits */
    LITERAL_NUMBER,  /* any other */
    LITERAL_TEXT,
    LITERAL_BLOB
};

struct literal {
    struct token token; /* with its sign */
    enum literal_class class;
    bool is_negated;
};

/* Returns false if no plain literal starts at `at`. */
bool sdb__literal_scan(const char *at, const char *end, struct literal *out);
/* Text and blobs are allocated in `arena`. SDB_END: the parser must read this one. */
SDB_MUST_USE sdb_status sdb__literal_decode(const struct literal *literal, struct arena *arena,
                                            struct value *out);

#endif
