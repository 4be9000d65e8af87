/* SPDX-License-Identifier: Apache-2.0 */
/* s3_config.h: a store's settings, from the options, the environment and the AWS profile files. */
#ifndef SDB_ENGINE_REMOTE_S3_S3_CONFIG_H
#define SDB_ENGINE_REMOTE_S3_S3_CONFIG_H

#include "engine/remote/s3/s3_text.h"

struct s3_config {
    struct s3_endpoint endpoint;
    const char *region;
    const char *access_key_id, *secret_access_key; /* NULL for unsigned requests */
    const char *session_token, *ca_bundle;         /* may be NULL */
    bool is_virtual_host;
    unsigned timeout_ms, max_attempts;
};

/* The strings belong to `arena`. SDB_INVALID, SDB_IO (a profile file), SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__s3_config_load(struct arena *arena, const sdb_s3_options *options,
                                            const char *bucket, struct s3_config *out_config);

/* The values that one profile sets. The others stay as they were. */
struct s3_profile {
    bool is_found;
    const char *access_key_id, *secret_access_key, *session_token;
    const char *region, *endpoint, *s3_endpoint, *ca_bundle, *addressing, *max_attempts;
    const char *unsupported; /* the name of a setting that selects another source of credentials */
};

/*
 * Reads section [NAME] of a credentials file, or [profile NAME] of a config file. It modifies the
 * NUL-terminated `text`, and the values point into it. An error gives a line's number, but never
 * its text.
 */
SDB_MUST_USE sdb_status sdb__s3_parse_profile(char *text, size_t size, const char *name,
                                              bool is_config, struct s3_profile *profile);

#endif
