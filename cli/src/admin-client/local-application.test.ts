import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { leaveToken } from '@synod/cluster/process/port-token.ts'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { localApplicationUrls } from './local-application.ts'

let home = ''
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'synod-home-'))
  vi.stubEnv('HOME', home)
  for (const project of ['shop', 'blog']) {
    mkdirSync(join(home, project))
    writeFileSync(join(home, project, 'package.json'), '{}')
  }
  onTestFinished(() => {
    vi.unstubAllEnvs()
    rmSync(home, { recursive: true })
  })
})

function publish(port: number, token: string, folder: string): string {
  const url = `http://127.0.0.1:${port}/_synod`
  onTestFinished(
    leaveToken({ address: '127.0.0.1', port }, token, expect.unreachable, undefined, {
      url,
      cwd: join(home, folder),
    }),
  )
  return url
}

test('every folder of a project finds its members, and no others', () => {
  const members = [publish(1, 'a', 'shop'), publish(2, 'a', 'shop/dist')]
  publish(3, 'b', 'blog')
  expect(localApplicationUrls(join(home, 'shop/src'))).toEqual(members)
})

test('without exactly one application, the error lists the choices', () => {
  const find = (): string[] => localApplicationUrls(join(home, 'shop'))
  expect(find).toThrow('no application is running')
  const other = publish(3, 'c', 'blog')
  expect(find).toThrow(`--nodes ${other}`)
  publish(1, 'a', 'shop')
  publish(2, 'b', 'shop')
  expect(find).toThrow(/several applications.*\n.*:1\/.*\n.*:2\/.*$/)
})
