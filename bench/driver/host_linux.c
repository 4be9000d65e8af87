/* SPDX-License-Identifier: Apache-2.0 */
/* host_linux.c: the measurements that need Linux. The sdb program does not link this file. */
#include "bench/driver/host.h"

#include <stdio.h>
#include <string.h>
#include <sys/statfs.h>

/* The text after "name : " in a file of /proc, or "?". */
static void proc_text(const char *path, const char *name, char *out, size_t size)
{
    FILE *file = fopen(path, "re");
    char line[512];

    (void)snprintf(out, size, "?");
    if (file == NULL) return;
    while (fgets(line, sizeof line, file) != NULL) {
        char *text = strchr(line, ':');

        if (text == NULL || strncmp(line, name, strlen(name)) != 0) continue;
        text += 1 + strspn(text + 1, " \t");
        text[strcspn(text, "\n")] = '\0';
        (void)snprintf(out, size, "%s", text);
        break;
    }
    (void)fclose(file);
}

static void filesystem(const char *directory, char *out, size_t size)
{
    static const struct {
        unsigned long magic;
        const char *name;
    } known[] = {
        {0xef53, "ext4"},      {0x58465342, "xfs"},       {0x9123683e, "btrfs"},
        {0x01021994, "tmpfs"}, {0x794c7630, "overlayfs"}, {0x6969, "nfs"},
        {0x2fc12fc1, "zfs"},   {0xf2f52010, "f2fs"},
    };
    struct statfs info;

    (void)snprintf(out, size, "?");
    if (statfs(directory, &info) != 0) return;
    (void)snprintf(out, size, "0x%lx", (unsigned long)info.f_type);
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (known[i].magic == (unsigned long)info.f_type)
            (void)snprintf(out, size, "%s", known[i].name);
    }
}

static void processor(char *out, size_t size)
{
    proc_text("/proc/cpuinfo", "model name", out, size);
}

const bench_host bench_host_linux = {.processor = processor,
                                     .filesystem = filesystem,
                                     .cache_drop = bench_pagecache_drop,
                                     .cache_hold = bench_pagecache_hold,
                                     .cache_wait = bench_pagecache_wait,
                                     .cache_release = bench_pagecache_release};
