/** Appends the source's new wire and stored names to `inventory.txt`. It never changes or removes a line. */
import { readFileSync, writeFileSync } from 'node:fs'
import { collect } from './collect.ts'
import { inventoryPath, updated } from './inventory.ts'

const before = readFileSync(inventoryPath, 'utf8')
const after = updated(before, collect())
writeFileSync(inventoryPath, after)
process.stdout.write(
  after === before ? 'The inventory is up to date.\n' : `Added:\n${after.slice(before.length)}`,
)
