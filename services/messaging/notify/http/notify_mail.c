/* SPDX-License-Identifier: Apache-2.0 */
/*
 * notify_mail.c: composes a mail (RFC 5322, 2045 and 2047). Bodies are in base64, and so is any
 * header text that is not plainly safe, so no value can form a header, a boundary or a command.
 */
#include <time.h>

#include "engine/base/ascii.h"
#include "services/messaging/notify/http/notify_crypto.h"
#include "services/messaging/notify/http/notify_providers.h"

#define BOUNDARY "=_alternative"

/* These keep a line within 76 characters. */
enum { MAX_PLAIN_TEXT = 66, WORD_BYTES = 39, LINE_BYTES = 57 };

static const char *encode_words(struct notify_pool *pool, const char *text, const char *specials)
{
    struct notify_text out = {.pool = pool};
    size_t size = 0;

    while (ascii_is_print(text[size]) && !strchr(specials, text[size])) size++;
    if (!text[size] && size <= MAX_PLAIN_TEXT && !strstr(text, "=?")) return text;
    for (; *text; text += size) {
        size = strnlen(text, WORD_BYTES);
        while (size > 1 && (text[size] & 0xc0) == 0x80) size--; /* a word has whole characters */
        notify_add(&out, notify_length(&out) ? "\r\n =?UTF-8?B?" : "=?UTF-8?B?");
        notify_add(&out, sdb__notify_base64(pool, (sdb_slice){text, size}));
        notify_add(&out, "?=");
    }
    return notify_string(&out);
}

static void add_header(struct notify_text *mail, const char *name, const char *value)
{
    if (*value) notify_add(mail, sdb__notify_format(mail->pool, "%s: %s\r\n", name, value));
}

static void add_body(struct notify_text *mail, const char *type, const char *text)
{
    struct notify_text body = {.pool = mail->pool};

    for (const char *at = text; *at; at++) {
        if (*at == '\n' && (at == text || at[-1] != '\r')) notify_add(&body, "\r");
        sdb__notify_append(&body, at, 1);
    }
    add_header(mail, "Content-Type", type);
    notify_add(mail, "Content-Transfer-Encoding: base64\r\n\r\n");
    for (size_t at = 0; at < notify_length(&body); at += LINE_BYTES) {
        const char *start = notify_string(&body) + at;
        const sdb_slice line = {start, strnlen(start, LINE_BYTES)};

        notify_add(mail, sdb__notify_base64(mail->pool, line));
        notify_add(mail, "\r\n");
    }
}

static const char *format_date(struct notify_pool *pool, uint64_t unix_ms)
{
    static const char months[][4] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                     "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    struct tm t = {0};

    (void)gmtime_r(&(time_t){(time_t)(unix_ms / 1000)}, &t);
    return sdb__notify_format(pool, "%d %s %d %02d:%02d:%02d +0000", t.tm_mday, months[t.tm_mon],
                              t.tm_year + 1900, t.tm_hour, t.tm_min, t.tm_sec);
}

const char *sdb__notify_compose_mail(struct notify_attempt *attempt)
{
    struct notify_pool *pool = &attempt->pool;
    const char *from = notify_field(pool, attempt->provider, "from");
    const char *name =
        encode_words(pool, notify_field(pool, attempt->provider, "from_name"), "()<>[]:;@\\,.\"");
    const char *link = notify_field(pool, attempt->content, "unsubscribe_url");
    const char *html = notify_field(pool, attempt->content, "html");
    struct notify_text mail = {.pool = pool};

    add_header(&mail, "Date", format_date(pool, attempt->now_ms));
    add_header(&mail, "From", *name ? sdb__notify_format(pool, "%s\r\n <%s>", name, from) : from);
    add_header(&mail, "Reply-To", notify_field(pool, attempt->provider, "reply_to"));
    add_header(&mail, "To", notify_field(pool, attempt->address, "to"));
    add_header(&mail, "Subject",
               encode_words(pool, notify_field(pool, attempt->content, "subject"), ""));
    add_header(&mail, "Message-ID",
               sdb__notify_format(pool, "<%s%s>", attempt->message.id, from + strcspn(from, "@")));
    if (*link) {
        add_header(&mail, "List-Unsubscribe", sdb__notify_format(pool, "<%s>", link));
        add_header(&mail, "List-Unsubscribe-Post", "List-Unsubscribe=One-Click");
    }
    notify_add(&mail, "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n");
    if (*html)
        notify_add(&mail, "Content-Type: multipart/alternative; boundary=\"" BOUNDARY "\"\r\n"
                          "\r\n--" BOUNDARY "\r\n");
    add_body(&mail, "text/plain; charset=utf-8", notify_field(pool, attempt->content, "text"));
    if (*html) {
        notify_add(&mail, "\r\n--" BOUNDARY "\r\n");
        add_body(&mail, "text/html; charset=utf-8", html);
        notify_add(&mail, "\r\n--" BOUNDARY "--\r\n");
    }
    return notify_string(&mail);
}
