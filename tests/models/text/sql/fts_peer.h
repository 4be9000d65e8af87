/* SPDX-License-Identifier: Apache-2.0 */
/* fts_peer.h: builds random statements, and runs each on sdb and on SQLite. */
#ifndef SDB_TESTS_MODELS_TEXT_SQL_FTS_PEER_H
#define SDB_TESTS_MODELS_TEXT_SQL_FTS_PEER_H

#include <sqlite3.h>
#include <stdarg.h>

#include "engine/base/clock.h"
#include "tests/sql/sql_memory.h"

enum { TEXT_MAX = 1 << 18 };

static sqlite3 *peer;
static uint64_t seed;
static unsigned answered; /* queries that returned rows */

struct text {
    char data[TEXT_MAX];
    size_t size;
};

__attribute__((format(printf, 2, 3)))
static inline void add(struct text *text, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    text->size += (size_t)vsnprintf(text->data + text->size, TEXT_MAX - text->size, format, args);
    va_end(args);
    if (text->size >= TEXT_MAX) ck_abort_msg("the text is too long");
}

static inline unsigned below(unsigned limit)
{
    return (unsigned)random_below(&seed, limit);
}

static inline const char *pick(const char *const *choices, size_t count)
{
    return choices[below((unsigned)count)];
}

#define PICK(...)                                                                                  \
    pick((const char *const[]){__VA_ARGS__}, sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *))

/* ---- running a statement on both ---------------------------------------------------------- */

static inline int add_own_row(void *context, sdb_stmt *stmt)
{
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        const sdb_type type = sdb_stmt_type(stmt, i);
        const sdb_slice text = type == SDB_NULL ? TEXT("NULL") : sdb_stmt_text(stmt, i);

        add(context, "%.*s|", (int)text.size, (const char *)text.data);
    }
    add(context, "\n");
    return 0;
}

static inline int add_peer_row(void *context, int count, char **values, char **names)
{
    (void)names;
    for (int i = 0; i < count; i++) add(context, "%s|", values[i] ? values[i] : "NULL");
    add(context, "\n");
    return 0;
}

static inline void run_both(const char *statement)
{
    static struct text own, peers;
    bool own_fails, peer_fails;

    own.size = peers.size = 0;
    own.data[0] = peers.data[0] = '\0';
    own_fails = sdb_sql_exec(sql, statement, add_own_row, &own) != SDB_OK;
    peer_fails = sqlite3_exec(peer, statement, add_peer_row, &peers, NULL) != SQLITE_OK;
    if (getenv("VERBOSE")) printf("%s;\n", statement);
    if (own_fails != peer_fails || (!own_fails && strcmp(own.data, peers.data) != 0)) {
        printf("sdb:\n%s\nSQLite:\n%s\n", own_fails ? sdb_errmsg() : own.data,
               peer_fails ? sqlite3_errmsg(peer) : peers.data);
        (void)fflush(stdout);
        ck_abort_msg("results differ: %s", statement);
    }
    answered += own.size != 0;
}

#endif
