/* SPDX-License-Identifier: Apache-2.0 */
/*
 * processes_bench.c: several processes on one file, on the drop-in library and on SQLite in WAL
 * mode.
 *
 *     processes_bench FOLDER SDB_LIBRARY [EARLIER_SDB_LIBRARY]
 *
 * Each process loads its library itself and runs one prepared statement in autocommit, on a random
 * row of a table of 100,000. The libraries take turns, and each figure is the median of the rounds.
 * A request is 10 such point reads and 1 update, with synchronous = NORMAL.
 * One process is also compared with a handle that does not share the file, through sdb's own API.
 */
#include <dlfcn.h>
#include <sdb/sdb.h>
#include <sdb/sql.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { ROWS = 100000, ROUNDS = 5, ROUND_MS = 300, REQUEST_READS = 10 };
enum { SQLITE_ROW = 100, SQLITE_DONE = 101 };

enum interface { SQLITE_API, NATIVE_SHARED, NATIVE_EXCLUSIVE };

struct engine {
    const char *library;
    enum interface interface;
    char path[4096];
    long updates; /* that have been acknowledged in its file */
};

struct workload {
    const char *name;
    unsigned processes;
    bool writes, syncs;
    bool has_idle_owner; /* another process has opened the file first */
    bool has_requests;
};

static struct board {
    _Atomic unsigned ready;
    _Atomic bool runs, stops;
    _Atomic long count;
} *board;

static void require(bool holds, const char *what)
{
    if (holds) return;
    (void)fprintf(stderr, "processes_bench: %s failed\n", what);
    exit(1);
}

static double now_seconds(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* ---- a connection, in a child process ----------------------------------------------------- */

static struct {
    void *library, *db, *sql, *stmt;
    enum interface interface;
    int (*bind)(void *, int, long long);
    int (*step)(void *);
    long long (*column)(void *, int);
    int (*reset)(void *);
    __typeof__(&sdb_stmt_bind_int) native_bind;
    __typeof__(&sdb_stmt_step) native_step;
    __typeof__(&sdb_stmt_int) native_column;
    __typeof__(&sdb_stmt_reset) native_reset;
    __typeof__(&sdb_share_lock) lock;
} c;

static void (*find(const char *name))(void)
{
    void *symbol = dlsym(c.library, name);
    void (*function)(void);

    require(symbol != NULL, name);
    memcpy(&function, &symbol, sizeof function);
    return function;
}

#define NATIVE(name) ((__typeof__(&(name)))find(#name))

static void run(const char *text)
{
    typedef int (*exec_fn)(void *, const char *, void *, void *, void *);

    require(c.interface == SQLITE_API ? ((exec_fn)find("sqlite3_exec"))(c.db, text, 0, 0, 0) == 0
                                      : NATIVE(sdb_sql_exec)(c.sql, text, NULL, NULL) == SDB_OK,
            text);
}

/* A drop-in library gets the libsdb that lies beside it, not one that is installed. */
static void *load(const char *library)
{
    const char *slash = strrchr(library, '/');
    char beside[4096];

    if (slash) {
        (void)snprintf(beside, sizeof beside, "%.*s/libsdb.so.0", (int)(slash - library), library);
        require(dlopen(beside, RTLD_NOW) != NULL, beside);
    }
    return dlopen(library, RTLD_NOW);
}

static void connect_to(const struct engine *engine)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_sql *sql;
    sdb_db *db;

    c.library = load(engine->library);
    require(c.library != NULL, engine->library);
    c.interface = engine->interface;
    if (c.interface == SQLITE_API) {
        require(((int (*)(const char *, void **))find("sqlite3_open"))(engine->path, &c.db) == 0,
                "sqlite3_open");
        run("PRAGMA busy_timeout = 60000; PRAGMA journal_mode = WAL");
        return;
    }
    options.flags = c.interface == NATIVE_SHARED ? SDB_OPEN_SHARED : 0;
    require(NATIVE(sdb_open)(engine->path, &options, &db) == SDB_OK &&
                NATIVE(sdb_sql_open)(db, NULL, &sql) == SDB_OK, "sdb_open");
    c.db = db;
    c.sql = sql;
}

static void prepare(const char *text)
{
    typedef int (*prepare_fn)(void *, const char *, int, void **, const char **);
    sdb_stmt *stmt;

    if (c.interface == SQLITE_API) {
        require(((prepare_fn)find("sqlite3_prepare_v2"))(c.db, text, -1, &c.stmt, 0) == 0, text);
        c.bind = (__typeof__(c.bind))find("sqlite3_bind_int64");
        c.step = (__typeof__(c.step))find("sqlite3_step");
        c.column = (__typeof__(c.column))find("sqlite3_column_int64");
        c.reset = (__typeof__(c.reset))find("sqlite3_reset");
        return;
    }
    require(NATIVE(sdb_stmt_prepare)(c.sql, text, SDB_SQL_WHOLE, &stmt, NULL) == SDB_OK, text);
    c.stmt = stmt;
    c.native_bind = NATIVE(sdb_stmt_bind_int);
    c.native_step = NATIVE(sdb_stmt_step);
    c.native_column = NATIVE(sdb_stmt_int);
    c.native_reset = NATIVE(sdb_stmt_reset);
    c.lock = c.interface == NATIVE_SHARED ? NATIVE(sdb_share_lock) : NULL;
}

/* Runs the prepared statement, and returns the number that a query selects. */
static long long execute(long long parameter, bool writes)
{
    long long result = 0;

    if (c.interface == SQLITE_API) {
        require(c.bind(c.stmt, 1, parameter) == 0 &&
                    c.step(c.stmt) == (writes ? SQLITE_DONE : SQLITE_ROW), "a statement");
        if (!writes) result = c.column(c.stmt, 0);
        (void)c.reset(c.stmt);
        return result;
    }
    require((!writes || !c.lock || c.lock(c.db, 0) == SDB_OK) && /* as the drop-in library does */
                c.native_bind(c.stmt, 1, parameter) == SDB_OK &&
                c.native_step(c.stmt) == (writes ? SDB_END : SDB_OK), "a statement");
    if (!writes) result = c.native_column(c.stmt, 0);
    c.native_reset(c.stmt);
    return result;
}

static void disconnect_and_exit(void)
{
    if (c.interface == SQLITE_API) {
        (void)((int (*)(void *))find("sqlite3_finalize"))(c.stmt);
        require(((int (*)(void *))find("sqlite3_close"))(c.db) == 0, "sqlite3_close");
    } else {
        NATIVE(sdb_stmt_free)(c.stmt);
        NATIVE(sdb_sql_close)(c.sql);
        require(NATIVE(sdb_close)(c.db) == SDB_OK, "sdb_close");
    }
    _exit(0);
}

static void execute_on_random_row(void *stmt, bool writes, uint64_t *random)
{
    const long long id = (long long)((*random = *random * 6364136223846793005u + 1) >> 33) % ROWS;

    c.stmt = stmt;
    require(execute(id, writes) == (writes ? 0 : 2 * id), "the check of a row");
}

static void work(const struct workload *w, bool is_idle)
{
    static const char select[] = "SELECT twice FROM t WHERE id = ?";
    uint64_t random = (uint64_t)getpid();
    void *stmt, *request_read;
    long count = 0;

    run(w->syncs          ? "PRAGMA synchronous = FULL"
        : w->has_requests ? "PRAGMA synchronous = NORMAL" : "PRAGMA synchronous = OFF");
    run("SELECT sum(n) FROM t");
    if (w->has_requests) prepare(select);
    request_read = c.stmt;
    prepare(w->writes ? "UPDATE t SET n = n + 1 WHERE id = ?" : select);
    stmt = c.stmt;
    board->ready++;
    while (is_idle ? !board->stops : !board->runs) (void)usleep(is_idle ? 20000 : 200);
    for (; !board->stops; count++) {
        for (int i = 0; w->has_requests && i < REQUEST_READS; i++)
            execute_on_random_row(request_read, false, &random);
        execute_on_random_row(stmt, w->writes, &random);
    }
    board->count += count;
    if (w->has_requests) (void)((int (*)(void *))find("sqlite3_finalize"))(request_read);
}

/* ---- the parent --------------------------------------------------------------------------- */

/* True in the child, which is then connected. */
static bool spawn(const struct engine *engine)
{
    pid_t pid;

    (void)fflush(stdout);
    pid = fork();
    require(pid >= 0, "fork");
    if (pid == 0) connect_to(engine);
    return pid == 0;
}

static void reap(void)
{
    int status;

    while (wait(&status) > 0) require(status == 0, "a process");
}

static void create(struct engine *engine, const char *folder, int number)
{
    (void)snprintf(engine->path, sizeof engine->path, "%s/%d.db", folder, number);
    if (spawn(engine)) {
        run("CREATE TABLE t(id INTEGER PRIMARY KEY, twice, n, filler);"
            "WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < 99999) "
            "INSERT INTO t SELECT i, 2 * i, 0, printf('%040d', i) FROM s");
        disconnect_and_exit();
    }
    reap();
}

static void verify(const struct engine *engine)
{
    if (spawn(engine)) {
        prepare("SELECT sum(n) - ? FROM t");
        require(execute(engine->updates, false) == 0, "the count of updates");
        disconnect_and_exit();
    }
    reap();
}

/* Statements or requests a second, of all processes together. */
static double measure(struct engine *engine, const struct workload *w)
{
    double seconds;

    memset(board, 0, sizeof *board);
    for (unsigned i = 0; i < w->processes + w->has_idle_owner; i++) {
        if (spawn(engine)) {
            work(w, w->has_idle_owner && i == 0);
            disconnect_and_exit();
        }
        while (board->ready <= i) {
            require(waitpid(-1, NULL, WNOHANG) == 0, "a process");
            (void)usleep(200);
        }
    }
    seconds = now_seconds();
    board->runs = true;
    (void)usleep(ROUND_MS * 1000);
    board->stops = true;
    seconds = now_seconds() - seconds;
    reap();
    if (w->writes) engine->updates += board->count;
    return (double)board->count / seconds;
}

static int compare_rates(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

static void compare(struct engine *engine, struct engine *other, const char *other_name,
                    const struct workload *w)
{
    double rates[2][ROUNDS];

    for (int round = 0; round < ROUNDS; round++) {
        rates[0][round] = measure(engine, w);
        rates[1][round] = measure(other, w);
    }
    for (int i = 0; i < 2; i++) qsort(rates[i], ROUNDS, sizeof **rates, compare_rates);
    printf("| %s | %.0f | %s | %.0f | %.2fx |\n", w->name, rates[0][ROUNDS / 2], other_name,
           rates[1][ROUNDS / 2], rates[0][ROUNDS / 2] / rates[1][ROUNDS / 2]);
}

static bool can_load(const char *library)
{
    const pid_t pid = fork();
    int status;

    if (pid == 0) _exit(!dlopen(library, RTLD_NOW));
    return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}

int main(int argc, char **argv)
{
    static const struct workload workloads[] = {
        {"1 process, point reads", 1, false, false, false, false},
        {"1 process, commits without sync", 1, true, false, false, false},
        {"1 process, durable commits", 1, true, true, false, false},
        {"4 processes, durable commits", 4, true, true, false, false},
        {"4 processes, commits without sync", 4, true, false, false, false},
        {"1 guest, point reads", 1, false, false, true, false},
        {"4 processes, point reads", 4, false, false, false, false},
        {"1 process, requests", 1, true, false, false, true},
        {"2 processes, requests", 2, true, false, false, true},
        {"4 processes, requests", 4, true, false, false, true},
        {"8 processes, requests", 8, true, false, false, true},
        {"32 processes, requests", 32, true, false, false, true},
    };
    static struct engine sdb, sqlite, shared, exclusive, earlier;
    struct engine *const engines[] = {&sdb, &sqlite, &shared, &exclusive, &earlier};

    if (argc < 3 || argc > 4) {
        (void)fputs("usage: processes_bench FOLDER SDB_LIBRARY [EARLIER_SDB_LIBRARY]\n", stderr);
        return 2;
    }
    board = mmap(NULL, sizeof *board, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    require(board != MAP_FAILED, "mmap");
    sdb.library = shared.library = exclusive.library = argv[2];
    shared.interface = NATIVE_SHARED;
    exclusive.interface = NATIVE_EXCLUSIVE;
    sqlite.library = can_load("libsqlite3.so.0") ? "libsqlite3.so.0" : NULL;
    earlier.library = argv[3];
    for (int i = 0; i < 5; i++)
        if (engines[i]->library) create(engines[i], argv[1], i);
    puts("| Workload | sdb, per second | Compared with | Per second | Ratio |\n"
         "|---|--:|---|--:|--:|");
    for (size_t i = 0; i < sizeof workloads / sizeof *workloads && sqlite.library; i++)
        compare(&sdb, &sqlite, "SQLite", &workloads[i]);
    for (size_t i = 0; i < 4; i++) {
        if (i < 2) compare(&shared, &exclusive, "sdb, not shared", &workloads[i]);
        if (earlier.library) compare(&sdb, &earlier, "earlier sdb", &workloads[i]);
    }
    for (int i = 0; i < 5; i++)
        if (engines[i]->library) verify(engines[i]);
    if (!sqlite.library) puts("\nSQLite was skipped: libsqlite3.so.0 is not installed.");
    return 0;
}
