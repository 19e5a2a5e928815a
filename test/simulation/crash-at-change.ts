/**
 * Crashes nodes just after one of their replicas has gone on under other members. The state is handed over within
 * milliseconds, which a crash at a random time almost never meets.
 */
import type { Observed } from './observed.ts'
import type { Run } from './suite.ts'

export function crashAtChanges(run: Run, observed: Observed, untilMs: number): void {
  const { sim } = run
  const random = run.random.fork('crashes at changes')
  const chance = random.pick([0, 0.2, 0.5])
  if (chance === 0 || !run.has('crash')) return
  observed.onSuccession = node => {
    if (!random.chance(chance)) return
    sim.after(random.between(0, 15), () => {
      if (sim.now > untilMs || sim.status(node) !== 'running') return
      sim.crash(node)
      sim.restart(node)
    })
  }
}
