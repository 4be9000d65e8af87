/* SPDX-License-Identifier: Apache-2.0 */
/*
 * glibc_compat.c: the _FORTIFY_SOURCE entry points that Debian's static libraries call and musl
 * lacks. Only musl.sh links this file; a musl system has libraries that do not need it.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void *checked_memcpy(void *to, const void *from, size_t size, size_t room) __asm__("__memcpy_chk");
ssize_t checked_read(int fd, void *to, size_t size, size_t room) __asm__("__read_chk");
int checked_fprintf(FILE *file, int flag, const char *format, ...) __asm__("__fprintf_chk");

void *checked_memcpy(void *to, const void *from, size_t size, size_t room)
{
    if (size > room) abort();
    return memcpy(to, from, size);
}

ssize_t checked_read(int fd, void *to, size_t size, size_t room)
{
    if (size > room) abort();
    return read(fd, to, size);
}

int checked_fprintf(FILE *file, int flag, const char *format, ...)
{
    va_list arguments;
    int written;

    (void)flag;
    va_start(arguments, format);
    written = vfprintf(file, format, arguments);
    va_end(arguments);
    return written;
}
