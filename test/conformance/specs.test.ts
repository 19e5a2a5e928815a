/** Every rule of a SPEC.md has its own ID and a test with that ID, and every ID in a test title belongs to a rule. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const root = join(import.meta.dirname, '..', '..')
const ruleLine = /^\s*(?:[-*]\s+|#+\s+|\|\s*)\**`?([A-Z]{2}\d+)\b/
const titleIds = /\[((?:[A-Z]{2}\d+)(?:[\s,]+[A-Z]{2}\d+)*)\]/g

/** The IDs of the rules in a SPEC.md. A rule is a list item, heading or table row that starts with its ID. */
function rulesIn(text: string): string[] {
  return text.split('\n').flatMap(line => ruleLine.exec(line)?.[1] ?? [])
}

/** IDs in brackets: `[PX3] …`, `[PX3, PX4] …`. */
function idsIn(text: string): string[] {
  return [...text.matchAll(titleIds)].flatMap(match => (match[1] ?? '').split(/[\s,]+/))
}

/** The comments that cite a rule, but give no reason. */
function bareIdsIn(text: string): string[] {
  return text.match(/(?:\/\*\*|\/\/) *(?:\[[A-Z]{2}\d[^\]]*\] *)+(?:\*\/|$)/gm) ?? []
}

function files(pattern: string): string[] {
  return globSync(pattern, { cwd: root }).filter(file => !/node_modules|conformance\/specs/.test(file))
}

/** ID → the file of each occurrence. */
function collect(pattern: string, read: (text: string) => string[]): Map<string, string[]> {
  const found = new Map<string, string[]>()
  for (const file of files(pattern)) {
    for (const id of read(readFileSync(join(root, file), 'utf8')))
      found.set(id, [...(found.get(id) ?? []), file])
  }
  return found
}

function located([id, places]: [string, string[]]): string {
  return `${id} (${places.join(', ')})`
}

const rules = collect('{runtime,actors,cluster,library,cli,dashboard,test}/**/SPEC.md', rulesIn)
const tested = collect('{runtime,actors,cluster,library,cli,dashboard,test}/**/*.{test,contract}.ts', idsIn)

test('there are rules', () => {
  expect(rules.size).toBeGreaterThan(50)
})

test('no two rules share an ID', () => {
  expect([...rules].filter(([, places]) => places.length > 1).map(located)).toEqual([])
})

test('every rule of a SPEC.md has a test', () => {
  const untested = [...rules].filter(([id]) => !tested.has(id)).map(located)
  expect(untested).toEqual([])
})

test('every rule ID in a test title belongs to a rule', () => {
  const unknown = [...tested].filter(([id]) => !rules.has(id)).map(located)
  expect(unknown).toEqual([])
})

test('every rule ID in the code belongs to a rule, and no comment is only an ID', () => {
  const sources = '{runtime,actors,cluster,library,cli,dashboard,bench,test}/**/*.{ts,tsx}'
  expect([...collect(sources, idsIn)].filter(([id]) => !rules.has(id)).map(located)).toEqual([])
  expect([...collect(sources, bareIdsIn)].map(located)).toEqual([])
})

test('a missing test and a missing rule would be noticed', () => {
  expect(
    rulesIn('- **ZZ1** a rule\n## ZZ2 another\n| ZZ3 | a third |\ntext about ZZ4\n**ZZ1.** its rationale'),
  ).toEqual(['ZZ1', 'ZZ2', 'ZZ3'])
  expect(idsIn('test("[ZZ1] one"); test("[ZZ2, ZZ3] two"); array[0]')).toEqual(['ZZ1', 'ZZ2', 'ZZ3'])
  expect(bareIdsIn('/** [ZZ1] */\n// [ZZ2] A reason.\n// [ZZ3]\n')).toEqual(['/** [ZZ1] */', '// [ZZ3]'])
})
