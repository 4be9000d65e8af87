/* SPDX-License-Identifier: Apache-2.0 */
/* pager_context.h: finds the user of a pager, and asks it for the floor. */
#ifndef SDB_ENGINE_PAGER_PAGER_CONTEXT_H
#define SDB_ENGINE_PAGER_PAGER_CONTEXT_H

struct pager;

/* The context of pager_options.floor, or NULL if the pager has no such callback. */
void *sdb__pager_context(const struct pager *pager);
/* Calls pager_options.floor now, and not only after the next checkpoint. */
void sdb__pager_update_floor(struct pager *pager);

#endif
