/* SPDX-License-Identifier: Apache-2.0 */
/* target.c: the file that an export writes (target.h). */
#include "tools/common/target.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/common/escape.h"
#include "tools/common/files.h"

int target_fail(const struct target *target)
{
    return tool_fail(target->tool, "%s: cannot be written: %s", target->name, strerror(errno));
}

int target_open(struct target *target, const struct tool *tool, const char *name, bool force)
{
    struct stat file;
    int fd, done;

    *target = (struct target){.tool = tool, .name = name};
    if (strcmp(name, "-") == 0) {
        target->file = stdout;
        return STATUS_DONE;
    }
    if (stat(name, &file) == 0 && !S_ISREG(file.st_mode)) {
        target->file = fopen(name, "w");
        return target->file ? STATUS_DONE : target_fail(target);
    }
    fd = tool_begin_file(tool, name, force, &target->part);
    if (fd < 0) return STATUS_FAILED;
    target->file = fdopen(fd, "w");
    if (target->file) return STATUS_DONE;
    done = target_fail(target);
    (void)close(fd);
    return tool_end_file(tool, target->part, name, done);
}

int target_write(struct target *target, const void *data, size_t size)
{
    if (escape_write(target->file, data, size)) return STATUS_DONE;
    if (target->file != stdout) return target_fail(target);
    tool_output_failed(); /* tool_finish prints the message */
    return STATUS_FAILED;
}

int target_flush(struct target *target, struct bytebuf *text)
{
    int done = text->failed ? tool_fail(target->tool, "out of memory")
                            : target_write(target, bytebuf_text(text), text->size);

    if (!done) bytebuf_clear(text);
    return done;
}

int target_close(struct target *target, int done)
{
    if (!target->file || target->file == stdout) return done;
    if (!done && fflush(target->file) != 0) done = target_fail(target);
    if (!done && target->part && fsync(fileno(target->file)) != 0) done = target_fail(target);
    if (fclose(target->file) != 0 && !done) done = target_fail(target);
    target->file = NULL;
    return target->part ? tool_end_file(target->tool, target->part, target->name, done) : done;
}
