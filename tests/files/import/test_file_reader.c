/* SPDX-License-Identifier: Apache-2.0 */
/* test_file_reader.c: the reader of <sdb/import.h>, on fixed cases and on generated files. */
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>
#include <sys/wait.h>
#include <sdb/import.h>

#include "tests/files/import/reader_cases.h"
#include "tests/files/import/scratch_file.h"
#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"

struct text {
    char *data;
    size_t size, capacity;
};

static struct text table, notices, file, expected;

static void add_bytes(struct text *t, const void *data, size_t size)
{
    if (t->size + size >= t->capacity) {
        char *larger = realloc(t->data, t->capacity = 2 * (t->size + size) + 64);

        if (!larger) abort();
        t->data = larger;
    }
    memcpy(t->data + t->size, data, size);
    t->data[t->size += size] = '\0';
}

__attribute__((format(printf, 2, 3))) static void add(struct text *t, const char *format, ...)
{
    char piece[600];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(piece, sizeof piece, format, arguments);
    va_end(arguments);
    add_bytes(t, piece, strlen(piece));
}

static void clear(struct text *t)
{
    t->size = 0;
    add_bytes(t, "", 0);
}

static void note_notice(void *context, sdb_import_notice kind, const char *text)
{
    add(context, "%s%s\n", kind == SDB_NOTICE_WARNING ? "warning: " : "", text);
}

static void add_value(const sdb_reader_value *v)
{
    if (v->type == SDB_NULL) add(&table, "NULL");
    if (v->type == SDB_INTEGER) add(&table, "%" PRId64, v->as.integer);
    if (v->type == SDB_REAL) add(&table, "%.15g", v->as.real);
    if (v->type >= SDB_TEXT) add_bytes(&table, v->as.text, v->size);
}

/* Reads a whole file into `table` and `notices`. */
static sdb_status read_file(const char *path, sdb_import_options options)
{
    sdb_reader *reader = NULL;
    sdb_reader_row row;
    sdb_status status;

    clear(&table);
    clear(&notices);
    options.size = sizeof options;
    options.notice = note_notice;
    options.context = &notices;
    status = sdb_reader_open(path, &options, &reader);
    for (unsigned i = 0; status == SDB_OK && i < sdb_reader_columns(reader); i++)
        add(&table, "%s%s %s", i ? "," : "", sdb_reader_name(reader, i),
            sdb_reader_type_name(sdb_reader_column_type(reader, i)));
    while (status == SDB_OK && (status = sdb_reader_next(reader, &row)) == SDB_OK) {
        for (unsigned i = 0; i < row.count; i++) {
            add(&table, i ? "|" : ";");
            add_value(&row.values[i]);
        }
    }
    sdb_reader_close(reader);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status read_case(const struct reader_case *c, const sdb_allocator *allocator)
{
    sdb_import_options options = {.size = sizeof options, .allocator = allocator};
    char words[128], *rest = NULL;

    (void)snprintf(words, sizeof words, "%s", c->options);
    for (char *name = strtok_r(words, "=", &rest); name; name = strtok_r(NULL, "=", &rest))
        ck_assert_int_eq(sdb_import_set(&options, name, strtok_r(NULL, " ", &rest)), SDB_OK);
    return read_file(scratch_file(c->text, c->size), options);
}

START_TEST(each_file_gives_its_table_or_names_the_cause)
{
    unsigned wrong = 0;

    for (const struct reader_case *c = reader_cases; c < reader_cases + reader_case_count; c++) {
        const sdb_status status = read_case(c, NULL);
        const char *message = status == SDB_OK ? notices.data : sdb_errmsg();

        if ((c->table ? status == SDB_OK && strcmp(table.data, c->table) == 0 : status < SDB_OK) &&
            (!c->message || strstr(message, c->message)) &&
            (!strstr(notices.data, "warning: ") || (c->message && *c->options)))
            continue;
        printf("file:\n%s\ngave: %s\n%s\n", c->text, table.data, message);
        wrong++;
    }
    (void)fflush(stdout);
    ck_assert_uint_eq(wrong, 0);
}
END_TEST

START_TEST(a_refused_allocation_is_an_error_and_leaks_nothing)
{
    const unsigned step = suite_count(3, 1);

    for (size_t i = 0; i < reader_case_count; i += step) {
        for (int refused = 1;; refused++) {
            struct sparing sparing = {.refusals = refused};
            const sdb_allocator allocator = sparing_allocator(&sparing);
            const sdb_status status = read_case(&reader_cases[i], &allocator);

            ck_assert_int_eq(sparing.out, 0);
            if (sparing.refusals > 0) break;
            ck_assert_int_eq(status, SDB_NOMEM);
        }
    }
}
END_TEST

/* ---- generated files ---------------------------------------------------------------------- */

static uint64_t state;

static unsigned random_below(unsigned limit)
{
    state = state * 6364136223846793005u + 1442695040888963407u;
    return (unsigned)(state >> 33) % limit;
}

/* A text cell, quoted as RFC 4180 asks. Some are longer than the reader's blocks. */
static void add_random_text(char separator)
{
    static const char *const pieces[] = {"a", "word ", ",",  ";",    "\t",
                                         "|", "\"",    "\n", "\r\n", "é"};
    const unsigned count = random_below(400) ? random_below(6) : 40000;
    const size_t start = expected.size;
    bool is_quoted = !random_below(4);

    add(&expected, "x");
    for (unsigned i = 0; i < count; i++) {
        const char *piece = pieces[random_below(sizeof pieces / sizeof *pieces)];

        add_bytes(&expected, piece, strlen(piece));
        is_quoted |= *piece == separator || strchr("\"\r\n", *piece);
    }
    add_bytes(&file, "\"", is_quoted);
    for (size_t i = start; i < expected.size; i++) {
        add_bytes(&file, expected.data + i, 1);
        add_bytes(&file, "\"", expected.data[i] == '"');
    }
    add_bytes(&file, "\"", is_quoted);
}

static void generate(unsigned rows)
{
    static const char *const line_ends[] = {"\n", "\r\n", "\r"};
    const char s = ",;\t|"[random_below(4)], *line_end = line_ends[random_below(3)];
    const bool is_german = s != ',' && random_below(2);

    clear(&file);
    clear(&expected);
    if (random_below(2)) add(&file, "Sales report%s%s", line_end, line_end);
    add(&file, "n%cnote%cprice%cday%s", s, s, s, line_end);
    add(&expected, "n INTEGER,note TEXT,price REAL,day DATE");
    for (unsigned i = 0; i < rows; i++) {
        const unsigned cents = random_below(100000), month = 1 + random_below(12);
        const unsigned day = 1 + random_below(28);

        add(&file, "%u%c", i, s);
        add(&expected, ";%u|", i);
        add_random_text(s);
        add(&file, "%c%u%c%02u%c", s, cents / 100, is_german ? ',' : '.', cents % 100, s);
        if (is_german)
            add(&file, "%02u.%02u.2024%s", day, month, line_end);
        else
            add(&file, "2024-%02u-%02u%s", month, day, line_end);
        add(&expected, "|%.15g|2024-%02u-%02u", cents / 100.0, month, day);
    }
}

/* Rewrites the file, whose only other character is é, as Windows-1252 or UTF-16LE. */
static void transcode(bool is_wide)
{
    struct text other = {0};

    add_bytes(&other, "\xff\xfe", is_wide ? 2 : 0);
    for (size_t i = 0; i < file.size; i++) {
        const bool is_accent = file.data[i] == '\xc3';

        add_bytes(&other, is_accent ? "\xe9" : file.data + i, 1);
        add_bytes(&other, "", is_wide);
        i += is_accent;
    }
    free(file.data);
    file = other;
}

/* A child writes the file in pieces of odd sizes. */
static sdb_status read_through_pipe(sdb_import_options options)
{
    int ends[2];
    char path[32];
    sdb_status status;
    pid_t child;

    ck_assert_int_eq(pipe(ends), 0);
    child = fork();
    ck_assert_int_ge(child, 0);
    (void)close(ends[child != 0]);
    for (size_t at = 0, size; !child && at < file.size; at += size) {
        size = 1 + random_below(at < 50 ? 3 : 5000);
        if (size > file.size - at) size = file.size - at;
        if (write(ends[1], file.data + at, size) != (ssize_t)size) break;
    }
    if (!child) _exit(0);
    (void)snprintf(path, sizeof path, "/dev/fd/%d", ends[0]);
    status = read_file(path, options);
    (void)close(ends[0]);
    ck_assert_int_eq(waitpid(child, NULL, 0), child);
    return status;
}

START_TEST(every_dialect_of_a_table_reads_as_that_table)
{
    state = suite_seed("test_file_reader", 1);
    for (unsigned round = 0; round < suite_counts(30, 100, 5000); round++) {
        const sdb_import_options options = {
            .flags = SDB_IMPORT_QUOTES, .encoding_name = round % 3 == 1 ? "windows-1252" : NULL};
        sdb_status status;

        generate(1 + random_below(round % 10 ? 8 : 2000));
        if (round % 3) transcode(round % 3 == 2);
        status = round % 4 ? read_file(scratch_file(file.data, file.size), options)
                           : read_through_pipe(options);
        ck_assert_msg(status == SDB_OK, "round %u: %s", round, sdb_errmsg());
        ck_assert_msg(strcmp(table.data, expected.data) == 0, "round %u: %.300s\n%.300s", round,
                      table.data, expected.data);
    }
}
END_TEST

/* ---- limits ------------------------------------------------------------------------------- */

static void expect_limit(const char *start, const char *piece, unsigned count, size_t row_bytes,
                         const char *message)
{
    clear(&file);
    add(&file, "%s", start);
    while (count--) add(&file, "%s", piece);
    ck_assert_int_eq(read_file(scratch_file(file.data, file.size),
                               (sdb_import_options){.max_row_bytes = row_bytes}), SDB_LIMIT);
    ck_assert_msg(strstr(sdb_errmsg(), message), "%s", sdb_errmsg());
}

START_TEST(limits_are_named)
{
    const sdb_import_options endless = {
        .flags = SDB_IMPORT_TEXT, .encoding = SDB_IMPORT_UTF8, .max_row_bytes = 1 << 20};

    expect_limit("a", ",b", SDB_IMPORT_COLUMNS_MAX, 0, "line 1: more than 4,096 columns");
    expect_limit("{\"a\":", "[", SDB_IMPORT_DEPTH_MAX, 0, "deeper than 512 levels");
    expect_limit("{", "\"a\":1,", SDB_IMPORT_COLUMNS_MAX + 1, 0, "more than 4,096 members");
    expect_limit("a,b\n1,\"", "x\n", 1000, 1000,
                 "line 2: the row is longer than the limit of 1000");
    ck_assert_int_eq(read_file("/dev/zero", endless), SDB_LIMIT);
}
END_TEST

/* A byte of this text takes three in UTF-8, and the escapes come after the sample. */
START_TEST(late_text_is_decoded_and_checked_like_the_first)
{
    sdb_import_options options = {.encoding_name = "windows-1252"};

    clear(&file);
    clear(&expected);
    add(&file, "a\n");
    add(&expected, "a TEXT");
    for (unsigned i = 0; i < 30000; i++) {
        add(&file, "\x80\x80\x80\x80\n");
        add(&expected, ";€€€€");
    }
    add(&file, "\"x\\\"y\"\n");
    add(&expected, ";x\"y");
    ck_assert_int_eq(read_file(scratch_file(file.data, file.size), options), SDB_INVALID);
    ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "line 30002: a backslash precedes a quote"));
    options.escape = '\\';
    ck_assert_int_eq(read_file(scratch_file(file.data, file.size), options), SDB_OK);
    ck_assert(strcmp(table.data, expected.data) == 0);
    options.encoding_name = "none such";
    ck_assert_int_eq(read_file(scratch_file(file.data, file.size), options), SDB_INVALID);
    ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "unknown encoding"));
}
END_TEST

START_TEST(lines_have_numbers_and_any_line_end)
{
    static const char text[] = "\xef\xbb\xbf" "a\r\n\rb\nc";
    sdb_input *input = NULL;
    sdb_slice line;
    uint64_t number;

    clear(&table);
    ck_assert_int_eq(sdb_input_open(scratch_file(text, sizeof text - 1), NULL, &input), SDB_OK);
    while (sdb_input_line(input, &line, &number) == SDB_OK)
        add(&table, "%" PRIu64 "=%.*s ", number, (int)line.size, (const char *)line.data);
    ck_assert_str_eq(table.data, "1=a 2= 3=b 4=c ");
    ck_assert_int_eq(sdb_input_rewind(input), SDB_OK);
    ck_assert_int_eq(sdb_input_read(input, &line), SDB_OK);
    ck_assert_mem_eq(line.data, "a\r\n", 3);
    sdb_input_close(input);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("file reader");
    TCase *cases = tcase_create("cases"), *generated = tcase_create("generated");

    tcase_add_test(cases, each_file_gives_its_table_or_names_the_cause);
    tcase_add_test(cases, a_refused_allocation_is_an_error_and_leaks_nothing);
    tcase_add_test(cases, limits_are_named);
    tcase_add_test(cases, late_text_is_decoded_and_checked_like_the_first);
    tcase_add_test(cases, lines_have_numbers_and_any_line_end);
    tcase_add_test(generated, every_dialect_of_a_table_reads_as_that_table);
    tcase_set_timeout(cases, 120);
    tcase_set_timeout(generated, 600);
    suite_add_tcase(suite, cases);
    suite_add_tcase(suite, generated);
    return suite_run(suite);
}
