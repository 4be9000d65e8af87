/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_recover.h: `sdb recover`, and the part of it that the shell's .recover shares. */
#ifndef SDB_TOOLS_CMD_RECOVER_H
#define SDB_TOOLS_CMD_RECOVER_H

#include "tools/common/args.h"

#define RECOVER_DETAILS                                                                            \
    "FILE and its log are only read, and NEW must not exist. Single flipped bits are corrected,\n" \
    "and the indexes of damaged tables are rebuilt. Each unreadable key range is listed.\n"        \
    "If data is lost or uncertain, NEW is still written, and the exit status is 1."

int cmd_recover(struct tool *tool, const struct args *args);
/* Prints the findings to `out`. *out_created tells a partial recovery from a failed one. */
int recover_to(const struct tool *tool, const char *path, const char *target, FILE *out, bool json,
               bool *out_created);

#endif
