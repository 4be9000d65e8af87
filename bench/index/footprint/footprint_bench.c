/* SPDX-License-Identifier: Apache-2.0 */
/*
 * footprint_bench.c: what one small database costs, in sdb and in SQLite.
 *
 *     footprint_bench FOLDER LIBSDB_SQLITE3 LIBSQLITE3
 *
 * Both libraries are loaded with dlopen and driven through SQLite's interface, with default
 * settings. Memory is the growth of a child process that keeps 200 databases open, each with one
 * table and one row. Times are medians, and the libraries take turns. Prints a Markdown table.
 */
#include <dlfcn.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { DATABASES = 200, ROUNDS = 201, IDLE_SECONDS = 2, MIB = 1024 * 1024 };
enum { ADDRESS_MB, RESIDENT_MB, THREADS, WAKE_UPS, UNDER_1G, UNDER_256M, REOPEN_MS, CREATE_MS,
       FIGURES };

typedef int (*row_fn)(void *context, int count, char **values, char **names);

struct engine {
    const char *name;
    int (*open)(const char *path, void **db);
    int (*exec)(void *db, const char *sql, row_fn row, void *context, char **error);
    int (*close)(void *db);
    double figures[FIGURES];
};

static const char create_sql[] = "CREATE TABLE t(a); INSERT INTO t VALUES(1)";

static void die(const char *engine, const char *what)
{
    (void)fprintf(stderr, "footprint_bench: %s: %s\n", engine, what);
    exit(1);
}

static void find(void *library, const char *name, void *out_function)
{
    void *symbol = dlsym(library, name);

    if (!symbol) die(name, "not in the library");
    memcpy(out_function, (const void *)&symbol, sizeof symbol);
}

static bool load(struct engine *engine, const char *path)
{
    void *library = dlopen(path, RTLD_NOW | RTLD_LOCAL);

    if (!library) return false;
    find(library, "sqlite3_open", (void *)&engine->open);
    find(library, "sqlite3_exec", (void *)&engine->exec);
    find(library, "sqlite3_close", (void *)&engine->close);
    return true;
}

/* Opens database `number` of a series and runs `sql`. NULL: that failed. */
static void *open_and_run(const struct engine *engine, const char *series, int number,
                          const char *sql)
{
    char path[64];
    void *db = NULL;

    (void)snprintf(path, sizeof path, "%s-%s-%d.db", engine->name, series, number);
    if (engine->open(path, &db) == 0 && engine->exec(db, sql, NULL, NULL, NULL) == 0) return db;
    (void)engine->close(db);
    return NULL;
}

/* A number from /proc/self/status. */
static double status_field(const char *name)
{
    FILE *file = fopen("/proc/self/status", "r");
    char line[256];
    double value = -1;

    if (!file) die("/proc/self/status", "cannot be read");
    while (fgets(line, sizeof line, file))
        if (strncmp(line, name, strlen(name)) == 0) value = strtod(line + strlen(name), NULL);
    (void)fclose(file);
    return value;
}

static double voluntary_switches(void)
{
    struct rusage usage;

    (void)getrusage(RUSAGE_SELF, &usage);
    return (double)usage.ru_nvcsw;
}

static void measure_idle(struct engine *engine)
{
    double size, resident, switches;

    (void)engine->close(open_and_run(engine, "warm", 0, create_sql)); /* loads the code */
    size = status_field("VmSize:");
    resident = status_field("VmRSS:");
    for (int i = 0; i < DATABASES; i++)
        if (!open_and_run(engine, "idle", i, create_sql)) die(engine->name, "cannot create");
    (void)sleep(1);
    switches = voluntary_switches() + 1; /* the sleep itself */
    (void)sleep(IDLE_SECONDS);
    engine->figures[WAKE_UPS] = (voluntary_switches() - switches) / IDLE_SECONDS / DATABASES;
    engine->figures[THREADS] = (status_field("Threads:") - 1) / DATABASES;
    engine->figures[ADDRESS_MB] = (status_field("VmSize:") - size) * 1024e-6 / DATABASES;
    engine->figures[RESIDENT_MB] = (status_field("VmRSS:") - resident) * 1024e-6 / DATABASES;
}

static int count_under(const struct engine *engine, const char *series, rlim_t bytes)
{
    const struct rlimit limit = {bytes, bytes};
    int count = 0;

    if (setrlimit(RLIMIT_AS, &limit) != 0) die("setrlimit", "failed");
    while (count < DATABASES && open_and_run(engine, series, count, create_sql)) count++;
    return count;
}

static void measure_1g(struct engine *engine)
{
    engine->figures[UNDER_1G] = count_under(engine, "1g", (rlim_t)1024 * MIB);
}

static void measure_256m(struct engine *engine)
{
    engine->figures[UNDER_256M] = count_under(engine, "256m", (rlim_t)256 * MIB);
}

static void in_child(struct engine *engine, void (*measure)(struct engine *engine))
{
    const ssize_t size = sizeof engine->figures;
    int ends[2];
    pid_t child;

    if (pipe(ends) != 0 || (child = fork()) < 0) die("fork", "failed");
    if (child == 0) {
        measure(engine);
        _exit(write(ends[1], engine->figures, (size_t)size) != size);
    }
    (void)close(ends[1]);
    if (read(ends[0], engine->figures, (size_t)size) != size) die(engine->name, "a child failed");
    (void)close(ends[0]);
    (void)waitpid(child, NULL, 0);
}

/* Milliseconds to open a database, run `sql` and close it. */
static double time_cycle(const struct engine *engine, int number, const char *sql)
{
    struct timespec begin, end;
    void *db;

    (void)clock_gettime(CLOCK_MONOTONIC, &begin);
    db = open_and_run(engine, "timed", number, sql);
    if (!db || engine->close(db) != 0) die(engine->name, sql);
    (void)clock_gettime(CLOCK_MONOTONIC, &end);
    return (double)(end.tv_sec - begin.tv_sec) * 1e3 + (double)(end.tv_nsec - begin.tv_nsec) / 1e6;
}

static int compare_times(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

static void measure_times(struct engine *engines, int count, int figure)
{
    static double times[2][ROUNDS];

    for (int round = 0; round < ROUNDS; round++)
        for (int i = 0; i < count; i++)
            times[i][round] = figure == CREATE_MS
                                  ? time_cycle(&engines[i], round, create_sql)
                                  : time_cycle(&engines[i], 0, "INSERT INTO t VALUES(1)");
    for (int i = 0; i < count; i++) {
        qsort(times[i], ROUNDS, sizeof times[i][0], compare_times);
        engines[i].figures[figure] = times[i][ROUNDS / 2];
    }
}

static int take_number(void *context, int count, char **values, char **names)
{
    (void)names;
    *(long *)context = count == 1 && values[0] ? strtol(values[0], NULL, 10) : -1;
    return 0;
}

static void check_rows(const struct engine *engine)
{
    void *db = open_and_run(engine, "timed", 0, "");
    long sum = 0;

    if (!db || engine->exec(db, "SELECT sum(a) FROM t", take_number, &sum, NULL) != 0 ||
        sum != ROUNDS + 1)
        die(engine->name, "rows are missing");
    (void)engine->close(db);
}

static void print_table(const struct engine *engines, int count)
{
    static const struct { const char *label, *goal; int decimals; } rows[FIGURES] = {
        {"address space, MB", "", 2},
        {"resident memory, MB", "≤ 1, target 0.3", 2},
        {"idle threads", "target 0", 2},
        {"idle wake-ups a second", "0", 2},
        {"open of 200 under `ulimit -v` of 1 GB", "200", 0},
        {"open of 200 under `ulimit -v` of 256 MB", "target 200", 0},
        {"open, insert, close, ms", "ratio ≤ 2.5, target 1", 2},
        {"create, insert, close, ms", "", 2}};

    puts("| per small database | sdb | SQLite | ratio | goal |\n|---|--:|--:|--:|---|");
    for (int i = 0; i < FIGURES; i++) {
        const double ours = engines[0].figures[i], theirs = engines[1].figures[i];

        printf("| %s | %.*f | ", rows[i].label, rows[i].decimals, ours);
        if (count < 2) printf("skipped | | ");
        else if (i >= THREADS && i < REOPEN_MS) printf("%.*f | | ", rows[i].decimals, theirs);
        else printf("%.*f | %.2f | ", rows[i].decimals, theirs, ours / theirs);
        printf("%s |\n", rows[i].goal);
    }
}

int main(int argc, char **argv)
{
    struct engine engines[2] = {{.name = "sdb"}, {.name = "sqlite"}};
    int count;

    if (argc != 4) die("usage", "footprint_bench FOLDER LIBSDB_SQLITE3 LIBSQLITE3");
    if (!load(&engines[0], argv[2])) die("dlopen", dlerror());
    count = load(&engines[1], argv[3]) ? 2 : 1;
    if (chdir(argv[1]) != 0) die(argv[1], "is not a folder");
    for (int i = 0; i < count; i++) {
        in_child(&engines[i], measure_idle);
        in_child(&engines[i], measure_1g);
        in_child(&engines[i], measure_256m);
    }
    measure_times(engines, count, CREATE_MS);
    measure_times(engines, count, REOPEN_MS);
    for (int i = 0; i < count; i++) check_rows(&engines[i]);
    print_table(engines, count);
    return 0;
}
