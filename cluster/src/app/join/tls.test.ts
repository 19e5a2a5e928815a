import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:https'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { afterAll, expect, test } from 'vitest'
import { freeBasePort } from '../../launcher/ports.fixture.ts'
import { actor } from '../model/actors/definition.ts'
import { join } from './join.ts'
import type { Joined } from './member.ts'

const folder = mkdtempSync(inFolder(tmpdir(), 'synod-tls-'))
afterAll(() => rmSync(folder, { recursive: true }))

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })

/** A certificate for this machine, and its key. */
function certificate() {
  const [key, cert] = [inFolder(folder, 'key.pem'), inFolder(folder, 'cert.pem')]
  const options = '-x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=test'
  const names = ['-addext', 'subjectAltName=IP:127.0.0.1']
  execFileSync('openssl', ['req', ...options.split(' '), ...names, '-keyout', key, '-out', cert], {
    stdio: 'pipe',
  })
  return { key: readFileSync(key, 'utf8'), cert: readFileSync(cert, 'utf8') }
}

test('[MS22] members whose servers speak TLS reach each other with TLS', async () => {
  const own = certificate()
  const trusted = getCACertificates('default')
  setDefaultCACertificates([...trusted, own.cert])
  const base = await freeBasePort()
  const names = ['n1', 'n2', 'n3']
  const members = Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${base + at}`]))
  const servers: Server[] = []
  const apps: Joined[] = []
  try {
    for (const [at, name] of names.entries()) {
      const server = createServer(own)
      await once(server.listen(base + at, '127.0.0.1'), 'listening')
      servers.push(server)
      const options = { name, members, server, secret: 'a secret of the test' }
      apps.push(
        await join({ ...options, actors: [Counter], data: inFolder(folder, name), deadlineMs: 120_000 }),
      )
    }
    const counts: number[] = []
    for (const app of apps) counts.push(await app.get(Counter, 'a').add())
    expect(counts).toEqual([1, 2, 3])
  } finally {
    await Promise.all(apps.map(app => app.leave()))
    for (const server of servers) server.close()
    setDefaultCACertificates(trusted)
  }
})
