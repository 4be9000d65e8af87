/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_error.h: errors with a position, and with openCypher's classification if it has one. */
#ifndef SDB_SQL_MODELS_CYPHER_VALUE_CYPHER_ERROR_H
#define SDB_SQL_MODELS_CYPHER_VALUE_CYPHER_ERROR_H

#include <stdarg.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/parse/parse.h"

enum cy_error {
    CY_E_LIMIT, CY_E_DENIED, CY_E_CONSTRAINT, CY_E_UNSUPPORTED, CY_E_SCHEMA,
    /* SyntaxError */
    CY_E_SYNTAX, CY_E_NUMBER_LITERAL, CY_E_INTEGER_LITERAL, CY_E_FLOAT_LITERAL,
    CY_E_UNICODE_LITERAL, CY_E_UNICODE_CHARACTER, CY_E_UNDEFINED, CY_E_ALREADY_BOUND,
    CY_E_TYPE_CONFLICT, CY_E_STATIC_TYPE, CY_E_ARGUMENT_COUNT, CY_E_UNKNOWN_FUNCTION,
    CY_E_AGGREGATION, CY_E_NESTED_AGGREGATION, CY_E_AMBIGUOUS_AGGREGATION, CY_E_NOT_CONSTANT,
    CY_E_NEGATIVE, CY_E_EDGE_PATTERN, CY_E_EDGE_UNIQUENESS, CY_E_PARAMETER_USE, CY_E_COMPOSITION,
    CY_E_COLUMN_CONFLICT, CY_E_UNION_COLUMNS, CY_E_NO_VARIABLES, CY_E_NO_ALIAS, CY_E_DELETE,
    CY_E_SINGLE_TYPE, CY_E_UNDIRECTED, CY_E_CREATE_VARIABLE_LENGTH,
    /* other classes */
    CY_E_TYPE, CY_E_VALUE, CY_E_PROPERTY_TYPE, CY_E_MAP_KEY, CY_E_ARGUMENT_TYPE, CY_E_RANGE,
    CY_E_OVERFLOW, CY_E_DIVISION, CY_E_MERGE_NULL, CY_E_MISSING_PARAMETER, CY_E_DELETED,
    CY_E_CONNECTED, CY_E_PROCEDURE
};

/* Records the message for offset `at` of the statement's text. Returns the error's status. */
sdb_status sdb__cy_report(const struct parse *p, uint32_t at, enum cy_error error,
                          const char *format, va_list arguments)
    __attribute__((format(printf, 4, 0)));

#endif
