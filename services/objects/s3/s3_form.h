/* SPDX-License-Identifier: Apache-2.0 */
/* s3_form.h: uploads from HTML forms (POST Object), whose signature and key are in the body. */
#ifndef SDB_SERVICES_OBJECTS_S3_S3_FORM_H
#define SDB_SERVICES_OBJECTS_S3_S3_FORM_H

#include "services/objects/s3/form_parser.h"
#include "services/objects/s3/s3_api.h"

/* Parses part of the body, like sdb__form_next. */
sdb_status sdb__s3api_form_next(struct s3api_request *r, sdb_slice *input, sdb_slice *out_content);
/* When the file begins: sets the key and r->headers from the fields. */
sdb_status sdb__s3api_form_read_fields(struct s3api_request *r);
/* After that and authorization: checks the form's policy, and sets r->payload and r->options. */
sdb_status sdb__s3api_form_prepare(struct s3api_request *r);
/* After the body: fails unless the form had a whole file of an allowed size. */
sdb_status sdb__s3api_form_end(struct s3api_request *r);

/* Sets r->signature, whose access key stays NULL if the form is not signed. */
sdb_status sdb__s3api_form_parse_signature(struct s3api_request *r);
sdb_status sdb__s3api_form_verify_signature(struct s3api_request *r, const char *secret);
/* Checks the fields against the field "policy", and narrows the sizes in r->payload. */
sdb_status sdb__s3api_form_check_policy(struct s3api_request *r, uint64_t now_ms);

#endif
