/** The short form of `node test/chaos/bytes.ts`: bytes that no node should get. */
import { expect, test } from 'vitest'
import { besiege } from '../chaos/bytes/besiege.ts'
import { testSeed } from '../seed.ts'

const frames = 2_000

test('[MS6, MS9] damaged frames, unauthorised peers, silence: nodes go on, links close with their codes', async () => {
  const said: string[] = []
  const seed = testSeed
  const failures = await besiege({ frames, seed, idle: 200, rounds: 2 }, line => said.push(line))
  expect(failures, `seed ${seed}\n${said.join('\n')}`).toEqual([])
})
