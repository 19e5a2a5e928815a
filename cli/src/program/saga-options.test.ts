import { applicableCommands, type RunDetails } from '@synod/cluster/node/admin/saga-messages.ts'
import { runRoutes } from '@synod/cluster/node/admin/sagas.ts'
import { Impossible, workflow } from '@synod/library'
import { play } from '@synod/library/data/timers/cluster.fixture.ts'
import { attachAdmin } from '@synod/library/hosts/join/admin.ts'
import { expect, onTestFinished, test, vi } from 'vitest'
import { cluster, fakeNode } from './program.fixture.ts'

const id = { type: 'orders', key: '7' }
const details = { ...id, state: 'running', steps: [] }

async function send(command: string, flags: readonly string[], response: object) {
  const node = await fakeNode({
    'GET /admin/sagas/status': details,
    [`POST /admin/sagas/${command}`]: response,
  })
  onTestFinished(() => void node.close())
  const result = await cluster('saga', command, 'orders', '7', ...flags, '--url', node.url)
  return { ...result, bodies: node.bodies.map(body => JSON.parse(body)) }
}

test.each([
  ['restart', ['--from', 'check', '--from', 'poll#3'], { from: ['check', 'poll#3'] }],
  ['cancel', ['--force'], { force: true }],
  ['skip', ['--step', 'charge#1'], { steps: ['charge#1'] }],
])(
  'saga %s sends its option only if given, and reports a node that rejects it',
  async (command, flags, options) => {
    expect((await send(command, [], details)).bodies).toEqual([id])
    const problem = { type: 'urn:synod:problem:bad-request', status: 400, detail: 'body: unknown key' }
    expect(await send(command, flags, problem)).toMatchObject({
      code: 2,
      err: expect.stringContaining('body: unknown key'),
      bodies: [{ ...id, ...options }],
    })
  },
)

test('the routes log the options of a command, and pass them on', async () => {
  const [log, execute] = [vi.fn(), vi.fn(async () => details)]
  const routes = runRoutes({ log, sagas: () => ({ status: async () => details, execute }) as never })
  for (const [command, options] of Object.entries({
    restart: { from: ['check'] },
    cancel: { force: true },
    skip: { steps: ['charge#1'] },
  })) {
    const body = { ...id, ...options }
    const headers = { 'content-type': 'application/json' }
    await routes.request(`/${command}`, { method: 'POST', headers, body: JSON.stringify(body) })
    expect(execute).toHaveBeenLastCalledWith(command, body)
    expect(log.mock.lastCall?.[2]).toMatchObject(options)
  }
})

test('[WF14, WF20] an operator repeats a step, and abandons a cleanup that has parked', () => {
  let stock = 0
  const Order = workflow({
    type: 'orders',
    async run(ctx, _args: object) {
      if ((await ctx.step('check', () => stock++)) === 0) throw new Impossible('out of stock')
      await ctx.receive('paid').finally(() => JSON.parse('{'))
    },
  })
  return play(
    async ({ app, jump }) => {
      const attach = vi.fn()
      attachAdmin({ attach } as never, app)
      const execute = async (command: string, options?: object): Promise<RunDetails> => {
        await attach.mock.lastCall?.[0].sagas.execute(command, { ...id, ...options })
        await jump(0)
        return (await app.sagas.status(Order, id.key)) as RunDetails
      }
      await expect(app.run(Order, id.key, {})).rejects.toThrow('out of stock')
      await jump(0)
      expect(await execute('restart', { from: ['check'] })).toMatchObject({ state: 'waiting' })
      const parked = await execute('cancel')
      expect([parked.isCleaningUp, applicableCommands(parked)]).toEqual([true, ['retry', 'cancel']])
      expect(await execute('cancel', { force: true })).toMatchObject({ state: 'compensated' })
    },
    { runs: [Order] },
  )
})
