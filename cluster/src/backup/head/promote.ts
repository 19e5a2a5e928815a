/** Makes a timeline the current one of its prefix, by the operator's decision (HD16). */
import { randomBytes } from 'node:crypto'
import { exitCode, Failure } from '../../process/failure.ts'
import { entriesIn, formatRanges, historyOf, isOfTimeline, rangesOf } from '../catalog.ts'
import { withReader } from '../reader.ts'
import { Bucket } from '../storage/bucket.ts'
import { withPromotion } from './decision.ts'
import { HeadLog } from './head-log.ts'

export interface Promotion {
  readonly cluster: string
  readonly timeline: string
  /** The ID of the timeline that was current. */
  readonly previous: string | undefined
  /** False if only a data folder has the timeline. */
  readonly hasBackups: boolean
}

/** `selector` is as for `--timeline`. A timeline without backups needs the form `CLUSTER/ID`, which the errors of a node print. */
export async function promote(
  prefix: string,
  selector: string,
  warn: (message: string) => void,
): Promise<Promotion> {
  const entries = await withReader(prefix, undefined, reader => entriesIn(reader, prefix, true))
  const headers = entries.flatMap(({ begin }) => begin ?? [])
  const matches = headers.filter(header => isOfTimeline(header, selector))
  const ids = new Set(matches.flatMap(header => historyOf(header).timelineId ?? []))
  const [, namedCluster, namedId] = /^(.+)\/([\da-f]{8}[\da-f-]{24,28})$/.exec(selector) ?? []
  const [timeline = namedId] = ids
  const cluster = matches[0]?.cluster ?? headers.find(header => header.cluster === namedCluster)?.cluster
  if (ids.size > 1 || timeline === undefined || cluster === undefined) {
    const problem =
      ids.size > 1 ? `several timelines that match ${selector}: give an ID` : `no timeline ${selector}`
    throw new Failure(
      `${prefix} has ${problem}; nothing was changed. It has:\n${formatRanges(rangesOf(entries))}`,
      exitCode.usage,
    )
  }
  // The options that created a side timeline may still be configured.
  const requests = matches[0]?.timeline?.takeover?.requests
  const storage = new Bucket()
  try {
    const log = new HeadLog(storage, prefix, cluster, warn)
    const nonce = randomBytes(8).toString('hex')
    const { timeline: previous } = await log.read()
    while (log.head.mark.writer !== nonce)
      await log.append(withPromotion(log.head, timeline, nonce, requests))
    return { cluster, timeline, previous, hasBackups: matches.length > 0 }
  } finally {
    storage.close()
  }
}
