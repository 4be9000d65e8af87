/* SPDX-License-Identifier: Apache-2.0 */
/* A backup tool compares a tree of files with its catalog, in one transaction for each run. It
 * records new and changed files with their hashes, and removes the files that are gone. */
#include "bench/everyday/c/c_harness.h"

enum { RUNS = 5, FOLDERS = 600, FILES_IN_FOLDER = 30 };

struct catalog {
    sqlite3_stmt *find, *add, *change, *mark, *add_content;
};

static void visit_file(const struct catalog *catalog, int generation, int folder, int file)
{
    /* One file in 10 changes between runs, and one in 40 is missing from a run. */
    int number = folder * FILES_IN_FOLDER + file;
    int modified = 1700000000 + (number + generation) / 10;
    if ((number + generation) % 40 == 0)
        return;
    char name[40];
    sqlite3_snprintf(sizeof name, name, "%s.dat", word_for(number * 7).text);
    int64_t id = -1;
    bool is_changed = true;
    bind_values(catalog->find, "it", folder, name);
    while (next_row(catalog->find)) {
        id = sqlite3_column_int64(catalog->find, 0);
        is_changed = sqlite3_column_int(catalog->find, 1) != modified;
    }
    if (!is_changed) {
        run(catalog->mark, "il", generation, id);
        return;
    }
    unsigned char hash[32];
    int size = random_skewed(4000000);
    random_bytes(hash, sizeof hash);
    run(catalog->add_content, "bii", hash, (int)sizeof hash, size, generation);
    if (id < 0)
        run(catalog->add, "itiibi", folder, name, modified, size, hash, (int)sizeof hash,
            generation);
    else
        run(catalog->change, "iibil", modified, size, hash, (int)sizeof hash, generation, id);
}

static void back_up(const char *path, int generation)
{
    sqlite3 *db = open_database(path);
    exec(db, "BEGIN;"
             "CREATE TABLE IF NOT EXISTS folder(id INTEGER PRIMARY KEY, parent INTEGER, name TEXT);"
             "CREATE INDEX IF NOT EXISTS folder_parent ON folder(parent);"
             "CREATE TABLE IF NOT EXISTS file(id INTEGER PRIMARY KEY, folder INTEGER, name TEXT,"
             "  modified INTEGER, size INTEGER, hash BLOB, seen INTEGER, UNIQUE (folder, name));"
             "CREATE TABLE IF NOT EXISTS content(hash BLOB PRIMARY KEY, size INTEGER,"
             "  volume INTEGER) WITHOUT ROWID");
    struct catalog catalog = {
        prepare(db, "SELECT id, modified FROM file WHERE folder = ? AND name = ?"),
        prepare(db, "INSERT INTO file VALUES (NULL, ?, ?, ?, ?, ?, ?)"),
        prepare(db, "UPDATE file SET modified = ?, size = ?, hash = ?, seen = ? WHERE id = ?"),
        prepare(db, "UPDATE file SET seen = ? WHERE id = ?"),
        prepare(db, "INSERT OR IGNORE INTO content VALUES (?, ?, ?)"),
    };
    sqlite3_stmt *add_folder = prepare(db, "INSERT OR IGNORE INTO folder VALUES (?, ?, ?)");
    for (int folder = 1; folder <= FOLDERS; folder++) {
        run(add_folder, "iit", folder, folder / 5, word_for(folder).text);
        for (int file = 0; file < FILES_IN_FOLDER; file++)
            visit_file(&catalog, generation, folder, file);
    }
    exec(db, "DELETE FROM file WHERE seen < %d; SELECT changes(); COMMIT", generation);
    exec(db, "WITH RECURSIVE tree(id, path) AS (SELECT id, name FROM folder WHERE parent = 0"
             "  UNION ALL SELECT f.id, path || '/' || name FROM folder f"
             "  JOIN tree ON f.parent = tree.id)"
             "SELECT path, sum(size) FROM tree JOIN file ON file.folder = tree.id GROUP BY path"
             "  ORDER BY 2 DESC, 1 LIMIT 10;"
             "SELECT count(*), sum(size) FROM content WHERE volume = %d", generation);
    close_database(db);
}

void run_backup_catalog(const char *path)
{
    for (int generation = 1; generation <= RUNS; generation++)
        back_up(path, generation);
}
