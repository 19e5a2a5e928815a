/** An application with slow functions and a failing job. As a program, it is a `connect` worker: `URL TOKEN`. */

import { setTimeout as delay } from 'node:timers/promises'
import type { App } from '../../library/src/application/application.ts'
import { actor, connect, job, mutation, query, serve } from '../../library/src/index.ts'

/** The functions take at least this long. A timer may fire slightly early. */
export const slowMs = 100
const work = () => delay(slowMs + 20)

export const Account = actor({
  type: 'accounts',
  state: () => ({ balance: 0 }),
  index: { balance: account => account.balance },
  on: { deposit: account => ++account.balance },
})

export const Mail = job({
  type: 'mails',
  maxAttempts: 1,
  async run(_: object, context) {
    await context.transaction('charge', tx => tx.get(Account, 'postage').deposit())
    throw new Error('the mail server is down')
  },
})

/** The names of the functions start with `host`. */
export async function useAccounts(app: App, host: 'member' | 'client'): Promise<void> {
  await Promise.all(Array.from({ length: 20 }, (_, at) => app.get(Account, `${host}-${at % 5}`).deposit()))
  await app.find(Account, 'balance', 4)
  await app.transaction(tx => work().then(() => tx.get(Account, host).deposit()), {
    name: `${host} checkout`,
  })
  const [report, pay] = [query({ run: work }), mutation({ run: work })]
  const api = { memberReport: report, memberPay: pay, clientReport: report, clientPay: pay }
  const server = serve(app, { api, authenticate: () => ({ user: 'ann' }) })
  const browser = server.client()
  await browser[`${host}Report`].read()
  await browser[`${host}Pay`]()
  browser.$close()
  server.close()
}

if (import.meta.main) {
  const [url = '', token] = process.argv.slice(2)
  const app = await connect({ urls: [url], token, actors: [Account], runs: [Mail], deadlineMs: 60_000 })
  await useAccounts(app, 'client')
  await app.start(Mail, {}, { key: 'welcome' })
  console.log('ready')
  process.stdin.resume().on('end', () => void app.close())
}
