/* SPDX-License-Identifier: Apache-2.0 */
/* settings.h: named settings with types, ranges and defaults. Each service declares its own. */
#ifndef SDB_SERVICES_CORE_SETTINGS_H
#define SDB_SERVICES_CORE_SETTINGS_H

#include "services/core/service.h"

enum setting_type {
    SETTING_TEXT,
    SETTING_FLAG,     /* on or off; as a number, 1 or 0 */
    SETTING_COUNT,
    SETTING_BYTES,    /* with an optional unit, such as 64K or 16MiB */
    SETTING_DURATION, /* with a unit: ms, s, m, h or d; as a number, milliseconds */
    SETTING_CHOICE    /* one of `choices`; as a number, its position */
};

struct setting {
    const char *name; /* a service uses its own name as a prefix: "resp.listen" */
    enum setting_type type;
    const char *default_value;
    const char *description; /* one sentence */
    uint64_t min, max;       /* of a count, size or duration */
    const char *choices;     /* separated by '|' */
};

/*
 * Any thread. The setting must be declared. The lookup is linear, so do it once in `start`, unless
 * server_reload.c lists the setting. A text stays valid until the server is closed.
 */
const char *sdb__setting_text(const sdb_server *server, const char *name);
uint64_t sdb__setting_number(const sdb_server *server, const char *name);

/* Creates a config with the settings of the core and of `services`, which ends with NULL. */
sdb_status sdb__config_new(const sdb_allocator *allocator, const struct service *const *services,
                           sdb_server_config **out_config);
/* Copies the values of `from`, which has the same settings. */
sdb_status sdb__config_copy(sdb_server_config *to, const sdb_server_config *from);
sdb_status sdb__config_clone(const sdb_allocator *allocator, const sdb_server_config *from,
                             sdb_server_config **out_config);
/* The value of a declared setting. */
const char *sdb__config_text(const sdb_server_config *config, const char *name);
/* Whether a declared setting means something else in the two configs. */
bool sdb__config_differs(const sdb_server_config *a, const sdb_server_config *b, const char *name);
/* Moves a value, while other threads may read `to`. It can no longer be read in `from`. */
void sdb__config_move(sdb_server_config *to, sdb_server_config *from, const char *name);
/* Applies the text of a config file. */
sdb_status sdb__config_parse(sdb_server_config *config, const char *text, size_t size);

#endif
