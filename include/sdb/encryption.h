/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/encryption.h: encryption at rest.
 *
 * Create a key, and pass it as `encryption_key` in sdb_options. A new database is then encrypted,
 * together with its log, spilled data, backups and archives. docs/engine/encryption.md says what
 * that protects against.
 *
 *     sdb_encryption_key_from_file("app.key", &key);
 *     options.encryption_key = key;
 *     status = sdb_open("app.sdb", &options, &db);
 *     sdb_encryption_key_free(key);
 *
 * The first key loads libsodium and OpenSSL's libcrypto. If that fails, or the library was built
 * without them, the functions that create a key return SDB_INVALID. Any number of threads may use
 * one key.
 */
#ifndef SDB_ENCRYPTION_H
#define SDB_ENCRYPTION_H

#include <sdb/db.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { SDB_RAW_KEY_BYTES = 32, SDB_PASSPHRASE_MAX = 1024 };

/*
 * Creates a key from a passphrase of 1 to SDB_PASSPHRASE_MAX bytes, which are copied and are not
 * normalized. As in SQLCipher, x'...' with 64 hex digits is a raw key instead. Opening a database
 * with a passphrase runs Argon2id, which takes 64 MiB and a fraction of a second.
 * Errors: SDB_INVALID, SDB_NOMEM.
 */
SDB_API SDB_MUST_USE sdb_status sdb_encryption_key_from_text(const char *text, size_t size,
                                                             sdb_encryption_key **out_key);

/* Creates a raw key from SDB_RAW_KEY_BYTES random bytes. Errors: SDB_INVALID, SDB_NOMEM. */
SDB_API SDB_MUST_USE sdb_status sdb_encryption_key_from_bytes(const void *bytes, size_t size,
                                                              sdb_encryption_key **out_key);

/*
 * Reads a file or pipe that holds one line, and passes it to sdb_encryption_key_from_text without a
 * UTF-8 byte order mark or line ends. Errors: SDB_NOTFOUND, SDB_IO, SDB_INVALID, SDB_NOMEM.
 */
SDB_API SDB_MUST_USE sdb_status sdb_encryption_key_from_file(const char *path,
                                                             sdb_encryption_key **out_key);

/* The key is wiped once the databases that it has opened are closed too. NULL is allowed. */
SDB_API void sdb_encryption_key_free(sdb_encryption_key *key);

SDB_API int sdb_is_encrypted(const sdb_db *db);

/* Whether `path` is a local file with an encrypted database. It needs no key. */
SDB_API int sdb_file_is_encrypted(const char *path);

/* SDB_OK if `key`, which may be NULL, would open this database. Otherwise SDB_WRONG_KEY. */
SDB_API SDB_MUST_USE sdb_status sdb_encryption_key_check(const sdb_db *db,
                                                         const sdb_encryption_key *key);

enum {
    SDB_REKEY_DATA_KEY = 1, /* also replace the data key, which rewrites all data */
    SDB_REKEY_IF_UNUSED = 2 /* fail with SDB_EXISTS if anything has ever been committed */
};

/*
 * Changes the key of a database that is not open, from options->encryption_key to `new_key`. If the
 * old key is NULL, this encrypts the database, and if the new one is NULL, it decrypts it.
 *
 * From one key to another, only the superblocks are written, unless `flags` has SDB_REKEY_DATA_KEY.
 * The other changes write and verify a copy, PATH.rekeying, which then replaces the file. They
 * report `progress` in bytes, and the database gets a new id, so its archive cannot be continued.
 * After a crash or an error the database is whole, and opens with the old key or the new one.
 *
 * Errors: those of sdb_open and sdb_backup. SDB_INVALID: the database has something that a copy
 * would lose or leave behind, such as named snapshots or a Raft log. The message names it.
 * SDB_BUSY: a handle has it open, as for sdb_replace_lock_take.
 */
SDB_API SDB_MUST_USE sdb_status sdb_rekey(const char *path, const sdb_options *options,
                                          const sdb_encryption_key *new_key, unsigned flags,
                                          sdb_progress_fn progress, void *context);

/*
 * Like sdb_backup, but the copy is encrypted with `key` and a new data key, even if `db` is plain.
 * SDB_INVALID: `db` has named snapshots or prepared transactions, or another process owns it.
 */
SDB_API SDB_MUST_USE sdb_status sdb_backup_with_key(sdb_db *db, const char *path,
                                                    const sdb_encryption_key *key,
                                                    sdb_progress_fn progress, void *context);

#ifdef __cplusplus
}
#endif
#endif
