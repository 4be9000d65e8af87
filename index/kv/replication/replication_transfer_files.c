/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_transfer_files.c: names, creates and removes the files of snapshots in transfer.
 *
 * They are in the folder FILE-transfer, as "out-ID" and "in-ID".
 */
#include "index/kv/replication/replication_transfer.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"

enum { NAME_BYTES = 32 };

static char *join(const sdb_allocator *allocator, const char *start, const char *separator,
                  const char *end)
{
    const size_t size = strlen(start) + strlen(separator) + strlen(end) + 1;
    char *text = sdb__mem_alloc(allocator, size);

    if (text) (void)snprintf(text, size, "%s%s%s", start, separator, end);
    return text;
}

/* A database in memory uses a folder of its own in the system's temporary folder. */
static char *folder_of(sdb_replication *r)
{
    const sdb_db *db = r->db;
    const char *temporary = secure_getenv("TMPDIR");
    char name[NAME_BYTES], *folder;

    (void)pthread_mutex_lock(&r->lock);
    if (!r->transfer_folder && db->is_memory) {
        (void)snprintf(name, sizeof name, "sdb-transfer-%016" PRIx64, sdb__random_seed());
        r->transfer_folder =
            join(db->allocator, temporary && *temporary ? temporary : "/tmp", "/", name);
    } else if (!r->transfer_folder) {
        r->transfer_folder = join(db->allocator, db->real_path, "-", "transfer");
    }
    folder = r->transfer_folder;
    (void)pthread_mutex_unlock(&r->lock);
    return folder;
}

void sdb__transfer_close_file(sdb_transfer *t)
{
    sdb__io_close(t->file);
    t->file = NULL;
}

void sdb_transfer_close(sdb_transfer *t)
{
    const sdb_db *db;

    if (!t) return;
    db = t->r->db;
    sdb__io_queue_free(t->queue);
    sdb__transfer_close_file(t);
    if (t->must_remove) ASIDE(sdb__io_remove(t->io, t->path));
    if (t->folder) ASIDE(sdb__io_folder_remove(t->io, t->folder)); /* if it is empty */
    if (t->io != db->io) sdb__io_free(t->io);
    sdb__mem_free(db->allocator, t->path);
    sdb__mem_free(db->allocator, t->folder);
    sdb__mem_free(db->allocator, t);
}

sdb_status sdb__transfer_new(sdb_replication *r, const char *prefix, uint64_t id,
                             sdb_transfer **out_transfer)
{
    sdb_db *db = r->db;
    sdb_transfer *t = sdb__mem_zalloc(db->allocator, 1, sizeof *t);
    const char *folder = folder_of(r);
    char name[NAME_BYTES];

    *out_transfer = t;
    if (!t) return SDB_NOMEM;
    *t = (struct sdb_transfer){.r = r, .io = db->io};
    if (!folder) return SDB_NOMEM;
    if (db->owns_io) { /* its backend resolves no new paths, and may not be a file system */
        TRY(sdb__io_new(SDB_BACKEND_POSIX, db->allocator, &t->io));
        if (!db->is_memory) sdb__io_inherit_access(t->io, db->file);
        TRY(sdb__io_resolve(t->io, db->allocator, folder, IO_RESOLVE_FOLDER, &t->folder));
    } else if (!(t->folder = sdb__mem_strdup(db->allocator, folder))) {
        return SDB_NOMEM;
    }
    (void)snprintf(name, sizeof name, "%s%016" PRIx64, prefix, id);
    t->path = join(db->allocator, t->folder, "/", name);
    return t->path ? sdb__io_queue_new(t->io, 1, &t->queue) : SDB_NOMEM;
}

/* Other users share the temporary folder, and may take the name between two transfers. */
static sdb_status make_private_folder(const char *path)
{
    struct stat facts;

    if (mkdir(path, S_IRWXU) == 0) return SDB_OK;
    if (errno != EEXIST) return FAIL(SDB_IO, "cannot create %s: %s", path, strerror(errno));
    if (lstat(path, &facts) == 0 && S_ISDIR(facts.st_mode) && facts.st_uid == geteuid())
        return SDB_OK;
    return FAIL(SDB_IO, "%s exists, and is not a folder that this user owns", path);
}

sdb_status sdb__transfer_make_folder(const sdb_transfer *t)
{
    sdb_status status;

    if (t->r->db->is_memory) return make_private_folder(folder_of(t->r));
    status = sdb__io_folder_make(t->io, t->folder);
    return status == SDB_EXISTS ? SDB_OK : status;
}

/* ---- removing old files ------------------------------------------------------------------- */

struct search {
    const char *prefix, *kept;
    char found[NAME_BYTES];
};

static sdb_status match_name(void *context, const char *name)
{
    struct search *s = context;

    if (strncmp(name, s->prefix, strlen(s->prefix)) != 0 || strlen(name) >= sizeof s->found ||
        strcmp(name, s->kept) == 0)
        return SDB_OK;
    memcpy(s->found, name, strlen(name) + 1);
    return SDB_END;
}

sdb_status sdb__transfer_remove_others(const sdb_transfer *t, const char *prefix)
{
    struct search s = {.prefix = prefix, .kept = strrchr(t->path, '/') + 1};
    sdb_status status;

    while ((status = sdb__io_folder_list(t->io, t->folder, match_name, &s)) == SDB_END) {
        char *path = join(t->r->db->allocator, t->folder, "/", s.found);

        status = path ? sdb__io_remove(t->io, path) : SDB_NOMEM;
        sdb__mem_free(t->r->db->allocator, path);
        TRY(status);
    }
    return status;
}

static sdb_status clean(sdb_replication *r)
{
    sdb_transfer *t;
    sdb_status status = sdb__transfer_new(r, "out-", 0, &t);

    if (status == SDB_OK) status = sdb__transfer_remove_others(t, "out-");
    sdb_transfer_close(t);
    return status;
}

void sdb__transfers_clean(sdb_replication *r)
{
    if (!r->db->is_memory) ASIDE(clean(r));
}
