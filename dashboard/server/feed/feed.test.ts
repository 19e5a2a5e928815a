import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { Cluster } from '../cluster/cluster.ts'
import { sourcesOf } from '../sources.ts'
import { feedLimits, ViewFeed } from './feed.ts'

test('a page that watches as many views as it may can ask again for one of them', async () => {
  const server = createServer()
  const sources = sourcesOf(new Cluster({ launcher: undefined, nodes: [] }, () => 'token'))
  new ViewFeed(() => sources).serve(server)
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const page = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`)
  onTestFinished(() => {
    page.terminate()
    server.close()
  })
  await new Promise(resolve => page.once('open', resolve))
  const watch = (id: number) => page.send(JSON.stringify({ watch: id, view: 'load' }))
  const ended = new Promise<string>(resolve => page.once('close', (_, reason) => resolve(String(reason))))
  const last = new Promise<string>(resolve => {
    let heard = 0
    page.on('message', data => {
      if ('value' in JSON.parse(String(data)) && ++heard > feedLimits.watches) resolve(String(data))
    })
  })
  for (let id = 1; id <= feedLimits.watches; id++) watch(id)
  watch(7)
  expect(await Promise.race([last, ended])).toContain('"id":7')
  watch(feedLimits.watches + 1)
  expect(await ended).toBe(`a connection can watch at most ${feedLimits.watches} views`)
})
