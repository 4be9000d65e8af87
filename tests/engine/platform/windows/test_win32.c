/* SPDX-License-Identifier: Apache-2.0 */
/* test_win32.c: paths, locks and names on Windows, under the rules of strict_windows.c. */
#include <check.h>
#include <locale.h>
#include <sdb/backup.h>
#include <sdb/kv.h>
#include <sdb/sdb.h>
#include <sdb/sql.h>

#include "engine/platform/windows/windows_internal.h"
#include "tests/lib/suite.h"
#include "tests/engine/platform/windows/strict_windows.h"

#define OK(call) ck_assert_msg((call) == SDB_OK, "%s: %s", #call, sdb_errmsg())
#define TEXT_SLICE(text) ((sdb_slice){text, strlen(text)})

static char folder[PATH_MAX], before[PATH_MAX];

static int remove_entry(const char *path, const struct stat *about, int kind, struct FTW *where)
{
    (void)about, (void)kind, (void)where;
    return remove(path);
}

static void enter_folder(void)
{
    strict = (struct strict_rules){0};
    (void)snprintf(folder, sizeof folder, "%s/sdb-test-XXXXXX", getenv("TMPDIR"));
    ck_assert(getcwd(before, sizeof before) && mkdtemp(folder) && chdir(folder) == 0);
}

static void leave_folder(void)
{
    strict.scanned_calls = 0;
    ck_assert_int_eq(chdir(before), 0);
    ck_assert_int_eq(nftw(folder, remove_entry, 1, FTW_DEPTH), 0);
    ck_assert_msg(!strict.refusals, "sdb tried to shorten or delete a mapped file");
}

static sdb_db *open_with(const char *path, unsigned flags)
{
    const sdb_options options = {.size = sizeof options, .flags = flags};
    sdb_db *db;

    OK(sdb_open(path, &options, &db));
    return db;
}

static sdb_keyspace *keyspace_of(sdb_db *db)
{
    sdb_keyspace *keyspace;

    OK(sdb_keyspace_open(db, "keys", 0, &keyspace));
    return keyspace;
}

static void put(sdb_db *db, const char *key)
{
    OK(sdb_put(NULL, keyspace_of(db), TEXT_SLICE(key), TEXT_SLICE("value")));
}

static bool has(sdb_db *db, const char *key)
{
    char value[8];
    size_t size;

    return sdb_get_copy(keyspace_of(db), TEXT_SLICE(key), value, sizeof value, &size) == SDB_OK;
}

/* ---- paths -------------------------------------------------------------------------------- */

START_TEST(every_spelling_of_a_path_reaches_one_database)
{
    char absolute[PATH_MAX], upper[PATH_MAX], prefixed[PATH_MAX + 8], in_uri[PATH_MAX + 1];
    sdb_db *owner;

    ck_assert_int_eq(mkdir("Données 数据", 0777), 0);
    owner = open_with("Données 数据\\App.sdb", SDB_OPEN_SHARED);
    ck_assert(realpath("données 数据/app.sdb", absolute));
    for (size_t i = 0; (upper[i] = absolute[i]); i++)
        if (upper[i] == '/') upper[i] = '\\';
        else if (upper[i] >= 'a' && upper[i] <= 'z') upper[i] = (char)(upper[i] - 'a' + 'A');
    (void)snprintf(prefixed, sizeof prefixed, "\\\\?\\%s", upper);
    (void)snprintf(in_uri, sizeof in_uri, "/%s", absolute);
    const char *const paths[] = {absolute, upper, prefixed, in_uri, ".\\DONNÉES 数据/./APP.SDB"};

    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        sdb_db *guest = open_with(paths[i], SDB_OPEN_SHARED);

        put(guest, paths[i]);
        OK(sdb_close(guest));
        ck_assert(has(owner, paths[i]));
    }
    OK(sdb_close(owner));
}
END_TEST

START_TEST(a_path_may_be_longer_than_260_characters)
{
    char path[1000] = ".";
    sdb_db *db;

    while (strlen(path) < 600) {
        (void)snprintf(path + strlen(path), 110, "\\%0100d", 7);
        ck_assert_int_eq(mkdir(path, 0777), 0);
    }
    (void)snprintf(path + strlen(path), 20, "\\app.sdb");
    db = open_with(path, 0);
    put(db, "far");
    OK(sdb_close(db));
    db = open_with(path, 0);
    ck_assert(has(db, "far"));
    OK(sdb_close(db));
}
END_TEST

START_TEST(what_cannot_hold_a_database_is_refused)
{
    static const char *const paths[] = {"app.sdb:stream", "NUL", "a\xff.sdb", "a?.sdb", "."};
    const sdb_options options = {.size = sizeof options};
    sdb_db *db;

    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        ck_assert_msg(sdb_open(paths[i], &options, &db) == SDB_INVALID, "%s: %s", paths[i],
                      sdb_errmsg());
    strict.is_share = true;
    ck_assert_int_eq(sdb_open("remote.sdb", &options, &db), SDB_INVALID);
    strict.is_share = false;
    ck_assert_msg(strstr(sdb_errmsg(), "network share"), "%s", sdb_errmsg());
}
END_TEST

/* ---- locks -------------------------------------------------------------------------------- */

enum { MODEL_BYTES = 12, MODEL_FILES = 3 };
#define MODEL_START (INT64_C(1) << 40)

static bool model_conflicts(short held[MODEL_FILES][MODEL_BYTES], int file, short type, int byte)
{
    for (int other = 0; other < MODEL_FILES; other++)
        if (other != file && held[other][byte] != F_UNLCK && type != F_UNLCK &&
            (type == F_WRLCK || held[other][byte] == F_WRLCK))
            return true;
    return false;
}

START_TEST(locks_split_and_convert_as_on_posix)
{
    uint64_t random = suite_seed("locks", 1);
    short held[MODEL_FILES][MODEL_BYTES];
    int fds[MODEL_FILES];

    for (int i = 0; i < MODEL_FILES; i++) {
        fds[i] = open("locked", O_RDWR | O_CREAT, 0666);
        for (int byte = 0; byte < MODEL_BYTES; byte++) held[i][byte] = F_UNLCK;
    }
    for (int step = 0; step < 3000; step++) {
        random = random * 6364136223846793005u + 1442695040888963407u;
        const int file = (int)(random >> 33) % MODEL_FILES;
        const int first = (int)(random >> 40) % MODEL_BYTES;
        const int end = first + 1 + (int)(random >> 48) % (MODEL_BYTES - first);
        const short type = (short)((random >> 56) % 3);
        struct flock range = {.l_type = type, .l_start = MODEL_START + first, .l_len = end - first};
        struct flock found = range;
        bool is_blocked = false;

        for (int byte = first; byte < end; byte++)
            is_blocked |= model_conflicts(held, file, type, byte);
        if (type != F_UNLCK) {
            ck_assert_int_eq(sdb__os_lock_find(fds[file], &found), 0);
            ck_assert_int_eq(found.l_type != F_UNLCK, is_blocked);
        }
        ck_assert_int_eq(sdb__os_lock(fds[file], &range), is_blocked ? -1 : 0);
        for (int byte = first; !is_blocked && byte < end; byte++) held[file][byte] = type;
    }
    for (int i = 0; i < MODEL_FILES; i++) ck_assert_int_eq(close(fds[i]), 0);
}
END_TEST

START_TEST(a_search_finds_a_lock_s_whole_extent)
{
    const int holder = open("locked", O_RDWR | O_CREAT, 0666), seeker = open("locked", O_RDONLY);
    const struct flock held = {.l_type = _i % 2 ? F_WRLCK : F_RDLCK,
                               .l_start = (INT64_C(1) << 61) - 12345, .l_len = 987654321012345};
    struct flock found = {.l_type = F_WRLCK, .l_start = _i / 2 ? held.l_start + 99999 : 0};

    ck_assert_int_eq(sdb__os_lock(holder, &held), 0);
    ck_assert_int_eq(sdb__os_lock_find(seeker, &found), 0);
    ck_assert(found.l_type == held.l_type && found.l_start == held.l_start &&
              found.l_len == held.l_len);
    ck_assert_int_eq(close(holder) + close(seeker), 0);
}
END_TEST

START_TEST(a_lock_on_the_whole_file_makes_it_busy)
{
    sdb_db *db = open_with("app.sdb", 0);
    int fd;

    OK(sdb_close(db));
    fd = open("app.sdb", O_RDONLY);
    ck_assert(LockFileEx(sdb__windows_handle(fd), _i ? LOCKFILE_EXCLUSIVE_LOCK : 0u, 0, MAXDWORD,
                         MAXDWORD, &(OVERLAPPED){0}));
    ck_assert_int_eq(sdb_open("app.sdb", NULL, &db), SDB_BUSY);
    ck_assert_int_eq(close(fd), 0);
    OK(sdb_close(open_with("app.sdb", 0)));
}
END_TEST

/* Without a `user`, those of the file's owner. */
static ACCESS_MASK rights_of(const char *path, PSID user)
{
    const SECURITY_INFORMATION wanted = OWNER_SECURITY_INFORMATION | DACL_SECURITY_INFORMATION;
    _Alignas(8) uint8_t descriptor[4096];
    ACCESS_ALLOWED_ACE *entry;
    ACCESS_MASK rights = 0;
    ACL *list;

    ck_assert(GetFileSecurityA(path, wanted, descriptor, sizeof descriptor, &(DWORD){0}));
    ck_assert(user || GetSecurityDescriptorOwner(descriptor, &user, &(BOOL){0}));
    ck_assert(GetSecurityDescriptorDacl(descriptor, &(BOOL){0}, &list, &(BOOL){0}));
    for (DWORD i = 0; GetAce(list, i, (void **)&entry); i++)
        if (EqualSid(&entry->SidStart, user)) rights |= entry->Mask;
    return rights;
}

START_TEST(a_copied_access_list_admits_the_same_readers_and_its_creator)
{
    const int model = open("model", O_RDWR | O_CREAT, 0666);
    const int copy = open("copy", O_RDWR | O_CREAT, 0600);
    _Alignas(8) uint8_t everyone[SECURITY_MAX_SID_SIZE], list[256];
    const SECURITY_INFORMATION list_only = DACL_SECURITY_INFORMATION;
    const ACCESS_MASK reading = FILE_GENERIC_READ;
    SECURITY_DESCRIPTOR read_only;

    ck_assert(CreateWellKnownSid(WinWorldSid, NULL, everyone, &(DWORD){sizeof everyone}) &&
              InitializeAcl((ACL *)list, sizeof list, ACL_REVISION) &&
              AddAccessAllowedAce((ACL *)list, ACL_REVISION, reading, everyone) &&
              InitializeSecurityDescriptor(&read_only, SECURITY_DESCRIPTOR_REVISION) &&
              SetSecurityDescriptorDacl(&read_only, TRUE, (ACL *)list, FALSE) &&
              SetFileSecurityA("model", list_only, &read_only));
    ck_assert_uint_eq(rights_of("copy", everyone), 0);
    ck_assert(sdb__os_copy_access_list(_i ? AT_FDCWD : model, _i ? "model" : NULL, copy));
    ck_assert_uint_eq(rights_of("copy", everyone) & (FILE_READ_DATA | FILE_WRITE_DATA),
                      FILE_READ_DATA);
    ck_assert(rights_of("copy", NULL) & FILE_WRITE_DATA);
    (void)sdb__os_copy_access_list(copy, NULL, model); /* so that it can be deleted */
    ck_assert(close(model) == 0 && close(copy) == 0);
}
END_TEST

START_TEST(no_lock_covers_the_data)
{
    sdb_db *db = open_with("app.sdb", _i ? SDB_OPEN_SHARED : 0u), *second;

    put(db, "key");
    ck_assert_uint_gt(strict.lowest_lock, UINT64_C(1) << 61);
    ck_assert_int_eq(sdb_open("APP.SDB", NULL, &second), SDB_BUSY);
    OK(sdb_close(db));
}
END_TEST

/* ---- names -------------------------------------------------------------------------------- */

static void write_checkpoint_and_copy(void)
{
    sdb_db *db = open_with("app.sdb", SDB_OPEN_SHARED);
    sdb_db *guest = open_with("app.sdb", SDB_OPEN_SHARED);

    put(guest, "first");
    OK(sdb_checkpoint(db));
    OK(sdb_backup(db, "copy.sdb", NULL, NULL));
    OK(sdb_close(db));
    put(guest, "second");
    OK(sdb_close(guest));
    db = open_with("copy.sdb", 0);
    ck_assert(has(db, "first") && !has(db, "second"));
    OK(sdb_close(db));
    ck_assert_int_eq(access("app.sdb-sdbshm", F_OK), -1);
}

START_TEST(a_scanner_only_delays)
{
    strict.scanned_calls = 1;
    strict.is_fat = _i;
    write_checkpoint_and_copy();
    ck_assert_uint_gt(strict.scans, 10);
}
END_TEST

START_TEST(a_file_that_stays_held_is_busy)
{
    sdb_db *db = open_with("app.sdb", 0);

    OK(sdb_close(db));
    HANDLE holder = CreateFileW(L"app.sdb", GENERIC_READ, 0, NULL, OPEN_EXISTING, 0, NULL);

    ck_assert_int_eq(sdb_open("app.sdb", NULL, &db), SDB_BUSY);
    ck_assert(CloseHandle(holder));
}
END_TEST

START_TEST(commits_and_new_names_are_flushed)
{
    sdb_db *db = open_with("app.sdb", 0);

    put(db, "first");
    ck_assert_uint_gt(strict.folder_flushes, 0);
    strict.file_flushes = 0;
    put(db, "second");
    ck_assert_uint_gt(strict.file_flushes, 0);
    strict.folder_flushes = 0;
    OK(sdb_backup(db, "copy.sdb", NULL, NULL));
    ck_assert_uint_gt(strict.folder_flushes, 0);
    OK(sdb_close(db));
}
END_TEST

START_TEST(an_open_file_gives_up_its_name_at_once)
{
    const int old = open("name", O_RDWR | O_CREAT, 0666);
    char byte;

    strict.is_fat = _i;
    ck_assert_int_eq(write(old, "x", 1), 1);
    ck_assert_int_eq(unlink("name"), 0);
    const int new = open("name", O_RDWR | O_CREAT | O_EXCL, 0666);

    ck_assert_int_eq(read(new, &byte, 1), 0);
    ck_assert_int_eq(pread(old, &byte, 1, 0), 1);
    ck_assert_int_eq(lseek(old, 0, SEEK_CUR), 1);
    ck_assert_int_eq(close(old) + close(new), 0);
}
END_TEST

START_TEST(fat_keeps_an_open_file_that_it_cannot_replace)
{
    const int target = open("target", O_RDWR | O_CREAT, 0666);

    ck_assert_int_eq(close(open("source", O_RDWR | O_CREAT, 0666)), 0);
    strict.is_fat = true;
    ck_assert(rename("source", "target") == -1 && errno == ETXTBSY);
    ck_assert_int_eq(access("source", F_OK) + access("target", F_OK), 0);
    strict.is_fat = false;
    ck_assert_int_eq(rename("source", "target") + close(target), 0);
}
END_TEST

START_TEST(the_double_refuses_to_change_a_mapped_file)
{
    const int fd = open("mapped", O_RDWR | O_CREAT, 0666);

    ck_assert_int_eq(ftruncate(fd, 8192), 0);
    void *memory = mmap(NULL, 8192, PROT_READ, MAP_SHARED, fd, 0);

    ck_assert(ftruncate(fd, 0) == -1 && errno == EBUSY);
    ck_assert(unlink("mapped") == -1 && access("mapped", F_OK) == 0);
    ck_assert_int_eq(munmap(memory, 8192) + close(fd), 0);
    strict.refusals = 0;
}
END_TEST

/* ---- access ------------------------------------------------------------------------------- */

START_TEST(only_this_user_may_open_the_owner_s_pipe)
{
    const int listener = sdb__os_local_listen("sdb-test-pipe");
    const SECURITY_DESCRIPTOR *descriptor = strict.pipe_security;
    ACCESS_ALLOWED_ACE *entry;

    ck_assert(strict.pipe_access & FILE_FLAG_FIRST_PIPE_INSTANCE);
    ck_assert(strict.pipe_mode & PIPE_REJECT_REMOTE_CLIENTS);
    ck_assert_int_eq(descriptor->Dacl->AceCount, 2);
    ck_assert(GetAce(descriptor->Dacl, 0, (void **)&entry));
    ck_assert(EqualSid(&entry->SidStart, descriptor->Owner));
    ck_assert(GetAce(descriptor->Dacl, 1, (void **)&entry));
    ck_assert(IsWellKnownSid(&entry->SidStart, WinLocalSystemSid));
    ck_assert_int_eq(close(listener), 0);
}
END_TEST

START_TEST(a_decimal_comma_changes_no_result)
{
    sdb_db *db = open_with(":memory:", 0);
    sdb_sql *sql;
    char text[8];

    ck_assert_ptr_nonnull(setlocale(LC_ALL, "de-DE"));
    OK(sdb_sql_open(db, NULL, &sql));
    OK(sdb_sql_exec(sql, "CREATE TABLE t(a CHECK (a = '1.50 1.500000e+00 1.5e-30 1'));"
                         "INSERT INTO t VALUES (printf('%.2f %e %s %d', 1.5, 1.5, 1.5e-30, "
                         "0.12345678901234567890123 > 0.1))", NULL, NULL));
    sdb_sql_close(sql);
    OK(sdb_close(db));
    (void)snprintf(text, sizeof text, "%.1f", 1.5);
    ck_assert_str_eq(text, "1,5");
    ck_assert_ptr_nonnull(setlocale(LC_ALL, "C"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("windows");
    TCase *cases = tcase_create("windows");

    tcase_add_checked_fixture(cases, enter_folder, leave_folder);
    tcase_add_test(cases, every_spelling_of_a_path_reaches_one_database);
    tcase_add_test(cases, a_path_may_be_longer_than_260_characters);
    tcase_add_test(cases, what_cannot_hold_a_database_is_refused);
    tcase_add_test(cases, locks_split_and_convert_as_on_posix);
    tcase_add_loop_test(cases, a_search_finds_a_lock_s_whole_extent, 0, 4);
    tcase_add_loop_test(cases, a_lock_on_the_whole_file_makes_it_busy, 0, 2);
    tcase_add_loop_test(cases, a_copied_access_list_admits_the_same_readers_and_its_creator, 0, 2);
    tcase_add_loop_test(cases, no_lock_covers_the_data, 0, 2);
    tcase_add_loop_test(cases, a_scanner_only_delays, 0, 2);
    tcase_add_test(cases, a_file_that_stays_held_is_busy);
    tcase_add_test(cases, commits_and_new_names_are_flushed);
    tcase_add_loop_test(cases, an_open_file_gives_up_its_name_at_once, 0, 2);
    tcase_add_test(cases, fat_keeps_an_open_file_that_it_cannot_replace);
    tcase_add_test(cases, the_double_refuses_to_change_a_mapped_file);
    tcase_add_test(cases, only_this_user_may_open_the_owner_s_pipe);
    tcase_add_test(cases, a_decimal_comma_changes_no_result);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
