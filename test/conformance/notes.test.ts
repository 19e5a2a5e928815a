/** Readers of recordings know notes by their names, so each name stands in the table of notes. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Inventory, inventoryPath } from '../formats/inventory.ts'

const root = join(import.meta.dirname, '..', '..')

test('each note that a node or the launcher writes is listed in NOTES.md', () => {
  const table = readFileSync(join(root, 'cluster', 'src', 'recording', 'NOTES.md'), 'utf8')
  const { subjects } = Inventory.parse(readFileSync(inventoryPath, 'utf8'))
  const names = [...subjects.keys()].flatMap(subject => /^note "(.*)"$/.exec(subject)?.[1] ?? [])
  expect(names).toContain('leads')
  expect(names.filter(name => !table.includes(`\`${name}\``))).toEqual([])
})
