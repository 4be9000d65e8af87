/* SPDX-License-Identifier: Apache-2.0 */
/* A monitoring agent adds samples to a row for each series and minute, keeps each series' latest
 * value, draws charts, and rolls old minutes up into hours. */
#include "bench/everyday/c/c_harness.h"

enum { SERIES = 200, FLUSHES = 360, SECONDS_IN_FLUSH = 30, SAMPLES_IN_FLUSH = 250 };

void run_metrics(const char *path)
{
    sqlite3 *db = open_database(path);
    exec(db, "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;"
             "CREATE TABLE latest(name TEXT PRIMARY KEY, time INTEGER, value REAL);"
             "CREATE TABLE minute(series INTEGER, start INTEGER, samples INTEGER, total REAL,"
             "  peak REAL, PRIMARY KEY (series, start)) WITHOUT ROWID;"
             "CREATE TABLE hour(series INTEGER, start INTEGER, samples INTEGER, total REAL,"
             "  peak REAL, PRIMARY KEY (series, start)) WITHOUT ROWID");
    sqlite3_stmt *add = prepare(db,
        "INSERT INTO minute VALUES (?1, ?2 / 60 * 60, 1, ?3, ?3) ON CONFLICT (series, start)"
        " DO UPDATE SET samples = samples + 1, total = total + excluded.total,"
        " peak = max(peak, excluded.peak)");
    sqlite3_stmt *set_latest = prepare(db,
        "INSERT INTO latest VALUES (?, ?, ?) ON CONFLICT (name)"
        " DO UPDATE SET time = excluded.time, value = excluded.value WHERE excluded.time >= time");
    sqlite3_stmt *chart = prepare(db, "SELECT start, total / samples, peak FROM minute"
                                      " WHERE series = ? AND start >= ? ORDER BY start");
    sqlite3_stmt *roll_up = prepare(db,
        "INSERT INTO hour SELECT series, start / 3600 * 3600, sum(samples), sum(total), max(peak)"
        " FROM minute WHERE start < ? GROUP BY 1, 2 ON CONFLICT (series, start)"
        " DO UPDATE SET samples = samples + excluded.samples, total = total + excluded.total,"
        " peak = max(peak, excluded.peak)");
    sqlite3_stmt *expire = prepare(db, "DELETE FROM minute WHERE start < ?");
    for (int flush = 0; flush < FLUSHES; flush++) {
        int now = flush * SECONDS_IN_FLUSH;
        exec(db, "BEGIN");
        for (int i = 0; i < SAMPLES_IN_FLUSH; i++) {
            int series = random_below(SERIES), time = now + random_below(SECONDS_IN_FLUSH);
            /* Sums of quarters are exact in any order. */
            double value = random_skewed(40000) / 4.0;
            run(add, "iid", series, time, value);
            run(set_latest, "tid", word_for(series).text, time, value);
        }
        if (now % 900 == 0) {
            run(roll_up, "i", now - 3600);
            run(expire, "i", now - 3600);
        }
        exec(db, "COMMIT");
        for (int i = 0; i < 4; i++)
            run(chart, "ii", random_skewed(SERIES), now - 1800);
    }
    exec(db, "SELECT * FROM hour ORDER BY series, start; SELECT * FROM latest ORDER BY name");
    close_database(db);
}
