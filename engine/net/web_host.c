/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/net/web_host.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/dynamic_library.h"
#include "engine/text/percent.h"

/* libidn2 comes with libcurl. Declaring two functions here avoids a build dependency. */
enum { IDN2_TRANSITIONAL = 4, IDN2_NONTRANSITIONAL = 8 };
static struct {
    int (*to_ascii)(const char *input, char **out_name, int flags);
    void (*release)(void *name);
    struct library_problem problem;
} idn2;

static void load_idn2(void)
{
    static const struct library_symbol symbols[] = {
        {"idn2_to_ascii_8z", (void *)&idn2.to_ascii, false},
        {"idn2_free", (void *)&idn2.release, false}};

    sdb__library_load("libidn2.so.0", symbols, sizeof symbols / sizeof *symbols, &idn2.problem);
}

/*
 * libidn2 accepts symbols, as browsers do, only in transitional mode. That mode would turn a name
 * with a deviation character (UTS #46: sharp s, final sigma, the joiners) into a different name.
 */
static int choose_idn2_mode(const char *host)
{
    static const char *const deviations[] = {"\u00df", "\u1e9e", "\u03c2", "\u200c", "\u200d"};

    for (size_t i = 0; i < sizeof deviations / sizeof *deviations; i++)
        if (strstr(host, deviations[i])) return IDN2_NONTRANSITIONAL;
    return IDN2_TRANSITIONAL;
}

static sdb_status convert_to_ascii(char *host)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    char *name;

    (void)pthread_once(&once, load_idn2);
    if (*idn2.problem.text)
        return FAIL(SDB_INVALID, "an international host name needs libidn2: %s", idn2.problem.text);
    if (idn2.to_ascii(host, &name, choose_idn2_mode(host)) != 0)
        return INVALID_WEB_URL("the host is not a valid international name");
    (void)snprintf(host, WEB_HOST_MAX + 1, "%s", name);
    idn2.release(name);
    return SDB_OK;
}

/* inet_ntop would write some addresses with a dotted tail, which browsers never do. */
static void format_ipv6(const uint8_t bytes[16], char *out)
{
    size_t gap = 8, gap_length = 1, zeros = 0;

    for (size_t i = 0; i < 8; i++) {
        zeros = bytes[2 * i] || bytes[2 * i + 1] ? 0 : zeros + 1;
        if (zeros <= gap_length) continue;
        gap_length = zeros;
        gap = i + 1 - zeros;
    }
    *out++ = '[';
    for (size_t i = 0; i < 8; i++) {
        if (i == gap) {
            out = stpcpy(out, i ? ":" : "::");
            i += gap_length - 1;
        } else {
            out += snprintf(out, sizeof "ffff:", "%x%s", bytes[2 * i] << 8 | bytes[2 * i + 1],
                            i < 7 ? ":" : "");
        }
    }
    memcpy(out, "]", sizeof "]");
}

static sdb_status parse_ipv6(const char *text, size_t size, char *host)
{
    uint8_t bytes[16];

    if (text[size - 1] != ']' || size > WEB_HOST_MAX || memchr(text, 0, size))
        return INVALID_WEB_URL("malformed IPv6 address");
    memcpy(host, text + 1, size - 2);
    host[size - 2] = '\0';
    if (inet_pton(AF_INET6, host, bytes) != 1) return INVALID_WEB_URL("malformed IPv6 address");
    format_ipv6(bytes, host);
    return SDB_OK;
}

/* Reads a decimal, octal (017) or hexadecimal (0xf) label. The value stops growing past 32 bits. */
static bool parse_ipv4_number(const char *label, uint64_t *out_value)
{
    const size_t size = strcspn(label, ".");
    const int radix = *label != '0' ? 10 : label[1] == 'x' ? 16 : 8;

    *out_value = 0;
    for (size_t i = radix == 16 ? 2 : 0; i < size; i++) {
        const int digit = ascii_hex_value(label[i]);

        if (digit < 0 || digit >= radix) return false;
        if (*out_value <= UINT32_MAX) *out_value = *out_value * (unsigned)radix + (unsigned)digit;
    }
    return size > 0;
}

/* A host whose last label is a number is an IPv4 address. That number fills the remaining bytes. */
static sdb_status normalize_ipv4(char *host)
{
    const char *end = host + strlen(host), *last;
    unsigned free_bits = 32;
    uint64_t value;
    uint32_t address = 0;

    if (end[-1] == '.') end--;
    for (last = end; last > host && last[-1] != '.';) last--;
    if (last == end) return SDB_OK;
    if (last + strspn(last, "0123456789") != end && !parse_ipv4_number(last, &value)) return SDB_OK;

    for (const char *label = host; label != last; label += strcspn(label, ".") + 1) {
        if (free_bits == 8 || !parse_ipv4_number(label, &value) || value > UINT8_MAX)
            return INVALID_WEB_URL("malformed IPv4 address");
        free_bits -= 8;
        address |= (uint32_t)value << free_bits;
    }
    if (!parse_ipv4_number(last, &value) || value >> free_bits)
        return INVALID_WEB_URL("malformed IPv4 address");
    address = htonl(address | (uint32_t)value);
    (void)inet_ntop(AF_INET, &address, host, WEB_HOST_MAX);
    return SDB_OK;
}

static sdb_status decode_domain(const char *text, size_t size, char *host)
{
    size_t length = 0;
    bool is_ascii = true;

    for (size_t i = 0; i < size; i++) {
        int c = percent_escape_at(text + i, size - i);

        if (c < 0) c = (unsigned char)text[i];
        else i += 2;
        if (!c) return INVALID_WEB_URL("the host contains a forbidden character");
        if (length == WEB_HOST_MAX) return INVALID_WEB_URL("the host is too long");
        is_ascii &= c < 0x80;
        host[length++] = (char)ascii_to_lower(c);
    }
    host[length] = '\0';
    return is_ascii ? SDB_OK : convert_to_ascii(host);
}

sdb_status sdb__web_host_parse(const char *text, size_t size, char out_host[WEB_HOST_MAX + 1])
{
    if (size && *text == '[') return parse_ipv6(text, size, out_host);
    TRY(decode_domain(text, size, out_host));
    if (!*out_host) return INVALID_WEB_URL("the host is missing");
    for (const char *at = out_host; *at; at++)
        if (!ascii_is_print(*at) || strchr(" #%/:<>?@[\\]^|", *at))
            return INVALID_WEB_URL("the host contains a forbidden character");
    return normalize_ipv4(out_host);
}
