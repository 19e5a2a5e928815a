/** Members and clients in virtual time, with accounts between which money moves. */
import { type Application as Outside, Simulation } from '@synod/runtime/simulation'
import type { Application } from '../../application/application.ts'
import { immortal, nodesFor, Process, type ProcessOptions } from '../../hosts/simulation/process.ts'
import { actor } from '../model/actors/definition.ts'

export const Account = actor({
  type: 'accounts',
  state: () => ({ balance: 0, note: '' }),
  index: { balance: account => account.balance },
  on: {
    add(account, by: number) {
      account.balance += by
    },
    set: (account, fields: { balance?: number; note?: string }) => void Object.assign(account, fields),
  },
})

export function accountWith(changes: object): typeof Account {
  return actor({ ...Account.definition, ...changes } as never) as unknown as typeof Account
}

export interface Deployment {
  readonly sim: Simulation
  readonly environment: Outside
  readonly members: readonly [Application, Application, ...Application[]]
  connect(code?: Partial<ProcessOptions>): Application
}

export function deploy(
  options: Partial<ProcessOptions>,
  program: (deployment: Deployment) => Promise<void>,
): Promise<void> {
  const sim = new Simulation({ seed: 1, nodes: nodesFor(options.replicas) })
  return sim.play(environment => {
    const code = { actors: [Account], clients: 1, ...options }
    const processes = sim.nodes.map(node => new Process({ sim, node, environment, asleepMs: () => 0 }, code))
    const connect: Deployment['connect'] = own =>
      (processes[0] as Process).connect(processes, immortal, () => false, {
        actors: [Account],
        worker: false,
        ...own,
      })
    const members = processes.map(({ application }) => application) as unknown as Deployment['members']
    return program({ sim, environment, members, connect })
  })
}

/** Each account gets a balance of 1. */
export async function open(app: Application, keys: readonly string[], note = ''): Promise<void> {
  const step = note === '' ? 300 : 1
  for (let from = 0; from < keys.length; from += step)
    await app.transaction(tx =>
      Promise.all(keys.slice(from, from + step).map(key => tx.get(Account, key).set({ balance: 1, note }))),
    )
}

export function transfer(app: Application, from: string, to: string): Promise<void> {
  return app.transaction(async tx => {
    await tx.get(Account, from).add(-1)
    await tx.get(Account, to).add(1)
  })
}

export function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${prefix}${1_000 + at}`)
}
