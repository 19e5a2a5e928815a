/** A running application moves between plaintext, mutual TLS and HTTPS servers, one member at a time. */
import { createServer } from 'node:http'
import { createServer as createHttpsServer } from 'node:https'
import { expect, test } from 'vitest'
import { threeLevels, writeTlsFiles } from '../../cluster/src/config/tls.fixture.ts'
import { Counter, members } from '../../library/src/hosts/join/tls.fixture.ts'
import type { Joined } from '../../library/src/index.ts'

test('every member serves calls after each restart of a rolling move', async () => {
  const [mesh, web] = [threeLevels(), threeLevels({ leaf: { extension: 'extendedKeyUsage=serverAuth' } })]
  const files = writeTlsFiles({ ...mesh.leaf, ca: mesh.issuer.cert })
  const { start } = await members(3)
  const apps = new Map<number, Joined>()
  let count = 0
  const callAll = async (): Promise<void> => {
    for (const app of apps.values()) expect(await app.get(Counter, 'a').add()).toBe(++count)
  }
  // The directory stores the address of the fourth member, with its scheme.
  for (const n of [1, 2, 3, 4]) apps.set(n, await start(n, createServer()))
  await callAll()
  for (const [scheme, mode] of [
    ['http', 'allow'],
    ['http', 'prefer'],
    ['http', 'require'],
    ['https', 'require'],
    ['https', 'prefer'],
    ['https', 'allow'],
    ['https', undefined],
  ] as const) {
    for (const n of apps.keys()) {
      const [server, ca] = scheme === 'http' ? [createServer()] : [createHttpsServer(web.files), web.files.ca]
      apps.set(n, await start(n, server, { ca, tls: mode && { ...files, mode } }))
      await callAll()
    }
  }
})
