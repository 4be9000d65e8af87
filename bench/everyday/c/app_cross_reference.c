/* SPDX-License-Identifier: Apache-2.0 */
/* An editor keeps the symbols of a project in an in-memory database. It indexes every file,
 * answers queries, and indexes a file again when it is saved. */
#include "bench/everyday/c/c_harness.h"

enum { FILES = 300, NAMES = 6000, USES_IN_FILE = 100, ACTIONS = 8000 };

struct indexer {
    sqlite3 *db;
    sqlite3_stmt *find_symbol, *add_symbol, *add_use, *forget_uses, *touch_file;
};

static void index_file(const struct indexer *indexer, int file)
{
    exec(indexer->db, "BEGIN");
    run(indexer->forget_uses, "i", file);
    for (int line = 1; line <= USES_IN_FILE; line++) {
        word name = word_for(random_below(2) ? random_below(NAMES) : file * 20 + random_below(20));
        int64_t symbol = lookup(indexer->find_symbol, "t", name.text);
        if (symbol < 0) {
            run(indexer->add_symbol, "tiii", name.text, random_below(4), file, line);
            symbol = sqlite3_last_insert_rowid(indexer->db);
        }
        run(indexer->add_use, "liii", symbol, file, line, random_below(80));
    }
    run(indexer->touch_file, "i", file);
    exec(indexer->db, "COMMIT");
}

void run_cross_reference(const char *path)
{
    (void)path;
    sqlite3 *db = open_database(":memory:");
    exec(db, "CREATE TABLE file(id INTEGER PRIMARY KEY, path TEXT, version INTEGER DEFAULT 0);"
             "CREATE TABLE symbol(id INTEGER PRIMARY KEY, name TEXT UNIQUE, kind INTEGER,"
             "  file INTEGER, line INTEGER, visits INTEGER DEFAULT 0);"
             "CREATE TABLE use(symbol INTEGER, file INTEGER, line INTEGER, col INTEGER);"
             "CREATE INDEX use_symbol ON use(symbol); CREATE INDEX use_place ON use(file, line)");
    struct indexer indexer = {
        db,
        prepare(db, "SELECT id FROM symbol WHERE name = ?"),
        prepare(db, "INSERT INTO symbol(name, kind, file, line) VALUES (?, ?, ?, ?)"),
        prepare(db, "INSERT INTO use VALUES (?, ?, ?, ?)"),
        prepare(db, "DELETE FROM use WHERE file = ?"),
        prepare(db, "UPDATE file SET version = version + 1 WHERE id = ?"),
    };
    sqlite3_stmt *add_file = prepare(db, "INSERT INTO file(id, path) VALUES (?, 'src/' || ?)");
    for (int file = 0; file < FILES; file++) {
        run(add_file, "it", file, word_for(file).text);
        index_file(&indexer, file);
    }
    sqlite3_stmt *at_cursor = prepare(db, "SELECT symbol FROM use WHERE file = ? AND line = ?");
    sqlite3_stmt *definition = prepare(db, "SELECT file, line, name FROM symbol WHERE id = ?");
    sqlite3_stmt *visit = prepare(db, "UPDATE symbol SET visits = visits + 1 WHERE id = ?");
    sqlite3_stmt *uses = prepare(db, "SELECT path, line FROM use JOIN file ON file.id = use.file"
                                     " WHERE symbol = ? ORDER BY path, line");
    sqlite3_stmt *complete = prepare(db, "SELECT name, kind FROM symbol WHERE name >= ?"
                                         " ORDER BY name LIMIT 10");
    for (int action = 0; action < ACTIONS; action++) {
        int file = random_skewed(FILES);
        int64_t symbol = lookup(at_cursor, "ii", file, 1 + random_below(USES_IN_FILE));
        lookup(definition, "l", symbol);
        run(visit, "l", symbol);
        if (action % 4 == 0)
            run(uses, "l", symbol);
        if (action % 2 == 0)
            run(complete, "t", word_for(random_below(NAMES)).text);
        if (action % 50 == 0)
            index_file(&indexer, file);
    }
    exec(db, "SELECT name, visits FROM symbol ORDER BY visits DESC, name LIMIT 20");
    close_database(db);
}
