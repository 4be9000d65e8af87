// SPDX-License-Identifier: Apache-2.0
// check.sh compiles this file, and does not run it.
import { sqliteTable } from 'drizzle-orm/sqlite-core';
import Database from 'sdb';
import { drizzle, l2Distance, vector } from 'sdb/drizzle';

const points = sqliteTable('points', { at: vector('position', { dimensions: 2 }) });

export const nearest: Promise<{ at: number[] | null }[]> =
  drizzle(new Database()).select().from(points).orderBy(l2Distance(points.at, [0, 0]));
