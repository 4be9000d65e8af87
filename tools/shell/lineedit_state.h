/* SPDX-License-Identifier: Apache-2.0 */
/* lineedit_state.h: what lineedit.c shares with the key functions in lineedit_keys.c. */
#ifndef SDB_TOOLS_LINEEDIT_STATE_H
#define SDB_TOOLS_LINEEDIT_STATE_H

#include <limits.h>
#include <termios.h>

#include "tools/shell/edit_view.h"
#include "tools/shell/lineedit.h"

#ifdef HAVE_LIBEDIT
#include <histedit.h>

/* With vi keys, Escape is a key of its own, so libedit gets this character in place of ESC [. */
#define VI_CSI L"\233"

struct lineedit {
    EditLine *el;
    History *history;
    lineedit_complete_fn complete;
    lineedit_is_whole_fn is_whole;
    void *context;
    char *path;              /* of the history, or NULL */
    bool begun;              /* a character of the line that is edited was asked for */
    cc_t interrupt, suspend; /* keys; _POSIX_VDISABLE: none */
    char pending[MB_LEN_MAX]; /* bytes that were read and are not yet part of a character */
    size_t pending_size;
    FILE *terminal; /* where `view` is drawn; NULL if libedit draws, one line at a time */
    FILE *discard;  /* takes libedit's own drawing */
    struct edit_view view;
    struct bytebuf proposal; /* the text that the next input starts with */
    struct bytebuf draft;    /* the new input, while a history entry is shown */
    int history_depth;       /* of that entry; 0 for the draft */
    bool has_vi_keys, is_pasting;
};

/* Copies libedit's text and cursor into edit->view. */
void lineedit_sync(struct lineedit *edit);
/* Moves to a new line below the input, and returns the stream to print on. */
FILE *lineedit_step_aside(struct lineedit *edit);
/* Binds the shell's keys, and reads the user's bindings. */
void lineedit_bind_keys(struct lineedit *edit);

#endif
#endif
