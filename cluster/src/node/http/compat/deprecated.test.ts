import { expect, test } from 'vitest'
import { adminsOnly, denyTraces } from './deprecated.ts'

test.each([
  [undefined, 401, 401],
  ['Bearer wrong', 401, 401],
  ['Bearer client', 401, undefined],
  ['Bearer operator', undefined, undefined],
])(
  'a local caller with authorization %s: adminsOnly gives %s, denyTraces %s',
  (authorization, admin, traces) => {
    const headers = { host: '127.0.0.1', authorization }
    const caller = { method: 'GET', path: '/', remoteAddress: '127.0.0.1', headers }
    expect(adminsOnly('operator')(caller)?.status).toBe(admin)
    expect(denyTraces(caller, { admin: 'operator', access: 'client' })?.status).toBe(traces)
  },
)
