// SPDX-License-Identifier: Apache-2.0
// Only compiled: index.d.ts accepts typical programs, and declares exactly the members that exist.
import Database, { Database as Named, ObjectId, SqliteError } from '../index.js';
import { Descending, decodeTuple, encodeTuple } from '../index.js';
import type { openArchive } from '../lib/archive.js';
import type { Bucket } from '../lib/bucket.js';
import type { ChangeStream } from '../lib/changes.js';
import type { Collection } from '../lib/collection.js';
import type { Database as Implementation } from '../lib/database.js';
import type { DocumentCursor } from '../lib/document-cursor.js';
import type { KeyCursor } from '../lib/key-cursor.js';
import type { Keyspace } from '../lib/keyspace.js';
import type { Queue } from '../lib/queue.js';
import type { Snapshot } from '../lib/snapshot.js';
import type { Statement } from '../lib/statement.js';
import type { Topic } from '../lib/topic.js';

type Unmatched<A, B> = Exclude<keyof A | keyof B, (keyof A & keyof B) | symbol>;
declare const unmatched:
  | Unmatched<Implementation, Database> | Unmatched<Statement, Database.Statement>
  | Unmatched<ReturnType<typeof openArchive>, Database.Archive>
  | Unmatched<Keyspace, Database.Keyspace> | Unmatched<Collection, Database.Collection>
  | Unmatched<KeyCursor, Database.KeyCursor> | Unmatched<Snapshot, Database.Snapshot>
  | Unmatched<ChangeStream, Database.ChangeStream> | Unmatched<Topic, Database.Topic>
  | Unmatched<Bucket, Database.Bucket>
  | Unmatched<Queue, Database.Queue> | Unmatched<DocumentCursor, Database.FindCursor<object>>;
unmatched satisfies never;

const db: Database.Database = new Database('app.sdb', { timeout: 100 });
[Database(), new Named()] satisfies Database[];
const select = db.prepare<number, { name: string }>('SELECT name FROM users WHERE id = ?');
(await select.allAsync(1, AbortSignal.timeout(5)))[0].name satisfies string;
// @ts-expect-error: the parameter is a number
select.get('1');
db.transaction((id: number) => select.all(id).length).immediate(1) satisfies number;
db.keyspace('k').get('a') satisfies Buffer | undefined;
db.queue('q', { text: true }).receive()[0].body satisfies string;
db.collection<{ title: string }>('c').find().sort({ title: 1 }).toArray()[0]._id satisfies ObjectId;
db.collection('c').insertOne({ a: 1 }).insertedId.toHexString();
// @ts-expect-error: a value is a string or bytes
db.keyspace('k').put('a', 1);
(await db.transactionAsync(async () => 1)) satisfies number;
(await db.transactionAsync(({ bind }) => bind((id: number) => id)(1))) satisfies number;
db.outsideTransaction(() => 1) satisfies number;
for await (const { changes: [change] } of db.changes({ text: true })) {
  if (change.type === 'put') change.value satisfies string;
}
new Database('app.sdb').backupIncremental('copy').commit satisfies number;
(await db.backupIncrementalAsync('copy', { progress: s => s.doneBytes })).commit satisfies number;
new SqliteError('', '').code satisfies string;
process.on('warning', warning => (warning as Database.SdbWarning).code satisfies 'SDB_WARNING');
encodeTuple(decodeTuple(encodeTuple(['a', new Descending(1n), null]))) satisfies Buffer;
// @ts-expect-error: only a Descending reverses a field
encodeTuple([{ value: 1 }]);
