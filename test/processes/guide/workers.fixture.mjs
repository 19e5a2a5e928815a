// Four workers join with one new folder at the same time. Prints the outcome of each.
import cluster from 'node:cluster'
import { once } from 'node:events'
import { join } from 'synod'
import { Account } from './accounts.ts'

if (cluster.isPrimary) {
  const workers = Array.from({ length: 4 }, () => cluster.fork())
  const messages = () => Promise.all(workers.map(worker => once(worker, 'message')))
  await messages()
  for (const worker of workers) worker.send('join')
  console.log((await messages()).map(([outcome]) => outcome).join('\n'))
  for (const worker of workers) worker.kill()
} else {
  process.send('loaded')
  await once(process, 'message')
  const outcome = await join({ actors: [Account], data: 'data/workers', deadlineMs: 60_000 }).then(
    app => app.get(Account, 'ann').add({ amount: 100 }),
    error => error.message,
  )
  process.send(outcome)
}
