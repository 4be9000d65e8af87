/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lineedit.c
 *
 * Idea: libedit reads its bytes through a function of ours, so that a new window size is taken
 *   over. While a line is edited Ctrl-C is a key and no signal: it gives the line up wherever the
 *   shell runs, also under a parent that ignores or blocks SIGINT, or without a controlling
 *   terminal.
 *   libedit has the buffer, the keys and the history. It cannot draw colors, continuation prompts
 *   or text taller than the screen, so its output is discarded, and edit_view.h draws the buffer
 *   whenever no input is waiting.
 * Invariants: I1 the terminal is in its normal mode whenever this is not within lineedit_read. I2
 *   the history is a file of mode 0600, at most HISTORY_LINES lines.
 * Source: editline(3).
 * Not here: which words complete what (complete.c).
 */
#include "tools/shell/lineedit.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>
#include <wchar.h>

#include "engine/text/utf8.h"
#include "tools/common/tool.h"
#include "tools/shell/lineedit_state.h"

#define HISTORY_LINES 2000
#define BRACKETED_PASTE_ON "\033[?2004h"
#define BRACKETED_PASTE_OFF "\033[?2004l"

void candidates_add(struct candidates *candidates, size_t typed_size, const char *word)
{
    if (candidates->count == CANDIDATES_MAX) return;
    for (size_t i = 0; i < candidates->count; i++)
        if (strcmp(candidates->list[i], word) == 0) return;
    candidates->size = typed_size;
    candidates->list[candidates->count] = strdup(word);
    if (candidates->list[candidates->count]) candidates->count++;
}

void candidates_offer(struct candidates *candidates, const char *typed, const char *word)
{
    if (strncmp(typed, word, strlen(typed)) == 0) candidates_add(candidates, strlen(typed), word);
}

const char *lineedit_check_text(const struct bytebuf *text)
{
    if (text->failed == BYTEBUF_FULL) return "is longer than 4 MiB; run it with .read";
    if (text->failed) return "does not fit in memory";
    if (strlen(bytebuf_text(text)) < text->size) return "contains a NUL byte";
    return utf8_is_valid(bytebuf_text(text), text->size) ? NULL : "is not UTF-8";
}

#ifdef HAVE_LIBEDIT

static volatile sig_atomic_t resized;

static void on_resize(int number)
{
    (void)number;
    resized = 1;
}

static char *prompt_of(EditLine *el)
{
    struct lineedit *edit = NULL;

    (void)el_get(el, EL_CLIENTDATA, &edit);
    return (char *)(uintptr_t)edit->view.prompt;
}

void lineedit_sync(struct lineedit *edit)
{
    const LineInfoW *line = el_wline(edit->el);
    struct edit_view *view = &edit->view;

    bytebuf_clear(&view->text);
    view->cursor = 0;
    for (const wchar_t *at = line->buffer; at < line->lastchar; at++) {
        char bytes[MB_LEN_MAX];
        const int size = wctomb(bytes, *at);

        if (size > 0) bytebuf_add(&view->text, bytes, (size_t)size);
        if (at < line->cursor) view->cursor = view->text.size;
    }
}

static void show_view(struct lineedit *edit, void (*draw)(struct edit_view *, struct bytebuf *),
                      const char *after)
{
    struct bytebuf out = {0};

    draw(&edit->view, &out);
    bytebuf_add_text(&out, after);
    (void)fputs(bytebuf_text(&out), edit->terminal);
    (void)fflush(edit->terminal);
    bytebuf_done(&out);
}

FILE *lineedit_step_aside(struct lineedit *edit)
{
    lineedit_sync(edit);
    if (edit->terminal)
        show_view(edit, edit_view_finish, "\n");
    else
        (void)fputc('\n', stdout);
    return edit->terminal ? edit->terminal : stdout;
}

/*
 * libedit has set its mode for editing, in which the key for SIGINT still makes a signal: it shall
 * come as the byte it is. libedit sets the mode for commands itself when the line is done.
 */
static void take_interrupt_key(struct lineedit *edit)
{
    struct termios mode;

    edit->begun = true;
    edit->interrupt = edit->suspend = _POSIX_VDISABLE;
    if (tcgetattr(STDIN_FILENO, &mode) != 0) return;
    edit->interrupt = mode.c_cc[VINTR];
    mode.c_cc[VINTR] = _POSIX_VDISABLE;
    if (edit->terminal) {
        edit->suspend = mode.c_cc[VSUSP];
        mode.c_cc[VSUSP] = mode.c_cc[VQUIT] = _POSIX_VDISABLE;
        mode.c_iflag &= ~(tcflag_t)(INLCR | ICRNL | IXON); /* a paste arrives unchanged */
        (void)fputs(BRACKETED_PASTE_ON, edit->terminal);
    }
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &mode);
}

/* Ctrl-Z leaves the terminal in its normal mode while the shell is stopped. */
static void suspend_shell(struct lineedit *edit)
{
    show_view(edit, edit_view_finish, BRACKETED_PASTE_OFF "\n");
    (void)el_set(edit->el, EL_PREP_TERM, 0);
    (void)kill(0, SIGTSTP);
    (void)el_set(edit->el, EL_PREP_TERM, 1);
    take_interrupt_key(edit);
    resized = 1;
}

static bool input_arrives(int timeout_ms)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};

    return poll(&input, 1, timeout_ms) > 0;
}

/* In a paste, such a byte is data. It is a key only if the paste has stalled. */
static bool is_signal_key(const struct lineedit *edit, cc_t key, char byte)
{
    enum { PASTE_STALL_MS = 1000 };

    return key != _POSIX_VDISABLE && (cc_t)byte == key &&
           !(edit->is_pasting && input_arrives(PASTE_STALL_MS));
}

static void refresh_view(struct lineedit *edit)
{
    if (resized) {
        resized = 0;
        el_resize(edit->el);
        if (edit->terminal) edit_view_resize(&edit->view, screen_of(fileno(edit->terminal)));
    }
    if (!edit->terminal || edit->is_pasting) return;
    if (edit->proposal.size) (void)el_insertstr(edit->el, edit->proposal.data);
    bytebuf_done(&edit->proposal);
    if (input_arrives(0)) return;
    lineedit_sync(edit);
    show_view(edit, edit_view_draw, "");
}

/* One byte from the terminal. 1, 0 at the end, -1 when interrupted or failed. */
static int read_byte(EditLine *el, char *out)
{
    struct lineedit *edit = NULL;

    (void)el_get(el, EL_CLIENTDATA, &edit);
    if (!edit->begun) take_interrupt_key(edit);
    for (;;) {
        ssize_t got;

        refresh_view(edit);
        got = read(STDIN_FILENO, out, 1);
        if (got == 1 && is_signal_key(edit, edit->suspend, *out)) {
            suspend_shell(edit);
            continue;
        }
        if (got == 1 && is_signal_key(edit, edit->interrupt, *out)) {
            tool_interrupt();
            return -1;
        }
        if (got >= 0) return (int)got;
        if (errno != EINTR || tool_interrupted()) return -1;
    }
}

/* After Escape: takes a bracket that the terminal sent with it. Returns what read_byte does. */
static int join_vi_sequence(struct lineedit *edit, wchar_t *key)
{
    enum { SEQUENCE_GAP_MS = 25 };
    int got;

    if (edit->pending_size || !input_arrives(SEQUENCE_GAP_MS)) return 1;
    got = read_byte(edit->el, edit->pending);
    if (got <= 0) return got;
    if (*edit->pending == '[')
        *key = *VI_CSI;
    else
        edit->pending_size = 1;
    return 1;
}

/*
 * One character: libedit's own reader would try again after Ctrl-C. Bytes that are not UTF-8 are
 * read as Latin-1, which is what the terminal is then most likely to send.
 */
static int read_char(EditLine *el, wchar_t *out)
{
    struct lineedit *edit = NULL;
    size_t length;

    (void)el_get(el, EL_CLIENTDATA, &edit);
    for (;;) {
        mbstate_t state;
        int got;

        memset(&state, 0, sizeof state);
        length = mbrtowc(out, edit->pending, edit->pending_size, &state);
        if (edit->pending_size && length != (size_t)-2) break;
        got = read_byte(el, &edit->pending[edit->pending_size]);
        if (got <= 0) {
            edit->pending_size = 0;
            return got;
        }
        edit->pending_size++;
    }
    if (length == (size_t)-1) *out = (unsigned char)edit->pending[0];
    if (length == (size_t)-1 || !length) length = 1;
    edit->pending_size -= length;
    memmove(edit->pending, edit->pending + length, edit->pending_size);
    if (*out == L'\033' && edit->has_vi_keys && !edit->is_pasting)
        return join_vi_sequence(edit, out);
    return 1;
}

/* $XDG_STATE_HOME/sdb/history, or ~/.sdb_history. Owned; NULL if there is no place. */
static char *history_path(void)
{
    const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
    struct bytebuf path = {0};
    char *copy = NULL;

    if (state && *state == '/') {
        bytebuf_add_format(&path, "%s/sdb", state);
        (void)mkdir(state, 0700);
        (void)mkdir(bytebuf_text(&path), 0700);
        bytebuf_add_text(&path, "/history");
    } else if (home && *home) {
        bytebuf_add_format(&path, "%s/.sdb_history", home);
    }
    if (path.size && !path.failed) copy = strdup(bytebuf_text(&path));
    bytebuf_done(&path);
    return copy;
}

/* The terminal gets a descriptor of its own, because .output replaces standard output. */
static bool open_editor(struct lineedit *edit)
{
    int fd;

    edit->view.screen = screen_of(STDOUT_FILENO);
    if (!isatty(STDIN_FILENO) || !edit->view.screen.has_cursor) {
        edit->el = el_init("sdb", stdin, stdout, stderr);
        return true;
    }
    edit->discard = fopen("/dev/null", "we");
    if (!edit->discard) return false;
    fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    edit->terminal = fd < 0 ? NULL : fdopen(fd, "w");
    if (!edit->terminal) {
        if (fd >= 0) (void)close(fd);
        return false;
    }
    (void)setvbuf(edit->terminal, NULL, _IOFBF, BUFSIZ);
    edit->el = el_init_fd("sdb", stdin, edit->discard, stderr, STDIN_FILENO, fd, STDERR_FILENO);
    return true;
}

/* With `edit off` in ~/.editrc, libedit prompts and the terminal itself echoes the line. */
static void follow_edit_mode(struct lineedit *edit)
{
    int is_editing = 1;

    (void)el_get(edit->el, EL_EDITMODE, &is_editing);
    if (is_editing || !edit->terminal) return;
    (void)el_set(edit->el, EL_SETFP, 1, stdout);
    (void)fclose(edit->terminal);
    edit->terminal = NULL;
}

static bool begin(struct lineedit *edit)
{
    struct sigaction action;
    HistEvent event;

    if (!open_editor(edit)) return false;
    edit->history = history_init();
    if (!edit->el || !edit->history) return false;
    (void)history(edit->history, &event, H_SETSIZE, HISTORY_LINES);
    (void)history(edit->history, &event, H_SETUNIQUE, 1);
    edit->path = history_path();
    if (edit->path) (void)history(edit->history, &event, H_LOAD, edit->path);
    (void)el_set(edit->el, EL_CLIENTDATA, edit);
    (void)el_set(edit->el, EL_PROMPT, prompt_of);
    (void)el_set(edit->el, EL_EDITOR, "emacs");
    (void)el_set(edit->el, EL_SIGNAL, 0);
    (void)el_set(edit->el, EL_HIST, history, edit->history);
    (void)el_set(edit->el, EL_GETCFN, read_char);
    lineedit_bind_keys(edit);
    follow_edit_mode(edit);
    memset(&action, 0, sizeof action);
    action.sa_handler = on_resize;
    (void)sigemptyset(&action.sa_mask);
    (void)sigaction(SIGWINCH, &action, NULL);
    return true;
}

struct lineedit *lineedit_new(lineedit_complete_fn complete, lineedit_is_whole_fn is_whole,
                              void *context)
{
    struct lineedit *edit = calloc(1, sizeof *edit);

    if (!edit) return NULL;
    edit->complete = complete;
    edit->is_whole = is_whole;
    edit->context = context;
    edit->view.prompt = "";
    if (begin(edit)) return edit;
    lineedit_free(edit);
    return NULL;
}

bool lineedit_is_multiline(const struct lineedit *edit)
{
    return edit->terminal != NULL;
}

void lineedit_propose(struct lineedit *edit, struct bytebuf *text)
{
    bytebuf_done(&edit->proposal);
    edit->proposal = *text;
    *text = (struct bytebuf){0};
}

static enum lineedit_answer read_multiline(struct lineedit *edit, struct bytebuf *out)
{
    struct bytebuf *text = &edit->view.text;
    bool is_given;
    int size = 0;

    tool_flush_output();
    edit->history_depth = 0;
    edit->view.screen = screen_of(fileno(edit->terminal));
    is_given = el_wgets(edit->el, &size) && size > 0;
    lineedit_sync(edit);
    if (text->size && text->data[text->size - 1] == '\n') text->data[--text->size] = '\0';
    edit->view.cursor = text->size;
    show_view(edit, edit_view_finish, BRACKETED_PASTE_OFF "\n");
    bytebuf_add(out, text->data, text->size);
    if (is_given || text->size) bytebuf_add_byte(out, '\n');
    if (text->failed) out->failed = text->failed;
    if (is_given) return LINE_GIVEN;
    el_reset(edit->el);
    return tool_interrupted() ? LINE_INTERRUPTED : LINE_END;
}

enum lineedit_answer lineedit_read(struct lineedit *edit, const char *prompt, struct bytebuf *out)
{
    const char *line;
    int size = 0;

    edit->view.prompt = prompt;
    edit->begun = false;
    if (edit->terminal) return read_multiline(edit, out);
    line = el_gets(edit->el, &size);
    if (!line || size <= 0) {
        (void)fputc('\n', stdout);
        el_reset(edit->el);
        return tool_interrupted() ? LINE_INTERRUPTED : LINE_END;
    }
    bytebuf_add(out, line, (size_t)size);
    if (line[size - 1] != '\n') bytebuf_add_byte(out, '\n');
    return LINE_GIVEN;
}

void lineedit_remember(struct lineedit *edit, const struct bytebuf *command)
{
    const char *text = bytebuf_text(command);
    HistEvent event;

    if (text[strspn(text, " \t\r\n")]) (void)history(edit->history, &event, H_ENTER, text);
}

void lineedit_never_save(struct lineedit *edit)
{
    free(edit->path);
    edit->path = NULL;
}

void lineedit_free(struct lineedit *edit)
{
    HistEvent event;

    if (!edit) return;
    if (edit->history && edit->path) {
        mode_t mask = umask(077);

        (void)history(edit->history, &event, H_SAVE, edit->path);
        (void)umask(mask);
    }
    if (edit->history) history_end(edit->history);
    if (edit->el) el_end(edit->el);
    if (edit->terminal) (void)fclose(edit->terminal);
    if (edit->discard) (void)fclose(edit->discard);
    bytebuf_done(&edit->view.text);
    bytebuf_done(&edit->proposal);
    bytebuf_done(&edit->draft);
    free(edit->path);
    free(edit);
}

#else /* without libedit */

struct lineedit {
    char *line;
    size_t capacity;
};

struct lineedit *lineedit_new(lineedit_complete_fn complete, lineedit_is_whole_fn is_whole,
                              void *context)
{
    (void)complete;
    (void)is_whole;
    (void)context;
    return calloc(1, sizeof(struct lineedit));
}

bool lineedit_is_multiline(const struct lineedit *edit)
{
    (void)edit;
    return false;
}

void lineedit_propose(struct lineedit *edit, struct bytebuf *text)
{
    (void)edit;
    bytebuf_done(text);
}

enum lineedit_answer lineedit_read(struct lineedit *edit, const char *prompt, struct bytebuf *out)
{
    ssize_t size;

    (void)fputs(prompt, stdout);
    (void)fflush(stdout);
    size = getline(&edit->line, &edit->capacity, stdin);
    if (size < 0) {
        (void)fputc('\n', stdout);
        clearerr(stdin);
        return tool_interrupted() ? LINE_INTERRUPTED : LINE_END;
    }
    bytebuf_add(out, edit->line, (size_t)size);
    if (edit->line[size - 1] != '\n') bytebuf_add_byte(out, '\n');
    return LINE_GIVEN;
}

void lineedit_remember(struct lineedit *edit, const struct bytebuf *command)
{
    (void)edit;
    (void)command;
}

void lineedit_never_save(struct lineedit *edit)
{
    (void)edit;
}

void lineedit_free(struct lineedit *edit)
{
    if (!edit) return;
    free(edit->line);
    free(edit);
}

#endif
