/* SPDX-License-Identifier: Apache-2.0 */
/*
 * old_glibc.c: keeps the Python and Node.js packages from requiring glibc 2.35.
 *
 * That release gave hypot() a new symbol version, which computes the same results and only drops
 * the SVID error handling. The packages link this file, which sends their calls to the old version.
 */
#include <math.h>

#if defined __GLIBC__ && __GLIBC_MINOR__ >= 35 && (defined __x86_64__ || defined __aarch64__)

double sdb__old_hypot(double x, double y);
#ifdef __x86_64__
__asm__(".symver sdb__old_hypot, hypot@GLIBC_2.2.5");
#else
__asm__(".symver sdb__old_hypot, hypot@GLIBC_2.17");
#endif

__attribute__((visibility("hidden"))) double hypot(double x, double y)
{
    return sdb__old_hypot(x, y);
}

#endif
