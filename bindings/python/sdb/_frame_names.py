# SPDX-License-Identifier: Apache-2.0
"""Data frames as tables: those that are registered, and those that a query names by variable."""

import re
import sys
import weakref
from collections import ChainMap
from collections.abc import Mapping
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

from . import _ddl, _frames, _native, _services
from ._errors import OperationalError

if TYPE_CHECKING:
    from ._connection import Connection

_MISSING_TABLE = "no such table: "
_UNSAFE_TABLE = re.compile('unsafe use of virtual table "(.*)"')


def _fold(text: str) -> str:
    return text.encode().lower().decode()  # SQL ignores the case of ASCII letters only


def caller_variables() -> Mapping[str, Any]:
    """Return the variables of the code that called this function's caller."""
    frame = sys._getframe(2)
    return ChainMap(dict(frame.f_locals), frame.f_globals)


def register(connection: "Connection", name: str, data: Any) -> None:
    if _services.read(connection, "SELECT 1 FROM pragma_table_list WHERE name = ? COLLATE NOCASE",
                      name):
        raise OperationalError(f"cannot register {name}: a table or view has that name")
    with _frames.reading(data) as stream:
        _native.arrow_register(connection, name, stream)
    connection._variable_frames.pop(_fold(name), None)


def unregister(connection: "Connection", name: str) -> None:
    _native.arrow_register(connection, name, None)
    connection._variable_frames.pop(_fold(name), None)


def execute(
    connection: "Connection", query: str, parameters: Any, variables: Mapping[str, Any]
) -> _native.Cursor:
    """Run a query, and register each variable that it reports as a missing table."""
    with connection._hold(), ExitStack() as afterwards:
        found = connection._variable_frames
        for name, user in list(found.items()):
            if user() is None or name in _ddl.tokens(_fold(query)):  # its columns may have changed
                unregister(connection, name)
        cursor = connection.cursor()
        own = weakref.ref(cursor)
        while True:
            try:
                cursor.execute(query, parameters)
                break
            except OperationalError as error:
                unsafe = _UNSAFE_TABLE.match(str(error))
                if unsafe and _frames.is_frame(variables.get(unsafe[1])):
                    error.args = (f"{error}: only TEMP views and triggers can use a data frame",)
                name = str(error).removeprefix(_MISSING_TABLE)
                if found.get(_fold(name)) is own or not _frames.is_frame(variables.get(name)):
                    raise
            register(connection, name, variables[name])
            found[_fold(name)] = own
            afterwards.callback(_native.arrow_hide, connection, name)
    return cursor
