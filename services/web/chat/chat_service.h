/* SPDX-License-Identifier: Apache-2.0 */
/* chat_service.h: chat, under /v1/chat, with its web client at /chat. */
#ifndef SDB_SERVICES_WEB_CHAT_CHAT_SERVICE_H
#define SDB_SERVICES_WEB_CHAT_CHAT_SERVICE_H

#include "services/core/service.h"

extern const struct service sdb__service_chat;

#endif
