/* SPDX-License-Identifier: Apache-2.0 */
/* lineedit_keys.c: the keys that the shell adds to libedit: completion, paste and several lines. */
#include "tools/shell/lineedit_state.h"

#ifdef HAVE_LIBEDIT

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "tools/common/escape.h"
#include "tools/common/tool.h"

#define PASTE_END L"\033[201~"

static struct lineedit *editor_of(EditLine *el)
{
    struct lineedit *edit = NULL;

    (void)el_get(el, EL_CLIENTDATA, &edit);
    return edit;
}

/* ---- moving ------------------------------------------------------------------------------- */

static const wchar_t *start_of_line(const LineInfoW *text, const wchar_t *at)
{
    while (at > text->buffer && at[-1] != L'\n') at--;
    return at;
}

static const wchar_t *end_of_line(const LineInfoW *text, const wchar_t *at)
{
    while (at < text->lastchar && *at != L'\n') at++;
    return at;
}

static unsigned char move_cursor(EditLine *el, const wchar_t *to)
{
    (void)el_cursor(el, (int)(to - el_wline(el)->cursor));
    return CC_CURSOR;
}

/* Moves to the same column of the line that contains `at`. */
static unsigned char move_to_line(EditLine *el, const wchar_t *at)
{
    const LineInfoW *text = el_wline(el);
    const wchar_t *start = start_of_line(text, at), *end = end_of_line(text, at);
    const ptrdiff_t column = text->cursor - start_of_line(text, text->cursor);

    return move_cursor(el, column < end - start ? start + column : end);
}

static unsigned char on_home(EditLine *el, wint_t key)
{
    (void)key;
    return move_cursor(el, start_of_line(el_wline(el), el_wline(el)->cursor));
}

static unsigned char on_end(EditLine *el, wint_t key)
{
    (void)key;
    return move_cursor(el, end_of_line(el_wline(el), el_wline(el)->cursor));
}

/* libedit's own history keys keep only the start of a long draft. */
static unsigned char recall_entry(EditLine *el, int step)
{
    struct lineedit *edit = editor_of(el);
    const LineInfoW *text = el_wline(el);
    const int depth = edit->history_depth + step;
    HistEvent event = {0, bytebuf_text(&edit->draft)};

    if (depth < 0) return CC_ERROR;
    for (int i = 0; i < depth; i++)
        if (history(edit->history, &event, i ? H_NEXT : H_FIRST) < 0) return CC_ERROR;
    if (!edit->history_depth) {
        lineedit_sync(edit);
        bytebuf_clear(&edit->draft);
        bytebuf_add(&edit->draft, edit->view.text.data, edit->view.text.size);
        if (edit->draft.failed) return CC_ERROR;
    }
    edit->history_depth = depth;
    (void)move_cursor(el, text->lastchar);
    el_deletestr(el, (int)(text->lastchar - text->buffer));
    if (el_insertstr(el, event.str) == 0 && depth && text->lastchar[-1] == L'\n')
        el_deletestr(el, 1);
    return CC_REFRESH;
}

static unsigned char on_older(EditLine *el, wint_t key)
{
    (void)key;
    return recall_entry(el, 1);
}

static unsigned char on_newer(EditLine *el, wint_t key)
{
    (void)key;
    return recall_entry(el, -1);
}

static unsigned char on_up(EditLine *el, wint_t key)
{
    const LineInfoW *text = el_wline(el);
    const wchar_t *start = start_of_line(text, text->cursor);

    return start == text->buffer ? on_older(el, key) : move_to_line(el, start - 1);
}

static unsigned char on_down(EditLine *el, wint_t key)
{
    const LineInfoW *text = el_wline(el);
    const wchar_t *end = end_of_line(text, text->cursor);

    return end == text->lastchar ? on_newer(el, key) : move_to_line(el, end + 1);
}

/* ---- entering ----------------------------------------------------------------------------- */

static unsigned char on_line_break(EditLine *el, wint_t key)
{
    (void)key;
    return el_insertstr(el, "\n") == 0 ? CC_REFRESH : CC_ERROR;
}

static unsigned char on_enter(EditLine *el, wint_t key)
{
    struct lineedit *edit = editor_of(el);

    lineedit_sync(edit);
    if (!edit->is_whole(edit->context, bytebuf_text(&edit->view.text)))
        return on_line_break(el, key);
    (void)move_cursor(el, el_wline(el)->lastchar);
    return el_insertstr(el, "\n") == 0 ? CC_NEWLINE : CC_ERROR;
}

/* In vi's command mode, the cursor is on a character, which must not move to the new line. */
static unsigned char on_vi_enter(EditLine *el, wint_t key)
{
    (void)key;
    el_wpush(el, L"A\r");
    return CC_NORM;
}

static unsigned char on_delete_or_end(EditLine *el, wint_t key)
{
    const LineInfoW *text = el_wline(el);

    (void)key;
    if (start_of_line(text, text->cursor) == text->lastchar) return CC_EOF;
    if (text->cursor == text->lastchar) return CC_ERROR;
    (void)el_cursor(el, 1);
    el_deletestr(el, 1);
    return CC_REFRESH;
}

static unsigned char on_clear_screen(EditLine *el, wint_t key)
{
    (void)key;
    (void)fputs("\033[H\033[2J", editor_of(el)->terminal);
    return CC_REFRESH;
}

/* Reads to the end of a paste even if it is too long, so that no part is taken for keys. */
static bool read_paste(EditLine *el, struct bytebuf *out)
{
    size_t matched = 0;
    wchar_t next, previous = 0;

    for (; PASTE_END[matched]; previous = next) {
        char bytes[MB_LEN_MAX];
        int size;

        if (el_wgetc(el, &next) != 1) return false;
        matched = next == PASTE_END[matched] ? matched + 1 : next == *PASTE_END;
        size = wctomb(bytes, next == L'\r' ? L'\n' : next);
        if (size > 0 && (next != L'\n' || previous != L'\r')) bytebuf_add(out, bytes, (size_t)size);
    }
    if (!out->failed && out->size >= matched) out->data[out->size -= matched] = '\0';
    return true;
}

static unsigned char on_paste(EditLine *el, wint_t key)
{
    struct lineedit *edit = editor_of(el);
    struct bytebuf text = {.limit = LINEEDIT_TEXT_MAX + wcslen(PASTE_END)};
    const char *problem;
    bool has_ended;

    (void)key;
    edit->is_pasting = true;
    has_ended = read_paste(el, &text);
    edit->is_pasting = false;
    problem = lineedit_check_text(&text);
    if (has_ended && !problem && text.size && el_insertstr(el, text.data) != 0)
        problem = "does not fit in memory";
    if (problem)
        (void)fprintf(lineedit_step_aside(edit), "sdb: the pasted text %s\n", problem);
    bytebuf_done(&text);
    return has_ended ? CC_REFRESH : CC_EOF;
}

/* ---- completing --------------------------------------------------------------------------- */

/* How many bytes all candidates have in common. */
static size_t common_size(const struct candidates *candidates)
{
    size_t size = strlen(candidates->list[0]);

    for (size_t i = 1; i < candidates->count; i++) {
        size_t same = 0;

        while (same < size && candidates->list[i][same] == candidates->list[0][same]) same++;
        size = same;
    }
    /* Never half a character. */
    while (size && (candidates->list[0][size] & 0xc0) == 0x80) size--;
    return size;
}

static int compare_candidates(const void *a, const void *b)
{
    return strcasecmp(*(char *const *)a, *(char *const *)b);
}

static void print_candidates(struct lineedit *edit, struct candidates *found)
{
    FILE *out = lineedit_step_aside(edit);
    size_t widths[CANDIDATES_MAX], widest = 0, per_row;

    qsort((void *)found->list, found->count, sizeof *found->list, compare_candidates);
    for (size_t i = 0; i < found->count; i++) {
        widths[i] = screen_text_width(found->list[i], strlen(found->list[i]));
        if (widths[i] > widest) widest = widths[i];
    }
    per_row = edit->view.screen.width / (widest + 2);
    for (size_t i = 0; i < found->count; i++) {
        (void)escape_write(out, found->list[i], strlen(found->list[i]));
        if (!per_row || (i + 1) % per_row == 0 || i + 1 == found->count)
            (void)fputc('\n', out);
        else
            (void)fprintf(out, "%*s", (int)(widest + 2 - widths[i]), "");
    }
    (void)fflush(out);
}

/* Replaces the typed word, whose case and quotes may differ, by `size` bytes of a candidate. */
static void insert_candidate(struct lineedit *edit, struct candidates *found, size_t size)
{
    const char *typed = bytebuf_text(&edit->view.text) + edit->view.cursor - found->size;
    char *word = found->list[0];

    for (size_t i = 0; i < found->size; i++)
        if ((typed[i] & 0xc0) != 0x80) el_deletestr(edit->el, 1);
    word[size] = '\0';
    (void)el_insertstr(edit->el, word);
    if (found->count == 1 && size && !strchr("/(", word[size - 1]) && !found->is_quoted)
        (void)el_insertstr(edit->el, " ");
}

static unsigned char on_tab(EditLine *el, wint_t key)
{
    struct lineedit *edit = editor_of(el);
    const LineInfoW *text = el_wline(el);
    const wchar_t *start = start_of_line(text, text->cursor);
    struct candidates found = {.count = 0};
    unsigned char answer = CC_REFRESH;
    size_t size;

    (void)key;
    if (start > text->buffer && start + wcsspn(start, L" \t") >= text->cursor)
        return el_insertstr(el, "\t") == 0 ? CC_REFRESH : CC_ERROR;
    lineedit_sync(edit);
    edit->complete(edit->context, bytebuf_text(&edit->view.text), edit->view.cursor, &found);
    if (!found.count) return CC_ERROR;
    /* A full list may lack candidates that have less in common. */
    size = found.count < CANDIDATES_MAX ? common_size(&found) : 0;
    if (size > found.size || found.count == 1) {
        insert_candidate(edit, &found, size);
    } else {
        print_candidates(edit, &found);
        answer = CC_REDISPLAY;
    }
    for (size_t i = 0; i < found.count; i++) free(found.list[i]);
    return answer;
}

/* ---- bindings ----------------------------------------------------------------------------- */

struct key_binding {
    const wchar_t *name;
    unsigned char (*function)(EditLine *, wint_t); /* NULL for one of libedit's */
    bool needs_view;
    const wchar_t *keys[5];
};

static void bind_keys_of(EditLine *el, const struct key_binding *binding)
{
    for (const wchar_t *const *key = binding->keys; *key; key++)
        (void)el_wset(el, EL_BIND, *key, binding->name, NULL);
}

static void add_binding(const struct lineedit *edit, const struct key_binding *binding)
{
    if (binding->needs_view && !edit->terminal) return;
    if (binding->function)
        (void)el_wset(edit->el, EL_ADDFN, binding->name, binding->name, binding->function);
    bind_keys_of(edit->el, binding);
}

/* Whether `bind -e` has restored libedit's keys. libedit reports a binding only by printing it. */
static bool keys_were_reset(const struct lineedit *edit)
{
    char printed[128] = "";
    FILE *out = fmemopen(printed, sizeof printed - 1, "w");

    if (!out) return true;
    (void)el_set(edit->el, EL_SETFP, 1, out);
    (void)el_wset(edit->el, EL_BIND, L"^J", NULL);
    (void)el_set(edit->el, EL_SETFP, 1, edit->discard);
    (void)fclose(out);
    return strstr(printed, "ed-newline") != NULL;
}

/* `bind -v` has reset all keys. These work in insert mode, and with -a in command mode. */
static void add_vi_bindings(EditLine *el)
{
    static const wchar_t *const keys[][2] = {
        {VI_CSI L"A", L"sdb-up"},          {VI_CSI L"B", L"sdb-down"},
        {VI_CSI L"C", L"ed-next-char"},    {VI_CSI L"D", L"ed-prev-char"},
        {VI_CSI L"H", L"sdb-home"},        {VI_CSI L"F", L"sdb-end"},
        {VI_CSI L"1~", L"sdb-home"},       {VI_CSI L"4~", L"sdb-end"},
        {VI_CSI L"1;5C", L"em-next-word"}, {VI_CSI L"1;5D", L"ed-prev-word"},
        {VI_CSI L"200~", L"sdb-paste"},    {VI_CSI L"3~", L"ed-delete-next-char"},
        {L"^M", L"sdb-enter"},             {L"^J", L"sdb-enter"},
        {L"^I", L"sdb-complete"},          {L"^D", L"sdb-delete-or-end"},
        {L"^L", L"sdb-clear-screen"}};

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        (void)el_wset(el, EL_BIND, keys[i][0], keys[i][1], NULL);
        (void)el_wset(el, EL_BIND, L"-a", keys[i][0], keys[i][1], NULL);
    }
    (void)el_wset(el, EL_BIND, L"-a", L"^M", L"sdb-vi-enter", NULL);
    (void)el_wset(el, EL_BIND, L"-a", L"^J", L"sdb-vi-enter", NULL);
}

void lineedit_bind_keys(struct lineedit *edit)
{
    static const struct key_binding bindings[] = {
        /* Ctrl and Alt with the arrows, in xterm and rxvt. */
        {L"em-next-word", NULL, false, {L"\033[1;5C", L"\033[1;3C", L"\033[5C", L"\033Oc"}},
        {L"ed-prev-word", NULL, false, {L"\033[1;5D", L"\033[1;3D", L"\033[5D", L"\033Od"}},
        {L"ed-delete-next-char", NULL, false, {L"\033[3~"}},
        {L"ed-delete-prev-word", NULL, false, {L"^W"}},
        {L"em-inc-search-prev", NULL, false, {L"^R"}},
        {L"sdb-complete", on_tab, false, {L"^I"}},
        {L"sdb-home", on_home, false, {L"^A", L"\033[1~", L"\033[H", L"\033OH"}},
        {L"sdb-end", on_end, false, {L"^E", L"\033[4~", L"\033[F", L"\033OF"}},
        {L"sdb-up", on_up, true, {L"\033[A", L"\033OA"}},
        {L"sdb-down", on_down, true, {L"\033[B", L"\033OB"}},
        {L"sdb-older", on_older, true, {L"^P"}},
        {L"sdb-newer", on_newer, true, {L"^N"}},
        {L"sdb-enter", on_enter, true, {L"^M", L"^J"}},
        {L"sdb-vi-enter", on_vi_enter, true, {NULL}},
        {L"sdb-paste", on_paste, true, {L"\033[200~"}},
        {L"sdb-line-break", on_line_break, true, {L"\033^M", L"\033^J"}},
        {L"sdb-delete-or-end", on_delete_or_end, true, {L"^D"}},
        {L"sdb-clear-screen", on_clear_screen, true, {L"^L"}}};
    const wchar_t *editor = L"";

    for (size_t i = 0; i < sizeof bindings / sizeof *bindings; i++) add_binding(edit, &bindings[i]);
    (void)el_source(edit->el, NULL);
    if (!edit->terminal) return;
    (void)el_wget(edit->el, EL_EDITOR, &editor);
    edit->has_vi_keys = wcscmp(editor, L"vi") == 0;
    if (edit->has_vi_keys) {
        add_vi_bindings(edit->el);
    } else if (keys_were_reset(edit)) {
        for (size_t i = 0; i < sizeof bindings / sizeof *bindings; i++)
            if (bindings[i].function) bind_keys_of(edit->el, &bindings[i]);
    }
}

#endif
