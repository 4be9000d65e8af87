/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_s3.c: finds the objects that an s3:// path names, and reads their footers.
 *
 * A footer costs a round trip and little else, so several threads fetch them at once.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "sql-lite-frontend/files/parquet/parquet_files.h"

enum { FOOTER_THREADS_MAX = 7, FILES_PER_THREAD = 2 };

/* ---- finding objects ---------------------------------------------------------------------- */

struct object_search {
    struct file_set *set;
    const char *pattern;
};

static sdb_status add_object(struct file_set *set, const char *key, const struct object_info *info)
{
    struct object_info *copy = sdb__arena_alloc(&set->arena, sizeof *copy);
    char path[2 * OBJECT_KEY_MAX];

    if (!copy) return SDB_NOMEM;
    *copy = *info;
    (void)snprintf(path, sizeof path, "%s/%s", set->store->url, key);
    TRY(sdb__file_set_add(set, path));
    set->files[set->file_count - 1].object = copy;
    return SDB_OK;
}

/* As with a local file, a key that equals the pattern is taken literally. */
static sdb_status visit_object(void *context, const char *key, const struct object_info *info)
{
    const struct object_search *search = context;

    if (strcmp(key, search->pattern) != 0)
        return sdb__glob_matches_key(search->pattern, key) ? add_object(search->set, key, info)
                                                           : SDB_OK;
    search->set->file_count = 0;
    TRY(add_object(search->set, key, info));
    return SDB_END;
}

static sdb_status list_objects(struct file_set *set, const char *pattern,
                               const struct object_cancel *cancel)
{
    struct object_search search = {set, pattern};
    const struct object_list list = {.visit = visit_object, .context = &search};

    TRY(sdb__glob_list_candidates(set->store, pattern, list, cancel));
    return set->file_count ? SDB_OK : FAIL(SDB_INVALID, "no object matches the pattern");
}

sdb_status sdb__file_set_find_objects(struct file_set *set, const char *url)
{
    const struct object_cancel cancel = {set->env.check, set->env.context};
    sdb_s3_options options = SDB_S3_OPTIONS_INIT;
    struct object_info info;
    const char *key;
    sdb_status status;

    options.allocator = set->env.parent;
    TRY(sdb__s3_open_bucket(url, &options, &set->store, &key));
    if (!*key || key[strlen(key) - 1] == '/')
        status = FAIL(SDB_INVALID, "this is a folder; add a pattern such as *.parquet");
    else if (strpbrk(key, GLOB_WILDCARDS))
        status = list_objects(set, key, &cancel);
    else if ((status = set->store->ops->head(set->store, key, &info, &cancel)) == SDB_OK)
        status = add_object(set, key, &info);
    return sdb__file_set_blame(set, url, status == SDB_NOTFOUND ? SDB_IO : status);
}

/* ---- footers ------------------------------------------------------------------------------ */

struct footer_job {
    struct file_set *set;
    atomic_size_t next;
    atomic_bool has_failed;
    sdb_status status; /* of the first failure; only its thread writes these two */
    char message[512];
};

static void *read_footers(void *context)
{
    struct footer_job *job = context;

    while (!atomic_load(&job->has_failed)) {
        const size_t i = atomic_fetch_add(&job->next, 1);
        sdb_status status;

        if (i >= job->set->file_count) break;
        status = sdb__file_set_read_footer(job->set, &job->set->files[i]);
        if (status == SDB_OK || atomic_exchange(&job->has_failed, true)) continue;
        job->status = status;
        (void)snprintf(job->message, sizeof job->message, "%s", sdb_errmsg());
    }
    return NULL;
}

sdb_status sdb__file_set_fetch_footers(struct file_set *set)
{
    const size_t wanted = set->may_use_threads ? (set->file_count - 1) / FILES_PER_THREAD : 0;
    struct footer_job job = {.set = set};
    pthread_t threads[FOOTER_THREADS_MAX];
    size_t count = 0;

    while (count < wanted && count < FOOTER_THREADS_MAX &&
           sdb__thread_start(&threads[count], read_footers, &job))
        count++;
    (void)read_footers(&job);
    while (count) (void)pthread_join(threads[--count], NULL);
    return job.status == SDB_OK ? SDB_OK : FAIL(job.status, "%s", job.message);
}
