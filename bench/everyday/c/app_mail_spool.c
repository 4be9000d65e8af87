/* SPDX-License-Identifier: Apache-2.0 */
/* A mail relay queues messages on one connection, and delivers them on another. A delivery claims
 * the next message that is due. A failed one is tried again later, at most three times. */
#include "bench/everyday/c/c_harness.h"

enum { TICKS = 500, MAX_ARRIVALS = 12, MAX_ATTEMPTS = 3 };

struct courier {
    sqlite3 *db;
    sqlite3_stmt *next, *claim, *message, *postpone, *remove, *log;
};

static sqlite3 *open_spool(const char *path)
{
    sqlite3 *db = open_database(path);
    sqlite3_busy_timeout(db, 5000);
    exec(db, "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;"
             "CREATE TABLE IF NOT EXISTS spool(id INTEGER PRIMARY KEY AUTOINCREMENT,"
             "  state TEXT NOT NULL DEFAULT 'ready', due INTEGER NOT NULL,"
             "  attempts INTEGER NOT NULL DEFAULT 0, recipient TEXT NOT NULL, body TEXT NOT NULL);"
             "CREATE INDEX IF NOT EXISTS spool_due ON spool(state, due);"
             "CREATE TABLE IF NOT EXISTS delivery(message INTEGER, time INTEGER, result TEXT)");
    return db;
}

/* Returns false if no message is due. */
static bool deliver_one(const struct courier *courier, int now)
{
    exec(courier->db, "BEGIN IMMEDIATE");
    int64_t id = lookup(courier->next, "i", now);
    if (id >= 0)
        run(courier->claim, "l", id);
    exec(courier->db, "COMMIT");
    if (id < 0)
        return false;
    int64_t attempts = lookup(courier->message, "l", id);
    bool is_sent = random_below(8) != 0;
    if (!is_sent && attempts < MAX_ATTEMPTS) {
        run(courier->postpone, "ll", now + 20 * attempts, id);
        return true;
    }
    exec(courier->db, "BEGIN IMMEDIATE");
    run(courier->log, "lit", id, now, is_sent ? "sent" : "bounced");
    run(courier->remove, "l", id);
    exec(courier->db, "COMMIT");
    return true;
}

void run_mail_spool(const char *path)
{
    sqlite3 *receiver = open_spool(path), *db = open_spool(path);
    sqlite3_stmt *enqueue = prepare(receiver, "INSERT INTO spool(due, recipient, body)"
                                              " VALUES (?, ? || '@example.org', ?)");
    sqlite3_stmt *backlog = prepare(receiver, "SELECT count(*) FROM spool WHERE state = 'ready'");
    struct courier courier = {
        db,
        prepare(db, "SELECT id FROM spool WHERE state = 'ready' AND due <= ?"
                    " ORDER BY due, id LIMIT 1"),
        prepare(db, "UPDATE spool SET state = 'sending', attempts = attempts + 1 WHERE id = ?"),
        prepare(db, "SELECT attempts, recipient, body FROM spool WHERE id = ?"),
        prepare(db, "UPDATE spool SET state = 'ready', due = ? WHERE id = ?"),
        prepare(db, "DELETE FROM spool WHERE id = ?"),
        prepare(db, "INSERT INTO delivery VALUES (?, ?, ?)"),
    };
    for (int now = 0; now < TICKS; now++) {
        for (int left = random_below(MAX_ARRIVALS + 1); left > 0; left--) {
            char body[1024];
            word name = word_for(random_skewed(2000));
            sqlite3_snprintf(sizeof body, body, "Subject: order %d\n\nDear %s,\n%.*c", now,
                             name.text, 100 + random_below(700), '-');
            run(enqueue, "itt", now, name.text, body);
        }
        for (int i = 0; i < 7 && deliver_one(&courier, now); i++)
            continue;
        if (now % 10 == 0)
            lookup(backlog, "");
    }
    exec(db, "SELECT result, count(*), sum(message) FROM delivery GROUP BY result ORDER BY result");
    close_database(receiver);
    close_database(db);
}
