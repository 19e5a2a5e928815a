/** Everything that a node writes down about itself, ready before its first actor runs. */
import type { Server } from 'node:http'
import { nodeId } from '@synod/runtime/protocol'
import type { NodeConfig } from '../config/config.ts'
import { EventRing } from './logging/event-ring.ts'
import { NodeMetrics } from './metrics/node-metrics.ts'
import { NodeRecording } from './node-recording.ts'
import type { OpenData } from './open-data.ts'
import { EventLogWriter } from './status/event-log-writer.ts'

export interface Records {
  readonly data: OpenData
  readonly metrics: NodeMetrics
  readonly recording: NodeRecording
  readonly eventLog: EventLogWriter
  readonly events: EventRing
  stop(): void
}

export function startRecording({ node, recordValues }: NodeConfig, data: OpenData, server: Server): Records {
  const metrics = new NodeMetrics(server)
  const recording = new NodeRecording(nodeId(node), data.folder, recordValues)
  const eventLog = new EventLogWriter(recording.recordings.tape)
  const stop = () => {
    eventLog.stop()
    recording.stop()
  }
  return { data, metrics, recording, eventLog, events: new EventRing(eventLog), stop }
}
