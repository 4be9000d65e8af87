/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fork_watch.h: callbacks that disarm the library's objects in the child of a fork().
 *
 * A child shares its parent's open files, file locks and shared mappings, but has none of its
 * threads. An object that could harm the parent from there embeds a watch. The watch's callback
 * runs in the child before fork() returns, and may only make async-signal-safe calls.
 *
 * Children made by _Fork() or a raw clone() run no callbacks. They must call exec or _exit.
 */
#ifndef SDB_ENGINE_BASE_FORK_WATCH_H
#define SDB_ENGINE_BASE_FORK_WATCH_H

struct fork_watch {
    struct fork_watch *previous, *next; /* NULL: not registered */
    void (*in_child)(void *context);
    void *context;
};

/* Registers a watch. It stays registered in the child. */
void sdb__fork_watch_add(struct fork_watch *watch, void (*callback)(void *context), void *context);
/* Does nothing for a zeroed watch. */
void sdb__fork_watch_remove(struct fork_watch *watch);

/*
 * No thread forks between these two calls, so a descriptor and its watch appear and disappear
 * together. Several threads may be in such a section at once. Sections do not nest and do not call
 * the application.
 */
void sdb__fork_block(void);
void sdb__fork_unblock(void);

/* The number of forks between the process that loaded the library and this one. */
unsigned sdb__fork_depth(void);

#endif
