/* SPDX-License-Identifier: Apache-2.0 */
/* A map viewer caches image tiles while its user pans and zooms. It stores the missing tiles of a
 * view in one transaction, and evicts the least recently used ones. */
#include "bench/everyday/c/c_harness.h"

enum { SESSIONS = 3, VIEWS = 250, COLUMNS = 5, ROWS = 4, MAX_TILES = 1200, MAX_BYTES = 40000 };

struct view {
    int zoom, x, y, time;
};

static void move(struct view *view)
{
    if (random_below(12) == 0)
        view->zoom = 10 + random_below(4);
    view->x += random_below(5) - 2;
    view->y += random_below(3) - 1;
    view->time++;
}

static void run_session(const char *path, struct view *view)
{
    static unsigned char image[MAX_BYTES];
    sqlite3 *db = open_database(path);
    exec(db, "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;"
             "CREATE TABLE IF NOT EXISTS tile(id INTEGER PRIMARY KEY, zoom INTEGER, x INTEGER,"
             "  y INTEGER, image BLOB NOT NULL, UNIQUE (zoom, x, y));"
             "CREATE TABLE IF NOT EXISTS usage(tile INTEGER PRIMARY KEY, time INTEGER NOT NULL)");
    sqlite3_stmt *get = prepare(db, "SELECT id, image FROM tile"
                                    " WHERE zoom = ? AND x = ? AND y = ?");
    sqlite3_stmt *put = prepare(db, "INSERT INTO tile(zoom, x, y, image) VALUES (?, ?, ?, ?)");
    sqlite3_stmt *touch = prepare(db, "REPLACE INTO usage VALUES (?, ?)");
    for (int i = 0; i < VIEWS; i++) {
        move(view);
        exec(db, "BEGIN");
        for (int tile = 0; tile < COLUMNS * ROWS; tile++) {
            int x = view->x + tile % COLUMNS, y = view->y + tile / COLUMNS;
            int64_t id = lookup(get, "iii", view->zoom, x, y);
            if (id < 0) {
                int size = 2000 + random_below(MAX_BYTES - 2000);
                random_bytes(image, (size_t)size);
                run(put, "iiib", view->zoom, x, y, image, size);
                id = sqlite3_last_insert_rowid(db);
            }
            run(touch, "li", id, view->time);
        }
        if (i % 50 == 49)
            exec(db, "DELETE FROM tile WHERE id IN"
                     "  (SELECT tile FROM usage ORDER BY time DESC, tile LIMIT -1 OFFSET %d);"
                     "DELETE FROM usage WHERE tile NOT IN (SELECT id FROM tile)", MAX_TILES);
        exec(db, "COMMIT");
    }
    exec(db, "SELECT zoom, count(*), sum(length(image)) FROM tile GROUP BY zoom ORDER BY zoom");
    close_database(db);
}

void run_tile_cache(const char *path)
{
    struct view view = {12, 2000, 1300, 0};
    for (int session = 0; session < SESSIONS; session++)
        run_session(path, &view);
}
