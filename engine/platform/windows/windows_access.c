/* SPDX-License-Identifier: Apache-2.0 */
/*
 * windows_access.c: users and access control lists.
 *
 * A uid is a hash of a security identifier. This process's is that of the owner of what it creates:
 * the Administrators group if it is elevated, and otherwise its user.
 */
#include "engine/platform/windows/windows_internal.h"

#include <aclapi.h>
#include <wchar.h>

enum { SID_BYTES = SECURITY_MAX_SID_SIZE, ACL_BYTES = 64 + 2 * SID_BYTES };

static struct {
    pthread_once_t once;
    int error;
    _Alignas(8) uint8_t owner[sizeof(TOKEN_OWNER) + SID_BYTES];
    _Alignas(8) uint8_t user[sizeof(TOKEN_USER) + SID_BYTES];
    _Alignas(8) uint8_t list[ACL_BYTES];
    SECURITY_DESCRIPTOR descriptor;
    SECURITY_ATTRIBUTES attributes;
} self;

static PSID own_sid(void)
{
    return ((TOKEN_OWNER *)self.owner)->Owner;
}

static bool describe_private_access(void)
{
    const DWORD inherits = OBJECT_INHERIT_ACE | CONTAINER_INHERIT_ACE;
    _Alignas(8) uint8_t system[SID_BYTES];
    ACL *list = (ACL *)self.list;

    self.attributes = (SECURITY_ATTRIBUTES){sizeof self.attributes, &self.descriptor, FALSE};
    return CreateWellKnownSid(WinLocalSystemSid, NULL, system, &(DWORD){sizeof system}) &&
           InitializeAcl(list, ACL_BYTES, ACL_REVISION) &&
           AddAccessAllowedAceEx(list, ACL_REVISION, inherits, FILE_ALL_ACCESS, own_sid()) &&
           AddAccessAllowedAceEx(list, ACL_REVISION, inherits, FILE_ALL_ACCESS, system) &&
           InitializeSecurityDescriptor(&self.descriptor, SECURITY_DESCRIPTOR_REVISION) &&
           SetSecurityDescriptorOwner(&self.descriptor, own_sid(), FALSE) &&
           SetSecurityDescriptorDacl(&self.descriptor, TRUE, list, FALSE) &&
           SetSecurityDescriptorControl(&self.descriptor, SE_DACL_PROTECTED, SE_DACL_PROTECTED);
}

static void identify_self(void)
{
    HANDLE token = NULL;
    DWORD size;

    if (!OpenProcessToken(GetCurrentProcess(), TOKEN_QUERY, &token) ||
        !GetTokenInformation(token, TokenOwner, self.owner, sizeof self.owner, &size) ||
        !GetTokenInformation(token, TokenUser, self.user, sizeof self.user, &size) ||
        !describe_private_access())
        self.error = (sdb__windows_fail(), errno);
    if (token) (void)CloseHandle(token);
}

SECURITY_ATTRIBUTES *sdb__windows_private(void)
{
    (void)pthread_once(&self.once, identify_self);
    if (self.error) errno = self.error;
    return self.error ? NULL : &self.attributes;
}

uid_t geteuid(void)
{
    uint32_t hash = 2166136261u; /* FNV-1a */

    if (!sdb__windows_private()) return 0;
    for (DWORD i = 0; i < GetLengthSid(own_sid()); i++)
        hash = (hash ^ ((const uint8_t *)own_sid())[i]) * 16777619u;
    return hash >> 1 | 1;
}

/* Identifiers are compared whole, so that two users with one hash are not confused. */
uid_t sdb__windows_owner(HANDLE object, bool accepts_user)
{
    PSECURITY_DESCRIPTOR descriptor;
    PSID owner = NULL;
    bool is_own;

    if (!sdb__windows_private() ||
        GetSecurityInfo(object, SE_KERNEL_OBJECT, OWNER_SECURITY_INFORMATION, &owner, NULL, NULL,
                        NULL, &descriptor) != ERROR_SUCCESS)
        return (uid_t)-1;
    is_own = owner && (EqualSid(owner, own_sid()) ||
                       (accepts_user && EqualSid(owner, ((TOKEN_USER *)self.user)->User.Sid)));
    (void)LocalFree(descriptor);
    return is_own ? geteuid() : (uid_t)-1;
}

bool sdb__windows_has_own_access_list(HANDLE file)
{
    PSECURITY_DESCRIPTOR descriptor;
    SECURITY_DESCRIPTOR_CONTROL control = 0;

    if (GetSecurityInfo(file, SE_KERNEL_OBJECT, DACL_SECURITY_INFORMATION, NULL, NULL, NULL, NULL,
                        &descriptor) != ERROR_SUCCESS)
        return true;
    (void)GetSecurityDescriptorControl(descriptor, &control, &(DWORD){0});
    (void)LocalFree(descriptor);
    return control & SE_DACL_PROTECTED;
}

static int set_privacy(HANDLE file, bool is_private)
{
    HANDLE writer = sdb__windows_reopen(file, READ_CONTROL | WRITE_DAC);
    ACL empty;
    DWORD error;

    if (writer == INVALID_HANDLE_VALUE) return -1;
    (void)InitializeAcl(&empty, sizeof empty, ACL_REVISION);
    error = SetSecurityInfo(writer, SE_FILE_OBJECT,
                            DACL_SECURITY_INFORMATION |
                                (is_private ? PROTECTED_DACL_SECURITY_INFORMATION
                                            : UNPROTECTED_DACL_SECURITY_INFORMATION),
                            NULL, NULL, is_private ? (ACL *)self.list : &empty, NULL);
    (void)CloseHandle(writer);
    SetLastError(error);
    return error ? sdb__windows_fail() : 0;
}

/* A mode tells only whether a file is private or inherits. A list that agrees with it is kept. */
int fchmod(int fd, mode_t mode)
{
    const bool is_private = !(mode & (S_IRWXG | S_IRWXO));
    HANDLE file = sdb__windows_handle(fd);

    if (!sdb__windows_private()) return -1;
    return sdb__windows_has_own_access_list(file) == is_private ? 0 : set_privacy(file, is_private);
}

/* This always replaces the list. */
int chmod(const char *path, mode_t mode)
{
    const int fd = sdb__windows_private() ? open(path, O_RDONLY) : -1;

    if (fd < 0) return -1;
    return set_privacy(sdb__windows_handle(fd), !(mode & (S_IRWXG | S_IRWXO))) == 0
               ? close(fd) : os_close_failed(fd);
}

int fchown(int fd, uid_t user, gid_t group)
{
    (void)fd, (void)group;
    return user == (uid_t)-1 || user == geteuid() ? 0 : os_fail(EPERM);
}

/*
 * Sets a list as it is, as when a file is moved. SetSecurityInfo would replace its inherited
 * entries with those of the new folder.
 */
static bool set_list_verbatim(HANDLE file, ACL *list, SECURITY_DESCRIPTOR_CONTROL control)
{
    const SECURITY_DESCRIPTOR_CONTROL kept =
        SE_DACL_PROTECTED | SE_DACL_AUTO_INHERITED | SE_DACL_AUTO_INHERIT_REQ;
    SECURITY_DESCRIPTOR descriptor;

    if (control & SE_DACL_AUTO_INHERITED) control |= SE_DACL_AUTO_INHERIT_REQ;
    return InitializeSecurityDescriptor(&descriptor, SECURITY_DESCRIPTOR_REVISION) &&
           SetSecurityDescriptorDacl(&descriptor, TRUE, list, FALSE) &&
           SetSecurityDescriptorControl(&descriptor, kept, control & kept) &&
           SetKernelObjectSecurity(file, DACL_SECURITY_INFORMATION, &descriptor);
}

/*
 * The copy's creator gets full access too, since it must be able to reopen and delete the copy.
 * Unless it `may_inherit`, the inherited entries become its own.
 */
static int copy_list(int from, int to, bool may_inherit)
{
    if (!sdb__windows_private()) return -1;
    HANDLE writer = sdb__windows_reopen(sdb__windows_handle(to), READ_CONTROL | WRITE_DAC);

    if (writer == INVALID_HANDLE_VALUE) return -1;
    EXPLICIT_ACCESS_W creator = {FILE_ALL_ACCESS, GRANT_ACCESS, NO_INHERITANCE,
                                 {.TrusteeForm = TRUSTEE_IS_SID, .ptstrName = own_sid()}};
    PSECURITY_DESCRIPTOR descriptor = NULL;
    SECURITY_DESCRIPTOR_CONTROL control = 0;
    ACL *list = NULL, *widened = NULL;
    ACE_HEADER *entry;
    DWORD error = GetSecurityInfo(sdb__windows_handle(from), SE_KERNEL_OBJECT,
                                  DACL_SECURITY_INFORMATION, NULL, NULL, &list, NULL, &descriptor);

    if (!error && list) { /* FAT has none */
        (void)GetSecurityDescriptorControl(descriptor, &control, &(DWORD){0});
        if (!may_inherit) control |= SE_DACL_PROTECTED;
        for (DWORD i = 0; !may_inherit && GetAce(list, i, (void **)&entry); i++)
            entry->AceFlags &= (BYTE)~INHERITED_ACE;
        error = SetEntriesInAclW(1, &creator, list, &widened);
        if (!error && !set_list_verbatim(writer, widened, control)) error = GetLastError();
    }
    (void)LocalFree(widened);
    (void)LocalFree(descriptor);
    (void)CloseHandle(writer);
    SetLastError(error);
    return error ? sdb__windows_fail() : 0;
}

int sdb__os_copy_attributes(int from, int to, void *scratch, size_t scratch_size)
{
    (void)scratch, (void)scratch_size;
    return copy_list(from, to, true);
}

/* Whether a file is in its model's folder, or in the folder of the model's log. */
static bool is_beside(int model, int file)
{
    wchar_t *first = sdb__windows_final_path(sdb__windows_handle(model));
    wchar_t *second = sdb__windows_final_path(sdb__windows_handle(file));
    bool is_near = false;

    if (first && second) {
        const size_t folder = (size_t)(wcsrchr(first, L'\\') + 1 - first), whole = wcslen(first);
        const wchar_t *suffix = wcsncmp(first, second, whole) == 0 ? second + whole : L"";

        is_near = wcsncmp(suffix, L"-wal\\", 5) == 0 || wcsncmp(suffix, L"-sdblog", 7) == 0 ||
                  (wcsncmp(first, second, folder) == 0 && !wcschr(second + folder, L'\\'));
    }
    free(first);
    free(second);
    return is_near;
}

bool sdb__os_copy_access_list(int from, const char *path, int to)
{
    const int model = path ? openat(from, path, O_RDONLY) : from;

    if (model >= 0) (void)copy_list(model, to, is_beside(model, to));
    if (model >= 0 && path) (void)close(model);
    return true;
}
