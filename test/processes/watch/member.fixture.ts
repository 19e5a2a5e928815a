/** A member that runs no code, for tests whose program is a client. It runs in the test's process until the test ends. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { onTestFinished } from 'vitest'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { adminToken } from '../../../cluster/src/node/http/auth/access.ts'
import { job, join } from '../../../library/src/index.ts'

/** Without a definition, the member would park a run that waits for a slow build. */
const runs = [job({ type: 'receipts', run: () => Promise.reject(new Error('the member is no worker')) })]

/** Resolves to the options of `connect`. */
export async function startMember(data: string): Promise<{ urls: string[]; token: string }> {
  const [server, port, secret] = [createServer(), await freeBasePort(), 'the secret of this test']
  const app = await join({ actors: [], runs, data, server, secret, worker: false, deadlineMs: 60_000 })
  onTestFinished(async () => {
    server.close()
    await app.leave()
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return { urls: [`http://127.0.0.1:${port}`], token: adminToken(secret) }
}
