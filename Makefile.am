# SPDX-License-Identifier: Apache-2.0
# One makefile for the whole tree. Each folder adds to these variables in its local.am, by += only.
ACLOCAL_AMFLAGS = -I m4
LINT_ENV = CC='$(CC)' CXX='$(CXX)' NM='$(NM)' SYSTEM_LIBS='$(SYSTEM_LIBS) $(SERVER_LIBS)' \
  CPPFLAGS='$(CPPFLAGS) $(SYSTEM_CFLAGS)'
SYSTEM_CFLAGS = $(XXHASH_CFLAGS) $(ZSTD_CFLAGS) $(LZ4_CFLAGS) $(URING_CFLAGS) \
  $(UTF8PROC_CFLAGS) $(STEMMER_CFLAGS) $(GEOS_CFLAGS) $(ZLIB_CFLAGS) $(PCRE2_CFLAGS) \
  $(PROJ_CFLAGS) $(SODIUM_CFLAGS) $(MAXMINDDB_CFLAGS) \
  $(BROTLI_CFLAGS) $(OPENSSL_CFLAGS) $(CURL_CFLAGS) $(EXPAT_CFLAGS) $(ISAL_CFLAGS) \
  $(NGHTTP2_CFLAGS) $(GUMBO_CFLAGS) $(PNG_CFLAGS) $(TURBOJPEG_CFLAGS) $(ZIP_CFLAGS) $(LUA_CFLAGS)

# config.h comes first in every file, so that no file can forget it.
AM_CPPFLAGS = -include config.h -I$(top_srcdir) -I$(top_builddir) \
  -I$(top_srcdir)/include -DSDB_BUILDING $(PLATFORM_CPPFLAGS) $(SYSTEM_CFLAGS)
AM_CFLAGS = $(WARNING_CFLAGS) $(CALL_CFLAGS) $(PTHREAD_CFLAGS) $(MODE_CFLAGS)
AM_LDFLAGS = $(MODE_LDFLAGS) $(LINK_AS_NEEDED)
# Most programs here are tests, which call internal functions. -Wl,--wrap has no effect on a shared
# library, so a test that uses it links with STATIC_LDADD.
LDADD = -L. -lsdb-test $(SYSTEM_LIBS) $(TEST_LIBS)
STATIC_LDADD = libsdb-internal.la $(TEST_LIBS)
# Each source is compiled once: the static libraries hold the position-independent objects too.
$(eval %.lo: AM_LIBTOOLFLAGS = --tag=disable-static)
$(eval tests/%.o: CFLAGS += $$(TEST_CFLAGS))
# In the libraries, `assert` follows a run-time switch (engine/base/invariant.h).
LIBRARY_OBJECTS = $(addsuffix /%.lo,engine wal index sql-lite-frontend services)
$(eval $(LIBRARY_OBJECTS): AM_CPPFLAGS += -I$$(top_srcdir)/build-aux/override)
$(eval $(LIBRARY_OBJECTS): AM_CFLAGS += $$(FRAME_CFLAGS))
$(eval $(FLOORS): AM_CPPFLAGS += -DSDB_IN_LIBSDB)
if am__fastdepCC
# These replace Automake's rules, which start four more processes for each object. Leaving out the
# system headers also shortens the start of make.
dependency_flags = -MT $@ -MMD -MP -MF $(@D)/$(DEPDIR)/$(*F).$(1)
%.o: %.c
	$(AM_V_CC)$(COMPILE) $(call dependency_flags,Po) -c -o $@ $<
%.lo: %.c
	$(AM_V_CC)$(LTCOMPILE) $(call dependency_flags,Plo) -c -o $@ $<
endif
# Tests spend their time in these folders, so the ASan and simulator builds optimize only them.
CORE_FOLDERS = engine/platform engine/base engine/sync engine/value engine/text engine/io \
  engine/batch engine/pager wal index/btree index/lsm index/kv index/ann \
  $(addprefix sql-lite-frontend/,parse schema expr exec ops dml)
CORE_OBJECTS = $(addsuffix /%.lo,$(CORE_FOLDERS))
$(eval $(CORE_OBJECTS): CFLAGS += $$(CORE_CFLAGS))
# ASan's default quarantine of 256 MB makes nearly every allocation touch new pages.
QUICK_ASAN = $(if $(filter 1,$(SDB_TEST_FULL)),,quarantine_size_mb=16:malloc_context_size=8:)
IS_QUICK_ASAN = $(and $(findstring address,$(MODE_CFLAGS)),$(QUICK_ASAN))
# Forking a sanitized or emulated process for each case can cost more than the case. The cases in
# these folders keep no state from one to the next, so that they can share a process.
UNFORKED_FOLDERS = $(addprefix engine/,base batch pager) $(addprefix index/,btree kv prop) \
  $(addprefix models/,column cypher document geo graph series text) files/import files/parquet \
  sql wal
UNFORKED = $(and $(or $(IS_QUICK_ASAN),$(EMULATOR)),\
  $(filter $(UNFORKED_FOLDERS:%=tests/%/%),$(filter-out tests/sql/method/%,$@)),CK_FORK=no; export \
  CK_FORK;)
# No test, example or benchmark may ask a cloud's services for credentials.
export AWS_EC2_METADATA_DISABLED = true
unexport AWS_CONTAINER_CREDENTIALS_FULL_URI AWS_CONTAINER_CREDENTIALS_RELATIVE_URI
unexport AWS_WEB_IDENTITY_TOKEN_FILE
# Check gives a case 4 s; a machine may be slow or busy, and sanitizers are.
AM_TESTS_ENVIRONMENT = srcdir='$(srcdir)' builddir='$(builddir)'; export srcdir builddir; \
  CK_TIMEOUT_MULTIPLIER=$(TEST_PATIENCE); export CK_TIMEOUT_MULTIPLIER; $(UNFORKED) \
  ASAN_OPTIONS=handle_sigill=1:$(QUICK_ASAN)$$ASAN_OPTIONS; export ASAN_OPTIONS; \
  AWS_EC2_METADATA_DISABLED=true; export AWS_EC2_METADATA_DISABLED; \
  UBSAN_OPTIONS=print_stacktrace=1; export UBSAN_OPTIONS; \
  TSAN_OPTIONS=atexit_sleep_ms=50:suppressions=$(abs_top_srcdir)/build-aux/tsan.supp; \
  export TSAN_OPTIONS;

bin_PROGRAMS =
noinst_PROGRAMS =
EXTRA_PROGRAMS =
check_PROGRAMS = $(UNIT_TESTS)
# tests/selection.am takes the long tests out of `make check`.
TESTS = $(ALL_TESTS)
ALL_TESTS = $(UNIT_TESTS) $(SHELL_TESTS)
TEST_EXTENSIONS = .sh
SH_LOG_COMPILER = $(SHELL)
# configure prefers bash, which starts and forks more slowly.
$(eval tests/%.log: private SHELL = /bin/sh)
# Check cannot time a case that it has not forked.
LOG_COMPILER = $(if $(UNFORKED),timeout 600) $(EMULATOR)
FLOORS =
SERVER_FLOORS =
sdb_SOURCES =
sql_sources =
services_sources =
services_generated_sources =
UNIT_TESTS =
SHELL_TESTS =
# The slowest come first, so that no processor waits for them at the end.
THREAD_TESTS = tests/sql/plan/test_parallel tests/index/kv/lsm/test_lsm
FUZZERS =
SUITE_TOOLS =
noinst_LTLIBRARIES = $(FLOORS) libsdb-internal.la
check_LTLIBRARIES =
EXTRA_LTLIBRARIES =
dist_man_MANS =
CLEANFILES = dist.list libsdb.exports libsdb-test.so libsdb-server-test.so
CLEAN_FOLDERS = check-all.dir check-asan.dir check-clang.dir check-tsan.dir coverage.dir \
  fuzz-smoke.dir mutants.dir sim.dir sim-coverage.dir
SYSTEM_LIBS = $(XXHASH_LIBS) $(ZSTD_LIBS) $(LZ4_LIBS) $(URING_LIBS) \
  $(UTF8PROC_LIBS) $(STEMMER_LIBS) $(ZLIB_LIBS) $(PCRE2_LIBS) $(DL_LIBS) $(PTHREAD_LIBS) -lm
TEST_LIBS = $(CHECK_LIBS)
EXTRA_DIST = $(SHELL_TESTS) LAYERS bootstrap .clang-format .ci/run CHANGELOG.md CONTRIBUTING.md \
  .github/workflows/ci.yml \
  GLOSSARY.md LICENSE README.md SECURITY.md docs build-aux/aarch64-sysroot.sh \
  build-aux/check-cache.sh build-aux/check-suites.sh build-aux/count-tests.sh \
  build-aux/coverage.sh build-aux/lint.sh build-aux/lint-source.pl build-aux/lint-allow \
  build-aux/lint-calls.pl build-aux/callback-tables build-aux/compiler-cache.sh \
  build-aux/tsan.supp .clang-tidy .eslintrc.json build-aux/lint-exempt build-aux/lint-strict.sh \
  build-aux/area.sh build-aux/list-exports.sh build-aux/quick-libtool.sh build-aux/run-steps.sh \
  build-aux/override/assert.h build-aux/pure-functions build-aux/README.md \
  build-aux/build-libraries.sh build-aux/checks.md build-aux/suites.md

# ---- the library: every floor in one, for users and (with its inside visible) for tests --------
lib_LTLIBRARIES = libsdb.la
libsdb_la_SOURCES =
libsdb_la_LIBADD = $(FLOORS) $(SYSTEM_LIBS)
libsdb_la_LDFLAGS = $(AM_LDFLAGS) $(DEFS_LDFLAGS) -version-info 0:0:0 $(LINK_LIBSDB)
if !HOST_DARWIN
EXTRA_libsdb_la_DEPENDENCIES = libsdb.exports
endif
libsdb_internal_la_SOURCES =
libsdb_internal_la_LIBADD = $(FLOORS) engine/io/libsimdisk.la $(SYSTEM_LIBS)
libsdb_sqlite3_la_CFLAGS = $(AM_CFLAGS) -fvisibility=hidden

archives_of = $(join $(dir $(1)),$(patsubst %.la,.libs/%.a,$(notdir $(1))))
FLOOR_ARCHIVES = $(call archives_of,$(FLOORS))
SERVER_ARCHIVES = $(call archives_of,$(SERVER_FLOORS))
libsdb.exports: $(FLOORS) $(SERVER_FLOORS) $(sdb_OBJECTS) $(srcdir)/build-aux/list-exports.sh
	$(AM_V_GEN)NM='$(NM)' sh $(srcdir)/build-aux/list-exports.sh $(VERSION) '$(FLOOR_ARCHIVES)' \
	  '$(SERVER_ARCHIVES) $(sdb_OBJECTS)' >$@

# The same objects and the simulated disk, with every symbol exported. libtool does not link it, so
# that it is shared in every configuration; its soname is its path, so that tests need no wrapper
# script. The dependency is order-only: a change in the library relinks no test.
libsdb-test.so: $(FLOORS) engine/io/libsimdisk.la
if HOST_WINDOWS
	$(AM_V_GEN)rm -f libsdb-test.a && $(AR) crsT libsdb-test.a $(call archives_of,$^) && touch $@
else
	$(AM_V_CCLD)$(CC) $(CFLAGS) $(AM_LDFLAGS) $(LDFLAGS) -shared -o $@ \
	  $(call LINK_SONAME,'$(abs_builddir)/$@') \
	  $(call LINK_WHOLE,$(call archives_of,$^)) $(SYSTEM_LIBS) $(CXX_RUNTIME)
endif
# GEOS and librados throw exceptions, which AddressSanitizer supports only if this is preloaded.
CXX_RUNTIME = $(if $(findstring address,$(MODE_LDFLAGS)),$(LINK_LIBSTDCXX))
LINK_LIBSTDCXX = -Wl,--no-as-needed -lstdc++
TEST_LIBRARY_USERS = $(sort $(UNIT_TESTS) $(check_PROGRAMS) \
  $(filter-out $(FUZZERS) tests/engine/sim/%,$(EXTRA_PROGRAMS)))
$(TEST_LIBRARY_USERS): | libsdb-test.so
$(eval $(filter tests/%,$(TEST_LIBRARY_USERS)): private LDFLAGS += $$(TEST_LDFLAGS))

# ---- the server library: the network layer and the services ------------------------------------
SERVER_LIBS = $(LZ4_LIBS) $(OPENSSL_LIBS) $(ZLIB_LIBS) $(URING_LIBS) $(XXHASH_LIBS) $(LUA_LIBS) \
  $(PTHREAD_LIBS) -lm
SERVER_LDADD = -L. -lsdb-server-test $(LDADD) $(SERVER_LIBS)
SERVER_STATIC_LDADD = services/libservices.la engine/net/libsimnet.la engine/net/libnet.la \
  libsdb-internal.la $(SERVER_LIBS)
libsdb_server_la_SOURCES =
libsdb_server_la_LIBADD = $(SERVER_FLOORS) libsdb.la $(SERVER_LIBS)
libsdb_server_la_LDFLAGS = $(AM_LDFLAGS) $(DEFS_LDFLAGS) -version-info 0:0:0 \
  -Wl,--version-script=$(srcdir)/services/exports.map
libsdb-server-test.so: $(SERVER_FLOORS) engine/net/libsimnet.la | libsdb-test.so
	$(AM_V_CCLD)$(CC) $(CFLAGS) $(AM_LDFLAGS) $(LDFLAGS) -shared -o $@ \
	  -Wl,-soname,'$(abs_builddir)/$@' -Wl,--whole-archive $(call archives_of,$^) \
	  -Wl,--no-whole-archive -L. -lsdb-test $(SERVER_LIBS)
SERVER_TEST_FOLDERS = $(if $(SERVER_FLOORS),tests/engine/net/% tests/services/% bench/services/%)
$(filter $(SERVER_TEST_FOLDERS),$(TEST_LIBRARY_USERS)): | libsdb-server-test.so

# Under the name by which programs look for SQLite, in a folder of its own.
install-exec-hook:
	if test -f '$(DESTDIR)$(libdir)/libsdb-sqlite3$(SHARED_SUFFIX)'; then \
	  $(MKDIR_P) '$(DESTDIR)$(pkglibdir)' && \
	  ln -sf ../libsdb-sqlite3$(SHARED_SUFFIX) '$(DESTDIR)$(pkglibdir)/$(SQLITE_SONAME)'; fi
uninstall-hook:
	-rm -f '$(DESTDIR)$(pkglibdir)/$(SQLITE_SONAME)'
	-rmdir '$(DESTDIR)$(pkglibdir)'

pkgincludedir = $(includedir)/sdb
pkginclude_HEADERS = include/sdb/sdb.h include/sdb/status.h include/sdb/db.h include/sdb/kv.h \
  include/sdb/async.h include/sdb/changes.h include/sdb/load.h include/sdb/snapshot.h \
  include/sdb/guard.h include/sdb/sync.h include/sdb/id.h include/sdb/tuple.h \
  include/sdb/sequence.h include/sdb/limit.h include/sdb/lease.h include/sdb/trie.h \
  include/sdb/table.h include/sdb/heap.h include/sdb/cache.h include/sdb/ring.h \
  include/sdb/lock.h include/sdb/promise.h include/sdb/filter.h \
  include/sdb/skiplist.h include/sdb/sql.h include/sdb/function.h include/sdb/access.h \
  include/sdb/arrow.h include/sdb/arrow_resume.h include/sdb/blocks.h \
  include/sdb/hook.h include/sdb/blob.h
pkgconfig_DATA = sdb.pc
if WITH_SERVER
lib_LTLIBRARIES += libsdb-server.la
noinst_LTLIBRARIES += $(SERVER_FLOORS)
pkgconfig_DATA += sdb-server.pc
endif

# ---- floors, bottom first (LAYERS), then what stands on them -----------------------------------
include engine/platform/local.am
include engine/base/local.am
include engine/guard/local.am
include engine/sync/local.am
include engine/value/local.am
include engine/text/local.am
include engine/batch/local.am
include engine/remote/http/local.am
include engine/remote/s3/local.am
include engine/formats/xlsx/local.am
include engine/formats/tabular/local.am
include engine/cluster/local.am
include engine/io/local.am
include engine/crypto/local.am
include engine/remote/rados/local.am
include engine/pager/local.am
include wal/local.am
include index/btree/local.am
include index/lsm/local.am
include index/kv/local.am
include index/model/local.am
include $(srcdir)/build-aux/features.am
include sql-lite-frontend/local.am
include sql-lite-frontend/sqlite3/local.am
if WITH_SERVER
include services/local.am
endif
include tools/local.am
include bindings/local.am
include bench/local.am
include bench/everyday/local.am
include bench/current/local.am
include bench/models/text/local.am
include bench/models/geo/local.am
include bench/models/vector/local.am
include bench/files/import/local.am
include bench/models/column/local.am
include bench/models/series/local.am
include bench/models/document/local.am
include bench/models/graph/local.am
include bench/services/messaging/scheduler/local.am
include bench/services/cluster/coordination/local.am
include bench/services/replication/crdt/local.am
include bench/services/messaging/events/local.am
include bench/services/messaging/queue/local.am
include bench/index/footprint/local.am
include bench/index/instructions/local.am
include bench/index/processes/local.am
include bench/services/server/local.am
include bench/services/messaging/topic/local.am
include bench/services/cluster/members/local.am
include bench/services/replication/multileader/local.am
include bench/services/replication/archive/local.am
include bench/engine/rados/local.am
include bench/services/objects/local.am
include bench/services/web/proxy/local.am
include bench/services/web/search/local.am
include bench/services/web/links/local.am
include bench/services/web/chat/local.am
include examples/local.am
include docs/local.am
include debian/local.am
# Included even without libcheck, because `make dist` takes its list of files from them.
include tests/selection.am
include tests/lib/local.am
include tests/engine/platform/local.am
include tests/engine/base/local.am
include tests/engine/guard/local.am
include tests/engine/codecs/local.am
include tests/engine/sync/local.am
include tests/engine/io/local.am
include tests/engine/crypto/local.am
include tests/engine/pager/local.am
include tests/engine/times/local.am
include tests/index/btree/local.am
include tests/index/lsm/local.am
include tests/index/prop/local.am
include tests/index/kv/local.am
include tests/sql/local.am
include tests/models/text/analysis/local.am
include tests/models/text/store/local.am
include tests/models/text/search/local.am
include tests/models/text/sql/local.am
include tests/models/geo/geometry/local.am
include tests/models/geo/spatial/local.am
include tests/models/vector/local.am
include tests/files/import/local.am
include tests/engine/batch/local.am
include tests/models/column/local.am
include tests/files/parquet/local.am
include tests/models/series/local.am
include tests/models/document/local.am
include tests/models/jsonpath/local.am
include tests/models/graph/local.am
include tests/models/cypher/local.am
include tests/models/keyspace/local.am
include tests/models/local.am
include tests/sql/kinds/local.am
include tests/scaling/kv/local.am
include tests/scaling/footprint/local.am
include tests/scaling/plan/local.am
include tests/scaling/sql/local.am
include tests/index/share/local.am
include tests/files/convert/local.am
include tests/services/replication/crdt/local.am
include tests/engine/raft/local.am
include tests/index/replication/local.am
include tests/services/replication/multileader/local.am
include tests/services/cluster/prepared/local.am
include tests/engine/s3/local.am
include tests/services/messaging/events/local.am
include tests/engine/rados/local.am
include tests/services/messaging/notify/local.am
include tests/services/messaging/scheduler/local.am
include tests/services/messaging/saga/local.am
include tests/services/messaging/queue/local.am
include tests/services/messaging/topic/local.am
include tests/services/objects/store/local.am
if WITH_SERVER
include tests/engine/net/local.am
include tests/services/server/local.am
include tests/services/protocols/resp/local.am
include tests/services/protocols/hrana/local.am
include tests/services/protocols/metrics/local.am
include tests/services/protocols/live/local.am
include tests/services/console/local.am
include tests/services/cluster/sim/local.am
include tests/services/cluster/node/local.am
include tests/services/cluster/members/local.am
include tests/services/cluster/shard/local.am
include tests/services/cluster/operations/local.am
include tests/services/replication/replica/local.am
include tests/services/cluster/gossip/local.am
include tests/services/cluster/locks/local.am
include tests/services/cluster/discovery/local.am
include tests/services/replication/archive/local.am
include tests/services/objects/s3/local.am
include tests/services/web/balancer/local.am
include tests/services/web/translate/local.am
include tests/services/web/gateway/local.am
include tests/services/web/search/local.am
include tests/services/web/links/local.am
include tests/services/web/chat/local.am
endif
include tests/sql/module/local.am
include tests/sql/method/local.am
include tests/crash/local.am
include tests/golden/local.am
include tests/wal/local.am
include tests/bench/local.am
include tests/cli/local.am
include tests/sql/damage/local.am
include tests/sql/releases/local.am
include tests/examples/local.am
include tests/compat/local.am
include tests/safety/local.am
include tests/engine/platform/windows/local.am
include tests/infra/local.am
include tests/infra/package/local.am
include tests/histories/local.am
include tests/mutants/local.am
include tests/fuzz/local.am
include tests/engine/sim/local.am
include build-aux/unity.am
include build-aux/profile/local.am
include build-aux/amalgamation/local.am
include build-aux/cmake/local.am
include build-aux/release/local.am
include build-aux/windows/local.am

# ---- targets -----------------------------------------------------------------------------------
lint: $(lib_LTLIBRARIES)
	@$(LINT_ENV) sh $(srcdir)/build-aux/lint.sh '$(srcdir)' . $(FLOORS) $(SERVER_FLOORS)

# AREA=folder restricts the targets below to the tests of that folder.
in_area = $(shell sh $(srcdir)/build-aux/area.sh '$(AREA)' $(1))
valid-area:
	@sh $(srcdir)/build-aux/area.sh '$(AREA)'

# $(call run_tests,LIST). Shell tests may use any program; without them only LIST is built.
run_tests = $(MAKE) $(AM_MAKEFLAGS) $(default_jobs) TESTS='$(1)' \
  $(if $(filter %.sh,$(1)),check $(without_benchmarks),$(call check_with,))
# $(call check_with,PROGRAMS): runs TESTS, and builds only these programs beside them.
check_with = check-TESTS check_PROGRAMS='$(1)' check_LTLIBRARIES= check_SCRIPTS=
# Only tests that are slow_under_sanitizers run the benchmark programs.
without_benchmarks = $(and $(IS_QUICK_ASAN),\
  check_PROGRAMS='$(filter-out bench/% $(UNIT_TESTS),$(check_PROGRAMS)) $$(UNIT_TESTS)')
# Many tests wait for the disk or a timer.
default_jobs = $(if $(filter -j%,$(MAKEFLAGS)),,-j$$((2 * $$(getconf _NPROCESSORS_ONLN) + 1)))

# make check-area AREA=folder [QUICK=1]: the folder's tests, and then its other checks.
AREA_CHECKS = check-sql-only check-sim check-python check-node
is_quick = $(filter 1,$(QUICK))
select_area = sh $(srcdir)/build-aux/area.sh $(if $(is_quick),--quick '$(LONG_TESTS)') '$(AREA)'
area_checks = $(shell $(select_area) $(AREA_CHECKS))
area_tests = $(shell $(select_area) $(ALL_TESTS))
check-area: area-tests
	@test -n '$(firstword $(area_tests) $(area_checks))' || \
	  { echo 'AREA=$(AREA) has no tests; try the folder around it' >&2; exit 2; }
	+@for check in $(if $(is_quick),,check-suites-sample) $(area_checks); do \
	  $(MAKE) $(AM_MAKEFLAGS) $(default_jobs) $$check || exit 1; done

area-tests: valid-area
	@$(select_area)
	+@$(call run_tests,$(area_tests))

# make check-stack [STACK_KIB=48]: the C tests of storage and SQL, on threads with so much stack.
STACK_FOLDERS = engine/pager wal index crash safety sql models files
STACK_KIB = 48
stack_tests = $(filter-out $(OWN_STACK_TESTS) $(LARGE_FRAME_TESTS),\
  $(filter $(STACK_FOLDERS:%=tests/%/%),$(UNIT_TESTS)))
check-stack: all
	+@export SDB_TEST_STACK=$(STACK_KIB); $(call run_tests,$(stack_tests))
	+@export SDB_TEST_STACK=$$(($(STACK_KIB) + 80)); \
	  $(call run_tests,$(filter $(LARGE_FRAME_TESTS),$(UNIT_TESTS)))
.PHONY: check-stack

# make check-all [AREA=folder] [STEPS='mutants fuzz']. The steps are in build-aux/run-steps.sh.
STEPS = tests suites mutants fuzz asan tsan $(if $(AREA),$(area_checks:check-%=%),sim writes \
  standard answers stack instructions clang site distcheck upgrade release release-packages \
  $(PACKAGE_STEPS))
PACKAGE_STEPS = install-tarball install-deb install-clone install-node node-full python-full \
  install-python install-prebuilt manylinux sql-only-full musl posix aarch64 macos \
  amalgamation drivers wasm windows release-files
check-all: valid-area
	@AREA='$(AREA)' sh $(srcdir)/build-aux/run-steps.sh . check-all.dir $(STEPS)

# A variant is a build directory TARGET.dir inside this one; VARIANT_NAME holds its configure
# options. Only clang's has --enable-werror, because sanitizers cause false warnings.
SANITIZER_OPTIONS = --disable-shared --enable-tests --enable-unity-build
VARIANT_asan = $(SANITIZER_OPTIONS) --enable-sanitizers=address,undefined \
  CORE_CFLAGS='-O1 $(call inline_checks,7000)' TEST_CFLAGS='-O0 -fno-sanitize=undefined'
VARIANT_tsan = $(SANITIZER_OPTIONS) --enable-sanitizers=thread
VARIANT_coverage = --disable-shared --enable-tests --enable-coverage
VARIANT_fuzz = --disable-shared --disable-tests --enable-unity-build --enable-fuzzers \
  --enable-sanitizers=address,undefined
VARIANT_mutants = --disable-shared --enable-tests --enable-unity-build CPPFLAGS=-DSDB_MUTANTS
SIMULATOR_OPTIONS = --disable-shared --disable-tests --enable-unity-build --enable-simulator
VARIANT_sim = $(SIMULATOR_OPTIONS) CORE_CFLAGS=-O1
VARIANT_sim_coverage = $(SIMULATOR_OPTIONS) CORE_CFLAGS='--coverage -fprofile-update=single' \
  TEST_CFLAGS=-DSDB_COVERAGE TEST_LDFLAGS=--coverage
VARIANT_clang = --disable-static --enable-tests --enable-werror
# The ThreadSanitizer of clang 14 runs the tests in two thirds of the time that gcc 12's takes.
VARIANT_CC_tsan = clang
VARIANT_CC_fuzz = clang
VARIANT_CC_clang = clang
VARIANT_CC_sim = gcc
VARIANT_CC_sim_coverage = gcc
VARIANT_CFLAGS_fuzz = -O1 -g1
# UBSan's messages need 15 MB of data, which each process relocates and LeakSanitizer scans.
VARIANT_CFLAGS_asan = -O0 -g1 -fsanitize-undefined-trap-on-error $(call inline_checks,0)
# How many memory checks of a function are inlined. Calls compile faster, but run slower.
inline_checks = --param=asan-instrumentation-with-call-threshold=$(1)
VARIANT_CFLAGS_tsan = -O0 -g1
VARIANT_CFLAGS_mutants = -O1
VARIANT_CFLAGS_coverage = -g
VARIANT_CFLAGS_sim = -O0 -g1
VARIANT_CFLAGS_sim_coverage = $(VARIANT_CFLAGS_sim)
VARIANT_CFLAGS_clang = -O0
VARIANT_NAME = $(subst -,_,$(patsubst check-%,%,$(@:%-smoke=%)))
VARIANT_CC = $(or $(VARIANT_CC_$(VARIANT_NAME)),$(CC))
VARIANT = +@$(MKDIR_P) $@.dir && cd $@.dir && { test -f Makefile || { \
  command -v $(firstword $(VARIANT_CC)) >/dev/null || { echo '$@ needs $(VARIANT_CC), which' \
  './bootstrap deps ci installs' >&2; exit 1; }; $(abs_top_srcdir)/configure -q CC='$(VARIANT_CC)' \
  CFLAGS='$(VARIANT_CFLAGS_$(VARIANT_NAME))' $(VARIANT_$(VARIANT_NAME)); }; } && \
  $(MAKE) $(AM_MAKEFLAGS)

# .ci/run runs only a sample (tests/selection.am), and builds it ahead with sample-programs.
SANITIZER_GOAL =
check-asan:
	$(VARIANT) $(or $(SANITIZER_GOAL),area-tests)

sample-programs:
	+@$(MAKE) $(AM_MAKEFLAGS) $(filter-out %.sh,$(sample_tests)) $(sample_helpers)

sample-tests:
	+@$(MAKE) $(AM_MAKEFLAGS) $(default_jobs) TESTS='$(sample_tests)' \
	  $(call check_with,$(sample_helpers))

# Compiles everything with a second compiler, and runs nothing.
check-clang:
	$(VARIANT) check TESTS=

# distcheck, with only the tests that read files of the package.
check-package:
	+@$(MAKE) $(AM_MAKEFLAGS) distcheck AM_DISTCHECK_CONFIGURE_FLAGS=CFLAGS=-O0 \
	  TESTS='$(SHELL_TESTS) $(filter tests/golden/% tests/compat/% %/test_isolation,$(UNIT_TESTS))'

# The tests that start threads, for ThreadSanitizer. A local.am may add to the list.
THREAD_TESTS += \
  tests/engine/base/test_ids \
  tests/engine/base/test_skiplist \
  tests/index/btree/test_btree \
  tests/engine/guard/test_breaker \
  tests/engine/guard/test_limiter \
  tests/histories/test_blocks \
  tests/histories/test_histories \
  tests/engine/io/test_io_queue \
  tests/index/kv/verify/test_backup \
  tests/index/kv/test_changes \
  tests/index/kv/test_del_range \
  tests/index/kv/test_reaper \
  tests/index/kv/test_kv_async \
  tests/index/kv/test_kv_threads \
  tests/index/kv/test_log_limit \
  tests/index/kv/lsm/test_load \
  tests/index/kv/lsm/test_lsm_common \
  tests/index/kv/test_spill \
  tests/index/kv/test_named \
  tests/index/kv/test_stress \
  tests/index/kv/test_train \
  tests/engine/pager/test_readahead \
  tests/index/prop/prop_recovery \
  tests/sql/test_cache_size \
  tests/engine/sync/test_cache_things \
  tests/engine/sync/test_fan \
  tests/engine/sync/test_lock \
  tests/engine/sync/test_pool_things \
  tests/engine/sync/test_promise \
  tests/engine/sync/test_queue \
  tests/engine/sync/test_semaphore \
  tests/engine/sync/test_sync_memory \
  tests/engine/sync/test_workers \
  tests/wal/test_wal_threads
THREAD_TESTS += tests/sql/test_databases tests/sql/test_sql_txn tests/sql/sqlite3/test_sqlite3 \
  tests/sql/sqlite3/test_sqlite3_values
THREAD_TESTS += tests/engine/base/test_status tests/index/kv/test_sequence \
  tests/index/kv/test_vacuum \
  tests/index/kv/verify/test_check_use tests/engine/pager/test_pager \
  tests/scaling/footprint/test_repack \
  tests/sql/test_definers
if HAVE_LIBURING
THREAD_TESTS += tests/engine/io/test_uring
endif

check-tsan:
	$(VARIANT) $(or $(SANITIZER_GOAL),check-threads)

check-threads: valid-area
	+@$(call run_tests,$(call in_area,$(THREAD_TESTS)))

coverage:
	$(VARIANT) check SDB_TEST_FULL=1
	@cd $@.dir && sh $(abs_top_srcdir)/build-aux/coverage.sh '$(abs_top_srcdir)'

# make fuzz-smoke FUZZ_SECONDS=20: so long for each target.
fuzz-smoke:
	$(VARIANT) run-fuzzers

AREA_FUZZERS = $(call in_area,$(FUZZERS))
run-fuzzers: valid-area
	+@$(if $(AREA_FUZZERS),$(MAKE) $(AM_MAKEFLAGS) $(AREA_FUZZERS))
	@sh $(srcdir)/tests/fuzz/smoke_run.sh '$(abs_top_srcdir)' $(AREA_FUZZERS)

# Bugs on purpose: each has to be noticed by a test. See tests/mutants/list.
mutants:
	$(VARIANT) run-mutants

run-mutants: valid-area
	+@MAKE='$(MAKE)' sh $(srcdir)/tests/mutants/run_mutants.sh '$(abs_top_srcdir)'

# make crash-soak SOAK_SECONDS=3600: crashes with ever new seeds, for so long.
crash-soak: tests/crash/crash_explorer$(EXEEXT) tests/crash/kill9$(EXEEXT) \
  tests/crash/churn$(EXEEXT) tests/crash/crash_ddl$(EXEEXT)
	@sh $(srcdir)/tests/crash/soak.sh

# make wake-soak WAKE_OPERATIONS=1000000: so many on each thing that threads sleep on.
WAKE_OPERATIONS = 100000000
wake-soak: tests/engine/sync/test_queue$(EXEEXT) tests/engine/sync/test_semaphore$(EXEEXT) \
  tests/engine/sync/test_workers$(EXEEXT)
	@for test in $^; do \
	  CK_RUN_CASE=wakes WAKE_OPERATIONS=$(WAKE_OPERATIONS) ./$$test || exit 1; done

# make sql-soak SEED=2: 100,000 queries made by chance, beside SQLite. It fails without that.
sql-soak: tests/sql/random_queries$(EXEEXT)
	@srcdir='$(srcdir)' builddir=. QUERIES=$(or $(QUERIES),100000) NEEDS_SQLITE=1 \
	  sh $(srcdir)/tests/sql/random_queries.sh

soak: sql-soak sim-soak crash-soak wake-soak

check-suites check-suites-sample: valid-area all-am tests/lib/sdb bench/cache_sim $(SUITE_TOOLS)
	@SDB_TEST_FULL=$(if $(filter %-sample,$@),0,1) \
	  sh $(srcdir)/build-aux/check-suites.sh '$(srcdir)' '$(abs_top_builddir)'

if !WITH_TESTS
tests_missing := $(if $(filter check check-area area-tests,$(MAKECMDGOALS)), \
  $(error the tests need the check library: install it, then run configure again))
endif

# For run-steps.sh: the tests that must have left a log.
list-tests:
	@echo $(area_tests)

list-check-tests:
	@echo $(TESTS)

list-thread-tests:
	@echo $(call in_area,$(THREAD_TESTS))

list-sample-tests:
	@echo $(sample_tests)

# Automake puts all of DISTFILES, in single quotes, into one argument of the shell, for which Linux
# allows 128 KiB. This has the shell read the list from a file.
$(eval distdir-am: private DISTFILES = '"`cat dist.list`"')
$(eval distdir-am: dist.list)
dist.list: Makefile
	@: $(file >$@,$(DISTFILES))

clean-local:
	rm -rf $(CLEAN_FOLDERS)

.PHONY: lint check-asan check-tsan coverage fuzz-smoke run-fuzzers mutants run-mutants crash-soak \
  sql-soak wake-soak soak check-threads check-suites check-suites-sample list-tests \
  list-check-tests list-thread-tests list-sample-tests valid-area check-area area-tests check-all \
  check-clang check-package sample-programs sample-tests
