/** A member that runs one release of the guide's field rename. Its code comes from the table and the script in the guide. */
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { actor, join } from '../../../library/src/index.ts'

const { release, ...settings } = JSON.parse(process.argv[2] as string)
const guide = readFileSync(new URL('../../../docs/how-to/changing-code.md', import.meta.url), 'utf8')
const section = guide.slice(guide.indexOf('## Rename a field'))
const rows = Array.from(section.matchAll(/^\| \d +\|(.*)\|$/gm), ([, cells = '']) =>
  cells.replaceAll('`', '').split('|'),
)
const [declaration = '', read, write] = [['name', 'user.name', 'user.name = value'], ...rows][release] ?? []
const [fields = '', options = ''] = declaration.split(';')
const defaults: Record<string, string | null> = { name: '', fullName: null }
const nameOf = new Function('user', `return ${read}`) as (user: object) => string
const assign = new Function('user', 'value', write as string) as (user: object, value: string) => void

const User = actor({
  type: 'users',
  state: () =>
    Object.fromEntries(fields.split(',').map(field => [field.trim(), defaults[field.trim()] ?? null])),
  ...(new Function(`return { ${options} }`)() as object),
  index: { name: nameOf },
  on: {
    rename: (user, value: string) => assign(user, value),
    nameOf: user => nameOf(user),
    copyName(user) {
      user.fullName ??= user.name ?? null
    },
  },
})

const commands: Record<string, (key: string, value: string) => Promise<unknown>> = {
  rename: (key, value) => app.get(User, key).rename(value),
  lookUp: async (key, value) => [
    await app.get(User, key).nameOf(),
    ...(await app.find(User, 'name', value)).map(found => found.key),
  ],
  copy: () =>
    new Function('app', 'User', `return (async () => {${/```js\n(.*?)```/s.exec(section)?.[1]}})()`)(
      app,
      User,
    ),
}
const server = createServer((request, response) => {
  const [, command = '', key = '', value = ''] = (request.url as string).split('/')
  void commands[command]?.(key, value).then(
    result => response.end(JSON.stringify(result ?? null)),
    (error: Error) => response.writeHead(500).end(JSON.stringify(error.stack)),
  )
})
const app = await join({ ...settings, actors: [User], server, deadlineMs: 60_000 })
server.listen(Number(settings.members[settings.name].split(':')[1]), '127.0.0.1')
await app.ready
process.once('message', () => void app.leave().then(() => process.exit()))
process.send?.('ready')
