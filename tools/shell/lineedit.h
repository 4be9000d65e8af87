/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lineedit.h: lines from a person at a terminal: with editing, history and completion where libedit
 * is there, otherwise as the terminal gives them.
 *
 * One at a time in a process: libedit's terminal is the process's.
 */
#ifndef SDB_TOOLS_LINEEDIT_H
#define SDB_TOOLS_LINEEDIT_H

#include "tools/common/bytebuf.h"

struct lineedit;

#define CANDIDATES_MAX 512
#define LINEEDIT_TEXT_MAX ((size_t)4 << 20) /* bytes in one paste or proposal */

/* Words that a completion may become. `size` bytes before the cursor are what they complete. */
struct candidates {
    char *list[CANDIDATES_MAX]; /* owned */
    size_t count;
    size_t size;
    bool is_quoted; /* the word is inside quotes, so no space follows it */
};

/* Fills `out` for line[0…size), the text before the cursor. The rest follows, up to a NUL. */
typedef void (*lineedit_complete_fn)(void *context, const char *line, size_t size,
                                     struct candidates *out);
/* Adds a copy of `word` if it begins with the text that is to be completed. */
void candidates_offer(struct candidates *candidates, const char *typed, const char *word);
/* Adds a copy of `word`, which replaces `typed_size` bytes, unless it is in the list. */
void candidates_add(struct candidates *candidates, size_t typed_size, const char *word);
/* Whether Enter submits this text. Otherwise it starts another line. */
typedef bool (*lineedit_is_whole_fn)(void *context, const char *text);

enum lineedit_answer { LINE_GIVEN, LINE_END, LINE_INTERRUPTED };

/* NULL when memory lacks. Owned: lineedit_free, which also saves the history. */
struct lineedit *lineedit_new(lineedit_complete_fn complete, lineedit_is_whole_fn is_whole,
                              void *context);
bool lineedit_is_multiline(const struct lineedit *edit);
/* Returns NULL if the text can be edited, or else the reason, such as "contains a NUL byte". */
const char *lineedit_check_text(const struct bytebuf *text);
/* Takes over a checked text, with which the next input of a multiline editor starts. */
void lineedit_propose(struct lineedit *edit, struct bytebuf *text);
/* Appends one or more lines, each with its newline. At the end or Ctrl-C, they are unfinished. */
enum lineedit_answer lineedit_read(struct lineedit *edit, const char *prompt, struct bytebuf *out);
/* Adds a whole command, which may have several lines, to the history. */
void lineedit_remember(struct lineedit *edit, const struct bytebuf *command);
/* Keeps the history in memory, and leaves its file as it is. */
void lineedit_never_save(struct lineedit *edit);
void lineedit_free(struct lineedit *edit);

#endif
