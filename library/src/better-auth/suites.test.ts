/** Better Auth's own test suites for adapters, on a member. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as suites from '@better-auth/test-utils/adapter'
import { type Actor, join } from '../index.ts'
import { authActors, synodAdapter } from './index.ts'

const data = mkdtempSync(`${tmpdir()}/synod-better-auth-`)
let actors: readonly Actor[] = authActors()
let app = await join({ actors, data })

const { execute } = await suites.testAdapter({
  async adapter(options) {
    const needed = authActors(options)
    // The suites change the schema between tests. Another `join` replaces the definitions, as after a hot reload.
    if (needed.some(actor => !actors.includes(actor))) {
      actors = needed
      app = await join({ actors, data })
    }
    return synodAdapter(app)
  },
  runMigrations: () => undefined,
  tests: [
    suites.normalTestSuite(),
    suites.transactionsTestSuite(),
    suites.authFlowTestSuite(),
    suites.caseInsensitiveTestSuite(),
    suites.joinsTestSuite(),
    suites.numberIdTestSuite(),
    suites.uuidTestSuite(),
  ],
  async onFinish() {
    await app.leave()
    rmSync(data, { recursive: true })
  },
})
execute()
