/** `cluster verify`: proves from the data and from histories that nothing was lost. */
import { resolve } from 'node:path'
import { formatTimestamp } from '@synod/cluster/backup/time-format.ts'
import type { NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'
import { codeOf, exitCode } from '@synod/cluster/process/failure.ts'
import { duration } from '@synod/cluster/text/format.ts'
import { askAll } from '../admin-client/ask-nodes.ts'
import {
  type FoundCluster,
  findCluster,
  getJson,
  request,
  type WhereOptions,
  whereOptions,
} from '../admin-client/find-cluster.ts'
import { atHelp, backupLocation, identityFile, identityHelp } from '../admin-client/paths.ts'
import { factsOf } from '../admin-client/request-failure.ts'
import { moment, within } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { colour, errorColour, print, printable, printError, printJson } from '../program/output.ts'
import { type CheckVerdict, type Finding, worst } from '../verify/finding.ts'
import { mismatchRemedy, recordComparison, type Send } from '../verify/mismatch.ts'
import { verifyCluster } from '../verify/verify.ts'

interface Options extends WhereOptions {
  readonly at?: number
  readonly timeline?: string
  readonly identity?: string
  readonly history?: string
  readonly wait: number
  readonly rows: boolean
  readonly json?: true
}

const maxWaitS = 86_400

export const verify: CommandDefinition = {
  examples: ['verify', 'verify shop.synod', 'verify /backups --at 10:01', 'verify --history history.jsonl'],
  define(command) {
    command.argument(
      '[backup]',
      'check a backup file, a folder, an s3:// URL or standard input (-) instead of a running cluster',
    )
    whereOptions(command)
      .option('--at <time>', atHelp, moment)
      .option('--identity <file>', identityHelp, identityFile)
      .option('--timeline <name>', 'the timeline or cluster, if the folder has several (see backup --list)')
      .option('--history <file>', 'check a recorded history (load --history) instead of the data')
      .option('--wait <seconds>', 'how long to wait for the cluster to become idle', within(0, maxWaitS), 20)
      .option('--no-rows', 'skip reading the rows of the shop through the client API')
      .option('--json', 'print JSON')
      .action((backup: string | undefined, options: Options) => act(backup, options))
  },
}

async function act(backup: string | undefined, options: Options): Promise<void> {
  const { findings, tookMs, source } = await judged(backup, options)
  for (const warning of source?.warnings ?? []) printError(`warning: ${warning}`)
  const verdict = worst(findings)
  if (options.json === true) printJson({ verdict, findings, tookMs: Math.round(tookMs), ...source })
  else {
    if (source !== undefined) {
      print(`As of ${formatTimestamp(source.atMs)}`)
      print(`Cluster ${source.cluster}, timeline ${source.timeline}, from ${source.file}\n`)
    }
    print(report(findings, verdict, tookMs))
  }
  if (verdict !== 'ok') process.exitCode = exitCode.failed
}

function judged(backup: string | undefined, options: Options): Promise<Judged> {
  if (backup !== undefined) return ofBackup(backup === '-' ? backup : backupLocation(backup), options)
  if (options.timeline !== undefined) throw usageError('--timeline requires a backup folder')
  if (options.identity !== undefined) throw usageError('--identity requires a backup')
  if (options.at !== undefined) throw usageError('--at requires a backup folder')
  return options.history === undefined ? data(options) : ofHistory(resolve(options.history))
}

interface Judged {
  readonly findings: readonly Finding[]
  readonly tookMs: number
  /** The restore point that was checked. */
  readonly source?: {
    readonly atMs: number
    readonly file: string
    readonly cluster: string
    readonly timeline: string
    readonly warnings: readonly string[]
  }
}

async function ofBackup(path: string, { at, timeline, identity }: Options): Promise<Judged> {
  const began = performance.now()
  const { readBackup } = await import('@synod/cluster/backup/file.ts')
  const { judgeBackup } = await import('../verify/backup.ts')
  const { salvageGaps } = await import('@synod/cluster/backup/salvage/report.ts')
  const { timelineName } = await import('@synod/cluster/backup/format.ts')
  const { withScratch } = await import('@synod/cluster/backup/scratch.ts')
  const { begin, file, warnings, findings } = await withScratch(
    async scratch => {
      const backup = await readBackup(path, at, timeline, { scratch, identity })
      return { ...backup, findings: judgeBackup(backup) }
    },
    { defersBlocks: true },
  )
  const source = {
    atMs: begin.madeMs,
    file,
    cluster: begin.cluster,
    timeline: timelineName(begin.timeline),
    warnings,
  }
  const missing = salvageGaps(begin)
  if (missing.length > 0) {
    findings.push({
      check: 'completeness',
      verdict: 'unknown',
      detail: `the backup lacks ${missing.join(', ')}`,
    })
  }
  return { findings, tookMs: performance.now() - began, source }
}

async function data(options: Options): Promise<Judged> {
  const found = await findCluster(options)
  const { nodes, token } = found
  const before = (await askAll<NodeStatusReport>(found, '/now')).map(node => ({
    ...node,
    mismatchId: 'answer' in node ? node.answer.mismatch?.id : undefined,
  }))
  const corrupt = new Set<string>()
  // The node rebuilds a file in which an audit finds corruption, so a later attempt can pass.
  const get = (url: string, withinMs?: number): Promise<unknown> =>
    getJson(url, token, withinMs).catch((error: Error) => {
      const node = nodes.find(at => url.startsWith(`${at.url}/`))
      if (node !== undefined && factsOf(error).isStateCorrupt) corrupt.add(node.id)
      throw error
    })
  const result = await verifyCluster(
    { nodes, get },
    {
      patienceMs: options.wait * 1_000,
      rows: options.rows,
      judgeCut: () => judgeCut(found),
      onLook: text => {
        if (process.stderr.isTTY) process.stderr.write(`${errorColour.dim(`retrying: ${printable(text)}`)}\n`)
      },
    },
  )
  for (const id of corrupt)
    printError(`warning: ${id} found a corrupt state file; check its log and its disk`)
  const send: Send = (method, url, body) => request(url, { method, body, token })
  for (const warning of await recordComparison(before, result.findings, send))
    printError(`warning: ${warning}`)
  return result
}

async function judgeCut(found: FoundCluster): Promise<readonly Finding[]> {
  const { fetchBackup } = await import('../admin-client/fetch-backup.ts')
  const { loadGroupStates } = await import('@synod/cluster/backup/group-states.ts')
  const { readFrames } = await import('@synod/cluster/backup/format.ts')
  const { judgeBackup } = await import('../verify/backup.ts')
  const { withScratch } = await import('@synod/cluster/backup/scratch.ts')
  return withScratch(scratch =>
    fetchBackup(found, 'snapshot download', async pieces =>
      judgeBackup(await loadGroupStates(readFrames('the backup', pieces), { scratch })),
    ),
  )
}

async function ofHistory(file: string): Promise<Judged> {
  const { BadHistory } = await import('../verify/checkers/history.ts')
  const { verifyHistory } = await import('../verify/history-file.ts')
  const began = performance.now()
  try {
    return { findings: [verifyHistory(file)], tookMs: performance.now() - began }
  } catch (error) {
    if (error instanceof BadHistory) throw usageError(`${file}: ${error.message}`)
    if (codeOf(error) === 'ENOENT') throw usageError(`there is no file ${file}`)
    if (codeOf(error) === 'EISDIR') throw usageError(`${file}: it is a folder`)
    throw error
  }
}

const said: Record<CheckVerdict, string> = { ok: 'passed', violated: 'VIOLATED', unknown: 'unknown' }
const paint: Record<CheckVerdict, (text: string) => string> = {
  ok: colour.green,
  violated: colour.red,
  unknown: colour.yellow,
}

function report(findings: readonly Finding[], verdict: CheckVerdict, tookMs: number): string {
  const lines = findings.map(
    ({ check, verdict: one, detail }) => `${check.padEnd(16)} ${paint[one](said[one].padEnd(9))} ${detail}`,
  )
  const counterexample = findings.find(finding => finding.verdict === 'violated')?.evidence
  const shown = counterexample === undefined ? [] : ['', JSON.stringify(counterexample, null, 2)]
  if (findings.some(one => one.check === 'replicas' && one.verdict === 'violated'))
    shown.push('', mismatchRemedy)
  return [...lines, ...shown, '', `${paint[verdict](said[verdict])} in ${duration(tookMs)}`].join('\n')
}
