# SPDX-License-Identifier: Apache-2.0
"""Python programs that combine each type of parameter, and each data model, with each use."""
import itertools
from collections.abc import Iterator

from program_text import CONNECT, random_programs, script_of, steps
from python_samples import SAMPLES
from recording import Script
from sql_tables import named

# name: the value, and the type of column that it belongs in.
PARAMETERS = {
    "none": ("None", "TEXT"), "int": ("7", "INTEGER"),
    "float": ("2.5", "REAL"), "str": ("'tea'", "TEXT"), "bytes": ("b'\\x00a'", "BLOB"),
    "bool": ("True", "BOOLEAN"), "decimal": ("Decimal('1.50')", "DECIMAL(8, 2)"),
    "whole-decimal": ("Decimal(7)", "DECIMAL(8, 2)"),
    "long-decimal": ("Decimal('12345678901234567.89')", "DECIMAL(30, 2)"),
    "date": ("date(2024, 1, 31)", "DATE"), "time": ("time(10, 30)", "TIME"),
    "datetime": ("datetime(2024, 1, 31, 10)", "TIMESTAMP"),
    "microseconds": ("datetime(2024, 1, 31, 10, 0, 0, 500000)", "TIMESTAMP"),
    "instant": ("datetime(2024, 1, 31, 12, tzinfo=timezone(timedelta(hours=2)))", "TIMESTAMPTZ"),
    "timedelta": ("timedelta(days=1, hours=2)", "INTERVAL"), "uuid": ("UUID(int=3)", "UUID"),
    "date-text": ("'2024-01-31'", "DATE"),
}
# The table t has one row, whose v and text hold the parameter.
USES = named("""
read: SELECT v, text, untyped, typeof(untyped) FROM t
itself: SELECT ?1
typeof: SELECT typeof(?1), quote(?1)
concat: SELECT 'v=' || ?1
equal: SELECT v = ?1, text = ?1, untyped = ?1 FROM t
filter: SELECT n FROM t WHERE v >= ?1
filter-text: SELECT n FROM t WHERE text >= ?1
filter-integer: SELECT n FROM t WHERE n < ?1
in: SELECT n FROM t WHERE v IN (?1, ?1)
default: SELECT coalesce(NULL, ?1), coalesce(v, ?1) FROM t
times: SELECT n * ?1 FROM t
count-times: SELECT count(*) * ?1 FROM t
divide: SELECT ?1 / 2
plus: SELECT ?1 + 1
minus: SELECT v - ?1 FROM t
date: SELECT date(?1), strftime('%Y', ?1)
json: SELECT json_object('v', ?1)
union: SELECT ?1 UNION ALL SELECT 'total'
limit: SELECT n FROM t LIMIT ?1
""")

# name: opening the model, a write, and a read through the connection `c`.
MODELS = {
    "sql": ("db.execute('CREATE TABLE t(a)')", "db.execute('INSERT INTO t VALUES (1)')",
            "c.execute('SELECT count(*) FROM t').fetchone()"),
    "keyspace": ("db.keyspace('k')", "db.keyspace('k').put('a', '1')", "c.keyspace('k').get('a')"),
    "collection": ("db.collection('c').insert_one({'_id': 0})",
                   "db.collection('c').insert_one({'_id': 1})",
                   "c.collection('c').count_documents({})"),
    "graph": ("db.cypher('CREATE (:A)')", "db.cypher('CREATE (:B)')",
              "list(c.cypher('MATCH (n) RETURN count(n) AS n'))"),
    "queue": ("db.queue('q')", "db.queue('q').send('job')", "c.queue('q').stats().ready"),
}
# Each runs `work`, which writes and may then raise.
BLOCKS = {
    "none": "work()",
    "commit": "work()\ndb.commit()",
    "rollback": "work()\ndb.rollback()",
    "with": "with db:\n    work()",
    "with-after-sql": "with db:\n    db.execute('INSERT INTO log VALUES (1)')\n    work()",
    "closing": "with contextlib.closing(db):\n    work()",
    "transaction": "with db.transaction():\n    work()",
    "immediate": "with db.transaction(immediate=True):\n    work()",
    "serializable": "with db.transaction(serializable=True):\n    work()",
    "nested": "with db.transaction():\n    with contextlib.suppress(KeyError), db.transaction():\n"
              "        work()",
    "transaction-in-with": "with db:\n    with db.transaction():\n        work()",
    "transaction-after-write": "with db:\n    work()\n    with db.transaction():\n        pass",
    "run": "db.run_transaction(lambda _: work())",
    "begin": "db.execute('BEGIN')\nwork()\ndb.execute('COMMIT')",
    "task": "async def main():\n    with db:\n        await asyncio.sleep(0)\n        work()\n"
            "asyncio.run(main())",
    "child-task": "async def child():\n    work()\nasync def main():\n    with db.transaction():\n"
                  "        await asyncio.create_task(child())\nasyncio.run(main())",
    "wait-for": "async def child():\n    work()\nasync def main():\n    with db:\n"
                "        db.execute('INSERT INTO log VALUES (1)')\n"
                "        await asyncio.gather(child())\nasyncio.run(main())",
    "other-task-commits": "async def write():\n    work()\n    await asyncio.sleep(0)\n"
                          "async def flush():\n    db.commit()\n"
                          "async def main():\n    await asyncio.gather(write(), flush())\n"
                          "asyncio.run(main())",
}

# name: the arguments of random_programs.
OPERATIONS = {
    "keyspace": ("m = db.keyspace('k', text=True)", "list(m.items())", [
        "m.put('KEY', 'NUMBER')", "m['KEY'] = 'NUMBER'", "m.get('KEY')", "m['KEY']",
        "m.delete('KEY')", "'KEY' in m", "len(m)", "m.pop('KEY', None)", "m.setdefault('KEY', 'd')",
        "list(m.range('KEY', limit=NUMBER))", "list(m.range(prefix='a', reverse=True))",
        "m.count(stop='KEY')", "m.delete_range('KEY', 'b')", "m.ttl('KEY')"]),
    "collection": ("m = db.collection('c')", "list(m.find().sort('_id'))", [
        "m.insert_one({'_id': 'KEY', 'n': NUMBER, 'tags': ['KEY']}).inserted_id",
        "m.update_one({'_id': 'KEY'}, {'$inc': {'n': NUMBER}}, upsert=True).modified_count",
        "m.update_many({'n': {'$lt': NUMBER}}, {'$push': {'tags': 'KEY'}}).matched_count",
        "m.find_one('KEY')", "m.count_documents({'tags': 'KEY'})", "sorted(m.distinct('n'))",
        "m.delete_one({'_id': 'KEY'}).deleted_count", "m.create_index('n')",
        "m.find_one_and_update({'_id': 'KEY'}, {'$set': {'n': NUMBER}})",
        "list(m.aggregate([{'$group': {'_id': None, 'n': {'$sum': '$n'}}}]))"]),
    "queue": ("m = db.queue('q', visibility=86400)", "[x.body for x in m.peek(99)]", [
        "m.send('KEY') > 0", "m.send('KEY', priority=NUMBER) > 0",
        "m.send('KEY', dedupe_key='KEY') > 0", "[x.body for x in m.receive(max=NUMBER)]",
        "[m.ack(x) for x in m.receive()]", "[m.reject(x, error='KEY') for x in m.receive()]",
        "m.redrive()", "(m.stats().ready, m.stats().leased, m.stats().dead)"]),
}


def parameter_table(declared: str, options: str) -> str:
    untyped = "ANY" if options == "STRICT" else ""
    text = untyped if declared.startswith(("BLOB", "VECTOR")) else "TEXT"
    return f"CREATE TABLE t(n INTEGER, v {declared}, text {text}, untyped {untyped}) {options}"


def parameters(options: str, connection: str) -> Script:
    option = connection.split("=")[0] or "default"
    script = Script(f"parameter/{options.lower() or 'plain'}/{option}")
    for name, (value, declared) in PARAMETERS.items():
        setup = [f"db, v = connect(':memory:', {connection}), {value}",
                 f"rows('{parameter_table(declared, options)}')",
                 "rows('INSERT INTO t VALUES (3, ?1, ?1, ?1)', [v])"]
        for use, query in USES.items():
            if not connection or use in ("read", "itself", "times", "default"):
                script.add(f"{name}/{use}", [*setup, f"rows({query!r}{', [v]' * ('?' in query)})"])
    return script


def blocks(model: str) -> Script:
    script = Script(f"block/{model}")
    opening, write, read = MODELS[model]
    for (name, block), fails in itertools.product(BLOCKS.items(), [False, True]):
        work = f"def work():\n    {write}" + ("\n    raise KeyError" if fails else "")
        script.add(f"{name}/{'raises' if fails else 'returns'}", [
            CONNECT, f"_ = db.execute('CREATE TABLE log(a)'), {opening}", work, *steps(block),
            "c = connect()", read, "db.in_transaction"])
    return script


def scripts() -> Iterator[Script]:
    yield from [parameters("", ""), parameters("STRICT", ""),
                parameters("", "detect_types=sdb.PARSE_SQLTYPES"),
                parameters("STRICT", "native_types=False")]
    yield from map(blocks, MODELS)
    yield from (random_programs(model, *parts) for model, parts in OPERATIONS.items())
    yield script_of("sample", SAMPLES)
