/* SPDX-License-Identifier: Apache-2.0 */
/* resp_list.h: for the commands that store their result as a list. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_TYPES_RESP_LIST_H
#define SDB_SERVICES_PROTOCOLS_RESP_TYPES_RESP_LIST_H

#include "services/protocols/resp/resp_store.h"

/* The caller saves the key. */
sdb_status sdb__list_push(struct resp_call *call, struct resp_entry *list, bool at_tail,
                          sdb_slice value);

#endif
