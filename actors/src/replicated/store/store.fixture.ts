/** Stores on state files in memory. */
import { MemoryStateFiles } from '@synod/runtime/testing'
import type { StoreData } from './data.ts'
import { freeze, nextBatch, openStore, type Schema, thaw } from './file.ts'
import { StoreWriter } from './store.ts'

export const schema: Schema = { tables: ['l', 'r', 'v'], diskTables: ['r', 'v'] }
export const noLimits = { maxRows: 1e9, maxBytes: 1e9, maxValueBytes: 1e9 }

export function diskStore(cacheBytes = 0, machine = schema) {
  const files = new MemoryStateFiles()
  const file = files.create('1')
  const budget = { cacheBytes, dirtyBytes: 0 }
  const reopen = (as = machine) => {
    const { store: data, meta } = openStore(file, as, budget)
    return { data, meta, writer: new StoreWriter(data) }
  }
  return { files, file, budget, reopen, ...reopen() }
}

/** Runs a checkpoint, also of a store without a file. Returns the rows that it wrote. */
export function checkpoint(data: StoreData): [key: string, value: unknown][] {
  freeze(data, 'meta')
  const { entries = [], values = [] } = data.frozen ?? {}
  const rows = entries.flatMap(({ table, name }, at): [string, unknown][] =>
    table === data.local ? [] : [[table.prefix + name, values[at]]],
  )
  const batch = nextBatch(data, noLimits)
  if ('unwritable' in batch) throw new Error(`cannot write ${batch.unwritable[1]}`)
  data.file?.writeSync(batch)
  thaw(data)
  return rows
}
