/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_field_expiry.h: the expiry of single fields of a hash.
 *
 * An expired field stays stored until the upkeep or a write to its hash removes it, and reads skip
 * it until then. The header expires with the last field, so a visible hash has a live field.
 */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_FIELD_EXPIRY_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_FIELD_EXPIRY_H

#include "services/protocols/resp/resp_store.h"

/* The latest expiry that Redis accepts. */
#define FIELD_EXPIRY_MAX_MS ((INT64_C(1) << 46) - 1)

/* Gives 0 if the field has no expiry. */
sdb_status sdb__field_get_expiry(struct resp_call *call, const struct resp_entry *hash,
                                 sdb_slice field, uint64_t *out_ms);
/* For an existing field; 0 removes its expiry. Any other needs an id. The caller saves the key. */
sdb_status sdb__field_set_expiry(struct resp_call *call, struct resp_entry *hash, sdb_slice field,
                                 uint64_t expiry_ms);
/* Removes an existing field with its expiry. The caller saves the key. */
sdb_status sdb__field_remove(struct resp_call *call, struct resp_entry *hash, sdb_slice field,
                             size_t value_size);
/* Like sdb__member_get, but an expired field is missing. */
sdb_status sdb__field_get(struct resp_call *call, const struct resp_entry *hash, sdb_slice field,
                          sdb_slice *out_value);

/* These two accept a key of any type. */
sdb_status sdb__field_is_live(struct resp_call *call, const struct resp_entry *entry,
                              sdb_slice field, bool *out_is_live);
sdb_status sdb__field_count_live(struct resp_call *call, const struct resp_entry *entry,
                                 uint64_t *out_count);

/* Gives the earliest stored expiry of a field with this id, or 0. */
sdb_status sdb__field_first_expiry(struct resp_call *call, uint64_t id, uint64_t *out_ms);
/* Before the header is stored: updates its two times, and the key's record in the expiry index. */
sdb_status sdb__field_update_header(struct resp_call *call, struct resp_entry *hash);
/* Removes expired fields, takes each from *budget, and saves the key if there were any. */
sdb_status sdb__field_remove_expired(struct resp_call *call, struct resp_entry *hash,
                                     uint64_t *budget);

#endif
