/** SQLite files that 0.3.0 or an earlier release created have no incremental vacuum, and shrink only by a copy. */
import type { Database } from 'better-sqlite3'

export function shrinksInPlace(database: Database): boolean {
  return database.pragma('auto_vacuum', { simple: true }) !== 0
}
