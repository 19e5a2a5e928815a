import { expect, onTestFinished, test } from 'vitest'
import { fakeNode } from '../program/program.fixture.ts'
import { drainNode } from './drain-node.ts'

const unconfirmed = {
  status: 504,
  type: 'urn:synod:problem:outcome-unknown',
  detail: 'the directory lost its leader; the change may have taken effect',
}

/** The node gives these responses to successive drain requests, and then repeats the last one. */
async function drainWith(...responses: readonly object[]) {
  const node: Awaited<ReturnType<typeof fakeNode>> = await fakeNode({
    get 'POST /admin/nodes'() {
      return responses[node.asked.length - 1] ?? responses.at(-1)
    },
    'GET /admin/plan': { next: null, isQuiet: true },
    'GET /admin/map': { groups: {} },
  })
  onTestFinished(() => void node.close())
  const found = { nodes: [{ id: 'n1', url: node.url }], launcher: undefined, token: undefined }
  return drainNode(found, 'n2', () => undefined)
}

test('a drain continues after an unconfirmed request', async () => {
  await expect(drainWith(unconfirmed, {})).resolves.toEqual({ groups: {} })
})

test('a drain that is never confirmed reports an unknown outcome', async () => {
  const unavailable = { status: 503, type: 'urn:synod:problem:unavailable', detail: 'no leader' }
  await expect(drainWith(unconfirmed, unavailable)).rejects.toThrow('may have taken effect')
})

test('a rejected drain is not retried', async () => {
  await expect(drainWith({ status: 409, detail: 'too few nodes' }, {})).rejects.toThrow('too few nodes')
})
