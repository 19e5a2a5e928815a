/** [OV37] The status of a node before 0.7.0 omits its fault rules, and `/admin/faults` includes the expired ones. */
import type { FaultRuleReport, NodeStatusReport } from '../../node/status/node-status.ts'

type Rule = (FaultRuleReport & { readonly endsAt?: number }) | { readonly action: 'crash' }

export async function withFaultRules(
  report: NodeStatusReport,
  get: (path: string) => Promise<unknown>,
): Promise<NodeStatusReport> {
  if (!report.faultsAllowed || report.faults !== undefined) return report
  const rules = ((await get('/admin/faults')) as readonly Rule[]).filter(rule => rule.action !== 'crash')
  if (rules.every(({ endsAt }) => endsAt === undefined)) return { ...report, faults: rules }
  // The clock of `endsAt` starts with the process.
  const { uptimeMs } = (await get('/admin/status')) as { readonly uptimeMs: number }
  return { ...report, faults: rules.filter(({ endsAt }) => endsAt === undefined || uptimeMs < endsAt) }
}
