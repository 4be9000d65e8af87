/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_key.c: sqlite3_key, sqlite3_rekey and their pragmas.
 *
 * sdb needs the key to open a file, but a program for SQLCipher gives it afterwards. Until then,
 * the connection has a placeholder in memory, on which every statement fails with SQLITE_NOTADB. As
 * in SQLCipher, a wrong key is reported by the first statement. A new file has already been created
 * as a plain database when its key comes, and is then encrypted (shim_new_file.c).
 */
#include "sql-lite-frontend/sqlite3/shim_key.h"

#include <sdb/backup.h>
#include <sdb/convert.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/sqlite3/bridge.h"
#include "sql-lite-frontend/sqlite3/shim_reader.h"

/* Keeps the connection's last message as the reason why its statements fail. */
static int note_lock(sqlite3 *db)
{
    free(db->database->lock_reason);
    db->database->lock_reason = strdup(db->message);
    return shim_note(db, db->database->lock_reason ? SDB_OK : SDB_NOMEM);
}

static int fail_locked(sqlite3 *db)
{
    const char *reason = db->database->lock_reason;

    return shim_fail(db, SQLITE_NOTADB, reason ? reason : sqlite3_errstr(SQLITE_NOTADB));
}

/* After an error, the connection keeps its placeholder. */
static int unlock_connection(sqlite3 *db)
{
    const struct place place = {.name = db->filename, .readonly = db->readonly, .must_exist = true,
                                .skips_log = db->flags & BRIDGE_OPEN_NO_LOG, .key = db->key};

    return shim_reopen(db, &place);
}

int bridge_check_unlocked(sqlite3 *db)
{
    if (db->reader) return SQLITE_OK; /* on a placeholder, its calls need the main connection */
    if (db->database->is_evicted) return unlock_connection(db);
    return db->database->is_placeholder ? fail_locked(db) : SQLITE_OK;
}

int shim_open_locked(sqlite3 *db, const struct place *place, int code)
{
    if (code != SQLITE_NOTADB || !sdb_file_is_encrypted(place->name)) return code;
    code = shim_find_database(db, &(struct place){.memory = true}, &db->database);
    if (code != SQLITE_OK) return code;
    db->database->is_placeholder = true;
    db->database->name = shim_resolve_path(place->name);
    if (!db->database->name) return shim_note(db, SDB_NOMEM);
    (void)shim_failf(db, SQLITE_NOTADB, "%s: %s", sqlite3_errstr(SQLITE_NOTADB),
                     place->key ? "wrong encryption key" : "it is encrypted, and no key was given");
    return note_lock(db);
}

/* ---- keys --------------------------------------------------------------------------------- */

int shim_use_placeholder(sqlite3 *db)
{
    int code;

    if (db->database->is_placeholder) return SQLITE_OK;
    code = shim_reopen(db, &(struct place){.memory = true});
    if (code != SQLITE_OK) return code;
    db->database->is_placeholder = true;
    shim_readers_evict(db);
    return SQLITE_OK;
}

sdb_status shim_rekey_file(const char *path, const sdb_encryption_key *from,
                           const sdb_encryption_key *to, unsigned flags)
{
    sdb_options options = SDB_OPTIONS_INIT;

    options.flags = SDB_OPEN_SQLITE_NAMES | SDB_OPEN_EMPTY_OK;
    options.encryption_key = from;
    return sdb_rekey(path, &options, to, flags, NULL, NULL);
}

static bool has_no_commit(sdb_db *handle)
{
    sdb_stats stats = {.size = sizeof stats};

    return sdb_stat(handle, &stats) == SDB_OK && stats.commit_sequence == 0;
}

static bool is_new_and_plain(const sqlite3 *db)
{
    const struct database *d = db->database;

    return !d->is_placeholder && !d->readonly && !db->readonly && !sdb_is_encrypted(d->db) &&
           has_no_commit(d->db);
}

static bool is_in_memory(const sqlite3 *db)
{
    return !db->database->is_placeholder && strcmp(sdb_path(db->database->db), ":memory:") == 0;
}

/* Replaces a named, empty database in memory that has no other connection by an encrypted one. */
static int encrypt_shared_memory(sqlite3 *db, const sdb_encryption_key *key)
{
    /* If another thread creates it meanwhile, the key is checked like one in a URI. */
    const struct place place = {
        .name = shim_uri_name(db->database->name + strlen(MEMORY_NAME_PREFIX), db->filename),
        .memory = true, .joined = true, .has_uri_key = true, .key = key};
    int code = place.name ? shim_use_placeholder(db) : shim_note(db, SDB_NOMEM);

    if (code == SQLITE_OK) code = shim_reopen(db, &place);
    free(place.name);
    return code;
}

/* A new database in memory is encrypted, so that its copies are. */
static int use_key_in_memory(sqlite3 *db, const sdb_encryption_key *key)
{
    const struct database *d = db->database;

    if (sdb_is_encrypted(d->db)) return shim_note(db, sdb_encryption_key_check(d->db, key));
    if (!has_no_commit(d->db) || (d->name && d->uses > 1))
        return shim_fail(db, SQLITE_ERROR, "the database in memory is already in use, and cannot "
                         "be encrypted; give the key first, on its first connection");
    return d->name ? encrypt_shared_memory(db, key)
                   : shim_reopen(db, &(struct place){.memory = true, .key = key});
}

/* Takes `key` over. */
static int use_key(sqlite3 *db, sdb_encryption_key *key)
{
    const bool is_new = is_new_and_plain(db) || (db->database->is_evicted && !db->readonly);
    const bool needs_file = !is_in_memory(db);
    int code = needs_file ? shim_use_placeholder(db) : use_key_in_memory(db, key);

    if (code != SQLITE_OK) {
        sdb_encryption_key_free(key);
        return code;
    }
    sdb_encryption_key_free(db->key);
    db->key = key;
    if (!needs_file) return SQLITE_OK;
    if (is_new) code = shim_encrypt_new_file(db);
    if (code == SQLITE_OK) code = unlock_connection(db);
    return code == SQLITE_NOTADB ? note_lock(db) : code;
}

/* A rewritten file is a new database, so its earlier backups could not be rolled forward. */
static int refuse_archived(sqlite3 *db)
{
    sdb_log_archive_info archive = {.size = sizeof archive};
    const int code = shim_note(db, sdb_log_archive_stat(db->database->db, &archive));

    if (code != SQLITE_OK || !archive.location[0]) return code;
    return shim_fail(db, SQLITE_ERROR, "a new data key would end the database's log archive; run "
                                       "'sdb rekey --data-key', and then make a new backup");
}

/* Takes `key` over. The data key is replaced too, or the old key and any copy would reveal it. */
static int replace_key(sqlite3 *db, sdb_encryption_key *key)
{
    char message[sizeof db->message];
    int code, reopened;

    if (db->database->is_placeholder)
        code = fail_locked(db);
    else if (is_in_memory(db))
        code = shim_fail(db, SQLITE_ERROR, "the key of a database in memory cannot be changed");
    else if (!sdb_is_encrypted(db->database->db) || !db->key)
        code = shim_fail(db, SQLITE_ERROR, "the database is not encrypted; run 'sdb encrypt'");
    else if (db->readonly)
        code = shim_fail(db, SQLITE_READONLY, sqlite3_errstr(SQLITE_READONLY));
    else if ((code = refuse_archived(db)) == SQLITE_OK)
        code = shim_use_placeholder(db);
    if (code != SQLITE_OK) {
        sdb_encryption_key_free(key);
        return code;
    }
    code = shim_note(db, shim_rekey_file(db->filename, db->key, key, SDB_REKEY_DATA_KEY));
    memcpy(message, db->message, sizeof message);
    sdb_encryption_key_free(code == SQLITE_OK ? db->key : key);
    if (code == SQLITE_OK) db->key = key;
    reopened = unlock_connection(db);
    return code == SQLITE_OK ? reopened : shim_fail(db, code, message);
}

static int give_key(sqlite3 *db, const char *schema, const void *text, int size,
                    int (*apply)(sqlite3 *db, sdb_encryption_key *key))
{
    sdb_encryption_key *key;
    int code;

    if (!db || !db->sql || shim_refuses(db)) return SQLITE_MISUSE;
    shim_lock(db);
    if (schema && sqlite3_stricmp(schema, "main") != 0)
        code = shim_fail(db, SQLITE_ERROR, "an attached database gets its key from ATTACH ... KEY");
    else if (db->database->temporary || db->database->copy_stamp || !db->filename)
        code = shim_fail(db, SQLITE_ERROR, "only a file in sdb's format on the default VFS can "
                                           "have a key");
    else if (!sqlite3_get_autocommit(db))
        code = shim_fail(db, SQLITE_ERROR, "cannot set a key within a transaction");
    else if (size == 0 && apply == use_key)
        code = SQLITE_OK; /* SQLCipher's way to say that there is none */
    else if ((code = shim_note(db, sdb_encryption_key_from_text(text, size < 0 ? 0 : (size_t)size,
                                                                &key))) == SQLITE_OK)
        code = apply(db, key);
    shim_unlock(db);
    return code;
}

int sqlite3_key_v2(sqlite3 *db, const char *schema, const void *key, int size)
{
    return give_key(db, schema, key, size, use_key);
}

int sqlite3_key(sqlite3 *db, const void *key, int size)
{
    return give_key(db, NULL, key, size, use_key);
}

int sqlite3_rekey_v2(sqlite3 *db, const char *schema, const void *key, int size)
{
    return give_key(db, schema, key, size, replace_key);
}

int sqlite3_rekey(sqlite3 *db, const void *key, int size)
{
    return give_key(db, NULL, key, size, replace_key);
}

/* ---- pragmas ------------------------------------------------------------------------------ */

/* The text ends at `end` or, if that is NULL, at its NUL. */
struct pragma_text {
    const char *at, *end;
};

/* The byte at an offset, which does not pass the end; 0 there. */
static inline char peek_text(const struct pragma_text *t, size_t offset)
{
    return (char)(t->at + offset == t->end ? 0 : t->at[offset]);
}

static inline bool starts_with(const struct pragma_text *t, const char *prefix)
{
    /* Every statement comes here, and nearly all differ in the first byte. */
    return (peek_text(t, 0) | 0x20) == (*prefix | 0x20) &&
           (!t->end || (size_t)(t->end - t->at) >= strlen(prefix)) &&
           ascii_ncasecmp(t->at, prefix, strlen(prefix)) == 0;
}

static void skip_spaces_and_comments(struct pragma_text *t)
{
    for (;;) {
        const char *close = starts_with(t, "--") ? "\n" : starts_with(t, "/*") ? "*/" : NULL;

        if (close) {
            for (t->at += 2; peek_text(t, 0) && !starts_with(t, close);) t->at++;
            if (peek_text(t, 0)) t->at += strlen(close);
        } else if (peek_text(t, 0) && ascii_is_space(*t->at)) {
            t->at++;
        } else {
            return;
        }
    }
}

static bool is_name_byte(char c)
{
    return ascii_is_alnum(c) || c == '_' || (unsigned char)c >= 0x80;
}

static bool take_token(struct pragma_text *t, const char *token)
{
    const size_t size = strlen(token);

    skip_spaces_and_comments(t);
    if (!starts_with(t, token)) return false;
    if (is_name_byte(*token) && is_name_byte(peek_text(t, size))) return false;
    t->at += size;
    return true;
}

/* Unquotes a string or a name into `to`, which has room for the rest of the text and a NUL. */
static bool take_value(struct pragma_text *t, char *to)
{
    char quote = 0;

    skip_spaces_and_comments(t);
    if (starts_with(t, "'") || starts_with(t, "\"")) quote = *t->at++;
    for (const char *start = t->at;; t->at++) {
        *to = '\0';
        if (!quote && !is_name_byte(peek_text(t, 0))) return t->at > start;
        if (!peek_text(t, 0)) return false;
        if (quote && *t->at == quote && (++t->at == t->end || *t->at != quote)) return true;
        *to++ = *t->at;
    }
}

static bool take_end(struct pragma_text *t)
{
    return take_token(t, ";") || !peek_text(t, 0);
}

/* Not if the word names an attached database, or if the pragma has no value. */
static bool take_key_pragma(struct pragma_text *t, const char *name)
{
    struct pragma_text after = *t, next;

    if (!take_token(&after, name)) return false;
    next = after;
    if (take_token(&next, ".") || take_end(&next)) return false;
    *t = after;
    return true;
}

/* No message may quote the statement, so a malformed one does not go on to the parser. */
static int take_key(sqlite3 *db, struct pragma_text *t, char **out_key)
{
    const bool has_parentheses = take_token(t, "(");
    char *key = calloc((t->end ? (size_t)(t->end - t->at) : strlen(t->at)) + 1, 1);

    if (!key) return shim_note(db, SDB_NOMEM);
    if ((has_parentheses || take_token(t, "=")) && take_value(t, key) &&
        (!has_parentheses || take_token(t, ")")) && take_end(t)) {
        *out_key = key;
        return SQLITE_OK;
    }
    shim_free_secret(key);
    return shim_fail(db, SQLITE_ERROR, "syntax error: write PRAGMA key = 'passphrase', or for a "
                                       "raw key \"x'64 hex digits'\"");
}

void shim_free_secret(char *text)
{
    if (text) explicit_bzero(text, strlen(text));
    free(text);
}

int shim_key_prepare(sqlite3 *db, const char *text, size_t size, const char **out_substitute,
                     size_t *out_size, char **out_new_key)
{
    struct pragma_text t = {text, size == SDB_SQL_WHOLE ? NULL : text + size};
    const bool is_pragma = take_token(&t, "pragma") &&
                           (!take_token(&t, "main") || take_token(&t, "."));
    const bool is_rekey = is_pragma && take_key_pragma(&t, "rekey");
    char *key = NULL;
    int code = SQLITE_OK;

    if (is_rekey || (is_pragma && take_key_pragma(&t, "key"))) {
        code = take_key(db, &t, &key);
        *out_substitute = "SELECT 'ok' AS ok";
    } else if (is_pragma && db->key && take_token(&t, "cipher_version") && take_end(&t)) {
        *out_substitute = "SELECT 'sdb AES-256-OCB' AS cipher_version";
    } else if (is_pragma && db->key && !db->database->is_placeholder &&
               take_token(&t, "cipher_integrity_check") && take_end(&t)) {
        *out_substitute = "SELECT integrity_check AS cipher_integrity_check "
                          "FROM pragma_integrity_check WHERE integrity_check <> 'ok'";
    } else if (db->database->is_placeholder) {
        t.at = text;
        skip_spaces_and_comments(&t);
        return peek_text(&t, 0) ? bridge_check_unlocked(db) : SQLITE_OK;
    }
    *out_size = (size_t)(t.at - text);
    if (key && is_rekey) { /* it takes effect each time the statement runs */
        *out_new_key = key;
    } else if (key) {
        code = sqlite3_key(db, key, (int)strnlen(key, SDB_PASSPHRASE_MAX + 1));
        shim_free_secret(key);
    }
    return code;
}
