/** Requests and responses over the IPC channel of a child process, in both directions. */
import type { EventEmitter } from 'node:events'
import { inspect } from 'node:util'

export type Handlers = Record<string, (...args: never[]) => unknown>
export type Request = <Result = unknown>(name: string, ...args: unknown[]) => Promise<Result>

type Message =
  | { readonly id: number; readonly name: string; readonly args: never[] }
  | { readonly id: number; readonly result?: unknown; readonly error?: string }

interface Endpoint extends Pick<EventEmitter, 'on'> {
  send?(message: object, callback: (error: Error | null) => void): boolean
}

export function openChannel(endpoint: Endpoint, handlers: Handlers): Request {
  const pending = new Map<number, PromiseWithResolvers<never>>()
  let lastId = 0
  const failAll = (cause?: Error): void => {
    for (const { reject } of pending.values()) reject(new Error('the process has exited', { cause }))
  }
  const send = (message: Message): void => void endpoint.send?.(message, error => error && failAll(error))
  endpoint.on('disconnect', failAll)
  endpoint.on('message', async (message: Message) => {
    const { id } = message
    if (!('name' in message)) {
      if (message.error === undefined) pending.get(id)?.resolve(message.result as never)
      else pending.get(id)?.reject(new Error(message.error))
      pending.delete(id)
      return
    }
    try {
      const handler = handlers[message.name]
      if (handler === undefined) throw new Error(`no handler for ${message.name}`)
      send({ id, result: await handler(...message.args) })
    } catch (error) {
      send({ id, error: inspect(error) })
    }
  })
  return (name, ...args) => {
    const response = Promise.withResolvers<never>()
    pending.set(++lastId, response)
    send({ id: lastId, name, args: args as never[] })
    return response.promise
  }
}
