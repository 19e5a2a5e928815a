import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { clusterCommand, clusterLine, pnpmIn, quoted, synodIn } from './command.ts'

const installedIn = (folder: string) => (path: string) => path === `${folder}/pnpm`
const cache = '/home/u/.npm/_npx/ab12/node_modules'

test.each([
  ['installed', '/usr/bin/pnpm', '/usr/bin:/bin', '/usr/bin', 'pnpm'],
  ['installed, and started by node', undefined, '/usr/bin:/bin', '/usr/bin', 'pnpm'],
  ['installed, and started by npx', `${cache}/pnpm/bin/pnpm.cjs`, '/usr/bin', '/usr/bin', 'npx -y pnpm'],
  ['only what npx brought', undefined, `${cache}/.bin:/bin`, `${cache}/.bin`, 'npx -y pnpm'],
  ['only in the project', undefined, '/app/node_modules/.bin:/bin', '/app/node_modules/.bin', 'npx -y pnpm'],
  ['nowhere', undefined, '', '/usr/bin', 'npx -y pnpm'],
])('pnpm is %s', (_, npm_execpath, PATH, folder, command) => {
  expect(pnpmIn({ npm_execpath, PATH }, installedIn(folder))).toBe(command)
})

test.each(["it's a folder", '$HOME', '~', 'a;b', '', '"', 'ä b', "''", 'a\\b'])(
  'the shell reads %j as intended',
  word => {
    expect(execFileSync('sh', ['-c', `printf %s ${quoted(word)}`], { encoding: 'utf8' })).toBe(word)
  },
)

test('words that need no quotes get none', () => {
  const words = ['stop', '--data', '/tmp/shop-1/n.x', '--url', 'http://127.0.0.1:8000']
  expect(clusterLine(...words)).toBe(`${clusterCommand} ${words.join(' ')}`)
})

test.each([
  ['installed for all', '/usr/bin', '/usr/bin', 'synod'],
  [
    'installed in a project, and started by npx',
    '/home/u/app/node_modules/.bin:/bin',
    '/home/u/app/node_modules/.bin',
    'npx --no-install synod',
  ],
])('synod is %s', (_, PATH, folder, command) => {
  expect(synodIn({ PATH }, path => path === `${folder}/synod`)).toBe(command)
})
