/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_message.c: reduces sdb's error messages to SQLite's.
 *
 * The SQL layer words an error as SQLite does, and may add a context, a position and a hint:
 *
 *     view "v": line 1, column 8: unsafe use of f(); stored SQL cannot call a direct-only function
 *
 * Programs compare sqlite3_errmsg() with SQLite's text, so all three are removed. A message for
 * which SQLite has no equivalent keeps its hint.
 *
 * Names, CHECK expressions and RAISE messages may contain anything, so every match is anchored at
 * the start of the message, and only the messages listed here lose a hint.
 */
#include <string.h>

#include "sql-lite-frontend/sqlite3/shim.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

/* Messages that are complete before their hint. */
static const char *const fixed_messages[] = {
    "constraint failed", "database is already attached", "database or disk is full",
    "datatype mismatch", "interrupted", "JSON path too deep", "LIKE or GLOB pattern too complex",
    "no query solution", "non-deterministic functions prohibited in generated columns",
    "non-deterministic functions prohibited in index expressions",
    "non-deterministic functions prohibited in partial index WHERE clauses", "non-text filename",
    "not an array element", "not authorized", "output file already exists", "Recursion limit",
    "statement too long", "string or blob too big", "too many levels of trigger recursion",
    "too many SQL variables", "too many terms in compound SELECT",
    "unable to delete/modify user-function due to active statements",
};

/* Messages that contain a name, by their start and the start of their hint. */
static const struct {
    const char *start, *hint;
} named_messages[] = {
    {"circular reference: ", "; a recursive CTE requires"},
    {"circular reference: ", "; the first SELECT must"},
    {"circular reference: ", "; the recursive SELECTs must"},
    {"database ", "; finish the statements"},
    {"default value of column [", "; put a string"},
    {"foreign key mismatch - ", "; the parent columns"},
    {"near \"", "; sdb does not support"},
    {"no such column: ", "; sdb does not support"},
    {"missing datatype for ", "; a STRICT table allows"},
    {"no such function: ", "; did you mean"},
    {"no such module: ", "; sdb does not support"},
    {"no such table: ", "; a foreign key of"},
    {"no such table: ", "; no table-valued function"},
    {"no such table: ", "; sdb does not support"},
    {"non-deterministic use of ", "; "},
    {"row value misused", "; a single value"},
    {"table ", "; only a top-level UPDATE"},
    {"too many columns on ", "; the limit is"},
    {"unknown datatype for ", "; a STRICT table allows"},
    {"unknown table option: ", "; use WITHOUT ROWID"},
    {"unrecognized token: ", "; sdb does not support"},
    {"unsafe use of ", "; stored SQL cannot"},
    {"wrong number of arguments to function ", "; did you mean"},
    {"", "; a plan must number its arguments"},
};

/* Whole messages, with SQLite's for the same mistake. */
static const char *const reworded_messages[][2] = {
    {"no such function: load_extension", "not authorized"}, /* it is defined once it is enabled */
    {"no such function: match", "unable to use function MATCH in the requested context"},
    {"PRAGMA synchronous cannot change within a transaction: COMMIT first",
     "Safety level may not be changed inside a transaction"},
};

static bool starts_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* Returns the text after `word` and a number, or NULL if `text` does not start with them. */
static const char *skip_number(const char *text, const char *word)
{
    size_t digits;

    if (!text || !starts_with(text, word)) return NULL;
    text += strlen(word);
    digits = strspn(text, "0123456789");
    return digits ? text + digits : NULL;
}

const char *shim_skip_location(const char *text)
{
    for (;;) {
        const char *end = skip_number(skip_number(text, "line "), ", column ");

        if (starts_with(text, "view \"") || starts_with(text, "trigger \"")) {
            end = strstr(text, "\": ");
            if (end) end++;
        }
        if (!end || !starts_with(end, ": ")) return text;
        text = end + 2;
    }
}

/* Returns the length of a leading context that is kept, such as "error in view v: ", or 0. */
static size_t kept_context(const char *text)
{
    const char *end = strstr(text, ": ");
    const bool is_kept = starts_with(text, "error in view ") ||
                         starts_with(text, "cannot redefine ") ||
                         starts_with(text, "malformed database schema (");

    return is_kept && end ? (size_t)(end + 2 - text) : 0;
}

/* The error of a full-text query ends with " (at byte 7 of the query)". */
static size_t length_without_query_position(const char *text)
{
    const char *open = strrchr(text, '(');
    const char *rest = open && open > text ? skip_number(open - 1, " (at byte ") : NULL;

    return rest && strcmp(rest, " of the query)") == 0 ? (size_t)(open - 1 - text) : strlen(text);
}

static size_t length_without_hint(const char *text)
{
    for (size_t i = 0; i < COUNT(fixed_messages); i++) {
        const size_t length = strlen(fixed_messages[i]);

        if (starts_with(text, fixed_messages[i]) && text[length] == ';') return length;
    }
    for (size_t i = 0; i < COUNT(named_messages); i++) {
        const char *hint = strstr(text, named_messages[i].hint);

        if (hint && starts_with(text, named_messages[i].start)) return (size_t)(hint - text);
    }
    return length_without_query_position(text);
}

void shim_message(const char *message, char *to, size_t size)
{
    const size_t context = kept_context(message);
    const char *text = shim_skip_location(message + context);

    for (size_t i = 0; i < COUNT(reworded_messages); i++)
        if (starts_with(text, reworded_messages[i][0]) &&
            length_without_hint(text) == strlen(reworded_messages[i][0]))
            text = reworded_messages[i][1];
    (void)sqlite3_snprintf((int)size, to, "%.*s%.*s", (int)context, message,
                           (int)length_without_hint(text), text);
}

int shim_invalid_code(const char *message)
{
    const char *text = shim_skip_location(message);

    if (starts_with(text, "no such collation sequence: ")) return SQLITE_ERROR_MISSING_COLLSEQ;
    return starts_with(text, "datatype mismatch") ? SQLITE_MISMATCH : SQLITE_ERROR;
}

int shim_constraint_code(sdb_violation violation, const char *message)
{
    static const struct {
        const char *start;
        int code;
    } rules[] = {
        {"UNIQUE constraint failed: ", SQLITE_CONSTRAINT_UNIQUE},
        {"NOT NULL constraint failed: ", SQLITE_CONSTRAINT_NOTNULL},
        {"CHECK constraint failed: ", SQLITE_CONSTRAINT_CHECK},
        {"FOREIGN KEY constraint failed", SQLITE_CONSTRAINT_FOREIGNKEY},
        {"constraint failed; the commit hook ", SQLITE_CONSTRAINT_COMMITHOOK},
        {"constraint failed: a trigger or foreign key action run by ", SQLITE_CONSTRAINT_PINNED},
        {"constraint failed; rowid ", SQLITE_CONSTRAINT_PRIMARYKEY},
        {"datatype mismatch; the rowid ", SQLITE_MISMATCH},
    };

    if (violation == SDB_VIOLATION_RAISE) return SQLITE_CONSTRAINT_TRIGGER;
    if (violation == SDB_VIOLATION_PRIMARY_KEY) return SQLITE_CONSTRAINT_PRIMARYKEY;
    if (violation == SDB_VIOLATION_ROWID) return SQLITE_CONSTRAINT_ROWID;
    for (size_t i = 0; i < COUNT(rules); i++)
        if (starts_with(message, rules[i].start)) return rules[i].code;
    if (starts_with(message, "cannot store ") && strstr(message, " in ") &&
        strstr(message, " column "))
        return SQLITE_CONSTRAINT_DATATYPE;
    return SQLITE_CONSTRAINT;
}
