/** The connection of a simulated client to a member. */
import { address } from '@synod/runtime/protocol'
import type { ClientRequest, MemberInfo, MemberResponse } from '../../data/groups/remote/client-protocol.ts'
import { type ResponseChunk, serverAddress } from '../../data/groups/remote/server.ts'
import type { Environment, SessionNode } from '../../data/model/environment.ts'
import type { Link } from '../connect/member-pool.ts'

export interface LinkPorts {
  readonly environment: Environment
  /** Through the member's node. */
  readonly ask: SessionNode['ask']
  /** Undefined while the member is down. */
  info(): MemberInfo | undefined
  /** Whether the connection breaks before this response arrives. */
  losesResponse(): boolean
}

/** As on a socket, the member gives up before the client does. */
const memberShare = 0.9

export class SimulatedLink implements Link {
  isClosed = false
  readonly #ports: LinkPorts

  constructor(ports: LinkPorts) {
    this.#ports = ports
  }

  async request(request: ClientRequest, timeoutMs: number): Promise<MemberResponse> {
    const { environment, ask, losesResponse } = this.#ports
    const info = this.#ports.info()
    if (info === undefined || this.isClosed) return this.#lost(false)
    if (request.type === 'app.hello') return info
    const sent =
      request.type === 'app.forward'
        ? ask(serverAddress(request.to), request.message, timeoutMs)
        : ask(
            address(info.node, 'session', 'main'),
            { ...request, deadlineMs: timeoutMs * memberShare },
            timeoutMs,
          )
    const answer = await Promise.race([sent, environment.sleep(timeoutMs)])
    if (this.isClosed || losesResponse()) return this.#lost(true)
    if (answer?.outcome !== 'answered') return { type: 'noAnswer', sent: answer?.outcome !== 'refused' }
    return request.type === 'app.forward'
      ? { type: 'forwarded', portion: answer.result as ResponseChunk | null }
      : (answer.result as MemberResponse)
  }

  close(): void {
    this.isClosed = true
  }

  #lost(sent: boolean): MemberResponse {
    this.close()
    return { type: 'noAnswer', sent, trouble: 'connection lost' }
  }
}
