import { readFileSync } from 'node:fs'
import { beforeAll, describe, expect, test } from 'vitest'
import { collect } from './collect.ts'
import {
  additionReport,
  Inventory,
  inventoryPath,
  releasedChecksum,
  removalReport,
  unreleasedMarker,
  updated,
} from './inventory.ts'

/** Changes only with a release (SPEC.md). */
const checksumAtRelease = '9004e6da5f198b74b23129384302aead0dd62f9b934b4d91f0f3de4236866db7'

describe('inventory.txt', () => {
  const text = readFileSync(inventoryPath, 'utf8')
  let source: Inventory
  beforeAll(() => {
    source = collect()
  })

  test('[FM1] the source has every listed name', () => {
    const report = removalReport(text, source)
    if (report !== undefined) expect.fail(report)
  })

  test('[FM2] every name in the source is listed', () => {
    const report = additionReport(text, source)
    if (report !== undefined) expect.fail(report)
  })

  test('[FM4] the released lines are unchanged', () => {
    const advice = `a line above "${unreleasedMarker}" in test/formats/inventory.txt was edited: restore it from git`
    expect(releasedChecksum(text), advice).toBe(checksumAtRelease)
  })
})

describe('the comparison', () => {
  const text = `row "a: b"\nmessage: map=<shard map> view why="no: quorum"\n${unreleasedMarker}\n`
  const sourceWith = (from: string, to: string): Inventory => Inventory.parse(text.replace(from, to))

  test.each([
    ['"a: b"', '"a: c"', '1: row "a: b"'],
    ['view', 'term', '2: message: view'],
    ['no: quorum', 'no: majority', '2: message: why="no: quorum"'],
    ['map=<shard map> ', '', '2: message: map=<shard map>'],
  ])('[FM1, FM3] a change of %s is reported with its line, and blocks the update', (from, to, line) => {
    expect(removalReport(text, sourceWith(from, to))).toContain(`inventory.txt:${line}\n`)
    expect(() => updated(text, sourceWith(from, to))).toThrow(line)
  })

  test('[FM2, FM3] a new field is reported with the command that appends it as a new line', () => {
    const source = sourceWith('view', 'view hint')
    expect(additionReport(text, source)).toMatch(/message: hint\n.*update\.ts/)
    const after = updated(text, source)
    expect(after).toBe(`${text}message: hint\n`)
    expect(updated(after, source)).toBe(after)
  })

  test('[FM4] the checksum covers the released lines, but not comments, line endings or later lines', () => {
    expect(releasedChecksum(text.replace('view', 'term'))).not.toBe(releasedChecksum(text))
    expect(releasedChecksum(`# Title\n${text}message: hint\n`.replaceAll('\n', '\r\n'))).toBe(
      releasedChecksum(text),
    )
  })
})
