/* SPDX-License-Identifier: Apache-2.0 */
/*
 * memory_limit.c: cgroup and resource limits on memory.
 *
 * Each line of /proc/self/cgroup is "id:controllers:path"; in v2 the controller list is empty. A
 * limit on any ancestor applies too, so the path is followed up to the mount point. That also
 * covers a container that sees the host's path but has only its own cgroup mounted.
 */
#include "engine/base/memory_limit.h"

#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "engine/base/clock.h"

enum { CGROUP_LIST_BYTES = 8192, NUMBER_BYTES = 32, DEFAULT_MIN_BYTES = 1024 * 1024 };

static const uint64_t refresh_ns = 1000000000;
/* v1 shows "no limit" as a number just below 2^63. */
static const uint64_t unlimited_from = UINT64_C(1) << 60;

static uint64_t lower(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Reads the beginning of a file as a string, which is empty if the file cannot be read. */
static void read_text(const char *path, char *text, size_t capacity)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t size = fd < 0 ? 0 : read(fd, text, capacity - 1);

    text[size > 0 ? size : 0] = 0;
    if (fd >= 0) (void)close(fd);
}

/* The number in a limit file. "max", a missing file and anything else mean no limit. */
static uint64_t read_limit(const char *path)
{
    char text[NUMBER_BYTES] = "";
    const char *at = text;
    uint64_t limit = 0;

    read_text(path, text, sizeof text);
    for (; *at >= '0' && *at <= '9' && limit < unlimited_from; at++)
        limit = limit * 10 + (uint64_t)(*at - '0');
    return limit == 0 || limit >= unlimited_from || (*at && *at != '\n') ? UINT64_MAX : limit;
}

/* The lowest value of `file` in `group` and its ancestors. */
static uint64_t lowest_limit(const char *root, const char *mount, const char *group,
                             const char *file)
{
    uint64_t limit = UINT64_MAX;
    char path[PATH_MAX];

    for (int size = strcmp(group, "/") == 0 ? 0 : (int)strlen(group); size >= 0; size--) {
        if (size > 0 && group[size] != '/' && group[size] != 0) continue;
        if (snprintf(path, sizeof path, "%s%s%.*s/%s", root, mount, size, group, file) <
            (int)sizeof path)
            limit = lower(limit, read_limit(path));
    }
    return limit;
}

static bool lists_memory(char *controllers)
{
    char *rest;

    for (char *name = strtok_r(controllers, ",", &rest); name; name = strtok_r(NULL, ",", &rest))
        if (strcmp(name, "memory") == 0) return true;
    return false;
}

static uint64_t limit_of_line(const char *root, char *line)
{
    char *controllers = strchr(line, ':');
    char *group = controllers ? strchr(++controllers, ':') : NULL;

    if (!group) return UINT64_MAX;
    *group++ = 0;
    if (!*controllers)
        return lower(lowest_limit(root, "/sys/fs/cgroup", group, "memory.max"),
                     lowest_limit(root, "/sys/fs/cgroup", group, "memory.high"));
    if (!lists_memory(controllers)) return UINT64_MAX;
    return lowest_limit(root, "/sys/fs/cgroup/memory", group, "memory.limit_in_bytes");
}

uint64_t sdb__cgroup_memory_limit(const char *root)
{
    char path[PATH_MAX], list[CGROUP_LIST_BYTES], *rest;
    uint64_t limit = UINT64_MAX;

    (void)snprintf(path, sizeof path, "%s/proc/self/cgroup", root);
    read_text(path, list, sizeof list);
    for (char *line = strtok_r(list, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        limit = lower(limit, limit_of_line(root, line));
    return limit;
}

static uint64_t cached_cgroup_limit(void)
{
    static _Atomic uint64_t limit, valid_until_ns;
    const uint64_t now = sdb__clock_now_ns();

    if (now >= atomic_load(&valid_until_ns)) {
        atomic_store(&limit, sdb__cgroup_memory_limit(""));
        atomic_store(&valid_until_ns, now + refresh_ns);
    }
    return atomic_load(&limit);
}

uint64_t sdb__memory_limit(void)
{
    uint64_t limit = cached_cgroup_limit();
    struct rlimit resource;

    if (getrlimit(RLIMIT_AS, &resource) == 0 && resource.rlim_cur != RLIM_INFINITY)
        limit = lower(limit, resource.rlim_cur);
    if (getrlimit(RLIMIT_DATA, &resource) == 0 && resource.rlim_cur != RLIM_INFINITY)
        limit = lower(limit, resource.rlim_cur);
    return limit;
}

uint64_t sdb__memory_default(uint64_t usual, unsigned share)
{
    const uint64_t bytes = lower(usual, sdb__memory_limit() / share);

    return bytes < DEFAULT_MIN_BYTES ? DEFAULT_MIN_BYTES : bytes;
}
