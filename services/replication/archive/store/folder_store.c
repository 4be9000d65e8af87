/* SPDX-License-Identifier: Apache-2.0 */
/*
 * folder_store.c: see folder_store.h.
 *
 * An object is the file FOLDER/KEY. It is written and synced in FOLDER/uploads, and then gets its
 * name from link(2), which fails if the name exists. A key has at most one '/'.
 *
 * Only the open creates FOLDER, and the empty file FOLDER/id-RANDOM. While that file is missing,
 * every call fails, so that the mount point of an unmounted disk is not taken for the archive.
 * Device and inode numbers would not do, because they can change when the disk comes back.
 */
#include "services/replication/archive/store/folder_store.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/io/copy_access.h"
#include "engine/io/backend.h"
#include "engine/platform/os.h"
#include "index/kv/core/log_shipper.h"
#include "services/replication/archive/store/archive_files.h"
#include "services/replication/archive/store/archive_format.h"

#define UPLOADS "/uploads"
#define ID_PREFIX "id-"

enum { URL_BYTES = 1024, ABANDONED_AFTER_S = 3600 };

struct folder_store {
    struct object_store base; /* first */
    struct io *io;
    bool owns_io, has_created_root;
    const char *root; /* in `url` */
    char url[URL_BYTES];
    struct file_path id_file; /* the folder itself, if a reader has found none */
};

static sdb_status check_cancel(const struct object_cancel *cancel)
{
    return cancel ? cancel->check(cancel->context) : SDB_OK;
}

/* To the archive, SDB_READONLY means that the writer is fenced. */
static sdb_status store_status(sdb_status status)
{
    return status == SDB_READONLY ? SDB_DENIED : status;
}

/* SDB_OK if the folder is the one that was opened. */
static sdb_status check_root(const struct folder_store *store)
{
    struct stat about;

    if (stat(store->id_file.text, &about) == 0) return SDB_OK;
    if (errno == ENOENT && stat(store->root, &about) == 0)
        return FAIL(SDB_IO, "the archive's folder has been emptied or replaced, or its disk is not "
                    "mounted: %s is missing", store->id_file.text);
    return FAIL(SDB_IO, "cannot use the archive's folder %s: %s", store->root, strerror(errno));
}

static sdb_status key_path(const struct folder_store *store, const char *key, struct file_path *out)
{
    TRY(check_root(store));
    return sdb__path_join(out, store->root, "/", key);
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status head_object(struct object_store *base, const char *key,
                              struct object_info *out_info, const struct object_cancel *cancel)
{
    const struct folder_store *store = (struct folder_store *)base;
    struct file_path path;
    struct stat about;

    TRY(check_cancel(cancel));
    TRY(key_path(store, key, &path));
    if (stat(path.text, &about) != 0) {
        if (errno != ENOENT) return store_status(sdb__posix_fail("examine", path.text, errno));
        TRY(check_root(store));
        return FAIL(SDB_NOTFOUND, "%s does not exist", path.text);
    }
    *out_info = (struct object_info){.size = (uint64_t)about.st_size,
                                     .modified_ms = (uint64_t)about.st_mtime * 1000};
    (void)snprintf(out_info->etag.text, sizeof out_info->etag.text, "%" PRIx64 "-%" PRIx64,
                   (uint64_t)about.st_ino, out_info->modified_ms);
    return SDB_OK;
}

static sdb_status get_object(struct object_store *base, const char *key, struct object_read *read,
                             const struct object_cancel *cancel)
{
    const struct folder_store *store = (struct folder_store *)base;
    struct io_queue *queue = NULL;
    struct file_path path;
    struct io_file *file;
    sdb_status status;

    TRY(head_object(base, key, &read->info, cancel));
    const uint64_t rest = read->offset < read->info.size ? read->info.size - read->offset : 0;

    read->done = rest < read->size ? (size_t)rest : read->size;
    if (read->buffer) {
        read->buffer->size = 0;
        TRY(sdb__buffer_reserve(base->allocator, read->buffer, read->done));
        read->buffer->size = read->done;
    }
    if (read->done == 0) return SDB_OK;
    TRY(key_path(store, key, &path));
    TRY(store_status(sdb__io_open(store->io, path.text, 0, &file)));
    status = sdb__io_queue_new(store->io, 1, &queue);
    if (status == SDB_OK)
        status = sdb__io_read(queue, file, read->buffer ? read->buffer->data : read->memory,
                              read->done, read->offset);
    sdb__io_queue_free(queue);
    sdb__io_close(file);
    return status;
}

struct listing {
    const struct folder_store *store;
    const struct object_list *list;
    char **keys;
    size_t count, capacity;
};

static sdb_status collect_key(void *context, const char *name)
{
    struct listing *listing = context;
    const sdb_allocator *allocator = listing->store->base.allocator;
    struct file_path key;

    TRY(sdb__path_join(&key, listing->list->prefix, name, ""));
    if (listing->list->after && strcmp(key.text, listing->list->after) <= 0) return SDB_OK;
    TRY(sdb__mem_reserve(allocator, (void *)&listing->keys, &listing->capacity, listing->count + 1,
                         sizeof *listing->keys));
    listing->keys[listing->count] = sdb__mem_strdup(allocator, key.text);
    return listing->keys[listing->count++] ? SDB_OK : SDB_NOMEM;
}

static int compare_keys(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static sdb_status visit_keys(struct object_store *base, struct listing *listing,
                             const struct object_cancel *cancel)
{
    if (listing->count)
        qsort((void *)listing->keys, listing->count, sizeof *listing->keys, compare_keys);
    for (size_t i = 0; i < listing->count; i++) {
        struct object_info info;
        const sdb_status status = head_object(base, listing->keys[i], &info, cancel);

        if (status == SDB_NOTFOUND) continue; /* it has just expired */
        TRY(status);
        TRY(listing->list->visit(listing->list->context, listing->keys[i], &info));
    }
    return SDB_OK;
}

/* The prefix names a subfolder, and ends with '/'. */
static sdb_status list_objects(struct object_store *base, const struct object_list *list,
                               const struct object_cancel *cancel)
{
    const struct folder_store *store = (struct folder_store *)base;
    struct listing listing = {.store = store, .list = list};
    struct file_path path;
    sdb_status status;

    assert(list->prefix && strchr(list->prefix, '/') && !list->groups_folders);
    TRY(key_path(store, list->prefix, &path));
    status = store_status(sdb__io_folder_list(store->io, path.text, collect_key, &listing));
    if (status == SDB_OK) status = visit_keys(base, &listing, cancel);
    else if (status == SDB_NOTFOUND) status = check_root(store);
    while (listing.count) sdb__mem_free(base->allocator, listing.keys[--listing.count]);
    sdb__mem_free(base->allocator, (void *)listing.keys);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- writing ------------------------------------------------------------------------------ */

static sdb_status upload_path(const struct folder_store *store, const char *id,
                              struct file_path *out)
{
    TRY(check_root(store));
    return sdb__path_join(out, store->root, UPLOADS "/", id);
}

static void flatten(char *key)
{
    while ((key = strchr(key, '/'))) *key = '-';
}

/* Creates the folder that `path` is in, which is the store's or directly below it. */
static sdb_status create_parent(const struct folder_store *store, struct file_path *path)
{
    char *slash = strrchr(path->text, '/');
    sdb_status status;

    *slash = '\0';
    status = store_status(sdb__local_folder_create(store->io, path->text));
    *slash = '/';
    return status;
}

static sdb_status begin_upload(struct object_store *base, struct object_upload *upload,
                               const struct object_cancel *cancel)
{
    const struct folder_store *store = (struct folder_store *)base;
    struct file_path path;
    struct io_file *file;

    TRY(check_cancel(cancel));
    (void)snprintf(upload->id, sizeof upload->id, "%s.%016" PRIx64, upload->key,
                   sdb__random_seed());
    flatten(upload->id);
    TRY(upload_path(store, upload->id, &path));
    TRY(create_parent(store, &path));
    TRY(store_status(sdb__io_open(store->io, path.text,
                                  IO_OPEN_WRITE | IO_OPEN_CREATE | IO_OPEN_NEW, &file)));
    sdb__io_close(file);
    return SDB_OK;
}

/* An object_writer sends each part once, in order. */
static sdb_status append_part(struct object_store *base, const struct object_upload *upload,
                              unsigned number, const void *data, size_t size,
                              struct object_etag *out_etag, const struct object_cancel *cancel)
{
    const struct folder_store *store = (struct folder_store *)base;
    struct io_queue *queue = NULL;
    struct file_path path;
    struct io_file *file;
    sdb_status status;
    uint64_t end = 0;

    (void)snprintf(out_etag->text, sizeof out_etag->text, "%u", number);
    TRY(check_cancel(cancel));
    TRY(upload_path(store, upload->id, &path));
    status = sdb__io_open(store->io, path.text, IO_OPEN_WRITE, &file);
    if (status != SDB_OK) return status > 0 ? SDB_IO : store_status(status);
    status = sdb__io_size(file, &end);
    if (status == SDB_OK) status = sdb__io_queue_new(store->io, 1, &queue);
    if (status == SDB_OK && size) status = sdb__io_write(queue, file, data, size, end);
    if (status == SDB_OK) status = sdb__io_sync(queue, file);
    sdb__io_queue_free(queue);
    sdb__io_close(file);
    return status;
}

static sdb_status remove_file(const struct folder_store *store, const char *path)
{
    const sdb_status status = sdb__io_remove(store->io, path);

    return status == SDB_NOTFOUND ? check_root(store) : store_status(status);
}

static sdb_status abort_upload(struct object_store *base, const struct object_upload *upload,
                               const struct object_cancel *cancel)
{
    const struct folder_store *store = (struct folder_store *)base;
    struct file_path path;

    (void)cancel;
    TRY(upload_path(store, upload->id, &path));
    return remove_file(store, path.text);
}

/* An older copy of the folder has its id file too, but a new object would follow a hole there. */
static sdb_status check_predecessor(const struct folder_store *store, const char *key)
{
    struct archive_checkpoint object = {0};
    char previous[ARCHIVE_KEY_BYTES];
    struct file_path path;

    if (!sdb__archive_parse_log_key(key, &object.sequence) &&
        !sdb__archive_parse_checkpoint_key(key, &object))
        return SDB_OK;
    if (object.sequence <= 1) return SDB_OK;
    sdb__archive_log_key(object.sequence - 1, previous);
    TRY(key_path(store, previous, &path));
    if (access(path.text, F_OK) == 0) return SDB_OK;
    return FAIL(SDB_IO, "the archive's folder lacks the end of its log, as an older copy would: "
                "%s: %s", path.text, strerror(errno));
}

static sdb_status commit_upload(struct object_store *base, const struct object_upload *upload,
                                const struct object_etag *parts, size_t count,
                                const struct object_cancel *cancel)
{
    const struct folder_store *store = (struct folder_store *)base;
    const bool replaces = upload->mode == OBJECT_REPLACE;
    struct file_path from, to;

    (void)parts;
    (void)count;
    TRY(check_cancel(cancel));
    TRY(upload_path(store, upload->id, &from));
    TRY(key_path(store, upload->key, &to));
    /* A fenced writer must find the fence, although the object before that may have expired. */
    if (access(to.text, F_OK) != 0) TRY(check_predecessor(store, upload->key));
    TRY(create_parent(store, &to));
    const int error = (replaces ? rename : link)(from.text, to.text) == 0 ? 0 : errno;

    if (error && error != EEXIST)
        return FAIL(error == ENOSPC ? SDB_FULL : SDB_IO, "cannot %s %s: %s",
                    replaces ? "replace" : "create the hard link", to.text, strerror(error));
    /* An object that exists may be that of an earlier attempt, whose sync has failed. */
    TRY(store_status(sdb__io_parent_sync(store->io, to.text)));
    if (error) return FAIL(SDB_EXISTS, "%s already exists", to.text);
    ASIDE(abort_upload(base, upload, NULL));
    return SDB_OK;
}

static sdb_status put_object(struct object_store *base, const char *key, const void *data,
                             size_t size, enum object_put_mode mode,
                             const struct object_cancel *cancel)
{
    struct object_upload upload = {.key = key, .mode = mode};
    struct object_etag etag;
    sdb_status status;

    TRY(begin_upload(base, &upload, cancel));
    status = append_part(base, &upload, 1, data, size, &etag, cancel);
    if (status == SDB_OK) status = commit_upload(base, &upload, &etag, 1, cancel);
    if (status != SDB_OK) ASIDE(abort_upload(base, &upload, NULL));
    return status;
}

static sdb_status remove_object(struct object_store *base, const char *key,
                                const struct object_cancel *cancel)
{
    const struct folder_store *store = (struct folder_store *)base;
    struct file_path path;

    TRY(check_cancel(cancel));
    TRY(key_path(store, key, &path));
    return remove_file(store, path.text);
}

struct sweep {
    const struct folder_store *store;
    struct file_path prefix;
};

/* A process that was killed during a `put` leaves an upload too. */
static sdb_status sweep_upload(void *context, const char *name)
{
    const struct sweep *sweep = context;
    struct file_path path;
    struct stat about;

    TRY(upload_path(sweep->store, name, &path));
    if (strncmp(name, sweep->prefix.text, strlen(sweep->prefix.text)) != 0 &&
        (stat(path.text, &about) != 0 ||
         (uint64_t)about.st_mtime + ABANDONED_AFTER_S > sdb__clock_unix_ms() / 1000))
        return SDB_OK;
    return remove_file(sweep->store, path.text);
}

static sdb_status abort_uploads(struct object_store *base, const char *prefix,
                                const struct object_cancel *cancel)
{
    struct sweep sweep = {.store = (struct folder_store *)base};
    struct file_path path;

    TRY(check_cancel(cancel));
    TRY(sdb__path_join(&sweep.prefix, prefix, "", ""));
    flatten(sweep.prefix.text);
    TRY(sdb__path_join(&path, sweep.store->root, UPLOADS, ""));
    const sdb_status status = sdb__io_folder_list(sweep.store->io, path.text, sweep_upload, &sweep);

    return status == SDB_NOTFOUND ? check_root(sweep.store) : store_status(status);
}

/* ---- opening ------------------------------------------------------------------------------ */

static void close_store(struct object_store *base)
{
    struct folder_store *store = (struct folder_store *)base;

    if (store->owns_io && store->io) sdb__io_free(store->io);
    sdb__mem_free(base->allocator, store);
}

static sdb_status create_root(const struct folder_store *store)
{
    char path[URL_BYTES];

    for (size_t size = 1; store->root[size - 1]; size++) {
        if (store->root[size] && !os_is_separator(store->root[size])) continue;
        (void)snprintf(path, sizeof path, "%.*s", (int)size, store->root);
        if (access(path, F_OK) != 0) TRY(store_status(sdb__local_folder_create(store->io, path)));
    }
    return SDB_OK;
}

static sdb_status take_id_file(void *context, const char *name)
{
    struct folder_store *store = context;

    if (strncmp(name, ID_PREFIX, strlen(ID_PREFIX)) != 0) return SDB_OK;
    TRY(sdb__path_join(&store->id_file, store->root, "/", name));
    return SDB_END;
}

/* Writers that open a new folder at once may each create one. Any of them identifies it. */
static sdb_status find_id_file(struct folder_store *store, bool creates)
{
    char name[sizeof ID_PREFIX + 16];
    struct io_file *file;

    TRY(sdb__path_join(&store->id_file, store->root, "", ""));
    const sdb_status status = sdb__io_folder_list(store->io, store->root, take_id_file, store);

    if (status != SDB_OK && status != SDB_END && status != SDB_NOTFOUND)
        return store_status(status);
    if (!creates || strcmp(store->id_file.text, store->root) != 0) return SDB_OK;
    (void)snprintf(name, sizeof name, ID_PREFIX "%016" PRIx64, sdb__random_seed());
    TRY(sdb__path_join(&store->id_file, store->root, "/", name));
    TRY(store_status(
        sdb__io_open(store->io, store->id_file.text, IO_OPEN_WRITE | IO_OPEN_CREATE, &file)));
    sdb__io_close(file);
    return store_status(sdb__io_parent_sync(store->io, store->id_file.text));
}

static sdb_status open_folder(const char *url, struct io *writer_io, struct object_store **out)
{
    static const struct object_store_ops ops = {
        .close = close_store, .get = get_object, .head = head_object, .put = put_object,
        .remove = remove_object, .list = list_objects, .upload_begin = begin_upload,
        .upload_part = append_part, .upload_commit = commit_upload, .upload_abort = abort_upload,
        .abort_uploads = abort_uploads};
    const size_t start = strlen(FOLDER_URL_PREFIX);
    size_t size = strlen(url);

    while (size > start && url[size - 1] == '/') size--;
    if (size == start || !os_is_absolute(url + start) || size >= URL_BYTES)
        return FAIL(SDB_INVALID, "the URL of an archive's folder has the form file:///PATH, and at "
                    "most %d bytes", URL_BYTES - 1);
    struct folder_store *store = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *store);

    if (!store) return SDB_NOMEM;
    memcpy(store->url, url, size);
    store->base = (struct object_store){&ops, &sdb__mem_default, store->url, 0};
    store->root = store->url + start;
    store->io = writer_io;
    store->owns_io = !writer_io;
    store->has_created_root = writer_io && access(store->root, F_OK) != 0;
    sdb_status status = writer_io ? create_root(store)
                                  : sdb__io_new(SDB_BACKEND_POSIX, &sdb__mem_default, &store->io);

    if (status == SDB_OK) status = find_id_file(store, writer_io != NULL);
    if (status == SDB_OK) *out = &store->base;
    else close_store(&store->base);
    return status;
}

static sdb_status narrow_if_owned(const char *path, const struct stat *database)
{
    struct stat about;

    if (stat(path, &about) != 0 || about.st_uid != geteuid()) return SDB_OK;
    return sdb__access_narrow(-1, path, database);
}

sdb_status sdb__archive_store_narrow(struct object_store *base, const struct io_file *database)
{
    const struct folder_store *store = (struct folder_store *)base;
    struct file_path uploads;
    struct stat source;

    if (base->ops->close != close_store || store->owns_io || !sdb__io_stat(database, &source))
        return SDB_OK;
    TRY(sdb__path_join(&uploads, store->root, UPLOADS, ""));
    if (store->has_created_root) TRY(narrow_if_owned(store->root, &source));
    TRY(narrow_if_owned(uploads.text, &source));
    return narrow_if_owned(store->id_file.text, &source);
}

sdb_status sdb__archive_narrow_download(const char *url, const char *path)
{
    struct stat source = {.st_mode = S_IRUSR | S_IWUSR};
    struct file_path folder;

    if (is_folder_url(url)) {
        TRY(sdb__path_join(&folder, url + strlen(FOLDER_URL_PREFIX), "/",
                           ARCHIVE_CHECKPOINT_PREFIX));
        if (stat(folder.text, &source) != 0)
            return FAIL(SDB_IO, "cannot read the permissions of %s", folder.text);
    }
    return sdb__access_narrow(-1, path, &source);
}

sdb_status sdb__archive_store_open(const char *url, const sdb_s3_options *s3, struct io *writer_io,
                                   struct object_store **out_store)
{
    if (is_folder_url(url)) return open_folder(url, writer_io, out_store);
    if (sdb_s3_is_url(url)) return sdb__s3_open(url, s3, out_store);
    return FAIL(SDB_INVALID, "the URL of an archive has the form s3://BUCKET/PREFIX or "
                             "file:///PATH");
}
