/** Converts a `node.db` of format 5, which predates cluster versions, to the format of version 1. */
import type Database from 'better-sqlite3'
import { largeSchema } from '../storage/sqlite/large-rows.ts'

/** It has large rows among the others, so only a writable open can read it. */
export const firstFormat: number = 5

/** Copying every large row would make the open slow. */
const minMovedBytes = 2 << 20

/** Call it inside a transaction. Returns the new format. */
export function convertFirstFormat(database: Database.Database): number {
  database.exec(largeSchema)
  const found = database.prepare<[number], [string, string]>(
    'SELECT actor, key FROM rows WHERE length(value) > ?',
  )
  const copy = database.prepare(
    'INSERT INTO large (actor, key, value) SELECT actor, key, value FROM rows WHERE actor = ? AND key = ?',
  )
  const refer = database.prepare('UPDATE rows SET value = ? WHERE actor = ? AND key = ?')
  for (const [actor, key] of found.raw().all(minMovedBytes))
    refer.run(BigInt(copy.run(actor, key).lastInsertRowid), actor, key)
  return 7
}
