/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ownership.c: the benchmark's own files.
 *
 * ROOT/sdb_bench-ENGINE holds the database in data/, and a file named manifest. The manifest has a
 * signature line, then six numbers: seed, entries, key size, value size, random percent and codec.
 *
 * A file is deleted only if the manifest is signed and locked, the file is in data/, and its name
 * is one of the engine's. Symbolic links below ROOT are not followed.
 */
#include "bench/driver/ownership.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bench/driver/bench_flags.h"
#include "bench/measure.h"

enum { PATH_SIZE = BENCH_DIRECTORY_SIZE + 64, MANIFEST_SIZE = 256 };

static const char signature[] = "sdb benchmark database 1\n";
static const ssize_t signature_size = sizeof signature - 1;

static const char *path_of(const bench_stage *stage, const char *tail, char out[PATH_SIZE])
{
    (void)snprintf(out, PATH_SIZE, "%s/sdb_bench-%s%s", stage->config->root, stage->engine->name,
                   tail);
    return out;
}

static bool is_directory(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 && S_ISDIR(info.st_mode);
}

static bench_answer lock_manifest(const bench_stage *stage, int fd, const char *home, bool is_new)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    char text[sizeof signature] = "";

    if (is_new && (fd < 0 || write(fd, signature, sizeof signature - 1) != signature_size ||
                   mkdir(stage->directory, 0777) != 0))
        return bench_fail("cannot write to %s: %s", home, strerror(errno));
    if (fd < 0 || pread(fd, text, sizeof text - 1, 0) < 0 || strcmp(text, signature) != 0 ||
        !is_directory(stage->directory))
        return bench_fail("%s is not a benchmark database that this user can write; move it or "
                          "change --db", home);
    if (fcntl(fd, F_SETLK, &lock) == 0) return BENCH_OK;
    return bench_fail("cannot lock %s: %s", home,
                      errno == EAGAIN || errno == EACCES ? "another benchmark is using it"
                                                         : strerror(errno));
}

bench_answer bench_ownership_claim(bench_stage *stage)
{
    char home[PATH_SIZE], path[PATH_SIZE];
    bool is_new = false;
    int fd = -1;

    if (stage->manifest >= 0) return BENCH_OK;
    path_of(stage, "", home);
    path_of(stage, "/data", stage->directory);
    if (!stage->config->use_existing) {
        is_new = mkdir(home, 0777) == 0;
        if (!is_new && errno != EEXIST)
            return bench_fail("cannot create %s: %s", home, strerror(errno));
    } else if (access(home, F_OK) != 0) {
        return bench_fail("--use_existing_db: %s: %s; run a fill workload first", home,
                          strerror(errno));
    }
    if (is_directory(home))
        fd = open(path_of(stage, "/manifest", path),
                  O_RDWR | O_CLOEXEC | O_NOFOLLOW | (is_new ? O_CREAT | O_EXCL : 0), 0666);
    if (lock_manifest(stage, fd, home, is_new) != BENCH_OK) {
        if (fd >= 0) close(fd);
        return BENCH_FAILED;
    }
    stage->manifest = fd;
    return BENCH_OK;
}

static bool delete_database(const bench_stage *stage)
{
    DIR *directory;
    bool is_deleted = true;

    assert(stage->manifest >= 0 && !stage->db && !stage->config->use_existing);
    if (ftruncate(stage->manifest, signature_size) != 0) return false;
    directory = opendir(stage->directory);
    if (!directory) return false;
    for (const struct dirent *file = readdir(directory); file; file = readdir(directory)) {
        char path[PATH_SIZE + sizeof file->d_name + 1];

        if (!bench_name_matches(stage->engine->files, file->d_name)) continue;
        (void)snprintf(path, sizeof path, "%s/%s", stage->directory, file->d_name);
        is_deleted &= bench_directory_remove(path);
    }
    closedir(directory);
    return is_deleted;
}

bench_answer bench_ownership_reset(bench_stage *stage)
{
    const bench_generator *data = &stage->config->generator;
    char text[MANIFEST_SIZE];
    const int size = snprintf(text, sizeof text, "%" PRIu64 " %" PRIu64 " %zu %zu %u %d\n",
                              data->seed, data->count, data->key_size, data->value_size,
                              data->random_percent, (int)stage->config->codec);

    if (bench_ownership_claim(stage) != BENCH_OK) return BENCH_FAILED;
    if (!delete_database(stage))
        return bench_fail("cannot delete the database in %s", stage->directory);
    if (pwrite(stage->manifest, text, (size_t)size, signature_size) == size) return BENCH_OK;
    return bench_fail("cannot write the manifest of %s: %s", stage->directory, strerror(errno));
}

bool bench_manifest_parse(const char *text, bench_generator *out_generator, bench_codec *out_codec)
{
    enum { SEED, COUNT, KEY, VALUE, PERCENT, CODEC, FIELDS };
    uint64_t field[FIELDS];

    if (strncmp(text, signature, sizeof signature - 1) != 0) return false;
    text += signature_size;
    for (size_t i = 0; i < FIELDS; i++) {
        char *end;

        field[i] = strtoull(text, &end, 10);
        if (end == text) return false;
        text = end;
    }
    if (strcmp(text, "\n") != 0 || field[KEY] < BENCH_KEY_MIN || field[KEY] > BENCH_KEY_MAX ||
        field[VALUE] < BENCH_VALUE_MIN || field[VALUE] > BENCH_VALUE_MAX || field[PERCENT] > 100 ||
        field[COUNT] == 0 || field[COUNT] > bench_generator_limit(field[KEY]) ||
        field[CODEC] > BENCH_CODEC_LZ4)
        return false;
    *out_generator = (bench_generator){field[SEED], field[COUNT], field[KEY], field[VALUE],
                                       (unsigned)field[PERCENT]};
    *out_codec = (bench_codec)field[CODEC];
    return true;
}

bench_answer bench_ownership_read(const bench_stage *stage, bench_generator *out_generator,
                                  bench_codec *out_codec)
{
    char text[MANIFEST_SIZE] = "";

    if (pread(stage->manifest, text, sizeof text - 1, 0) > 0 &&
        bench_manifest_parse(text, out_generator, out_codec))
        return BENCH_OK;
    return bench_fail("the manifest of %s describes no data set; run a fill workload first",
                      stage->directory);
}

void bench_ownership_release(bench_stage *stage, bool removes)
{
    char path[PATH_SIZE];

    if (stage->manifest < 0) return;
    if (removes && delete_database(stage) && rmdir(stage->directory) == 0) {
        (void)unlink(path_of(stage, "/manifest", path));
        (void)rmdir(path_of(stage, "", path));
    }
    close(stage->manifest);
    stage->manifest = -1;
}
