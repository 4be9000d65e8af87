/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cgroup.c: finds the folders of this process's control group.
 *
 * Each line of /proc/self/cgroup is "id:controllers:path"; in v2 the controller list is empty. A
 * limit on any ancestor applies too, so the path is followed up to the mount point. That also
 * covers a container that sees the host's path but has only its own cgroup mounted.
 */
#include "engine/base/cgroup.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { CGROUP_LIST_BYTES = 8192, NUMBERS_BYTES = 64 };

/* v1 shows "no limit" on memory as a number just below 2^63. */
static const uint64_t unlimited_from = UINT64_C(1) << 60;

/* Reads the beginning of a file as a string, which is empty if the file cannot be read. */
static void read_text(const char *folder, const char *file, char *text, size_t capacity)
{
    char path[PATH_MAX];
    const bool fits = snprintf(path, sizeof path, "%s/%s", folder, file) < (int)sizeof path;
    const int fd = fits ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    const ssize_t size = fd < 0 ? 0 : read(fd, text, capacity - 1);

    text[size > 0 ? size : 0] = 0;
    if (fd >= 0) (void)close(fd);
}

uint64_t sdb__cgroup_number(const char *folder, const char *file, unsigned index)
{
    char text[NUMBERS_BYTES] = "";
    const char *at = text;
    uint64_t number = 0;

    read_text(folder, file, text, sizeof text);
    for (; index && *at; at++) index -= *at == ' ';
    for (; *at >= '0' && *at <= '9' && number < unlimited_from; at++)
        number = number * 10 + (uint64_t)(*at - '0');
    if (*at && *at != '\n' && *at != ' ') return UINT64_MAX;
    return number == 0 || number >= unlimited_from ? UINT64_MAX : number;
}

static bool lists_controller(char *controllers, const char *wanted)
{
    char *rest;

    for (char *name = strtok_r(controllers, ",", &rest); name; name = strtok_r(NULL, ",", &rest))
        if (strcmp(name, wanted) == 0) return true;
    return false;
}

static uint64_t limit_of_line(const char *root, const char *controller, char *line,
                              cgroup_limit_fn limit_in)
{
    char *controllers = strchr(line, ':'), folder[PATH_MAX];
    char *group = controllers ? strchr(++controllers, ':') : NULL;
    uint64_t lowest = UINT64_MAX;
    bool is_v2;

    if (!group) return lowest;
    *group++ = 0;
    is_v2 = !*controllers;
    if (!is_v2 && !lists_controller(controllers, controller)) return lowest;
    for (int size = strcmp(group, "/") == 0 ? 0 : (int)strlen(group); size >= 0; size--) {
        uint64_t limit;

        if (size > 0 && group[size] != '/' && group[size] != 0) continue;
        if (snprintf(folder, sizeof folder, "%s/sys/fs/cgroup/%s%.*s", root,
                     is_v2 ? "." : controller, size, group) >= (int)sizeof folder)
            continue;
        limit = limit_in(folder, is_v2);
        if (limit < lowest) lowest = limit;
    }
    return lowest;
}

uint64_t sdb__cgroup_lowest(const char *root, const char *controller, cgroup_limit_fn limit_in)
{
    char list[CGROUP_LIST_BYTES], *rest;
    uint64_t lowest = UINT64_MAX;

    read_text(root, "proc/self/cgroup", list, sizeof list);
    for (char *line = strtok_r(list, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        const uint64_t limit = limit_of_line(root, controller, line, limit_in);

        if (limit < lowest) lowest = limit;
    }
    return lowest;
}
