/* SPDX-License-Identifier: Apache-2.0 */
/* py_warning.c: passes a connection's warnings to sdb._warnings at the end of a call. */
#include "bindings/python/src/binding.h"

#include <assert.h>

static PyObject *take_lines(struct warning_list *warnings)
{
    PyObject *lines = PyList_New(0);

    for (const char *line = NULL; lines && (line = sdb__warnings_next(warnings, line));)
        if (!append_new(lines, PyUnicode_DecodeUTF8(line, (Py_ssize_t)strlen(line), "replace")))
            Py_CLEAR(lines);
    sdb__warnings_clear(warnings);
    return lines;
}

bool report_warnings(struct warning_list *warnings)
{
    PyObject *type, *error, *traceback, *lines, *result = NULL;

    assert(!warnings_are_empty(warnings));
    PyErr_Fetch(&type, &error, &traceback);
    if (type) PyErr_NormalizeException(&type, &error, &traceback);
    lines = take_lines(warnings);
    if (lines) result = PyObject_CallFunctionObjArgs(module.report_warnings, lines, error, NULL);
    Py_XDECREF(lines);
    Py_XDECREF(result);
    if (type) PyErr_Restore(type, error, traceback);
    return result != NULL;
}

void move_warnings(Connection *c, struct warning_list *to)
{
    if (!connection_has_warnings(c)) return;
    for (const char *line = NULL; (line = sdb__warnings_next(c->warnings, line));)
        sdb__warnings_collect(to, line);
    sdb__warnings_clear(c->warnings);
}
