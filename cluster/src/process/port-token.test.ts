import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { leaveToken, serverAt } from './port-token.ts'

let home: string
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'synod-home-'))
  vi.stubEnv('HOME', home)
})
afterEach(() => {
  vi.unstubAllEnvs()
  rmSync(home, { recursive: true, force: true })
})
const refuse = (reason: string) => expect.unreachable(reason)
const modeOf = (...path: string[]) => statSync(join(home, '.synod', 'ports', ...path)).mode & 0o777

test('[ND12] commands of the same user find the token of a port, until its server ends', () => {
  const remove = leaveToken({ address: '127.0.0.1', port: 8001 }, 'secret', refuse)
  expect(serverAt(8001)?.token).toBe('secret')
  expect(serverAt(8002)?.token).toBeUndefined()
  expect([modeOf(), modeOf('8001')]).toEqual([0o700, 0o600])
  remove()
  expect(serverAt(8001)?.token).toBeUndefined()
})

test('[ND12] a process that was killed leaves a file that no longer counts, and the next one replaces it', async () => {
  const module = join(import.meta.dirname, 'port-token.ts')
  const code = `import { leaveToken } from ${JSON.stringify(module)}; leaveToken({ address: '127.0.0.1', port: 8001 }, 'old', console.error); console.log(1); setInterval(() => 0, 1000)`
  const child = spawn(process.execPath, ['--input-type=module', '-e', code], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  await once(child.stdout, 'data')
  expect(serverAt(8001)?.token).toBe('old')
  child.kill('SIGKILL')
  await once(child, 'close')
  expect(existsSync(join(home, '.synod', 'ports', '8001'))).toBe(true)
  expect(serverAt(8001)?.token).toBeUndefined()
  leaveToken({ address: '127.0.0.1', port: 8001 }, 'new', refuse)()
  expect(existsSync(join(home, '.synod', 'ports', '8001'))).toBe(false)
})

test('[ND12] a server without a home folder works, and says what commands need', () => {
  writeFileSync(join(home, '.synod'), '')
  const told: string[] = []
  leaveToken({ address: '127.0.0.1', port: 8001 }, 'secret', reason => told.push(reason))()
  expect(told).toEqual([expect.stringContaining('need --secret-file')])
})
