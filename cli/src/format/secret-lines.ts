/** The lines of `synod status` about a rotation of the cluster secret. */
import type { SecretStatus } from '@synod/cluster/node/secret-rotation.ts'

/** Empty if the secret was never rotated. */
export function secretLines(nodes: Readonly<Record<string, SecretStatus>>): string[] {
  const all = Object.values(nodes)
  const problems = all.flatMap(({ problems }) => problems)
  if (all.every(({ step }) => step === 0)) return problems
  if (problems.length === 0 && all.every(({ step }) => step === 0 || step === 3)) {
    const lastMs = Math.max(...all.map(({ rotatedAtMs }) => rotatedAtMs ?? 0))
    return [`${Object.keys(nodes).join(', ')}: rotated ${at(lastMs)}; only one secret is accepted`]
  }
  const steps = Map.groupBy(Object.entries(nodes), ([, status]) => describe(status))
  return [...[...steps].map(([text, same]) => `${same.map(([id]) => id).join(', ')}: ${text}`), ...problems]
}

function describe({ step, rotatedAtMs }: SecretStatus): string {
  if (step === 1) return 'step 1 of 3: sends the old secret, accepts both'
  if (step === 2) return 'step 2 of 3: sends the new secret, accepts both'
  if (step === null) return 'step 1 or 2 of 3: accepts two secrets, and has no record of the earlier one'
  return `accepts one secret, ${rotatedAtMs === null ? 'never rotated' : `since step 3 ${at(rotatedAtMs)}`}`
}

function at(atMs: number): string {
  return `at ${new Date(atMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`
}
