/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_source.c: local files as sources, and the allocator that enforces a memory budget. */
#include "engine/formats/parquet/parquet_source.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/platform/os.h"

struct local_file {
    struct parquet_source source;
    const sdb_allocator *allocator;
    int fd;
};

static sdb_status fail_system(const char *action)
{
    const int error = errno;

    return sdb__status_system(error, FAIL(SDB_IO, "cannot %s the file: %s", action,
                                          strerror(error)));
}

static sdb_status read_local(struct parquet_source *source, uint64_t offset, void *to, size_t size)
{
    const int fd = ((struct local_file *)source)->fd;

    for (size_t done = 0; done < size;) {
        const ssize_t got = pread(fd, (char *)to + done, size - done, (off_t)(offset + done));

        if (got > 0)
            done += (size_t)got;
        else if (!got)
            return FAIL(SDB_IO, "the file was truncated while it was being read");
        else if (errno != EINTR)
            return fail_system("read");
    }
    return SDB_OK;
}

static void close_local(struct parquet_source *source)
{
    struct local_file *file = (struct local_file *)source;

    (void)close(file->fd);
    sdb__mem_free(file->allocator, file);
}

static sdb_status describe_local(struct local_file *file)
{
    struct stat st;

    if (fstat(file->fd, &st) != 0) return fail_system("examine");
    if (S_ISDIR(st.st_mode))
        return FAIL(SDB_INVALID, "this is a directory; add /*.parquet to read the files in it");
    if (!S_ISREG(st.st_mode))
        return FAIL(SDB_INVALID, "not a regular file; Parquet is read from its end");
    file->source.size = (uint64_t)st.st_size;
    file->source.version = sdb__digest(&st.st_mtim, sizeof st.st_mtim, file->source.size);
    return SDB_OK;
}

sdb_status sdb__parquet_source_open(const sdb_allocator *a, const char *path,
                                    struct parquet_source **out)
{
    struct local_file *file = sdb__mem_alloc(a, sizeof *file);
    sdb_status status;

    if (!file) return SDB_NOMEM;
    /* O_NONBLOCK keeps a named pipe from blocking until it is rejected. */
    *file = (struct local_file){{.read = read_local, .close = close_local}, a,
                                sdb__os_open(AT_FDCWD, path, O_RDONLY | O_NONBLOCK | O_NOCTTY, 0)};
    if (file->fd < 0) {
        status = fail_system("open");
        sdb__mem_free(a, file);
        return status;
    }
    status = describe_local(file);
    if (status == SDB_OK)
        *out = &file->source;
    else
        close_local(&file->source);
    return status;
}

/* ---- the budget --------------------------------------------------------------------------- */

enum { PREFIX_SIZE = 16 }; /* holds a block's size, and keeps its alignment */

static void *resize_counted(void *context, void *memory, size_t size)
{
    struct parquet_env *env = context;
    uint8_t *block = memory ? (uint8_t *)memory - PREFIX_SIZE : NULL;
    const uint64_t old_size = block ? get_u64(block) : 0, growth = size - old_size;
    const uint64_t total = atomic_fetch_add(&env->memory, growth) + growth;

    if (!size) {
        sdb__mem_free(env->parent, block);
        return NULL;
    }
    if (size > old_size && (size > env->memory_max || total > env->memory_max)) {
        atomic_store(&env->refused, size);
        block = NULL;
    } else {
        block = sdb__mem_resize(env->parent, block, size + PREFIX_SIZE);
    }
    if (!block) {
        atomic_fetch_sub(&env->memory, growth);
        return NULL;
    }
    put_u64(block, size);
    return block + PREFIX_SIZE;
}

void sdb__parquet_env_init(struct parquet_env *env, const sdb_allocator *parent,
                           uint64_t memory_max)
{
    *env = (struct parquet_env){.allocator = {resize_counted, env}, .parent = parent,
                                .memory_max = memory_max < SIZE_MAX / 2 ? memory_max : SIZE_MAX / 2,
                                .value_max = 1 << 30};
}

sdb_status sdb__parquet_env_explain(struct parquet_env *env, sdb_status status)
{
    const uint64_t refused = status == SDB_NOMEM ? atomic_load(&env->refused) : 0;

    if (status == SDB_CORRUPT) return SDB_INVALID;
    if (!refused) return status;
    return FAIL(SDB_LIMIT, "a buffer of %llu bytes would exceed the memory budget of %llu bytes",
                (unsigned long long)refused, (unsigned long long)env->memory_max);
}
