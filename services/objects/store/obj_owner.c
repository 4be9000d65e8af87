/* SPDX-License-Identifier: Apache-2.0 */
/*
 * obj_owner.c: keeps a copy of a database from removing shards that the original still uses.
 *
 * The database stores the identity of the file or cluster that owns its drives. A copy inherits the
 * record, but has another identity. It may still add shards, since their names are random.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/io/descriptor.h"
#include "services/objects/store/obj_shards.h"

enum { IDENTITY_SIZE = PATH_MAX + 80, MACHINE_ID_DIGITS = 32 };

/* Returns 0 if the system has no machine id. The id itself is confidential. */
static uint64_t machine_digest(void)
{
    const int fd = sdb__fd_open(AT_FDCWD, "/etc/machine-id", O_RDONLY | O_CLOEXEC, 0);
    char id[MACHINE_ID_DIGITS];
    const bool is_known = fd >= 0 && read(fd, id, sizeof id) == MACHINE_ID_DIGITS;

    if (fd >= 0) (void)close(fd);
    return is_known ? sdb__digest(id, sizeof id, 0) : 0;
}

/* Device numbers and host names are left out, because they can change with a restart. */
static sdb_slice identify(sdb_db *db, char out_text[IDENTITY_SIZE])
{
    const uint64_t cluster_id = sdb__obj_hooks()->cluster_id(db);
    struct stat file;

    if (cluster_id)
        (void)snprintf(out_text, IDENTITY_SIZE, "cluster %016" PRIx64, cluster_id);
    else if (sdb__io_is_native(db->io) && stat(sdb_path(db), &file) == 0)
        (void)snprintf(out_text, IDENTITY_SIZE, "%s (inode %" PRIu64 ", machine %016" PRIx64 ")",
                       sdb_path(db), (uint64_t)file.st_ino, machine_digest());
    else
        (void)snprintf(out_text, IDENTITY_SIZE, "%s", sdb_path(db));
    return (sdb_slice){out_text, strlen(out_text)};
}

sdb_status sdb__obj_save_owner(struct obj_store *store, void *context)
{
    char identity[IDENTITY_SIZE];
    struct obj_key key;

    (void)context;
    return obj_put(store, obj_table_key(&key, OBJ_OWNER), identify(store->db, identity));
}

sdb_status sdb_objects_claim_drives(sdb_db *db)
{
    return sdb__obj_with(db, NULL, NULL, OBJ_WRITE | OBJ_CREATE, sdb__obj_save_owner, NULL);
}

static sdb_status compare_owner(struct obj_store *store, void *context)
{
    const struct buffer *owner = &store->value;
    char identity[IDENTITY_SIZE];
    struct obj_key key;

    (void)context;
    TRY(sdb__obj_get(store, obj_table_key(&key, OBJ_OWNER)));
    if (!owner->size) return obj_damaged();
    if (!compare_bytes(owner->data, owner->size, identity, identify(store->db, identity).size))
        return SDB_OK;
    return FAIL(SDB_DENIED, "no shards are deleted or moved, because the drives belong to %.*s; "
                "if this database replaces that one, run 'sdb objects claim'",
                owner->size < 240 ? (int)owner->size : 240, (const char *)owner->data);
}

sdb_status sdb__obj_check_owner(sdb_db *db)
{
    const sdb_status status = sdb__obj_with(db, NULL, NULL, 0, compare_owner, NULL);

    return status == SDB_NOTFOUND ? SDB_OK : status; /* there have never been drives */
}
