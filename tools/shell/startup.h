/* SPDX-License-Identifier: Apache-2.0 */
/*
 * startup.h: options of sqlite3's shell, which are commands of ours that run first: -csv is
 * `.mode csv`, -cmd TEXT is TEXT.
 */
#ifndef SDB_TOOLS_STARTUP_H
#define SDB_TOOLS_STARTUP_H

#include "tools/common/args.h"
#include "tools/common/bytebuf.h"

/* Follows the commands of -c. Unlike a command, it has no newline, and is not echoed or timed. */
#define STARTUP_EXIT "exit"

/*
 * Takes such options out of words[0…*count) and adds their commands to `out`, each ended by a
 * NUL; up to the second operand, for then come statements. STATUS_DONE, or STATUS_MISUSED after a
 * message. -batch and -interactive change *interactive, and two flags of safety change `tool`.
 */
int startup_take(struct tool *tool, const struct command *command, struct word *words,
                 size_t *count, struct bytebuf *out, bool *interactive);
void startup_help(FILE *out);

#endif
