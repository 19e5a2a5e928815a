import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { compileRelay, DelayedNetwork } from './network.ts'

test.runIf(process.platform === 'linux')(
  'the relay delivers concurrent streams intact, and closes a connection without a target',
  async () => {
    const folder = await mkdtemp(join(tmpdir(), 'synod-relay-'))
    onTestFinished(() => rm(folder, { recursive: true }))
    const [listen, target] = [join(folder, 'listen'), join(folder, 'target')]
    const network = new DelayedNetwork(await compileRelay(folder), 1)
    await network.forward([[listen, target]])
    onTestFinished(async () => void (await network.close()))
    expect(await buffer(connect(listen))).toHaveLength(0)

    const echo = createServer({ allowHalfOpen: true }, socket => socket.pipe(socket)).listen(target)
    onTestFinished(() => void echo.close())
    await once(echo, 'listening')
    // These exceed the socket buffers, so the relay must resume partial writes.
    const streams = [randomBytes(4_000_000), randomBytes(4_000_000)]
    const intact = streams.map(async sent => sent.equals(await buffer(connect(listen).end(sent))))
    expect(await Promise.all(intact)).toEqual([true, true])
  },
)
