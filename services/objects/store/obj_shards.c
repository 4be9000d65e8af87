/* SPDX-License-Identifier: Apache-2.0 */
/* obj_shards.c: splits blocks into checksummed pieces, and puts them together again. */
#include "services/objects/store/obj_shards.h"

#include <sdb/encryption.h>
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/text/hex.h"

static unsigned data_shards(const struct obj_blob *blob)
{
    return blob->storage == SDB_STORAGE_ERASURE ? OBJ_DATA_SHARDS : 1;
}

static size_t piece_size(const struct obj_blob *blob, uint64_t block)
{
    return (obj_block_size(blob, block) + data_shards(blob) - 1) / data_shards(blob);
}

static void mark_failed(struct obj_shards *shards, unsigned shard, const char *error)
{
    (void)snprintf(shards->error, sizeof shards->error, "%s", error);
    if (!shards->is_maintenance && !(shards->failed >> shard & 1))
        sdb__obj_count_shard_error(shards->drives->db);
    shards->failed |= 1u << shard;
}

static bool call_drive(struct obj_shards *shards, unsigned shard, struct drive_request request)
{
    enum { DIGITS = 2 * OBJ_ID_BYTES, LATE_KEY_OFFSET = 500 };
    char name[DIGITS + 16];

    hex_encode(shards->blob.id.bytes, sizeof shards->blob.id.bytes, name);
    /* If two drives are names of one folder, a move between them must not remove its own result. */
    (void)snprintf(name + DIGITS, sizeof name - DIGITS, ".%u%03u", shard,
                   shards->blob.drives[shard] + (shards->blob.uses_late_key ? LATE_KEY_OFFSET : 0));
    request.shard = name;
    request.run_id = &shards->run_ids[shard];
    if (sdb__obj_drive_call(shards->drives, shards->blob.drives[shard], &shards->files[shard],
                            &request) == SDB_OK)
        return true;
    mark_failed(shards, shard, sdb_errmsg());
    return false;
}

/* Like `transfer`, with a seal in place of the checksum. It leaves a written piece unchanged. */
static bool transfer_sealed(struct obj_shards *shards, enum drive_operation operation,
                            unsigned shard, uint64_t block, uint8_t *piece)
{
    const struct obj_blob *blob = &shards->blob;
    const struct cipher_label label = {
        CIPHER_DRIVE, {get_u64(blob->id.bytes), get_u64(blob->id.bytes + 8), block, shard}};
    const uint64_t offset = block * (OBJ_BLOCK_BYTES / data_shards(blob) + SEAL_BYTES);
    const size_t size = piece_size(blob, block);
    struct cipher *cipher = shards->drives->cipher;
    struct buffer *sealed = &shards->drives->sealed;
    sdb_status status =
        sdb__buffer_reserve(shards->drives->db->allocator, sealed, size + SEAL_BYTES);

    if (status == SDB_OK && operation == DRIVE_WRITE)
        status = cipher->encrypt(cipher, &label, piece, sealed->data, size, sealed->data + size);
    if (status == SDB_OK &&
        !call_drive(shards, shard, (struct drive_request){operation, NULL, offset, sealed->data,
                                                          size + SEAL_BYTES, NULL}))
        return false;
    if (status == SDB_OK && operation == DRIVE_READ)
        status = cipher->decrypt(cipher, &label, sealed->data, piece, size, sealed->data + size);
    if (status != SDB_OK) mark_failed(shards, shard, sdb_errmsg());
    return status == SDB_OK;
}

/*
 * Reads or writes a piece and its checksum in one operation, borrowing the 8 bytes that follow it
 * in the buffer. The seed makes a piece of another blob, shard or block fail the check.
 */
static bool transfer(struct obj_shards *shards, enum drive_operation operation, unsigned shard,
                     uint64_t block, uint8_t *buffer)
{
    const struct obj_blob *blob = &shards->blob;
    const size_t size = piece_size(blob, block);
    const uint64_t stride = OBJ_BLOCK_BYTES / data_shards(blob) + OBJ_CHECKSUM_BYTES;
    const uint64_t seed = sdb__digest(blob->id.bytes, OBJ_ID_BYTES, block * OBJ_SHARDS + shard);
    uint8_t *piece = data_shards(blob) == 1 ? buffer : buffer + shard * size;
    uint8_t saved[OBJ_CHECKSUM_BYTES];
    bool is_done;

    if (shards->drives->cipher && blob->uses_late_key == shards->drives->is_key_late)
        return transfer_sealed(shards, operation, shard, block, piece);
    if (blob->uses_late_key || (operation == DRIVE_WRITE && sdb_is_encrypted(shards->drives->db))) {
        mark_failed(shards, shard, blob->uses_late_key
                                       ? "the key of the drives is missing"
                                       : "an encrypted database writes no plain shard");
        return false;
    }
    memcpy(saved, piece + size, sizeof saved);
    if (operation == DRIVE_WRITE) put_u64(piece + size, sdb__digest(piece, size, seed));
    is_done = call_drive(shards, shard, (struct drive_request){operation, NULL, block * stride,
                                                               piece, size + sizeof saved, NULL});
    if (is_done && operation == DRIVE_READ && !MUTANT(objects_ignore_checksums) &&
        get_u64(piece + size) != sdb__digest(piece, size, seed)) {
        mark_failed(shards, shard, "a shard has a wrong checksum");
        is_done = false;
    }
    memcpy(piece + size, saved, sizeof saved);
    return is_done;
}

void sdb__obj_shards_write(struct obj_shards *shards, unsigned mask, uint64_t block,
                           uint8_t *buffer)
{
    if (shards->blob.storage == SDB_STORAGE_ERASURE) {
        memset(buffer + obj_block_size(&shards->blob, block), 0, OBJ_DATA_SHARDS - 1);
        sdb__obj_erasure_encode(buffer, piece_size(&shards->blob, block));
    }
    for (unsigned i = 0; i < OBJ_SHARDS; i++)
        if ((mask & ~shards->failed) >> i & 1)
            (void)transfer(shards, DRIVE_WRITE, i, block, buffer);
}

void sdb__obj_shards_apply(struct obj_shards *shards, unsigned mask, enum drive_operation operation)
{
    for (unsigned i = 0; i < OBJ_SHARDS; i++)
        if ((mask & ~shards->failed) >> i & 1)
            (void)call_drive(shards, i, (struct drive_request){.operation = operation});
    /* This precedes the object's commit in the log. If it fails, a server repeats it later. */
    if (operation == DRIVE_SYNC && shards->failed && !shards->is_maintenance)
        ASIDE(sdb__obj_request_repair(shards->drives->db));
}

void sdb__obj_shards_remove_plain(const struct obj_shards *shards)
{
    struct obj_shards plain = {shards->drives, shards->blob, .is_maintenance = true};

    if (!plain.blob.uses_late_key) return;
    plain.blob.uses_late_key = false;
    sdb__obj_shards_apply(&plain, obj_all_shards(&plain.blob), DRIVE_REMOVE);
}

sdb_status sdb__obj_shards_read(struct obj_shards *shards, uint64_t block, uint8_t *buffer)
{
    /* A shard that failed earlier comes last. It may be damaged only in other blocks. */
    const unsigned passes[] = {obj_all_shards(&shards->blob) & ~shards->failed, shards->failed};
    const unsigned needed = data_shards(&shards->blob);
    unsigned intact = 0;

    for (size_t pass = 0; pass < 2; pass++)
        for (unsigned i = 0; i < OBJ_SHARDS && obj_mask_size(intact) < needed; i++)
            if (passes[pass] >> i & 1 && transfer(shards, DRIVE_READ, i, block, buffer))
                intact |= 1u << i;
    if (obj_mask_size(intact) < needed)
        return FAIL(SDB_CORRUPT, "only %u of %u shards are readable, and the object needs %u: %s",
                    obj_mask_size(intact), obj_shard_count(shards->blob.storage), needed,
                    shards->error);
    if (intact >> OBJ_DATA_SHARDS) {
        TRY(sdb__obj_erasure_load());
        sdb__obj_erasure_decode(buffer, piece_size(&shards->blob, block), intact);
    }
    return SDB_OK;
}

void sdb__obj_shards_verify(struct obj_shards *shards, uint64_t block, uint8_t *buffer)
{
    for (unsigned i = 0; i < obj_shard_count(shards->blob.storage); i++)
        if (!(shards->failed >> i & 1)) (void)transfer(shards, DRIVE_READ, i, block, buffer);
}

void sdb__obj_shards_close(struct obj_shards *shards)
{
    for (size_t i = 0; i < OBJ_SHARDS; i++) {
        sdb__io_close(shards->files[i]);
        shards->files[i] = NULL;
        shards->run_ids[i] = 0;
    }
    shards->failed = 0;
}
