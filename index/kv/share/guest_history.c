/* SPDX-License-Identifier: Apache-2.0 */
/*
 * guest_history.c: notices that the file was overwritten between two sessions of a handle.
 *
 * A handle keeps its keyspaces, and SQL its schema, from one owner to the next. That is right only
 * if the file is still the same database, at the same or a later commit. In an older copy, the same
 * keyspace ids would be given out again.
 */
#include "engine/base/mutant.h"
#include "engine/pager/file_check.h"
#include "index/kv/share/share_guest.h"

/* The older slot counts, because the newer one is taken back if its sync fails. */
void sdb__guest_note_history(struct guest *guest)
{
    struct superblock_head a, b;

    if (sdb__superblock_peek(guest->db->file, 0, &a) != SDB_OK ||
        sdb__superblock_peek(guest->db->file, 1, &b) != SDB_OK ||
        memcmp(a.database_id, b.database_id, sizeof a.database_id) != 0)
        return;
    (void)pthread_mutex_lock(&guest->mutex);
    memcpy(guest->seen_database_id, a.database_id, sizeof a.database_id);
    guest->seen_commit = a.commit < b.commit ? a.commit : b.commit;
    (void)pthread_mutex_unlock(&guest->mutex);
}

sdb_status sdb__guest_fail_history(struct guest *guest)
{
    (void)pthread_mutex_lock(&guest->mutex);
    guest->is_overwritten = true;
    (void)pthread_mutex_unlock(&guest->mutex);
    return sdb__fail_overwritten(guest->db->path);
}

/* One slot is enough, because an owner may be writing the other. An open reports a failed read. */
static bool continues(const struct io_file *file, const struct superblock_head *seen)
{
    for (unsigned slot = 0; slot < SUPERBLOCK_SLOTS; slot++) {
        struct superblock_head head;
        const sdb_status status = sdb__superblock_peek(file, slot, &head);

        if (status == SDB_IO ||
            (status == SDB_OK && head.commit >= seen->commit &&
             memcmp(head.database_id, seen->database_id, sizeof head.database_id) == 0))
            return true;
    }
    return MUTANT(older_copy_not_noticed);
}

sdb_status sdb__guest_check_history(struct guest *guest)
{
    struct superblock_head seen;

    (void)pthread_mutex_lock(&guest->mutex);
    const bool is_overwritten = guest->is_overwritten;

    memcpy(seen.database_id, guest->seen_database_id, sizeof seen.database_id);
    seen.commit = guest->seen_commit;
    (void)pthread_mutex_unlock(&guest->mutex);
    return is_overwritten || (seen.commit && !continues(guest->db->file, &seen))
               ? sdb__guest_fail_history(guest) : SDB_OK;
}
