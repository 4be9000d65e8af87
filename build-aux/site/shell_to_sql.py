# SPDX-License-Identifier: Apache-2.0
"""Translates a shell example of the guide into SQL and the files that it reads.

Only the plain commands below are understood. For any other, Unsupported gives the reason.
"""
import json
import re
import shlex
from dataclasses import dataclass, field
from typing import Optional

FOLDER = '/tmp/'
# A command may have quoted line ends, and ends with its here-document.
COMMAND = re.compile(r'''((?:[^'"\n]|'[^']*'|"[^"]*")+)\n''')
OUTPUT_HANDLING = re.compile(r' (2>&1|>/dev/null)| \|\| echo "status \$\?"')
DATA_FILE = re.compile(r"'(\w+\.(?:csv|json|jsonl|parquet))'")
KEY_COMMAND = re.compile(r'^(?:put|get|del) .*', re.M)
DURATION_MS = {'s': 1000, 'm': 60_000, 'h': 3_600_000, 'd': 86_400_000}


class Unsupported(Exception):
    """The text completes a sentence that starts with the example's title."""


@dataclass
class Script:
    statements: list[str] = field(default_factory=list)
    files: dict[str, str] = field(default_factory=dict)
    keyspaces: set[str] = field(default_factory=set)  # each needs a table of its name


def literal(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def key_command(words: list[str], script: Script) -> str:
    """Takes the words without `sdb kv` and the database."""
    verb, keyspace, *rest = words
    if verb == 'get' and len(rest) == 1:
        return f'SELECT value FROM keyspace({literal(keyspace)}) WHERE key = {literal(rest[0])};'
    if verb == 'del' and len(rest) == 1:
        sql = f'DELETE FROM {keyspace} WHERE key = {literal(rest[0])};'
    elif verb == 'put' and len(rest) == 2:
        sql = f'INSERT OR REPLACE INTO {keyspace} VALUES ({", ".join(map(literal, rest))});'
    elif verb == 'put' and rest[2:3] == ['--ttl'] and len(rest) == 4:
        ttl_ms = int(rest[3][:-1]) * DURATION_MS[rest[3][-1]]
        sql = (f'INSERT OR REPLACE INTO {keyspace}(key, value, expiry_ms)\n'
               f'VALUES ({", ".join(map(literal, rest[:2]))}, epoch_ms(now()) + {ttl_ms});')
    else:
        raise Unsupported('shows options of sdb kv.')
    script.keyspaces.add(keyspace)
    return sql


def shell_input(text: str, script: Script) -> str:
    sql = KEY_COMMAND.sub(lambda line: key_command(shlex.split(line[0]), script), text.strip())
    # Continuation lines were aligned with the command line.
    sql = re.sub(r'\n {8,}', '\n', DATA_FILE.sub(rf"'{FOLDER}\1'", sql))
    return sql if sql.endswith(';') else f'{sql};'


def subcommand(words: list[str], script: Script) -> list[str]:
    """Takes the words after `sdb`."""
    match words:
        case ['kv', verb, database, *rest] if not database.startswith('-'):
            return [key_command([verb, *rest], script)]
        case ['kv', *_]:
            raise Unsupported('shows options of sdb kv.')
        case ['import', _, file, '--table', table]:
            return [f'CREATE TABLE {table} AS FROM {literal(FOLDER + file)};']
        case ['import', _, file, '--table', table, '--engine', engine]:
            return [f'CREATE TABLE {table} ENGINE = {engine.upper()} AS '
                    f'FROM {literal(FOLDER + file)};']
        case ['export', _, file, '--table', table]:
            return [f'COPY {table} TO {literal(FOLDER + file)};']
        case ['doc', 'insert', _, collection, documents]:
            rows = ',\n'.join(f'  ({literal(json.dumps(one))})' for one in json.loads(documents))
            return [f'CREATE VIRTUAL TABLE {collection} USING collection;',
                    f'INSERT INTO {collection}(doc) VALUES\n{rows};']
        case ['doc', 'find', _, collection, condition]:
            return [f'SELECT doc FROM doc_find({literal(collection)}, {literal(condition)});']
        case ['cypher', _, query]:
            return [f'SELECT * FROM cypher({literal(query)});']
    raise Unsupported(f'needs the command sdb {words[0]}.')


def add_command(words: list[str], document: Optional[str], script: Script) -> None:
    match words:
        case ['cat', target] if target.startswith('>') and document is not None:
            script.files[FOLDER + target[1:]] = document
        case ['printf', text, target] if target.startswith('>') and '%' not in text:
            script.files[FOLDER + target[1:]] = text.replace('\\n', '\n')
        case ['sdb', '-box' | '-csv' | '-json', *rest]:
            add_command(['sdb', *rest], document, script)
        case ['sdb', database, *inputs] if database == ':memory:' or database.endswith('.sdb'):
            for text in inputs or [document or '']:
                script.statements.append(shell_input(text, script))
        case ['sdb', *rest]:
            script.statements += subcommand(rest, script)
        case _:
            raise Unsupported('needs the Unix shell.')


def translate(shell: str) -> Script:
    script = Script()
    while shell := shell.lstrip('\n'):
        command = COMMAND.match(shell)
        if not command or re.search(r'[$`]', re.sub(r'"status \$\?"', '', command[1])):
            raise Unsupported('needs the Unix shell.')
        line, shell = OUTPUT_HANDLING.sub('', command[1]), shell[command.end():]
        document = None
        if " <<'END'" in line:
            document, shell = re.split(r'^END$', shell, maxsplit=1, flags=re.M)
        add_command(shlex.split(line.replace(" <<'END'", '')), document, script)
    return script
