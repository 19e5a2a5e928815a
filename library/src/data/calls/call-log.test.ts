import { IndefiniteError, Refused, Unavailable } from '@synod/cluster/client/errors.ts'
import { testEdge } from '@synod/cluster/node/gateway.fixture.ts'
import { Latencies } from '@synod/cluster/node/metrics/latencies.ts'
import { expect, test } from 'vitest'
import { CallLog } from './call-log.ts'

const url = 'http://127.0.0.1:3001/_synod'
const dashboard = { url: 'http://127.0.0.1:8000' }
const log = new CallLog({ edge: testEdge(), latencies: new Latencies(), dashboard, url: () => url })
const failing = (error: Error) =>
  log.run('seats.hold', 'a1', () => Promise.reject(error)).catch(found => found)

test.each([Unavailable, IndefiniteError])(
  '[AP13] %o ends with the command that shows what happened',
  async kind => {
    const shared = new kind('no majority')
    const errors = await Promise.all([failing(shared), failing(shared)])
    for (const error of errors) {
      expect(error).toBeInstanceOf(kind)
      expect(error.message).toMatch(
        new RegExp(
          `^no majority. To see why: ${dashboard.url}/traces/${error.trace} or .* trace ${error.trace} --url ${url}$`,
        ),
      )
    }
    expect(errors[0].trace).not.toBe(errors[1].trace)
  },
)

test('[AP13] other errors stay the same ones', async () => {
  for (const error of [new Error('sold'), new Refused('tooLarge', 0, 'no room')]) {
    expect(await failing(error)).toBe(error)
  }
})
