/** Runs the commands of the README as a newcomer does: through `npx -y pnpm`. */
import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { root, typed } from './newcomer.fixture.ts'

test('the Node of these tests cannot run TypeScript', async () => {
  expect((await typed('node cli/src/main.ts')).err).toContain('Unknown file extension ".ts"')
})

test.each([['.'], ['docs'], ['cluster/src']])(
  'in %s a refusal is its message alone, and keeps its exit code',
  async folder => {
    expect(await typed('npx -y pnpm cluster strat', folder)).toEqual({
      code: 2,
      out: '',
      err: 'unknown command "strat"; did you mean "start"?\n',
    })
  },
)

test('engines are checked against the Node that the project brings', () => {
  const { devDependencies } = JSON.parse(readFileSync(join(root, 'test', 'package.json'), 'utf8'))
  const settings = readFileSync(join(root, 'pnpm-workspace.yaml'), 'utf8')
  expect(settings).toContain(`\nnodeVersion: ${devDependencies.node}\n`)
})

test('one version of pnpm is pinned everywhere, and npx runs it without a registry', async () => {
  const read = (file: string) => readFileSync(join(root, file), 'utf8')
  const version = JSON.parse(read('test/package.json')).devDependencies.pnpm
  expect(read('deploy/Dockerfile')).toContain(`\nARG PNPM=pnpm@${version}\n`)
  const { out } = await typed('npx --offline -y pnpm exec printenv npm_execpath')
  expect(out).toContain(join(root, 'node_modules', '.pnpm', `pnpm@${version}`))
})

test('commands are executable as they are committed: an installation that makes them so would change the clone', () => {
  const { bin } = JSON.parse(readFileSync(join(root, 'cli', 'package.json'), 'utf8'))
  for (const file of Object.values<string>(bin)) {
    const path = join(root, 'cli', file)
    expect([file, statSync(path).mode & 0o111]).toEqual([file, 0o111])
    expect(readFileSync(path, 'utf8')).toMatch(/^#!\/usr\/bin\/env node\n/)
  }
})
