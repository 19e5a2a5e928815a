import type { GroupRow } from '@synod/cluster/node/admin/admin.ts'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { NodeAnswer } from '../admin-client/ask-nodes.ts'
import { fakeNode } from './program.fixture.ts'
import { whenStuck, whyStuck } from './stuck.ts'

const row = (node: string, role: string) => ({ group: 'kv.0', node, role, chosen: 1, applied: 1 })
const tells = (id: string, role: string) =>
  ({ id, url: '', answer: [row(id, role)] }) as unknown as NodeAnswer<readonly GroupRow[]>
const silent = (id: string): NodeAnswer<readonly GroupRow[]> => ({ id, url: '', problem: 'killed' })

test.each<[string, NodeAnswer<readonly GroupRow[]>[], string | undefined]>([
  ['all is well', [tells('n1', 'leader'), tells('n2', 'follower')], undefined],
  ['one of three is away', [silent('n1'), tells('n2', 'leader'), tells('n3', 'follower')], undefined],
  // It led before, and has not noticed yet that nobody follows.
  [
    'two of three are away',
    [silent('n1'), tells('n2', 'leader'), silent('n3')],
    'no majority: n1, n3 do not respond',
  ],
  [
    'nobody leads',
    [tells('n1', 'follower'), tells('n2', 'follower'), tells('n3', 'follower')],
    'no leader for kv.0',
  ],
  [
    'nobody leads yet',
    [silent('n1'), tells('n2', 'follower'), tells('n3', 'follower')],
    'no leader for kv.0: n1 does not respond',
  ],
])('%s', (_, responses, why) => expect(whyStuck(responses)).toBe(why))

/** Watches a node that reports one of the roles in each poll. A poll takes 1 s on a mocked clock, and the limit is 3 s. */
async function watch(roles: readonly string[]): Promise<void> {
  const ended = new AbortController()
  const polls = (): number => node.asked.length
  const node = await fakeNode({
    get 'GET /admin/groups'(): unknown {
      if (polls() > roles.length) ended.abort()
      return [row('n1', roles[polls() - 1] ?? 'follower')]
    },
  })
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => polls() * 1_000)
  onTestFinished(() => {
    clock.mockRestore()
    node.close()
  })
  const found = { nodes: [{ id: 'n1', url: node.url }], launcher: undefined, token: undefined }
  await whenStuck(found, ended.signal, { pollMs: 1, giveUpMs: 3_000 })
}

test('a problem that lasts for the time limit is a failure', async () => {
  await expect(watch(['leader', 'follower', 'follower', 'follower'])).rejects.toThrow('no leader for kv.0')
})

test('a problem that clears is not a failure, and restarts the time limit', async () => {
  await expect(watch(['follower', 'follower', 'leader', 'follower', 'follower'])).resolves.toBeUndefined()
})
