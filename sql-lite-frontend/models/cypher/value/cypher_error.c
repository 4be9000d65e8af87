/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_error.c: the status and the openCypher name of each error. */
#include "sql-lite-frontend/models/cypher/value/cypher_error.h"

#include "engine/base/c_locale.h"

#define SYNTAX(detail) "SyntaxError: " detail

static const char *const names[] = {
    [CY_E_SYNTAX] = SYNTAX("UnexpectedSyntax"),
    [CY_E_NUMBER_LITERAL] = SYNTAX("InvalidNumberLiteral"),
    [CY_E_INTEGER_LITERAL] = SYNTAX("IntegerOverflow"),
    [CY_E_FLOAT_LITERAL] = SYNTAX("FloatingPointOverflow"),
    [CY_E_UNICODE_LITERAL] = SYNTAX("InvalidUnicodeLiteral"),
    [CY_E_UNICODE_CHARACTER] = SYNTAX("InvalidUnicodeCharacter"),
    [CY_E_UNDEFINED] = SYNTAX("UndefinedVariable"),
    [CY_E_ALREADY_BOUND] = SYNTAX("VariableAlreadyBound"),
    [CY_E_TYPE_CONFLICT] = SYNTAX("VariableTypeConflict"),
    [CY_E_STATIC_TYPE] = SYNTAX("InvalidArgumentType"),
    [CY_E_ARGUMENT_COUNT] = SYNTAX("InvalidNumberOfArguments"),
    [CY_E_UNKNOWN_FUNCTION] = SYNTAX("UnknownFunction"),
    [CY_E_AGGREGATION] = SYNTAX("InvalidAggregation"),
    [CY_E_NESTED_AGGREGATION] = SYNTAX("NestedAggregation"),
    [CY_E_AMBIGUOUS_AGGREGATION] = SYNTAX("AmbiguousAggregationExpression"),
    [CY_E_NOT_CONSTANT] = SYNTAX("NonConstantExpression"),
    [CY_E_NEGATIVE] = SYNTAX("NegativeIntegerArgument"),
    [CY_E_EDGE_PATTERN] = SYNTAX("InvalidRelationshipPattern"),
    [CY_E_EDGE_UNIQUENESS] = SYNTAX("RelationshipUniquenessViolation"),
    [CY_E_PARAMETER_USE] = SYNTAX("InvalidParameterUse"),
    [CY_E_COMPOSITION] = SYNTAX("InvalidClauseComposition"),
    [CY_E_COLUMN_CONFLICT] = SYNTAX("ColumnNameConflict"),
    [CY_E_UNION_COLUMNS] = SYNTAX("DifferentColumnsInUnion"),
    [CY_E_NO_VARIABLES] = SYNTAX("NoVariablesInScope"),
    [CY_E_NO_ALIAS] = SYNTAX("NoExpressionAlias"),
    [CY_E_DELETE] = SYNTAX("InvalidDelete"),
    [CY_E_SINGLE_TYPE] = SYNTAX("NoSingleRelationshipType"),
    [CY_E_UNDIRECTED] = SYNTAX("RequiresDirectedRelationship"),
    [CY_E_CREATE_VARIABLE_LENGTH] = SYNTAX("CreatingVarLength"),
    [CY_E_TYPE] = "TypeError: InvalidArgumentType",
    [CY_E_VALUE] = "TypeError: InvalidArgumentValue",
    [CY_E_PROPERTY_TYPE] = "TypeError: InvalidPropertyType",
    [CY_E_MAP_KEY] = "TypeError: MapElementAccessByNonString",
    [CY_E_ARGUMENT_TYPE] = "ArgumentError: InvalidArgumentType",
    [CY_E_RANGE] = "ArgumentError: NumberOutOfRange",
    [CY_E_OVERFLOW] = "ArithmeticError: IntegerOverflow",
    [CY_E_DIVISION] = "ArithmeticError: DivisionByZero",
    [CY_E_MERGE_NULL] = "SemanticError: MergeReadOwnWrites",
    [CY_E_MISSING_PARAMETER] = "ParameterMissing: MissingParameter",
    [CY_E_DELETED] = "EntityNotFound: DeletedEntityAccess",
    [CY_E_CONNECTED] = "ConstraintVerificationFailed: DeleteConnectedNode",
    [CY_E_PROCEDURE] = "ProcedureError: ProcedureNotFound",
};

sdb_status sdb__cy_report(const struct parse *p, uint32_t at, enum cy_error error,
                          const char *format, va_list arguments)
{
    const bool is_violation = error == CY_E_CONSTRAINT || error == CY_E_CONNECTED;
    const sdb_status status = error == CY_E_LIMIT    ? SDB_LIMIT
                              : error == CY_E_DENIED ? SDB_DENIED
                              : is_violation         ? SDB_CONSTRAINT : SDB_INVALID;
    char what[360], whole[440];

    (void)c_vsnprintf(what, sizeof what, format, arguments);
    if (names[error]) (void)snprintf(whole, sizeof whole, "%s (%s)", what, names[error]);
    return sdb__parse_point(p->text, (size_t)(p->end - p->text), at, status,
                            names[error] ? whole : what);
}
