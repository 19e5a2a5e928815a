/** The flight recorder of this node, and its talk with the other nodes about the stories to keep. */
import { messages } from '@synod/actors'
import { type KeepMessage, Recordings, type RunningNode } from '@synod/runtime/host'
import { type ActorType, address, type NodeId } from '@synod/runtime/protocol'

/** `wallMs`: the sender's clock when the message left. */
type KeepNotice = KeepMessage & { readonly node: NodeId; readonly wallMs: number }
type Keep = (message: KeepNotice) => void

/** Passes on the other nodes' requests to keep their stories. It saves nothing. */
const keeper: ActorType<Keep, KeepNotice, Keep> = {
  type: 'keeper',
  start: ({ config }) => config,
  receive(keep, event) {
    if (event.kind === 'message') keep(event.message)
  },
  describe: () => null,
}

export class NodeRecording {
  readonly recordings: Recordings
  /** To be placed on the node. */
  readonly placement = {
    type: keeper,
    name: 'main',
    config: (message: KeepNotice) => this.recordings.keeper.asked(message, this.#lateness(message)),
  }
  #running: RunningNode | undefined

  constructor(node: NodeId, folder: string, recordValues: boolean | undefined) {
    this.recordings = new Recordings({
      node,
      folder,
      recordValues,
      subjects: messages,
      links: () => this.#running?.links() ?? [],
      tellOthers: message => {
        const notice: KeepNotice = { ...message, node, wallMs: Date.now() }
        for (const { peer } of this.#running?.links() ?? [])
          this.#running?.tell(address(peer, keeper.type, 'main'), notice)
      },
    })
  }

  /** A busy node reads a message late, and must not take the story for a later one. */
  #lateness({ node, wallMs }: KeepNotice): { readonly minMs: number; readonly maxMs: number } {
    const clock = this.#running?.links().find(({ peer }) => peer === node)?.clock
    const { offsetMs, errorMs } = clock ?? { offsetMs: wallMs - Date.now(), errorMs: 0 }
    const lateMs = Date.now() + offsetMs - wallMs
    return { minMs: Math.max(0, lateMs - errorMs), maxMs: Math.max(0, lateMs + errorMs) }
  }

  begin(running: RunningNode): void {
    this.#running = running
  }

  stop(): void {
    this.#running = undefined
    this.recordings.stop()
    this.recordings.close()
  }
}
