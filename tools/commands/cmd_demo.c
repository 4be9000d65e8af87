/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cmd_demo.c: `sdb demo` runs the tour, tools/tour.sh.
 *
 * The script is compiled into the program, so the command works wherever sdb is installed. It
 * needs /bin/sh.
 */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "tools/commands/commands.h"
#include "engine/platform/os.h"

/* The bytes of tools/tour.sh and a NUL. tools/local.am generates the definition. */
extern const unsigned char tour_script[];

int cmd_demo(struct tool *tool, const struct args *args)
{
    const char *directory = args->count ? args->operand[0].text : NULL;
    char program[PATH_MAX];

    if (!sdb__os_program_path(program))
        return tool_fail(tool, "cannot find this program's file: %s", strerror(errno));
    /* An ignored signal stays ignored across exec, and the script could not trap it. */
    (void)signal(SIGPIPE, SIG_DFL);
    (void)execl("/bin/sh", "sh", "-c", (const char *)tour_script, "sdb demo", program, directory,
                (char *)NULL);
    return tool_fail(tool, "cannot run /bin/sh: %s", strerror(errno));
}
