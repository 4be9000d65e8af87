/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_graph_file.c: any bytes as a file of nodes, and as a file of edges. */
#include <stdlib.h>

#include "tools/commands/models/graph/graph_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* These stand in for the program's messages and signal handling. */
int tool_fail(const struct tool *tool, const char *format, ...)
{
    return tool || format ? STATUS_FAILED : STATUS_MISUSED;
}

int tool_misuse(const struct tool *tool, const char *format, ...)
{
    return tool_fail(tool, "%s", format);
}

int tool_fail_status(const struct tool *tool, sdb_status status)
{
    return tool_fail(tool, "%d", status);
}

bool tool_interrupted(void)
{
    return false;
}

int tool_poll_interrupt(void *context)
{
    (void)context;
    return false;
}

/* Reads every byte of a value, for the sanitizer. */
static unsigned sum_bytes(const sdb_graph_value *value)
{
    unsigned sum = 0;

    for (uint32_t i = 0; i < value->size; i++)
        sum += value->type == SDB_GRAPH_LIST ? sum_bytes(&value->items[i])
                                             : (unsigned char)value->string[i];
    return sum;
}

static void read_rows(struct graph_file *file)
{
    static sdb_graph_property properties[SDB_IMPORT_COLUMNS_MAX];
    volatile unsigned sum = 0;
    sdb_status status;

    while ((status = graph_file_next(file)) == SDB_OK || status == SDB_CONSTRAINT) {
        sdb_graph_value key;
        size_t count;

        if (status != SDB_OK || graph_file_properties(file, properties, &count) != SDB_OK) continue;
        for (size_t i = 0; i < count; i++) sum += sum_bytes(&properties[i].value);
        for (enum column_role role = ROLE_KEY; role < ROLE_NAME; role++)
            if ((role != ROLE_KEY) == file->has_edges && graph_file_key(file, role, &key) == SDB_OK)
                sum += sum_bytes(&key);
    }
    (void)sum;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const sdb_import_options options = {.size = sizeof options};
    FILE *temporary = tmpfile();
    char path[32];

    if (!temporary || fwrite(data, 1, size, temporary) != size || fflush(temporary) != 0) abort();
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fileno(temporary));
    for (int has_edges = 0; has_edges < 2; has_edges++) {
        struct graph_file file = {.has_edges = has_edges};

        if (!graph_file_open(&file, path, options) && file.column_count) read_rows(&file);
        graph_file_close(&file);
    }
    return fclose(temporary);
}
