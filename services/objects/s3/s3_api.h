/* SPDX-License-Identifier: Apache-2.0 */
/* s3_api.h: the state of an S3 request, and the steps and operations that work on it. */
#ifndef SDB_SERVICES_OBJECTS_S3_S3_API_H
#define SDB_SERVICES_OBJECTS_S3_S3_API_H

#include "engine/base/list.h"
#include "engine/base/status.h"
#include "engine/remote/s3/s3_text.h"
#include "engine/remote/s3/sigv4.h"
#include "services/cluster/members/cluster_master_key.h"
#include "services/core/auth.h"
#include "services/core/durable.h"
#include "services/core/jobs.h"
#include "services/core/metrics.h"
#include "services/core/reads.h"
#include "services/core/write_batch.h"
#include "services/objects/http/object_transfer.h"
#include "services/objects/s3/s3_checksum.h"
#include "services/objects/s3/s3_dom.h"

/* All tokens belong to one account. */
#define S3_ACCOUNT "<ID>sdb</ID><DisplayName>sdb</DisplayName>"
#define S3_OWNER "<Owner>" S3_ACCOUNT "</Owner>"
#define S3_INITIATOR "<Initiator>" S3_ACCOUNT "</Initiator>"
#define S3_DEFAULT_REGION "us-east-1"
#define S3_ACL_CONFIG "s3.acl"
#define S3_NOT_SIGNED "the request is not signed, and no ACL or policy allows it"
#define S3_V4_ALGORITHM "AWS4-HMAC-SHA256"
/* From a follower to the leader: "http://" or "https://", and the address of the client. */
#define S3_CLIENT_HEADER "sdb-forwarded-client"

enum { S3_PAGE_MAX = 1000, S3_CHUNK_LINE_MAX = 256 };
enum { S3_CORS_HEADERS_MAX = 6 };

struct s3_service {
    sdb_server *server;
    struct http_server *listener;
    struct http_server *peer_listener; /* for the writes that followers forward */
    struct list_link requests, forwards;
    const char *region, *domain;
    uint64_t max_put_size, min_part_size, last_request_id;
    size_t admissions; /* that readers have */
    sdb_storage_class cold_storage;
    struct master_key_source master_key;
    bool has_key_file; /* s3.key_file is set, so the cluster secret has no part in the key */
    struct metric reads, writes, client_errors, server_errors, denied, received, sent, forwarded;
};

struct s3api_request;
typedef sdb_status s3_step(struct s3api_request *r);

enum {
    S3_SERVICE = 1 << 0, /* the path names nothing, a bucket, or an object */
    S3_BUCKET = 1 << 1,
    S3_OBJECT = 1 << 2,
    S3_COPY = 1 << 3,       /* selected by the header x-amz-copy-source */
    S3_NEW_BUCKET = 1 << 4, /* the bucket need not exist */
    S3_BUCKET_ACL = 1 << 5, /* the bucket's ACL can open it to anonymous clients */
    S3_OBJECT_ACL = 1 << 6, /* the operation itself checks anonymous clients */
    S3_UPLOAD = 1 << 7,     /* the body goes to r->writer */
    S3_BATCHED = 1 << 8,    /* `run` is short, and joins a write batch instead of using a worker */
    S3_COMPLETES = 1 << 9,  /* checksum headers describe the object, and not the body */
    /* Without one of these, a scoped token needs the object or the whole bucket in the path. */
    S3_LISTS_PREFIX = 1 << 10, /* it reads the keys that begin with the parameter "prefix" */
    S3_CHECKS_SCOPE = 1 << 11, /* it checks or filters any keys or buckets that it touches */

    S3_MANY_KEYS = 1 << 12,       /* the body names the keys, and the policy decides for each */
    S3_SETS_ATTRIBUTES = 1 << 13, /* the headers give the ACL and the tags of a new object */
    S3_POLICY = 1 << 14,          /* it reads or changes the bucket's policy */
    S3_JSON_BODY = 1 << 15,       /* the body is collected, but is not XML */
    S3_FORM = 1 << 16             /* the body is a form, which holds the signature and the key */
};

/* A GET or HEAD reads, and any other method writes. The steps are optional. */
struct s3_operation {
    const char *method;
    const char *subresource; /* the query parameter that selects it, or "" */
    unsigned flags;
    const char *body_root, *reply_root; /* of the XML documents; NULL without one */
    s3_step *prepare; /* on a reader, in a read transaction, before the body is read */
    s3_step *stage;   /* on the worker, once, without a transaction */
    s3_step *run;     /* in the transaction of the request; repeated after a conflict */
};

/* Each list ends with a NULL method. */
extern const struct s3_operation sdb__s3api_bucket_operations[], sdb__s3api_object_operations[],
    sdb__s3api_listing_operations[], sdb__s3api_multipart_operations[],
    sdb__s3api_attribute_operations[], sdb__s3api_cors_operations[],
    sdb__s3api_lifecycle_operations[], sdb__s3api_policy_operations[],
    sdb__s3api_form_operations[];

struct s3_signature {
    const char *access_key; /* NULL for an anonymous request */
    const char *region, *service, *timestamp, *signed_headers, *claimed;
    uint64_t time_ms, expires_s; /* in version 2, `expires_s` is a Unix time */
    bool is_presigned, is_verified, is_v2;
    struct sigv4_result result; /* its signature advances with each signed chunk */
};

/* The decoder of an aws-chunked body. */
struct s3_chunks {
    enum { CHUNK_HEADER, CHUNK_DATA, CHUNK_END, CHUNK_TRAILER } state;
    bool is_signed, has_signed_trailer;
    uint64_t remaining;
    size_t line_size, trailer_lines;
    char line[S3_CHUNK_LINE_MAX], signature[SIGV4_HEX_SIZE];
    struct s3_checksum hash;
};

/* What the headers promise about the body, and what has arrived. */
struct s3_payload {
    bool is_chunked, has_md5, has_trailer;
    uint64_t declared_size, min_size, max_size, size;
    const char *declared_sha256, *declared_checksum;
    uint8_t md5[16];
    struct s3_checksum sha256, checksum;
    struct s3_chunks chunks;
};

/* One thread at a time uses a request. It is freed when `http` is finished. */
struct s3api_request {
    struct list_link link;
    struct s3_service *service;
    sdb_db *db;
    struct http_request *http;
    struct arena arena;
    bool is_out_of_memory; /* checked before a commit and before the reply */
    uint64_t id;

    const char *path;     /* decoded */
    sdb_object_name name; /* the bucket and the key are "" if absent */
    struct sigv4_pair query[SIGV4_PAIRS_MAX];
    struct http_header *headers; /* with the x-amz-* parameters of the query */
    size_t query_count, header_count;
    size_t query_header_count; /* the first headers are those from the query */
    struct net_address client; /* its port is 0 if it is unknown */
    bool is_client_secure;
    bool is_write, is_virtual_host, is_allowed_by_policy;
    bool has_allowed_host; /* only without authentication; the loop checks allowed_hosts */
    bool counts_for_rate;  /* admission has identified the client, and the loop has to count it */
    bool has_document; /* the body has been collected and parsed */
    const struct s3_operation *operation;
    struct s3_signature signature;
    struct credential credential;
    sdb_bucket bucket;
    struct s3_parsed_policy *policies;

    struct s3_payload payload;
    struct form_parser *form;
    struct {
        bool has_ended; /* the body, while a reader admits the form */
        sdb_status end_status;
        struct text_writer content; /* of the file, that has arrived meanwhile */
    } form_admission;
    struct xml_node *xml;         /* the body; NULL if it is empty */
    struct object_upload *upload; /* if it is set, it owns the writer */
    sdb_object_writer *writer;
    const char *staged_etag; /* of the source, if a CopyObject has put its data in the writer */
    sdb_object_options options;
    unsigned part_number;
    sdb_txn *txn;
    struct server_read read;
    struct server_write write;
    struct job job;
    struct durable_wait wait;
    struct s3_forward *forward;

    /* The reply. */
    int http_status;                  /* 0 means 200, or 204 for a DELETE */
    const char *error_code;           /* NULL: derived from the sdb_status */
    struct http_header cors[S3_CORS_HEADERS_MAX]; /* none unless a rule allows the request */
    size_t cors_count;
    struct text_writer reply_headers; /* names and values, each NUL-terminated */
    struct text_writer out;
    sdb_object_reader *reader;
    const char *content_type; /* if it is set, the body is this range of the reader */
    uint64_t offset, length;
    sdb_status job_status;
    const char *job_message;
};

/* Like FAIL, with the HTTP status and the S3 error code of the reply. */
#define S3_FAIL(r, status, code, ...)                                                              \
    ((r)->http_status = (status), (r)->error_code = (code),                                        \
     (void)FAIL(SDB_INVALID, __VA_ARGS__), SDB_INVALID)
#define S3_BAD_ARGUMENT(r, ...) S3_FAIL(r, 400, "InvalidArgument", __VA_ARGS__)
#define S3_BAD_REQUEST(r, ...) S3_FAIL(r, 400, "InvalidRequest", __VA_ARGS__)
#define S3_BAD_XML(r, ...) S3_FAIL(r, 400, "MalformedXML", __VA_ARGS__)
#define S3_DENY(r, ...) S3_FAIL(r, 403, "AccessDenied", __VA_ARGS__)
#define S3_UNSUPPORTED(r, ...) S3_FAIL(r, 501, "NotImplemented", __VA_ARGS__)

/* Turns a failed allocation into "", and records it. */
static inline const char *s3_checked(struct s3api_request *r, const char *text)
{
    r->is_out_of_memory |= !text;
    return text ? text : "";
}

#define S3_FORMAT(r, ...) s3_checked(r, sdb__s3_format(&(r)->arena, __VA_ARGS__))

static inline const char *s3_header(const struct s3api_request *r, const char *name)
{
    return sdb__http_find_header(r->headers, r->header_count, name);
}

static inline const char *s3_query(const struct s3api_request *r, const char *name)
{
    for (size_t i = 0; i < r->query_count; i++)
        if (strcmp(r->query[i].name, name) == 0) return r->query[i].value;
    return NULL;
}

/* `text` may be NULL. */
static inline bool s3_equals(const char *text, const char *expected)
{
    return text && strcmp(text, expected) == 0;
}

/* Returns the text after the prefix, or NULL. */
static inline const char *s3_after(const char *text, const char *prefix)
{
    return text && strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

/* Removes the quotes of an ETag, which may be NULL. */
static inline const char *s3_unquote(struct s3api_request *r, const char *etag)
{
    if (!etag || *etag != '"') return etag;
    return S3_FORMAT(r, "%.*s", (int)strcspn(etag + 1, "\""), etag + 1);
}

static inline bool s3_acl_is_public(const char *acl)
{
    return s3_equals(acl, "public-read") || s3_equals(acl, "public-read-write");
}

/* ---- s3_target.c -------------------------------------------------------------------------- */

/* Sets the path, the name, the query and the headers. */
sdb_status sdb__s3api_parse_target(struct s3api_request *r);
sdb_status sdb__s3api_find_operation(struct s3api_request *r);
/* Refuses the headers of features that are not supported. */
sdb_status sdb__s3api_check_headers(struct s3api_request *r);
/* Percent-decodes UTF-8 text into the arena. */
sdb_status sdb__s3api_decode(struct s3api_request *r, const char *text, size_t size, bool is_form,
                             const char **out_text);
sdb_status sdb__s3api_parse_copy_source(struct s3api_request *r, sdb_object_name *out_name);
/* A NULL text leaves the output unchanged. `name` is for the message. */
sdb_status sdb__s3api_number(struct s3api_request *r, const char *name, const char *text,
                             uint64_t min, uint64_t max, uint64_t *out_number);
/* Whether an item of a list with this separator is exactly `name`. */
bool sdb__s3api_is_listed(const char *list, char separator, const char *name);
/* Parses the body into r->xml. */
sdb_status sdb__s3api_parse_body(struct s3api_request *r);
/* Refuses a child that is not in `single` or `repeated`, which are separated by spaces. */
sdb_status sdb__s3api_check_children(struct s3api_request *r, const struct xml_node *node,
                                     const char *single, const char *repeated);

/* ---- s3_signature.c, s3_keys.c, s3_access.c ----------------------------------------------- */

sdb_status sdb__s3api_parse_signature(struct s3api_request *r);
sdb_status sdb__s3api_verify_signature(struct s3api_request *r, const char *secret,
                                       uint64_t now_ms);
/* Reads KEY/DATE/REGION/SERVICE/aws4_request, and x-amz-date. */
sdb_status sdb__s3api_parse_credential(struct s3api_request *r, const char *text);
/* Verifies that the claimed signature is that of `text`. */
sdb_status sdb__s3api_verify_text(struct s3api_request *r, const char *secret, const char *text);
/* The same three steps for Signature Version 2. */
sdb_status sdb__s3api_parse_signature_v2(struct s3api_request *r);
sdb_status sdb__s3api_verify_signature_v2(struct s3api_request *r, const char *secret,
                                          uint64_t now_ms);
sdb_status sdb__s3api_compare_v2(struct s3api_request *r, const char *secret, sdb_slice text);
/* Verifies the next signature of a chunked body, over the bytes in `hash`. */
sdb_status sdb__s3api_verify_chunk(struct s3api_request *r, struct s3_checksum *hash,
                                   bool is_trailer, const char *claimed);

/* Sets service->master_key, and creates its file on the first start. */
sdb_status sdb__s3api_load_master_key(struct s3_service *service);
/* SDB_NOTFOUND if no token has this id. */
sdb_status sdb__s3api_load_key(const struct s3_service *service, const char *access_key,
                               struct credential *out_credential, char out_secret[SIGV4_HEX_SIZE]);
/* On a reader. Authenticates, finds the operation (a preflight has none), and authorizes. */
sdb_status sdb__s3api_admit(struct s3api_request *r);
/* A form is authenticated and authorized by this instead, once its fields have arrived. */
sdb_status sdb__s3api_admit_form(struct s3api_request *r);
/* On the loop, before and after those two. The second returns the outcome of the admission. */
void sdb__s3api_check_host(struct s3api_request *r);
sdb_status sdb__s3api_check_rate(struct s3api_request *r, sdb_status status);
/* Fails unless the token's scope covers the object. */
sdb_status sdb__s3api_check_scope(struct s3api_request *r, const sdb_object_name *name,
                                  bool writes);

/* ---- s3_permissions.c --------------------------------------------------------------------- */

/* Fails if the policy denies the request, or if no key, ACL or policy allows it. Needs r->txn. */
sdb_status sdb__s3api_check_permission(struct s3api_request *r);
/* The same for deleting r->name. */
sdb_status sdb__s3api_check_delete(struct s3api_request *r);
/* The same for the request's object, or the source of a copy. `object` is NULL if it is missing. */
sdb_status sdb__s3api_check_object(struct s3api_request *r, const sdb_object_name *name,
                                   const sdb_object *object);

/* ---- s3_payload.c ------------------------------------------------------------------------- */

sdb_status sdb__s3api_payload_init(struct s3api_request *r);
/* Consumes a prefix of `input`, and returns the object data in it, which may be empty. */
sdb_status sdb__s3api_payload_next(struct s3api_request *r, sdb_slice *input, sdb_slice *out_data);
/* Adds to the size of the data, and checks its limit. */
sdb_status sdb__s3api_payload_count(struct s3api_request *r, size_t size);
/* Hashes data. It may run on another thread, beside sdb__s3api_payload_next. */
void sdb__s3api_payload_observe(void *request, const void *data, size_t size);
/* Checks the size and all digests. For an upload, it sets the checksum in r->options. */
sdb_status sdb__s3api_payload_verify(struct s3api_request *r, const uint8_t md5[16]);
/* Ends r->payload.checksum, appends `suffix`, compares it, and sets it in r->options. */
sdb_status sdb__s3api_finish_checksum(struct s3api_request *r, const char *suffix);

/* ---- s3_dispatch.c, s3_forward.c, s3_reply.c ---------------------------------------------- */

/* Returns NULL if memory runs out. */
struct s3api_request *sdb__s3api_request_new(struct s3_service *service, struct http_request *http);
void sdb__s3api_request_free(struct s3api_request *r);
/* Each of these three finishes the request, now or later. */
void sdb__s3api_dispatch(struct s3api_request *r);
void sdb__s3api_forward(struct s3api_request *r);
void sdb__s3api_reply(struct s3api_request *r, sdb_status status);

void sdb__s3api_forwarding_start(struct s3_service *service);
void sdb__s3api_forwarding_stop(struct s3_service *service);

void sdb__s3api_add_header(struct s3api_request *r, const char *name, const char *value);
/* Adds x-amz-version-id, unless the bucket never had versioning. */
void sdb__s3api_add_version(struct s3api_request *r, const char *version);
/* Reports a stored checksum, which may be NULL, in `xml` or, if that is NULL, in headers. */
void sdb__s3api_add_checksum(struct s3api_request *r, struct text_writer *xml, const char *checksum,
                             bool with_type);

/* ---- shared by the operations ------------------------------------------------------------- */

/* A configuration document of the bucket, in the arena; "" if there is none. */
sdb_status sdb__s3api_config_get(struct s3api_request *r, const char *name, const char **out_text);
sdb_status sdb__s3api_config_set(struct s3api_request *r, const char *name, const char *text);
/* Sets r->cors, if a rule of the bucket allows the request. */
sdb_status sdb__s3api_apply_cors(struct s3api_request *r);

/* These fill r->options from the headers. */
sdb_status sdb__s3api_read_acl(struct s3api_request *r);
sdb_status sdb__s3api_read_attributes(struct s3api_request *r);
sdb_status sdb__s3api_read_conditions(struct s3api_request *r);
/* Encodes the Tag children of a node, which may be NULL, as "a=1&b=2". */
sdb_status sdb__s3api_read_tags(struct s3api_request *r, const struct xml_node *parent,
                                const char **out_tags);
sdb_status sdb__s3api_storage_class(struct s3api_request *r, const char *label,
                                    sdb_storage_class *out_storage);
/* Adds the headers that describe an object, and sets r->content_type. */
sdb_status sdb__s3api_add_attributes(struct s3api_request *r, const sdb_object *object);

static inline const char *s3_label(const sdb_object *object)
{
    return *object->attributes.label ? object->attributes.label : "STANDARD";
}

/* These replace r->reader. The second also checks the x-amz-copy-source-if-* conditions. */
sdb_status sdb__s3api_open(struct s3api_request *r, const sdb_object_name *name, unsigned flags);
sdb_status sdb__s3api_open_source(struct s3api_request *r, unsigned flags,
                                  sdb_object_name *out_name);
/* Stores r->writer as r->name, and adds the headers that describe the result. */
sdb_status sdb__s3api_commit_object(struct s3api_request *r, sdb_object_result *out_result);
/* Copies the range of r->reader to a new r->writer, and finishes that. */
sdb_status sdb__s3api_copy_data(struct s3api_request *r);
/* Writes the result of a copy from r->reader. */
void sdb__s3api_report_copy(struct s3api_request *r, const sdb_object_result *result,
                            const char *checksum);

#endif
