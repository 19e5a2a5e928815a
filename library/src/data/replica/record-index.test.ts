import { expect, test } from 'vitest'
import { mutation, ResultExpired } from '../../index.ts'
import { playLive, sleep } from '../../live/live.fixture.ts'

const large = async () => 'x'.repeat(2_000)

test('[IK3] a new result with a short retention does not protect older ones', () =>
  playLive(
    { large: mutation({ run: large }) },
    async ({ apps: [app], connect }) => {
      await app.once('old', large)
      await sleep(62_000)
      await connect()[0].large()
      await sleep(3_000)
      await expect(app.once('old', large)).rejects.toThrow(ResultExpired)
    },
    { idempotency: { maxResultBytes: 3_000 } },
  ))
