/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stored.h: how the parts of a database file are verified and, if it has a cipher, encrypted.
 *
 * In a plain file, a map entry has the checksum of what it refers to. In an encrypted file:
 *   - A page is encrypted to the same size. Its entry has the checksum of the ciphertext, and the
 *     map also has its seal.
 *   - Extents, map chunks, the directory and the snapshot table are sealed runs. In place of a
 *     checksum, the entry has the run's id.
 *   - The superblock has the wrapped data key, and is signed.
 */
#ifndef SDB_ENGINE_PAGER_STORED_H
#define SDB_ENGINE_PAGER_STORED_H

#include "engine/io/cipher.h"
#include "engine/pager/map.h"

/* The blocks that a run of `size` bytes takes in the file. */
static inline uint64_t stored_blocks(const struct io_file *file, uint64_t size)
{
    return (run_stored_bytes(sdb__io_cipher(file), size) + SPACE_BLOCK - 1) / SPACE_BLOCK;
}

/* The sealed run of an entry, transferred through `queue`. */
struct sealed_run sdb__stored_run(struct io_queue *queue, struct io_file *file,
                                  struct map_entry at);

/* Reads and verifies a run. SDB_CORRUPT has no message that is fit for a user. */
SDB_MUST_USE sdb_status sdb__stored_read(struct io_queue *queue, struct io_file *file,
                                         struct map_entry at, void *to, size_t size);
/* Reads a range of a run. Only decryption verifies it. */
SDB_MUST_USE sdb_status sdb__stored_read_range(struct io_queue *queue, struct io_file *file,
                                               struct map_entry at, uint64_t offset, void *to,
                                               size_t size);
/* Writes a run to at->place, and sets at->checksum. */
SDB_MUST_USE sdb_status sdb__stored_write(struct io_queue *queue, struct io_file *file,
                                          struct map_entry *at, const void *data, size_t size);

/*
 * Verifies the stored bytes of a page, and decrypts them in place. `seal` is ignored in a plain
 * file. SDB_CORRUPT is as above.
 */
SDB_MUST_USE sdb_status sdb__stored_open_page(const struct io_file *file, uint64_t checksum,
                                              const struct page_seal *seal, void *bytes,
                                              size_t size);

/* Gives a database file its cipher. Errors: SDB_WRONG_KEY, and those of sdb__superblock_read. */
SDB_MUST_USE sdb_status sdb__superblock_unlock(struct io *io, struct io_file *file,
                                               const sdb_encryption_key *key);
/* sdb__superblock_decode, which also verifies the signature if the file has a cipher. */
SDB_MUST_USE sdb_status sdb__superblock_decode_signed(const struct io_file *file,
                                                      const uint8_t from[SUPERBLOCK_SIZE],
                                                      struct superblock *out);

#endif
