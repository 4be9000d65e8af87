# SPDX-License-Identifier: Apache-2.0
"""Cypher statements and their results."""

import json
from collections.abc import Mapping
from typing import Any, NoReturn

from . import _native
from ._extended_json import encode

_CYPHER_COUNTERS = (
    "nodes_created", "nodes_deleted", "relationships_created", "relationships_deleted",
    "properties_set", "labels_added", "labels_removed", "indexes_created", "indexes_dropped",
)


class CypherResult(list[dict[str, Any]]):
    """The rows of a Cypher statement. `counters` has nodes_created, properties_set and so on."""

    counters: dict[str, int]


def _refuse_cypher_value(value: object) -> NoReturn:
    raise TypeError(f"a Cypher parameter must be a JSON value, got {value!r}")


def run(
    connection: _native.Connection, query: str, parameters: Mapping[str, Any] | None,
    graph: str | None,
) -> CypherResult:
    bound = {
        name: encode(value, _refuse_cypher_value)
        for name, value in dict(parameters or {}).items()
    }
    result = CypherResult()
    counts = _native.cypher(connection, query, graph, bound, json.loads, result)
    result.counters = dict(zip(_CYPHER_COUNTERS, counts))
    return result
