/* SPDX-License-Identifier: Apache-2.0 */
/* write_driver.c: reads programs from standard input, and prints what each step leaves. */
#include "tests/sql/writes/write_driver.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A program that takes longer is taken to hang, and SIGALRM ends the driver. */
enum { PROGRAM_SECONDS_MAX = 240 };
enum { OPEN_NOMUTEX = 0x8000 }; /* SQLITE_OPEN_NOMUTEX */

struct program {
    struct connection connections[2], *current;
    const char *path;
    bool reads_seldom;    /* the state is printed only at .state */
    bool schema_is_known; /* no step since the last print_state can have changed it */
};

void driver_fail(const char *what, const char *detail)
{
    (void)fprintf(stderr, "driver: %s: %s\n", what, detail);
    exit(2);
}

sqlite3_stmt *driver_prepare(struct connection *c, const char *sql)
{
    unsigned hash = 0;
    sqlite3_stmt **slot;

    for (const char *p = sql; *p; p++) hash = hash * 31 + (unsigned char)*p;
    slot = &c->cache[hash % CACHE_SLOTS];
    if (*slot && strcmp(sqlite3_sql(*slot), sql) == 0) return *slot;
    sqlite3_finalize(*slot);
    sqlite3_prepare_v2(c->db, sql, -1, slot, NULL);
    return *slot;
}

static void close_connection(struct connection *c)
{
    (void)blobs_close(c);
    unfinished_end(c, true);
    if (c->session) sqlite3session_delete(c->session);
    for (int i = 0; i < CACHE_SLOTS; i++) sqlite3_finalize(c->cache[i]);
    sqlite3_rollback_hook(c->db, NULL, NULL);
    if (sqlite3_close(c->db) != SQLITE_OK) driver_fail("close", sqlite3_errmsg(c->db));
    *c = (struct connection){0};
}

/* WAL mode has the locking rules that sdb always has. */
static void configure(sqlite3 *db, const char *schema)
{
    char *sql = sqlite3_mprintf("PRAGMA %s.synchronous = OFF; PRAGMA %s.journal_mode = WAL", schema,
                                schema);

    if (sqlite3_exec(db, sql, NULL, NULL, NULL) != SQLITE_OK) driver_fail(sql, sqlite3_errmsg(db));
    sqlite3_free(sql);
}

static void open_connection(struct connection *c, const char *path)
{
    const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | OPEN_NOMUTEX;

    if (sqlite3_open_v2(path, &c->db, flags, NULL) != SQLITE_OK)
        driver_fail(path, sqlite3_errmsg(c->db));
    sqlite3_extended_result_codes(c->db, 1);
    configure(c->db, "main");
}

static void attach(struct connection *c, const char *path)
{
    char *sql = sqlite3_mprintf("ATTACH %Q AS aux", path);

    if (sqlite3_exec(c->db, sql, NULL, NULL, NULL) == SQLITE_OK)
        configure(c->db, "aux");
    else
        printf("code\t%d\n", sqlite3_extended_errcode(c->db));
    sqlite3_free(sql);
}

int driver_decode_hex(char *text)
{
    const size_t size = strlen(text) / 2;

    for (size_t i = 0; i < size; i++)
        text[i] = (char)strtol((char[]){text[2 * i], text[2 * i + 1], 0}, NULL, 16);
    return (int)size;
}

/* Each parameter is a letter for its type, followed by its value. A blob is in hexadecimal. */
static void bind(sqlite3_stmt *stmt, int number, char *parameter)
{
    char *text = parameter + 1;

    switch (parameter[0]) {
    case 'n': sqlite3_bind_null(stmt, number); break;
    case 'i': sqlite3_bind_int64(stmt, number, strtoll(text, NULL, 10)); break;
    case 'r': sqlite3_bind_double(stmt, number, strtod(text, NULL)); break;
    case 't': sqlite3_bind_text(stmt, number, text, -1, SQLITE_STATIC); break;
    case 'b': sqlite3_bind_blob(stmt, number, text, driver_decode_hex(text), SQLITE_STATIC); break;
    default: driver_fail("unknown type of parameter", parameter);
    }
}

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Returns whether the schema is certain to be unchanged. */
static bool run_statement(struct connection *c, char *line)
{
    const char *sql = strsep(&line, "\t");
    bool writes =
        starts_with(sql, "INSERT") || starts_with(sql, "UPDATE") || starts_with(sql, "DELETE");
    bool is_cached = line != NULL;
    sqlite3_int64 total = sqlite3_total_changes64(c->db);
    sqlite3_stmt *stmt = NULL;
    int status;

    /* Only a statement with parameters is reused, as in an application. */
    if (is_cached)
        stmt = driver_prepare(c, sql);
    else
        sqlite3_prepare_v2(c->db, sql, -1, &stmt, NULL);
    for (int number = 1; stmt && line; number++) bind(stmt, number, strsep(&line, "\t"));
    status = stmt ? print_rows(stmt, "result\t") : sqlite3_extended_errcode(c->db);
    if (status != SQLITE_DONE) printf("code\t%d\nmessage\t%s\n", status, sqlite3_errmsg(c->db));
    if (writes && stmt)
        printf("changes\t%lld\ntotal_changes\t%lld\n", (long long)sqlite3_changes64(c->db),
               (long long)(sqlite3_total_changes64(c->db) - total));
    if (!is_cached) sqlite3_finalize(stmt);
    c->vetoes_commit = false;
    return status == SQLITE_DONE && (writes || starts_with(sql, "SELECT"));
}

static void run_directive(struct program *p, char *line)
{
    const char *name = strsep(&line, " ");
    struct connection *c = p->current;

    if (strcmp(name, ".switch") == 0) {
        p->current = &p->connections[c == &p->connections[0]];
        if (!p->current->db) open_connection(p->current, p->path);
    } else if (strcmp(name, ".reopen") == 0) {
        close_connection(c);
        open_connection(c, p->path);
    } else if (strcmp(name, ".attach") == 0 && line) {
        attach(c, line);
    } else if (strcmp(name, ".read-seldom") == 0) {
        p->reads_seldom = true;
    } else if (strcmp(name, ".hooks") == 0) {
        events_set_hooks(c);
    } else if (strcmp(name, ".veto") == 0) {
        c->vetoes_commit = true;
    } else if (strcmp(name, ".record") == 0 && line) {
        events_start_session(c, line);
    } else if (strcmp(name, ".changeset") == 0) {
        events_end_session(c, line ? line : "");
    } else if (strcmp(name, ".apply") == 0) {
        events_apply(c, line);
    } else if (strcmp(name, ".blob") == 0) {
        blobs_run(c, line);
    } else if (strcmp(name, ".hold") == 0 && line) {
        unfinished_start_query(c, line);
    } else if (strcmp(name, ".hold-blob") == 0 && line) {
        unfinished_open_blob(c, line);
    } else if (strcmp(name, ".finish") == 0) {
        unfinished_end(c, line != NULL);
    } else if (strcmp(name, ".state") != 0) {
        driver_fail("unknown directive", name);
    }
}

static void run_step(struct program *p, char *line)
{
    bool prints_state = strcmp(line, ".state") == 0;

    if (line[0] == '.') {
        run_directive(p, line);
        p->schema_is_known = false;
    } else if (!run_statement(p->current, line)) {
        p->schema_is_known = false;
    }
    /* A handle ends with its transaction: see NOT_GENERATED in accepted.py. */
    if (p->current->blob && sqlite3_get_autocommit(p->current->db)) (void)blobs_close(p->current);
    printf("autocommit\t%d\nlast_insert_rowid\t%lld\n", sqlite3_get_autocommit(p->current->db),
           (long long)sqlite3_last_insert_rowid(p->current->db));
    if (!p->current->unfinished_count && sqlite3_get_autocommit(p->current->db))
        p->current->has_old_snapshot = false;
    if (!p->current->has_old_snapshot && (prints_state || !p->reads_seldom)) {
        print_state(p->current, !p->schema_is_known);
        p->schema_is_known = true;
    }
    putchar('\n');
}

/* The first line is the path of the database, and each further line is a step. */
static void run_program(char *text)
{
    struct program p = {.path = strsep(&text, "\n")};

    p.current = &p.connections[0];
    open_connection(p.current, p.path);
    while (text) run_step(&p, strsep(&text, "\n"));
    for (int i = 0; i < 2; i++)
        if (p.connections[i].db) close_connection(&p.connections[i]);
}

int main(void)
{
    static char buffer[1 << 16];
    char *text = NULL;
    size_t capacity = 0;

    if (setvbuf(stdout, buffer, _IOFBF, sizeof buffer) != 0) driver_fail("output", "no buffer");
    printf("%s%c", sqlite3_libversion(), 0);
    while (fflush(stdout) == 0 && getdelim(&text, &capacity, 0, stdin) > 0) {
        alarm(PROGRAM_SECONDS_MAX);
        run_program(text);
        alarm(0);
        putchar(0);
    }
    free(text);
    return ferror(stdout) || ferror(stdin);
}
