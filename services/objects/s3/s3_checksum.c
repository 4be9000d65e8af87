/* SPDX-License-Identifier: Apache-2.0 */
/* s3_checksum.c: hashes from OpenSSL, CRC-32 from zlib, and the other CRCs by slicing-by-8. */
#include "services/objects/s3/s3_checksum.h"

#include <pthread.h>
#include <string.h>
#include <zlib.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/text/base64.h"

const struct s3_algorithm_info sdb__s3api_algorithms[S3_SHA256 + 1] = {
    {"", S3_CHECKSUM_HEADER, "", 0, 0},
    {"CRC32", S3_CHECKSUM_HEADER "crc32", "ChecksumCRC32", 4, 0xedb88320},
    {"CRC32C", S3_CHECKSUM_HEADER "crc32c", "ChecksumCRC32C", 4, 0x82f63b78},
    {"CRC64NVME", S3_CHECKSUM_HEADER "crc64nvme", "ChecksumCRC64NVME", 8, 0x9a6c9329ac4bc9b5},
    {"SHA1", S3_CHECKSUM_HEADER "sha1", "ChecksumSHA1", 20, 0},
    {"SHA256", S3_CHECKSUM_HEADER "sha256", "ChecksumSHA256", 32, 0}};

enum s3_algorithm sdb__s3api_algorithm_find(const char *name)
{
    const size_t size = strcspn(name, ":");

    for (enum s3_algorithm algorithm = S3_CRC32; algorithm <= S3_SHA256; algorithm++) {
        const char *known = sdb__s3api_algorithms[algorithm].name;

        if (strlen(known) == size && ascii_ncasecmp(known, name, size) == 0) return algorithm;
    }
    return S3_NO_CHECKSUM;
}

/* For CRC-32C and CRC-64: [n][b] is the remainder of the byte b followed by n zero bytes. */
static uint64_t tables[2][8][256];

static uint64_t times_x(uint64_t value, uint64_t polynomial)
{
    return value >> 1 ^ (value & 1 ? polynomial : 0);
}

static void fill_tables(void)
{
    for (size_t i = 0; i < 2; i++) {
        for (size_t byte = 0; byte < 256; byte++) {
            uint64_t crc = byte;

            for (size_t bit = 0; bit < 64; bit++) {
                crc = times_x(crc, sdb__s3api_algorithms[S3_CRC32C + i].polynomial);
                tables[i][bit / 8][byte] = crc;
            }
        }
    }
}

static void add_to_crc(struct s3_checksum *sum, const uint8_t *data, size_t size)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const uint64_t mask = sum->algorithm == S3_CRC32C ? UINT32_MAX : UINT64_MAX;
    uint64_t(*t)[256] = tables[sum->algorithm - S3_CRC32C];
    uint64_t crc = sum->crc ^ mask;

    (void)pthread_once(&once, fill_tables);
    for (; size >= 8; size -= 8, data += 8) {
        crc ^= get_u64(data);
        crc = t[7][crc & 255] ^ t[6][crc >> 8 & 255] ^ t[5][crc >> 16 & 255] ^
              t[4][crc >> 24 & 255] ^ t[3][crc >> 32 & 255] ^ t[2][crc >> 40 & 255] ^
              t[1][crc >> 48 & 255] ^ t[0][crc >> 56];
    }
    while (size--) crc = crc >> 8 ^ t[0][(crc ^ *data++) & 255];
    sum->crc = crc ^ mask;
}

static void add_to_hash(struct s3_checksum *sum, const void *data, size_t size)
{
    if (!sum->hash) {
        const EVP_MD *type = sum->algorithm == S3_SHA1 ? EVP_sha1() : EVP_sha256();

        sum->hash = EVP_MD_CTX_new();
        sum->has_failed |= !sum->hash || !EVP_DigestInit_ex2(sum->hash, type, NULL);
    }
    sum->has_failed = sum->has_failed || !EVP_DigestUpdate(sum->hash, data, size);
}

void sdb__s3api_checksum_add(struct s3_checksum *sum, const void *data, size_t size)
{
    if (!size || !sum->algorithm) return;
    if (sum->algorithm == S3_CRC32) sum->crc = crc32_z((uLong)sum->crc, data, size);
    else if (sum->algorithm < S3_SHA1) add_to_crc(sum, data, size);
    else add_to_hash(sum, data, size);
}

/* Multiplies modulo the polynomial. `one` is the highest bit, which stands for x^0. */
static uint64_t multiply(uint64_t a, uint64_t b, uint64_t one, uint64_t polynomial)
{
    uint64_t product = 0;

    for (uint64_t bit = one; bit; bit >>= 1, b = times_x(b, polynomial))
        if (a & bit) product ^= b;
    return product;
}

/* crc(A B) = crc(A) * x^(8 * size of B) + crc(B). */
void sdb__s3api_checksum_combine(struct s3_checksum *sum, const uint8_t *digest, uint64_t size)
{
    const struct s3_algorithm_info *info = &sdb__s3api_algorithms[sum->algorithm];
    const uint64_t one = UINT64_C(1) << (info->size == 8 ? 63 : 31);
    uint64_t next = 0;

    for (uint64_t power = one >> 8; size; size >>= 1) {
        if (size & 1) sum->crc = multiply(sum->crc, power, one, info->polynomial);
        power = multiply(power, power, one, info->polynomial);
    }
    for (size_t i = 0; i < info->size; i++) next = next << 8 | digest[i];
    sum->crc ^= next;
}

void sdb__s3api_checksum_reset(struct s3_checksum *sum)
{
    EVP_MD_CTX_free(sum->hash);
    *sum = (struct s3_checksum){.algorithm = sum->algorithm};
}

sdb_status sdb__s3api_checksum_digest(struct s3_checksum *sum, uint8_t out_digest[S3_DIGEST_MAX])
{
    bool has_failed = false;

    if (sum->algorithm >= S3_SHA1) {
        add_to_hash(sum, "", 0);
        has_failed = sum->has_failed || !EVP_DigestFinal_ex(sum->hash, out_digest, NULL);
    } else {
        for (size_t i = sdb__s3api_algorithms[sum->algorithm].size; i--; sum->crc >>= 8)
            out_digest[i] = (uint8_t)sum->crc;
    }
    sdb__s3api_checksum_reset(sum);
    return has_failed ? FAIL(SDB_NOMEM, "OpenSSL cannot compute a hash") : SDB_OK;
}

sdb_status sdb__s3api_checksum_text(struct s3_checksum *sum, char out_text[S3_CHECKSUM_TEXT])
{
    uint8_t digest[S3_DIGEST_MAX] = {0};

    TRY(sdb__s3api_checksum_digest(sum, digest));
    sdb__base64_write(digest, sdb__s3api_algorithms[sum->algorithm].size, out_text);
    return SDB_OK;
}

bool sdb__s3api_digest_decode(const char *text, size_t size, uint8_t *out_digest)
{
    const size_t digits = strcspn(text, "="), length = digits + strspn(text + digits, "=");

    return !text[length] && length == BASE64_LENGTH(size) && digits == (size * 4 + 2) / 3 &&
           sdb__base64_read(text, digits, BASE64_STANDARD, out_digest, &size);
}
