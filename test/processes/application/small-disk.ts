/** A member that executes the commands of `full-disk.test.ts`. Its argument is JSON with options of `join`. */
import { createServer } from 'node:http'
import { actor, join } from '@synod/library'

const Text = actor({
  type: 'texts',
  state: () => ({ text: '' }),
  on: {
    write(state, { text }: { text: string }) {
      state.text = text
    },
    length: ({ text }) => text.length,
    remove: (_state, _args: object, { deleteActor }) => deleteActor(),
  },
})

const { port, ...options } = JSON.parse(process.argv[2] ?? '')
const server = createServer().listen(port, '127.0.0.1')
const joined = join({ actors: [Text], server, deadlineMs: 60_000, ...options })

export type Command = { readonly key: string } & (
  | { readonly type: 'length' | 'remove' | 'erase' | 'count' }
  /** Writes `key/0` and so on, ten rows per MB. */
  | { readonly type: 'fill'; readonly mb: number }
)

async function execute(command: Command): Promise<unknown> {
  const app = await joined
  const { key } = command
  switch (command.type) {
    case 'length':
      return app.get(Text, key).length()
    case 'remove':
      return app.get(Text, key).remove({})
    case 'erase':
      return app.erase(key)
    case 'count':
      return (await app.list(Text, key)).length
    case 'fill':
      for (let at = 0; at < 10 * command.mb; at++)
        await app.get(Text, `${key}/${at}`).write({ text: 'x'.repeat(100_000) })
      return true
  }
}

process.on('disconnect', () => process.exit())
process.on('message', (command: Command) =>
  execute(command).then(
    result => process.send?.({ result }),
    (error: unknown) => process.send?.({ error: String(error) }),
  ),
)
