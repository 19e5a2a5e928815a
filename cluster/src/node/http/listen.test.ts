import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { performance } from 'node:perf_hooks'
import { describe, expect, onTestFinished, test } from 'vitest'
import { Failure } from '../../process/failure.ts'
import { clusterFolderIn, isStandaloneDashboard, portHolder } from '../../process/port-holder.ts'
import { explainListen, listen, listenWide } from './listen.ts'

const withCode = (code: string) => Object.assign(new Error(code), { code })
const host = '127.0.0.1'

describe('a port that is in use', () => {
  test.each([
    ['for one socket', listen],
    ['for several', listenWide],
  ])('is explained with the process that holds it, and what to do: %s', async (_, by) => {
    const first = createServer()
    const close = await by(first, host, 0)
    const { port } = first.address() as AddressInfo
    for (const second of [listen, listenWide]) {
      const failure = await second(createServer(), host, port).catch((error: unknown) => error)
      expect(failure).toBeInstanceOf(Failure)
      const who = process.platform === 'linux' ? `by process ${process.pid}: ` : 'by another process'
      expect((failure as Failure).message).toContain(`port ${port} is taken ${who}`)
      expect((failure as Failure).message).toContain('stop that process, or choose another port with --port')
    }
    close?.()
    await new Promise(resolve => first.close(resolve))
    expect(portHolder(port)).toBeUndefined()
  })

  test.each([
    ['EADDRNOTAVAIL', 'cannot listen on 10.0.0.9:80: this machine has no address 10.0.0.9'],
    [
      'EACCES',
      'cannot listen on 10.0.0.9:80: this user may not use port 80; choose a port above 1023 with --port',
    ],
    ['EOTHER', 'cannot listen on 10.0.0.9:80: EOTHER'],
  ])('%s is explained', (code, message) => {
    expect(explainListen(withCode(code), '10.0.0.9', 80)).toBe(message)
  })
})

// On other systems, a port has one socket.
describe.runIf(process.platform === 'linux')('several sockets on a port', () => {
  test('accept many clients that connect at once, several in one turn of the event loop', async () => {
    const server = createServer((_, response) => response.end('here'))
    const close = await listenWide(server, host, 0)
    const { port } = server.address() as AddressInfo
    const dialling = 400
    const inTurn = new Map<number, number>()
    const accepted = new Promise(resolve => {
      let count = 0
      server.on('connection', () => {
        inTurn.set(turn(), (inTurn.get(turn()) ?? 0) + 1)
        if (++count === dialling) resolve(undefined)
      })
    })
    const clients = Array.from({ length: dialling }, () => connect(port, host))
    await accepted
    // A single socket accepts one per turn. The total number of turns depends on how fast the kernel lets the clients
    // connect.
    expect(Math.max(...inTurn.values())).toBeGreaterThan(4)
    expect(await (await fetch(`http://${host}:${port}`)).text()).toBe('here')
    close()
    await ended(server, clients)
  })
})

function turn(): number {
  return performance.nodeTiming.uvMetricsInfo.loopCount
}

async function ended(server: ReturnType<typeof createServer>, clients: readonly Socket[]): Promise<void> {
  const closed = new Promise(resolve => server.close(resolve))
  for (const client of clients) client.destroy()
  server.closeAllConnections()
  await closed
}

test.each([
  ['/p/node /p/cluster/src/launcher/main.ts /data/my shop', '/data/my shop'],
  ['/p/node --max-x /p/cluster/src/node/main.ts /data/shop/n2/node.yaml', '/data/shop'],
  ['node /p/cluster/src/launcher/main.js /data/shop', '/data/shop'],
  ['node /p/cluster/src/node/main.js /data/shop/n2/node.yaml --begin', '/data/shop'],
  ['python3 -m http.server 8000', undefined],
])('%j is the cluster on %s', (command, folder) => {
  expect(clusterFolderIn(command)).toBe(folder)
})

test.each([
  ['{}', true],
  ['{"launcher":"http://127.0.0.1:1"}', false],
  ['', false],
])('a dashboard with the settings %j is standalone: %s', (settings, expected) => {
  const data = mkdtempSync(join(tmpdir(), 'synod-listen-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  mkdirSync(join(data, 'dashboard'))
  const file = join(data, 'dashboard', 'dashboard.json')
  writeFileSync(file, settings)
  expect(isStandaloneDashboard(`node /app/main.js ${file}`)).toBe(expected)
})
