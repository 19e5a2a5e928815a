/** The README and the manual's index agree with the pages that they summarize. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const root = join(import.meta.dirname, '..', '..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')

const [, summary = ''] = /## Performance(.*?)\n## /s.exec(read('README.md')) ?? []
const tables = read('docs/reference/performance.md').match(/(?:^\|.*\n)+/gm) ?? []
const figuresIn = (text: string): string[] => text.match(/\d[\d,.]*(?:\/s| ms)/g) ?? []

test("each row of the README's figures is a row of the performance page, and so from one run", () => {
  // The second to fourth cells: both rates, and their ratio.
  const comparisonsIn = (text: string) =>
    (text.match(/^\|.*\d\/s.*/gm) ?? []).map(row =>
      row
        .split('|', 5)
        .slice(2)
        .join(' ')
        .match(/[*\d][*\d,.]*/g),
    )
  const published = tables.flatMap(comparisonsIn)
  expect(comparisonsIn(summary).length).toBeGreaterThanOrEqual(8)
  for (const comparison of comparisonsIn(summary)) expect(published).toContainEqual(comparison)
})

test('the README counts the throughput comparisons that Synod loses', () => {
  const comparisons = tables.flatMap(table => {
    const [header, ...rows] = table.split('\n')
    return rows.filter(row => /\d\/s/.test(row) && /PostgreSQL|pg-boss|BullMQ|etcd/.test(header + row))
  })
  const losses = comparisons.filter(row => {
    const [synod = 0, other = 0] = figuresIn(row).map(rate => Number.parseFloat(rate.replaceAll(',', '')))
    return synod < other
  })
  expect(summary).toContain(`slower in ${losses.length} of the ${comparisons.length} throughput comparisons`)
})

test('the first screen of the README names the roles and the four uses', () => {
  const [firstScreen = ''] = read('README.md').split('<picture>')
  const roles = ['acceptor', 'proposer', 'learner', 'shard', 'coordinator', 'quorum replica']
  const uses = ['pnpm cluster start', 'dashboard', 'OpenTelemetry', 'Jaeger', 'Playwright']
  expect([...roles, ...uses].filter(term => !firstScreen.includes(term))).toEqual([])
})

test('the index links to every page of the manual', () => {
  const pages = globSync('{tutorial,how-to,reference,explanation}/*.md', { cwd: join(root, 'docs') })
  expect(pages).toContain('explanation/guarantees.md')
  const index = read('docs/README.md')
  expect(pages.filter(page => !index.includes(`(${page})`))).toEqual([])
})
