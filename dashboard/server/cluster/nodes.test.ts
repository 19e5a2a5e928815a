import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { Nodes } from './nodes.ts'

test('a node that is alone is asked where it has answered, whatever address it tells', async () => {
  const status = {
    cluster: 'app',
    ready: true,
    pid: 7,
    nodes: [{ id: 'n1', url: 'http://127.0.0.1:1/_synod' }],
  }
  const server = createServer((_, response) => {
    response.setHeader('content-type', 'application/json').end(JSON.stringify(status))
  })
  onTestFinished(() => {
    server.close()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/_synod`
  expect(await new Nodes([{ id: 'an address', url }], () => 'token').members()).toEqual([{ id: 'n1', url }])
})
