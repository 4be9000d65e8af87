/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cipher.h: the interface through which all layers encrypt what they store.
 *
 * An encrypted database file has a cipher, which holds its data key. Encrypting a message yields a
 * *seal*: the nonce and the authentication tag. A *label* says what the message is and where it
 * belongs. It is authenticated but not stored, so a message decrypts only in its own place.
 *
 * engine/crypto implements the interface. Only a key leads there, so a static program that creates
 * no key links none of it. docs/format/encryption.md specifies the bytes. Any thread may call.
 */
#ifndef SDB_ENGINE_IO_CIPHER_H
#define SDB_ENGINE_IO_CIPHER_H

#include "engine/io/io.h"

enum {
    SEAL_BYTES = 40,
    KEY_HEADER_BYTES = 128, /* the wrapped data key, as a superblock stores it */
    CIPHER_MAC_BYTES = 32,
    /* A sealed run is a series of segments. Each is data and its seal, in whole blocks. */
    SEGMENT_STORED_BYTES = 16384,
    SEGMENT_DATA_BYTES = SEGMENT_STORED_BYTES - SEAL_BYTES
};

/* These numbers are part of the format. */
enum cipher_purpose {
    CIPHER_PAGE = 1,
    CIPHER_RUN = 2,
    CIPHER_LOG = 3,
    CIPHER_UNDO = 4,
    CIPHER_ARCHIVE = 5,
    CIPHER_RAFT = 6,
    CIPHER_SPOOL = 7,
    CIPHER_DRIVE = 8,
    CIPHER_CLUSTER_BACKUP = 9,
    CIPHER_SUPERBLOCK = 16,
    CIPHER_GUEST_PROOF = 17,
    CIPHER_OWNER_PROOF = 18,
    CIPHER_KEY_ID = 19,
    CIPHER_SUBKEY = 20
};

struct cipher_label {
    enum cipher_purpose purpose;
    uint64_t fields[4];
};

/* Encrypted bytes of any length in a file, such as an extent. Parts of it can be read alone. */
struct sealed_run {
    /* Moves all of the bytes, or fails. */
    sdb_status (*transfer)(const struct sealed_run *run, enum io_kind kind, uint64_t offset,
                           void *memory, size_t size);
    void *context;
    struct io_file *file;
    uint64_t offset, bytes; /* in the file; multiples of IO_BLOCK */
    uint64_t id;            /* random; whatever refers to the run stores it */
};

struct cipher;

struct sdb_encryption_key {
    /*
     * Unwraps the data key in `header`, or creates one for a new file if that is NULL. Errors:
     * SDB_WRONG_KEY, SDB_INVALID for a header of a newer version, SDB_NOMEM.
     */
    sdb_status (*open)(const sdb_encryption_key *key, const uint8_t *header,
                       struct cipher **out_cipher);
};

struct cipher {
    /*
     * Opens what the user's key opens, and gives a new file this cipher's data key. It is the
     * `encryption_key` in the options of an open database.
     */
    sdb_encryption_key key;
    uint8_t header[KEY_HEADER_BYTES];

    void (*close)(struct cipher *cipher);
    /* `to` may be `from`. Errors: SDB_NOMEM, SDB_IO, and from `decrypt` SDB_CORRUPT. */
    sdb_status (*encrypt)(struct cipher *cipher, const struct cipher_label *label, const void *from,
                          void *to, size_t size, uint8_t *out_seal);
    sdb_status (*decrypt)(struct cipher *cipher, const struct cipher_label *label, const void *from,
                          void *to, size_t size, const uint8_t *seal);
    void (*sign)(const struct cipher *cipher, enum cipher_purpose purpose, const void *data,
                 size_t size, uint8_t *out_mac);
    bool (*verify)(const struct cipher *cipher, enum cipher_purpose purpose, const void *data,
                   size_t size, const uint8_t *mac);
    /* `at` is a multiple of SEGMENT_DATA_BYTES. So is `size`, unless the run ends there. */
    sdb_status (*write_run)(struct cipher *cipher, const struct sealed_run *run, uint64_t at,
                            const void *data, size_t size);
    /* Reads any range. If `to` is NULL, the range is only authenticated. */
    sdb_status (*read_run)(struct cipher *cipher, const struct sealed_run *run, uint64_t at,
                           void *to, size_t size);
    /*
     * Decrypts WITHOUT authentication, for salvage only. Damage garbles just the 16-byte blocks
     * that it touches. `size` is that of the message, or a smaller multiple of 16. Only the nonce
     * of the seal is used. Errors: SDB_NOMEM.
     */
    sdb_status (*decrypt_unverified)(struct cipher *cipher, const void *from, void *to, size_t size,
                                     const uint8_t *seal);
};

/* NULL unless the file is an encrypted database that has been unlocked. */
struct cipher *sdb__io_cipher(const struct io_file *file);
/* Gives the file the cipher from key->open, which it owns until it is closed. */
SDB_MUST_USE sdb_status sdb__io_set_cipher(struct io_file *file, const sdb_encryption_key *key,
                                           const uint8_t *header);
/* SDB_WRONG_KEY, for an encrypted file without a key or a plain file with one. */
sdb_status sdb__cipher_fail_mismatch(const char *path, bool is_encrypted);

static inline size_t cipher_overhead(const struct cipher *cipher)
{
    return cipher ? SEAL_BYTES : 0;
}

/* Encrypts `size` bytes in place and appends their seal. Does nothing if `cipher` is NULL. */
static inline sdb_status cipher_seal(struct cipher *cipher, const struct cipher_label *label,
                                     uint8_t *bytes, size_t size)
{
    return cipher ? cipher->encrypt(cipher, label, bytes, bytes, size, bytes + size) : SDB_OK;
}

/* The reverse. `size` does not count the seal. */
static inline sdb_status cipher_unseal(struct cipher *cipher, const struct cipher_label *label,
                                       uint8_t *bytes, size_t size)
{
    return cipher ? cipher->decrypt(cipher, label, bytes, bytes, size, bytes + size) : SDB_OK;
}

/* The bytes that `size` bytes of data take in a run, before they are rounded up to blocks. */
static inline uint64_t run_stored_bytes(const struct cipher *cipher, uint64_t size)
{
    return size + (size + SEGMENT_DATA_BYTES - 1) / SEGMENT_DATA_BYTES * cipher_overhead(cipher);
}

/* The data that fits into a run of whole blocks. */
static inline uint64_t run_capacity(const struct cipher *cipher, uint64_t bytes)
{
    return bytes -
           (bytes + SEGMENT_STORED_BYTES - 1) / SEGMENT_STORED_BYTES * cipher_overhead(cipher);
}

#endif
