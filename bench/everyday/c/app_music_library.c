/* SPDX-License-Identifier: Apache-2.0 */
/* A music player scans a collection, and then shows its pages: an artist, an album, a playlist,
 * a search and the charts. Playing a track updates its counter. */
#include "bench/everyday/c/c_harness.h"

enum { ARTISTS = 400, ALBUMS = 1500, TRACKS_IN_ALBUM = 12, PLAYLISTS = 40, PAGES = 2500 };
enum { TRACKS = ALBUMS * TRACKS_IN_ALBUM };

static void scan_collection(sqlite3 *db)
{
    exec(db, "BEGIN;"
             "CREATE TABLE artist(id INTEGER PRIMARY KEY, name TEXT UNIQUE COLLATE NOCASE);"
             "CREATE TABLE album(id INTEGER PRIMARY KEY, artist INTEGER, title TEXT, year INTEGER);"
             "CREATE TABLE track(id INTEGER PRIMARY KEY, album INTEGER, number INTEGER, title TEXT,"
             "  seconds INTEGER, plays INTEGER DEFAULT 0);"
             "CREATE TABLE listed(playlist INTEGER, position INTEGER, track INTEGER,"
             "  PRIMARY KEY (playlist, position));"
             "CREATE INDEX album_artist ON album(artist);"
             "CREATE INDEX track_album ON track(album, number)");
    sqlite3_stmt *add_artist = prepare(db, "INSERT OR IGNORE INTO artist(name) VALUES (?)");
    sqlite3_stmt *add_album = prepare(db, "INSERT INTO album SELECT ?, id, ?, ? FROM artist"
                                          " WHERE name = ?");
    sqlite3_stmt *add_track = prepare(db, "INSERT INTO track(album, number, title, seconds)"
                                          " VALUES (?, ?, ?, ?)");
    sqlite3_stmt *list = prepare(db, "INSERT INTO listed VALUES (?, ?, ?)");
    for (int album = 0; album < ALBUMS; album++) {
        word artist = word_for(random_below(ARTISTS));
        run(add_artist, "t", artist.text);
        run(add_album, "itit", album, word_for(album).text, 1960 + random_below(60), artist.text);
        for (int number = 1; number <= TRACKS_IN_ALBUM; number++) {
            char title[64];
            word first = word_for(random_skewed(3000)), second = word_for(random_below(3000));
            sqlite3_snprintf(sizeof title, title, "%s of the %s", first.text, second.text);
            run(add_track, "iiti", album, number, title, 90 + random_below(400));
        }
    }
    for (int i = 0; i < PLAYLISTS * 50; i++)
        run(list, "iii", i / 50, i % 50, 1 + random_below(TRACKS));
    exec(db, "COMMIT; ANALYZE");
}

#define TRACKS_WITH_ARTISTS \
    " track t JOIN album b ON b.id = t.album JOIN artist a ON a.id = b.artist "

void run_music_library(const char *path)
{
    sqlite3 *db = open_database(path);
    exec(db, "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL");
    scan_collection(db);
    sqlite3_stmt *artist = prepare(db,
        "SELECT b.title, b.year, count(t.id), sum(t.seconds) FROM artist a"
        " JOIN album b ON b.artist = a.id LEFT JOIN track t ON t.album = b.id WHERE a.name = ?"
        " GROUP BY b.id ORDER BY b.year, b.id");
    sqlite3_stmt *album = prepare(db, "SELECT t.number, t.title, t.seconds, b.title, a.name FROM"
                                      TRACKS_WITH_ARTISTS "WHERE b.id = ? ORDER BY t.number");
    sqlite3_stmt *playlist = prepare(db,
        "SELECT t.title, b.title, a.name FROM" TRACKS_WITH_ARTISTS
        "JOIN listed l ON l.track = t.id WHERE l.playlist = ? ORDER BY l.position");
    sqlite3_stmt *search = prepare(db,
        "SELECT t.title, a.name FROM" TRACKS_WITH_ARTISTS
        "WHERE t.title LIKE '%' || ? || '%' ORDER BY t.title, t.id LIMIT 30");
    sqlite3_stmt *charts = prepare(db, "SELECT a.name, sum(t.plays) FROM" TRACKS_WITH_ARTISTS
                                       "GROUP BY a.id ORDER BY 2 DESC, 1 LIMIT 10");
    sqlite3_stmt *now_playing = prepare(db, "SELECT t.seconds, t.title, b.title, a.name FROM"
                                            TRACKS_WITH_ARTISTS "WHERE t.id = ?");
    sqlite3_stmt *play = prepare(db, "UPDATE track SET plays = plays + 1 WHERE id = ?");
    for (int page = 0; page < PAGES; page++) {
        int track = 1 + random_skewed(TRACKS);
        run(artist, "t", word_for(random_below(ARTISTS)).text);
        run(album, "i", random_below(ALBUMS));
        lookup(now_playing, "i", track);
        if (page % 2 == 0)
            run(play, "i", track);
        if (page % 4 == 0)
            run(playlist, "i", random_below(PLAYLISTS));
        if (page % 100 == 0)
            run(search, "t", word_for(random_below(3000)).text);
        if (page % 500 == 0)
            run(charts, "");
    }
    close_database(db);
}
