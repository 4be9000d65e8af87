/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rados_files.c: the names and files of the RADOS back end.
 *
 * Each change of a name is one write of the header, and is durable at once. The whole volume is
 * locked, so files need no locks. Local paths, such as a log archive or a backup to restore, are
 * passed to a POSIX back end.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/remote/rados/rados_volume.h"

static struct rados_volume *volume_of(struct io *io)
{
    return (struct rados_volume *)io;
}

static bool is_local(const char *path)
{
    return !sdb_rados_is_url(path);
}

/* Finds the file's name in the volume. */
static sdb_status name_of(const struct rados_volume *v, const char *path, const char **out_name)
{
    const size_t size = strlen(v->url.base);

    if (strncmp(path, v->url.base, size) != 0 || strlen(path + size) > RADOS_SUFFIX_MAX)
        return FAIL(SDB_INVALID, "%s is not a file of the database %s", path, v->url.base);
    *out_name = path + size;
    return SDB_OK;
}

static struct rados_node *find(const struct rados_volume *v, const char *name)
{
    struct rados_node *node = v->nodes;

    while (node && (node->entry.kind == RADOS_DELETED || strcmp(node->entry.name, name) != 0))
        node = node->next;
    return node;
}

static sdb_status find_existing(const struct rados_volume *v, const char *path,
                                enum rados_kind kind, struct rados_node **out_node)
{
    const char *name;

    TRY(name_of(v, path, &name));
    *out_node = find(v, name);
    if (!*out_node) return FAIL(SDB_NOTFOUND, "%s does not exist", path);
    if ((*out_node)->entry.kind == kind) return SDB_OK;
    return FAIL(SDB_INVALID, "%s is not a %s", path, kind == RADOS_FILE ? "file" : "folder");
}

/* Returns the name of `node` within `folder`, or NULL if it is not in it. */
static const char *name_within(const struct rados_node *node, const struct rados_node *folder)
{
    const size_t size = strlen(folder->entry.name);

    if (node->entry.kind == RADOS_DELETED ||
        strncmp(node->entry.name, folder->entry.name, size) != 0 || node->entry.name[size] != '/')
        return NULL;
    return node->entry.name + size + 1;
}

static sdb_status check_writer(const struct rados_volume *v, const char *path)
{
    if (v->is_writer) return SDB_OK;
    return FAIL(SDB_READONLY, "cannot change %s: it is open read-only", path);
}

static sdb_status create_locked(struct rados_volume *v, const char *path, enum rados_kind kind,
                                struct rados_node **out_node)
{
    struct rados_entry entry = {.number = v->head.next_number, .kind = (uint8_t)kind};
    const char *name;
    int error;

    TRY(name_of(v, path, &name));
    if (find(v, name)) return FAIL(SDB_EXISTS, "%s already exists", path);
    TRY(check_writer(v, path));
    if (v->head.entry_count == RADOS_FILES_MAX)
        return FAIL(SDB_FULL, "cannot create %s: a database in a pool has at most %d files", path,
                    RADOS_FILES_MAX);
    memcpy(entry.name, name, strlen(name) + 1);
    *out_node = sdb__volume_add(v, entry);
    if (!*out_node) return SDB_NOMEM;
    v->head.next_number++;
    error = sdb__volume_save(v);
    if (error) sdb__volume_forget(v, *out_node);
    return sdb__volume_fail(v, "create", path, NULL, error);
}

/* An open file keeps its objects until it is closed. Garbage that stays is the next owner's. */
static sdb_status remove_locked(struct rados_volume *v, const char *path, enum rados_kind kind)
{
    struct rados_node *node;
    struct rados_entry entry;

    TRY(find_existing(v, path, kind, &node));
    TRY(check_writer(v, path));
    for (const struct rados_node *other = v->nodes; other; other = other->next)
        if (name_within(other, node))
            return FAIL(SDB_IO, "cannot remove %s: it is not empty", path);
    entry = node->entry;
    entry.kind = RADOS_DELETED;
    TRY(sdb__volume_fail(v, "remove", path, NULL, sdb__volume_update(v, node, entry)));
    (void)sdb__volume_collect(v, node);
    return SDB_OK;
}

static sdb_status rename_locked(struct rados_volume *v, const char *from, const char *to)
{
    struct rados_node *node, *replaced;
    struct rados_entry entry;
    const char *name;
    int error;

    TRY(find_existing(v, from, RADOS_FILE, &node));
    TRY(name_of(v, to, &name));
    TRY(check_writer(v, from));
    replaced = find(v, name);
    if (replaced == node) return SDB_OK;
    if (replaced && replaced->entry.kind != RADOS_FILE)
        return FAIL(SDB_INVALID, "%s is not a file", to);
    entry = node->entry;
    memcpy(entry.name, name, strlen(name) + 1);
    if (replaced) replaced->entry.kind = RADOS_DELETED;
    error = sdb__volume_update(v, node, entry);
    if (replaced && error) replaced->entry.kind = RADOS_FILE;
    if (replaced && !error) (void)sdb__volume_collect(v, replaced);
    return sdb__volume_fail(v, "rename", from, NULL, error);
}

static sdb_status open_locked(struct rados_volume *v, const char *path, unsigned flags,
                              struct rados_node **out_node)
{
    sdb_status status = SDB_EXISTS;

    if (flags & IO_OPEN_WRITE) TRY(check_writer(v, path));
    if (flags & IO_OPEN_CREATE) status = create_locked(v, path, RADOS_FILE, out_node);
    if (status == SDB_EXISTS && !(flags & IO_OPEN_NEW))
        status = find_existing(v, path, RADOS_FILE, out_node);
    if (status == SDB_OK) (*out_node)->open_count++;
    return status;
}

/* The header comes first, so that a fenced owner or a crash changes no data that it counts. */
static int truncate_locked(struct rados_volume *v, struct rados_node *node, uint64_t bytes)
{
    const uint64_t old_size = atomic_load(&node->size), tail = bytes % RADOS_OBJECT_BYTES;
    struct rados_request zero = {RADOS_ZERO, .guard = v->epoch, .offset = tail,
                                 .size = (size_t)(RADOS_OBJECT_BYTES - tail)};
    char name[RADOS_OBJECT_NAME_SIZE];
    struct rados_entry entry;
    int error = sdb__volume_grow(v, node, bytes);

    if (error) return error;
    entry = node->entry;
    entry.size = bytes;
    entry.count = (uint32_t)((bytes + RADOS_OBJECT_BYTES - 1) / RADOS_OBJECT_BYTES);
    error = sdb__volume_update(v, node, entry);
    if (error) return error;
    atomic_store(&node->size, bytes);
    if (tail && bytes < old_size) {
        sdb__volume_object_name(v, node, entry.count - 1, name);
        error = sdb__volume_diagnose(v, RADOS_ZERO, sdb__rados_run(&v->client, name, &zero));
    }
    return error ? error : sdb__volume_collect(v, node);
}

/* Copies the names in a folder, each with its NUL. */
static sdb_status list_locked(struct rados_volume *v, const char *path, struct buffer *names)
{
    struct rados_node *folder;

    TRY(find_existing(v, path, RADOS_FOLDER, &folder));
    for (const struct rados_node *node = v->nodes; node; node = node->next) {
        const char *name = name_within(node, folder);

        if (name && !strchr(name, '/'))
            TRY(sdb__buffer_append(v->base.allocator, names, name, strlen(name) + 1));
    }
    return SDB_OK;
}

/* ---- the table of the back end ------------------------------------------------------------ */

static struct rados_volume *lock(struct io *io)
{
    (void)pthread_mutex_lock(&volume_of(io)->mutex);
    return volume_of(io);
}

static sdb_status unlock(struct io *io, sdb_status status)
{
    (void)pthread_mutex_unlock(&volume_of(io)->mutex);
    return status;
}

static void rados_free(struct io *io)
{
    sdb__volume_close(volume_of(io));
}

static sdb_status rados_resolve(struct io *io, const char *path, unsigned flags,
                                char resolved[IO_PATH_MAX])
{
    if (is_local(path)) return sdb__posix_resolve(volume_of(io)->local, path, flags, resolved);
    (void)snprintf(resolved, IO_PATH_MAX, "%.*s", (int)strcspn(path, "?"), path);
    if (!(flags & IO_RESOLVE_FOLDER)) return SDB_OK;
    return FAIL(SDB_INVALID, "%.200s cannot hold archived logs; give a local folder", resolved);
}

static sdb_status rados_open(struct io *io, const char *path, unsigned flags,
                             struct io_file **out_file)
{
    struct rados_file *file = sdb__mem_zalloc(io->allocator, 1, sizeof *file);
    sdb_status status;

    if (!file) return SDB_NOMEM;
    if (is_local(path))
        status = sdb__io_open(volume_of(io)->local, path, flags, &file->local);
    else
        status = unlock(io, open_locked(lock(io), path, flags, &file->node));
    if (status == SDB_OK)
        *out_file = &file->base;
    else
        sdb__mem_free(io->allocator, file);
    return status;
}

static void rados_close(struct io_file *base)
{
    struct rados_file *file = (struct rados_file *)base;

    if (file->node) {
        struct rados_volume *v = lock(base->io);

        file->node->open_count--;
        if (file->node->entry.kind == RADOS_DELETED) (void)sdb__volume_collect(v, file->node);
        (void)unlock(base->io, SDB_OK);
    }
    sdb__io_close(file->local);
    sdb__mem_free(base->io->allocator, file);
}

static sdb_status rados_size(struct io_file *base, uint64_t *out_bytes)
{
    const struct rados_file *file = (struct rados_file *)base;

    if (file->local) return sdb__io_size(file->local, out_bytes);
    *out_bytes = atomic_load(&file->node->size);
    return SDB_OK;
}

static sdb_status rados_truncate(struct io_file *base, uint64_t bytes)
{
    const struct rados_file *file = (struct rados_file *)base;
    int error;

    if (file->local) return sdb__io_truncate(file->local, bytes);
    error = truncate_locked(lock(base->io), file->node, bytes);
    return unlock(base->io, sdb__volume_fail(volume_of(base->io), "resize", base->path,
                                             "at the end of the file", error));
}

static sdb_status rados_lock_file(struct io_file *base, enum io_lock kind, int64_t *out_holder)
{
    const struct rados_file *file = (struct rados_file *)base;

    return file->local ? sdb__io_lock(file->local, kind, out_holder) : SDB_OK;
}

static sdb_status rados_remove(struct io *io, const char *path)
{
    if (is_local(path)) return sdb__io_remove(volume_of(io)->local, path);
    return unlock(io, remove_locked(lock(io), path, RADOS_FILE));
}

static sdb_status rados_rename(struct io *io, const char *from, const char *to)
{
    if (is_local(from) && is_local(to)) return sdb__io_rename(volume_of(io)->local, from, to);
    return unlock(io, rename_locked(lock(io), from, to));
}

static sdb_status rados_folder_make(struct io *io, const char *path)
{
    struct rados_node *node;

    if (is_local(path)) return sdb__io_folder_make(volume_of(io)->local, path);
    return unlock(io, create_locked(lock(io), path, RADOS_FOLDER, &node));
}

static sdb_status rados_folder_remove(struct io *io, const char *path)
{
    if (is_local(path)) return sdb__io_folder_remove(volume_of(io)->local, path);
    return unlock(io, remove_locked(lock(io), path, RADOS_FOLDER));
}

static sdb_status rados_folder_list(struct io *io, const char *path, io_name_fn fn, void *context)
{
    struct buffer names = {0};
    sdb_status status;

    if (is_local(path)) return sdb__io_folder_list(volume_of(io)->local, path, fn, context);
    status = unlock(io, list_locked(lock(io), path, &names));
    for (size_t at = 0; status == SDB_OK && at < names.size;) {
        const char *name = (const char *)names.data + at;

        status = fn(context, name);
        at += strlen(name) + 1;
    }
    sdb__buffer_done(io->allocator, &names);
    return status;
}

static sdb_status rados_folder_sync(struct io *io, const char *path)
{
    return is_local(path) ? sdb__io_folder_sync(volume_of(io)->local, path) : SDB_OK;
}

const struct io_backend sdb__rados_backend = {
    .name = "rados", .free = rados_free, .resolve = rados_resolve, .open = rados_open,
    .close = rados_close, .size = rados_size, .truncate = rados_truncate, .lock = rados_lock_file,
    .remove = rados_remove, .rename = rados_rename, .folder_make = rados_folder_make,
    .folder_remove = rados_folder_remove, .folder_list = rados_folder_list,
    .folder_sync = rados_folder_sync, .run = sdb__rados_run_op, .explain = sdb__rados_explain,
    .queue_new = sdb__rados_queue_new, .queue_free = sdb__rados_queue_free,
    .submit = sdb__rados_submit, .gather = sdb__rados_gather, .check_current = sdb__lease_check};
