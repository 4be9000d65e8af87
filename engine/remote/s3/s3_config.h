/* SPDX-License-Identifier: Apache-2.0 */
/* s3_config.h: a store's settings, from the options, the environment and the AWS profile files. */
#ifndef SDB_ENGINE_REMOTE_S3_S3_CONFIG_H
#define SDB_ENGINE_REMOTE_S3_S3_CONFIG_H

#include <stdlib.h>

#include "engine/remote/s3/s3_text.h"

#define S3_NO_CREDENTIALS                                                                          \
    "no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or "         \
    "SDB_S3_ANONYMOUS=1 for a public bucket"

enum { S3_CREDENTIAL_MAX = 16384, S3_REGION_MAX = 63 };

struct s3_keys {
    const char *id, *secret; /* NULL for unsigned requests */
    const char *token;       /* may be NULL */
    uint64_t expires_ms;     /* since 1970; 0 if unknown */
};

enum s3_source_kind {
    S3_SOURCE_FIXED, /* the options or the environment, or no keys */
    S3_SOURCE_FILES,
    S3_SOURCE_WEB_IDENTITY,
    S3_SOURCE_PROCESS,
    S3_SOURCE_CONTAINER,
    S3_SOURCE_INSTANCE
};

/* Where keys are obtained and renewed. Each kind uses some of the fields. */
struct s3_source {
    enum s3_source_kind kind;
    unsigned timeout_ms;
    bool has_shared_keys, requires_imdsv2;
    const char *profile, *command;
    const char *role_arn, *session_name;
    const char *token, *token_file, *path;
    struct s3_endpoint endpoint;
};

/* Stores whose rules differ from Amazon's. */
enum s3_provider { S3_PROVIDER_AWS, S3_PROVIDER_R2, S3_PROVIDER_GCS };

struct s3_config {
    struct s3_source source;
    struct s3_keys keys; /* set at first only for S3_SOURCE_FIXED and S3_SOURCE_FILES */
    const char *region;
    const char *ca_bundle, *encryption, *kms_key_id, *storage_class; /* may be NULL */
    enum s3_provider provider;
    unsigned timeout_ms, max_attempts;
    unsigned throttle_ms; /* how long a throttled request is retried; 0: like other failures */
    unsigned part_mib;    /* the size of all parts; 0: they grow */
    bool is_virtual_host, is_requester_pays;
    bool uses_fips, s3_uses_dual_stack, sts_uses_dual_stack, ignores_endpoint_urls;
    bool is_amazon; /* no endpoint is set, so it follows from the region */
    struct s3_endpoint endpoint;
};

/* The strings belong to `arena`. SDB_INVALID, SDB_IO (a profile file), SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__s3_config_load(struct arena *arena, const sdb_s3_options *options,
                                            const char *bucket, struct s3_config *out_config);
/* Whether the text can be part of a host name and of a signature. */
bool sdb__s3_is_region(const char *text);
/* The endpoints of S3 and STS in config->region, which must be valid. */
struct s3_endpoint sdb__s3_amazon_endpoint(const struct s3_config *config);
struct s3_endpoint sdb__s3_sts_endpoint(const struct s3_config *config);
/* Reads the variable, or else the profile's `text`, which may be NULL. The default is false. */
SDB_MUST_USE sdb_status sdb__s3_choose_flag(const char *variable, const char *text, bool *out_flag);
/* Leaves *value, the default, unchanged if neither the option nor the text is set. */
SDB_MUST_USE sdb_status sdb__s3_choose_number(const char *name, unsigned option, const char *text,
                                              unsigned max, unsigned *value);

/* An empty variable counts as unset. A set-user-ID program sees none. */
static inline const char *s3_variable(const char *name)
{
    const char *value = secure_getenv(name);

    return value && *value ? value : NULL;
}

static inline const char *s3_first(const char *a, const char *b)
{
    return a && *a ? a : b;
}

static inline sdb_status s3_copy_setting(struct arena *arena, const char *value,
                                         const char **out_copy)
{
    *out_copy = value ? sdb__s3_format(arena, "%s", value) : NULL;
    return value && !*out_copy ? SDB_NOMEM : SDB_OK;
}

/* ---- s3_profile.c ------------------------------------------------------------------------- */

/* The values that one profile sets. The others stay as they were. */
struct s3_profile {
    bool is_found;
    bool has_shared_keys; /* `keys` are from the credentials file */
    bool has_stray_key;      /* a key ID precedes the first section of a file */
    const char *unexpanded_path; /* of a missing file, with $NAME or ~USER */
    struct s3_keys keys;
    const char *security_token; /* the older name of keys.token */
    const char *fips, *dual_stack, *s3_dual_stack, *ignores_endpoint_urls;
    const char *region, *endpoint, *s3_endpoint, *ca_bundle, *addressing, *max_attempts;
    const char *role_arn, *session_name, *token_file, *process, *sso, *login;
    const char *instance_endpoint, *instance_mode, *requires_imdsv2;
    const char *services, *s3_service_endpoint, *sts_service_endpoint;
};

enum s3_section {
    S3_CREDENTIALS_SECTION, /* [NAME] */
    S3_PROFILE_SECTION,     /* [profile NAME], or [default] */
    S3_SERVICES_SECTION     /* [services NAME] */
};

/*
 * Reads one section of a file. It modifies the NUL-terminated `text`, and the values point into it.
 * An error gives a line's number, but never its text.
 */
SDB_MUST_USE sdb_status sdb__s3_parse_profile(char *text, size_t size, const char *name,
                                              enum s3_section kind, struct s3_profile *profile);
/* Reads the config's profile and its services section from both files, which may be missing. */
SDB_MUST_USE sdb_status sdb__s3_load_profile(struct arena *arena, const struct s3_config *config,
                                             struct s3_profile *profile);
/* SDB_INVALID if botocore would take keys from a file of the EC2 tools or of Boto 2. */
SDB_MUST_USE sdb_status sdb__s3_refuse_legacy_files(struct arena *arena);
/* Reads a file of up to 1 MiB, and adds a NUL. SDB_NOTFOUND has no message. */
SDB_MUST_USE sdb_status sdb__s3_read_text(struct arena *arena, const char *path, char **out_text,
                                          size_t *out_size);

/* ---- s3_source.c -------------------------------------------------------------------------- */

/* Sets the source, and the keys if they are known. The region and the timeout must be set. */
SDB_MUST_USE sdb_status sdb__s3_choose_source(struct arena *arena, const sdb_s3_options *options,
                                              const struct s3_profile *profile,
                                              struct s3_config *config);
/* SDB_INVALID if they are incomplete, or cannot be sent in a header. */
SDB_MUST_USE sdb_status sdb__s3_copy_keys(struct arena *arena, const struct s3_keys *keys,
                                          struct s3_keys *out_copy);
SDB_MUST_USE sdb_status sdb__s3_reread_keys(struct arena *arena, const struct s3_config *config,
                                            struct s3_keys *out_keys);

#endif
