/* SPDX-License-Identifier: Apache-2.0 */
/* s3_service.h: the listener for the S3 API, which the setting s3.listen turns on. */
#ifndef SDB_SERVICES_OBJECTS_S3_S3_SERVICE_H
#define SDB_SERVICES_OBJECTS_S3_S3_SERVICE_H

#include "services/core/service.h"

extern const struct service sdb__service_s3;

#endif
