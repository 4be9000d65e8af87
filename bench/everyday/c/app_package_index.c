/* SPDX-License-Identifier: Apache-2.0 */
/* A package manager imports an index once. Each later command opens the file and resolves
 * dependencies with many small reads, outside any transaction. */
#include "bench/everyday/c/c_harness.h"

enum { PACKAGES = 8000, COMMANDS = 8, REQUESTS = 120, MAX_DEPTH = 3 };

static void import_index(const char *path)
{
    sqlite3 *db = open_database(path);
    exec(db, "BEGIN;"
             "CREATE TABLE package(id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE,"
             "  version TEXT NOT NULL, size INTEGER NOT NULL, summary TEXT);"
             "CREATE TABLE dependency(package INTEGER NOT NULL, name TEXT NOT NULL);"
             "CREATE INDEX dependency_package ON dependency(package);"
             "CREATE TABLE setting(key TEXT PRIMARY KEY, value);"
             "INSERT INTO setting VALUES ('architecture', 'amd64'), ('recommends', 1);"
             "PRAGMA user_version = 3");
    sqlite3_stmt *add_package = prepare(db, "INSERT INTO package VALUES (?, ?, ?, ?, ?)");
    sqlite3_stmt *add_dependency = prepare(db, "INSERT INTO dependency VALUES (?, ?)");
    for (int id = 1; id <= PACKAGES; id++) {
        char version[32], summary[128];
        sqlite3_snprintf(sizeof version, version, "%d.%d-%d", id % 7, id % 23, id % 3);
        sqlite3_snprintf(sizeof summary, summary, "library and tools for working with %s files",
                         word_for(random_below(500)).text);
        run(add_package, "ittit", id, word_for(id).text, version, random_skewed(9000000), summary);
        for (int left = random_below(6); left > 0 && id > 1; left--)
            run(add_dependency, "it", id, word_for(1 + random_skewed(id - 1)).text);
    }
    exec(db, "COMMIT");
    close_database(db);
}

struct resolver {
    sqlite3_stmt *by_name, *details, *dependencies;
};

static void resolve(const struct resolver *resolver, const char *name, int depth)
{
    int64_t id = lookup(resolver->by_name, "t", name);
    if (id < 0)
        return;
    lookup(resolver->details, "l", id);
    if (depth == MAX_DEPTH)
        return;
    word names[8];
    int count = 0;
    bind_values(resolver->dependencies, "l", id);
    while (next_row(resolver->dependencies))
        sqlite3_snprintf(sizeof names->text, names[count++].text, "%s",
                         sqlite3_column_text(resolver->dependencies, 0));
    for (int i = 0; i < count; i++)
        resolve(resolver, names[i].text, depth + 1);
}

void run_package_index(const char *path)
{
    import_index(path);
    for (int command = 0; command < COMMANDS; command++) {
        sqlite3 *db = open_database(path);
        exec(db, "PRAGMA user_version; SELECT value FROM setting WHERE key = 'architecture'");
        struct resolver resolver = {
            prepare(db, "SELECT id FROM package WHERE name = ?"),
            prepare(db, "SELECT size, version, summary FROM package WHERE id = ?"),
            prepare(db, "SELECT name FROM dependency WHERE package = ? ORDER BY rowid"),
        };
        for (int i = 0; i < REQUESTS; i++)
            resolve(&resolver, word_for(1 + random_below(PACKAGES + 200)).text, 0);
        exec(db, "SELECT name, version FROM package WHERE name GLOB '%q*' ORDER BY name LIMIT 20",
             word_for(command).text);
        close_database(db);
    }
}
