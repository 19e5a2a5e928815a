import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { apiReference, referencePage } from './api-reference.ts'
import { root } from './compile.ts'

const read = (file: string) => readFileSync(file, 'utf8')
const folders = ['library/src', 'cluster/src/client']
const sources = globSync(join(root, `{${folders}}/**/*.ts`))
  .filter(file => !/\.(test|fixture)\./.test(file))
  .map(read)
  .join('\n')
const page = read(referencePage)
const interfaceText = (name: string) =>
  new RegExp(`^export interface ${name}\\b.*?(^}|\\{}$)`, 'ms').exec(sources)?.[0] ?? ''

test('the library reference is current', () => {
  expect(page, 'run: node cli/packages/api-reference.ts').toBe(apiReference())
})

test.each(folders)('the library reference covers every export and option of %s', folder => {
  const index = read(join(root, folder, 'index.ts'))
  const names = (index.match(/^export (type )?\{[^}]*\}/gm) ?? []).join('').match(/\w+(?=,|\s*\})/g) ?? []
  expect(names).toContain('Transaction')
  for (const name of names) {
    expect(page).toMatch(new RegExp(`^### ${name}\\b|also exports .*\`${name}\``, 'm'))
    if (!/(Options|Definition)$/.test(name)) continue
    const own = interfaceText(name)
    const body = own.includes('extends WorkerOptions') ? own + interfaceText('WorkerOptions') : own
    const section = page.split('\n### ').find(text => text.startsWith(`${name}\n`))
    expect(section?.match(/(?<=^- `)\w+/gm), name).toEqual(
      body.match(/(?<=^ {2}readonly )\w+|(?<=^ {2})\w+(?=\()/gm),
    )
  }
})

test('the error reference covers every error and warning code', () => {
  const errors = read(join(referencePage, '../errors.md'))
  const variables = ['SYNOD_OPTIONS', 'SYNOD_SECRET_FILE', 'SYNOD_ACCEPTED_SECRET_FILE']
  const codes = (sources.match(/(?<=')SYNOD_\w+/g) ?? []).filter(name => !variables.includes(name))
  expect(codes).toContain('SYNOD_UNAVAILABLE')
  expect(codes.filter(code => !errors.includes(`\`${code}\``))).toEqual([])
})
