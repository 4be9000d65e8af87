/* SPDX-License-Identifier: Apache-2.0 */
/* about.h: the overview of `sdb help`, and its groups of commands. */
#ifndef SDB_TOOLS_COMMANDS_ABOUT_H
#define SDB_TOOLS_COMMANDS_ABOUT_H

#include <stdbool.h>

/* At most 24 lines of 80 columns. */
void about_print_overview(void);
/* Lists the commands of a help group, or of "all". Returns false if there is no such group. */
bool about_print_group(const char *name);

#endif
