/* SPDX-License-Identifier: Apache-2.0 */
/* Double-entry bookkeeping. Foreign keys tie postings to entries and accounts, triggers keep the
 * balances and an audit trail, and deleting an entry cascades. */
#include "bench/everyday/c/c_harness.h"

enum { ACCOUNTS = 500, DAYS = 120, ENTRIES_IN_DAY = 150 };

static const char schema[] =
    "PRAGMA journal_mode = WAL; PRAGMA foreign_keys = ON; BEGIN;"
    "CREATE TABLE account(id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE,"
    "  balance INTEGER NOT NULL DEFAULT 0);"
    "CREATE TABLE entry(id INTEGER PRIMARY KEY, day INTEGER NOT NULL, memo TEXT);"
    "CREATE TABLE posting(id INTEGER PRIMARY KEY,"
    "  entry INTEGER NOT NULL REFERENCES entry ON DELETE CASCADE,"
    "  account INTEGER NOT NULL REFERENCES account, cents INTEGER NOT NULL CHECK (cents <> 0));"
    "CREATE INDEX posting_entry ON posting(entry);"
    "CREATE INDEX posting_account ON posting(account);"
    "CREATE TABLE audit(id INTEGER PRIMARY KEY, entry INTEGER, action TEXT, memo TEXT);"
    "CREATE TRIGGER post AFTER INSERT ON posting BEGIN"
    "  UPDATE account SET balance = balance + new.cents WHERE id = new.account; END;"
    "CREATE TRIGGER unpost AFTER DELETE ON posting BEGIN"
    "  UPDATE account SET balance = balance - old.cents WHERE id = old.account; END;"
    "CREATE TRIGGER audit_edit AFTER UPDATE OF memo ON entry BEGIN"
    "  INSERT INTO audit(entry, action, memo) VALUES (old.id, 'edit', old.memo); END;"
    "CREATE TRIGGER audit_void AFTER DELETE ON entry BEGIN"
    "  INSERT INTO audit(entry, action, memo) VALUES (old.id, 'void', old.memo); END";

void run_ledger(const char *path)
{
    sqlite3 *db = open_database(path);
    exec(db, schema);
    sqlite3_stmt *add_account = prepare(db, "INSERT INTO account(id, name) VALUES (?, ?)");
    for (int id = 0; id < ACCOUNTS; id++)
        run(add_account, "it", id, word_for(id).text);
    exec(db, "COMMIT");

    sqlite3_stmt *add_entry = prepare(db, "INSERT INTO entry(day, memo) VALUES (?, ?)");
    sqlite3_stmt *post = prepare(db, "INSERT INTO posting(entry, account, cents) VALUES (?, ?, ?)");
    sqlite3_stmt *edit = prepare(db, "UPDATE entry SET memo = memo || ' (checked)' WHERE id = ?");
    sqlite3_stmt *void_entry = prepare(db, "DELETE FROM entry WHERE id = ?");
    sqlite3_stmt *balance = prepare(db, "SELECT balance FROM account WHERE id = ?");
    sqlite3_stmt *recent = prepare(db, "SELECT day, memo, cents FROM posting"
                                       " JOIN entry ON entry.id = posting.entry"
                                       " WHERE account = ? ORDER BY posting.id DESC LIMIT 25");
    for (int day = 0; day < DAYS; day++) {
        int64_t entry = 0;
        exec(db, "BEGIN");
        for (int i = 0; i < ENTRIES_IN_DAY; i++) {
            int payer = random_skewed(ACCOUNTS), total = 0;
            lookup(balance, "i", payer);
            run(add_entry, "it", day, word_for(random_below(5000)).text);
            entry = sqlite3_last_insert_rowid(db);
            for (int splits = 1 + random_skewed(4); splits > 0; splits--) {
                int cents = 1 + random_skewed(500000);
                run(post, "lii", entry, random_below(ACCOUNTS), cents);
                total += cents;
            }
            run(post, "lii", entry, payer, -total);
        }
        for (int i = 0; i < ENTRIES_IN_DAY / 10; i++)
            run(i % 3 ? edit : void_entry, "l", entry - random_skewed((int)entry));
        exec(db, "COMMIT");
        for (int i = 0; i < 5; i++)
            run(recent, "i", random_skewed(ACCOUNTS));
    }
    exec(db, "SELECT name, balance, (SELECT sum(cents) FROM posting WHERE account = account.id)"
             "  FROM account ORDER BY name;"
             "SELECT action, count(*) FROM audit GROUP BY action ORDER BY action");
    close_database(db);
}
