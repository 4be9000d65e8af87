/* SPDX-License-Identifier: Apache-2.0 */
/* file_locks.c: seats, holds and single bytes. See file_locks.h. */
#include "index/kv/share/file_locks.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/sha256.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/platform/os.h"
#include "index/kv/core/sharing.h"

#define SEAT_BYTES (2 * LOCK_NUMBERS)
#define SEAT_MIDDLE (INT64_C(1) << 32) /* the uid extends the lock down from here, the token up */
#define HOLD_BYTES (INT64_C(1) << 59)

static int set_range(int fd, short type, int64_t start, int64_t size)
{
    struct flock lock = {.l_type = type, .l_start = start, .l_len = size};

    if (sdb__os_lock(fd, &lock) == 0) return 0;
    return errno == EACCES ? EAGAIN : errno;
}

static int set_access(int fd, short type, int64_t start, int64_t size)
{
    const struct flock lock = {.l_type = type, .l_start = start, .l_len = size};

    if (sdb__os_lock_access(fd, &lock) == 0) return 0;
    return errno == EACCES ? EAGAIN : errno;
}

/* A failure counts as a lock on the whole file. */
static bool find_range(int fd, short type, int64_t start, int64_t end, struct flock *out)
{
    *out = (struct flock){.l_type = type, .l_start = start, .l_len = end - start};
    if (start >= end) return false;
    if (sdb__os_lock_find(fd, out) != 0) out->l_start = out->l_len = 0;
    return out->l_type != F_UNLCK;
}

uint64_t sdb__file_lock_token(void)
{
    return 2 + sdb__random_seed() % (uint64_t)(LOCK_NUMBERS - 2);
}

int sdb__file_lock_set(int fd, short type, int64_t area, uint64_t number)
{
    return set_range(fd, type, area + (int64_t)(number % LOCK_NUMBERS), 1);
}

bool sdb__file_lock_conflicts(int fd, short type, int64_t area, uint64_t number)
{
    const int64_t byte = area + (int64_t)(number % LOCK_NUMBERS);
    struct flock lock;

    return find_range(fd, type, byte, byte + 1, &lock);
}

bool sdb__file_lock_is_foreign(int fd, short type)
{
    struct flock lock;

    return find_range(fd, type, 0, LOCKS_HOLDS, &lock);
}

void sdb__file_lock_show_pid(int fd, short type)
{
    struct flock lock = {.l_type = type, .l_start = LOCKS_PID, .l_len = 1};

    (void)sdb__os_lock_showing_pid(fd, &lock);
}

pid_t sdb__file_lock_find_pid(int fd)
{
    struct flock lock = {.l_type = F_WRLCK, .l_start = LOCKS_PID, .l_len = 1};

    return fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK && lock.l_pid > 0 ? lock.l_pid
                                                                                      : 0;
}

bool sdb__file_lock_is_in_use(int fd)
{
    struct flock lock;

    return find_range(fd, F_WRLCK, 0, LOCKS_PID, &lock) ||
           find_range(fd, F_WRLCK, LOCKS_PID + 1, INT64_MAX, &lock);
}

int sdb__file_lock_data(int fd, short type)
{
    return set_access(fd, type, 0, LOCKS_PID);
}

void sdb__file_lock_vacate(int fd)
{
    (void)set_access(fd, F_UNLCK, 0, LOCKS_PID);
}

/* ---- proofs ------------------------------------------------------------------------------- */

static uint64_t proof_number(const struct rights_proof *proof)
{
    uint8_t hash[SHA256_SIZE];

    sdb__sha256(proof, sizeof *proof, "", 0, hash);
    return get_u64(hash) % LOCK_NUMBERS;
}

int sdb__rights_prove(int fd, bool may_write, struct rights_proof *out)
{
    struct stat about;
    int error;

    if (fstat(fd, &about) != 0) return errno;
    *out = (struct rights_proof){.device = (uint64_t)about.st_dev, .inode = about.st_ino};
    sdb__random_fill(out->secret, sizeof out->secret);
    error = sdb__file_lock_set(fd, F_RDLCK, LOCKS_MAY_READ, proof_number(out));
    if (error || !may_write) return error;
    return sdb__file_lock_set(fd, F_WRLCK, LOCKS_MAY_WRITE, proof_number(out));
}

void sdb__rights_withdraw(int fd, const struct rights_proof *proof)
{
    (void)sdb__file_lock_set(fd, F_UNLCK, LOCKS_MAY_READ, proof_number(proof));
    (void)sdb__file_lock_set(fd, F_UNLCK, LOCKS_MAY_WRITE, proof_number(proof));
}

/* A longer lock, of another program for example, proves nothing. */
static bool has_exact_lock(int fd, short type, int64_t byte)
{
    struct flock lock;

    return find_range(fd, F_WRLCK, byte, byte + 1, &lock) && lock.l_type == type && lock.l_len == 1;
}

bool sdb__rights_verify(int fd, bool may_write, const struct rights_proof *proof)
{
    const int64_t number = (int64_t)proof_number(proof);

    return has_exact_lock(fd, F_RDLCK, LOCKS_MAY_READ + number) &&
           (!may_write || has_exact_lock(fd, F_WRLCK, LOCKS_MAY_WRITE + number));
}

/* ---- seats -------------------------------------------------------------------------------- */

static int64_t seat_start(unsigned seat)
{
    return LOCKS_SEATS + seat * SEAT_BYTES;
}

bool sdb__seat_find(int fd, unsigned first, struct address *out)
{
    unsigned end = SEATS_MAX;
    struct flock lock;

    /* The kernel reports any one of the locks in a range. */
    while (find_range(fd, F_RDLCK, seat_start(first), seat_start(end), &lock) &&
           lock.l_start >= seat_start(first)) {
        end = (unsigned)((lock.l_start - LOCKS_SEATS) / SEAT_BYTES);
        out->seat = end;
        out->uid = (uid_t)(seat_start(end) + SEAT_MIDDLE - lock.l_start);
        out->token = (uint64_t)lock.l_len - out->uid - 1;
    }
    return end < SEATS_MAX;
}

int sdb__seat_take(int fd, unsigned seat, uint64_t token)
{
    const int64_t uid = geteuid();

    return set_access(fd, F_WRLCK, seat_start(seat) + SEAT_MIDDLE - uid, uid + (int64_t)token + 1);
}

void sdb__seat_release(int fd)
{
    (void)set_access(fd, F_UNLCK, LOCKS_SEATS, SEATS_MAX * SEAT_BYTES);
}

/* ---- holds -------------------------------------------------------------------------------- */

uint64_t sdb__hold_longest(int fd)
{
    int64_t end = LOCKS_HOLDS;
    struct flock lock;

    while (find_range(fd, F_WRLCK, end, LOCKS_HOLDS + HOLD_BYTES, &lock))
        end = lock.l_len > 0 && lock.l_len < HOLD_BYTES ? lock.l_start + lock.l_len
                                                        : LOCKS_HOLDS + HOLD_BYTES;
    return (uint64_t)(end - LOCKS_HOLDS);
}

bool sdb__hold_take(struct io_file *file)
{
    return set_access(posix_fd(file), F_RDLCK, LOCKS_HOLDS, HOLD_BYTES) == 0;
}

void sdb__hold_release(int fd)
{
    (void)set_range(fd, F_UNLCK, LOCKS_HOLDS + 1, HOLD_BYTES);
}

bool sdb__hold_widen(int fd, uint64_t file_bytes)
{
    return set_range(fd, F_RDLCK, LOCKS_HOLDS + 1, (int64_t)file_bytes) == 0;
}

void sdb__hold_end(int fd)
{
    (void)set_range(fd, F_UNLCK, LOCKS_HOLDS, LOCKS_SEATS - LOCKS_HOLDS);
}

bool sdb__hold_meets_owner(struct io_file *file)
{
    struct address owner;

    return sdb__seat_find(posix_fd(file), 0, &owner);
}

void sdb__hold_narrow(struct io_file *file)
{
    struct stat about;

    if (fstat(posix_fd(file), &about) == 0)
        (void)set_range(posix_fd(file), F_UNLCK, LOCKS_HOLDS + about.st_size + 1, HOLD_BYTES);
}
