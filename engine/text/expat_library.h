/* SPDX-License-Identifier: Apache-2.0 */
/* expat_library.h: the functions of expat, which libsdb does not link. */
#ifndef SDB_ENGINE_TEXT_EXPAT_LIBRARY_H
#define SDB_ENGINE_TEXT_EXPAT_LIBRARY_H

#include <sdb/status.h>

/* SDB_INVALID, with a message that begins with `purpose`, if the build or the system lacks it. */
SDB_MUST_USE sdb_status sdb__expat_load(const char *purpose);

#ifdef HAVE_EXPAT
#include <expat.h>

#define EXPAT_FUNCTIONS(X)                                                                         \
    X(ParserCreate) X(ParserFree) X(Parse) X(StopParser) X(SetUserData) X(SetElementHandler)       \
    X(SetCharacterDataHandler) X(SetStartDoctypeDeclHandler) X(GetErrorCode) X(ErrorString)

struct expat_functions {
#define X(name) __typeof__(XML_##name) *name; /* NOLINT(bugprone-macro-parentheses) */
    EXPAT_FUNCTIONS(X)
#undef X
};

/* The functions may be called once sdb__expat_load has succeeded. */
const struct expat_functions *sdb__expat(void);
#endif

#endif
