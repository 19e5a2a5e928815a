import { expect, test } from 'vitest'
import { runnersAbove } from './package-runner.ts'

/** The runners among the processes above a command. The last one is its parent. */
function among(...commands: readonly string[]): number[] {
  const found = runnersAbove(
    commands.length,
    pid => pid - 1,
    pid => commands[pid - 1] ?? '',
  )
  return found.map(({ pid }) => pid)
}

test('a command belongs to its package runners, and to the shells between them', () => {
  const npx = ['npm exec pnpm cluster start', "sh -c 'pnpm' cluster start", 'pnpm cluster start']
  expect(among('/sbin/init', '-bash', ...npx)).toEqual([5, 4, 3])
  expect(among('npm start', 'sh -c synod start')).toEqual([2, 1])
  expect(among('node /usr/lib/node_modules/pnpm/bin/pnpm.cjs cluster start')).toEqual([1])
})

test('a command may outlive shells, services, and the script that left it in the background', () => {
  expect(among('/usr/lib/systemd/systemd --system')).toEqual([])
  expect(among('-bash', 'bash -c ./start.sh', '/bin/sh ./start.sh')).toEqual([])
  expect(among('npm run dev', 'sh -c synod start & next dev')).toEqual([])
  expect(among('npm run dev', 'node server.js')).toEqual([])
  expect(among('npm run dev', 'sh -c build && synod start 2>&1')).toEqual([2, 1])
})
